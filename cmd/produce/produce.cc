/// The loop of `spool produce`: splits the input into records and sends them to a Producer.

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/long_wait.h"
#include "endpoint/endpoint.h"
#include "pipeline/dead_letter.h"
#include "produce/bad_records.h"
#include "produce/feed_run.h"
#include "produce/produce_hints.h"
#include "produce/produce_loop.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

constexpr int kFeedPause = 16;
/// Linux keeps so much of a line that is being edited, and drops the rest without a sign.
constexpr std::size_t kTerminalLineMax = 4095;
constexpr std::size_t kBufferKeep = std::size_t{1} << 20;
/// The producer is asked whether a checkpoint is due once in so much input.
constexpr std::size_t kDueCheckBytes = std::size_t{8} << 10;
constexpr TopicProducer::Remedies kProduceRemedies{
    "-K DELIM or -k KEY gives keys",
    "--partitions N sets the count for a new topic; --partitioner repartitions the records"};

}  // namespace

/// Sets the account to what the target has. Dead letters that it lacks stay counted only if the
/// command `goes_on` to send them again.
void ProduceLoop::count_stored(bool goes_on) {
  forget_saved_letters();
  account_.dead_letter(-std::ssize(run_.unsaved_letters));
  run_.restarts.count_stored(producer_, account_);
  if (goes_on) account_.dead_letter(std::ssize(run_.unsaved_letters));
}

Result<void> ProduceLoop::open_topic(std::string_view name) {
  const std::size_t known = producer_.topics().size();
  TRY_ASSIGN(topic_, producer_.open_topic(name));
  if (producer_.topics().size() > known && run_.topics.emplace(name).second)
    hint_if_topic_differs(options_, args_, topic_->info());
  return {};
}

/// A terminal gives one line to each read. One that it has cut is a bad record.
Result<void> ProduceLoop::drop_cut_line(std::size_t from) {
  termios mode{};
  if (buffer_.size() - from != kTerminalLineMax + 1 || !input_.name().empty() ||
      ::tcgetattr(STDIN_FILENO, &mode) != 0 || (mode.c_lflag & ICANON) == 0)
    return {};
  const std::string line(buffer_.text().substr(from));
  buffer_.resize(from);
  framer_.count_lines(1);
  TRY(framer_.bad(Errc::kTooLarge,
                  fmt::format("the terminal has cut the line at {} bytes", kTerminalLineMax),
                  {"put it in a file, or pipe it to spool"}));
  if (!bad_) return {};
  collect_bad_text(line);
  TRY(set_aside());
  return {};
}

/// Whether to stop reading. If only stdout has failed, the records already read are still stored.
bool ProduceLoop::any_failed() {
  if (delivery_reporter_ != nullptr && delivery_reporter_->failed())
    output_problem_ = delivery_reporter_->problem();
  return output_problem_ != 0 || downstream_.failed();
}

/// Waits for input, and flushes the producer once --linger has passed. Also returns at `until_ms`,
/// unless that is 0. With tracked files, `watch_fd` stands for the input.
ProduceLoop::Flow ProduceLoop::wait_for_input(std::int64_t until_ms, int watch_fd) {
  for (;;) {
    downstream_.poll();
    const std::int64_t now = steady_ms();
    std::int64_t timeout = now < flush_at_ms_ ? flush_at_ms_ - now : -1;
    if (timeout < 0) flush();
    if (any_failed() || pending_signal() != 0) return Flow::kStop;
    if (common_.timeout_ms) {
      const std::int64_t left = last_input_ms_ + *common_.timeout_ms - now;
      timed_out_ = left <= 0;
      if (timed_out_) return Flow::kStop;
      timeout = timeout < 0 ? left : std::min(timeout, left);
    }
    if (until_ms != 0 && now >= until_ms) return Flow::kOn;
    if (until_ms != 0) timeout = timeout < 0 ? until_ms - now : std::min(timeout, until_ms - now);
    const bool tracked = options_.tracks_files();
    WaitSet wait;
    if (timeout >= 0) wait.at_most(timeout);
    wait.add(watch_fd);
    downstream_.prepare_wait(wait);
    const Input::Event event = input_.wait(wait, !tracked);
    pollfd watch{watch_fd, POLLIN, 0};
    if (tracked ? ::poll(&watch, 1, 0) > 0
                : event == Input::Event::kReadable || input_.readable_now())
      return Flow::kOn;
  }
}

