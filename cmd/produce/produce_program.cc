#include "produce/produce_program.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "files/load_notes.h"
#include "produce/produce_hints.h"

namespace spool {
namespace {

FramingOptions framing_of_results(const FramingOptions& input) {
  using Mode = FramingOptions::Mode;
  FramingOptions out;
  if (input.mode == Mode::kJson || input.mode == Mode::kWhole) out.mode = input.mode;
  out.delimiter = input.delimiter;
  out.key_delimiter = input.key_delimiter;
  out.null_marker = input.null_marker;
  out.schemas = input.schemas;
  out.tombstones = input.tombstones;
  if (input.on_bad == FramingOptions::OnBad::kKeyless) out.on_bad = input.on_bad;
  out.record_bytes_max = input.record_bytes_max;
  return out;
}

}  // namespace

std::optional<std::int64_t> expiry_of_records(const TopicProducer& topic) {
  constexpr std::int64_t kFreshMs = 1000;
  const auto ms = expiry_ms(topic.info());
  return ms ? std::optional(std::max(*ms, kFreshMs)) : std::nullopt;
}

Result<void> start_program(ProgramStage& program, const ProduceOptions& options,
                           const Framer& framer, RecordFields& fields) {
  const std::string& topic = *options.topic;
  ConsumeOptions text;
  text.group = options.program;
  text.follow = options.follow || options.files.empty();
  text.delimiter =
      options.framing.mode == FramingOptions::Mode::kWhole ? "" : options.framing.delimiter;
  TRY_ASSIGN(Printer printer, Printer::make(text, say));
  Upstream upstream;
  upstream.routes[topic] = {topic, ResultPartition::kNamed};
  upstream.framing = framing_of_results(options.framing);
  upstream.file_and_line = std::bind_front(&ProgramStage::place_of, &program);
  const auto cast_doubt = [&program](Offset offset, Doubt why) {
    ResumeFile* const state = program.resume_file();
    if (state == nullptr) return;
    const PartitionId file = state->source(program.source_of(offset)).at.partition;
    program.add_note(LoadNotes::doubt_note(file.value(), why));
  };
  upstream.on_unread = [cast_doubt](Offset from, Offset to) {
    for (Offset offset = from; offset < to; offset = offset + 1)
      cast_doubt(offset, Doubt::kUnreadByProgram);
  };
  const auto expiry = expiry_of_records(*program.target().topics().at(topic));
  if (options.sets_fields() || options.timestamp)
    upstream.shape = [&, cast_doubt, expiry](Offset offset, ProducerRecord& record) {
      auto applied = fields.apply(topic, program.place_of(offset).first, record);
      if (applied && expiry && SystemClock().now() - record.timestamp > *expiry)
        cast_doubt(offset, Doubt::kExpired);
      return applied;
    };
  program.begin_file("");
  program.line = [&framer] { return framer.position().first; };
  return program.start({std::move(text),
                        std::move(printer),
                        {{{topic, PartitionId(0)}, std::nullopt}},
                        std::move(upstream)});
}

std::string_view text_for_program(const FramingOptions& framing, const Framer& framer,
                                  const ParsedRecord& parsed, std::string& scratch) {
  if (framing.key_delimiter) return framer.text();
  if (framing.mode == FramingOptions::Mode::kJson) {
    // A string has no raw line end, so these stand between tokens.
    scratch = framer.text();
    std::erase_if(scratch, [](char c) { return c == '\n' || c == '\r'; });
    return scratch;
  }
  if (parsed.value) return *parsed.value;
  return framing.null_marker ? std::string_view(*framing.null_marker) : std::string_view();
}

void say_program_counts(ProgramStage& program, std::int64_t rest, bool closing_failed) {
  std::int64_t results = 0;
  for (const auto& [name, topic] : program.topics())
    results += topic->sent();
  say_counts(program, results, closing_failed);
  if (const std::int64_t n = program.unprocessed() + rest; n > 0)
    say(n == 1 ? "the last record that was read is not processed"
               : fmt::format("the last {} records that were read are not processed", n));
}

}  // namespace spool
