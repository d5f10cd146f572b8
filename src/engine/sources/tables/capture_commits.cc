#include "engine/sources/tables/capture_commits.h"

#include <fmt/format.h>

#include "engine/options/field_notice.h"

namespace spool {

Result<void> CaptureCommits::load() {
  ResumeFile& file = *context_.producer.resume_file();
  doubts_topics = file.skipped_doubtful || !file.shortened.empty();
  for (const std::string_view note : file.input().notes) {
    if (note.starts_with(kResendNote)) {
      doubts_topics = true;
    } else if (!state.read_note(note)) {
      return fail(Errc::kConflict,
                  fmt::format("'{}' belongs to a job without --from-table", file.options.path),
                  {"give each job a --resume file of its own"});
    }
  }
  TRY_ASSIGN(source_, file.add_source({"table", PartitionId(0)}, std::nullopt, Offset(0)));
  next_ = file.source(source_).next;
  return {};
}

Result<void> CaptureCommits::send(TopicProducer& topic, PartitionId partition,
                                  ProducerRecord& record) {
  record.origin = {source_, next_};
  next_ += 1;
  held_bytes_ += record.bytes() + kRecordOverhead;
  context_.engine.counters->count_read();
  context_.engine.counters->write();
  if (topic.send(partition, record)) return {};
  TRY(context_.producer.finish());
  return fail(Errc::kCancelled, "cancelled");
}

Result<void> CaptureCommits::commit(Producer::Save save) {
  ResumeFile& file = *context_.producer.resume_file();
  file.input().notes = InputProgress::Notes(state.notes());
  file.input().ended = save == Producer::Save::kLast;
  file.source(source_).next = next_;
  TRY(context_.producer.checkpoint(file.input(), save));
  saved_position = state.position;
  if (std::exchange(held_bytes_, 0) == 0) return {};
  ++count;
  last_record_ms_ = steady_ms();
  context_.restarts.on_working();
  return {};
}

bool CaptureCommits::ends_following() {
  context_.restarts.on_working();
  on_caught_up(context_.engine);
  context_.producer.follow_partitions();
  if (context_.producer.must_reopen()) context_.restarts.again();
  context_.timed_out = idle_ms() >= context_.engine.timeout_ms.value_or(INT64_MAX);
  return context_.timed_out || context_.restarts.wanted();
}

}  // namespace spool