/// Delays the next record as --rate requires, except after a signal or a failure of stdout.
ProduceLoop::Flow ProduceLoop::pace() {
  if (taken_ == 0) rate_start_ms_ = steady_ms();
  const auto due = rate_start_ms_ +
                   static_cast<std::int64_t>(static_cast<double>(taken_) * 1000.0 / *options_.rate);
  while (steady_ms() < due && pending_signal() == 0) {
    downstream_.poll();
    flush();
    if (downstream_.failed()) return Flow::kStop;
    if (any_failed()) break;
    WaitSet wait;
    wait.at_most(due - steady_ms());
    downstream_.prepare_wait(wait);
    (void)input_.wait(wait, false);
  }
  now_ = clock_.now();
  producer_.follow_partitions();
  return Flow::kOn;
}

/// Copies input to stdout. If that fails, this input is still stored, but no more is read.
void ProduceLoop::tee(std::string_view text) {
  if (!options_.tee || text.empty() || write_shown(text)) return;
  output_problem_ = errno;
  tee_lost_ = text.size();
}

/// Points out likely mistakes in a record that is stored nevertheless.
void ProduceLoop::warn_about(const ParsedRecord& parsed) {
  if (const auto* json = framer_.json(); json != nullptr && !json->warning().empty())
    console().report(json->diagnostic(framer_.place()));
  if (options_.shape.timestamp_from || options_.shape.timestamp_format) return;
  const std::int64_t ms =
      parsed.timestamp && !options_.shape.timestamp ? parsed.timestamp->value() : 0;
  if (ms >= 1'000'000'000 && ms < 10'000'000'000 && !std::exchange(warned_of_seconds_, true))
    console().warning(fmt::format("{}: timestamp {} is read as milliseconds, a date in 1970, so "
                                  "retention may delete the record",
                                  framer_.place(), ms),
                      {"if it is in seconds, multiply it by 1000"});
}

/// Storing it would give the following records other numbers than an interrupted run gave them.
Result<ProduceLoop::Flow> ProduceLoop::reject_tombstone() {
  producer_.resume_file()->advise_once(
      "old-tombstones",
      "an earlier release began this job, so --timestamp-from still takes a tombstone for a bad "
      "record",
      {"to store later tombstones, run the job once without --on-bad skip or --dead-letter"});
  return reject(Errc::kInvalid, "--timestamp-from: a tombstone has no value to take its time from");
}

Result<ProduceLoop::Flow> ProduceLoop::accept(const ParsedRecord& parsed, std::string_view text) {
  // Even a line that is not stored gives its time to the next ones.
  const auto time = options_.times_input()
                        ? shaper_->times().of_line(parsed.value.value_or(""), now_)
                        : parsed.timestamp.value_or(now_);
  if (skips_) return Flow::kOn;
  if (run_.cursor) {
    TRY_ASSIGN(const bool passes, passes_cursor(parsed));
    if (!passes) return Flow::kOn;
  }
  TRY(stop_if_failed_here());
  if (count_reached()) return Flow::kStop;
  ProducerRecord record{time.value_or(now_), parsed.key, parsed.value, parsed.headers};
  if (filter_) {
    ProducerRecord tested = record;
    shaper_->apply_given(tested, source_name_);
    const auto verdict =
        filter_->test(tested, options_.topic ? *options_.topic : parsed.topic.value_or(""));
    if (!verdict) return reject(verdict.error());
    if (verdict != InputFilter::Verdict::kWanted) {
      if (verdict == InputFilter::Verdict::kFilteredInDoubt) cast_doubt(Doubt::kMistypedFilter);
      ++filtered_;
      account_.take();
      account_.filter();
      return Flow::kOn;
    }
  }
  if (run_.cursor) run_.cursor->current().note_selected();
  if (!time) return reject(time.error());
  if (options_.rate && pace() == Flow::kStop) {
    note_taken(1);
    return Flow::kStop;
  }
  if (parsed.timestamp.value_or(kNoTimestamp) == kNoTimestamp && !options_.times_input())
    record.timestamp = now_;
  if (!options_.topic) {
    if (!parsed.topic)
      return reject(Errc::kInvalid, "the record names no topic", {"give one on the command line"});
    auto legal = check_topic_name(*parsed.topic);
    if (legal) legal = check_not_state(*parsed.topic);
    if (!legal) return reject(Errc::kInvalid, legal.error().context, legal.error().hints);
    TRY(encoder_->prepare(*parsed.topic));
    TRY(open_topic(*parsed.topic));
  }
  if (!parsed.value_given && !options_.framing.tombstones) return reject(framer_.missing_value());
  Result<PartitionId> partition;
  if (program_ == nullptr) {
    if (const auto done = shaper_->apply(record, {topic_->name(), source_name_}); !done) {
      if (status_of(done.error()) != status::kBadInput) return fail(done.error());
      return reject(done.error());
    }
    if (rejects_tombstones_ && !record.value) return reject_tombstone();
    if (options_.shape.key_from && parsed.partition && record.key != parsed.key &&
        !std::exchange(told_of_partitions_, true))
      advise_of_named_partitions(*topic_, {common_.reporter, producer_.resume_file()});
    const bool numbered = numbers_ && numbers_->counts_refused();
    partition = numbered ? topic_->choose(record, parsed.partition, kProduceRemedies.partition)
                         : topic_->assign(record, parsed.partition, kProduceRemedies);
    if (!partition)
      return numbered ? refuse(record, partition.error(), false) : reject(partition.error());
  }
  if (numbers_) {
    TRY_ASSIGN(const bool admitted, admit(record, *partition, text, kProduceRemedies.key));
    if (!admitted) return Flow::kOn;
  }
  if (parsed.timestamp || framer_.json() != nullptr) warn_about(parsed);
  if (framer_.json() != nullptr && !options_.program.exec && framer_.json()->drops_field())
    cast_doubt(Doubt::kDroppedField);
  if (program_ != nullptr) return feed_program(parsed, record);
  if (retention_)
    cast_doubt(retention_->add({1, record.bytes(), record.timestamp, *partition}, now_));
  record.origin.offset = Offset(taken_);
  note_taken(1);
  const bool sent =
      numbers_ ? numbers_->send(*topic_, *partition, record) : topic_->send(*partition, record);
  return sent && !count_reached() ? Flow::kOn : Flow::kStop;
}

