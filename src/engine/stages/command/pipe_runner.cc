/// The Runner for --pipe without --batch, where one run of the command gets all new records from
/// all partitions.
///
/// Text streams to the command, and its output into the ProgramOutput, which holds it. Nothing else
/// is held meanwhile, so a failed run is undone by dropping all that is.
///
/// Invariant: a command sees the end of its input only once the run has all its records. A run that
/// is cut short is killed instead, so that it cannot print a total of some records as that of all.

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/check.h"
#include "engine/child_processes/command.h"
#include "engine/stages/command/command_output.h"
#include "engine/stages/command/job_log.h"
#include "engine/stages/command/pipe_feed.h"
#include "engine/stages/command/reader_watch.h"
#include "engine/stages/core/runner.h"
#include "engine/stages/failures/failure_hints.h"
#include "engine/stages/results/result_partition.h"
#include "engine/stages/results/result_transaction.h"
#include "format/human_numbers.h"

namespace spool {
namespace {

/// Under -f, a backlog is cut into runs of at most so much text.
constexpr std::int64_t kFollowedRunBytes = 64'000'000;
constexpr int kPipePollMs = 50;
constexpr std::size_t kOutputPerPollBytes = std::size_t{1} << 20;

class PipeRunner final : public Runner {
 public:
  explicit PipeRunner(RunnerContext& context)
      : context_(context),
        rules_(context.rules),
        options_(rules_.options),
        launcher_(options_, context.engine, context.scratch_dir),
        results_(context),
        reader_(context),
        log_(context.counters(), context.reporter()) {}

  Result<void> resolve_commit() override {
    TRY(log_.open(options_.joblog));
    return results_.resolve_commit();
  }
  bool accepts(int id) const override;
  bool accept(const InputRecord& record) override;
  std::int64_t lines_wanted(int /*id*/) const override { return INT64_MAX; }
  void accept_lines(const InputLines& lines) override;
  void end_run() override {
    if (phase_ == Phase::kAccepting) close();
  }
  bool drops_input() const override { return phase_ == Phase::kAccepting && run_->succeeded; }
  bool busy(int id) const override {
    return results_.has(id) || (run_ && run_->parts.contains(id));
  }
  bool idle() const override { return phase_ == Phase::kIdle; }
  bool working() const override {
    if (phase_ == Phase::kIdle) return lingers() && context_.input.has_records();
    return phase_ != Phase::kAccepting || !run_->feed.has_room();
  }
  Result<void> poll() override;
  void prepare_wait(WaitSet& wait) override;
  Result<void> finish(bool clean) override;

 private:
  enum class Phase : std::uint8_t {
    kIdle,        ///< There is no run. The first record starts one.
    kAccepting,   ///< The run gets records, and its command may be running already.
    kClosed,      ///< The run has all its records. It waits for its command or its reader.
    kCommitting,  ///< The command has succeeded. kIdle follows the commit.
  };
  /// Describes a partition's records in the run.
  struct Part {
    TopicPartition at;
    Offset first;
    Offset next;
    std::int64_t records = 0;
  };
  struct Run {
    explicit Run(std::optional<std::string> keep_in) : feed(std::move(keep_in)) {}
    PipeFeed feed;
    std::map<int, Part> parts;
    std::int64_t records = 0;
    std::int64_t bytes = 0;
    std::int64_t dropped_bytes = 0;  ///< These came after the command had succeeded.
    InputKeys keys;
    bool traces_keys = false;
    ResultOrigin origin;

    Attempts attempts;
    /// This is when the next attempt is due, or when the running one began.
    std::int64_t due_ms = 0;
    std::unique_ptr<Process> command;
    std::optional<CommandOutput> output;
    bool succeeded = false;

    [[nodiscard]] const Part& first() const { return parts.at(origin.id); }
  };

