#pragma once
/// Spares a stage that routes its results to many topics the requests for each of them. Once such
/// topics are opened in quick succession, it asks the cluster about all that may follow.
///
/// The answers count only for a few seconds, so a topic that is first used after a year is as
/// current as one that is looked up alone. Whatever is not known here, the caller asks for itself.

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backend/kafka/kafka_backend.h"
#include "backend/prefetching_producer.h"
#include "client/cluster/session.h"

namespace spool {

/// KafkaProducer owns it, and calls it only while no records are in flight.
class TopicPrefetch {
 public:
  explicit TopicPrefetch(KafkaBackend& backend) : backend_(backend) {}

  void expect(TopicTest may_open) { may_open_ = std::move(may_open); }

  struct Found {
    TopicInfo topic;
    Result<remote::Properties> configs;
  };
  /// Returns what a look-up through `session` would find. A topic is returned only the first time
  /// that it is asked for, because later calls look for changes.
  [[nodiscard]] std::optional<Found> take(remote::Session& session, const std::string& name);

  /// Returns has_crc32_keys() for the topic. After several calls, it samples all prefetched topics.
  [[nodiscard]] bool has_crc32_keys(const TopicInfo& topic);

 private:
  void fill(remote::Session& session);
  void drop(remote::Session& session);

  KafkaBackend& backend_;
  TopicTest may_open_;
  std::set<std::string> asked_;  ///< take() has been called for these topics.
  std::map<std::string, Found> found_;
  std::optional<std::int64_t> last_asked_ms_;
  std::optional<std::int64_t> filled_ms_;
  int samples_ = 0;                    ///< So many were needed since fill().
  std::map<std::string, bool> crc32_;  ///< These are the verdicts of the shared sample.
};

}  // namespace spool
