#pragma once
/// What a client reads, kept from one fetch to the next (KIP-227): it names its partitions once,
/// then only those that changed, and is told only of those where something changed. With thousands
/// of partitions of which few get records, that is what makes a fetch cheap.
///
/// A session belongs to the connection that began it, and ends with it; a client that comes back by
/// another connection is told that there is none, and begins anew. So the clients' connections
/// bound how many there are.

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>

#include "broker/metadata/topics.h"
#include "net/connection.h"
#include "protocol/errors.h"
#include "protocol/messages/fetch.h"

namespace spool::broker {

/// A partition as a client asked for it.
struct FetchPart {
  Uuid topic_id;      ///< of requests that name topics by id, else zero
  std::string topic;  ///< of the others, else empty
  std::int32_t index = 0;

  Offset offset;
  std::int64_t bytes_max = 0;
  std::int32_t leader_epoch = -1;

  std::shared_ptr<Partition> partition;  ///< empty: `missing` says why
  kafka::ErrorCode missing = kafka::ErrorCode::kNone;
  Offset seen;  ///< the end, when it was looked at

  std::string acl_name;  ///< the topic's name, also if it is fetched by id
  /// The SecurityService::generation() in which the client was last allowed to read the topic.
  std::optional<std::uint64_t> granted_in;
  bool denied = false;

  /// What the client was told last; -1: nothing yet.
  struct Told {
    std::int64_t high_watermark = -1;
    std::int64_t log_start = -1;
  };
  Told told;
};

/// The partitions of a fetch, or of all fetches of a session; in the loop of its connection.
class FetchSession {
 public:
  explicit FetchSession(std::int32_t id) : id_(id) {}

  /// 0: there is no session, and this goes with the fetch.
  [[nodiscard]] std::int32_t id() const { return id_; }
  /// Whether a fetch may say this epoch now; if so the next one is due.
  [[nodiscard]] bool take_epoch(std::int32_t epoch);
  /// Adds, changes and forgets what the request names, and finds the partitions that it means.
  void update(const kafka::FetchRequest& request, bool by_id, const Topics& topics);

  /// In the order in which they are looked at: who got records is behind the others the next time.
  [[nodiscard]] std::list<FetchPart>& parts() { return parts_; }
  void move_to_end(FetchPart& part);

  bool busy = false;  ///< a fetch of it waits

 private:
  using Key = std::tuple<Uuid, std::string, std::int32_t>;
  static Key key_of(const FetchPart& part) { return {part.topic_id, part.topic, part.index}; }
  static void find(FetchPart& part, bool by_id, const Topics& topics);

  const std::int32_t id_;
  std::int32_t next_epoch_ = 1;
  std::list<FetchPart> parts_;
  std::map<Key, std::list<FetchPart>::iterator> by_key_;
  std::shared_ptr<const void> moment_;  ///< of the topics that the partitions were found in
};

/// Thread-safe; what is in a session is its connection's.
class FetchSessions {
 public:
  /// In the place of the one that the connection had.
  [[nodiscard]] std::shared_ptr<FetchSession> begin(const net::Connection* connection);
  /// Empty when the connection has no such session.
  [[nodiscard]] std::shared_ptr<FetchSession> find(const net::Connection* connection,
                                                   std::int32_t id);
  void end(const net::Connection* connection);

  /// Counts records that the connection got without waiting, with or without a session.
  void add_backlog(const net::Connection* connection, std::int64_t bytes);
  /// Returns that count and resets it.
  [[nodiscard]] std::int64_t take_backlog(const net::Connection* connection);

 private:
  std::mutex mutex_;  ///< guards all below
  std::map<const net::Connection*, std::shared_ptr<FetchSession>> sessions_;
  std::map<const net::Connection*, std::int64_t> backlogs_;
  std::int32_t last_id_ = 0;
};

}  // namespace spool::broker
