#pragma once
/// Makes the assigned partitions start at a store's positions, and refuses a start that would skip
/// or double records.
///
/// Each commit to the group is marked with the target. A marked offset only follows the store's
/// position, and may lag after a kill. An offset without a mark is a reset. It is first saved in
/// the store, and then marked, and only then is a record written. So no kill can repeat a reset.

#include <map>
#include <mutex>
#include <set>

#include "backend/backend.h"
#include "engine/sinks/stores/record_store.h"
#include "engine/sinks/stores/store_retry.h"

namespace spool {

/// Returns StorePosition::witness for a record with that source_checksum().
[[nodiscard]] std::string witness_text(Offset offset, std::uint64_t checksum);

/// The loop's thread uses it, and the committing thread calls word() and committed().
class StoreStarts final : CommitObserver {
 public:
  /// Borrows all arguments, and hooks into the subscription of `sink`.
  StoreStarts(SinkContext& sink, Backend& backend, RecordStore& store, StoreRetry& retry);

  /// Returns the position that an owned partition had when it was started.
  [[nodiscard]] const StorePosition& started(const TopicPartition& at) const {
    return started_.at(at);
  }
  /// Returns this job's positions as they are now.
  [[nodiscard]] Result<std::map<TopicPartition, StorePosition>> read_own();

  /// Returns whether an owned partition has no marked commit yet.
  [[nodiscard]] bool awaits_mark() const;
  /// Returns whether records may be written. Fails if the broker has dropped a mark.
  [[nodiscard]] Result<bool> has_marks();

 private:
  /// How one partition is about to start.
  struct Plan {
    ConsumedPartition* partition = nullptr;
    std::string topic_id;
    const StorePosition* saved = nullptr;
    Offset of_group;
    bool has_offset = false;  ///< The group has committed an offset.
    bool is_marked = false;
    bool is_of_other_log = false;  ///< `saved` does not fit the partition's records.

    /// Returns whether it starts at `saved`, and not by a reset or as a new job.
    [[nodiscard]] bool resumes() const { return saved != nullptr && (!has_offset || is_marked); }
  };

  [[nodiscard]] std::string word() const override;
  [[nodiscard]] Result<void> assigned(const std::vector<ConsumedPartition*>& partitions) override;
  void committed(const PartitionOffsets& offsets) override;
  void finish() override {}

  [[nodiscard]] Result<std::optional<PartitionOffsets>> offsets_at_assignment();
  /// Returns the metadata of the group's commit. It is known only from assigned() on.
  [[nodiscard]] std::string metadata_of(const ConsumedPartition& p) const;
  [[nodiscard]] Result<void> take_over_original();
  [[nodiscard]] Result<void> check_emptied();
  [[nodiscard]] Hints repeat_hints(const std::vector<Plan>& plans, const std::string& job,
                                   const std::string& way_on) const;
  [[nodiscard]] std::string set_aside_hint() const;
  [[nodiscard]] Result<Plan> plan(ConsumedPartition& p, const TopicInfo& topic);
  [[nodiscard]] Result<void> check_repeats(const std::vector<Plan>& plans,
                                           const std::vector<TopicInfo>& topics);
  [[nodiscard]] Result<std::optional<PositionMove>> move_of(const Plan& plan);
  [[nodiscard]] std::string reset_command(std::string_view topic, std::string_view how) const;
  [[nodiscard]] std::string reset_command(const TopicPartition& at, Offset to) const;
  [[nodiscard]] std::string reset_to_saved(std::string_view topic) const;

  SinkContext& sink_;
  const std::string& group_;
  Backend& backend_;
  RecordStore& store_;
  StoreRetry& retry_;
  // These were found at the last assignment.
  std::map<TopicPartition, StorePosition> saved_;
  std::set<std::string> other_jobs_;  ///< These groups also have positions in the target.
  std::set<TopicPartition> without_offset_;

  std::map<TopicPartition, StorePosition> started_;
  std::set<TopicPartition> unverified_;  ///< Their first marks have not been read back yet.
  bool has_reported_start_ = false;
  std::string mark_;  ///< This is the value of kStoreWord.

  mutable std::mutex mutex_;  ///< It guards the next two.
  std::string word_;
  std::set<TopicPartition> unmarked_;
};

}  // namespace spool
