#pragma once
/// A topic of a directory or of the cluster, as the faults and the oracle see it.

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "record/batch.h"
#include "world.h"

namespace spool::sim {

struct Record {
  std::string key;  ///< empty for null
  std::string value;
  Offset offset = {};
};

class Topic {
 public:
  virtual ~Topic() = default;
  /// Durably appends a sealed batch or a marker of another writer.
  virtual void append(int partition, std::string batch) = 0;
  /// Moves the log start to a random stable offset.
  virtual void trim(int partition) = 0;
  virtual void compact(int partition) = 0;
  /// Loses a random tail, but never only the marker of a transaction. False if nothing was lost.
  virtual bool truncate(int partition) = 0;
  /// All committed records, including those that were trimmed or compacted away.
  [[nodiscard]] virtual std::vector<Record> history(int partition) = 0;
  /// The committed records that are still there.
  [[nodiscard]] virtual std::vector<Record> readable(int partition) = 0;
  [[nodiscard]] virtual int size() const = 0;
  virtual void add_partition() = 0;
};

/// With a producer id, the batch belongs to its transaction. Timestamps are `spacing_ms` apart.
[[nodiscard]] std::string make_batch(std::span<const Record> records, TimestampMs first,
                                     std::int64_t spacing_ms, std::int64_t producer_id = -1);
[[nodiscard]] std::string make_marker(std::int64_t producer_id, std::int16_t epoch, bool commit,
                                      TimestampMs now);
[[nodiscard]] BatchView view_of(const std::string& batch);
[[nodiscard]] MutableBytes bytes_of(std::string& batch);
void each_record(const std::string& batch, const std::function<void(const RecordView&)>& call);
/// What a consumer of committed records gets of a log once its open transactions are aborted.
[[nodiscard]] std::vector<Record> committed_records(std::span<const std::string> batches);
/// The index of a random batch before which every transaction that has ended is complete.
[[nodiscard]] std::size_t pick_cut(World& world, std::span<const std::string> batches);

}  // namespace spool::sim
