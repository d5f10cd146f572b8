#pragma once
/// Several partitions in timestamp order, each of them in offset order.

#include <deque>
#include <functional>
#include <list>
#include <optional>
#include <unordered_map>
#include <vector>

#include "backend/partition_reader.h"

namespace spool {

/// Not thread-safe. Borrows the readers, which need a `start` and an `end`, and keeps only as many
/// of them open as descriptors and memory allow. The others are detached.
class TimeMerge {
 public:
  /// If given, only the records that it accepts decide the order. The others come without waiting.
  using Matches = std::function<bool(const PartitionReader&)>;
  /// Gives the time that orders the reader's record. A record without one comes without waiting.
  using TimeOf = std::function<std::optional<TimestampMs>(const PartitionReader&)>;
  /// Which of two records with the same timestamp comes first.
  enum class Ties : std::uint8_t { kLowerPartition, kFartherFromEnd };
  struct Order {
    Matches matches = {};
    Ties ties = Ties::kLowerPartition;
    TimeOf time_of = {};  ///< If it is set, it replaces the records' timestamps.
  };
  /// With Access::kBacklog, the readers are closed, and begin at their position() instead.
  TimeMerge(const std::vector<PartitionReader*>& readers, Order order,
            Access access = Access::kMerged);

  /// The reader that stands at the next record; null at the end, or if one is awaited().
  [[nodiscard]] Result<PartitionReader*> next();
  /// With Access::kBacklog, the reader whose record has not arrived, or null.
  [[nodiscard]] PartitionReader* awaited() const { return awaited_; }
  /// The reader that has caused the error of next().
  [[nodiscard]] const PartitionReader& failed() const { return *last_read_; }
  /// Closes a reader, with its position() at the first record that next() has not returned. The
  /// merge can only go on without it if a reader was awaited().
  void remove(PartitionReader& reader);
  /// Whether that record is a match.
  [[nodiscard]] bool at_match() const {
    return !order_.matches || heads_.front().record.timestamp != kAtOnce;
  }

 private:
  static constexpr TimestampMs kAtOnce{INT64_MIN};
  struct Open {
    PartitionReader* reader;
    std::size_t bytes;
  };
  struct Head {
    RecordTime record;
    std::int64_t to_end;  ///< in offsets; 0 unless it breaks ties
    PartitionReader* reader;
    /// A total order: a reopened reader must come first again, though topics may tie on the rest.
    bool operator>(const Head& other) const {
      if (record.timestamp != other.record.timestamp)
        return record.timestamp.value() > other.record.timestamp.value();
      if (to_end != other.to_end) return to_end < other.to_end;
      return record != other.record ? record > other.record : reader->at() > other.reader->at();
    }
  };

  [[nodiscard]] Head head_of(PartitionReader& reader) const {
    Head head{reader.time(), 0, &reader};
    if (order_.ties == Ties::kFartherFromEnd)
      head.to_end = reader.fetcher->last_stable - head.record.offset;
    if (order_.time_of) head.record.timestamp = order_.time_of(reader).value_or(kAtOnce);
    if (order_.matches && !order_.matches(reader)) head.record.timestamp = kAtOnce;
    return head;
  }
  [[nodiscard]] Offset start_of(const PartitionReader& reader) const {
    return access_ == Access::kBacklog ? reader.position() : reader.start;
  }
  [[nodiscard]] Result<void> open(PartitionReader& reader, Offset from);
  [[nodiscard]] Result<void> announce();
  [[nodiscard]] Result<void> collect_heads();
  [[nodiscard]] Result<bool> advance(PartitionReader& reader);
  [[nodiscard]] Result<void> advance_first();
  void forget(const PartitionReader* reader);
  void account(PartitionReader& reader);

  enum class State : std::uint8_t {
    kNew,
    kCollecting,  ///< a reader may lack its head, and `heads_` is no heap
    kReady,
    kReturned,  ///< next() has returned the first head
  };
  State state_ = State::kNew;
  std::deque<PartitionReader*> unread_;  ///< have not been asked for a record yet
  PartitionReader* awaited_ = nullptr;
  const PartitionReader* last_read_ = nullptr;
  const Access access_;
  const Order order_;
  const std::size_t open_max_;
  const std::size_t open_bytes_max_;
  const std::size_t detached_bytes_;  ///< for each reader
  std::vector<Head> heads_;           ///< a heap
  std::list<Open> open_;              ///< in the order in which they have read their batches
  std::unordered_map<const PartitionReader*, std::list<Open>::iterator> places_;
  std::size_t open_bytes_ = 0;
};

}  // namespace spool
