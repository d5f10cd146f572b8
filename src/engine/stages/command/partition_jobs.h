#pragma once
/// The job queue of one partition, for --exec without --stream and for --pipe with --batch. A job
/// is a record or a batch for which the user's command is run. With -j, jobs run in parallel, but a
/// job waits for earlier ones that share a key with it, and all are committed in offset order.
///
/// This file only tracks the jobs' state, and its calls do not slow down as finished or blocked
/// jobs pile up. ExecRunner runs the commands, and sets most of the public fields, all on one
/// thread. Times are on the steady clock.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "engine/child_processes/command.h"
#include "engine/stages/results/job.h"

namespace spool {

/// Holds a job and its progress. A failed batch may be split into ranges of records, which run one
/// after another. `stage` describes the current range.
struct QueuedJob : ExecJob {
  enum class Stage : std::uint8_t {
    kNew,      ///< It has not run, and may get more records.
    kWaiting,  ///< It runs again at `due_ms`, for a retry or for its next range.
    kRunning,
    kUnparsed,  ///< It has succeeded, but its output needs the CSV header of an earlier job.
    /// SIGINT, SIGTERM or SIGHUP ended the command, perhaps because spool is being shut down. If
    /// spool has got no signal by `due_ms`, the job becomes kDone and is dead-lettered.
    kSignalled,
    kDone,    ///< It has succeeded or has a `failure`, and waits for the earlier jobs.
    kFailed,  ///< It has failed for good, which ends the spool command.
  };
  QueuedJob(const JobOptions& options, TopicPartition partition, std::int64_t number)
      : ExecJob(options, std::move(partition)), serial(number) {}

  /// Enters the stage `next`, and sets `due_ms` to that delay from now.
  void schedule(Stage next, std::int64_t delay_ms = 0) {
    stage = next;
    due_ms = steady_ms() + delay_ms;
  }
  [[nodiscard]] bool running() const { return stage == Stage::kRunning; }
  /// Returns whether the command has asked to try later, which it may do for ever.
  [[nodiscard]] bool is_postponed() { return stage == Stage::kWaiting && attempts().waits > 0; }
  /// Returns the job's place among the runnable jobs. Older jobs run first, but a postponed job
  /// queues again each time, or enough of them would keep all later jobs from running.
  [[nodiscard]] std::pair<std::int64_t, std::int64_t> turn() {
    return {is_postponed() ? due_ms : created_ms, serial};
  }
  /// Returns what the running command reads on its standard input.
  [[nodiscard]] std::string_view text() const { return csv_input.empty() ? input() : csv_input; }

  const std::int64_t serial;  ///< Jobs are numbered as they are created, across all partitions.
  const std::int64_t created_ms = steady_ms();
  Stage stage = Stage::kNew;
  /// This is when a delay ends. In kNew it is when the job was created, and in kRunning when the
  /// run began.
  std::int64_t due_ms = created_ms;
  std::unique_ptr<Process> command;  ///< This is the process of the latest run, with its output.
  std::size_t bytes_written = 0;     ///< The command has been given so much of text().
  /// The job's number of records when it was last looked up among the kept jobs of an earlier run.
  /// It is looked up again only after it has grown.
  std::int64_t cache_lookup_count = 0;
  std::string csv_input;  ///< During a run with --csv, it holds the header line and input().
  /// Set at the job's first failure, so that the CircuitBreaker counts the job only once.
  bool has_ever_failed = false;
  bool fails_alone = false;  ///< The range is a single bad record that has stopped the runner.
  /// The command has failed, but may have stored its records anyway. --offsets-from must be asked
  /// before the job is retried or dead-lettered.
  bool outcome_unknown = false;
  /// If set, the current range is to be dead-lettered for this reason.
  std::optional<Failure> failure;
  /// The batch of --pipe failed and was halved, but no record has been dead-lettered since. If all
  /// parts succeed, the runner warns that the failure has vanished.
  bool failure_unexplained = false;

