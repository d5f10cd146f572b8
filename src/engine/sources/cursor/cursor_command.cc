#include "engine/sources/cursor/cursor_command.h"

#include <fmt/format.h>

#include "base/job_pulse.h"
#include "engine/child_processes/line_limit.h"
#include "engine/options/field_notice.h"
#include "format/escapes.h"
#include "runtime/commit_policy.h"

namespace spool {
namespace {

constexpr std::int64_t kRunPauseMs = 1000;
constexpr std::int64_t kFailurePauseMaxMs = 32'000;
constexpr std::int64_t kCommandPollMs = 100;
/// A command that has printed, and still runs after so long, may never end.
constexpr std::int64_t kEndlessMs = 10'000;
/// An idle API may give a new token with each empty page.
constexpr Backoff kEmptyPagePauses(10, kRunPauseMs);

}  // namespace

/// Applies --set-cursor, and saves the checkpoint that must precede the first record.
Result<void> CursorCommand::save_first_checkpoint(Downstream& downstream) {
  ResumeFile& file = *downstream.resume_file();
  TRY_ASSIGN(SavedCursor saved, SavedCursor::of(file));
  if (options_.new_value) {
    engine_.reporter.routine(fmt::format("moving the cursor from {} to {}", in_quotes(saved.value),
                                         in_quotes(*options_.new_value)));
    saved = {.value = *options_.new_value};
  }
  // A path may be corrected until a record is stored.
  if ((!saved.ties || !saved.ties->empty()) && saved.path != options_.path)
    return fail(Errc::kConflict,
                fmt::format("'{}' has the cursor {} from {}, not from {}", file.options.path,
                            in_quotes(saved.value), saved.path, options_.path),
                {"to change the field, first run once with --set-cursor VALUE and no command"});
  saved.path = options_.path;
  file.input().notes = saved.notes();
  file.input().ended = false;
  engine_.reporter.detail("the cursor is " + in_quotes(saved.value));
  return downstream.checkpoint(file.input(), Producer::Save::kNow);
}

CursorRun CursorCommand::run_from(SavedCursor saved) const {
  return {std::move(saved), *options_.query, options_.has_cells,
          options_.jq ? &*options_.jq : nullptr};
}

/// Sets `process_`.
Result<void> CursorCommand::start_process(const Sink& sink, Process::Output output,
                                          std::string_view cursor) {
  auto process = launcher_.make();
  process->line_limit = line_limit_of(sink.framing);
  active_ms_ = steady_ms();
  TRY(process->start(
      output, {.attempt = attempts_.failures + 1, .waits = attempts_.waits, .cursor = cursor}));
  process->widen_pipes();
  process_ = std::move(process);
  return {};
}

Result<void> CursorCommand::start_run(const Sink& sink) {
  const ResumeFile& file = *sink.producer.resume_file();
  TRY_ASSIGN(SavedCursor saved, SavedCursor::of(file));
  if (run_ && committed_ > 0) follows_cut_ = run_->is_cut();
  has_cursor_ = !saved.value.empty();
  run_.emplace(run_from(std::move(saved)));
  run_->cuts_pages = options_.paged;
  committed_ = 0;
  text_.clear();
  if (process_ && started_at_ == file.input().notes) return {};
  started_at_ = file.input().notes;
  return start_process(
      sink, options_.program.streams() ? Process::Output::kPipe : Process::Output::kCaptured,
      run_->state().value);
}

/// Makes `probe_` fit the page, if that needs a probe. Returns false if the load must stop.
Result<bool> CursorCommand::probe_if_needed(const Sink& sink, const CursorRun& page) {
  PageProbe probe{page.state().value, page.records_with_value()};
  const bool is_same_page =
      probe_.page_value == probe.page_value && probe_.page_records == probe.page_records;
  if (!page.needs_probe() || is_same_page || probe_.records > probe.page_records) return true;
  // Without a cursor, a probe would print the page itself.
  if (has_cursor_) {
    auto page_process = std::move(process_);
    const auto goes_on = run_probe(sink, probe);
    if (process_) end_process();
    process_ = std::move(page_process);
    if (goes_on != true) return goes_on;
  }
  probe_ = std::move(probe);
  return true;
}

/// Runs the command as `process_`, and counts its records. Returns false if the load must stop.
Result<bool> CursorCommand::run_probe(const Sink& sink, PageProbe& probe) {
  engine_.reporter.detail("running the command with an empty cursor, to measure a page");
  TRY(start_process(sink, Process::Output::kCaptured, ""));
  while (!process_->poll()) {
    enforce_timeout();
    if (!wait(sink.downstream, kCommandPollMs)) return false;
  }
  if (stopping()) return false;
  // A command may need a cursor, so its failure only leaves the doubt.
  if (process_->poll()->status != 0 || !process_->capture_status()) return true;
  const auto is_longer = [&](const CursorRun& run) {
    return run.records_with_value() > probe.page_records;
  };
  TRY_ASSIGN(const CursorRun run, sink.measure(*process_, run_from({}), is_longer));
  probe.records = run.records_with_value();
  probe.has_several_values = run.has_several_values();
  return true;
}

/// Waits up to `ms`, or until the command prints or ends. Returns false if the load must stop.
bool CursorCommand::wait(Downstream& downstream, std::int64_t ms) {
  WaitSet wait;
  wait.add(signal_fd());
  wait.at_most(ms);
  if (engine_.timeout_ms) wait.at_most(last_new_record_ms_ + *engine_.timeout_ms - steady_ms());
  if (process_) process_->prepare_wait(wait, false, true);
  downstream.prepare_wait(wait);
  wait.wait();
  downstream.poll();
  timed_out_ = steady_ms() - last_new_record_ms_ >= engine_.timeout_ms.value_or(INT64_MAX);
  return !stopping() && !downstream.failed();
}

void CursorCommand::enforce_timeout() {
  if (steady_ms() - active_ms_ >= options_.program.exec_timeout_ms.value_or(INT64_MAX))
    process_->stop(true);
}

void CursorCommand::end_process() {
  for (process_->stop(false); !process_->poll();) {
    WaitSet wait;
    process_->prepare_wait(wait, false, false);
    wait.wait();
  }
  process_.reset();
}

/// Checks the run, and commits its new records with the cursor. Returns Sink::goes_on().
Result<bool> CursorCommand::commit(const Sink& sink, bool has_ended) {
  ResumeFile& file = *sink.producer.resume_file();
  TRY(run_->check(has_ended));
  const bool had_accepted = run_->state().accepts_tied_page;
  if (has_ended && options_.paged) {
    TRY_ASSIGN(const bool goes_on, probe_if_needed(sink, *run_));
    if (!goes_on) return false;
    TRY(run_->check_page(file.options.skip_doubtful && !has_caught_up_, probe_, engine_.reporter));
  }
  run_->warn_before_commit(file, has_ended, follows_cut_);
  if (run_->new_records() > committed_ || run_->state().accepts_tied_page != had_accepted) {
    TRY(sink.collect_results());
    file.input().notes = run_->state().notes();
    TRY(sink.downstream.checkpoint(file.input(), Producer::Save::kNow));
    engine_.reporter.detail("committed the cursor " + in_quotes(run_->state().value));
    committed_ = run_->new_records();
    last_new_record_ms_ = steady_ms();
  }
  run_->warn_after_commit(engine_.reporter, SystemClock().now(), warned_);
  return sink.goes_on();
}

Result<CursorCommand::Ending> CursorCommand::store_whole(const Sink& sink) {
  for (std::int64_t hint_ms = steady_ms() + kEndlessMs; !process_->poll();) {
    enforce_timeout();
    if (!wait(sink.downstream, kCommandPollMs)) return Ending::kStopped;
    if (Buffer start; steady_ms() < hint_ms || process_->read(start).value_or(0) == 0) continue;
    hint_ms = INT64_MAX;
    sink.producer.resume_file()->advise_once(
        "endless", "the command still runs, and its output is stored only when it has ended",
        {"if it never ends, add --stream"});
  }
  if (const auto kept = process_->capture_status(); !kept) {
    process_.reset();
    if (kept.error().code != Errc::kTooLarge) return fail(kept.error());
    return fail(line_limit_error("--cursor-from", sink.framing)
                    .with_hint(std::string(sink.framing.bad_hint)));
  }
  if (process_->poll()->status != 0) return Ending::kFailed;
  if (options_.paged) {
    // Probing before the first record is sent keeps a slow command out of the transaction.
    TRY_ASSIGN(const CursorRun page,
               sink.measure(*process_, *run_, &CursorRun::has_several_values));
    TRY_ASSIGN(const bool goes_on, probe_if_needed(sink, page));
    if (!goes_on) return Ending::kStopped;
  }
  process_->rewind();
  for (bool eof = false; !eof;) {
    // A command may succeed although a signal has cut its output short.
    if (stopping()) return Ending::kStopped;
    const std::size_t old = text_.size();
    TRY_ASSIGN(const std::size_t got, process_->read(text_));
    eof = got == 0;
    TRY(sink.parse(text_, old, eof));
  }
  TRY_ASSIGN(const bool goes_on, commit(sink, true));
  process_.reset();
  return goes_on ? Ending::kSucceeded : Ending::kStopped;
}

Result<CursorCommand::Ending> CursorCommand::store_stream(const Sink& sink) {
  CommitPolicy policy = CommitPolicy::for_checkpoints(true, options_.linger_ms);
  for (bool goes_on = true; goes_on;) {
    // The end is polled first, so that all that the command wrote before it is read below.
    const std::optional<CommandEnd>& end = process_->poll();
    const std::size_t old = text_.size();
    TRY_ASSIGN(const std::size_t got, process_->read(text_));
    const bool is_over = (end && got == 0) || stopping();
    const bool succeeded = is_over && !stopping() && end->status == 0;
    if (got > 0 || succeeded) TRY(sink.parse(text_, old, succeeded));
    const std::int64_t now = steady_ms();
    if (got > 0) active_ms_ = now;
    if (got == 0) enforce_timeout();
    const bool has_new_records = run_->new_records() > committed_;
    if (has_new_records) policy.on_work(now);
    if (has_new_records && got > 0) last_new_record_ms_ = now;
    const std::int64_t due_ms = has_new_records ? policy.wait_ms(now, got == 0) : kCommandPollMs;
    if (is_over || due_ms == 0 || (has_new_records && sink.producer.checkpoint_due(false))) {
      TRY_ASSIGN(goes_on, commit(sink, succeeded));
      policy.on_commit(steady_ms(), steady_ms() - now);
    } else if (got == 0) {
      goes_on = wait(sink.downstream, std::min(due_ms, kCommandPollMs)) || stopping();
    }
    if (is_over && goes_on) return succeeded ? Ending::kSucceeded : Ending::kFailed;
  }
  return Ending::kStopped;
}

/// Returns the pause after a failed run. With -f, `backoff` gives it once the retries are used up.
Result<std::int64_t> CursorCommand::plan_retry(CommandEnd end, Backoff& backoff) {
  const JobOptions& program = options_.program;
  const Outcome outcome = outcome_of(end, program, false);
  const Attempts::Action action = attempts_.count(outcome, program);
  end.stage = fmt::format("'{}'", program.run.front());
  std::string why = describe_failure(end, program, attempts_.failures, false);
  if (action == Attempts::Action::kRetry) return retries_.plan(attempts_, outcome, program, why);
  if (!program.streams()) why += "; nothing of that run is stored";
  if (!options_.follow) return fail(Errc::kCancelled, why);
  attempts_ = {};
  const std::int64_t pause_ms = std::max(options_.linger_ms.value_or(0), backoff.next_ms());
  engine_.reporter.warning(fmt::format("{}; trying again in {} s", why, pause_ms / 1000));
  job_pulse::on_retry(job_pulse::Retry::kProgram, why, pause_ms);
  return pause_ms;
}

Result<void> CursorCommand::repeat(const Sink& sink) {
  const auto stored = [&] { return sink.producer.resume_file()->state().done.target.count; };
  std::int64_t empty_pages = 0;  // This counts consecutive ones.
  for (Backoff backoff(kRunPauseMs, kFailurePauseMaxMs); !stopping();) {
    const std::int64_t stored_before = stored();
    TRY(start_run(sink));
    sink.begin_run();
    TRY_ASSIGN(const Ending ending,
               options_.program.streams() ? store_stream(sink) : store_whole(sink));
    if (ending == Ending::kStopped || stopping()) break;
    const auto process = std::exchange(process_, nullptr);
    if (ending == Ending::kSucceeded || committed_ > 0) {
      backoff.reset();
      attempts_ = {};
    }
    std::int64_t pause_ms = options_.linger_ms.value_or(kRunPauseMs);
    if (ending == Ending::kFailed) {
      TRY_ASSIGN(pause_ms, plan_retry(*process->poll(), backoff));
    } else if (options_.paged && run_->has_moved()) {
      const bool is_empty = run_->records() == 1 && !run_->is_cut() && stored() == stored_before;
      empty_pages = is_empty ? empty_pages + 1 : 0;
      pause_ms = empty_pages > 1 ? kEmptyPagePauses.after(empty_pages - 2) : 0;
    } else if (!options_.follow) {
      break;
    } else {
      has_caught_up_ = true;
      on_caught_up(engine_);
    }
    for (const std::int64_t since = steady_ms(); steady_ms() - since < pause_ms;)
      if (!wait(sink.downstream, pause_ms - (steady_ms() - since))) return {};
  }
  return {};
}

Result<void> CursorCommand::load(const Sink& sink) {
  Downstream& downstream = sink.downstream;
  run_.reset();
  Result<void> done = save_first_checkpoint(downstream);
  if (done && !options_.new_value) done = repeat(sink);
  if (process_ && (options_.program.streams() || !process_->poll())) end_process();
  if (!done && is_bad_record(done.error()))
    done.error().context += options_.program.streams() ? "; nothing since the last commit is stored"
                                                       : "; nothing of that run is stored";
  if (!done || downstream.failed() || (run_ && run_->new_records() > committed_)) {
    downstream.discard();
  } else {
    downstream.resume_file()->input().ended = true;
    done = downstream.checkpoint(downstream.resume_file()->input(), Producer::Save::kLast);
  }
  return downstream.failed() ? Result<void>() : done;  // finish() returns its error.
}

}  // namespace spool
