#include "engine/produce/record_loader.h"

#include <fmt/format.h>

#include "base/clock.h"
#include "engine/consume/field_notice.h"
#include "engine/files/file_text.h"
#include "engine/produce/feed_run.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

/// The producer is asked whether a checkpoint is due once in so much input.
constexpr std::size_t kDueCheckBytes = std::size_t{8} << 10;

Result<void> check_named_topic(const ParsedRecord& parsed) {
  if (!parsed.topic)
    return fail(Errc::kInvalid, "the record names no topic", {"give one on the command line"});
  auto legal = check_topic_name(*parsed.topic);
  if (legal) legal = check_not_state(*parsed.topic);
  if (!legal) legal.error().code = Errc::kInvalid;
  return legal;
}

}  // namespace

RecordLoader::RecordLoader(const Parts& parts)
    : framer_(parts.framer),
      rejects_(parts.rejects),
      target_(parts.target),
      waiter_(parts.waiter),
      options_(parts.options),
      intake_(parts.intake),
      restarts_(parts.restarts),
      observer_(parts.observer),
      common_(parts.common) {
  if (options_.filter)
    filter_.emplace(*options_.filter, options_.framing.mode == FramingOptions::Mode::kCsv,
                    options_.program.jq.has_value());
  target_.shaper()->times().place = std::bind_front(&Framer::place, &framer_);
}

void RecordLoader::begin_input(const std::string& path, const InputFile& file, Purpose purpose) {
  purpose_ = purpose;
  file_name_ = file.name;
  evidence_ = file.evidence;
  rejects_.begin_file(purpose == Purpose::kSkip);
  framer_.begin_file(path);
  intake_.begin_file(file, purpose);
  target_.shaper()->times().select(file.log, file.modified);
}

void RecordLoader::begin_file(const TrackedFile& file, Purpose purpose) {
  const auto locate = [id = file.version.id, name = file.name, path = file.path,
                       open = std::weak_ptr(file.open)] {
    return present_name(id, name, path, open.lock().get());
  };
  begin_input(file.path,
              {file.name,
               {},
               file.home,
               locate,
               TimestampMs(file.version.modified_ns / 1'000'000),
               file.evidence},
              purpose);
  if (!target_.retention) return;
  target_.producer().follow_partitions();
  target_.retention->begin();
}

/// Points out likely mistakes in a record that is stored nevertheless.
void RecordLoader::warn_about(const ParsedRecord& parsed) {
  if (const auto* json = framer_.json(); json != nullptr && !json->warning().empty())
    common_.reporter.report(json->diagnostic(framer_.place()));
  if (framer_.json() != nullptr && !options_.program.exec && framer_.json()->drops_field())
    rejects_.cast_doubt(KeepReason::kDroppedField);
  if (options_.shape.timestamp_from || options_.shape.timestamp_format) return;
  const std::int64_t ms =
      parsed.timestamp && !options_.shape.timestamp ? parsed.timestamp->value() : 0;
  if (ms >= 1'000'000'000 && ms < 10'000'000'000 && !std::exchange(warned_of_seconds_, true))
    common_.reporter.warning(
        fmt::format("{}: timestamp {} is read as milliseconds, a date in 1970, so "
                    "retention may delete the record",
                    framer_.place(), ms),
        {"if it is in seconds, multiply it by 1000"});
}

Result<bool> RecordLoader::reject(const Error& why) {
  TRY(rejects_.reject(why));
  return true;
}

Result<bool> RecordLoader::send_letter(BadRecordHandler::Letter letter) {
  TRY(stop_if_caught_up());
  TRY(rejects_.finish_letter(letter));
  return intake_.send_letter(letter);
}

/// Counts a record that does not. An error makes it a bad one.
Result<bool> RecordLoader::passes_filter(const ParsedRecord& parsed, ProducerRecord record) {
  target_.shaper()->apply_given(record, file_name_);
  TRY_ASSIGN(const auto verdict,
             filter_->test(record, options_.topic ? *options_.topic : parsed.topic.value_or(""),
                           evidence_.get()));
  if (verdict == InputFilter::Verdict::kWanted) return true;
  if (verdict == InputFilter::Verdict::kFilteredInDoubt)
    rejects_.cast_doubt(KeepReason::kMistypedFilter);
  ++filtered_;
  common_.account->take();
  common_.account->filter();
  return false;
}

Result<bool> RecordLoader::send(const ParsedRecord& parsed, ProducerRecord& record,
                                std::string_view text) {
  if (!options_.topic) {
    if (const auto legal = check_named_topic(parsed); !legal) return reject(legal.error());
    TRY(target_.select_topic(*parsed.topic));
  }
  if (!parsed.value_given && !options_.framing.tombstones) return reject(framer_.missing_value());
  TRY_ASSIGN(const bool admitted, intake_.admit(parsed, record, text));
  if (!admitted) return true;
  if (parsed.timestamp || framer_.json() != nullptr) warn_about(parsed);
  waiter_.note_record();
  return intake_.send(parsed, record, now_) && !count_reached();
}

