#pragma once
/// Tells when topics are deleted, also where others are made at once under their names. librdkafka
/// goes on in those at the old offset: only the id of a topic differs, and that it does not know.

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "base/uuid.h"
#include "client/cluster/session.h"

namespace spool::remote {

/// Thread-safe.
class TopicWatch {
 public:
  /// Of the options it is settings and give_up that count.
  /// Unless it is `enabled`, no topic is ever found deleted.
  TopicWatch(const ClientOptions& options, bool enabled);

  /// Whether a broker answered the last request.
  [[nodiscard]] bool connected() {
    const std::lock_guard guard(mutex_);
    return connected_;
  }

  /// Watches the topic that has this name now, or had it when it was found to have `id`. Its id,
  /// where the cluster tells.
  std::optional<Uuid> add(const std::string& topic, std::optional<Uuid> id = std::nullopt);
  void remove(const std::string& topic);
  /// Those that were deleted since they were added. Asks the cluster, unless that was done within
  /// `age_ms`; while it does not answer nothing is new. With 0 it is asked until it is sure, some
  /// seconds at most.
  [[nodiscard]] std::set<std::string> deleted(std::int64_t age_ms);
  /// Errc::kDeleted when there is one.
  [[nodiscard]] Result<void> check(std::int64_t age_ms);

 private:
  struct Topic {
    std::optional<Uuid> id;
    bool known = false;  ///< `id` is
    bool told = false;   ///< this connection has told of it
    bool gone = false;
  };
  void look();
  void take(const kafka::MetadataResponse& told);

  std::mutex mutex_;  ///< guards all below
  std::map<std::string, Topic, std::less<>> topics_;
  std::shared_ptr<Session> session_;  ///< its own, because any thread may ask
  std::int64_t timeout_ms_;
  bool connected_ = false;
  bool doubts_ = false;  ///< what it told last may be what it knew when it ended
  std::int64_t connected_ms_ = 0;
  std::int64_t looked_ms_ = 0;
  std::int64_t next_try_ms_ = 0;
};

}  // namespace spool::remote
