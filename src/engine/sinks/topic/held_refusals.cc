/// This part of CheckpointedOutput lets --dead-letter and --on-bad skip get past a result that the
/// target refuses although it was validated, because the topic's config is hidden or has changed.
///
/// The output of the program's run may be partly stored, so the run cannot be repeated. Instead the
/// next attempt replaces the sealed results by a copy that has a gap for each refused one, and the
/// dead letters at its end. All other results keep their numbers, so the copy is stored exactly
/// once in the same way as the original. If the refused result cannot be found among sealed ones,
/// one more attempt comes first, which seals all results before it sends them.

#include <algorithm>

#include "engine/sinks/topic/checkpointed_output.h"
#include "engine/stages/failures/dead_letter.h"

namespace spool {

bool CheckpointedOutput::retries_refusal() {
  if (retries_ || status_ || !is_bad_record(status_.error()) || !tolerates_refusals())
    return retries_;
  const auto origin = target_.refused();
  const auto& saved = file_->state().done.input.program;
  if (origin && sealed_first_ && saved && saved->held) {
    retries_ = !refusal_.found;  // it gives up if the last one could not be removed
    refusal_.found.emplace(origin->offset, status_.error());
  } else {
    retries_ = !std::exchange(refusal_.seals_first, true);
  }
  return retries_;
}

/// Calls `kept` or `refused` for each sealed entry, or for each line of a block that is not stored.
Result<void> CheckpointedOutput::validate_sealed(const std::vector<TopicProducer*>& to,
                                                 const HeldResults::Each& kept,
                                                 const OnRefused& refused) {
  std::int64_t stored_before = parts_->stored;
  std::int64_t position = 0;
  Offset number = results_source_ ? results().next : Offset(0);
  const auto validate = [&](TopicProducer& topic, PartitionId partition,
                            const ProducerRecord& record) -> Result<void> {
    const Offset own = std::exchange(number, number + 1);
    if (&topic == targets_.dead_letters ||
        (results_source_ && topic.stored_ahead(*results_source_, partition) >= own))
      return {};
    if (refusal_.found && refusal_.found->first == own) return fail(refusal_.found->second);
    TRY(topic.check(record));
    return topic.check_timestamp(record.timestamp);
  };
  return held_.each([&](const QueuedHead& head, ProducerRecord& record) -> Result<void> {
    if (!results_source_) number = Offset(position);
    position += static_cast<std::int64_t>(head.bytes());
    if (stored_before-- > 0) return kept(head, record);
    if (head.partition == kGap) number = number + 1;
    TopicProducer* const topic = to.at(static_cast<std::size_t>(head.topic));
    if (topic == nullptr) return kept(head, record);
    const PartitionId partition(head.partition);
    if (head.key_bytes != QueuedHead::kLines) {
      const auto valid = validate(*topic, partition, record);
      return valid ? kept(head, record) : refused(*topic, record, valid.error());
    }
    const std::string_view text = *record.value;
    std::size_t from = 0;
    const auto keep_until = [&](std::size_t end) {
      record.value = text.substr(from, end - from);
      return end > from ? kept(head, record) : Result<void>();
    };
    for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
      end = text.find(text.back(), at);
      const ProducerRecord line{record.timestamp, std::nullopt, text.substr(at, end - at), {}};
      const auto valid = validate(*topic, partition, line);
      if (valid) continue;
      TRY(keep_until(at));
      TRY(refused(*topic, line, valid.error()));
      from = end + 1;
    }
    return keep_until(text.size());
  });
}

/// Skips a refused result, or makes its dead letter. The dead letter is added to `dead_letters`
/// with `head`, unless a separate producer sends it.
Result<void> CheckpointedOutput::skip_or_dead_letter(const TopicProducer& topic,
                                                     const ProducerRecord& record, const Error& why,
                                                     QueuedHead head, HeldResults& dead_letters) {
  const Error error = why.at("a held result");
  RecordCounters& counters = *engine_.counters;
  const bool skips = targets_.bad_records.skips(RecordFault::kRefused);
  // A dead letter that joins the sealed results is counted with them.
  if (skips || targets_.dead_letter_producer != nullptr) {
    counters.count_read();
    held_input_records_ = std::max<std::int64_t>(held_input_records_ - 1, 0);
  }
  if (skips) return counters.skip(RecordCounters::Cause::kBadInput, error);
  TopicProducer& dead = *targets_.dead_letters;
  DeadLetters builder(counters);
  const auto send_dead_letter = [&](PartitionId partition,
                                    const ProducerRecord& dead_letter) -> Result<void> {
    head.partition = partition.value();
    if (targets_.dead_letter_producer == nullptr) return dead_letters.add(head, dead_letter);
    TRY(begin_separate_dead_letters());
    return dead.send(partition, dead_letter) ? Result<void>()
                                             : targets_.dead_letter_producer->finish();
  };
  TRY(builder.add(dead, record, {.place = {}, .failure = {why.summary()}, .target = topic.name()},
                  error, send_dead_letter));
  targets_.dead_letter_producer != nullptr ? builder.committed() : builder.report();
  return {};
}

/// Replaces the sealed results by a copy without the refused ones, if there are any. `to` has their
/// topics, and gains those of the gaps and the dead letters.
Result<void> CheckpointedOutput::remove_refused(std::vector<TopicProducer*>& to) {
  bool any = false;
  TRY(validate_sealed(
      to, [](const auto&...) { return Result<void>(); },
      [&](const auto&...) {
        any = true;
        return Result<void>();
      }));
  if (!any) return {};
  const auto index_of = [&](TopicProducer* topic) {
    if (std::ranges::count(to, topic) == 0) to.push_back(topic);
    return static_cast<std::int32_t>(std::ranges::find(to, topic) - to.begin());
  };
  const QueuedHead gap{.partition = kGap, .topic = index_of(nullptr)};
  const QueuedHead dead_letter{
      .topic =
          index_of(targets_.dead_letter_producer != nullptr ? nullptr : targets_.dead_letters)};
  HeldResults copy = held_.sibling(held_.path() + kTempSuffix);
  HeldResults dead_letters = held_.sibling("");
  const auto keep = [&](const QueuedHead& head, const ProducerRecord& record) {
    return head.key_bytes == QueuedHead::kLines ? copy.add_lines(head, *record.value)
                                                : copy.add(head, record);
  };
  const auto replaced = [&]() -> Result<void> {
    TRY(validate_sealed(
        to, keep, [&](const auto& topic, const auto& record, const Error& why) -> Result<void> {
          TRY(skip_or_dead_letter(topic, record, why, dead_letter, dead_letters));
          return copy.add(gap, {});
        }));
    TRY(dead_letters.each(keep));
    if (targets_.dead_letter_producer != nullptr)
      TRY(targets_.dead_letter_producer->checkpoint({}, Producer::Save::kNow));
    // The dead-letter topic or partition may be new to the job. A rerun finds stored ones only
    // where the checkpoint has an end offset.
    if (dead_letters.bytes() > 0 && results_source_) TRY(save_part(Producer::Save::kNow));
    TRY(copy.seal(seal_note(to, parts_->sealed)));
    return held_.replace_by(copy);
  }();
  if (replaced) refusal_ = {};
  if (!replaced) copy.remove();
  return replaced;
}

}  // namespace spool
