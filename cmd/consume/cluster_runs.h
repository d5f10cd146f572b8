#pragma once
/// Records as `consume` prints them, out of batches that are fetched by our own requests: the first
/// one is there before librdkafka has begun, and many take a fraction of its time. Whatever goes
/// wrong is left to librdkafka, which says what it is, or gets over it.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cli/cluster.h"
#include "consume/cluster_lanes.h"
#include "format/output.h"
#include "format/printer.h"
#include "record/compress.h"
#include "remote/raw_topic.h"

namespace spool {

/// For one thread; borrows everything.
class ClusterRuns {
 public:
  ClusterRuns(const ClusterCommon& cluster, const Printer& printer, Output& output)
      : cluster_(cluster), printer_(printer), output_(output) {}

  /// The partitions of a topic that the options choose, each with where it begins and ends.
  [[nodiscard]] Result<std::vector<ClusterLane>> lanes(const std::string& topic,
                                                       const ConsumeOptions& options,
                                                       const Tell& tell);
  /// Of a topic that lanes() has found; unset where the cluster has none.
  [[nodiscard]] std::optional<Uuid> id(const std::string& topic) const { return ids_.at(topic); }

  /// What hears of the records. `each` is unset where values are printed and nothing else, and has
  /// to print the record otherwise; `batch` hears how many a batch had. False from either is the
  /// end.
  struct Heard {
    std::function<bool(const ClusterLane& lane, const BatchHeader& batch, const RecordView& record)>
        each;
    std::function<bool(std::int64_t records)> batch;
    bool few = false;  ///< will do
  };
  /// Prints the lane from its position on, and moves that. Leaves off early where something is
  /// wrong: whoever goes on there finds out. False when the output takes nothing more, or `each`
  /// has said so. Errc::kCorrupt for a batch of which only a part can be read, Errc::kDeleted when
  /// another topic has the name: that librdkafka would not find out.
  [[nodiscard]] Result<bool> print(ClusterLane& lane, const Heard& heard);

 private:
  [[nodiscard]] remote::Client::Options client() const;
  [[nodiscard]] Result<remote::RawTopic*> topic(const std::string& name);
  [[nodiscard]] bool print_batch(ClusterLane& lane, const BatchView& batch, const Heard& heard,
                                 std::int64_t& records, bool& whole);

  const ClusterCommon& cluster_;
  const Printer& printer_;
  Output& output_;
  std::unique_ptr<remote::RawTopic> topic_;  ///< the one asked for last
  std::map<std::string, std::optional<Uuid>> ids_;
  std::int64_t last_batch_ms_ = 0;
  Decompressor decompressor_;
  Buffer scratch_;
};

}  // namespace spool
