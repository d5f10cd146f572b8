#pragma once
/// The jobs of one partition, in offset order, and which of them their keys allow to run. No call
/// costs more for the jobs that are finished, or that wait for a key.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "engine/programs/command.h"
#include "engine/programs/job.h"

namespace spool {

struct QueuedJob : ExecJob {
  enum class Stage : std::uint8_t {
    kNew,      ///< has not run, and may take more records
    kWaiting,  ///< runs again at due_ms
    kRunning,
    kUnparsed,   ///< has succeeded, but its output needs the CSV header of an earlier job
    kSignalled,  ///< is dead-lettered at due_ms, unless spool is signalled too
    kDone,       ///< waits for the earlier jobs of its partition
    kFailed,     ///< ends the consumer
  };
  QueuedJob(const GroupOptions& options, TopicPartition partition, std::int64_t number)
      : ExecJob(options, std::move(partition)), serial(number) {}

  void schedule(Stage next, std::int64_t delay_ms = 0) {
    stage = next;
    due_ms = steady_ms() + delay_ms;
  }
  [[nodiscard]] bool running() const { return stage == Stage::kRunning; }
  /// What the running command reads.
  [[nodiscard]] std::string_view text() const { return headed.empty() ? input() : headed; }

  const std::int64_t serial;
  Stage stage = Stage::kNew;
  std::int64_t due_ms = steady_ms();  ///< while it runs: when it started
  std::unique_ptr<Process> command;   ///< of the latest run
  std::size_t written = 0;
  std::int64_t looked_up = 0;  ///< the records that it had when no kept output was found
  std::string headed;          ///< while it runs with a RunnerOptions::heading: that and input()
  bool has_failed = false;     ///< in any of its runs
  bool fails_alone = false;    ///< it has stopped the consumer at a single bad record
  bool doubtful = false;       ///< it has failed, but its own store may have its records
  std::optional<Failure> failure;    ///< of a range that is set aside
  bool failure_unexplained = false;  ///< it was bisected, and no record has been set aside since

  // The lane's.
  std::size_t counted_bytes = 0;
  std::int64_t counted_records = 0;  ///< in PartitionJobs::finished_records
  std::int64_t blockers = 0;         ///< keys that an earlier job still has
  std::vector<QueuedJob*> followers;
};

class PartitionJobs {
 public:
  std::deque<QueuedJob> jobs;
  /// By serial: those that no key holds up, and that are not finished.
  std::map<std::int64_t, QueuedJob*> open;
  std::size_t retrying = 0;  ///< of those, the ones whose next attempt is not due yet
  std::size_t bytes = 0;
  std::int64_t finished_records = 0;
  std::int64_t last_begun = 0;          ///< a serial
  std::int64_t failed = INT64_MAX;      ///< the serial of the first job that has failed for good
  std::int64_t streak_end = INT64_MAX;  ///< the serial of the job at which --max-failures will stop
  std::optional<std::int64_t> revoked_ms;
  std::int64_t front_ms = steady_ms();  ///< since when the first job has held up the commit
  bool told_of_front = false;

  QueuedJob& add(const GroupOptions& options, const TopicPartition& at, std::int64_t serial) {
    QueuedJob& job = jobs.emplace_back(options, at, serial);
    open.emplace(serial, &job);
    return job;
  }
  /// The last job has got a record with this key.
  void add_key(std::string_view key) {
    QueuedJob& job = jobs.back();
    QueuedJob* const before = std::exchange(last_by_key_[std::hash<std::string_view>()(key)], &job);
    if (before == nullptr || before == &job) return;
    before->followers.push_back(&job);
    ++job.blockers;
    open.erase(job.serial);
  }
  /// `output` is what the job's command holds.
  void recount(QueuedJob& job, std::size_t output = 0) {
    const std::size_t now = kJobOverheadBytes + job.bytes() + output;
    bytes += now - std::exchange(job.counted_bytes, now);
  }
  /// The job will not run again, so its keys are free.
  void finish(QueuedJob& job) {
    if (open.erase(job.serial) == 0) return;
    job.counted_records = job.remaining();
    finished_records += job.counted_records;
    for (const std::size_t key : job.keys())
      if (const auto last = last_by_key_.find(key);
          last != last_by_key_.end() && last->second == &job)
        last_by_key_.erase(last);
    for (QueuedJob* follower : std::exchange(job.followers, {}))
      if (--follower->blockers == 0) open.emplace(follower->serial, follower);
  }
  /// The job is to be set aside. Only neighbours in the input make a streak, because scattered bad
  /// records often fail sooner than the good ones between them succeed.
  void note_failure(const QueuedJob& job, std::int64_t streak) {
    const auto has_failed = [](const QueuedJob& j) { return j.failure && j.is_last(); };
    const auto at = std::ranges::lower_bound(jobs, job.serial, {}, &QueuedJob::serial);
    for (auto next =
             std::find_if_not(std::make_reverse_iterator(at), jobs.rend(), has_failed).base();
         next != jobs.end() && has_failed(*next); ++next)
      if (next->failure->counts && --streak == 0) streak_end = std::min(streak_end, next->serial);
  }
  void drop_front() {
    finish(jobs.front());
    bytes -= jobs.front().counted_bytes;
    finished_records -= jobs.front().counted_records;
    if (jobs.front().serial == streak_end) streak_end = INT64_MAX;
    jobs.pop_front();
    front_ms = steady_ms();
    told_of_front = false;
  }

 private:
  static constexpr std::size_t kJobOverheadBytes = sizeof(QueuedJob) + 256;
  std::unordered_map<std::size_t, QueuedJob*> last_by_key_;  ///< unfinished ones, by hash
};

}  // namespace spool
