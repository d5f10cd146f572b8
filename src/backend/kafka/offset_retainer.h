#pragma once
/// Calls client::retain_offsets() at a group's coordinator, which librdkafka cannot do.

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "client/group_calls.h"

namespace spool {

class KafkaBackend;
namespace remote {
class Session;
}  // namespace remote

/// For one thread. It has its own connections, because fetches may be in flight on the backend's.
class OffsetRetainer {
 public:
  explicit OffsetRetainer(KafkaBackend& backend) : backend_(backend) {}

  /// Tries once, for a few seconds at most, even after a signal. Only --verbose shows a failure.
  /// Returns false if the cluster did not answer.
  bool retain(const client::Committing& who, const std::vector<OffsetChange>& offsets);

 private:
  [[nodiscard]] Result<kafka::ErrorCode> send(const client::Committing& who,
                                              const std::vector<OffsetChange>& offsets);

  KafkaBackend& backend_;
  std::shared_ptr<remote::Session> session_;
  /// The session's threads may outlive this object.
  const std::shared_ptr<std::atomic<std::int64_t>> began_ms_ =
      std::make_shared<std::atomic<std::int64_t>>();
};

}  // namespace spool