std::optional<LineSpan> ProduceLoop::send_plain_lines(std::string_view text) {
  const auto send_by = [&](auto& sender, auto... origin) {
    return sender.send_delimited(options_.shape.timestamp, text, options_.framing.delimiter.front(),
                                 line_bytes_max(), origin...);
  };
  const auto sent =
      numbers_ ? send_by(*numbers_) : send_by(*topic_, RecordOrigin{-1, Offset(taken_)});
  if (!sent) return std::nullopt;
  return LineSpan{sent->bytes, sent->records};
}

/// Sends lines a batch at a time. The framer handles whatever this leaves in the buffer.
ProduceLoop::Flow ProduceLoop::take_plain_lines(std::string_view text, Taken& taken) {
  for (;;) {
    const std::string_view rest = text.substr(taken.used);
    const auto sent =
        program_ != nullptr ? feed_lines(rest, line_bytes_max()) : send_plain_lines(rest);
    if (!sent) return Flow::kStop;
    if (sent->count == 0) return Flow::kOn;
    note_taken(sent->count);
    framer_.count_lines(sent->count);
    taken.used += sent->bytes;
    taken.accounted += sent->bytes;
    taken.settle(framer_);
    if (const TimestampMs given = options_.shape.timestamp.value_or(kNoTimestamp);
        retention_ && program_ == nullptr)
      cast_doubt(retention_->add(
          {sent->count, sent->bytes, given == kNoTimestamp ? now_ : given, {}}, now_));
    taken.partial = numbers_ && downstream_.checkpoint_due(false);
    if (taken.partial) return Flow::kOn;
  }
}

/// Stores part of a large file of plain lines on two threads. False if it stored nothing.
bool ProduceLoop::feed() {
  producer_.follow_partitions();
  if (program_ != nullptr || !at_plain_lines() || options_.tee || !decoder_.passes_unchanged())
    return false;
  if (feed_pause_ > 0) {
    --feed_pause_;
    return false;
  }
  if (input_.left_of_file() < kFeedBytesMin) return false;
  const FeedRules rules{options_.framing.delimiter.front(), line_bytes_max(),
                        options_.shape.timestamp};
  const std::int64_t records = feed_run(input_, *topic_, rules, buffer_);
  note_taken(records);
  framer_.count_lines(records);
  if (common_.timeout_ms) last_input_ms_ = steady_ms();
  progress_.update(input_.bytes_read(), taken_, {input_.bytes_read(), input_bytes_});
  if (records == 0) feed_pause_ = kFeedPause;
  return records > 0;
}

