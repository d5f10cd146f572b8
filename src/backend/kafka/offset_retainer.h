#pragma once
/// Calls client::retain_offsets() at a group's coordinator, which librdkafka cannot do.

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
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

  /// Tries once, even after a signal, and gives up if the cluster takes a few seconds. Only
  /// --verbose shows a failure.
  void retain(std::vector<client::RepeatedCommit> commits);

 private:
  [[nodiscard]] Result<void> send(std::span<const client::RepeatedCommit> commits);
  void report(const std::string& group, const Error& error) const;

  KafkaBackend& backend_;
  std::shared_ptr<remote::Session> session_;
  /// The session's threads may outlive this object.
  const std::shared_ptr<std::atomic<std::int64_t>> began_ms_ =
      std::make_shared<std::atomic<std::int64_t>>();
};

}  // namespace spool
