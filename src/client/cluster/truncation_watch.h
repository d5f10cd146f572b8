#pragma once
/// Notices an unclean leader election for a reader that sees no leader epochs, as with librdkafka
/// before 2.1. It samples each leader's epoch and high watermark, and after an election asks where
/// the old epoch ends. What was read since the last sample may have come from either leader, so it
/// is compared with the new leader's log.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "client/cluster/offset_finder.h"
#include "record/record.h"

namespace spool::remote {

/// The records of one partition that were read since the last sample, and lie beyond it.
class UnsampledRecords {
 public:
  /// It replaces what was noted from its offset on.
  void note(const RecordView& record);

 private:
  friend class TruncationWatch;
  struct Seen {
    Offset offset;
    std::uint64_t checksum = 0;
  };
  std::vector<Seen> seen_;
  Offset from_{0};
  bool overflowed_ = false;  ///< the oldest are gone
};

/// For one thread.
class TruncationWatch {
 public:
  explicit TruncationWatch(ClientOptions options);

  [[nodiscard]] bool due() const { return session_ != nullptr && steady_ms() >= next_ms_; }
  /// A reader has begun, whose first sample must precede its first record.
  void make_due() { next_ms_ = 0; }

  struct Reader {
    Offset position;
    UnsampledRecords* records = nullptr;
  };
  using Readers = std::map<TopicPartition, Reader>;
  /// Returns the errors of the readers that have read lost records. While the cluster does not
  /// answer, nothing is new.
  [[nodiscard]] std::map<TopicPartition, Error> check(const Readers& readers);

 private:
  struct Sample {
    Epoch leader;
    Offset high_watermark;
  };
  [[nodiscard]] Result<void> sample(const Readers& readers, std::map<TopicPartition, Error>& lost);
  enum class Outcome : std::uint8_t { kIntact, kLost, kUnknown };
  [[nodiscard]] Result<Outcome> compare(const TopicPartition& at, const UnsampledRecords& records,
                                        Offset from);

  Reporter reporter_;
  std::shared_ptr<Session> session_;  ///< its own, which does not wait for a leader
  std::map<TopicPartition, Sample> samples_;
  std::int64_t next_ms_ = 0;
};

}  // namespace spool::remote
