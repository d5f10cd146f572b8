/// What ProduceLoop does with a bad record: it stops, skips it, or stores a dead letter.

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "pipeline/dead_letter.h"
#include "produce/bad_records.h"
#include "produce/produce_loop.h"

namespace spool {
namespace {

/// Attempts that may send a dead letter in place of a record that a broker has refused.
constexpr int kRefusedLettersMax = 20;
// The resume file has the kind of a refused record before any record is stored that follows it.
constexpr SavedFact kRefusedFact{SavedFact::Kind::kRefused};
constexpr SavedFact kRefusedKeylessFact{SavedFact::Kind::kRefusedKeyless};

/// Rounded, because each new fact costs a checkpoint.
SavedFact refused_size_fact(std::size_t bytes) {
  return {SavedFact::Kind::kRefusedSize, std::bit_floor(bytes)};
}

SavedFact refusal_fact(const ProducerRecord& record, const Error& why) {
  if (why.code == Errc::kTooLarge) return refused_size_fact(record.bytes());
  return record.key ? kRefusedFact : kRefusedKeylessFact;
}

bool is_of_refused_kind(ResumeFile& file, const ProducerRecord& record) {
  if (file.remembers(kRefusedFact) || (!record.key && file.remembers(kRefusedKeylessFact)))
    return true;
  for (std::size_t bytes = record.bytes(); bytes > 0; bytes /= 2)
    if (file.remembers(refused_size_fact(bytes))) return true;
  return false;
}

}  // namespace

/// Whether an interrupted run has stored the record that was read from `text` as a dead letter.
Result<bool> ProduceLoop::has_dead_letter(const RecordOrigin& origin, std::string_view text) {
  if (dead_letters_ == nullptr) return false;
  const PartitionId partition = dead_letters_->info().partitions.front();
  if (dead_letters_->stored_ahead(origin.source, partition) < origin.offset) return false;
  const BadText bad = bad_text(text, options_.framing, *dead_letters_);
  const ProducerRecord letter{now_, std::nullopt, bad.value, {}, origin};
  TRY_ASSIGN(const EarlierFate fate, dead_letters_->earlier_fate(partition, letter));
  return fate == EarlierFate::kStored;
}

/// With --resume: whether to send the record, which is otherwise rejected. The topic's configs may
/// have changed since an earlier attempt or run, so what happened to the record then comes first.
Result<bool> ProduceLoop::admit(ProducerRecord& record, PartitionId partition,
                                std::string_view text, std::string_view key_hint) {
  const auto number = numbers_->upcoming();
  const auto& refusals = run_.restarts.refusals;
  if (const auto refusal = refusals.find(number); refusal != refusals.end()) {
    saves_refusal_ = true;
    if (program_ == nullptr) TRY(topic_->leave_out(partition, {number.first, number.second}));
    TRY(refuse(record, refusal->second, true));
    return false;
  }
  if (program_ != nullptr) return true;
  record.origin = {number.first, number.second};
  TRY_ASSIGN(const EarlierFate fate, topic_->earlier_fate(partition, record));
  if (fate == EarlierFate::kStored) return true;
  ResumeFile& file = *producer_.resume_file();
  Result<void> allowed = topic_->check(record, key_hint);
  TRY_ASSIGN(const bool is_letter, has_dead_letter(record.origin, text));
  const bool left_out = fate == EarlierFate::kLeftOut && !file.options.resend_doubtful &&
                        is_of_refused_kind(file, record);
  if (allowed && (is_letter || left_out))
    allowed = fail(Errc::kInvalid, "the interrupted load went on without this record");
  if (allowed) return true;
  TRY(topic_->leave_out(partition, record.origin));
  TRY(refuse(record, allowed.error(), true));
  return false;
}

/// Rejects a record that the topic may take at another time. It gets a number all the same.
Result<ProduceLoop::Flow> ProduceLoop::refuse(const ProducerRecord& record, const Error& why,
                                              bool chose_partition) {
  ResumeFile& file = *producer_.resume_file();
  const auto& saved = file.state().done.input.sources;
  if (const std::int32_t source = numbers_->upcoming().first; source < std::ssize(saved)) {
    auto& counted = run_.counted_refusals;
    counted.erase(counted.lower_bound({source, Offset(0)}),
                  counted.lower_bound({source, saved[static_cast<std::size_t>(source)].next}));
  }
  at_refusal_ = true;
  TRY(reject(why));
  if (!file.is_for_cluster() && !is_of_refused_kind(file, record) &&
      file.remember(refusal_fact(record, why)))
    saves_refusal_ = true;
  if (!chose_partition) (void)topic_->partition_for(std::nullopt);
  chose_partition_ = bad_.has_value();
  if (!bad_) numbers_->advance(1);
  return Flow::kOn;
}

/// Whether an earlier attempt has counted this bad record.
bool ProduceLoop::is_counted() {
  if (!numbers_) return false;
  if (at_refusal_) return !run_.counted_refusals.insert(numbers_->upcoming()).second;
  const std::int32_t source = numbers_->upcoming().first;
  const auto earlier = skipped_earlier_.find(source);
  if (earlier != skipped_earlier_.end() && framer_.position() <= earlier->second) return true;
  if (earlier != skipped_earlier_.end()) skipped_earlier_.erase(earlier);
  run_.skipped[source] = framer_.position();
  return false;
}

Result<void> ProduceLoop::on_skip(Error why) {
  if (skips_) return {};
  if (run_.cursor) run_.cursor->current().note_bad();
  if (options_.program.bad_records.sets_aside(RecordFault::kMalformed)) {
    bad_ = std::move(why);
    return {};
  }
  if (!account_.strict()) cast_doubt(Doubt::kSkippedRecord);
  if (is_counted()) return {};
  account_.take();
  return account_.skip(Account::Cause::kBadInput, std::move(why));
}

void ProduceLoop::collect_bad_text(std::string_view text) {
  // The first piece may begin with blanks, and the last end in a delimiter.
  const std::size_t most = options_.framing.record_bytes_max + options_.framing.delimiter.size();
  bad_text_ += bad_bytes_ == 0
                   ? text
                   : text.substr(0, most + Input::kReadBytes -
                                        std::min(bad_text_.size(), most + Input::kReadBytes));
  bad_bytes_ += text.size();
}

/// Sends the text of the record that `bad_` is about to the dead-letter topic.
Result<ProduceLoop::Flow> ProduceLoop::set_aside() {
  Error why = *std::exchange(bad_, std::nullopt);
  const std::string text = std::exchange(bad_text_, {});
  const bool whole = std::exchange(bad_bytes_, 0) == text.size();
  TRY(stop_if_failed_here());
  // The program's stage names the place by itself.
  if (const std::string place = framer_.place() + ": ";
      program_ != nullptr && why.context.starts_with(place))
    why.context.erase(0, place.size());
  const BadText bad = bad_text(text, options_.framing, *dead_letters_);
  const Failure failure{.text = why.message(), .truncated = bad.truncated || !whole};
  const ProducerRecord original{clock_.now(), std::nullopt, bad.value, {}};
  if (numbers_ && run_.restarts.refusals.contains(numbers_->upcoming()) &&
      ++run_.refused_letters[numbers_->upcoming()] > kRefusedLettersMax)
    return fail(
        Errc::kConflict,
        fmt::format("{}; '{}' does not take it either", why.summary(), dead_letters_->name()),
        why.hints);
  // An empty letter in JSON is for an array that has lost its end.
  if (failure.truncated || (bad.value.empty() && framer_.transcodes()))
    cast_doubt(Doubt::kPartialDeadLetter);
  if (program_ != nullptr) return feed_program(original, std::nullopt, &failure);
  const PartitionId partition = dead_letters_->info().partitions.front();
  bool is_new = false;
  bool sent = false;
  // A rerun looks for the letter, so the partitioner has no say.
  const auto send = [&](PartitionId /*chosen*/, ProducerRecord& letter) {
    const bool stored =
        numbers_ && dead_letters_->stored_ahead(numbers_->upcoming().first, partition) >=
                        numbers_->upcoming().second;
    is_new = !stored && !is_counted();
    if (is_new && numbers_) run_.unsaved_letters.push_back(numbers_->upcoming());
    // Each record number stands for one choice of the partitioner.
    if (numbers_ && !std::exchange(chose_partition_, false))
      (void)topic_->partition_for(std::nullopt);
    sent = numbers_ ? numbers_->send(*dead_letters_, partition, letter)
                    : dead_letters_->send(partition, letter);
    return Result<void>();
  };
  DeadLetters letters(account_);
  TRY(letters.add(*dead_letters_, original,
                  {{.file = source_name_, .line = framer_.position().first}, failure}, why, send));
  if (is_new) {
    account_.take();
    letters.committed();
    forget_saved_letters();
  }
  return sent ? Flow::kOn : Flow::kStop;
}

void ProduceLoop::forget_saved_letters() {
  for (auto& letters = run_.unsaved_letters; !letters.empty(); letters.pop_front()) {
    const auto& saved = producer_.resume_file()->state().done.input.sources;
    const auto [source, number] = letters.front();
    if (source >= std::ssize(saved) || saved[static_cast<std::size_t>(source)].next <= number)
      break;
  }
}

}  // namespace spool
