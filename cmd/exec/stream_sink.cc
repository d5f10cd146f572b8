/// --exec --stream: keeps commands running, and commits at points where all records are answered.
///
/// After a failure everything since the last commit is read again, in trials: runs of a fixed
/// number of records, each with its own command, that end by closing its input. They narrow down to
/// the record that fails alone. Then the stream flows again.

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/json_splitter.h"
#include "consume/sink.h"
#include "exec/crash_count.h"
#include "exec/results.h"
#include "exec/stream_pace.h"
#include "exec/stream_run.h"
#include "format/record_output.h"

namespace spool {
namespace {

constexpr int kStreamPollMs = 50;
constexpr std::int64_t kStreamCommitMs = 200;
/// After so long without an answer, a follower is told why that may be.
constexpr std::int64_t kSilenceNoticeMs = 3000;
/// After so long without an answer, closing the input is the only way to go on.
constexpr std::int64_t kSilenceCloseMs = 1000;
/// The input is closed when a follower could not commit, or another got no answer, for so long.
constexpr std::int64_t kUncommittedCloseMs = 10'000;
/// A reader of the results that takes nothing for so long is blocked.
constexpr std::int64_t kReaderBlockedMs = 5000;
constexpr std::int64_t kFastAnswers = 100'000;

class StreamSink final : public Sink {
 public:
  StreamSink(SinkContext& context, Backend& backend)
      : context_(context),
        options_(context.options.group),
        delimiter_(context.options.json || context.options.format ? "\n"
                                                                  : context.options.delimiter),
        runner_(options_, backend.scratch_dir()),
        results_(context, backend),
        crashes_(context),
        pace_(options_.jobs.value_or(1)) {
    if (!options_.to) context.output.never_block();
  }

  bool deliver(ConsumedPartition& p, const RecordView& record, bool bulk) override;
  bool accepts(const ConsumedPartition& p) const override {
    if (only_lane_ && *only_lane_ != p.id) return false;
    return open_ && sent_ < trial_.value_or(pace_.allowed()) && (!run_ || run_->has_room());
  }
  bool busy(int id) const override {
    return (lanes_.contains(id) && !blocked_) || results_.has(id);
  }
  bool idle() const override {
    return results_.empty() && (!run_ || (sent_ == 0 && !context_.input_ended()));
  }
  bool working() const override {
    return !results_.empty() || resume_ms_ > steady_ms() ||
           (sent_ > 0 && (context_.has_input() || run_->closing()));
  }
  Result<void> settle() override;
  Result<void> poll() override;
  void prepare_wait(WaitSet& wait) override;
  Result<void> finish(bool clean) override;

 private:
  Result<void> check_text(const ConsumedPartition& p, const RecordView& record,
                          std::string_view text) const;
  Result<void> take_answer(const StreamRun::Sent& sent, std::string_view answer);
  Result<void> print_answer(const StreamRun::Sent& sent, std::string_view answer);
  Result<bool> reader_has_all();
  Result<void> step();
  Result<bool> admit();
  Result<void> steer(bool delivered);
  Result<void> commit();
  Result<void> on_end();
  Result<void> on_failure(const CommandEnd& end);
  Result<void> dead_letter();
  Error miscounted(const std::string& what) const;
  std::string uncommitted() const;
  void start_over();
  bool reads() const { return !context_.output.congested(); }

  struct Lane {
    TopicPartition at;
    Offset first;
    Offset next;
    std::int64_t records = 0;
  };
  /// The only record of a trial that has failed.
  struct Guilty {
    int lane = 0;
    TopicPartition at;
    RecordCopy record;
    CommandEnd end = {};
    std::int64_t failures = 0;
    std::string condemned = {};  ///< why it goes to the dead-letter topic, once that is decided
  };

  SinkContext& context_;
  const GroupOptions& options_;
  const std::string delimiter_;
  CommandRunner runner_;
  Results results_;
  CrashCount crashes_;
  StreamPace pace_;
  std::optional<StreamRun> run_;
  std::optional<Framer> framer_;
  ParsedRecord parsed_;

