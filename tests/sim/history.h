#pragma once
/// The oracle: what each leader appended, and what is committed. It requires that
///
///  - an epoch has one leader, and a committed offset keeps its record for ever;
///  - the newest leader, once it serves consumers, has all committed records;
///  - an acknowledged record is committed, and a retried one only once;
///  - a replica lacks only records that were trimmed or may be compacted away, and none of its
///    records outlives its tombstone;
///  - a read_committed consumer gets the records of exactly the committed transactions.

#include <map>
#include <memory>
#include <vector>

#include "broker/partition/partition.h"
#include "world.h"

namespace spool::sim {

using cluster::NodeId;

enum class Outcome : std::uint8_t { kOpen, kCommit, kAbort };

struct Record {
  enum class Kind : std::uint8_t { kValue, kTombstone, kMarker };
  Kind kind = Kind::kValue;
  std::int64_t id = 0;  ///< unique, and the text of the value
  std::int64_t key = -1;
  const Outcome* transaction = nullptr;

  [[nodiscard]] Outcome outcome() const { return transaction ? *transaction : Outcome::kCommit; }
};

class History {
 public:
  History(World& world, bool compacted) : world_(world), compacted_(compacted) {}

  void elected(NodeId leader, const cluster::LogTold& log);
  void appended(Epoch epoch, Offset base, const std::vector<Record>& records);
  void acknowledged(Offset base, const std::vector<Record>& records);
  void commit_below(Epoch epoch, Offset high_watermark);
  void allow_trim(Offset start) { trimmed_ = std::max(trimmed_, start); }
  [[nodiscard]] Offset committed_end() const { return Offset(std::ssize(committed_)); }
  [[nodiscard]] Offset trimmed() const { return trimmed_; }

  /// Commits what a leader's high watermark has passed, and checks the replica's offsets.
  void observe(NodeId node, broker::Partition& replica);
  /// Reads the whole replica as a consumer does. Reports damage to it, and returns that error.
  [[nodiscard]] Result<void> verify(NodeId node, broker::Partition& replica, bool read_committed);

 private:
  struct Leadership {
    NodeId leader = 0;
    std::vector<Record> log;
    std::size_t compared = 0;  ///< with committed_
  };
  void commit(const Record& record);
  void verify_record(NodeId node, const BatchHeader& batch, const RecordView& found);
  void verify_gaps(NodeId node, Offset start, const std::vector<bool>& present);

  World& world_;
  const bool compacted_;
  std::map<Epoch, Leadership> epochs_;
  std::vector<Record> committed_;
  std::map<std::int64_t, Offset> offsets_;  ///< of committed records, by ID
  Offset trimmed_{0};
};

}  // namespace spool::sim
