#pragma once
/// Saves the output of finished but uncommitted jobs in local files, so that they need not run
/// again after a stop or a rebalance. Such jobs arise with `consume -g -j --exec`, where a job
/// cannot be committed before the earlier jobs of its partition have finished. RunnerSink owns the
/// cache, and ExecRunner uses it.
///
/// The committed offset decides whether a file is valid. Each process adds a random token to the
/// metadata of its commits, and names its files by that token. A partition's next owner trusts only
/// the file whose token is in the commit. A reset or another client's commit drops the token, and
/// so invalidates the file. A different command, --batch or filter also invalidates it.

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <unordered_map>

#include "backend/backend.h"
#include "engine/sources/topics/sink.h"
#include "engine/stages/results/finished_job_file.h"
#include "engine/stages/results/job.h"

namespace spool {

/// When a partition is assigned, the cache takes over the jobs that its previous owner has kept.
/// These are the inherited jobs. The runner calls enter() before a partition's first job, reuse()
/// before it runs a job, and keep() or leave_out() afterwards. Commits drop the jobs that they
/// cover.
///
/// An `id` names an input partition by the ID of its assignment. All methods are for the runner's
/// thread, except for committed(), which the group calls after each commit.
class FinishedJobCache final : private CommitObserver {
 public:
  /// Returns the cache. Returns null if there is no group or no command, or if the backend has no
  /// folder for the files. The cache observes the group's assignments and commits, and must outlive
  /// the last commit.
  [[nodiscard]] static std::unique_ptr<FinishedJobCache> open(SinkContext& context,
                                                              ProgramOutput& output,
                                                              Backend& backend);

  /// Returns whether this run keeps jobs, which needs -j 2 or more. --stream, --offsets-from and a
  /// commit after each job all rule it out. If false, the cache only reports the jobs of earlier
  /// runs that it discards.
  [[nodiscard]] bool keeps() const { return keeps_; }
  /// Returns how many uncommitted jobs are kept for a partition that has been assigned.
  [[nodiscard]] std::int64_t jobs_of(const TopicPartition& at);
  /// Warns if a partition's new owner has not taken over the kept jobs within 5 seconds. That
  /// happens if the new owner is on another machine.
  void poll() { report_handovers(false); }

  /// Commits this process's token for each partition in `ids` that lacks it, so that the next owner
  /// will trust the partition's file. Returns true once that is done. Returns false if it must be
  /// called again later, as during a rebalance.
  [[nodiscard]] Result<bool> enter(const std::set<int>& ids);
  /// Returns whether records that are still to be delivered may belong to an inherited job. The
  /// runner must then take records singly, not in blocks.
  [[nodiscard]] bool expects_records(int id);
  /// Returns whether the partition's next record comes before the end of the last inherited job. An
  /// earlier run has then got past that record, so running it counts as a retry. Use it before the
  /// record is in a job, and precedes_finished() afterwards.
  [[nodiscard]] bool next_precedes_finished(int id);
  /// Returns whether the job begins before the end of the last inherited job, and so is a retry.
  [[nodiscard]] bool precedes_finished(const ExecJob& job);
  /// Returns whether `job` must end before the record at `offset`. A job of --batch must have the
  /// same records as in the earlier run, or its output cannot be reused.
  [[nodiscard]] bool ends_before(const ExecJob& job, Offset offset);

  // The next four concern the records that the job is running now, which may be only a part of a
  // split batch. The job's partition must be owned, and enter() must have succeeded for it.

  /// Returns a finished Process that holds the inherited output, or null if the job must run. If
  /// the job's input has changed, the inherited jobs from there on are discarded with a warning.
  [[nodiscard]] std::unique_ptr<Process> reuse(const ExecJob& job);
  /// Keeps the output of `command`, which has run the job and succeeded. It calls leave_out()
  /// instead if the output exceeds 1 MiB or cannot be written. It also does so if the job shares a
  /// record key with an earlier job that is not kept.
  void keep(ExecJob& job, Process& command);
  /// Remembers that the job is not kept, and so will run again unless it is committed. To preserve
  /// the order for each key, later jobs that share a key with it are not kept either.
  void leave_out(ExecJob& job);
  /// Returns whether the job is kept.
  [[nodiscard]] bool has(const ExecJob& job);

  /// Drops all kept jobs of a partition with a warning, because the target refuses one of its
  /// results.
  void discard(const TopicPartition& at);

 private:
  struct Partition {
    enum class State : std::uint8_t {
      kAssigned,  ///< enter() has yet to commit the token, which leads to one of the others.
      kKeeping,
      kRefused,  ///< The broker did not store the token, so no job is kept.
    };
    FinishedJobFile file;
    State state = State::kAssigned;
    /// This is the file of the previous owner. It stays valid until the first commit of this
    /// process, which deletes it.
    std::string earlier_path = {};
    /// It maps a key's hash to the end offset of its last job that was left out, until that is
    /// committed.
    std::unordered_map<std::size_t, Offset> unkept = {};
    /// Another member should have taken the file over by then.
    std::int64_t take_over_by_ms = INT64_MAX;
    /// Another member has the partition, and poll() has checked its file.
    bool handed_over = false;
  };
  /// Counts the jobs of earlier runs that assigned() has found, for its messages.
  struct Inherited {
    std::int64_t reused = 0;
    std::int64_t changed = 0;  ///< These are discarded because this run has other options.
    /// These are discarded because the group's offset was set from outside.
    std::int64_t moved = 0;
  };

  FinishedJobCache(SinkContext& context, ProgramOutput& output, Fs& fs, std::string folder);
  [[nodiscard]] std::string word() const override;
  [[nodiscard]] Result<void> assigned(const std::vector<ConsumedPartition*>& partitions) override;
  void committed(const PartitionOffsets& offsets) override;
  void finish() override;
  [[nodiscard]] Result<void> inherit(const ConsumedPartition& partition,
                                     const std::vector<std::string>& names, Inherited& tally);
  void report_discarded(std::int64_t jobs, std::string_view why,
                        Level level = Level::kWarning) const;
  void report_handovers(bool ends);

  SinkContext& context_;
  ProgramOutput& output_;
  Fs& fs_;
  const std::string folder_;
  const std::string token_;
  const std::uint64_t recipe_;  ///< This is a hash of the command, --batch and the filters.
  const bool keeps_;
  std::int64_t polled_ms_ = 0;
  Buffer text_;  ///< keep() reads a command's output into it.
  /// It guards `partitions_`, except for each `state`, which committed() never uses.
  std::mutex mutex_;
  std::map<TopicPartition, Partition> partitions_;
};

}  // namespace spool
