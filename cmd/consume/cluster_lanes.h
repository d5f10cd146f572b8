#pragma once
/// The partitions of a cluster that consume reads: from where to where, and several of them in the
/// order of time.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "consume/consume_options.h"
#include "consume/lane.h"
#include "format/record_context.h"
#include "group/offset_store.h"
#include "log/nth_newest.h"
#include "remote/offset_finder.h"
#include "remote/reader.h"
#include "remote/topic_watch.h"

namespace spool {

/// How long a cluster has had less of a partition than before: a leader that has just become one
/// may not know yet how far its log goes.
class ShortLog {
 public:
  void begin() {
    if (since_ms_ < 0) since_ms_ = steady_ms();
  }
  void end() { since_ms_ = -1; }
  /// Errc::kOutOfRange when it does not pass.
  [[nodiscard]] Result<void> check(const TopicPartition& at, Offset position) const;

 private:
  std::int64_t since_ms_ = -1;
};

struct ClusterLane {
  TopicPartition at;
  Offset first;    ///< log start
  Offset log_end;  ///< last stable offset, with --isolation-level read_committed
  Offset high;     ///< where the log ends, whatever transactions are open
  Offset start;
  Offset end = kNoLimit;    ///< exclusive; of the data as it was at the start, unless followed
  Offset until = kNoLimit;  ///< exclusive; asked for
  std::optional<TimestampMs> until_time;  ///< the first record at or after it ends the lane
  Offset position;                        ///< behind the last record that came
  ShortLog short_log;
  bool finished = false;

  [[nodiscard]] Offset limit() const { return std::min(end, until); }
  [[nodiscard]] std::string name() const {
    return at.topic + "-" + std::to_string(at.partition.value());
  }
};

using Tell = std::function<void(const std::string&)>;

/// The partitions of a topic that the options choose. Errc::kNotFound for a topic that is not
/// there, Errc::kDeleted for a partition.
[[nodiscard]] Result<std::vector<TopicPartition>> choose_cluster_partitions(
    remote::Client& client, const std::string& topic, const ConsumeOptions& options);

/// The same options, but "the end" is where the logs ended at `then`: for partitions that nobody
/// could ask at that time.
[[nodiscard]] ConsumeOptions as_of(ConsumeOptions options, TimestampMs then);

/// Moves those that have no leader now from `partitions` to `away`, also where nobody knows their
/// topic, or can be asked.
[[nodiscard]] Result<void> set_aside(remote::Client& client,
                                     std::vector<TopicPartition>& partitions,
                                     std::vector<TopicPartition>& away);

/// Gives the offsets of times, of all that is asked for; as remote::OffsetFinder::list().
using OffsetsOf = std::function<Result<std::map<TopicPartition, Offset>>(
    const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted)>;

/// Asks where the lanes begin and end, and sets where to start and to stop by the options.
/// `log_ends`, where they are known, count whatever transactions are open. `late`: the lanes
/// appeared while the topic was followed, and are read from their start. Says what is gone.
[[nodiscard]] Result<void> find_spans(const OffsetsOf& offsets_of,
                                      const remote::OffsetsFound& log_ends,
                                      const ConsumeOptions& options,
                                      const std::vector<ClusterLane*>& lanes, bool late,
                                      const Tell& tell);
/// The same, and says which transactions are open.
[[nodiscard]] Result<void> find_spans(remote::OffsetFinder& finder, const ConsumeOptions& options,
                                      const std::vector<ClusterLane*>& lanes, bool late,
                                      const Tell& tell);

/// Says where an open transaction hides records that are asked for. `log_ends` were asked for
/// before the lanes were looked at: so nothing that just came is taken for a part of one.
void tell_open(const remote::OffsetsFound& log_ends, const ConsumeOptions& options,
               const std::vector<ClusterLane*>& lanes, const Tell& tell);

/// Where to go on in a partition that has nothing at `position`: behind what was deleted, which is
/// told, or there again. Errc::kOutOfRange when that has not helped for long.
[[nodiscard]] Result<Offset> pass_deleted(remote::Client& client, const TopicPartition& at,
                                          Offset position, ShortLog& short_log);

/// What there is to print of a record, or a message, but for its number. Borrows all of them.
[[nodiscard]] RecordContext cluster_context(const ClusterLane& lane, const RecordView& record,
                                            bool append_time);
[[nodiscard]] RecordContext message_context(const ClusterLane& lane, remote::MessageView& view,
                                            const rd_kafka_message_t& message);

/// The records of one partition, one by one. Stops reading it at its end. Errc::kDeleted when a
/// topic of the watch was.
class ClusterStream {
 public:
  ClusterStream(remote::Reader& reader, remote::TopicWatch& watch, TopicPartition at, Offset from,
                Offset until)
      : reader_(reader), watch_(watch), at_(std::move(at)), position_(from), until_(until) {}
  ~ClusterStream() { close(); }
  ClusterStream(const ClusterStream&) = delete;
  ClusterStream& operator=(const ClusterStream&) = delete;

  /// The next record below the end; null behind the last one. Says what was deleted meanwhile.
  [[nodiscard]] Result<remote::Reader::Message> next();

 private:
  void close();

  remote::Reader& reader_;
  remote::TopicWatch& watch_;
  const TopicPartition at_;
  Offset position_;
  const Offset until_;
  ShortLog short_log_;
  bool open_ = false;
};

/// Several partitions in the order of time, and of offsets within each.
class ClusterMerge {
 public:
  /// Of each lane what is from its `start` to where its log ended, or to its `until`; only records
  /// at or after `cut`, where it is set.
  ClusterMerge(remote::Reader& reader, remote::TopicWatch& watch,
               const std::vector<ClusterLane*>& lanes, std::optional<RecordTime> cut);
  struct Next {
    ClusterLane* lane = nullptr;  ///< null at the end
    const rd_kafka_message_t* message = nullptr;
  };
  /// Valid until the next call.
  [[nodiscard]] Result<Next> next();

 private:
  struct Head {
    ClusterLane* lane = nullptr;
    std::unique_ptr<ClusterStream> stream;
    remote::Reader::Message message;
    RecordTime time;
  };
  [[nodiscard]] Result<void> advance(Head& head);

  remote::Reader& reader_;
  const std::optional<RecordTime> cut_;
  std::vector<Head> heads_;
  bool started_ = false;
  std::size_t current_ = SIZE_MAX;
};

/// Which records are the newest `count` of these lanes, of which those at the end of each partition
/// are looked at: sets `start` of each lane. The first of all; unset: all records are.
[[nodiscard]] Result<std::optional<RecordTime>> find_newest_on_cluster(
    remote::Reader& reader, remote::TopicWatch& watch, const std::vector<ClusterLane*>& lanes,
    std::int64_t count);

}  // namespace spool