Result<bool> RecordLoader::take_record(const ParsedRecord& parsed, std::string_view text) {
  // Even a line that is not stored gives its time to the next ones.
  const auto time = options_.times_input()
                        ? target_.shaper()->times().of_line(parsed.value.value_or(""), now_)
                        : parsed.timestamp.value_or(now_);
  if (purpose_ == Purpose::kSkip) return true;
  TRY_ASSIGN(const bool is_unseen, is_new(parsed));
  if (!is_unseen) return true;
  TRY(stop_if_caught_up());
  if (count_reached()) return false;
  ProducerRecord record{time.value_or(now_), parsed.key, parsed.value, parsed.headers};
  if (filter_) {
    const auto passes = passes_filter(parsed, record);
    if (!passes) return reject(passes.error());
    if (!*passes) return true;
  }
  note_selected();
  if (!time) return reject(time.error());
  if (options_.rate) {
    if (!waiter_.pace(intake_.taken())) {
      intake_.count(1);
      return false;
    }
    now_ = SystemClock().now();
    target_.producer().follow_partitions();
  }
  if (parsed.timestamp.value_or(kNoTimestamp) == kNoTimestamp && !options_.times_input())
    record.timestamp = now_;
  return send(parsed, record, text);
}

/// `text` is what the step has consumed. Each kind of step that stores or explains it counts it in
/// ParseProgress::accounted.
[[gnu::always_inline]] inline Result<bool> RecordLoader::take_step(const Framer::Step& step,
                                                                   std::string_view text,
                                                                   const ParsedRecord& record,
                                                                   ParseProgress& taken) {
  bool goes_on = true;
  std::size_t accounted = 0;
  bool settles = !text.empty();
  if (step.got == Framer::Got::kRecord) {
    const std::int64_t before = intake_.taken() + filtered_;
    TRY_ASSIGN(goes_on, take_record(record, text));
    if (intake_.taken() + filtered_ > before) {
      accounted = text.size();
      taken.has_record = true;
    }
  }
  if (rejects_.has_letter()) {
    rejects_.add_text(text);
    if (framer_.at_record() || step.got == Framer::Got::kEnd) {
      BadRecordHandler::Letter letter = rejects_.take_letter();
      accounted = letter.bytes;
      settles = true;
      TRY_ASSIGN(const bool is_unseen,
                 step.got == Framer::Got::kRecord ? true : is_new_text(letter.text));
      TRY_ASSIGN(goes_on, is_unseen ? send_letter(std::move(letter)) : true);
    }
  } else if (step.got == Framer::Got::kSkipped && step.skipped != SkippedText::kUnexplained) {
    accounted = text.size();
    taken.has_header = taken.has_header || step.skipped == SkippedText::kHeader;
  }
  taken.used += text.size();
  if (framer_.at_record() && (settles || step.got == Framer::Got::kEnd)) {
    taken.accounted += accounted;
    taken.settle(framer_);
  }
  return goes_on;
}

Result<bool> RecordLoader::take_next(std::string_view text, bool eof, ParseProgress& taken) {
  ParsedRecord record;
  TRY_ASSIGN(const Framer::Step step, framer_.next(text, eof, record));
  return take_step(step, text.substr(0, step.consumed), record, taken);
}

/// Whether the next records need no parsing or validation beyond finding the delimiter.
bool RecordLoader::at_plain_lines() const {
  return options_.plain_lines() && intake_.line_bytes_max() && framer_.at_record() &&
         !rejects_.expects_refusals() && purpose_ != Purpose::kSkip && !catches_up();
}

/// Sends lines a batch at a time. The framer handles whatever this leaves in the buffer.
bool RecordLoader::take_plain_lines(std::string_view text, ParseProgress& taken) {
  for (;;) {
    const auto sent = intake_.send_lines(text.substr(taken.used), now_);
    if (!sent || sent->count == 0) return sent.has_value();
    waiter_.note_record();
    framer_.count_lines(sent->count);
    taken.used += sent->bytes;
    taken.accounted += sent->bytes;
    taken.settle(framer_);
    taken.partial = target_.numbers && waiter_.downstream().checkpoint_due(false);
    if (taken.partial) return true;
  }
}

std::optional<std::int64_t> RecordLoader::take_in_bulk(Input& input, Buffer& buffer) {
  target_.producer().follow_partitions();
  if (options_.program.has_program() || !at_plain_lines() || input.left_of_file() < kFeedBytesMin)
    return std::nullopt;
  const FeedRules rules{options_.framing.delimiter.front(), *intake_.line_bytes_max(),
                        options_.shape.timestamp};
  const std::int64_t records = feed_run(input, target_.topic(), rules, buffer);
  intake_.count(records);
  waiter_.note_record();
  framer_.count_lines(records);
  return records;
}

