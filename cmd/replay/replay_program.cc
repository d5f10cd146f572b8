/// `spool replay` with --exec or --pipe: what the program reads, and where its results go.

#include "reader/group_args.h"
#include "replay/replayer.h"

namespace spool {

Result<void> Replayer::start_program() {
  using Copies = ResultRoute::Copies;
  ConsumeOptions options = options_.read;
  ProgramStage::Job job{.rules = {},
                        .partitions = {},
                        .aside = dead_letters_.get(),
                        .before_commit = std::bind_front(&Replayer::sync_source, this)};
  if (dead_letters_) job.dead_letters = dead_letters_->topics().begin()->second;
  for (ReplaySource& s : sources_) {
    const Copies copies = options_.partitions == ReplayOptions::Partitions::kKeep ? Copies::kPinned
                          : s.rule->keep ? Copies::kKeepPartition
                                         : Copies::kAreHashed;
    s.input = static_cast<int>(job.partitions.size());
    job.partitions.push_back(
        {s.at(), s.start, {.topic = s.target, .copies = copies, .spreads = false}});
    options.group.other_outputs.insert(*(options.group.to = s.target->name()));
  }
  TRY(open_result_encoder(result_schemas, options.json, common_.reporter, options.group));
  job.rules = rules_for_topics(options, common_.reporter);
  job.rules.rerun_repeats = !options_.resume;
  job.rules.options.other_outputs.clear();  // a result cannot choose among them
  if (run_.copied_ids)
    job.rules.on_shaped = [this](const ProducerRecord& record) {
      run_.copied_ids->note_written(
          {record.key, result_schemas.value_schema ? std::nullopt : record.value, record.headers});
    };
  return program_->start(std::move(job));
}

Result<void> Replayer::poll_program() {
  if (program_ == nullptr) return {};
  program_->poll();
  return program_->failed() ? program_->finish() : Result<void>();
}

/// `shown` is the source's current record after decoding.
Result<void> Replayer::feed_program(ReplaySource& source, const RecordView& shown,
                                    const BadRecord* bad) {
  RecordView stored = source.record();
  RecordView decoded = shown;
  if (options_.origin_headers)
    stored.headers = decoded.headers = &origin_headers_.with(source, stored);
  if (run_.copied_ids)
    run_.copied_ids->note_read(source.at().topic, source.target->name(),
                               {stored.key, stored.value, *stored.headers});
  InputRecord record{source.input, source.at(), stored};
  std::optional<Failure> rejected;
  if (bad != nullptr) rejected = Failure::of(*bad);
  if (bad == nullptr) program_text_.format(source, decoded, run_.records, record);
  source.first_unsaved = std::min(source.first_unsaved, stored.offset);
  run_.bytes += std::ssize(record.text);
  account().give_back(1);  // it is counted when the runner takes it
  if (program_->add(record, {{source.number, stored.offset}}, rejected ? &*rejected : nullptr))
    return {};
  if (program_->failed()) TRY(program_->finish());
  return fail(Errc::kCancelled, "cancelled");
}

}  // namespace spool
