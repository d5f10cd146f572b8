#pragma once
/// Keeps the results of the jobs that `consume -g -j` has finished, until they are committed, so
/// that a later run need not repeat those that follow an unfinished one.
///
/// The committed offset remains the only truth. Each process adds a random token to its commits,
/// and names its files by that. A reset or any other client's commit drops the token, and so the
/// files.

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <unordered_map>

#include "backend/backend.h"
#include "engine/consume/sink.h"
#include "engine/programs/job.h"
#include "engine/programs/kept/finished_job_file.h"

namespace spool {

/// For the runner's thread, except for committed().
class FinishedJobCache final : private CommitObserver {
 public:
  /// Null if no command runs for a group, or there is no folder for its jobs. Must outlive the last
  /// commit.
  [[nodiscard]] static std::unique_ptr<FinishedJobCache> open(SinkContext& context,
                                                              ProgramOutput& output,
                                                              Backend& backend);

  /// If not, it only reports the jobs of earlier runs that this one discards.
  [[nodiscard]] bool keeps() const { return keeps_; }
  [[nodiscard]] std::int64_t jobs_of(const TopicPartition& at);
  /// Warns of jobs that the next owner of their partition has not taken over.
  void poll() { report_handovers(false); }

  /// Commits the token for these assignments, before their first jobs. False: not now.
  [[nodiscard]] Result<bool> enter(const std::set<int>& ids);
  /// Whether records that are still to be delivered may belong to a job of an earlier run.
  [[nodiscard]] bool expects_records(int id);
  /// Whether the assignment's next record comes before a job that an earlier run has finished.
  [[nodiscard]] bool next_precedes_finished(int id);
  /// Whether the job comes before one that an earlier run has finished.
  [[nodiscard]] bool precedes_finished(const ExecJob& job);
  /// Whether the record at `offset` must not join this job, so that batches end where they did.
  [[nodiscard]] bool ends_before(const ExecJob& job, Offset offset);

  // These are about the current range of a job, whose assignment is owned and entered.
  /// A finished process with the kept output, or null.
  [[nodiscard]] std::unique_ptr<Process> reuse(const ExecJob& job);
  /// Keeps the output of a command that has succeeded, if that is safe.
  void keep(ExecJob& job, Process& command);
  /// It will run again unless it is committed, so the later jobs of its keys must run again too.
  void leave_out(ExecJob& job);
  [[nodiscard]] bool has(const ExecJob& job);

  /// For a partition with a result that cannot be stored.
  void discard(const TopicPartition& at);

 private:
  struct Partition {
    enum class State : std::uint8_t {
      kAssigned,  ///< then one of the others
      kKeeping,
      kRefused,  ///< the group's offset does not have the token
    };
    FinishedJobFile file;
    State state = State::kAssigned;
    std::string earlier_path = {};  ///< of the old token, which counts until the first commit
    /// By the hash of a key: the end of its last job that was left out.
    std::unordered_map<std::size_t, Offset> unkept = {};
    std::int64_t take_over_by_ms = INT64_MAX;  ///< once another member has the partition
    bool handed_over = false;
  };
  /// What an assignment has found of earlier runs, in jobs.
  struct Inherited {
    std::int64_t reused = 0;
    std::int64_t changed = 0;  ///< discarded, because this run has other options
    std::int64_t moved = 0;    ///< discarded with the group's offset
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
  const std::uint64_t recipe_;
  const bool keeps_;
  std::int64_t polled_ms_ = 0;
  Buffer text_;
  std::mutex mutex_;  ///< guards what committed() uses of the next, which is all but each `state`
  std::map<TopicPartition, Partition> partitions_;
};

}  // namespace spool
