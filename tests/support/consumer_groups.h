#pragma once
/// A group coordinator with its topics, clock and log in memory, for tests of the group "g".

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "base/check.h"
#include "broker/group/groups.h"
#include "protocol/messages/consumer_protocol.h"

namespace spool::broker {

class MemoryCoordinator {
 public:
  MemoryCoordinator() = default;
  MemoryCoordinator(const MemoryCoordinator&) = delete;
  MemoryCoordinator& operator=(const MemoryCoordinator&) = delete;

  Uuid create(const std::string& name, std::int32_t partitions) {
    topics[name] = {Uuid::from({static_cast<unsigned char>(++last_topic)}), partitions};
    return topics[name].id;
  }

  /// Sorts the actions in `out` into replies and pending writes.
  void collect() {
    for (const GroupAction& action : std::exchange(out, {}))
      std::visit(
          [&](const auto& a) {
            if constexpr (requires { a.token; }) {
              const bool first = replies.emplace(a.token, a).second;
              CHECK(first);
            } else {
              writes.emplace_back(a.ticket, a);
            }
          },
          action);
  }

  /// A write that is reported as failed may still have reached the log.
  void finish_write(bool ok, bool reaches_log) {
    const auto [ticket, action] = writes.front();
    writes.pop_front();
    if (reaches_log) log = action;
    groups.stored(ticket, ok, now, out);
    collect();
  }

  void advance(int ms) {
    now += GroupTime(ms);
    groups.on_time(now, out);
    collect();
  }

  void fail_over() {
    groups.unload(now, out);
    writes.clear();
    if (const auto* classic = std::get_if<StoreGroup>(&log))
      groups.load("g", &classic->value, now, out);
    if (const auto* consumer = std::get_if<StoreConsumerGroup>(&log))
      groups.load_consumer("g", *consumer->value, now, out);
    groups.serve();
    collect();
  }

  /// A heartbeat with only the mandatory fields. Regular expressions match as prefixes.
  ConsumerHeartbeatEvent heartbeat_event(const std::string& member, std::int32_t epoch) {
    ConsumerHeartbeatEvent event;
    event.token = ++last_token;
    event.group_id = "g";
    event.member_id = member;
    event.member_epoch = epoch;
    event.resolve_regex = [this](const std::string& prefix) {
      TopicNameSet names;
      for (const auto& [name, topic] : topics)
        if (name.starts_with(prefix)) names.insert(name);
      return names;
    };
    return event;
  }

  JoinEvent join_event(const std::string& member, const TopicNameSet& names,
                       const PartitionsById& owned) {
    kafka::ConsumerProtocolSubscription subscription;
    subscription.topics.assign(names.begin(), names.end());
    add_by_name(owned, subscription.owned_partitions);
    wire::Output bytes;
    const auto written = kafka::write_subscription(subscription, owned.empty() ? 0 : 1, bytes);
    CHECK(written.has_value());
    JoinEvent event;
    event.token = ++last_token;
    event.group_id = "g";
    event.member_id = member;
    event.protocol_type = "consumer";
    event.protocols = {{"custom", std::string(as_text(bytes.bytes.bytes()))}};
    event.session_timeout_ms = 6000;
    event.rebalance_timeout_ms = 10000;
    return event;
  }

  SyncEvent sync_event(const JoinReply& joined) {
    return {++last_token, "g", joined.member_id, {}, joined.generation, "consumer", "custom", {}};
  }

  [[nodiscard]] std::string pack(const PartitionsById& partitions,
                                 std::string_view user_data = "") const {
    kafka::ConsumerProtocolAssignment assignment;
    assignment.user_data = as_bytes(user_data);
    add_by_name(partitions, assignment.assigned_partitions);
    wire::Output bytes;
    const auto written = kafka::write_assignment(assignment, 0, bytes);
    CHECK(written.has_value());
    return std::string(as_text(bytes.bytes.bytes()));
  }

  [[nodiscard]] PartitionsById unpack(const std::string& bytes) const {
    if (bytes.empty()) return {};
    return by_id(kafka::read_assignment(as_bytes(bytes)).value().assigned_partitions);
  }

  [[nodiscard]] PartitionsById by_id(const auto& list) const {
    PartitionsById result;
    for (const auto& t : list)
      result[topics.at(std::string(t.topic)).id].insert(t.partitions.begin(), t.partitions.end());
    return result;
  }

  void add_by_name(const PartitionsById& partitions, auto& list) const {
    for (const auto& [name, topic] : topics)
      if (const auto it = partitions.find(topic.id); it != partitions.end())
        list.push_back({name, {it->second.begin(), it->second.end()}});
  }

  ConsumerGroupConfig config;
  std::map<std::string, GroupTopic, std::less<>> topics;
  GroupTime now{0};
  GroupActions out;
  std::map<GroupToken, GroupAction> replies;
  std::deque<std::pair<StoreTicket, GroupAction>> writes;
  GroupAction log;  ///< the last write that reached the log
  GroupToken last_token = 0;
  int last_topic = 0;
  int last_id = 0;
  Groups groups{GroupConfig(), [this] { return std::to_string(++last_id); },
                GroupLookups{[this](std::string_view name) {
                               const auto it = topics.find(name);
                               return it == topics.end() ? std::nullopt : std::optional(it->second);
                             },
                             [this](std::string_view) { return config; }}};
};

[[nodiscard]] inline std::size_t count_partitions(const PartitionsById& set) {
  std::size_t count = 0;
  for (const auto& [topic, partitions] : set)
    count += partitions.size();
  return count;
}

}  // namespace spool::broker
