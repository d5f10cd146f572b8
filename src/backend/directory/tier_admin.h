#pragma once
/// Tiered storage for commands: done in this process, or by the broker that has the directory.

#include <functional>

#include "backend/directory/topic_changes.h"
#include "tier/broker_request.h"

namespace spool {

/// For one thread. Calls return when the work is done.
class TierAdmin {
 public:
  using Kind = tier::BrokerRequest::Kind;
  using Progress = std::function<void(std::int64_t done, std::int64_t total)>;

  /// `store` is open for writing.
  explicit TierAdmin(Store& store);

  /// Takes a normalized URL.
  [[nodiscard]] Result<void> set_store(const std::string& url);
  [[nodiscard]] Result<void> purge();
  /// `kind` is kCleanUp, kOffload or kRollAndOffload.
  [[nodiscard]] Result<tier::JobStatus> offload(const PartitionPlace& place, Kind kind,
                                                const Progress& progress = {});

 private:
  [[nodiscard]] Result<tier::JobStatus> run(const tier::BrokerRequest& request,
                                            const std::function<Result<tier::JobStatus>()>& here,
                                            const Progress& progress = {});

  Store& store_;
  client::TopicChanges changes_;
};

}  // namespace spool
