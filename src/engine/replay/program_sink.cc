#include "engine/replay/program_sink.h"

#include <algorithm>

#include "engine/sources/topics/compacted_topics.h"
#include "engine/stages/guards/framed_targets.h"

namespace spool {

Result<void> ProgramSink::start(Backend& target) {
  using Copies = ResultRoute::Copies;
  ConsumeOptions options = options_.read;
  ProgramDriver::Job job{.rules = {},
                         .partitions = {},
                         .dead_letters = dead_letters_.topic(),
                         .dead_letter_producer = dead_letters_.producer(),
                         .before_commit = std::bind_front(&ReplaySources::sync, &sources_)};
  for (ReplaySource& s : sources_) {
    // The saved rule may be older than the partitions that only the source has gained.
    const bool keeps = s.rule->keep && s.info->partitions.size() <= s.target->partition_count();
    const Copies copies = options_.partitions == ReplayOptions::Partitions::kKeep ? Copies::kPinned
                          : keeps ? Copies::kKeepPartition
                                  : Copies::kAreHashed;
    job.partitions.push_back(
        {s.at(),
         s.start,
         {.topic = s.target, .copies = copies, .spreads = false, .source = s.retention}});
    options.group.other_outputs.insert(*(options.group.to = s.target->name()));
  }
  TRY_ASSIGN(auto encoder, open_result_encoder(options_.result_schemas, options.json, options.group,
                                               engine_.reporter));
  job.rules = runner_options_for_topics(options, engine_, std::move(encoder));
  job.rules.rerun_repeats = !options_.resume;
  job.rules.options.other_outputs.clear();  // A result cannot choose among the targets.
  if (copied_ids_ != nullptr)
    job.rules.on_shaped = [this](const ProducerRecord& record, const TopicInfo& /*topic*/) {
      return copied_ids_->check_written(
          {record.key, options_.result_schemas.value_schema ? std::nullopt : record.value,
           record.headers});
    };
  guard_ = DelimiterGuard(job.rules, options.csv.has_value(), [this](int id) {
    return std::next(sources_.begin(), id)->target->needs_key();
  });
  guard_framed_targets(job.rules, target);
  job.rules.is_compacted = compacted_topics_of(*sources_.from().backend);
  TRY(program_.start(std::move(job)));
  dead_letters_.on_program_started();
  return {};
}

Result<bool> ProgramSink::accept(ReplaySource& source, const RecordView& decoded) {
  const Error* const refusal = dead_letters_.refusal_of(source);
  TRY(refusal != nullptr ? dead_letters_.add(source, {RecordFault::kRefused, *refusal})
                         : feed(source, decoded, nullptr));
  return true;
}

/// Gives the driver the source's current record, which is `decoded` after schema decoding.
Result<void> ProgramSink::feed(ReplaySource& source, const RecordView& decoded,
                               const BadRecord* bad) {
  RecordView stored = source.record();
  RecordView printed = decoded;
  if (options_.origin_headers)
    stored.headers = printed.headers = &origin_headers_.with(source, stored);
  if (copied_ids_ != nullptr)
    copied_ids_->note_read(source.at().topic, source.target->name(),
                           {stored.key, stored.value, *stored.headers});
  InputRecord record{static_cast<int>(source.index), source.at(), stored};
  std::optional<Failure> rejected;
  if (bad != nullptr) rejected = Failure::of(*bad);
  if (bad == nullptr) text_.format(source, printed, sources_.tally().records, record);
  TRY(JsonQuery::check_appends());
  if (const auto fits = bad == nullptr ? guard_.fit(record, printed.value) : Result<void>();
      !fits) {
    if (!options_.read.group.bad_records.dead_letters(RecordFault::kCommand))
      return fail(cut_record_error(program_.rules(), record, fits.error()));
    rejected = Failure::of({RecordFault::kCommand, fits.error()});
  }
  source.first_unsaved = std::min(source.first_unsaved, stored.offset);
  sources_.tally().bytes += std::ssize(record.text);
  engine_.counters->give_back(1);  // It is counted again when the runner accepts it.
  if (program_.add(record, {{source.number, stored.offset}}, rejected ? &*rejected : nullptr))
    return {};
  if (program_.failed()) TRY(program_.finish());
  return fail(Errc::kCancelled, "cancelled");
}

}  // namespace spool
