#include "engine/sinks/topic/program_driver.h"

#include <algorithm>

#include "base/check.h"
#include "engine/stages/failures/failure_hints.h"

namespace spool {
namespace {

/// The caller waits while so many queued bytes have not reached the runner.
constexpr std::size_t kUndeliveredMax = std::size_t{256} << 10;
constexpr std::size_t kBlocksPerWindow = 8;

}  // namespace

ProgramDriver::ProgramDriver(Producer& target, const JobOptions& options, Backend& backend,
                             const EngineContext& engine, ResultRefusal& refusal)
    : target_(target),
      rules_{options},
      queue_(*engine.counters, rules_),
      output_(target, queue_, backend, options.pipes(), engine, refusal),
      context_{rules_, engine, queue_, output_, backend.scratch_dir()} {}

Result<std::unique_ptr<ProgramDriver>> ProgramDriver::open(Producer& target,
                                                           const JobOptions& options,
                                                           Backend& backend,
                                                           const EngineContext& engine,
                                                           ResultRefusal& refusal) {
  std::unique_ptr<ProgramDriver> out(new ProgramDriver(target, options, backend, engine, refusal));
  TRY(out->output_.load());
  return out;
}

Result<void> ProgramDriver::start(Job job) {
  CHECK(phase_ == Phase::kOpening);
  // No topic has matched yet, and another attempt follows once one has.
  if (job.partitions.empty()) return {};
  rules_ = std::move(job.rules);
  rules_.saves_position = resume_file() != nullptr && resume_file()->options.is_users;
  CheckpointedOutput::Targets targets{{},
                                      job.dead_letters,
                                      job.dead_letter_producer,
                                      std::move(job.before_commit),
                                      rules_.options.bad_records};
  for (const Partition& p : job.partitions)
    targets.routes.push_back(p.route);
  TRY(with_refusal_hints(output_.start(std::move(targets))));
  for (const Partition& p : job.partitions)
    queue_.partitions.push_back({p.at, p.start ? *p.start : Offset(output_.count_processed())});
  context_.late_advice.file = resume_file();
  runner_ = make_runner(context_);
  TRY(runner_->resolve_commit());
  phase_ = Phase::kRunning;
  return {};
}

/// Returns whether a signal has ended the work. A query without a resume file goes on for a moment,
/// because its input may be a pipe, which cannot be read again.
bool ProgramDriver::is_interrupted() const {
  if (pending_signal() == 0) return false;
  return rules_.options.has_command() || target_.resume_file() != nullptr ||
         target_.is_transactional() || signal_overdue();
}

/// Gives the runner the records that it accepts, and polls it. It does not wait for the program.
void ProgramDriver::step() {
  while (phase_ == Phase::kRunning && !is_interrupted()) {
    const bool expects_more =
        flowing_ && !queue_.commit_needed &&
        (queue_.partitions.size() == 1 || queue_.undelivered_bytes() < kUndeliveredMax);
    if (!queue_.deliver(*runner_, expects_more)) {
      stop();
      recover();
    } else if (const auto polled = runner_->poll(); !polled) {
      abandon(polled.error());
    } else if (!queue_.can_deliver(*runner_)) {
      return;
    }
  }
}

/// Ends the program. What it has completed is committed.
void ProgramDriver::stop() {
  CHECK(phase_ == Phase::kRunning);
  phase_ = Phase::kStopped;
  const auto finished = runner_->finish(program_status_.has_value());
  const auto cancelled = [](const Result<void>& r) {
    return !r && r.error().code == Errc::kCancelled;
  };
  // If several parallel jobs have failed, finish() names the one at which the results end.
  const bool parallel = rules_.options.jobs > 1 && !rules_.options.streams();
  if (program_status_ || (parallel && cancelled(program_status_) && cancelled(finished)))
    program_status_ = finished;
  const auto failed = std::exchange(context_.failed_record, std::nullopt);
  if (failed && !program_status_ && resume_file() != nullptr && resume_file()->options.is_users)
    add_resumed_skip_hint(rules_, *failed, program_status_.error().hints);
}

void ProgramDriver::abandon(const Error& why) {
  if (phase_ != Phase::kRunning) return;
  program_status_ = fail(why);
  stop();
  recover();
}

/// Starts another runner after a failure, if on_failed_file lets the other files go on.
void ProgramDriver::recover() {
  if (!on_failed_file || !program_failed() || pending_signal() != 0) return;
  const auto file = queue_.first_uncommitted_file();
  if (!file || (failure().code != Errc::kCancelled && !is_bad_record(failure()))) return;
  const JobOptions& options = rules_.options;
  const bool mixes_files = options.streams() || (options.batch > 1 && !options.pipes());
  if (mixes_files && queue_.separate_files()) {
    context_.reporter().event(
        "the command has failed on the records of several files; trying each file alone");
  } else if (on_failed_file(*file, failure())) {
    queue_.block_log(file->log);
  } else {
    return;
  }
  restart_runner();
}

bool ProgramDriver::roll_back(const DeferredRecords& records, const std::string& log) {
  abandon({Errc::kCancelled, 0, "cancelled"});
  if (!records.is_active() || !output_.status() || pending_signal() != 0) return false;
  queue_.block_log(log);
  queue_.unblock_log(log);
  output_.roll_back();
  restart_runner();
  return phase_ == Phase::kRunning;
}

Result<void> ProgramDriver::drain() {
  commit_until([&] { return queue_.uncommitted() == 0; });
  TRY(status());
  return queue_.uncommitted() > 0 ? fail(Errc::kCancelled, "cancelled") : Result<void>();
}

void ProgramDriver::restart_runner() {
  runner_.reset();
  output_.discard();
  context_.counters().give_back_pending();
  runner_ = make_runner(context_);
  program_status_ = runner_->resolve_commit();
  if (program_status_) phase_ = Phase::kRunning;
}

void ProgramDriver::run_until(const std::function<bool()>& done) {
  for (poll(); phase_ == Phase::kRunning && !is_interrupted() && !done(); poll()) {
    WaitSet wait;
    if (pending_signal() == 0) wait.add(signal_fd());  // Afterwards, spool interrupts each wait.
    prepare_wait(wait);
    wait.wait();
  }
}

/// Works as run_until(), but makes the runner commit without waiting for more records.
void ProgramDriver::commit_until(const std::function<bool()>& done) {
  queue_.commit_needed = true;
  run_until(done);
  queue_.commit_needed = false;
}

void ProgramDriver::prepare_wait(WaitSet& wait) {
  target_.prepare_wait(wait);
  if (phase_ == Phase::kRunning) runner_->prepare_wait(wait);
}

void ProgramDriver::poll() {
  output_.poll();
  if (!output_.status() && phase_ == Phase::kRunning) stop();
  step();
}

bool ProgramDriver::flush() {
  if (std::exchange(flowing_, false)) step();
  return true;
}

/// Waits until a record can be added, and returns false if the driver has stopped. The wait comes
/// before the record is added, so that no commit has a record that the caller has not counted yet.
bool ProgramDriver::make_room(int id) {
  if (phase_ != Phase::kRunning) return false;
  flowing_ = true;
  if (bypasses_queue()) {
    // The output of a run has one target.
    const TopicProducer* const target = output_.route(id).topic;
    if (std::exchange(last_target_, target) != target) runner_->end_run();
    if (!runner_->accepts(id)) run_until([&] { return runner_->accepts(id); });
    return phase_ == Phase::kRunning && runner_->accepts(id);
  }
  if (queue_.bytes() >= output_.window_bytes())
    commit_until([&] { return 2 * queue_.bytes() <= output_.window_bytes(); });
  if (queue_.undelivered_bytes() >= kUndeliveredMax)
    run_until([&] { return queue_.undelivered_bytes() < kUndeliveredMax; });
  return phase_ == Phase::kRunning;
}

/// Skips `count` records that an earlier run has processed. `checksum` is that of the last one.
bool ProgramDriver::skip(const InputSource& source, std::int64_t count, std::uint64_t checksum) {
  if (count == output_.count_repeated(source.origin))
    if (const auto same = output_.verify(source, checksum); !same) abandon(same.error());
  return phase_ == Phase::kRunning;
}

bool ProgramDriver::add(const InputRecord& record, const InputSource& source,
                        const Failure* rejected) {
  if (output_.count_repeated(source.origin) > 0)
    return skip(source, 1, record_checksum(record.stored.key, record.stored.value));
  if (!make_room(record.id)) {
    ++refused_records_;
    return false;
  }
  if (queue_.is_blocked(source)) return true;
  if (source.file && record.stored.offset != queue_[0].end) {  // recover() has renumbered the queue
    RecordView stored = record.stored;
    stored.offset = queue_[0].end;
    return add(
        {0, record.at, stored, record.text, record.ending, record.decoded_key, record.partition},
        source, rejected);
  }
  bypasses_queue() ? queue_.send_directly(*runner_, record, source)
                   : queue_.add(record, source, rejected);
  return true;
}

bool ProgramDriver::add_block(std::string_view text, std::int64_t count, TimestampMs timestamp,
                              const InputSource& source) {
  if (output_.count_repeated(source.origin) > 0)
    return skip(source, count, last_line_checksum(text, rules_.delimiter.front()));
  if (!make_room(0)) return false;
  if (queue_.is_blocked(source)) return true;
  const InputLines lines{0, queue_[0].at, queue_[0].end, count, timestamp, text, std::nullopt};
  bypasses_queue() ? queue_.send_directly(*runner_, lines, source) : queue_.add(lines, source);
  return true;
}

std::optional<LineSpan> ProgramDriver::add_lines(std::string_view text, std::size_t line_max,
                                                 TimestampMs timestamp, const InputSource& source) {
  const char delimiter = rules_.delimiter.front();
  const std::size_t most = std::min(kUndeliveredMax, output_.window_bytes() / kBlocksPerWindow);
  if (const std::size_t end = text.find(delimiter, most); end != std::string_view::npos)
    text = text.substr(0, end + 1);
  const std::int64_t repeated = output_.count_repeated(source.origin);
  const LineSpan lines =
      first_lines(text, delimiter, repeated > 0 ? repeated : INT64_MAX, 0, line_max);
  if (lines.count == 0 || add_block(text.substr(0, lines.bytes), lines.count, timestamp, source))
    return lines;
  return std::nullopt;
}

bool ProgramDriver::add_unended(std::string_view text, bool goes_on, const InputSource& source) {
  CHECK(goes_on ? bypasses_queue() : rules_.options.pipes());
  return add_block(text, goes_on ? 0 : 1, SystemClock().now(), source);
}

void ProgramDriver::end_run(bool waits) {
  run_until([&] { return queue_.undelivered_bytes() == 0; });
  if (phase_ != Phase::kRunning || pending_signal() != 0) return;
  runner_->end_run();
  if (waits || bypasses_queue()) commit_until([&] { return runner_->idle(); });
}

Result<void> ProgramDriver::checkpoint(const InputProgress& input, Save save) {
  if (phase_ == Phase::kOpening) return output_.remember_status(target_.checkpoint(input, save));
  checkpointed_ = true;
  input_ended_ = input.ended;
  if (status()) output_.defer_checkpoint(input);
  if (save == Save::kLast) return finish();
  TRY(save == Save::kNow ? drain() : status());
  return save == Save::kNow || output_.has_due_checkpoint()
             ? output_.remember_status(output_.save(save))
             : Result<void>();
}

void ProgramDriver::discard() {
  target_.discard();
  if (phase_ == Phase::kRunning) stop();
}

Result<void> ProgramDriver::finish() {
  // Only end_run() completes a run of --pipe without --batch.
  if (phase_ == Phase::kRunning && !bypasses_queue()) {
    flowing_ = false;
    queue_.is_ended = true;
    run_until([&] { return queue_.ended() && runner_->idle(); });
  }
  if (phase_ == Phase::kRunning) stop();
  if (std::exchange(phase_, Phase::kSaved) == Phase::kStopped && checkpointed_ && output_.status())
    output_.remember_status(output_.save(Save::kLast, input_ended_));
  if (!output_.remember_status(target_.finish())) output_.uncount_unsaved();
  return with_refusal_hints(status());
}

Result<void> ProgramDriver::with_refusal_hints(Result<void> done) {
  if (done || output_.status() || !target_.refused() || refused()) return done;
  Hints& hints = done.error().hints;
  hints.emplace_back("if the topic should accept this result, change its config and run again");
  if (resume_file() != nullptr && !target_.is_transactional())
    std::ranges::copy(refusal_hints(rules_), std::back_inserter(hints));
  return done;
}

std::optional<RecordOrigin> ProgramDriver::refused() {
  const auto origin = target_.refused();
  // The next attempt may even store the result, with a larger limit or another codec.
  if (origin && origin->source == RecordOrigin::kUntraced) return origin;
  return rules_.options.batch == 1 && output_.traces_input() ? origin : std::nullopt;
}

}  // namespace spool