  /// Returns whether a run may be retried. Its command then starts only once all input is buffered.
  [[nodiscard]] bool may_retry() const { return options_.may_retry(); }
  [[nodiscard]] bool lingers() const { return steady_ms() < next_run_ms_; }
  /// Returns whether the run has reached its size limit. It leaves room for two more pieces of
  /// text, which one call of accepts() may let in.
  [[nodiscard]] bool is_full() const {
    return rules_.cuts_runs && run_->bytes + 2 * largest_piece_ > run_bytes_max_;
  }
  [[nodiscard]] std::string uncommitted() const;
  [[nodiscard]] JobVariables first_record() const {
    return {.attempt = run_->attempts.failures + 1,
            .at = &run_->first().at,
            .offset = run_->first().first,
            .waits = run_->attempts.waits};
  }
  void add_records(int id, const TopicPartition& at, Offset first, std::int64_t count);
  void add_text(std::string_view text);
  void close();
  void drop_run();
  [[nodiscard]] Result<void> start();
  [[nodiscard]] Result<void> parse_output(bool eof);
  [[nodiscard]] Result<void> pump();
  [[nodiscard]] Result<void> on_end(CommandEnd end);
  Result<void> complete();
  [[nodiscard]] Result<void> commit();
  [[nodiscard]] Result<void> step();

