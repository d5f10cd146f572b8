#pragma once
/// The partitions that a group's member reads, and where each starts and ends.

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "consume/consume_options.h"
#include "consume/group_seat.h"
#include "consume/lane.h"
#include "consume/offsets_file.h"
#include "group/data_sync.h"
#include "group/offset_store.h"

namespace spool {

/// A lane of a group's member.
struct GroupLane : Lane {
  using Lane::Lane;

  int id = 0;  ///< never used again
  TopicPartition tp;
  Offset printed;     ///< behind the last record that was printed or given to a command
  Offset handled;     ///< everything below is done with, as commands or acknowledgements say
  std::string batch;  ///< with --exec: what the next command gets
  std::int64_t batched = 0;
  Offset batch_first;
  bool start_counts = false;      ///< where it starts is worth a commit by itself
  bool leaving = false;           ///< to be given up once all is committed
  std::optional<RecordTime> cut;  ///< -n: of what was there at the start, only this and newer
};

/// Where offsets are kept: a group or a file. Thread-safe.
class GroupOffsets {
 public:
  /// `seat`: in the group; nullptr without one.
  GroupOffsets(Store& store, const GroupOptions& options, OffsetStore& group, GroupSeat* seat)
      : store_(store), options_(options), group_(group), seat_(seat), sync_(store.env()) {}

  /// Before offsets of a topic are asked for or committed, and again when it was made again.
  [[nodiscard]] Result<void> know(const TopicInfo& topic);
  /// What is committed, of all partitions.
  /// What a transaction commits of `settled` has an end then.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> committed(
      const std::vector<TopicPartition>& settled = {});
  /// Durable on return; before that the records below are. Offsets of topics that were deleted
  /// are left out, and take_gone() tells. Errc::kServed as GroupSeat::commit().
  [[nodiscard]] Result<void> commit(std::map<TopicPartition, Offset> offsets,
                                    const std::map<TopicPartition, PartitionPlace>& places);
  /// As commit(), in one with what the transaction holds; Errc::kServed also where a topic was
  /// deleted.
  [[nodiscard]] Result<void> commit_in(client::Transaction& transaction,
                                       const std::map<TopicPartition, Offset>& offsets,
                                       const std::map<TopicPartition, PartitionPlace>& places);
  /// Topics that commit() found deleted since the last call.
  [[nodiscard]] std::set<std::string> take_gone();
  /// Its deletion is known.
  void forget_gone(const std::string& topic);

 private:
  [[nodiscard]] Result<std::optional<std::string>> try_commit(
      const std::map<TopicPartition, Offset>& offsets,
      const std::map<TopicPartition, PartitionPlace>& places, client::Transaction* transaction);
  [[nodiscard]] Result<void> settle(const std::vector<TopicPartition>& wanted);
  [[nodiscard]] TopicIds ids();

  Store& store_;
  const GroupOptions& options_;
  OffsetStore& group_;
  GroupSeat* const seat_;
  DataSync sync_;
  std::mutex mutex_;  ///< guards all below
  std::set<std::string> gone_;
  TopicIds ids_;
};

/// Start and end of one lane. `committed` is what the group has of it; the options say where to
/// start only the `first_time` that it is read. Says what is gone. Errc::kOutOfRange with --reset
/// error.
[[nodiscard]] Result<void> set_group_span(LaneContext& context, std::optional<Offset> committed,
                                          bool first_time, GroupLane& lane);

/// Where reading of a partition ends: where the options say, and without -f at the last record of
/// now. kNoLimit: nowhere, or at a time that no record has yet.
[[nodiscard]] Result<Offset> end_for(LaneContext& context, const TopicPartition& at,
                                     const PartitionPlace& place);

}  // namespace spool
