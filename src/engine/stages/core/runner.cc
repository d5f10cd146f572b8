#include "engine/stages/core/runner.h"

#include <utility>

#include <fmt/format.h>

#include "backend/record_limit.h"
#include "base/clock.h"
#include "engine/child_processes/command.h"

namespace spool {

Result<std::shared_ptr<RecordEncoder>> open_result_encoder(const schema::SerdeOptions& schemas,
                                                           bool json_records,
                                                           const TargetOptions& targets,
                                                           const Reporter& reporter) {
  if (!schemas.value_schema || !targets.to) return nullptr;
  TRY_ASSIGN(schema::Serdes serdes, schema::open_serdes(schemas, reporter));
  auto encoder = std::make_shared<RecordEncoder>(std::move(serdes), json_records);
  for (const std::string& topic : targets.other_outputs)
    TRY(encoder->prepare(topic));
  if (!targets.to_patterns.contains(*targets.to)) TRY(encoder->prepare(*targets.to));
  return encoder;
}

RunnerOptions runner_options_for_topics(const ConsumeOptions& options, const EngineContext& engine,
                                        std::shared_ptr<RecordEncoder> encoder) {
  RunnerOptions out{.options = options.group, .follows = options.follow, .is_live = options.follow};
  out.saves_position = options.group.commits();
  out.encoder = std::move(encoder);
  out.shaper = std::make_shared<RecordShaper>(options.group.shape, out.encoder, engine.reporter);
  // A time without a year is dated by its record, as a line is by its file.
  if (options.group.shape.timestamp_format)
    out.select = [shaper = out.shaper](Offset /*offset*/, ProducerRecord& record,
                                       bool is_trial) -> Result<bool> {
      shaper->times().select({}, record.timestamp, is_trial);
      return true;
    };
  out.on_skip = [&counters = *engine.counters](Offset /*offset*/, Error why) {
    counters.count_read();
    return counters.skip(RecordCounters::Cause::kBadInput, std::move(why));
  };
  out.has_on_bad = options.group.bad_records.on_bad_skip;
  out.tombstones_bypass = options.forwards_tombstones && !options.where.empty();
  out.renews_expired_times =
      !options.group.shape.timestamps_keep && !options.group.shape.timestamp_from;
  out.json = options.json;
  out.decodes_keys = options.schemas.key;
  out.decodes_values = options.schemas.value;
  out.raw = options.raw;
  out.reads_one_topic = options.topics.size() == 1 && !options.include;
  if (options.json) {
    out.framing.mode = FramingOptions::Mode::kJson;
    out.framing.schemas.value = out.encoder != nullptr;
  } else if (options.format) {
    out.is_blank = [](const InputRecord& record) { return record.text == "\n"; };
  } else {
    out.framing.delimiter = out.delimiter = options.delimiter;
    out.framing.key_delimiter = out.key_delimiter = options.key_delimiter;
    if (!options.null_marker.empty()) out.framing.null_marker = options.null_marker;
    out.shows_null_as_empty = options.null_marker.empty();
    if (out.delimiter.empty()) out.framing.mode = FramingOptions::Mode::kWhole;
    out.is_blank = [decodes = options.schemas.value,
                    marks_null = !options.null_marker.empty()](const InputRecord& record) {
      return record.stored.value ? record.stored.value->empty() && !decodes : !marks_null;
    };
  }
  // The target applies max.message.bytes itself, after compression.
  out.framing.record_bytes_max = kRecordBytesMax;
  out.framing.limit_name = "the limit for any record";
  return out;
}

std::int64_t RunnerContext::plan_retry(Attempts& attempts, Outcome outcome,
                                       const std::string& place, const std::string& why) {
  const std::int64_t delay_ms =
      retries.plan(attempts, outcome, rules.options, fmt::format("{}: {}", place, why));
  return delay_ms;
}

Result<void> RunnerContext::skip_unread(const std::string& what, const TopicPartition& at,
                                        Offset first) const {
  if (rules.saves_position)
    return fail(job_fault(
        fmt::format("{}; {}", what, uncommitted(at, first)),
        {"make the command read all its input, and run again",
         fmt::format("to discard the rest of the input instead, write {} 'CMD && cat >/dev/null'",
                     rules.options.pipes() ? "--pipe" : "--exec")}));
  const Level level = level_of_unread_input(rules.options);
  const bool is_loss = level == Level::kWarning;
  const Diagnostic message{
      level, fmt::format("{}; {}", what,
                         is_loss && counters().strict() ? uncommitted(at, first)
                                                        : "the unread records count as processed")};
  if (is_loss)
    return counters().skip_file(message,
                                {"make the command read all its input, or leave out --strict"});
  reporter().report(message);
  return {};
}

std::unique_ptr<Runner> make_runner(RunnerContext& context) {
  const JobOptions& options = context.rules.options;
  if (!options.has_command()) return make_jq_runner(context);
  if (options.streams()) return make_stream_runner(context);
  return options.pipes_all() ? make_pipe_runner(context) : make_exec_runner(context);
}

}  // namespace spool
