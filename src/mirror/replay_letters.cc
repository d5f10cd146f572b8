#include "mirror/replay_letters.h"

#include <fmt/format.h>

#include "base/check.h"

namespace spool {

Result<void> ReplayLetters::open(const SourceTopics& from) {
  if (file_ != nullptr && file_->end_dead_letters())
    file_->reporter().warning(
        "the replay was interrupted at a dead letter, which may now come twice or also reach the "
        "target");
  if (!options_.dead_letter) return {};
  CHECK(file_ != nullptr);
  ProducerOptions producing;
  producing.copy = ProducerOptions::Copy::kRecords;
  producing.reporter = restarts_.reporter();
  producing.beside_resume = true;
  TRY_ASSIGN(TopicSpec spec, topic_like(from.topics, {}));
  TRY_ASSIGN(producer_, from.backend->producer(producing));
  TRY_ASSIGN(topic_, open_dead_letter_topic(*producer_, *options_.dead_letter, std::move(spec)));
  return {};
}

Result<void> ReplayLetters::set_aside(ReplaySource& source, const BadRecord& bad) {
  const RecordView& record = source.record();
  const Error cause = source.at_offset(record.offset, bad.why);
  if (!options_.bad_records.sets_aside(bad.fault)) return fail(cause.with_hint(kRefusalHint));
  TRY(checkpoints_.save(Downstream::Save::kNow));  // it may find an earlier record refused
  const auto store = [&](PartitionId partition, const ProducerRecord& letter) -> Result<void> {
    TRY(file_->begin_dead_letters());
    const bool sent = topic_->send(partition, letter);
    if (const auto saved = producer_->checkpoint({}, Producer::Save::kNow); !saved)
      return fail(
          saved.error().at(fmt::format("--dead-letter: cannot write to '{}'", topic_->name())));
    return sent ? Result<void>() : fail(Errc::kCancelled, "cancelled");
  };
  const auto added =
      letters_.add(*topic_, {record.timestamp, record.key, record.value, *record.headers},
                   {{source.at(), record.offset}, Failure::of(bad)}, cause, store);
  if (!added) return fail(source.at_offset(record.offset, added.error()));
  letters_.committed();
  restarts_.refusals.erase({source.number, record.offset});
  file_->end_dead_letters();
  source.done = record.offset + 1;
  return checkpoints_.save(Downstream::Save::kNow);
}

}  // namespace spool
