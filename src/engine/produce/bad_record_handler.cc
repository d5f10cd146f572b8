#include "engine/produce/bad_record_handler.h"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "engine/files/input.h"

namespace spool {
namespace {

/// Of a topic's limit, this is kept for the headers.
constexpr std::size_t kDeadLetterFactsBytes = std::size_t{12} << 10;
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

std::string_view without_framing(std::string_view text, const FramingOptions& framing) {
  if (framing.mode >= FramingOptions::Mode::kJson) {
    // How much of the space between records is consumed with one depends on the reads.
    const char* const around = framing.mode == FramingOptions::Mode::kCsv ? "\r\n" : " \t\r\n,";
    text.remove_prefix(std::min(text.find_first_not_of(around), text.size()));
    text = text.substr(0, text.find_last_not_of(around) + 1);
  } else if (framing.mode != FramingOptions::Mode::kWhole && text.ends_with(framing.delimiter)) {
    text.remove_suffix(framing.delimiter.size());
  }
  return text;
}

}  // namespace

BadRecordHandler::BadRecordHandler(Framer& framer, LoadTarget& target, CountedBadRecords& tally,
                                   Restarts& restarts, const ProduceOptions& options,
                                   RecordCounters& account)
    : framer_(framer),
      target_(target),
      tally_(tally),
      restarts_(restarts),
      options_(options),
      account_(account) {
  framer_.on_skip = std::bind_front(&BadRecordHandler::pass_over, this);
}

void BadRecordHandler::begin_attempt() {
  std::erase_if(restarts_.refusals, [&](const auto& refusal) {
    return refusal.first.second < file().source(refusal.first.first).next;
  });
  count_stored(true);
  tally_.begin_attempt(file().input());
}

void BadRecordHandler::begin_file(bool is_ignored) {
  is_ignored_ = is_ignored;
  letter_.reset();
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
  if (letter_) {
    letter_->chose_partition = true;
  } else {
    target_.numbers->advance(1);
  }
  return {};
}

/// False if an earlier attempt has counted this bad record.
bool BadRecordHandler::is_new() {
  if (!target_.numbers) return true;
  const CountedBadRecords::Number number = target_.numbers->upcoming();
  return at_refusal_ ? tally_.add_refused(number, saved())
                     : tally_.add_malformed(number.first, framer_.position());
}

Result<void> BadRecordHandler::pass_over(Error why) {
  if (is_ignored_) return {};
  if (on_bad) on_bad();
  if (options_.program.bad_records.sets_aside(at_refusal_ ? RecordFault::kRefused
                                                          : RecordFault::kMalformed)) {
    if (!letter_) letter_ = Letter{{}};
    letter_->why = std::move(why);
    return {};
  }
  if (!account_.strict()) cast_doubt(KeepReason::kSkippedRecord);
  if (!is_new()) return {};
  account_.take();
  return account_.skip(RecordCounters::Cause::kBadInput, std::move(why));
}

void BadRecordHandler::add_text(std::string_view text) {
  // The first piece may begin with blanks, and the last end in a delimiter.
  const std::size_t most =
      options_.framing.record_bytes_max + options_.framing.delimiter.size() + Input::kReadBytes;
  letter_->text +=
      letter_->bytes == 0 ? text : text.substr(0, most - std::min(letter_->text.size(), most));
  letter_->bytes += text.size();
}

std::string_view BadRecordHandler::letter_value(std::string_view text) const {
  const std::size_t limit = target_.dead_letters()->record_bytes_max();
  const std::size_t room = limit - std::min(limit / 2, kDeadLetterFactsBytes);
  return without_framing(text, options_.framing)
      .substr(0, std::min(options_.framing.record_bytes_max, room));
}

Result<void> BadRecordHandler::finish_letter(Letter& letter) {
  if (broker_refusal() != nullptr &&
      tally_.count_attempt(target_.numbers->upcoming()) > kRefusedLettersMax)
    return fail(Errc::kConflict,
                fmt::format("{}; '{}' does not take it either", letter.why.summary(),
                            target_.dead_letters()->name()),
                letter.why.hints);
  const std::string_view value = letter_value(letter.text);
  letter.truncated = letter.text.size() < letter.bytes ||
                     value.size() < without_framing(letter.text, options_.framing).size();
  // An empty letter in JSON is for an array that has lost its end.
  if (letter.truncated || (value.empty() && framer_.transcodes()))
    cast_doubt(KeepReason::kPartialDeadLetter);
  letter.text.assign(value);
  return {};
}

bool BadRecordHandler::count_letter() {
  if (!is_new()) return false;
  account_.take();
  if (target_.numbers) tally_.add_letter(target_.numbers->upcoming());
  unsaved_letters();  // forgets the others
  return true;
}

void BadRecordHandler::count_stored(bool goes_on) {
  const std::int64_t unsaved = unsaved_letters();
  account_.dead_letter(-unsaved);
  restarts_.count_stored(target_.producer(), account_);
  if (goes_on) account_.dead_letter(unsaved);
}

void BadRecordHandler::forget_delivery(std::int32_t source) {
  unsaved_letters();  // the others stay counted
  account_.dead_letter(-tally_.forget_source(source));
  std::erase_if(restarts_.refusals,
                [&](const auto& refusal) { return refusal.first.first == source; });
  end_record();
}

}  // namespace spool
