#pragma once
/// What is asked of the server that keeps a group, in a call each.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"
#include "client/range_assignor.h"
#include "group/offset_store.h"
#include "protocol/errors.h"

namespace spool::client {

/// Looks for who keeps a group (kafka::kGroupKey) or a transactional id (kafka::kTransactionKey):
/// the first one to look has a cluster make the topic in which it keeps them.
[[nodiscard]] Result<void> find_coordinator(Connection& server, std::int8_t kind,
                                            const std::string& key);
/// Runs `ask`, which gives the server's error. While that is NOT_COORDINATOR the server gets a
/// moment to find out that it is the one; the error stays where that is another node.
[[nodiscard]] Result<kafka::ErrorCode> ask_coordinator(
    Connection& server, std::int8_t kind, const std::string& key,
    const std::function<Result<kafka::ErrorCode>()>& ask);
/// So long a server may take to find out that it keeps the groups, or the transactions.
inline constexpr std::int64_t kElsewhereMs = 3000;

/// Who commits: nobody in particular, or a member.
struct Committing {
  std::string group;
  std::int32_t generation = -1;
  std::string member_id = {};
};

/// The id of a topic; nullopt where it has none.
using TopicId = std::function<std::optional<Uuid>(const std::string& topic)>;

/// Commits the changes that have an offset; durable on return. The first error of the server, or
/// kNone; `at` is what it is about. Changes without an offset are passed over.
[[nodiscard]] Result<kafka::ErrorCode> commit_offsets(Connection& server, const Committing& who,
                                                      const std::vector<OffsetChange>& changes,
                                                      const TopicId& id, TopicPartition* at);

[[nodiscard]] Result<std::map<TopicPartition, OffsetValue>> fetch_offsets(Connection& server,
                                                                          const std::string& group);
/// Returns whether the result of fetch_offsets() has the offset and the metadata of `commit`.
[[nodiscard]] bool is_stored(const OffsetChange& commit,
                             const std::map<TopicPartition, OffsetValue>& stored);

struct RepeatedCommit {
  Committing who;
  std::vector<OffsetChange> offsets;
};

/// Commits offsets again that the group already has, and asks the broker to keep them for ten
/// years. Kafka deletes those of a group that is idle for offsets.retention.minutes, unless their
/// latest commit named a retention. Only OffsetCommit 2 to 4 can do that, and KIP-848 groups refuse
/// them.
///
/// A member is fenced by its generation. Nothing fences generation -1, so then each offset is
/// fetched first, and left alone unless it and its metadata are still the same.
///
/// All commits together take two round trips. Returns the server's first error for each, or kNone.
[[nodiscard]] Result<std::vector<kafka::ErrorCode>> retain_offsets(
    Connection& server, std::vector<RepeatedCommit> commits);

/// Removes offsets that a group has, those of `changes` without one; kNone where there are none.
[[nodiscard]] Result<kafka::ErrorCode> delete_offsets(Connection& server, const std::string& group,
                                                      const std::vector<OffsetChange>& changes);

[[nodiscard]] Result<kafka::ErrorCode> delete_group(Connection& server, const std::string& group);

/// Takes all members out of a group; those that live come back.
[[nodiscard]] Result<kafka::ErrorCode> remove_members(Connection& server, const std::string& group);

struct ToldMember {
  std::string member_id;
  std::string client_id;
  std::string host;  ///< "/HOST", as a broker writes it
  Share share;       ///< what it was assigned; its topics without partitions where nothing is
};
struct ToldGroup {
  std::string name;
  std::string state;  ///< Dead where there is no such group
  std::vector<ToldMember> members;
};
[[nodiscard]] Result<std::vector<ToldGroup>> describe_groups(Connection& server,
                                                             const std::vector<std::string>& names);
/// Returns one ID for each member of the group.
[[nodiscard]] Result<std::vector<std::string>> member_client_ids(Connection& server,
                                                                 const std::string& group);
/// The groups among `names` that use the consumer protocol (KIP-848); `server` is their
/// coordinator.
[[nodiscard]] Result<std::vector<ToldGroup>> describe_consumer_groups(
    Connection& server, const std::vector<std::string>& names);
/// Names of all groups.
[[nodiscard]] Result<std::vector<std::string>> list_groups(Connection& server);

/// The error of a local command that got `code` for a group.
[[nodiscard]] Error local_group_error(kafka::ErrorCode code, std::string_view group,
                                      std::string_view message = {});

}  // namespace spool::client