  RunnerContext& context_;
  const RunnerOptions& rules_;
  const JobOptions& options_;
  CommandLauncher launcher_;
  ResultTransaction results_;
  ReaderWatch reader_;
  JobLog log_;
  Phase phase_ = Phase::kIdle;
  std::optional<Run> run_;  ///< It is set in every phase but kIdle.
  std::pair<int, Part*> last_part_{-1, nullptr};
  Buffer output_;
  std::int64_t began_ms_ = 0;     ///< The latest run began then.
  std::int64_t next_run_ms_ = 0;  ///< --linger lets no run begin before this time.
  std::int64_t run_bytes_max_ = kFollowedRunBytes;
  std::int64_t largest_piece_ = 0;
  bool warned_of_keys_ = false;
  Result<void> status_;
};

bool PipeRunner::accepts(int /*id*/) const {
  if (!status_) return false;
  if (phase_ == Phase::kIdle) return results_.accepts() && !lingers();
  return phase_ == Phase::kAccepting && (run_->succeeded || run_->feed.has_room()) && !is_full();
}

void PipeRunner::add_records(int id, const TopicPartition& at, Offset first, std::int64_t count) {
  if (phase_ == Phase::kIdle) {
    run_.emplace(may_retry() ? std::optional(context_.scratch_dir) : std::nullopt);
    run_->origin = {.id = id, .offset = first, .keys = &run_->keys};
    run_->traces_keys = results_.records.needs_keys(id);
    began_ms_ = steady_ms();
    largest_piece_ = 0;
    last_part_.first = -1;
    phase_ = Phase::kAccepting;
    context_.input.hold_partitions(!rules_.cuts_runs);
  }
  CHECK(phase_ == Phase::kAccepting);
  if (last_part_.first != id)
    last_part_ = {id, &run_->parts.try_emplace(id, Part{at, first, first}).first->second};
  last_part_.second->next = first + count;
  last_part_.second->records += count;
  run_->records += count;
}

void PipeRunner::add_text(std::string_view text) {
  run_->bytes += std::ssize(text);
  largest_piece_ = std::max(largest_piece_, std::ssize(text));
  if (run_->succeeded) {
    run_->dropped_bytes += std::ssize(text);
  } else if (auto added = run_->feed.add(text, run_->command.get()); !added) {
    status_ = std::move(added);
  }
}

bool PipeRunner::accept(const InputRecord& record) {
  add_records(record.id, record.at, record.stored.offset, 1);
  results_.records.note_input(record);
  results_.records.warnings.check_input(record, true);
  run_->keys.add(record.partition, run_->traces_keys ? record.decoded_key : std::nullopt);
  run_->origin.had_keys = run_->origin.had_keys || record.stored.key;
  if (run_->bytes == 0 && rules_.heading) add_text(rules_.heading());
  add_text(record.text);
  add_text(record.ending);
  return true;
}

void PipeRunner::accept_lines(const InputLines& lines) {
  add_records(lines.id, lines.at, lines.first, lines.count);
  run_->keys.add(lines.partition);
  add_text(lines.text);
}

void PipeRunner::close() {
  CHECK(phase_ == Phase::kAccepting);
  phase_ = Phase::kClosed;
  context_.input.hold_partitions(false);
}

std::string PipeRunner::uncommitted() const {
  return context_.uncommitted(run_->first().at, run_->first().first) +
         (run_->parts.size() > 1 ? ", nor are other partitions" : "");
}

/// Kills the command, and forgets its output.
void PipeRunner::drop_run() {
  if (phase_ != Phase::kCommitting) {
    run_->command.reset();
    results_.discard();
    reader_.clear();
    context_.input.give_back(run_->records);
  }
  context_.input.hold_partitions(false);
  log_.ended(0);
  run_.reset();
  phase_ = Phase::kIdle;
}

Result<void> PipeRunner::start() {
  using Kind = Process::Output;
  Run& run = *run_;
  if (rules_.on_start) rules_.on_start(run.origin.offset);
  run.command = launcher_.make();
  TRY(run.command->start(options_.to   ? Kind::kPipe
                         : may_retry() ? Kind::kCaptured
                                       : Kind::kInherited,
                         {.attempt = run.attempts.failures + 1, .waits = run.attempts.waits}));
  run.command->widen_pipes();
  run.due_ms = steady_ms();
  output_.clear();
  if (options_.to)
    run.output.emplace(rules_, results_.records, run.origin, ResultBuilder::Pass::kAdd);
  return {};
}

Result<void> PipeRunner::parse_output(bool eof) {
  const auto parsed = run_->output->parse(output_, eof);
  if (parsed && eof && rules_.on_no_results && results_.records.added.results == 0)
    return rules_.on_no_results();
  if (parsed || parsed.error().code == Errc::kCancelled) return parsed;
  const Error error{.code = parsed.error().code,
                    .context = parsed.error().summary() + "; " + uncommitted(),
                    .subject = parsed.error().subject,
                    .hints = parsed.error().hints};
  if (is_bad_record(error))
    return fail(error.with_hint(dead_letter_hint(rules_, run_->first().at)));
  return fail(with_batch_advice(error));
}

Result<void> PipeRunner::pump() {
  Run& run = *run_;
  Process& command = *run.command;
  TRY(run.feed.write_to(command));
  if (phase_ == Phase::kClosed && run.feed.unwritten() == 0) command.close_input();
  // Polling comes first, so that all that the command wrote before its end is read below.
  const auto& end = command.poll();
  for (std::size_t total = 0;
       options_.to && (end ? end->status == 0 : total < kOutputPerPollBytes);) {
    TRY_ASSIGN(const std::size_t got, command.read(output_));
    if (got == 0) break;
    TRY(parse_output(false));
    total += got;
  }
  if (end) return on_end(*end);
  log_.running(0, first_record(), run.records, run.due_ms);
  if (steady_ms() - run.due_ms >= options_.exec_timeout_ms.value_or(INT64_MAX)) command.stop(true);
  return {};
}

Result<void> PipeRunner::on_end(CommandEnd end) {
  Run& run = *run_;
  log_.ended(0);
  log_.add(first_record(), run.records, end.status, run.due_ms);
  TRY(log_.flush());
  TRY(run.command->capture_status());
  const Outcome outcome = outcome_of(end, options_, context_.stopping());
  run.succeeded = outcome == Outcome::kDone;
  if (run.succeeded && options_.to) return parse_output(true);
  if (run.succeeded) {
    TRY(print_captured_output(*run.command, rules_.raw));
    reader_.defer({});
    return {};
  }
  const Attempts::Action action = run.attempts.count(outcome, options_);
  const std::string why =
      describe_failure(end, options_, run.attempts.failures, context_.stdout_closed());
  if (action != Attempts::Action::kRetry) {
    const InputPlace first = context_.input.place(run.first().at, run.first().first);
    if (run.records == 1 && phase_ == Phase::kClosed && outcome == Outcome::kBadRecord)
      context_.failed_record = first;
    return fail(program_failure(fmt::format("--pipe: {}; {}", why, uncommitted()),
                                hints_for_failure(rules_, first, outcome, end)));
  }
  const std::int64_t delay_ms = context_.plan_retry(
      run.attempts, outcome, context_.place(run.first().at, run.first().first), why);
  run.due_ms = steady_ms() + delay_ms;
  run.command.reset();
  run.feed.rewind();
  results_.discard();
  return {};
}

Result<void> PipeRunner::complete() {
  Run& run = *run_;
  CHECK(phase_ == Phase::kClosed && run.succeeded);
  const Part& first = run.first();
  const std::int64_t unread =
      run.dropped_bytes + run.feed.unwritten() + static_cast<std::int64_t>(run.command->unread());
  if (unread > 0) {
    TRY(context_.skip_unread(fmt::format("--pipe: {}: the command read only {} of {}",
                                         context_.place(first.at, first.first),
                                         human_bytes(run.bytes - unread), human_bytes(run.bytes)),
                             first.at, first.first));
  }
  if (run.keys.overflowed() && !std::exchange(warned_of_keys_, true))
    context_.reporter().event(
        fmt::format(
            "--pipe: after the first {} keys of a run, results are partitioned by their keys alone",
            InputKeys::kKeysMax),
        {"to keep the partitions that they name or came from, use --batch"});
  phase_ = Phase::kCommitting;
  for (const auto& [id, part] : run.parts)
    results_.complete(id, part.at, part.next, part.records);
  return {};
}

Result<void> PipeRunner::commit() {
  if (const auto done = results_.commit(); !done) return fail(with_batch_advice(done.error()));
  if (!results_.empty()) return {};
  TRY(context_.output.commit_released());
  // A transaction that a slow link has made time out would do so again.
  run_bytes_max_ = results_.accepts()
                       ? std::min(run_bytes_max_ + run_bytes_max_ / 4 + 1, kFollowedRunBytes)
                       : run_->bytes / 2;
  context_.input.on_activity();
  drop_run();
  return {};
}

Result<void> PipeRunner::step() {
  launcher_.relay_daemons();
  if (phase_ == Phase::kIdle) return {};
  if (phase_ == Phase::kCommitting) return commit();
  ProgramInput& input = context_.input;
  if (std::ranges::any_of(run_->parts, [&](const auto& part) { return !input.find(part.first); })) {
    for (const auto& [id, part] : run_->parts)
      input.rewind(id, part.first);
    drop_run();
    return {};
  }
  if (working()) input.on_activity();
  if (phase_ == Phase::kAccepting) {
    const bool caught_up = rules_.cuts_runs && !input.has_records();
    if (caught_up) next_run_ms_ = began_ms_ + options_.linger_ms;
    const bool input_is_over = input.ended() && !input.expects_partitions();
    if (caught_up || is_full() || input.needs_commit() || input_is_over) close();
  }
  const bool has_enough_input = phase_ == Phase::kClosed || !may_retry();
  if (!run_->command && has_enough_input && steady_ms() >= run_->due_ms && pending_signal() == 0)
    TRY(start());
  if (run_->command && !run_->succeeded) TRY(pump());
  TRY(reader_.poll(run_->succeeded ? ReaderWatch::Runs::kSucceeded : ReaderWatch::Runs::kRunning));
  const bool is_taken = reader_.empty() || reader_.next_taken();
  if (phase_ != Phase::kClosed || !run_->succeeded || !is_taken) return {};
  TRY(complete());
  return commit();
}

Result<void> PipeRunner::poll() {
  if (status_) status_ = step();
  if (!status_ && run_) drop_run();
  if (run_ && !run_->command && !run_->succeeded)
    context_.retries.check(run_->attempts, steady_ms());
  CHECK(run_.has_value() == (phase_ != Phase::kIdle));
  return status_;
}

void PipeRunner::prepare_wait(WaitSet& wait) {
  launcher_.prepare_wait(wait);
  if (phase_ == Phase::kIdle) {
    // The caller may have asked accepts() just before that time.
    if (const std::int64_t ms = next_run_ms_ - steady_ms(); ms > -kPipePollMs)
      wait.at_most(ms > 0 ? ms : kPipePollMs);
    return;
  }
  reader_.prepare_wait(wait);
  wait.at_most(phase_ == Phase::kCommitting ? Committer::kPipeTickMs : kPipePollMs);
  if (run_->command && !run_->succeeded)
    run_->command->prepare_wait(wait, run_->feed.unwritten() > 0, options_.to.has_value());
  if (!run_->command && phase_ == Phase::kClosed) wait.at_most(run_->due_ms - steady_ms());
}

Result<void> PipeRunner::finish(bool clean) {
  Result<void> result = status_;
  if (phase_ == Phase::kAccepting && clean && pending_signal() == 0 && context_.input.ended())
    close();
  const auto may_complete = [this] {
    return phase_ == Phase::kClosed && (run_->command || pending_signal() == 0);
  };
  while (result && clean && may_complete()) {
    result = poll();
    if (phase_ != Phase::kClosed) break;
    WaitSet wait;
    prepare_wait(wait);
    wait.wait();
    result = context_.input.keep_alive();
  }
  if (run_ && phase_ != Phase::kCommitting)
    context_.reporter().event("--pipe: the command is stopped before its end; " + uncommitted());
  if (run_) drop_run();
  const auto finished = results_.finish();
  return result ? finished : result;
}

}  // namespace

std::unique_ptr<Runner> make_pipe_runner(RunnerContext& context) {
  return std::make_unique<PipeRunner>(context);
}

}  // namespace spool
