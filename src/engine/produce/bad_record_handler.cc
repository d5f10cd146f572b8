#include "engine/produce/bad_record_handler.h"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "engine/sources/files/input.h"

namespace spool {
namespace {

/// This much of the dead-letter topic's size limit is reserved for the headers.
constexpr std::size_t kDeadLetterFactsBytes = std::size_t{12} << 10;
/// This many attempts may send a dead letter in place of a record that a broker has refused.
constexpr int kDeadLetterAttemptsMax = 20;
// These facts say what kind of record was refused. They are saved before any later record is.
constexpr SavedFact kRefusedFact{SavedFact::Kind::kRefused};
constexpr SavedFact kRefusedKeylessFact{SavedFact::Kind::kRefusedKeyless};

/// Rounds the size down to a power of two, because each new fact costs a checkpoint.
SavedFact refused_size_fact(std::size_t bytes) {
  return {SavedFact::Kind::kRefusedSize, std::bit_floor(bytes)};
}

SavedFact refusal_fact(const ProducerRecord& record, const Error& why) {
  if (why.code == Errc::kTooLarge) return refused_size_fact(record.bytes());
  return record.key ? kRefusedFact : kRefusedKeylessFact;
}

std::string_view without_framing(std::string_view text, const FramingOptions& framing) {
  if (framing.mode >= FramingOptions::Mode::kJson) {
    // The blanks that are consumed with a record depend on where the reads ended, so all are cut.
    const char* const around = framing.mode == FramingOptions::Mode::kCsv ? "\r\n" : " \t\r\n,";
    text.remove_prefix(std::min(text.find_first_not_of(around), text.size()));
    text = text.substr(0, text.find_last_not_of(around) + 1);
  } else if (framing.mode != FramingOptions::Mode::kWhole && text.ends_with(framing.delimiter)) {
    text.remove_suffix(framing.delimiter.size());
  }
  return text;
}

}  // namespace

BadRecordHandler::BadRecordHandler(Framer& framer, LoadTarget& target, CountedBadRecords& counted,
                                   Restarts& restarts, const ProduceOptions& options,
                                   RecordCounters& counters)
    : framer_(framer),
      target_(target),
      counted_(counted),
      restarts_(restarts),
      options_(options),
      counters_(counters) {
  framer_.on_skip = std::bind_front(&BadRecordHandler::skip_or_dead_letter, this);
}

void BadRecordHandler::begin_attempt() {
  std::erase_if(restarts_.refusals, [&](const auto& refusal) {
    return refusal.first.second < file().source(refusal.first.first).next;
  });
  count_stored(true);
  counted_.begin_attempt(file().input());
}

void BadRecordHandler::begin_file(bool is_ignored) {
  is_ignored_ = is_ignored;
  dead_letter_.reset();
  framer_.set_on_bad(is_ignored ? FramingOptions::OnBad::kSkip : options_.framing.on_bad);
  framer_.set_cut_hint(is_ignored ? "" : options_.framing.cut_hint);
}

const Error* BadRecordHandler::broker_refusal() const {
  if (!expects_refusals()) return nullptr;
  const auto found = restarts_.refusals.find(target_.numbers->upcoming());
  return found == restarts_.refusals.end() ? nullptr : &found->second;
}

bool BadRecordHandler::is_of_refused_kind(const ProducerRecord& record) const {
  if (file().remembers(kRefusedFact) || (!record.key && file().remembers(kRefusedKeylessFact)))
    return true;
  for (std::size_t bytes = record.bytes(); bytes > 0; bytes /= 2)
    if (file().remembers(refused_size_fact(bytes))) return true;
  return false;
}

Result<void> BadRecordHandler::refuse(const ProducerRecord& record, const Error& why,
                                      bool chose_partition) {
  at_refusal_ = true;
  saves_refusal_ = broker_refusal() != nullptr;
  TRY(reject(why));
  if (!file().is_for_cluster() && !is_of_refused_kind(record) &&
      file().remember(refusal_fact(record, why)))
    saves_refusal_ = true;
  if (!chose_partition) (void)target_.topic().partition_for(std::nullopt);
  if (dead_letter_) {
    dead_letter_->chose_partition = true;
  } else {
    target_.numbers->advance(1);
  }
  return {};
}

/// Remembers this bad record. Returns false if an earlier attempt has counted it.
bool BadRecordHandler::is_new() {
  if (!target_.numbers) return true;
  const CountedBadRecords::Number number = target_.numbers->upcoming();
  return at_refusal_ ? counted_.add_refused(number, saved())
                     : counted_.add_malformed(number.first, framer_.position());
}

Result<void> BadRecordHandler::skip_or_dead_letter(Error why) {
  if (is_ignored_) return {};
  if (on_bad) on_bad();
  if (options_.program.bad_records.dead_letters(at_refusal_ ? RecordFault::kRefused
                                                            : RecordFault::kMalformed)) {
    if (!dead_letter_) dead_letter_ = DeadLetter{{}};
    dead_letter_->why = std::move(why);
    return {};
  }
  if (!is_new()) return {};
  counters_.count_read();
  return counters_.skip(RecordCounters::Cause::kBadInput, std::move(why));
}

void BadRecordHandler::add_text(std::string_view text) {
  // The limit has room for blanks before the record, and for a delimiter after it.
  const std::size_t most =
      options_.framing.record_bytes_max + options_.framing.delimiter.size() + Input::kReadBytes;
  dead_letter_->text += dead_letter_->bytes == 0
                            ? text
                            : text.substr(0, most - std::min(dead_letter_->text.size(), most));
  dead_letter_->bytes += text.size();
}

std::string_view BadRecordHandler::dead_letter_value(std::string_view text) const {
  const std::size_t limit = target_.dead_letters()->record_bytes_max();
  const std::size_t room = limit - std::min(limit / 2, kDeadLetterFactsBytes);
  return without_framing(text, options_.framing)
      .substr(0, std::min(options_.framing.record_bytes_max, room));
}

Result<void> BadRecordHandler::finish_dead_letter(DeadLetter& dead_letter) {
  if (broker_refusal() != nullptr &&
      counted_.count_attempt(target_.numbers->upcoming()) > kDeadLetterAttemptsMax)
    return fail(Errc::kConflict,
                fmt::format("{}; '{}' does not take it either", dead_letter.why.summary(),
                            target_.dead_letters()->name()),
                dead_letter.why.hints);
  const std::string_view value = dead_letter_value(dead_letter.text);
  dead_letter.truncated = dead_letter.text.size() < dead_letter.bytes ||
                          value.size() < without_framing(dead_letter.text, options_.framing).size();
  dead_letter.text.assign(value);
  return {};
}

bool BadRecordHandler::count_dead_letter() {
  if (!is_new()) return false;
  counters_.count_read();
  if (target_.numbers) counted_.add_dead_letter(target_.numbers->upcoming());
  unsaved_dead_letters();  // This forgets those that are saved.
  return true;
}

void BadRecordHandler::count_stored(bool goes_on) {
  const std::int64_t unsaved = unsaved_dead_letters();
  counters_.dead_letter(-unsaved);
  restarts_.count_stored(target_.producer(), counters_);
  if (goes_on) counters_.dead_letter(unsaved);
}

void BadRecordHandler::forget_atomic_load(std::int32_t source) {
  unsaved_dead_letters();  // This forgets those that are saved, so that they stay counted.
  counters_.dead_letter(-counted_.forget_source(source));
  std::erase_if(restarts_.refusals,
                [&](const auto& refusal) { return refusal.first.first == source; });
  end_record();
}

}  // namespace spool
