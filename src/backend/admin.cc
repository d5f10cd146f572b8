#include "backend/admin.h"

#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/record_limit.h"

namespace spool {

Result<std::optional<EffectiveConfigs>> Admin::describe_configs(TopicInfo& topic) {
  TRY(load_config(topic));
  if (!topic.config_known) return std::nullopt;
  EffectiveConfigs out;
  for (const TopicConfigDef& def : topic_config_defs())
    out[std::string(def.name)] = {std::string(*topic.config.text(def.name)), "default"};
  // Local commands apply a size limit of their own.
  if (topic.ours && !topic.served) out["max.message.bytes"].value = std::to_string(kRecordBytesMax);
  for (const auto& [name, value] : topic.config.values())
    out[name] = {value, "topic"};
  return std::optional(std::move(out));
}

std::vector<Result<void>> Admin::create_topics(const std::vector<std::string>& names,
                                               std::int32_t partitions, std::int32_t replicas,
                                               const TopicConfig& config, bool validate_only) {
  std::vector<Result<void>> out;
  for (const std::string& name : names)
    out.push_back(create_topic(name, partitions, replicas, config, validate_only));
  return out;
}

std::vector<Result<TopicInfo>> Admin::alter_topics(const std::vector<TopicInfo>& topics,
                                                   const TopicChange& change, bool validate_only) {
  std::vector<Result<TopicInfo>> out;
  for (const TopicInfo& topic : topics)
    out.push_back(alter_topic(topic, change, validate_only));
  return out;
}

std::vector<Result<void>> Admin::delete_topics(const std::vector<TopicInfo>& topics) {
  std::vector<Result<void>> out;
  for (const TopicInfo& topic : topics)
    out.push_back(delete_topic(topic, false));
  return out;
}

std::string_view config_source_name(int source) {
  // Old brokers give no source, 0, for whatever is not a default.
  constexpr int kOfTopic = 1, kBuiltIn = 5;
  return source <= kOfTopic ? "topic" : source == kBuiltIn ? "default" : "broker";
}

void GroupView::add_member(const std::string& id, const std::string& client_id,
                           const std::string& host,
                           std::map<std::string, std::set<std::int32_t>> assignment) {
  if (assignment.empty()) assignment.try_emplace("");  // unknown until the rebalance completes
  for (const auto& [topic, partitions] : assignment) {
    LiveMember& member = members.emplace_back();
    member.member_id = id;
    member.record.group = name;
    member.record.client_id = client_id;
    member.record.host = host.starts_with('/') ? host.substr(1) : host;
    member.record.topic = topic;
    member.record.partition_count = static_cast<std::int32_t>(partitions.size());
    member.claimed = partitions;
  }
}

std::optional<std::int64_t> GroupView::member_count() const {
  if (members.empty() && active()) return std::nullopt;
  std::set<std::tuple<std::int32_t, std::int64_t, std::string>> processes;
  for (const LiveMember& m : members)
    processes.emplace(m.record.pid, m.record.start_ticks, m.member_id);
  return std::ssize(processes);
}

std::string GroupView::member_names() const {
  if (members.empty()) return "state " + state();
  std::set<std::string> names;
  for (const LiveMember& m : members)
    names.insert(!m.member_id.empty() ? fmt::format("{} at {}", m.record.client_id, m.record.host)
                 : m.record.pid == 0  ? "a joining member"
                                      : fmt::format("process {}", m.record.pid));
  return fmt::format("{}", fmt::join(names, ", "));
}

Result<PerPartition<LogRange>> Admin::log_ranges(const TopicInfo& topic,
                                                 const Partitions& partitions) {
  TRY_ASSIGN(const auto described, describe_partitions(topic, partitions, false));
  return ranges_of(topic, described);
}

PerPartition<LogRange> Admin::ranges_of(const TopicInfo& topic,
                                        const PerPartition<PartitionDescription>& described) {
  PerPartition<LogRange> out;
  for (const auto& [p, log] : described) {
    if (!log) {
      out.emplace(p, fail(log.error()));
    } else if (!log->range) {
      out.emplace(p, fail(Errc::kUnreachable,
                          fmt::format("{}-{}: the partition has no leader at the moment",
                                      topic.name, p.value())));
    } else {
      out.emplace(p, *log->range);
    }
  }
  return out;
}

std::vector<Result<TopicInfo>> Admin::find_topics(const std::vector<std::string>& names) {
  std::vector<Result<TopicInfo>> out;
  for (const std::string& name : names) {
    const bool down = !out.empty() && !out.back() && out.back().error().code == Errc::kUnreachable;
    out.push_back(down ? out.back() : find_topic(name));
  }
  return out;
}

std::vector<Result<TopicDescription>> Admin::describe_topics(std::vector<TopicInfo>& topics) {
  const auto describe = [&](TopicInfo& topic) -> Result<TopicDescription> {
    TRY_ASSIGN(auto configs, describe_configs(topic));
    TRY_ASSIGN(auto logs, describe_partitions(topic, topic.partitions, true));
    Partitions readable;
    for (const auto& [p, log] : logs)
      if (log) readable.push_back(p);
    return TopicDescription{std::move(logs), list_transactions(topic, readable, false),
                            std::move(configs)};
  };
  std::vector<Result<TopicDescription>> out;
  out.reserve(topics.size());
  for (TopicInfo& topic : topics)
    out.push_back(describe(topic));
  return out;
}

std::vector<Result<PerPartition<LogRange>>> Admin::log_ranges_of(
    const std::vector<Selection>& topics) {
  std::vector<Result<PerPartition<LogRange>>> out;
  out.reserve(topics.size());
  for (const auto& [topic, partitions] : topics)
    out.push_back(log_ranges(*topic, partitions));
  return out;
}

Result<std::map<TopicPartition, Offset>> Admin::offsets_for_time_of(
    const std::vector<Selection>& topics, TimestampMs time) {
  std::map<TopicPartition, Offset> out;
  for (const auto& [topic, partitions] : topics) {
    TRY_ASSIGN(auto found, offsets_for_time(*topic, partitions, time));
    out.merge(found);
  }
  return out;
}

Result<Admin::Groups> Admin::describe_named_groups(const std::set<std::string>& names) {
  Groups out;
  for (const std::string& name : names) {
    auto group = describe_group(name);
    if (!group && group.error().code != Errc::kDenied) return fail(group.error());
    if (!group) out.emplace(name, fail(group.error()));
    if (group && *group) out.emplace(name, std::move(**group));
  }
  return out;
}

std::map<std::string, Result<void>> Admin::alter_offsets_of(
    const std::map<std::string, OffsetUpdate>& updates) {
  std::map<std::string, Result<void>> out;
  for (const auto& [group, update] : updates)
    out.emplace(group, alter_offsets(group, update));
  return out;
}

Result<DirLocks::ByteLock> Admin::lock_idle_group(const std::string& group,
                                                  const std::set<std::string>& topics, bool force) {
  TRY_ASSIGN(auto lock, lock_group(group));
  TRY_ASSIGN(auto view, describe_group(group));
  if (!view || force) return lock;
  std::erase_if(view->members, [&](const LiveMember& m) {
    return !topics.empty() && !m.record.topic.empty() && !topics.contains(m.record.topic);
  });
  if (topics.empty() ? !view->active() : view->members.empty()) return lock;
  return fail(Errc::kConflict,
              fmt::format("group '{}' has active members ({}): nothing was changed", group,
                          view->member_names()));
}

std::optional<Offset> committed_offset(const std::optional<GroupRecord>& record,
                                       const TopicPartition& at) {
  if (!record || !record->offsets.contains(at)) return std::nullopt;
  return record->offsets.at(at).offset;
}

Result<void> verify_offsets(const std::string& group, const std::optional<GroupRecord>& stored,
                            const std::vector<OffsetChange>& changes) {
  const auto text = [](std::optional<Offset> o) {
    return o ? std::to_string(o->value()) : "nothing";
  };
  for (const OffsetChange& c : changes)
    if (const auto found = committed_offset(stored, c.at); found != c.offset)
      return fail(
          Errc::kIo,
          fmt::format("{}-{}: after the commit, the offset of group '{}' is {} instead of {}",
                      c.at.topic, c.at.partition.value(), group, text(found), text(c.offset)));
  return {};
}

}  // namespace spool