/// `text` is what the step has consumed. Each kind of step that stores or explains it counts it in
/// Taken::accounted.
[[gnu::always_inline]] inline Result<ProduceLoop::Flow> ProduceLoop::take_step(
    const Framer::Step& step, std::string_view text, const ParsedRecord& record, Taken& taken) {
  Flow flow = Flow::kOn;
  std::size_t accounted = 0;
  bool settles = !text.empty();
  if (step.got == Framer::Got::kRecord) {
    const std::int64_t before = taken_ + filtered_;
    TRY_ASSIGN(flow, accept(record, text));
    if (taken_ + filtered_ > before) accounted = text.size();
    taken.has_record = taken.has_record || taken_ + filtered_ > before;
  }
  if (bad_) {
    collect_bad_text(text);
    if (framer_.at_record() || step.got == Framer::Got::kEnd) {
      accounted = bad_bytes_;
      settles = true;
      TRY_ASSIGN(flow, run_.cursor && step.got != Framer::Got::kRecord ? set_aside_unless_known()
                                                                       : set_aside());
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
  return flow;
}

/// With --pipe: passes over a line that exceeds the limit, or as much of it as `text` has.
Result<ProduceLoop::Flow> ProduceLoop::reject_long_line(std::string_view text, bool eof,
                                                        Taken& taken) {
  ParsedRecord none;
  TRY_ASSIGN(const Framer::Step step, framer_.next(text, eof, none));
  return take_step(step, text.substr(0, step.consumed), none, taken);
}

/// Takes the records that `text` holds. JsonRecordParser::kPadding bytes behind it must be
/// readable.
Result<ProduceLoop::Flow> ProduceLoop::take_records(std::string_view text, bool eof, Taken& taken) {
  now_ = clock_.now();
  producer_.follow_partitions();
  if (options_.piped && !skips_) return take_piped(text, eof, taken);
  if (at_plain_lines() && take_plain_lines(text, taken) == Flow::kStop) return Flow::kStop;
  if (taken.partial) return Flow::kOn;
  ParsedRecord record;
  for (;;) {
    TRY_ASSIGN(const Framer::Step step, framer_.next(text.substr(taken.used), eof, record));
    TRY_ASSIGN(const Flow flow,
               take_step(step, text.substr(taken.used, step.consumed), record, taken));
    if (step.got == Framer::Got::kEnd) return flow;
    at_refusal_ = false;
    taken.passed_refusal = std::exchange(saves_refusal_, false) && program_ == nullptr;
    taken.partial =
        numbers_ && step.got == Framer::Got::kRecord &&
        (options_.rate || taken.passed_refusal || topic_->folds_as_before() ||
         (taken.used % kDueCheckBytes < step.consumed && downstream_.checkpoint_due(false)));
    if (flow == Flow::kStop || taken.partial || step.got == Framer::Got::kNeedMore) return flow;
  }
}

/// Takes the records in the first `bytes` of the buffer.
Result<ProduceLoop::Flow> ProduceLoop::take_buffer(std::size_t bytes, bool eof) {
  buffer_.make_room(JsonRecordParser::kPadding);
  Taken taken;
  auto flow = take_records(buffer_.text().substr(0, bytes), eof, taken);
  buffer_.consume_front(taken.used);
  if (buffer_.empty()) buffer_.shrink(kBufferKeep);
  return flow;
}

Result<bool> ProduceLoop::take(std::string_view text, bool eof, Taken& taken) {
  // A delivery and a run of --pipe have no checkpoint within them, nor has skipped text.
  if (!options_.deliveries && !options_.piped && !skips_ && stops_for_partitions()) return false;
  const auto flow = take_records(text, eof, taken);
  if (framer_.take_risky_guess()) cast_doubt(Doubt::kGuessedForm);
  taken.doubt = std::exchange(doubt_, Doubt::kNone);
  TRY(flow);
  if (taken.used > 0) last_input_ms_ = steady_ms();
  downstream_.poll();
  return flow == Flow::kOn && pending_signal() == 0 && !any_failed();
}

void ProduceLoop::begin_file(const std::string& path, const std::string& name, bool skips) {
  skips_ = skips;
  bad_.reset();
  bad_text_.clear();
  bad_bytes_ = 0;
  framer_.set_on_bad(skips ? FramingOptions::OnBad::kSkip : input_options_.framing.on_bad);
  framer_.begin_file(path);
  if (!loader_) decoder_ = TextDecoder(decoding(!name.empty()));
  told_of_encoding_ = false;
  source_name_ = name;
  if (program_ != nullptr) input_file_ = std::make_shared<InputFile>(InputFile{name, {}});
  if (!loader_ && options_.shape.inherits_times) begin_log(name, modification_time(path));
  long_line_bytes_ = 0;
  joined_ = {};
}

void ProduceLoop::begin_file(const TrackedFile& file, Purpose purpose) {
  begin_file(file.path, file.name, purpose == Purpose::kSkip);
  purpose_ = purpose;
  begin_log(file.home, TimestampMs(file.version.modified_ns / 1'000'000));
  if (retention_) producer_.follow_partitions();
  if (retention_) retention_->begin();
  if (program_ == nullptr) return;
  input_file_->locate = [id = file.version.id, name = file.name, path = file.path,
                         open = std::weak_ptr(file.open)] {
    return present_name(id, name, path, open.lock().get());
  };
}

void ProduceLoop::begin_log(const std::string& log, std::optional<TimestampMs> modified) {
  shaper_->times().select(log, modified);
  input_file_->log = log;
  input_file_->modified = modified;
}

std::optional<Error> ProduceLoop::program_failure() {
  if (program_ == nullptr || !program_->program_failed() || pending_signal() != 0)
    return std::nullopt;
  return program_->failure();
}

void ProduceLoop::inspect(const std::string& path, std::string_view start) {
  if (options_.piped) return;
  progress_.clear();
  if (unpacks_) hint_if_packed(path, start);
  hint_at_start(options_, path, start);
}

/// As wait_for_input(), but with -f and --record-start a pause completes the lines that wait.
Result<ProduceLoop::Flow> ProduceLoop::wait_for_text() {
  if (const std::size_t lines = options_.live_pipe ? buffer_.text().rfind('\n') + 1 : 0;
      lines > 0) {
    if (wait_for_input(steady_ms() + kRecordIdleMs, -1) == Flow::kStop) return Flow::kStop;
    if (input_.readable_now()) return Flow::kOn;
    TRY_ASSIGN(const Flow flow, take_buffer(lines, true));
    if (flow == Flow::kStop) return flow;
  }
  // A live input has no end to wait for.
  if (decoder_.looks_like_utf8() && !told_of_encoding_) {
    if (wait_for_input(steady_ms() + kRecordIdleMs, -1) == Flow::kStop) return Flow::kStop;
    if (!input_.readable_now()) warn_of_encoding();
  }
  return wait_for_input(0, -1);
}

void ProduceLoop::warn_of_encoding() {
  if (const std::string doubt = decoder_.doubt();
      !doubt.empty() && !std::exchange(told_of_encoding_, true))
    console().warning(fmt::format(
        "{} {}", source_name_.empty() ? "standard input" : "'" + source_name_ + "'", doubt));
}

/// For an input that the command leaves before its end.
void ProduceLoop::end_decoding() {
  if (told_of_encoding_ || !decoder_.looks_like_utf8()) return;
  if (!may_be_utf8_file(source_name_, {unpacks_, decoding(true)})) decoder_.rule_out_utf8();
  warn_of_encoding();
}

/// Records that stand on the command line.
Result<void> ProduceLoop::send_given() {
  now_ = clock_.now();
  ParsedRecord record;
  std::vector<std::optional<std::string_view>> values(options_.values.begin(),
                                                      options_.values.end());
  if (options_.one_tombstone) values.emplace_back(std::nullopt);
  for (const auto& value : values) {
    TRY_ASSIGN(const bool fits, framer_.take_given(value, record));
    TRY_ASSIGN(Flow flow, fits ? accept(record) : Flow::kOn);
    if (bad_) {
      collect_bad_text(value.value_or(""));
      TRY_ASSIGN(flow, set_aside());
    }
    if (flow == Flow::kStop) return {};
  }
  return {};
}

Result<void> ProduceLoop::pump() {
  if (options_.cursor) return load_from_cursor();
  if (!options_.read_input) return send_given();
  last_input_ms_ = steady_ms();
  if (count_reached()) return {};
  if (loader_) return loader_->run(load_settings(args_), numbers_ ? &*numbers_ : nullptr);
  TRY(input_.open_next());
  begin_file(input_.name(), input_.name(), false);
  if (input_options_.framing.mode == FramingOptions::Mode::kWhole && input_.size_hint() > 0)
    buffer_.reserve(
        std::min(static_cast<std::size_t>(input_.size_hint()), options_.framing.record_bytes_max) +
        (std::size_t{1} << 19));
  std::optional<LongWait> waiting;
  if (pipes_open_input() && options_.program.pipes_all())
    waiting.emplace(
        "the end of standard input, before which --pipe stores nothing; " + following_hint(),
        Level::kRoutine);
  for (bool inspected = false;;) {
    if (!input_.readable_now()) {
      TRY_ASSIGN(const Flow waited, wait_for_text());
      if (waited == Flow::kStop) return {};
    }
    if (pending_signal() != 0 || any_failed()) return {};
    if (feed()) continue;
    const std::size_t before = buffer_.size();
    TRY_ASSIGN(const Input::Got got,
               input_.read(buffer_, options_.rate ? Input::kRatedReadBytes : Input::kReadBytes));
    if (got == Input::Got::kEnd) return {};
    if (got == Input::Got::kFileEnd) waiting.reset();
    if (common_.timeout_ms) last_input_ms_ = steady_ms();
    TRY(drop_cut_line(before));
    const std::string_view fresh = buffer_.text().substr(before);
    if (!fresh.empty() && !std::exchange(inspected, true)) inspect(input_.name(), fresh);
    // Whoever reads what is given back may copy it too.
    std::string held;
    if (options_.tee && options_.count && input_.gives_back()) {
      held = fresh;
    } else {
      tee(fresh);
    }
    decoder_.convert(buffer_, before, got == Input::Got::kFileEnd);
    if (got == Input::Got::kFileEnd || !decoder_.looks_like_utf8()) warn_of_encoding();
    const auto flow = take_buffer(buffer_.size(), got == Input::Got::kFileEnd);
    if (flow && *flow == Flow::kStop && count_reached()) {
      const std::size_t rest = decoder_.input_bytes(buffer_.text());
      input_.give_back(rest);
      held.resize(held.size() - std::min(held.size(), rest));
    }
    tee(held);
    TRY(flow);
    if (*flow == Flow::kStop) return {};
    downstream_.poll();
    progress_.update(input_.bytes_read(), taken_, {input_.bytes_read(), input_bytes_});
    // As in `yes | head`, a command that has had enough ends an endless input.
    const bool enough = options_.piped && options_.files.empty() && options_.command.empty() &&
                        !options_.live_pipe && !options_.tee && program_->drops_input();
    if (std::string dialect;
        (got == Input::Got::kFileEnd || enough) && (!end_run({}, dialect) || enough))
      return {};
    if (got == Input::Got::kFileEnd) {
      if (const auto opened = input_.open_next(); !opened) {
        if (pending_signal() != 0) return {};
        return fail(opened.error());
      }
      begin_file(input_.name(), input_.name(), false);
      inspected = false;
    }
  }
}

/// Records that were read whole and not taken out of the buffer, because nothing could be stored.
std::int64_t ProduceLoop::count_rest() {
  if (!options_.read_input || loader_ || count_reached()) return 0;
  framer_.on_skip = nullptr;
  std::int64_t rest = 0;
  ParsedRecord record;
  std::size_t used = 0;
  for (;;) {
    const auto step = framer_.next(buffer_.text().substr(used), false, record);
    if (!step || step->got == Framer::Got::kNeedMore || step->got == Framer::Got::kEnd) break;
    used += step->consumed;
    if (step->got == Framer::Got::kRecord) ++rest;
  }
  buffer_.consume_front(used);
  return rest;
}

/// After a signal: what stdout's reader did not get.
void ProduceLoop::say_lost_output() {
  const std::int64_t reports = delivery_reporter_ != nullptr ? delivery_reporter_->lost() : 0;
  if (reports > 0)
    console().warning(
        fmt::format("stdout is blocked: reports of up to {} stored records were "
                    "not written",
                    reports));
  if (tee_lost_ > 0)
    console().warning(
        fmt::format("stdout is blocked: up to {} bytes of the input were not "
                    "copied to it",
                    tee_lost_));
}

/// Reports an error, if there is one, and sets the exit status by it; or leaves it to a restart.
bool ProduceLoop::check(const Result<void>& done) {
  if (done) return true;
  progress_.clear();
  Error error = done.error();
  if (holds_back_log_ && program_->program_failed()) {
    run_.restarts.again();
    return false;
  }
  if (run_.restarts.absorb_refusal(downstream_, error) ||
      ((options_.resume || (options_.follow && taken_ == 0)) && run_.restarts.absorb(error)))
    return false;
  if (program_ != nullptr && !options_.deliveries &&
      (program_->stopped_within_file() ||
       (options_.resume && program_->program_failed() && program_->unprocessed() > 0)) &&
      !run_.failure && pending_signal() == 0) {
    run_.failure = error;
    run_.restarts.again();
    return false;
  }
  if (const auto record = downstream_.refused(); record && !error.subject.empty()) {
    error.context = fmt::format("record {}: {}", record->offset.value() + 1, error.context);
    if (!options_.program.bad_records.stops(RecordFault::kRefused))
      error.hints.emplace_back("going on after a broker's refusal needs --resume");
  }
  if (options_.piped && (!options_.resume || options_.deliveries) && taken_ > 0 &&
      error.code == Errc::kTooLarge && producer_.refused())
    error.hints.emplace_back(
        "with the topic's limit as --max-record-bytes, spool finds it before that");
  if (options_.piped && options_.producer.transactional && taken_ > 0 &&
      !program_->program_failed())
    error = with_batch_advice(error, " without --transaction");
  if (pending_signal() != 0 && error.code == Errc::kCancelled) {
    interrupted_ = true;
    // Mention an interrupted operation only if it names what did not answer.
    if (error.subject.empty()) return false;
  }
  // The warning that a rerun would repeat the stored records must come before that advice.
  const std::string_view skip_hint =
      options_.program.bad_records.skip_hint(RecordFault::kMalformed);
  const auto has_records = [](const auto& topic) { return topic.second->acknowledged() > 0; };
  if (!options_.resume && !options_.producer.transactional && !args_.has("summary") &&
      std::ranges::any_of(producer_.topics(), has_records) &&
      std::erase(error.hints, skip_hint) > 0)
    run_.last_hint = skip_hint;
  if (std::exchange(last_error_, error.message()) != error.message()) status_ = report_error(error);
  return false;
}

/// Waits for the acknowledgements, and reports the records that were not stored.
void ProduceLoop::finish(const Result<void>& pumped) {
  const auto done = downstream_.finish();
  const bool stuck = !check(done) && done.error().code == Errc::kTimeout && pending_signal() != 0;
  check(pumped);
  progress_.clear();
  const auto closed = stuck ? Result<void>() : producer_.close();
  const bool closing_failed = done && pumped && !closed && closed.error().code != Errc::kCancelled;
  if (closing_failed) check(closed);
  if (delivery_reporter_ != nullptr && delivery_reporter_->failed())
    output_problem_ = delivery_reporter_->problem();
  count_stored(run_.restarts.wanted() && status_ == status::kOk);
  // With a resume file, they are read again, or an earlier run has stored them.
  if (options_.resume && status_ == status::kOk) account_.give_back_pending();
  if (run_.restarts.wanted() && status_ == status::kOk) return;
  if (!options_.resume) {
    // The input after a bad record does not count as read.
    const std::int64_t rest = pumped ? count_rest() : 0;
    const bool output_failed =
        output_problem_ != 0 && output_problem_ != EPIPE && pending_signal() == 0;
    if (program_ != nullptr) say_program_counts(rest, closing_failed);
    if (program_ == nullptr)
      say_counts(producer_, taken_ + rest + account_.totals().dead_lettered,
                 closing_failed || output_failed);
  } else if (program_ != nullptr && !options_.deliveries &&
             (run_.failure || program_->program_failed())) {
    console().error("any earlier results are stored",
                    {"once the cause is fixed, a rerun goes on from there"});
  } else if (!done && done.error().code != Errc::kConflict && done.error().code != Errc::kDenied &&
             !producer_.refused()) {
    console().error(
        fmt::format("the records up to the last checkpoint in '{}' are stored", *options_.resume),
        {"run the same command again to store the rest"});
  }
  if (account_.totals().skipped > 0 && taken_ + taken_earlier_ == 0 && options_.resume &&
      !options_.cursor)
    console().warning("every new record was bad, and a rerun will not read them again");
  report_dead_letters(common_, options_.dead_letter);
  const bool good = status_ == status::kOk && !interrupted_;
  if (good) hint_after_input(options_, args_, framer_, taken_);
  if (pending_signal() != 0) say_lost_output();
  const std::size_t unended = buffer_.size();
  if ((pending_signal() != 0 || timed_out_) && good && unended > 0) {
    const Diagnostic lost{
        Level::kWarning,
        fmt::format("the last {} byte{} read had no final delimiter and {} not stored", unended,
                    unended == 1 ? "" : "s", unended == 1 ? "is" : "are")};
    if (!account_.skip_file(lost)) console().report(lost);  // the command fails anyway
  }
  if (stuck) Account::end();
  if (stuck) _exit(status::kSignal + pending_signal());
}

/// Commits only if the whole input was read and its command, if any, succeeded.
void ProduceLoop::finish_transaction(const Result<void>& pumped) {
  const auto held = downstream_.finish();
  const bool complete =
      check(pumped) && check(held) && pending_signal() == 0 && !timed_out_ && output_problem_ == 0;
  const bool committed = complete && check(command_.succeed(count_reached(), common_.timeout_ms)) &&
                         check(producer_.commit_transaction());
  command_.stop();
  progress_.clear();
  if (committed) {
    if (const auto closed = producer_.close(); !closed)
      console().report(Level::kWarning, closed.error());
    if (pending_signal() != 0)
      console().error("the signal came during the commit, so all records are stored");
  } else if (!producer_.doubt().empty()) {
    console().error(std::string(producer_.doubt()));
  } else if (producer_.left_aborted_records()) {
    console().error(
        fmt::format(
            "none of {} record{} is committed, but the log may have them as aborted records",
            taken_, taken_ == 1 ? "" : "s"),
        {kAbortedRecordsHint});
  } else if (taken_ > 0) {
    console().error(fmt::format("none of {} record{} is stored", taken_, taken_ == 1 ? "" : "s"));
  }
  if (!committed) account_.set_written(0);
  if (committed) report_dead_letters(common_, options_.dead_letter);
  if (committed) hint_after_input(options_, args_, framer_, taken_);
  interrupted_ = pending_signal() != 0;
}

void ProduceLoop::observe_tables(CsvOptions& csv) {
  csv.on_column = [&names = run_.columns](const std::string& name) {
    if (names.size() <= kColumnsShownMax && std::ranges::count(names, name) == 0)
      names.push_back(name);
  };
  if (ResumeFile* const file = producer_.resume_file())
    csv.on_total = [file](std::string text) { file->advise_once("total", std::move(text)); };
}

int ProduceLoop::run() {
  const auto open_input = [&]() -> Result<void> {
    if (!options_.read_input || !options_.command.empty()) return {};
    if (!options_.tracks_files()) return input_.open_next();
    TRY_ASSIGN(loader_, FileLoader::open({input_options_,
                                          {unpacks_, decoding(true), options_.pipes_archives},
                                          framer_,
                                          *this,
                                          downstream_,
                                          account_,
                                          run_.files,
                                          console()}));
    return {};
  };
  // Do not create a topic for an input that cannot be read.
  if (const auto opened = open_input(); !opened) {
    if (pending_signal() != 0) die_of(pending_signal());
    return report_failure("produce", with_value_hint(options_, opened.error()));
  }
  const auto start = [&]() -> Result<void> {
    observe_tables(framer_.csv());
    if (options_.topic) {
      TRY(encoder_->prepare(*options_.topic));
      if (program_ == nullptr)
        framer_.csv().type_of =
            std::bind_front(&RecordEncoder::cell_type, encoder_, *options_.topic);
      TRY(open_topic(*options_.topic));
    }
    if (options_.dead_letter) {
      TRY_ASSIGN(dead_letters_,
                 open_dead_letters(producer_, *options_.dead_letter, options_.producer));
    }
    if (program_ != nullptr) TRY(start_program());
    if (ResumeFile* const file = producer_.resume_file()) {
      rejects_tombstones_ =
          program_ == nullptr &&
          file->keeps_old_rules(options_.shape.timestamp_from &&
                                !options_.program.bad_records.stops(RecordFault::kTransform));
      numbers_.emplace(*file, *topic_,
                       program_ != nullptr ? std::bind_front(&ProgramStage::processed, program_)
                                           : RecordNumbers::Processed());
      retention_.emplace(backend_, *topic_, options_.producer, options_.after || account_.strict());
      std::erase_if(run_.restarts.refusals, [&](const auto& refusal) {
        return refusal.first.second < file->source(refusal.first.first).next;
      });
      count_stored(true);
      std::erase_if(run_.counted_refusals, [&](const auto& record) {
        return record.first >= std::ssize(file->input().sources) ||
               record.second < file->source(record.first).next;
      });
      const std::int64_t letters =
          account_.totals().dead_lettered - std::ssize(run_.unsaved_letters);
      if (!run_.stored_before) run_.stored_before = file->state().done.target.count;
      taken_earlier_ = std::max<std::int64_t>(
          file->state().done.target.count - *run_.stored_before - letters, 0);
    }
    return options_.command.empty() || options_.cursor ? Result<void>()
                                                       : command_.start(options_.command);
  };
  if (check(start())) {
    if (run_.failure) program_->leave_unfinished();
    Result<void> pumped = pump();
    end_decoding();
    if (std::string dialect; timed_out_) (void)end_run(pumped, dialect);
    if (run_.failure) pumped = fail(*run_.failure);
    if (const auto dropped = loader_ ? loader_->dropped_delivery() : std::nullopt) {
      start_over(*dropped);
    } else if (options_.producer.transactional && !options_.resume) {
      finish_transaction(pumped);
    } else {
      finish(pumped);
    }
  }
  run_.program_failed = program_ != nullptr && program_->program_failed();
  if (run_.restarts.wanted() && status_ == status::kOk) {
    if (loader_) loader_->remember_handles();
    return status_;
  }
  if (options_.filter) options_.filter->report_mistakes(console());
  if (options_.program.jq) options_.program.jq->report_mistakes(console());
  shaper_->times().report();
  if (run_.failed_file && (status_ == status::kOk || status_ == status::kBadInput))
    return report_error({*run_.failed_file, 0, "not every file could be loaded"});
  if (status_ != status::kOk && !interrupted_) return status_;
  if (pending_signal() != 0) die_of(pending_signal());
  if (output_problem_ != 0) return report_unwritten(output_problem_);
  if (!timed_out_) account_.check_settled();
  if (!timed_out_) return status::kOk;
  console().error(fmt::format("no input for {} ms", *common_.timeout_ms));
  return status::kTimeout;
}

}  // namespace spool
