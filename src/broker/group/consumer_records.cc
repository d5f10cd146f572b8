#include "broker/group/consumer_records.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "protocol/wire/instantiate.h"

namespace spool::broker {
namespace consumer_record {
namespace {

enum class Type : std::int16_t {  // NOLINT(performance-enum-size): the size in the record
  kGroupEpoch = 3,
  kMember = 5,
  kTargetEpoch = 6,
  kTarget = 7,
  kCurrent = 8,
  kRegex = 16,
};

struct Key {
  static constexpr wire::Api kApi{-1, "ConsumerGroupKey", {0, 0}};
  Type type = Type::kGroupEpoch;
  std::string_view group;
  std::string_view name;  ///< a member id or a regular expression
  static void fields(auto& io, auto& m) {
    io("type", m.type);
    io("group", m.group);
    if (m.type == Type::kMember || m.type == Type::kTarget || m.type == Type::kCurrent ||
        m.type == Type::kRegex)
      io("name", m.name);
  }
};

struct EpochValue {
  static constexpr wire::Api kApi{-1, "ConsumerGroupMetadata", {0, 0}, 0};
  std::int32_t epoch = 0;
  static void fields(auto& io, auto& m) { io("epoch", m.epoch); }
};

struct ProtocolRow {
  std::string_view name;
  Bytes metadata;
  static void fields(auto& io, auto& m) {
    io("name", m.name);
    io("metadata", m.metadata);
  }
};

struct ClassicValue {
  std::int8_t present = 1;  ///< precedes a nullable struct, even a tagged one
  std::int32_t session_timeout_ms = 0;
  std::vector<ProtocolRow> protocols;
  static void fields(auto& io, auto& m) {
    io("present", m.present);
    io("session_timeout_ms", m.session_timeout_ms);
    io("protocols", m.protocols);
  }
};

struct MemberValue {
  static constexpr wire::Api kApi{-1, "ConsumerGroupMemberMetadata", {0, 0}, 0};
  std::optional<std::string_view> instance_id;
  std::optional<std::string_view> rack_id;
  std::string_view client_id;
  std::string_view client_host;
  std::vector<std::string_view> topics;
  std::optional<std::string_view> regex;
  std::int32_t rebalance_timeout_ms = -1;
  std::optional<std::string_view> assignor;
  std::optional<ClassicValue> classic;
  static void fields(auto& io, auto& m) {
    io("instance_id", m.instance_id);
    io("rack_id", m.rack_id);
    io("client_id", m.client_id);
    io("client_host", m.client_host);
    io("topics", m.topics);
    io("regex", m.regex);
    io("rebalance_timeout_ms", m.rebalance_timeout_ms);
    io("assignor", m.assignor);
    io.tagged(0, "classic", m.classic);
  }
};

struct TopicRow {
  Uuid id;
  std::vector<std::int32_t> partitions;
  static void fields(auto& io, auto& m) {
    io("topic_id", m.id);
    io("partitions", m.partitions);
  }
};

struct TargetValue {
  static constexpr wire::Api kApi{-1, "ConsumerGroupTargetAssignmentMember", {0, 0}, 0};
  std::vector<TopicRow> topics;
  static void fields(auto& io, auto& m) { io("topics", m.topics); }
};

struct CurrentValue {
  static constexpr wire::Api kApi{-1, "ConsumerGroupCurrentMemberAssignment", {0, 0}, 0};
  std::int32_t epoch = 0;
  std::int32_t previous_epoch = 0;
  ConsumerMemberState state = ConsumerMemberState::kStable;
  std::vector<TopicRow> assigned;
  std::vector<TopicRow> revoking;
  static void fields(auto& io, auto& m) {
    io("epoch", m.epoch);
    io("previous_epoch", m.previous_epoch);
    io("state", m.state);
    io("assigned", m.assigned);
    io("revoking", m.revoking);
  }
};

/// With a version and a timestamp of 0, Kafka resolves the expression again.
struct RegexValue {
  static constexpr wire::Api kApi{-1, "ConsumerGroupRegularExpression", {0, 0}, 0};
  std::vector<std::string_view> topics;
  std::int64_t version = 0;
  std::int64_t timestamp = 0;
  static void fields(auto& io, auto& m) {
    io("topics", m.topics);
    io("version", m.version);
    io("timestamp", m.timestamp);
  }
};

template <class Value>
Result<Value> parse(std::string_view raw) {
  if (raw.size() < 2) return fail(Errc::kCorrupt, std::string(Value::kApi.name) + " is truncated");
  const Bytes bytes = as_bytes(raw);
  return wire::read<Value>(bytes.subspan(2), load_be<std::int16_t>(bytes.data()));
}

template <class Message>
Result<std::string> serialize(const Message& message) {
  wire::Output out;
  TRY(wire::write(message, 0, out));
  return std::string(as_text(out.bytes.bytes()));
}

std::vector<TopicRow> to_rows(const PartitionsById& topics) {
  std::vector<TopicRow> out;
  for (const auto& [id, partitions] : topics)
    out.push_back({id, {partitions.begin(), partitions.end()}});
  return out;
}

PartitionsById from_rows(const std::vector<TopicRow>& rows) {
  PartitionsById out;
  for (const TopicRow& row : rows)
    for (const std::int32_t partition : row.partitions)
      out[row.id].insert(partition);
  return out;
}

MemberValue to_value(const ConsumerMemberMetadata& member) {
  MemberValue out;
  out.instance_id = member.instance_id;
  out.rack_id = member.rack_id;
  out.client_id = member.client_id;
  out.client_host = member.client_host;
  out.topics.assign(member.topics.begin(), member.topics.end());
  out.regex = member.regex;
  out.rebalance_timeout_ms = member.rebalance_timeout_ms;
  out.assignor = member.assignor;
  if (!member.classic) return out;
  ClassicValue& classic = out.classic.emplace();
  classic.session_timeout_ms = member.classic->session_timeout_ms;
  for (const auto& [name, metadata] : member.classic->protocols)
    classic.protocols.push_back({name, as_bytes(metadata)});
  return out;
}

ConsumerMemberMetadata from_value(const MemberValue& value) {
  ConsumerMemberMetadata out;
  out.instance_id = value.instance_id;
  out.rack_id = value.rack_id;
  out.client_id = value.client_id;
  out.client_host = value.client_host;
  out.topics = TopicNameSet(value.topics.begin(), value.topics.end());
  out.regex = value.regex.value_or("");
  out.rebalance_timeout_ms = value.rebalance_timeout_ms;
  out.assignor = value.assignor;
  if (!value.classic) return out;
  out.classic = ConsumerMemberMetadata::Classic{value.classic->session_timeout_ms, {}};
  for (const ProtocolRow& protocol : value.classic->protocols)
    out.classic->protocols.emplace_back(protocol.name, as_text(protocol.metadata));
  return out;
}

/// Kafka writes a null `classic` as a tagged field of one zero byte, which the wire codec cannot
/// express. These bytes replace the empty list of tagged fields.
constexpr std::string_view kNullClassic("\1\0\1\0", 4);

Result<ConsumerMemberMetadata> parse_member(std::string_view raw) {
  const auto value = parse<MemberValue>(raw);
  if (value) return from_value(*value);
  if (!raw.ends_with(kNullClassic)) return fail(value.error());
  const std::string untagged = std::string(raw.substr(0, raw.size() - kNullClassic.size())) + '\0';
  TRY_ASSIGN(const auto without, parse<MemberValue>(untagged));
  return from_value(without);
}

CurrentValue to_value(const ConsumerMemberAssignment& current) {
  return {current.epoch, current.previous_epoch, current.state, to_rows(current.assigned),
          to_rows(current.revoking)};
}

/// Records come in key order, so a member precedes its assignments. Assignments without a
/// member and unknown record types are skipped.
Result<void> replay(const Key& key, std::string_view raw, ConsumerGroupValue& group) {
  const auto member = group.members.find(key.name);
  if (key.type == Type::kGroupEpoch || key.type == Type::kTargetEpoch) {
    TRY_ASSIGN(const auto value, parse<EpochValue>(raw));
    (key.type == Type::kGroupEpoch ? group.epoch : group.assignment_epoch) = value.epoch;
  } else if (key.type == Type::kMember) {
    TRY_ASSIGN(group.members[std::string(key.name)].metadata, parse_member(raw));
  } else if (key.type == Type::kTarget && member != group.members.end()) {
    TRY_ASSIGN(const auto value, parse<TargetValue>(raw));
    member->second.target = from_rows(value.topics);
  } else if (key.type == Type::kCurrent && member != group.members.end()) {
    TRY_ASSIGN(const auto value, parse<CurrentValue>(raw));
    if (value.state > ConsumerMemberState::kUnreleased)
      return fail(Errc::kUnsupported, "a member is in an unknown state");
    member->second.current = {value.epoch, value.previous_epoch, value.state,
                              from_rows(value.assigned), from_rows(value.revoking)};
  } else if (key.type == Type::kRegex) {
    TRY_ASSIGN(const auto value, parse<RegexValue>(raw));
    group.regexes[std::string(key.name)] = TopicNameSet(value.topics.begin(), value.topics.end());
  }
  return {};
}

using Encoded = std::map<std::string, std::string>;

template <class Value>
Result<void> put(Encoded& out, const Key& key, const Value& value) {
  TRY_ASSIGN(const std::string raw_key, serialize(key));
  TRY_ASSIGN(std::string raw_value, serialize(value));
  if constexpr (requires { value.classic; }) {
    if (!value.classic) raw_value.replace(raw_value.size() - 1, 1, kNullClassic);
  }
  out[raw_key] = std::string(2, '\0') + raw_value;
  return {};
}

Result<Encoded> encode(std::string_view id, const ConsumerGroupValue& group) {
  Encoded out;
  TRY(put(out, {Type::kGroupEpoch, id, {}}, EpochValue{group.epoch}));
  TRY(put(out, {Type::kTargetEpoch, id, {}}, EpochValue{group.assignment_epoch}));
  for (const auto& [name, member] : group.members) {
    TRY(put(out, {Type::kMember, id, name}, to_value(member.metadata)));
    TRY(put(out, {Type::kTarget, id, name}, TargetValue{to_rows(member.target)}));
    TRY(put(out, {Type::kCurrent, id, name}, to_value(member.current)));
  }
  for (const auto& [regex, topics] : group.regexes)
    TRY(put(out, {Type::kRegex, id, regex}, RegexValue{{topics.begin(), topics.end()}}));
  return out;
}

/// The part of `topics` that a member holds.
PartitionsById held_by(const ConsumerMemberAssignment& member, const PartitionsById& topics) {
  PartitionsById out;
  for (const PartitionsById* held : {&member.assigned, &member.revoking})
    for (const auto& [id, partitions] : *held)
      if (const auto topic = topics.find(id); topic != topics.end())
        for (const std::int32_t partition : partitions)
          if (topic->second.contains(partition)) out[id].insert(partition);
  return out;
}

/// The new assignments of the members that released partitions, without what they gained. Kafka
/// refuses a record that assigns a partition before its release, and one batch may hold both.
Result<Encoded> releases(std::string_view id, const ConsumerGroupValue& before,
                         const ConsumerGroupValue& after) {
  Encoded out;
  for (const auto& [name, member] : after.members) {
    const auto found = before.members.find(name);
    if (found == before.members.end() || found->second.current == member.current) continue;
    const ConsumerMemberAssignment& old = found->second.current;
    ConsumerMemberAssignment kept = member.current;
    kept.assigned = held_by(old, kept.assigned);
    kept.revoking = held_by(old, kept.revoking);
    if (held_by(kept, old.assigned) != old.assigned || held_by(kept, old.revoking) != old.revoking)
      TRY(put(out, {Type::kCurrent, id, name}, to_value(kept)));
  }
  return out;
}

}  // namespace
}  // namespace consumer_record

Result<std::optional<ConsumerGroupValue>> read_consumer_group(const GroupRecord& stored) {
  // With records of both protocols, a release without KIP-848 wrote the classic one last.
  if (stored.classic || !stored.consumer_epoch) return std::optional<ConsumerGroupValue>();
  ConsumerGroupValue group;
  for (const auto& [raw_key, raw_value] : stored.other_records) {
    TRY_ASSIGN(const auto key,
               wire::read<consumer_record::Key>(as_bytes(raw_key), 0, wire::Rest::kIgnored));
    TRY(consumer_record::replay(key, raw_value, group));
  }
  return std::optional(std::move(group));
}

Result<OffsetStore::Records> consumer_group_changes(std::string_view group_id,
                                                    const GroupRecord& stored,
                                                    const ConsumerGroupValue& value) {
  TRY_ASSIGN(const auto wanted, consumer_record::encode(group_id, value));
  OffsetStore::Records out;
  if (stored.classic) out.emplace_back(encode_group_key(group_id), std::nullopt);
  // In descending order of type: a member's assignments must go before the member.
  for (auto it = stored.other_records.rbegin(); it != stored.other_records.rend(); ++it)
    if (!wanted.contains(it->first)) out.emplace_back(it->first, std::nullopt);
  consumer_record::Encoded written;
  if (const auto before = read_consumer_group(stored); before && *before) {
    TRY_ASSIGN(written, consumer_record::releases(group_id, **before, value));
    out.insert(out.end(), written.begin(), written.end());
    written.insert(stored.other_records.begin(), stored.other_records.end());
  }
  for (const auto& [key, raw] : wanted)
    if (const auto old = written.find(key); old == written.end() || old->second != raw)
      out.emplace_back(key, raw);
  if (out.empty()) out.emplace_back(*wanted.begin());
  return out;
}

}  // namespace spool::broker