  // Since the last commit.
  std::map<int, Lane> lanes_;  ///< by assignment
  std::pair<int, Lane*> last_lane_{-1, nullptr};
  std::int64_t sent_ = 0;
  std::int64_t first_sent_ms_ = 0;
  bool admitted_ = true;       ///< by the CrashCount
  std::int64_t heard_ms_ = 0;  ///< the last answer, or the last record when none was owed
  std::int64_t stalled_ms_ = 0;
  std::int64_t answers_ = 0;  ///< ever

  std::optional<std::int64_t> trial_;  ///< the size of the present one
  std::int64_t suspects_ = 0;          ///< the failure is among so many of the next records
  bool trial_is_prefix_ = false;       ///< of the records that were answered before the failure
  std::optional<int> only_lane_;       ///< while a record is retried, or after a crash
  std::optional<Guilty> guilty_;
  std::optional<Guilty> alone_;  ///< the first record of the present trial
  std::int64_t resume_ms_ = 0;
  /// By assignment: the offset and hash of the last answer on standard output.
  std::map<int, std::pair<Offset, std::size_t>> printed_;
  std::int64_t taken_ = -1;  ///< bytes, by the reader of standard output
  std::int64_t taken_ms_ = 0;
  bool blocked_ = false;

  bool open_ = true;  ///< for more records
  bool finishing_ = false;
  bool told_silence_ = false;
  bool told_unread_ = false;
  Result<void> refusal_;
};

Result<void> StreamSink::check_text(const ConsumedPartition& p, const RecordView& record,
                                    std::string_view text) const {
  const ConsumeOptions& options = context_.options;
  if (options.json) return {};
  const std::size_t end =
      delimiter_.size() == 1 ? text.find(delimiter_.front()) : text.find(delimiter_);
  const bool empty =
      !options.format && (record.value ? record.value->empty() : options.null_marker.empty());
  if (end != 0 && !empty && end != std::string_view::npos && end + delimiter_.size() == text.size())
    return {};
  const char* const why =
      end == std::string_view::npos ? "the format must end with a newline"
      : end + delimiter_.size() < text.size()
          ? "the record contains the delimiter; use -J, or -0 if no record contains a NUL byte"
          : "the value is empty or null, which as an answer means no result; use -J";
  return fail(Errc::kInvalid,
              fmt::format("--stream: {} offset {}: {}", p.name(), record.offset.value(), why));
}

bool StreamSink::deliver(ConsumedPartition& p, const RecordView& record, bool /*bulk*/) {
  if (!run_)
    run_.emplace(runner_, trial_ ? 1 : static_cast<std::size_t>(options_.jobs.value_or(1)),
                 delimiter_);
  std::string& input = run_->input_for(p.record());
  const std::size_t before = input.size();
  if (context_.printer.plain() && record.value) {
    input.append(*record.value) += delimiter_.front();
  } else {
    context_.printer.print(record_context(p, record, context_.records + 1), input);
  }
  if (auto fits = check_text(p, record, std::string_view(input).substr(before)); !fits) {
    input.resize(before);
    refusal_ = std::move(fits);
    return false;
  }
  if (run_->unanswered() == 0) pace_.begin_round(heard_ms_ = steady_ms());
  if (sent_++ == 0) {
    first_sent_ms_ = heard_ms_;
    alone_.emplace(Guilty{p.id, p.at(), {p.record(), true}});
    if (crashes_.suspects(p.id)) only_lane_ = p.id;
  }
  ++context_.records;
  run_->add(p.id, p.at().partition, p.record());
  if (last_lane_.first != p.id) {
    const auto [lane, added] = lanes_.try_emplace(p.id, Lane{p.at(), record.offset, {}});
    last_lane_ = {p.id, &lane->second};
    if (added && options_.dead_letter) admitted_ = false;
  }
  ++last_lane_.second->records;
  p.delivered = last_lane_.second->next = record.offset + 1;
  return true;
}

Result<void> StreamSink::settle() {
  TRY(results_.settle());
  if (options_.to && !framer_) {
    TRY_ASSIGN(framer_, results_.framer());
  }
  return {};
}

Result<void> StreamSink::print_answer(const StreamRun::Sent& sent, std::string_view answer) {
  // After a failure, answers come again. But the last line may have been the command's complaint.
  const std::pair now(sent.record.offset, std::hash<std::string_view>()(answer));
  const auto [last, first] = printed_.try_emplace(sent.lane, now);
  if (!first && (now.first < last->second.first || now == last->second)) return {};
  last->second = now;
  std::string& out = context_.output.text();
  if (!context_.options.json || !answer.starts_with('[')) {
    out.append(answer) += delimiter_;
    context_.account().process(0, 1);
    return {};
  }
  for (JsonSplitter splitter(answer.size() + 1);;) {
    const JsonSplitter::Step step = splitter.next(answer, true);
    if (step.kind == JsonSplitter::Kind::kEnd) return {};
    if (step.kind == JsonSplitter::Kind::kUnclosed)
      return fail(Errc::kInvalid, "the JSON array has no closing ']'");
    if (step.kind == JsonSplitter::Kind::kPiece) {
      out.append(step.text) += '\n';
      context_.account().process(0, 1);
    }
    answer.remove_prefix(step.consumed);
  }
}

Result<void> StreamSink::take_answer(const StreamRun::Sent& sent, std::string_view answer) {
  ++answers_;
  if (answer.empty()) return {};
  if (!options_.to) return print_answer(sent, answer);
  Results::Origin origin{sent.partition, &sent.record};
  if (framer_->json() == nullptr) {
    TRY(framer_->take_line(answer, parsed_));
    return results_.add(parsed_, *framer_, origin);
  }
  for (framer_->begin_file({});;) {
    TRY_ASSIGN(const Framer::Step step, framer_->next(answer, true, parsed_));
    if (step.got == Framer::Got::kEnd) return {};
    origin.same_key = !parsed_.key_given || parsed_.key == sent.record.key;
    if (step.got == Framer::Got::kRecord) TRY(results_.add(parsed_, *framer_, origin));
    answer.remove_prefix(step.consumed);
  }
}

/// "t-0 is not committed from offset 5", for a message.
std::string StreamSink::uncommitted() const {
  if (lanes_.empty()) return "all records are committed";
  const Lane& lane = lanes_.begin()->second;
  return fmt::format("{}-{} is not committed from offset {}{}", lane.at.topic,
                     lane.at.partition.value(), lane.first.value(),
                     lanes_.size() > 1 ? ", nor are other partitions" : "");
}

Error StreamSink::miscounted(const std::string& what) const {
  return {
      Errc::kCancelled, 0,
      fmt::format("--stream: {}; {}. Print one line for each record, an empty one for no result, "
                  "or use --batch for a filter such as grep",
                  what, uncommitted())};
}

/// Forgets the run and its results, and reads its records again.
void StreamSink::start_over() {
  run_.reset();
  if (results_.accepts()) results_.discard();
  for (const auto& [id, lane] : std::exchange(lanes_, {})) {
    context_.give_back(lane.records);
    context_.subscription.rewind(id, lane.first);
  }
  last_lane_ = {-1, nullptr};
  sent_ = 0;
  admitted_ = true;
  pace_.restart(false);
}

/// All records are answered.
Result<void> StreamSink::commit() {
  for (const auto& [id, lane] : std::exchange(lanes_, {}))
    results_.complete(id, lane.next, lane.records);
  last_lane_ = {-1, nullptr};
  sent_ = 0;
  pace_.restart(true);
  return results_.commit();
}

Result<void> StreamSink::dead_letter() {
  const Guilty guilty = *std::exchange(guilty_, std::nullopt);
  trial_.reset();
  only_lane_.reset();
  suspects_ = 0;
  if (context_.subscription.find(guilty.lane) == nullptr) return {};
  TRY(results_.add_dead_letter(guilty.at, guilty.record, guilty.end, guilty.failures,
                               guilty.condemned));
  ++context_.records;
  context_.account().take();
  context_.subscription.rewind(guilty.lane, guilty.record.offset + 1);
  results_.complete(guilty.lane, guilty.record.offset + 1, 0);
  return results_.commit();
}

Result<void> StreamSink::on_failure(const CommandEnd& end) {
  const std::int64_t sent = sent_;
  const auto answered = sent - static_cast<std::int64_t>(run_->unanswered());
  const bool same =
      guilty_ && guilty_->lane == alone_->lane && guilty_->record.offset == alone_->record.offset;
  const std::int64_t failures = sent != 1 ? 0 : same ? guilty_->failures + 1 : 1;
  const std::string failure = describe_failure(context_, end, failures);
  const bool exhausted = failures > options_.retries;
  if (end.cannot_run() || interrupted(context_) || finishing_ ||
      (exhausted && !options_.dead_letter))
    return fail(Errc::kCancelled, fmt::format("--exec: {}; {}", failure, uncommitted()));
  start_over();
  guilty_.reset();
  if (sent != 1) {
    if (!trial_) context_.notice(failure + "; starting it again");
    if (sent == 0) return {};
    suspects_ = sent;
    trial_is_prefix_ = answered > 0 && answered < sent;
    trial_ = trial_is_prefix_ ? answered : answered == 0 && !trial_ ? 1 : sent / 2;
    return {};
  }
  guilty_ = std::move(alone_);
  guilty_->end = end;
  guilty_->failures = failures;
  trial_ = suspects_ = 1;
  only_lane_ = guilty_->lane;
  if (exhausted) guilty_->condemned = failure;
  const std::int64_t delay_ms = exhausted ? (end.by_shutdown_signal() ? kShutdownSkewMs : 0)
                                          : retry_delay_ms(options_, failures);
  resume_ms_ = steady_ms() + delay_ms;
  if (!exhausted)
    context_.notice(fmt::format("{}-{} offset {}: {}; retrying in {} ms", guilty_->at.topic,
                                guilty_->at.partition.value(), guilty_->record.offset.value(),
                                failure, delay_ms));
  return {};
}

Result<void> StreamSink::on_end() {
  if (only_lane_) crashes_.survived(*only_lane_, sent_);
  only_lane_.reset();
  if (const auto failure = run_->failure()) {
    if (failure->status != 0 || (sent_ != 1 && !finishing_)) return on_failure(*failure);
  }
  if (const std::size_t missing = run_->unanswered(); missing > 0)
    return fail(
        miscounted(fmt::format("the command printed {} line{} fewer than it was given records",
                               missing, missing == 1 ? "" : "s")));
  run_.reset();
  guilty_.reset();
  suspects_ = sent_ == 0 ? 0 : suspects_ - sent_;
  trial_.reset();
  if (suspects_ > 0) trial_ = std::exchange(trial_is_prefix_, false) ? 1 : (suspects_ + 1) / 2;
  return commit();
}

/// Commits the marks of the CrashCount before the command sees the records. False: not yet.
Result<bool> StreamSink::admit() {
  for (const auto& [id, lane] : lanes_) {
    TRY_ASSIGN(const bool entered, crashes_.enter(*context_.subscription.find(id)));
    if (!entered) return false;
  }
  const auto suspect =
      std::ranges::find_if(lanes_, [&](const auto& l) { return crashes_.suspects(l.first); });
  if (suspect == lanes_.end()) return admitted_ = true;
  const int id = suspect->first;
  if (only_lane_ != id || !trial_ || sent_ > crashes_.limit(id)) {
    start_over();
    trial_ = std::min(trial_.value_or(INT64_MAX), crashes_.limit(id));
    only_lane_ = id;
    return false;
  }
  TRY_ASSIGN(const auto verdict,
             crashes_.begin(*context_.subscription.find(id), suspect->second.first, sent_));
  if (verdict == CrashCount::Verdict::kDeadLetter) {
    guilty_ = std::move(alone_);
    guilty_->end = CrashCount::crash();
    guilty_->failures = CrashCount::kCrashesMax;
    guilty_->condemned = CrashCount::describe();
    start_over();
    return false;
  }
  if (verdict == CrashCount::Verdict::kRun) run_->close_input();
  return admitted_ = verdict == CrashCount::Verdict::kRun;
}

/// Decides when to pause the input, when to commit and when to close the input.
Result<void> StreamSink::steer(bool delivered) {
  const std::int64_t now = steady_ms();
  if (!reads()) heard_ms_ = now;
  const std::int64_t silent_ms = now - heard_ms_;
  const bool owes = run_->unanswered() > 0;
  const bool has_input = context_.has_input();
  if (options_.exec_timeout_ms && silent_ms >= *options_.exec_timeout_ms &&
      (owes || run_->closing()))
    run_->stop(true);
  const bool follows = context_.options.follow;
  const bool awaited = owes && reads() && !run_->closing();
  const bool waits = awaited && run_->has_read_all();
  const bool overdue = waits && now - (follows ? first_sent_ms_ : heard_ms_) >= kUncommittedCloseMs;
  if (awaited && !waits && silent_ms >= kUncommittedCloseMs && !std::exchange(told_unread_, true))
    context_.notice("waiting for the command to read its input");
  if ((overdue || (waits && follows && silent_ms >= kSilenceNoticeMs)) &&
      !std::exchange(told_silence_, true))
    say("--stream: the command has read records and has not answered them. If it buffers its "
        "output, use jq --unbuffered, sed -u, awk's fflush(), python3 -u or stdbuf -oL; if it "
        "drops records, print an empty line for them or use --batch");
  if (run_->closing()) return {};
  const bool revoked = std::ranges::any_of(lanes_, [&](const auto& lane) {
    return context_.subscription.find(lane.first)->state == ConsumedPartition::State::kRevoking;
  });
  const bool stuck = owes && (revoked || !run_->has_room()) && silent_ms >= kSilenceCloseMs &&
                     run_->has_read_all();
  if (finishing_ || stuck || overdue || context_.input_ended() ||
      (trial_ && (sent_ >= *trial_ || !has_input))) {
    run_->close_input();
    if (!owes) heard_ms_ = now;
    return {};
  }
  if (trial_ || sent_ == 0) return {};
  if (pace_.is_fast() || answers_ > kFastAnswers) run_->widen_pipes();
  const bool wants_commit = revoked || !has_input || now - first_sent_ms_ >= kStreamCommitMs;
  if (revoked || now - first_sent_ms_ >= kStreamCommitMs) pace_.pause(sent_, now);
  if (owes) {
    if (!run_->has_read_all()) stalled_ms_ = now;
    const std::int64_t patience_ms =
        std::min(pace_.patience_ms(), options_.exec_timeout_ms.value_or(INT64_MAX) / 4);
    if (has_input && !revoked && sent_ >= pace_.allowed() &&
        now - std::max(heard_ms_, stalled_ms_) >= patience_ms) {
      pace_.stalled(sent_, run_->reads_ahead(), heard_ms_, now);
      stalled_ms_ = now;
    }
    return {};
  }
  pace_.answered(sent_, has_input && sent_ >= pace_.allowed(), heard_ms_);
  if (!wants_commit) pace_.resume(sent_);
  // A command that prints too many lines also passes through this point, but does not stay there.
  const bool settled = silent_ms >= pace_.quiet_ms() && run_->has_read_all() && delivered;
  return wants_commit && settled && (revoked || results_.due()) ? commit() : Result<void>();
}

/// Whether all results on standard output count as delivered. Fails if they never will.
Result<bool> StreamSink::reader_has_all() {
  if (options_.to) return true;
  const bool gone = context_.delivery.reader_gone();
  const bool drained = context_.output.drained();
  const std::int64_t taken = context_.delivery.taken();
  const bool all = drained && taken >= context_.delivery.written();
  if (std::exchange(taken_, taken) != taken || all) taken_ms_ = steady_ms();
  blocked_ = steady_ms() - taken_ms_ >= kReaderBlockedMs;
  if (all) return true;
  if (gone) return fail(system_error(EPIPE, "cannot write to stdout"));
  // One that has not begun may be waiting for spool to exit.
  if (signal_overdue() || (blocked_ && taken <= 0 && run_->ended()))
    return fail(Errc::kCancelled,
                "the downstream process does not read the results; " + uncommitted());
  return false;
}

Result<void> StreamSink::step() {
  runner_.relay_daemons();
  if (!results_.accepts()) TRY(results_.commit());
  if (only_lane_ && !run_) {
    const ConsumedPartition* const p = context_.subscription.find(*only_lane_);
    if (p == nullptr || p->state != ConsumedPartition::State::kReading || p->finished)
      only_lane_.reset();
  }
  if (std::ranges::any_of(lanes_,
                          [&](const auto& l) { return !context_.subscription.find(l.first); }))
    start_over();
  if (guilty_ && !guilty_->condemned.empty() && steady_ms() >= resume_ms_ && !finishing_)
    TRY(dead_letter());
  if (!run_) return {};
  if (!admitted_) {
    TRY_ASSIGN(const bool admitted, admit());
    if (!admitted) return {};
    heard_ms_ = steady_ms();  // the command did not have that time
  }
  const std::int64_t before = answers_;
  const StreamRun::OnAnswer on_answer = [this](const auto& sent, std::string_view answer) {
    auto taken = take_answer(sent, answer);
    if (!taken && taken.error().code != Errc::kCancelled)
      taken.error().context = fmt::format(
          "--stream: the answer to {}-{} offset {}: {}; {}", lanes_.at(sent.lane).at.topic,
          sent.partition.value(), sent.record.offset.value(), taken.error().context, uncommitted());
    return taken;
  };
  const auto pumped =
      run_->pump(guilty_ ? guilty_->failures + 1 : 1, reads() ? on_answer : nullptr);
  if (answers_ != before) context_.activity_ms = heard_ms_ = steady_ms();
  if (!options_.to) context_.output.note_records(context_.account().totals().written);
  if (!options_.to && !context_.output.flush())
    return fail(system_error(context_.output.problem(), "cannot write to stdout"));
  TRY(pumped);
  if (run_->printed_too_much())
    return fail(miscounted("the command printed more lines than it was given records"));
  TRY_ASSIGN(const bool delivered, reader_has_all());
  if (run_->ended()) return delivered ? on_end() : Result<void>();
  return run_->failure() ? Result<void>() : steer(delivered);
}

Result<void> StreamSink::poll() {
  auto done = step();
  if (!done) {
    run_.reset();
    lanes_.clear();
    sent_ = 0;
    if (results_.empty()) (void)results_.spoil(done.error());
  }
  open_ = done && results_.accepts() && steady_ms() >= resume_ms_ && admitted_ &&
          !(guilty_ && !guilty_->condemned.empty()) &&
          (!run_ || (!run_->closing() && !run_->failure()));
  return done;
}

void StreamSink::prepare_wait(WaitSet& wait) {
  runner_.prepare_wait(wait);
  if (run_ && admitted_) run_->prepare_wait(wait, reads());
  context_.output.prepare_wait(wait.fds);
  const std::int64_t now = steady_ms();
  if (!open_ && !run_) wait.at_most(results_.accepts() ? resume_ms_ - now : Committer::kPipeTickMs);
  if (!run_ || (sent_ == 0 && open_)) return;
  if (run_->ended()) wait.at_most(Committer::kPipeTickMs);
  const bool pauses = !run_->closing() && (run_->unanswered() == 0 || sent_ >= pace_.allowed());
  const std::int64_t soon =
      run_->unanswered() == 0 ? heard_ms_ + pace_.quiet_ms() - now : pace_.patience_ms() / 2;
  wait.at_most(pauses ? std::clamp<std::int64_t>(soon, 1, kStreamPollMs) : kStreamPollMs);
}

Result<void> StreamSink::finish(bool /*clean*/) {
  finishing_ = true;
  Result<void> result;
  for (const std::int64_t since = steady_ms(); run_ && result;) {
    if (!admitted_ && steady_ms() - since > kFinalCommitMs) break;
    result = poll();
    if (!run_) break;
    WaitSet wait;
    prepare_wait(wait);
    wait.wait();
    if (result) result = context_.subscription.poll_group();
  }
  run_.reset();
  for (const auto& [id, lane] : lanes_)
    context_.give_back(lane.records);
  if (auto finished = results_.finish(); result) result = finished;
  if (!results_.in_doubt()) crashes_.finish();
  if (!options_.to && !context_.output.finish())
    context_.account().process(
        0, context_.output.written_records() - context_.account().totals().written);
  return result ? refusal_ : result;
}

}  // namespace

std::unique_ptr<Sink> make_stream_sink(SinkContext& context, Backend& backend) {
  return std::make_unique<StreamSink>(context, backend);
}

}  // namespace spool
