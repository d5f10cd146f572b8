#pragma once
/// One partition that consume reads: from where to where, and its records one by one.

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "cli/context.h"
#include "consume/consume_options.h"
#include "log/lookup.h"
#include "log/record_stream.h"
#include "store/store.h"

namespace spool {

/// What all lanes of a command share.
struct LaneContext {
  const LogEnv& env;
  const ConsumeOptions& options;
  Executor* reader;  ///< reads ahead; must outlive the lanes
  /// Says a sentence to the user unless that is unwanted.
  std::function<void(const std::string&)> tell;
  std::int64_t damages = 0;  ///< that were passed over
  /// Ends transactions whose producers are gone, see client/txn_files.h; gives how many. May be
  /// empty: they are waited for.
  std::function<Result<int>()> end_abandoned = {};
  std::int64_t looked_at_ms = -1;  ///< when it was asked last

  /// A transaction without an end is in the way: whether one was ended just now.
  [[nodiscard]] bool make_way();
  /// As last_stable_offset(), with nothing in the way that need not be.
  [[nodiscard]] Result<Offset> stable_end(const PartitionPlace& place, const PartitionView& view);

  /// Read-ahead is shared between so many lanes that are open at a time.
  [[nodiscard]] RecordStream::Options stream_options(std::size_t lanes) const;
};

inline constexpr Offset kNoLimit{std::numeric_limits<std::int64_t>::max()};

/// That a partition is read from `first` on, and not from `start`, which is gone.
[[nodiscard]] std::string gone_notice(const std::string& partition, Offset start, Offset first);

/// For LaneContext::end_abandoned, of the directory that the options name. 0 where we may only read
/// it.
[[nodiscard]] Result<int> end_abandoned(const Common& common);

/// The partitions of a topic that the options choose. Errc::kNotFound for one that it lacks.
[[nodiscard]] Result<std::vector<PartitionId>> choose_partitions(const TopicInfo& topic,
                                                                 const ConsumeOptions& options);

/// In the directory of a cluster's node: tells that records of these partitions may be elsewhere.
void note_elsewhere(Store& store, const TopicInfo& topic,
                    const std::vector<PartitionId>& partitions);

/// Not thread-safe; stays where it is, since its stream borrows the place.
struct Lane {
  Lane(std::string topic_name, PartitionPlace where)
      : topic(std::move(topic_name)), place(std::move(where)) {}
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  const std::string topic;
  const PartitionPlace place;
  PartitionView view;
  Offset start;
  Offset end = kNoLimit;    ///< exclusive; of the data as it was at the start, unless followed
  Offset until = kNoLimit;  ///< exclusive; asked for
  std::optional<TimestampMs> until_time;  ///< the first record at or after it ends the lane
  std::optional<RecordStream> stream;
  Offset stable;  ///< last stable offset, as far as known
  bool dirty = true;
  bool watched = false;
  bool absent = false;  ///< it has no folder yet, and the directory is watched: that will tell
  bool finished = false;
  bool told_open = false;
  bool held_up = false;         ///< by a transaction that has no end yet
  bool ends_at_damage = false;  ///< as in the view, where that was not the end asked for
  bool told_end = false;        ///< that it does

  /// How often to look whether its producer is gone.
  static constexpr int kHeldUpMs = 500;

  /// Looks at the partition and says where to start and to end. `late`: it appeared while the topic
  /// was followed, and is read from its start.
  [[nodiscard]] Result<void> look(LaneContext& context, bool late);
  /// Begins to read at the start.
  void begin(const LaneContext& context, std::size_t lanes);
  /// Goes on at `from`, which reading had come to.
  void open(const LaneContext& context, Offset from, std::size_t lanes);
  /// Goes to the next record below the limit; false when there is none for now. Damage is said, and
  /// passed over where that was asked for.
  [[nodiscard]] Result<bool> advance(LaneContext& context);

  /// All below the limit is read: the lane is finished. Where only damage makes it the end of the
  /// log, that is said.
  void finish(LaneContext& context);

  [[nodiscard]] Offset limit() const { return std::min(end, until); }
  [[nodiscard]] RecordTime at() const {
    return {stream->record().timestamp, place.partition, stream->record().offset};
  }

 private:
  [[nodiscard]] Result<Offset> resolve(const LogEnv& env, const Bound& bound, Offset at_end) const;
};

}  // namespace spool
