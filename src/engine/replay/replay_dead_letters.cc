#include "engine/replay/replay_dead_letters.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "engine/replay/restored_dead_letters.h"
#include "engine/sinks/dry_run/printing_producer.h"

namespace spool {
namespace {

constexpr std::size_t kHeldDeadLetterBytesMax = std::size_t{4} << 20;

}  // namespace

Result<void> ReplayDeadLetters::open(const SourceTopics& from, const EngineContext& engine) {
  if (file_ != nullptr && file_->end_dead_letters() && stored_.empty())
    file_->reporter().warning(
        "the replay was interrupted at a dead letter, so its last letters may now come twice or "
        "also reach the target");
  if (!options_.dead_letter) return {};
  CHECK(file_ != nullptr || engine.dry_run);
  ProducerOptions producing;
  producing.copy = ProducerOptions::Copy::kRecords;
  producing.reporter = restarts_.reporter();
  producing.beside_resume = true;
  TRY_ASSIGN(TopicSpec spec, topic_like(from.topics, {}));
  TRY_ASSIGN(producer_, open_producer(*from.backend, producing, engine));
  TRY_ASSIGN(topic_, open_dead_letter_topic(*producer_, *options_.dead_letter, std::move(spec)));
  if (file_ != nullptr && file_->options.is_users) {
    counted_ = counters_.totals().dead_lettered;
    // If the end cannot be read, 0 is safe: the checkpoint then claims less than the topic has.
    const auto end = dead_letters_end(*from.backend, *options_.dead_letter);
    end_ = end.value_or(0);
    // The user may have deleted the topic since.
    if (end && end_ < file_->value_of(SavedFact::Kind::kDeadLettersEnd))
      file_->set_value(SavedFact::Kind::kDeadLettersEnd, end_);
  }
  checkpoints_.before_save = [this] {
    auto stored = store_held();
    remember_end();
    return stored;
  };
  return {};
}

bool ReplayDeadLetters::has_uncounted() const {
  return end_ && counters_.totals().dead_lettered > counted_;
}

void ReplayDeadLetters::on_program_started() {
  if (!has_uncounted()) return;
  counted_ = counters_.totals().dead_lettered;
  file_->set_value(SavedFact::Kind::kDeadLettersEnd, end_);
}

/// Lets the next checkpoint say how far the topic has come, for check_dead_letters().
void ReplayDeadLetters::remember_end() {
  if (!has_uncounted()) return;
  const std::int64_t total = counters_.totals().dead_lettered;
  *end_ += static_cast<std::uint64_t>(total - std::exchange(counted_, total));
  file_->set_value(SavedFact::Kind::kDeadLettersEnd, end_);
}

Result<void> ReplayDeadLetters::add(ReplaySource& source, const BadRecord& bad) {
  const Offset offset = source.record().offset;
  if (!options_.bad_records.dead_letters(bad.fault))
    return fail(source.at_offset(offset, bad.why).with_hint(kRefusalHint));
  // Each refusal by a broker aborts a transaction, which must not take this record with it again.
  const bool by_broker = refusal_of(source) != nullptr;
  // This may reveal an earlier refusal.
  if (by_broker) TRY(checkpoints_.save(Downstream::Save::kNow));
  if (const auto held = hold(source, bad); !held)
    return fail(source.at_offset(offset, held.error()));
  if (!by_broker && held_bytes_ < kHeldDeadLetterBytesMax) return {};
  source.done = offset + 1;
  TRY(checkpoints_.save(Downstream::Save::kNow));
  restarts_.refusals.erase({source.number, offset});
  return {};
}

Result<void> ReplayDeadLetters::hold(const ReplaySource& source, const BadRecord& bad) {
  const RecordView& record = source.record();
  const ReplayTally::RecordId id{source.number, record.offset, source_checksum(record)};
  if (stored_.contains(id)) {
    counters_.give_back(1);
    return {};
  }
  const auto keep = [&](PartitionId partition, const ProducerRecord& dead_letter) {
    const std::vector<HeaderView> headers(dead_letter.headers.begin(), dead_letter.headers.end());
    const RecordView view{record.offset, dead_letter.timestamp, dead_letter.key, dead_letter.value,
                          &headers};
    held_.push_back({&source, id, partition, RecordCopy(view, true)});
    held_bytes_ += held_.back().dead_letter.bytes();
    return Result<void>();
  };
  return builder_.add(*topic_, {record.timestamp, record.key, record.value, *record.headers},
                      {{source.at(), record.offset}, Failure::of(bad)},
                      source.at_offset(record.offset, bad.why), keep);
}

Result<void> ReplayDeadLetters::send_held() {
  if (file_ != nullptr) TRY(file_->begin_dead_letters());
  std::vector<HeaderView> headers;
  const bool sent = std::ranges::all_of(
      held_, [&](const Held& h) { return topic_->send(h.partition, h.dead_letter.view(headers)); });
  if (const auto saved = producer_->checkpoint({}, Producer::Save::kNow); !saved)
    return fail(held_.front().source->at_offset(
        held_.front().dead_letter.offset,
        saved.error().at(fmt::format("--dead-letter: cannot write to '{}'", topic_->name()))));
  return sent ? Result<void>() : fail(Errc::kCancelled, "cancelled");
}

Result<void> ReplayDeadLetters::store_held() {
  if (!status_ || held_.empty()) return status_;
  // If the target fails, the records come again, so their dead letters must not be stored yet.
  TRY(checkpoints_.await_target());
  status_ = send_held();
  // After a failure it is unknown which dead letters are stored, and the next attempt warns.
  std::erase_if(stored_, [&](const ReplayTally::RecordId& id) {
    if (file_ == nullptr) return true;
    const auto [source, offset, checksum] = id;
    const InputProgress& saved = file_->state().done.input;
    return !status_ || source >= std::ssize(saved.sources) || offset < saved.source(source).next;
  });
  TRY(status_);
  for (const Held& held : std::exchange(held_, {}))
    stored_.insert(held.id);
  held_bytes_ = 0;
  builder_.committed();
  if (file_ != nullptr && !checkpoints_.holds_transaction()) file_->end_dead_letters();
  return {};
}

}  // namespace spool
