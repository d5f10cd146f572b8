#include "engine/stages/command/stream/stream_runner.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "engine/stages/core/program_state.h"
#include "engine/stages/failures/failure_hints.h"
#include "engine/stages/guards/table_rules.h"

namespace spool {
namespace {

constexpr std::int64_t kFastAnswers = 100'000;
/// A probe watches the command for this long, plus twice the time that its first line took.
constexpr std::int64_t kProbeMs = 500;
constexpr std::int64_t kProbeEndMs = 10'000;
/// A search covers at most this many partitions. Each costs a start of the command, although no
/// record may be to blame.
constexpr std::size_t kSuspectPartitionsMax = 8;

}  // namespace

StreamRunner::StreamRunner(RunnerContext& context)
    : context_(context),
      options_(context.rules.options),
      is_by_time_(feeds_command_by_time(options_)),
      launcher_(options_, context.engine, context.scratch_dir),
      results_(context),
      crashes_(context),
      log_(context.counters(), context.reporter()),
      answers_(context, results_),
      run_limit_(options_.is_tagged(), context.rules.follows),
      scheduler_({options_.jobs.value_or(1), options_.is_tagged(), context.rules.is_live,
                  options_.exec_timeout_ms, options_.to ? options_.commit_linger_ms.value_or(0) : 0,
                  context.reporter()}) {
  reopen();
}

Result<void> StreamRunner::resolve_commit() {
  TRY(log_.open(options_.joblog));
  TRY(results_.resolve_commit());
  return answers_.open();
}

bool StreamRunner::has_input() const {
  return context_.input.has_records([this](int id) { return may_send(id); });
}

JobVariables StreamRunner::variables(const TopicPartition* at, const RecordCopy* record) const {
  JobVariables out;
  if (record != nullptr) out = {.at = at, .offset = record->offset, .key = record->key};
  if (const auto retry = retries_.find(only_partition_.value_or(-1)); retry != retries_.end()) {
    out.attempt += retry->second.attempts.failures;
    out.waits = retry->second.attempts.waits;
  }
  return out;
}

void StreamRunner::begin_run() {
  CHECK(phase_ == Phase::kIdle && !run_ && sent_ == 0);
  run_.emplace(StreamRun::Options{
      std::bind_front(&CommandLauncher::make, &launcher_),
      static_cast<std::size_t>(run_limit_.trial() ? 1 : options_.jobs.value_or(1)),
      answers_.delimiter, options_.is_tagged(), options_.dead_letter && options_.to, variables(),
      std::bind_front(&StreamRunner::accept_answer_lines, this),
      [this] { return answered_ > 0 && results_.reaches_commit_size(); }});
  phase_ = options_.dead_letter ? Phase::kAdmitting : Phase::kRunning;
  scheduler_.begin_run(run_ms_ = steady_ms());
  first_line_ms_.reset();
  sent_before_ = 0;
}

void StreamRunner::add_to_window(int id, const TopicPartition& at, Offset first,
                                 std::int64_t count) {
  if (accepted_ == 0) scheduler_.begin_window(steady_ms());
  committable_ = false;
  if (last_part_.first != id) {
    const auto [part, added] = parts_.try_emplace(id, WindowPart{at, first});
    last_part_ = {id, &part->second};
    if (added && options_.dead_letter && phase_ == Phase::kRunning) phase_ = Phase::kAdmitting;
  }
  accepted_ += count;
  last_part_.second->accepted += count;
}

void StreamRunner::reject(const InputRecord& record, const Failure& why) {
  add_to_window(record.id, record.at, record.stored.offset, 1);
  dead_letters_.push_back({sent_, false, {record.id, record.at, {record.stored, true}, why}});
  dead_letter_bytes_ += sizeof(PendingDeadLetter) + dead_letters_.back().dead_letter.record.bytes();
}

/// Starts a run if there is none, and adds records to the window before they are added to the run.
void StreamRunner::prepare_send(int id, const TopicPartition& at, Offset first,
                                std::int64_t count) {
  if (!run_) {
    if (has_ended_once_ && !options_.state && !std::exchange(advised_of_forgetting_, true))
      context_.late_advice.give(
          "stream-again",
          fmt::format(
              "--stream: the command is started again at {}, and forgets the earlier records",
              context_.place(at, first)),
          {fmt::format("if it keeps a header or a total, use --pipe{}",
                       context_.rules.follows ? " without -f" : "")});
    begin_run();
  }
  if (sent_ == answered_) scheduler_.begin_round(steady_ms());
  add_to_window(id, at, first, count);
  if (sent_ == 0 && crashes_.suspects(id)) only_partition_ = id;
  sent_ += count;
}

bool StreamRunner::accept(const InputRecord& record) {
  const Offset offset = record.stored.offset;
  const auto reject_as = [&](const Failure& why) {
    reject(record, why);
    return true;
  };
  if (only_partition_) {
    const auto retry = retries_.find(record.id);
    if (retry != retries_.end() && retry->second.final_failure && retry->second.offset == offset) {
      allowed_ = 0;  // Its dead letter is committed before any record is sent.
      return reject_as(*retry->second.final_failure);
    }
  }
  if (options_.dead_letter)
    if (const auto refusal = results_.refusal(record)) return reject_as(*refusal);
  const bool bypasses = context_.rules.bypasses_command(record);
  if (const auto fits = bypasses ? Result<void>() : answers_.check(record); !fits) {
    if (options_.bad_records.dead_letters(RecordFault::kCommand) && is_bad_record(fits.error()))
      return reject_as({"--stream: " + fits.error().message()});
    refusal_ = fail(
        Errc::kInvalid,
        fmt::format("--stream: {}: {}", context_.place(record.at, offset), fits.error().context),
        fits.error()
            .with_hint(is_bad_record(fits.error()) ? dead_letter_hint(context_.rules, record.at)
                                                   : "")
            .hints);
    return false;
  }
  if (context_.rules.key_delimiter) results_.records.warnings.check_input(record, false);
  if (sent_ == 0) first_.emplace(FirstSent{record.id, {record.stored, false}, steady_ms()});
  prepare_send(record.id, record.at, offset, 1);
  bypasses ? run_->add_bypassing(record) : run_->add(record);
  return true;
}

void StreamRunner::accept_lines(const InputLines& lines) {
  if (sent_ == 0) first_.emplace(FirstSent{lines.id, {lines.first, lines.timestamp}, steady_ms()});
  prepare_send(lines.id, lines.at, lines.first, lines.count);
  run_->add(lines);
}

Result<LineSpan> StreamRunner::accept_answer_lines(const StreamRun::Sent& sent,
                                                   std::string_view text) {
  auto lines = answers_.add_lines(sent, text);
  if (!lines) lines.error().context += "; " + uncommitted();
  if (!lines || lines->count == 0) return lines;
  WindowPart& part = part_of(sent.assignment_id);
  part.next = sent.record.offset + lines->count;
  part.done += lines->count;
  answered_ += lines->count;
  return lines;
}

Result<void> StreamRunner::accept_answer(const StreamRun::Sent& sent, std::string_view answer) {
  WindowPart& part = part_of(sent.assignment_id);
  if (log_.logs() && !sent.bypasses)
    log_.add(variables(&part.at, &sent.record), 1, 0, sent.sent_ms);
  auto added = answers_.add(sent, answer);
  if (added) {
    part.next = sent.record.offset + 1;
    ++part.done;
  } else if (options_.bad_records.dead_letters(RecordFault::kRefused) && options_.to &&
             is_bad_record(added.error())) {
    const Failure failure{
        "--stream: the output line: " + added.error().message(), {}, variables().attempt};
    // The program remembers an update that will not be stored, so it must start again.
    restart_ =
        options_.state && results_.remember_refusal(part.at, sent.record.offset, failure.text);
    if (restart_) return added;
    dead_letters_.push_back({answered_, true, {sent.assignment_id, part.at, sent.record, failure}});
    dead_letter_bytes_ += sizeof(PendingDeadLetter) + sent.record.bytes();
  } else {
    if (added.error().code != Errc::kCancelled)
      added.error().context = fmt::format("--stream: the output for {}: {}; {}",
                                          context_.place(part.at, sent.record.offset),
                                          added.error().context, uncommitted());
    if (is_bad_record(added.error()) && options_.to)
      added.error().hints.push_back(dead_letter_hint(context_.rules, part.at));
    return added;
  }
  ++answered_;
  return {};
}

/// Returns a text such as "t-0 is not committed from offset 5", for a message.
std::string StreamRunner::uncommitted() const {
  if (phase_ == Phase::kProbing) return "none of its output is committed";
  if (parts_.empty()) return "all records are committed";
  const WindowPart& part = parts_.begin()->second;
  return context_.uncommitted(part.at, part.first) +
         (parts_.size() > 1 ? ", nor are other partitions" : "");
}

Error StreamRunner::miscounted(const std::string& what) const {
  const Error error = program_failure(fmt::format("--stream: {}; {}", what, uncommitted()));
  if (options_.is_tagged())
    return error.with_hint("for each record, print its number and a tab, then the result if any");
  return error.with_hint("print one line for each record, and an empty one for no result")
      .with_hint(std::string(context_.rules.filter_advice));
}

void StreamRunner::start_over() {
  drop_run();
  if (results_.accepts()) results_.discard();
  for (const auto& [id, part] : std::exchange(parts_, {})) {
    context_.input.give_back(part.accepted);
    context_.input.rewind(id, part.first);
  }
  last_part_ = {-1, nullptr};
  accepted_ = sent_ = answered_ = 0;
  dead_letters_.clear();
  dead_letter_bytes_ = 0;
}

/// Gives the transaction the dead letters that no unanswered record precedes. It also learns of the
/// successes between them, for --max-failures.
Result<void> StreamRunner::stage_dead_letters() {
  std::ranges::stable_sort(
      dead_letters_, {}, [](const PendingDeadLetter& l) { return std::pair(l.after, l.was_sent); });
  std::int64_t preceding = 0;
  auto next = dead_letters_.begin();
  for (; next != dead_letters_.end() && next->after <= answered_; ++next) {
    if (next->after > preceding) TRY(results_.end_failure_streak());
    preceding = next->after + (next->was_sent ? 1 : 0);
    WindowPart& part = parts_.at(next->dead_letter.id);
    part.first = next->dead_letter.record.offset + 1;
    --part.accepted;
    --accepted_;
    dead_letter_bytes_ -= sizeof(PendingDeadLetter) + next->dead_letter.record.bytes();
    TRY(results_.dead_letter(std::move(next->dead_letter)));
  }
  dead_letters_.erase(dead_letters_.begin(), next);
  for (PendingDeadLetter& dead_letter : dead_letters_)
    dead_letter.after -= answered_;
  return answered_ > preceding ? results_.end_failure_streak() : Result<void>();
}

Result<void> StreamRunner::commit(bool may_overlap) {
  CHECK(options_.is_tagged() || answered_ == sent_);
  committable_ = false;
  if (const auto staged = stage_dead_letters(); !staged)
    return results_.fail_permanently(staged.error());
  for (auto& [id, part] : parts_) {
    if (part.done > 0) results_.complete(id, part.at, part.next, part.done);
    part.first = std::max(part.first, part.next);
    part.accepted -= part.done;
    accepted_ -= std::exchange(part.done, 0);
    if (const auto retry = retries_.find(id);
        retry != retries_.end() && retry->second.offset < part.first)
      retries_.erase(retry);
  }
  std::erase_if(parts_, [](const auto& part) { return part.second.accepted == 0; });
  last_part_ = {-1, nullptr};
  sent_before_ += answered_;
  sent_ -= std::exchange(answered_, 0);
  if (sent_ > 0)
    first_.emplace(
        FirstSent{run_->oldest().assignment_id, run_->oldest().record, run_->oldest().sent_ms});
  if (run_) scheduler_.on_commit(steady_ms());
  return may_overlap && results_.send_ahead() ? Result<void>() : results_.commit();
}

/// Commits the window before this one, if it was sent ahead. A failure also ends the run.
Result<void> StreamRunner::commit_ahead() {
  if (!results_.sent_ahead()) return {};
  const auto committed = results_.commit_ahead();
  if (!committed.value_or(false)) start_over();
  TRY(committed);
  // The time of the commit does not count against the command.
  scheduler_.begin_window(steady_ms());
  if (answered_ < sent_) scheduler_.restart_silence(steady_ms());
  return {};
}

/// Trials count records, but partitions return in another order after each rewind. So they search
/// one partition at a time, beginning with that of the first unanswered record. Partitions in
/// timestamp order count as one.
void StreamRunner::begin_search() {
  suspects_.clear();
  if (is_by_time_) return run_limit_.on_failure(sent_, answered_);
  const auto add = [&](int id) {
    if (suspects_.size() < kSuspectPartitionsMax &&
        std::ranges::count(suspects_, id, &Suspect::assignment_id) == 0)
      suspects_.push_back({id, parts_.at(id).accepted});
  };
  for (const StreamRun::Sent& sent : run_->owed())
    add(sent.assignment_id);
  for (const auto& [id, part] : parts_)
    add(id);
  if (parts_.size() == 1) return run_limit_.on_failure(sent_, answered_);
  run_limit_.search_among(suspects_.front().records);
}

Result<void> StreamRunner::on_failure(const CommandEnd& end) {
  const Outcome outcome = outcome_of(end, options_, context_.stopping() || finishing_);
  const bool alone = sent_ == 1;
  Retry retry{alone ? first_->record.offset : Offset()};
  if (const auto known = retries_.find(alone ? first_->assignment_id : -1);
      known != retries_.end() && known->second.offset == retry.offset)
    retry = known->second;
  if (alone && answered_ == 0)
    log_.add(variables(&parts_.at(first_->assignment_id).at, &first_->record), 1, end.status,
             first_->ms);
  const Attempts::Action action = retry.attempts.count(outcome, options_);
  const std::string why = describe_failure(end, options_, alone ? retry.attempts.failures : 0,
                                           context_.stdout_closed());
  if (outcome == Outcome::kInterrupted || outcome == Outcome::kBrokenWorker ||
      (alone && action == Attempts::Action::kStop)) {
    const bool is_bad = outcome == Outcome::kBadRecord;
    const auto place = is_bad
                           ? context_.input.place(parts_.at(first_->assignment_id).at, retry.offset)
                           : InputPlace();
    if (is_bad && results_.empty()) context_.failed_record = place;
    return fail(program_failure(fmt::format("--stream: {}; {}", why, uncommitted()),
                                hints_for_failure(context_.rules, place, outcome, end)));
  }
  if (!alone) {
    if (!run_limit_.searching()) context_.reporter().event(why + "; starting it again");
    if (sent_ > 0) begin_search();
    start_over();
    return {};
  }
  const TopicPartition& at = parts_.at(first_->assignment_id).at;
  std::int64_t delay_ms = shutdown_skew_ms(end);
  if (action == Attempts::Action::kRetry) {
    delay_ms = context_.plan_retry(retry.attempts, outcome, context_.place(at, retry.offset), why);
  } else {
    retry.final_failure = Failure{why, end, retry.attempts.failures};
  }
  retry.due_ms = steady_ms() + delay_ms;
  retries_.insert_or_assign(first_->assignment_id, std::move(retry));
  run_limit_.stop_searching();
  suspects_.clear();
  start_over();
  return {};
}

Result<void> StreamRunner::on_end() {
  if (only_partition_) crashes_.survived(*only_partition_, sent_);
  const CommandEnd end = run_->failure().value_or(CommandEnd());
  const bool failed = end.status != 0 || end.interrupted;
  const bool ended_short = !end.interrupted && (failed || answered_ < sent_);
  // A tagged answer stands, whatever becomes of its command.
  if (options_.is_tagged() && answered_ > 0 && ended_short) TRY(commit());
  const bool needs_probe = !run_limit_.verified() && answered_ > 0 && probed_lines_ == 0;
  const bool exited_early = run_->failure() || !run_->has_read_all();
  Result<void> done;
  if (failed) {
    done = on_failure(end);
  } else if (!run_limit_.verified() && run_->has_spare_output()) {
    return fail(miscounted("the command printed more lines than it was given records"));
  } else if (needs_probe && !finishing_ && (answered_ < sent_ || exited_early)) {
    begin_probe();  // A startup line could have made up for an unanswered record.
  } else if (answered_ == sent_) {
    has_ended_once_ = run_limit_.verified() || run_->failure();
    run_limit_.on_success(sent_ + sent_before_, run_->has_started());
    drop_run();
    done = commit();
  } else {
    const std::int64_t missing = sent_before_ + sent_ - run_->answers();
    const bool left = exited_early || run_limit_.exits_early();
    const bool never_answers = run_->answers() == 0 && (sent_ == 1 || !left);
    if (finishing_ || never_answers || (!left && !run_limit_.on_missing_answers(sent_)))
      return fail(miscounted(
          fmt::format("the command printed {} {}line{} fewer than it was given records", missing,
                      options_.is_tagged() ? "tagged " : "", missing == 1 ? "" : "s")));
    if (left) run_limit_.on_early_exit(answered_, run_->answers());
    if (left) suspects_.clear();
    start_over();
  }
  only_partition_.reset();
  return done;
}

/// Has the PoisonPillDetector commit its metadata before the command sees the records.
Result<void> StreamRunner::admit() {
  for (const auto& [id, part] : parts_) {
    TRY_ASSIGN(const bool entered, crashes_.enter(id, part.at));
    if (!entered) return {};
  }
  const auto suspect =
      std::ranges::find_if(parts_, [&](const auto& l) { return crashes_.suspects(l.first); });
  if (suspect != parts_.end() && sent_ > 0) {
    const int id = suspect->first;
    if (only_partition_ != id || !run_limit_.trial() || parts_.size() > 1 ||
        sent_ > crashes_.limit(id)) {
      start_over();
      run_limit_.limit(crashes_.limit(id));
      only_partition_ = id;
      return {};
    }
    TRY_ASSIGN(const auto verdict,
               crashes_.begin(id, suspect->second.first, sent_, results_.holds_dead_letters()));
    if (verdict == PoisonPillDetector::Verdict::kDeadLetter) {
      retries_.insert_or_assign(id,
                                Retry{first_->record.offset, {}, 0, PoisonPillDetector::crash()});
      start_over();
    }
    if (verdict != PoisonPillDetector::Verdict::kRun) return {};
    run_limit_.limit(sent_);
  }
  phase_ = Phase::kRunning;
  if (sent_before_ == 0 || !options_.is_tagged())
    scheduler_.restart_silence(steady_ms());  // The command has had no input yet.
  return {};
}

StreamScheduler::StreamStatus StreamRunner::observe(bool delivered) {
  StreamScheduler::StreamStatus s{accepted_,  sent_,      answered_, reads(), run_->has_read_all(),
                                  has_room(), has_input()};
  const auto trial = run_limit_.trial();
  const std::int64_t now = steady_ms();
  const bool retry_due = !only_partition_ && std::ranges::any_of(retries_, [&](const auto& r) {
    return r.second.due_ms <= now;
  });
  s.is_trial = trial.has_value();
  s.verified = run_limit_.verified();
  s.stays_open = run_limit_.stays_open() && !finishing_;
  const bool input_is_over = finishing_ || context_.input.ended();
  const bool at_limit = sent_before_ + sent_ >= trial.value_or(run_limit_.lifetime());
  const bool trial_is_starved = (trial || only_partition_) && (!s.has_input || !s.has_room);
  s.must_end = input_is_over || retry_due || at_limit || trial_is_starved;
  s.revoked = std::ranges::any_of(
      parts_, [&](const auto& part) { return context_.input.find(part.first)->revoking; });
  s.input_blocked = (context_.input.needs_commit() && !s.has_input) || would_fill(0);
  s.delivered = delivered;
  s.commit_wait_ms = results_.commit_wait_ms(!s.has_input && answered_ == sent_);
  s.reads_ahead = [this] { return run_->reads_ahead(); };
  return s;
}

Result<void> StreamRunner::schedule(bool delivered) {
  using Step = StreamScheduler::Step;
  if (scheduler_.is_fast() || run_->answers() > kFastAnswers) run_->widen_pipes();
  if (accepted_ > 0) results_.on_work();
  const StreamScheduler::StreamStatus seen = observe(delivered);
  const Step step = scheduler_.decide(seen, steady_ms());
  committable_ = scheduler_.is_committable(seen, steady_ms());
  const bool closes_to_commit =
      step == Step::kClose && seen.input_blocked && seen.verified && !seen.must_end;
  if (closes_to_commit && !std::exchange(advised_of_restarts_, true))
    context_.late_advice.give(
        "stream-holds",
        "--stream: the command holds back or omits output lines, so it is restarted for each "
        "commit",
        {"to keep it running, make it flush each line, as jq --unbuffered does",
         "if it reads further records while it works on one, use --tagged"});
  if (step == Step::kClose) run_->close_input();
  if (step == Step::kTimeOut) run_->stop(true);
  if (step == Step::kProbe) {
    context_.late_advice.give(
        "stream-stays",
        "--stream: the command does not exit at the end of its input, so spool cannot count its "
        "output lines",
        {"spool now checks that it prints nothing without input; --tagged needs no such check"});
    run_limit_.set_verified();
    begin_probe();
  }
  if (step != Step::kCommit && step != Step::kYield) return {};
  if (results_.sent_ahead()) {
    TRY(commit_ahead());
    return run_ ? schedule(delivered) : Result<void>();  // The window may have room again.
  }
  TRY(commit(step == Step::kCommit && seen.has_input && !seen.revoked && !seen.must_end));
  if (step == Step::kYield && results_.empty()) {
    run_limit_.on_success(sent_before_);
    has_ended_once_ = true;
    start_over();
    only_partition_.reset();
  }
  return {};
}

void StreamRunner::begin_probe() {
  probed_lines_ = answered_;
  const std::int64_t wait_ms = kProbeMs + 2 * first_line_ms_.value_or(0);
  start_over();
  begin_run();
  run_->start_idle();
  run_ms_ += wait_ms;
  phase_ = Phase::kProbing;
}

Result<void> StreamRunner::probe() {
  TRY(run_->pump([](const auto& /*sent*/, std::string_view /*answer*/) { return Result<void>(); }));
  // A startup line may be buffered until the end. But a loop that ignores the end of its input also
  // prints then, as many lines as it did for its records.
  const bool over = run_->ended() || steady_ms() >= run_ms_ || finishing_;
  if (run_->closing() ? over && run_->lines_begun() > 0 && run_->lines_begun() < probed_lines_
                      : run_->printed_too_much())
    return fail(miscounted("the command printed more lines than it was given records"));
  if (!over) return {};
  if (!run_->closing() && !run_->ended() && !run_limit_.verified() && !finishing_) {
    run_->close_input();
    run_ms_ = steady_ms() + kProbeEndMs;
    return probe();
  }
  start_over();
  return {};
}

Result<void> StreamRunner::pump() {
  const std::int64_t before = run_->answers();
  const StreamRun::OnAnswer on_answer = std::bind_front(&StreamRunner::accept_answer, this);
  const std::size_t owed = run_->owed_bytes();
  const std::size_t held = results_.records.added.bytes;
  const auto pumped = run_->pump(reads() ? on_answer : nullptr);
  forecast_.on_answered(owed - run_->owed_bytes(), results_.records.added.bytes - held);
  if (run_->answers() != before || run_->owed_bytes() != owed) {
    scheduler_.restart_silence(steady_ms());
    context_.input.on_activity();
    if (!first_line_ms_) first_line_ms_ = steady_ms() - run_ms_;
  }
  if (std::exchange(restart_, false)) {
    start_over();
    return {};
  }
  TRY(answers_.flush());
  TRY(pumped);
  if (run_->printed_too_much())
    return fail(miscounted("the command printed more lines than it was given records"));
  auto delivered = answers_.delivered(run_->ended());
  if (!delivered && delivered.error().code == Errc::kCancelled)
    delivered.error().context += "; " + uncommitted();
  TRY(delivered);
  if (run_->ended() || run_->failure()) TRY(commit_ahead());
  if (!run_ || !results_.accepts()) return {};
  if (committable_ && run_->failure()) return commit();
  if (run_->ended()) return *delivered ? on_end() : Result<void>();
  if (!run_->failure()) return schedule(*delivered);
  // The failed command's remaining answers wait for this commit.
  return options_.is_tagged() && answered_ > 0 && results_.reaches_commit_size() ? commit()
                                                                                 : Result<void>();
}

/// Chooses the partition for the next run. A retry that is due gets a trial of its own.
void StreamRunner::choose_partition() {
  const auto has_records = [&](int id) {
    const auto p = context_.input.find(id);
    return p && p->has_records;
  };
  std::erase_if(retries_, [&](const auto& retry) { return !has_records(retry.first); });
  while (!suspects_.empty() &&
         !(run_limit_.searching() && has_records(suspects_.front().assignment_id))) {
    suspects_.erase(suspects_.begin());
    if (run_limit_.searching()) run_limit_.stop_searching();
    if (!suspects_.empty()) run_limit_.search_among(suspects_.front().records);
  }
  if (only_partition_ && !(has_records(*only_partition_) && crashes_.suspects(*only_partition_)))
    only_partition_.reset();
  const auto next =
      std::ranges::min_element(retries_, {}, [](const auto& r) { return r.second.due_ms; });
  if (next != retries_.end() && next->second.due_ms <= steady_ms() && !finishing_) {
    only_partition_ = next->first;
    if (!next->second.final_failure) run_limit_.limit(1);
  } else if (only_partition_ && retries_.contains(*only_partition_)) {
    only_partition_.reset();
  }
}

Result<void> StreamRunner::step() {
  launcher_.relay_daemons();
  if (!results_.accepts()) TRY(results_.commit());
  if (results_.sent_ahead() && (finishing_ || !context_.output.is_sending())) TRY(commit_ahead());
  if (std::ranges::any_of(parts_, [&](const auto& l) { return !context_.input.find(l.first); }))
    start_over();
  if (results_.bisect_limit() && run_ && !run_limit_.trial()) start_over();
  if (ProgramState* const state = context_.output.program_state(); state != nullptr && run_) {
    if (run_->has_state() && !state->has_owned_file()) {
      start_over();
    } else if (!run_->has_state()) {
      TRY_ASSIGN(const bool ready, results_.accepts() ? state->prepare_file() : false);
      if (!ready) return {};
      run_->set_state(state->path());
      scheduler_.begin_round(steady_ms());  // The command starts only now.
    }
  }
  if (phase_ == Phase::kProbing) return probe();
  if (phase_ == Phase::kAdmitting) TRY(admit());
  if (committable_ && finishing_ && results_.accepts()) TRY(commit());
  // While a commit has to be repeated, no result may be added.
  if (phase_ == Phase::kRunning && results_.accepts()) TRY(pump());
  if (!results_.accepts()) return {};
  if (phase_ == Phase::kIdle && accepted_ > 0 && pending_signal() == 0) TRY(commit());
  if (accepted_ > 0 && phase_ != Phase::kIdle) return {};
  if (results_.holds_dead_letters() && results_.accepts() && context_.input.is_exhausted() &&
      pending_signal() == 0) {
    TRY(results_.end_failure_streak());
    TRY(results_.commit());
  }
  if (phase_ != Phase::kIdle) return {};
  choose_partition();
  if (const auto records = results_.bisect_limit()) run_limit_.limit(*records);
  return {};
}

void StreamRunner::reopen() {
  CHECK(run_.has_value() == (phase_ != Phase::kIdle));
  const bool run_is_open = phase_ == Phase::kRunning && !run_->closing() && !run_->failure();
  const bool open = results_.accepts() && (phase_ == Phase::kIdle || run_is_open);
  const std::int64_t before = run_ ? sent_before_ : 0;
  const std::int64_t flowing = run_ ? scheduler_.allowed() : options_.jobs.value_or(1);
  allowed_ = !open                ? 0
             : run_limit_.trial() ? *run_limit_.trial() - before
                                  : std::min(flowing, run_limit_.lifetime() - before);
}

Result<void> StreamRunner::poll() {
  auto done = step();
  for (auto& [id, retry] : retries_)
    if (retry.due_ms > steady_ms()) context_.retries.check(retry.attempts, steady_ms());
  if (auto logged = log_.flush(); done) done = logged;
  if (!done) {
    drop_run();
    parts_.clear();
    dead_letters_.clear();
    accepted_ = sent_ = answered_ = 0;
    if (results_.empty()) (void)results_.fail_permanently(done.error());
  }
  if (sent_ == answered_) {
    log_.ended(0);
  } else {
    const StreamRun::Sent& oldest = run_->oldest();
    log_.running(0, variables(&parts_.at(oldest.assignment_id).at, &oldest.record),
                 sent_ - answered_, oldest.sent_ms);
  }
  reopen();
  return done;
}

void StreamRunner::prepare_wait(WaitSet& wait) {
  launcher_.prepare_wait(wait);
  if (results_.sent_ahead()) wait.at_most(Committer::kPipeTickMs);
  const bool pumps = results_.accepts() && (phase_ == Phase::kRunning || phase_ == Phase::kProbing);
  const bool restores = run_ && options_.state && !run_->has_state();
  if (pumps && !restores) run_->prepare_wait(wait, reads());
  if (restores) return wait.at_most(Committer::kTickMs);
  if (context_.printed != nullptr) context_.printed->prepare_wait(wait.fds);
  const std::int64_t now = steady_ms();
  for (const auto& [id, retry] : retries_)
    if (retry.due_ms > now || phase_ == Phase::kIdle)
      wait.at_most(std::clamp<std::int64_t>(retry.due_ms - now, 1, Committer::kTickMs));
  if (!results_.accepts() || (run_ && (phase_ != Phase::kRunning || run_->ended()))) {
    wait.at_most(Committer::kPipeTickMs);
  } else if (accepted_ > 0 || (run_ && run_->closing())) {
    wait.at_most(scheduler_.wait_ms(sent_, now));
  }
}

Result<void> StreamRunner::finish(bool /*clean*/) {
  finishing_ = true;
  Result<void> result;
  for (std::int64_t pumped_ms = steady_ms(); result;) {
    if (run_ && options_.state && !run_->has_state() && pending_signal() != 0) break;
    if (phase_ == Phase::kRunning && results_.accepts()) pumped_ms = steady_ms();
    if (steady_ms() - pumped_ms > kFinalCommitMs) break;
    result = poll();
    if (!run_) break;
    WaitSet wait;
    prepare_wait(wait);
    wait.wait();
    if (result) result = context_.input.keep_alive();
  }
  run_.reset();
  for (const auto& [id, part] : parts_)
    context_.input.give_back(part.accepted);
  if (auto finished = results_.finish(); result) result = finished;
  if (!results_.in_doubt()) crashes_.finish();
  if (!options_.to && !context_.printed->finish())
    context_.counters().process(
        0, context_.printed->written_records() - context_.counters().totals().written);
  return result ? refusal_ : result;
}

std::unique_ptr<Runner> make_stream_runner(RunnerContext& context) {
  return std::make_unique<StreamRunner>(context);
}

}  // namespace spool