Result<bool> RecordLoader::take_records(std::string_view text, bool eof, ParseProgress& taken) {
  if (at_plain_lines() && !take_plain_lines(text, taken)) return false;
  if (taken.partial) return true;
  ParsedRecord record;
  for (;;) {
    TRY_ASSIGN(const Framer::Step step, framer_.next(text.substr(taken.used), eof, record));
    TRY_ASSIGN(const bool goes_on,
               take_step(step, text.substr(taken.used, step.consumed), record, taken));
    if (step.got == Framer::Got::kEnd) return goes_on;
    taken.passed_refusal = rejects_.end_record() && !options_.program.has_program();
    taken.partial = target_.numbers && step.got == Framer::Got::kRecord &&
                    (options_.rate || taken.passed_refusal || target_.topic().folds_as_before() ||
                     (taken.used % kDueCheckBytes < step.consumed &&
                      waiter_.downstream().checkpoint_due(false)));
    if (!goes_on || taken.partial || step.got == Framer::Got::kNeedMore) return goes_on;
  }
}

Result<bool> RecordLoader::take_text(std::string_view text, bool eof, ParseProgress& taken) {
  now_ = SystemClock().now();
  target_.producer().follow_partitions();
  return take_records(text, eof, taken);
}

Result<bool> RecordLoader::take(std::string_view text, bool eof, ParseProgress& taken) {
  // A delivery and a run of --pipe have no checkpoint within them, nor has skipped text.
  if (!options_.deliveries && !options_.piped && purpose_ != Purpose::kSkip &&
      stops_for_partitions())
    return false;
  const auto goes_on = take_text(text, eof, taken);
  if (framer_.take_risky_guess()) rejects_.cast_doubt(KeepReason::kGuessedForm);
  taken.doubt = std::exchange(rejects_.doubt, KeepReason::kNone);
  TRY(goes_on);
  if (taken.used > 0) waiter_.note_input();
  waiter_.downstream().poll();
  return *goes_on && !waiter_.must_stop();
}

Result<void> RecordLoader::take_given() {
  now_ = SystemClock().now();
  ParsedRecord record;
  std::vector<std::optional<std::string_view>> values(options_.values.begin(),
                                                      options_.values.end());
  if (options_.one_tombstone) values.emplace_back(std::nullopt);
  for (const auto& value : values) {
    TRY_ASSIGN(const bool fits, framer_.take_given(value, record));
    TRY_ASSIGN(bool goes_on, fits ? take_record(record) : true);
    if (rejects_.has_letter()) {
      rejects_.add_text(value.value_or(""));
      TRY_ASSIGN(goes_on, send_letter(rejects_.take_letter()));
    }
    if (!goes_on) return {};
  }
  return {};
}

Result<void> RecordLoader::reject_line(std::string_view line, const Error& why) {
  framer_.count_lines(1);
  TRY(rejects_.reject(why));
  if (!rejects_.has_letter()) return {};
  rejects_.add_text(line);
  TRY(send_letter(rejects_.take_letter()));
  return {};
}

bool RecordLoader::stops_for_partitions() {
  if (only_catches_up_ || !target_.producer().must_reopen()) return false;
  restarts_.again();
  return true;
}

void RecordLoader::begin_delivery(const TrackedFile& file, bool defers) {
  if (!defers) return;
  target_.numbers->select(file.source);
  const auto [source, number] = target_.numbers->upcoming();
  before_delivery_ = {source, number, intake_.taken()};
  target_.numbers->deferred.begin();
  intake_.begin_deferring();
}

Result<TextSink::LoadStats> RecordLoader::end_delivery() {
  TRY(intake_.drain());
  return target_.retention->yield();
}

TextSink::Expressions RecordLoader::expressions() {
  const FieldNotice* const notice = options_.program.notice.get();
  if (notice == nullptr) return {.are_new = true};
  return {notice->needed(), notice->lacks_variable() && (options_.filter || options_.program.jq),
          !notice->is_known()};
}

bool RecordLoader::has_all_evidence(bool waits) {
  // A filter in front of the program has seen all records.
  if (!options_.program.jq && !options_.piped) return true;
  return waits && intake_.drain();  // the checkpoint has its error
}

void RecordLoader::note_caught_up() {
  spool::note_caught_up(options_.program);
}

bool RecordLoader::roll_back(const TrackedFile& file) {
  RecordNumbers& numbers = *target_.numbers;
  if (!numbers.deferred.is_active() ||
      !intake_.roll_back(intake_.taken() - before_delivery_.taken, file.home))
    return false;
  numbers.deferred.drop();
  numbers.take_back(file.source, before_delivery_.number);
  rejects_.forget_delivery(before_delivery_.source);
  common_.account->give_back_pending();
  return true;
}

}  // namespace spool
