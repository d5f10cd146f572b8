/// CheckpointedOutput: results that the target refuses after they were validated, because its
/// config is hidden or has changed.
///
/// Their run may be partly stored, so it cannot be repeated. Instead the sealed results are
/// replaced by a copy that has a gap for each refused one, and the dead letters at its end. All
/// others keep their numbers, so the copy is stored exactly once in the same way as the original.

#include <algorithm>

#include "engine/programs/checkpointed_output.h"
#include "engine/programs/dead_letter.h"

namespace spool {

bool CheckpointedOutput::retries_refusal() {
  if (retries_ || status_ || !is_bad_record(status_.error()) || !passes_refusals()) return retries_;
  const auto origin = target_.refused();
  const auto& saved = file_->state().done.input.program;
  if (origin && numbers_held_ && saved && saved->held) {
    retries_ = !refusal_.found;  // else the last attempt's could not be left out
    refusal_.found.emplace(origin->offset, status_.error());
  } else {
    retries_ = !std::exchange(refusal_.seals_first, true);
  }
  return retries_;
}

/// Calls `kept` or `refused` for each sealed entry, or for each line of a block that is not stored.
Result<void> CheckpointedOutput::judge_sealed(const std::vector<TopicProducer*>& to,
                                              const HeldResults::Each& kept,
                                              const OnRefused& refused) {
  std::int64_t stored_before = parts_->stored;
  std::int64_t position = 0;
  Offset number = results_ >= 0 ? file_->source(results_).next : Offset(0);
  const auto verdict = [&](TopicProducer& topic, PartitionId partition,
                           const ProducerRecord& record) -> Result<void> {
    const Offset own = std::exchange(number, number + 1);
    if (&topic == targets_.dead_letters ||
        (results_ >= 0 && topic.stored_ahead(results_, partition) >= own))
      return {};
    if (refusal_.found && refusal_.found->first == own) return fail(refusal_.found->second);
    TRY(topic.check(record));
    return topic.check_timestamp(record.timestamp);
  };
  return held_.each([&](const QueuedHead& head, ProducerRecord& record) -> Result<void> {
    if (results_ < 0) number = Offset(position);
    position += static_cast<std::int64_t>(head.bytes());
    if (stored_before-- > 0) return kept(head, record);
    if (head.partition == kGap) number = number + 1;
    TopicProducer* const topic = to.at(static_cast<std::size_t>(head.topic));
    if (topic == nullptr) return kept(head, record);
    const PartitionId partition(head.partition);
    if (head.key_bytes != QueuedHead::kLines) {
      const auto taken = verdict(*topic, partition, record);
      return taken ? kept(head, record) : refused(*topic, record, taken.error());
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
      const auto taken = verdict(*topic, partition, line);
      if (taken) continue;
      TRY(keep_until(at));
      TRY(refused(*topic, line, taken.error()));
      from = end + 1;
    }
    return keep_until(text.size());
  });
}

/// Skips a refused result, or makes its dead letter. That goes into `letters` with `head`, unless
/// another producer takes it.
Result<void> CheckpointedOutput::pass_refused(const TopicProducer& topic,
                                              const ProducerRecord& record, const Error& why,
                                              QueuedHead head, HeldResults& letters) {
  const Error error = why.at("a held result");
  RecordCounters& account = *common_.account;
  const bool skips = targets_.bad_records.skips(RecordFault::kRefused);
  // A letter that joins the sealed results is counted with them.
  if (skips || targets_.aside != nullptr) {
    account.take();
    held_records_ = std::max<std::int64_t>(held_records_ - 1, 0);
  }
  if (skips) return account.skip(RecordCounters::Cause::kBadInput, error);
  TopicProducer& dead = *targets_.dead_letters;
  DeadLetters writer(account);
  const auto send_letter = [&](PartitionId partition,
                               const ProducerRecord& letter) -> Result<void> {
    head.partition = partition.value();
    if (targets_.aside == nullptr) return letters.add(head, letter);
    TRY(begin_aside());
    return dead.send(partition, letter) ? Result<void>() : targets_.aside->finish();
  };
  TRY(writer.add(dead, record, {.place = {}, .failure = {why.summary()}, .target = topic.name()},
                 error, send_letter));
  targets_.aside != nullptr ? writer.committed() : writer.announce();
  return {};
}

/// Saves that the files of the sealed results are not stored whole, so that --after keeps them.
Result<void> CheckpointedOutput::note_skipped() {
  for (const auto& [source, last] : program_.processed)
    for (InputProgress* input : {&file_->input(), &saved_, &parts_->before})
      input->notes.push_back(targets_.skip_note(source));
  return save_part(Producer::Save::kNow);
}

/// `to` has the topics of the sealed results, and gains those of the gaps and the dead letters.
Result<void> CheckpointedOutput::remove_refused(std::vector<TopicProducer*>& to) {
  bool any = false;
  TRY(judge_sealed(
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
  const QueuedHead letter{
      .topic = index_of(targets_.aside != nullptr ? nullptr : targets_.dead_letters)};
  HeldResults copy = held_.sibling(held_.path() + kTempSuffix);
  HeldResults letters = held_.sibling("");
  const auto keep = [&](const QueuedHead& head, const ProducerRecord& record) {
    return head.key_bytes == QueuedHead::kLines ? copy.add_lines(head, *record.value)
                                                : copy.add(head, record);
  };
  const auto replaced = [&]() -> Result<void> {
    TRY(judge_sealed(to, keep,
                     [&](const auto& topic, const auto& record, const Error& why) -> Result<void> {
                       TRY(pass_refused(topic, record, why, letter, letters));
                       return copy.add(gap, {});
                     }));
    TRY(letters.each(keep));
    if (targets_.aside != nullptr) TRY(targets_.aside->checkpoint({}, Producer::Save::kNow));
    if (targets_.bad_records.skips(RecordFault::kRefused)) TRY(note_skipped());
    // The dead-letter topic or partition may be new to the job. A rerun finds stored letters only
    // where the checkpoint has an end offset.
    if (letters.bytes() > 0 && results_ >= 0) TRY(save_part(Producer::Save::kNow));
    TRY(copy.seal(seal_note(to, parts_->sealed)));
    return held_.replace_by(copy);
  }();
  if (replaced) refusal_ = {};
  if (!replaced) copy.remove();
  return replaced;
}

}  // namespace spool
