#pragma once
/// Notices an unclean leader election for a reader that sees no leader epochs, as with librdkafka
/// before 2.1. It samples each leader's epoch and high watermark, and after an election asks where
/// the old epoch ends. It can miss a loss of only the records that came after the last sample.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "client/cluster/offset_finder.h"

namespace spool::remote {

/// For one thread.
class TruncationWatch {
 public:
  explicit TruncationWatch(ClientOptions options);

  [[nodiscard]] bool due() const { return session_ != nullptr && steady_ms() >= next_ms_; }
  /// Takes the readers' positions, and returns the errors of those that have read lost records.
  /// While the cluster does not answer, nothing is new.
  [[nodiscard]] std::map<TopicPartition, Error> check(const OffsetsFound& positions);

 private:
  struct Sample {
    Epoch leader;
    Offset high_watermark;
  };
  [[nodiscard]] Result<void> sample(const OffsetsFound& positions,
                                    std::map<TopicPartition, Error>& lost);

  std::shared_ptr<Session> session_;  ///< its own, which does not wait for a leader
  std::map<TopicPartition, Sample> samples_;
  std::int64_t next_ms_ = 0;
};

}  // namespace spool::remote
