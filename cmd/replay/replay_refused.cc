/// `spool replay`: records that the target does not take.

#include <fmt/format.h>

#include "base/check.h"
#include "pipeline/dead_letter.h"
#include "replay/replayer.h"

namespace spool {
namespace {

constexpr std::string_view kRefusalAdvice = "--dead-letter TOPIC sets such records aside";

Error at_offset(const ReplaySource& source, Offset offset, Error error) {
  error.context = fmt::format("{}, offset {}: {}", source.name(), offset.value(), error.context);
  return error;
}

}  // namespace

Result<void> Replayer::open_dead_letters() {
  ProducerOptions producing;
  producing.copy = ProducerOptions::Copy::kRecords;
  producing.reporter = run_.restarts.reporter();
  producing.beside_resume = options_.resume.has_value();
  TRY_ASSIGN(TopicSpec spec, topic_like(ends_.topics, {}));
  TRY_ASSIGN(dead_letters_, ends_.from->producer(producing));
  TRY(open_dead_letter_topic(*dead_letters_, *options_.read.group.dead_letter, std::move(spec)));
  return {};
}

/// Without --dead-letter, returns the error. A kill between the dead letter and the checkpoint
/// repeats the dead letter.
Result<void> Replayer::set_aside(ReplaySource& source, const RecordView& record, Error why) {
  if (options_.read.group.bad_records.stops(RecordFault::kRefused)) {
    why.hints.emplace_back(kRefusalAdvice);
    return fail(at_offset(source, record.offset, std::move(why)));
  }
  CHECK(file_ != nullptr);
  TRY(checkpoint(Producer::Save::kNow));  // it may find an earlier record refused
  TopicProducer& topic = *dead_letters_->topics().begin()->second;
  const auto store = [&](PartitionId partition, const ProducerRecord& letter) -> Result<void> {
    TRY(file_->begin_dead_letters());
    const bool sent = topic.send(partition, letter);
    if (const auto saved = dead_letters_->checkpoint({}, Producer::Save::kNow); !saved)
      return fail(
          saved.error().at(fmt::format("--dead-letter: cannot write to '{}'", topic.name())));
    return sent ? Result<void>() : fail(Errc::kCancelled, "cancelled");
  };
  DeadLetters letters(account());
  const auto stored =
      letters.add(topic, {record.timestamp, record.key, record.value, *record.headers},
                  {{source.at(), record.offset}, {why.message()}},
                  at_offset(source, record.offset, why), store);
  if (!stored) return fail(at_offset(source, record.offset, stored.error()));
  letters.committed();
  run_.restarts.refusals.erase({source.number, record.offset});
  file_->end_dead_letters();
  source.done = record.offset + 1;
  return checkpoint(Producer::Save::kNow);
}

/// Names the record that the target has refused, or else the first that it has not stored.
Error Replayer::with_first_unstored(Error error) const {
  if (error.code == Errc::kNoSpace && file_ != nullptr && file_->options.is_users)
    error.hints.emplace_back("once there is space, run the same command again to store the rest");
  const auto refused = downstream_->refused();
  const ReplaySource* first = nullptr;
  for (const ReplaySource& s : sources_) {
    if (refused && refused->source == s.number) {
      error.hints.emplace_back(kRefusalAdvice);
      return at_offset(s, refused->offset, std::move(error));
    }
    if (s.first_unsaved == kNoLimit) continue;
    const PartitionId partition = s.at().partition;
    const std::string place = fmt::format("{}-{}", target_name(s.at().topic), partition.value());
    if (first == nullptr || error.subject == place) first = &s;
  }
  if (first == nullptr || program_ != nullptr || !options_.read.follow ||
      recovery_of(error.code) != Recovery::kStop || error.code == Errc::kConflict)
    return error;
  error.context = "cannot forward: " + error.context;
  return at_offset(*first, first->first_unsaved, std::move(error));
}

}  // namespace spool