  // Only PartitionJobs changes these.
  std::size_t counted_bytes = 0;         ///< This is its share of PartitionJobs::bytes.
  std::int64_t counted_records = 0;      ///< This is its share of PartitionJobs::finished_records.
  std::int64_t blocking_keys = 0;        ///< Earlier jobs still hold so many of its keys.
  std::vector<QueuedJob*> blocked_jobs;  ///< These later jobs wait for it, once for each key.
};

/// Call add() for a new job, and add_key() for each of its records. Call finish() when the job will
/// not run again, and drop_front() to remove the oldest job. A job's address never changes. Of the
/// unfinished jobs with the same key, only the earliest can be in `unblocked`.
class PartitionJobs {
 public:
  std::deque<QueuedJob> jobs;  ///< It holds all jobs in offset order, including finished ones.
  /// These are the unfinished jobs that wait for no key, by serial. Only they may run.
  std::map<std::int64_t, QueuedJob*> unblocked;
  std::size_t retrying = 0;  ///< So many unblocked jobs wait out a retry delay, or are postponed.
  std::size_t bytes = 0;     ///< This is the estimated memory of `jobs`, which limits read-ahead.
  std::int64_t finished_records = 0;  ///< The finished jobs in `jobs` have so many records.
  std::int64_t last_started = 0;      ///< This is the highest serial that has been started.
  /// Jobs with this serial or a higher one do not start. It is the serial of the first job that has
  /// failed for good, or 0 to stop all jobs.
  std::int64_t stop_serial = INT64_MAX;
  /// --max-failures will stop at the job with this serial, so no later job starts.
  std::int64_t streak_end = INT64_MAX;
  std::optional<std::int64_t> revoked_ms;  ///< When a rebalance began to revoke the partition.
  std::int64_t front_ms = steady_ms();     ///< When the job at the front of `jobs` got there.
  bool reported_slow_front = false;  ///< The user has heard that the first job holds up the commit.

  /// Appends an empty job. Serials must ascend.
  QueuedJob& add(const JobOptions& options, const TopicPartition& at, std::int64_t serial) {
    QueuedJob& job = jobs.emplace_back(options, at, serial);
    unblocked.emplace(serial, &job);
    return job;
  }
  /// Gives the key of a new record to the last job, and blocks that job if an unfinished earlier
  /// one has the key. Keys are compared by their hashes.
  void add_key(std::string_view key) {
    QueuedJob& job = jobs.back();
    QueuedJob* const before = std::exchange(last_by_key_[std::hash<std::string_view>()(key)], &job);
    if (before == nullptr || before == &job) return;
    before->blocked_jobs.push_back(&job);
    ++job.blocking_keys;
    unblocked.erase(job.serial);
  }
  /// Updates `bytes` after the job's size has changed. `output` is the memory of its command's
  /// output.
  void recount(QueuedJob& job, std::size_t output = 0) {
    const std::size_t now = kJobOverheadBytes + job.bytes() + output;
    bytes += now - std::exchange(job.counted_bytes, now);
  }
  /// Frees the keys of a job that will not run again, which may unblock later jobs. The job leaves
  /// `unblocked`, but stays in `jobs`. For a job that is not in `unblocked`, it does nothing.
  void finish(QueuedJob& job) {
    if (unblocked.erase(job.serial) == 0) return;
    job.counted_records = job.remaining();
    finished_records += job.counted_records;
    for (const std::size_t key : job.keys())
      if (const auto last = last_by_key_.find(key);
          last != last_by_key_.end() && last->second == &job)
        last_by_key_.erase(last);
    for (QueuedJob* follower : std::exchange(job.blocked_jobs, {}))
      if (--follower->blocking_keys == 0) unblocked.emplace(follower->serial, follower);
  }
  /// Applies --max-failures, whose value is `limit`. Call it once the job has a `failure`. If
  /// `limit` consecutive jobs have now failed, it sets `streak_end` to the last of them.
  ///
  /// Consecutive means in input order, not in time: scattered bad records often fail before the
  /// good ones between them succeed. A failure that is not the program's (Failure::counts is false)
  /// neither adds to the streak nor ends it.
  void on_dead_letter(const QueuedJob& job, std::int64_t limit) {
    const auto has_failed = [](const QueuedJob& j) { return j.failure && j.is_last(); };
    const auto at = std::ranges::lower_bound(jobs, job.serial, {}, &QueuedJob::serial);
    for (auto next =
             std::find_if_not(std::make_reverse_iterator(at), jobs.rend(), has_failed).base();
         next != jobs.end() && has_failed(*next); ++next)
      if (next->failure->counts && --limit == 0) streak_end = std::min(streak_end, next->serial);
  }
  /// Finishes the first job, if that is still needed, and destroys it.
  void drop_front() {
    finish(jobs.front());
    bytes -= jobs.front().counted_bytes;
    finished_records -= jobs.front().counted_records;
    if (jobs.front().serial == streak_end) streak_end = INT64_MAX;
    jobs.pop_front();
    front_ms = steady_ms();
    reported_slow_front = false;
  }

 private:
  static constexpr std::size_t kJobOverheadBytes = sizeof(QueuedJob) + 256;
  /// It maps the hash of each key to the last unfinished job that has the key.
  std::unordered_map<std::size_t, QueuedJob*> last_by_key_;
};

}  // namespace spool
