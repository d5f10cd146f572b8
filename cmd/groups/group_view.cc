#include "groups/group_view.h"

#include <algorithm>
#include <set>
#include <tuple>

#include <fmt/format.h>

#include "cli/values.h"
#include "log/lookup.h"

namespace spool {

Result<std::vector<TopicChoice>> parse_topic_choices(const std::vector<std::string>& texts) {
  std::vector<TopicChoice> out;
  for (const std::string& text : texts) {
    const std::size_t colon = text.find(':');
    TopicChoice choice{text.substr(0, colon), {}};
    TRY(check_topic_name(choice.topic));
    if (colon != std::string::npos) {
      TRY_ASSIGN(choice.partitions, parse_partitions(text.substr(colon + 1)));
    }
    out.push_back(std::move(choice));
  }
  return out;
}

bool is_chosen(const std::vector<TopicChoice>& choices, const TopicPartition& at) {
  if (choices.empty()) return true;
  return std::any_of(choices.begin(), choices.end(), [&](const TopicChoice& c) {
    return c.topic == at.topic &&
           (!c.partitions ||
            std::binary_search(c.partitions->begin(), c.partitions->end(), at.partition));
  });
}

std::size_t GroupView::member_count() const {
  std::set<std::tuple<std::int32_t, std::int64_t, std::string>> processes;
  for (const LiveMember& m : members)
    processes.emplace(m.record.pid, m.record.start_ticks, m.member_id);
  return processes.size();
}

std::string member_name(const LiveMember& member) {
  if (!member.member_id.empty()) return member.member_id;
  if (member.record.pid == 0) return "unknown";
  return fmt::format("{}-{}", member.record.client_id, member.record.pid);
}

std::string member_names(const std::vector<LiveMember>& members) {
  std::set<std::string> names;
  for (const LiveMember& m : members)
    names.insert(!m.member_id.empty() ? fmt::format("{} at {}", m.record.client_id, m.record.host)
                 : m.record.pid == 0  ? "one that just joins"
                                      : fmt::format("process {}", m.record.pid));
  std::string out;
  for (const std::string& name : names)
    out += (out.empty() ? "" : ", ") + name;
  return out;
}

namespace {

bool has_begun(const GroupRecord& record) {
  return !record.offsets.empty() || record.consumer_epoch;
}

}  // namespace

Result<std::optional<GroupRecord>> committed_by(OffsetStore& offsets, const std::string& name) {
  TRY_ASSIGN(auto record, offsets.group(name));
  if (record && !has_begun(*record)) record.reset();
  return record;
}

Result<std::map<std::string, GroupView>> view_groups(Store& store, OffsetStore& offsets) {
  std::map<std::string, GroupView> out;
  TRY_ASSIGN(auto records, offsets.groups());
  for (auto& [name, record] : records)
    out[name] = {name, std::move(record), {}, {}};
  TRY_ASSIGN(auto members, live_members(store.env(), std::nullopt, {}));
  for (LiveMember& m : members) {
    GroupView& group = out[m.record.group];
    group.name = m.record.group;
    group.members.push_back(std::move(m));
  }
  std::erase_if(out, [](const auto& entry) {
    return entry.second.members.empty() && !has_begun(entry.second.record);
  });
  return out;
}

Result<std::optional<GroupView>> view_group(Store& store, OffsetStore& offsets,
                                            const std::string& name) {
  TRY_ASSIGN(auto record, offsets.group(name));
  std::vector<std::string> topics;
  if (record)
    for (const auto& [at, value] : record->offsets)
      if (topics.empty() || topics.back() != at.topic) topics.push_back(at.topic);
  TRY_ASSIGN(auto members, live_members(store.env(), name, topics));
  if ((!record || !has_begun(*record)) && members.empty()) return std::optional<GroupView>();
  return std::optional(
      GroupView{name, record ? std::move(*record) : GroupRecord{}, std::move(members), {}});
}

Result<const TopicInfo*> LogEnds::topic(const std::string& name) {
  const auto [at, fresh] = topics_.try_emplace(name);
  if (fresh) {
    auto found = store_->find_topic(name);
    if (!found && found.error().code != Errc::kNotFound) return fail(found.error());
    if (found) at->second = std::move(*found);
  }
  return at->second ? &*at->second : nullptr;
}

Result<std::optional<LogEnds::Ends>> LogEnds::of(const TopicPartition& at) {
  const auto [known, fresh] = ends_.try_emplace(at);
  if (!fresh) return known->second;
  TRY_ASSIGN(const TopicInfo* const info, topic(at.topic));
  if (info == nullptr ||
      !std::binary_search(info->partitions.begin(), info->partitions.end(), at.partition))
    return known->second;
  const PartitionPlace place = store_->place(*info, at.partition);
  TRY_ASSIGN(const PartitionView view, view_partition(store_->env(), place));
  known->second = Ends{view.log_start, view.log_end};
  return known->second;
}

Result<Offset> LogEnds::at_time(const TopicPartition& at, TimestampMs time) {
  TRY_ASSIGN(const TopicInfo* const info, topic(at.topic));
  const PartitionPlace place = store_->place(*info, at.partition);
  TRY_ASSIGN(const PartitionView view, view_partition(store_->env(), place));
  return offset_for_time(store_->env(), place, view, time);
}

Result<std::vector<OffsetRow>> offset_rows(LogEnds& ends, const GroupView& group,
                                           const std::vector<TopicChoice>& choices) {
  std::map<TopicPartition, OffsetRow> rows;
  std::set<std::string> topics;
  for (const auto& [at, value] : group.record.offsets) {
    rows[at].committed = value.offset;
    topics.insert(at.topic);
  }
  for (const LiveMember& m : group.members) {
    if (m.record.topic.empty()) continue;  // it has just joined
    topics.insert(m.record.topic);
    for (const std::int32_t p : m.claimed)
      rows[{m.record.topic, PartitionId(p)}].member = &m;
  }
  for (const TopicChoice& c : choices)
    topics.insert(c.topic);
  // What the group has not begun to read it is behind of, too.
  for (const std::string& name : topics) {
    TRY_ASSIGN(const TopicInfo* const topic, ends.topic(name));
    if (topic == nullptr) continue;
    for (const PartitionId p : topic->partitions) {
      const TopicPartition at{name, p};
      if (!is_chosen(choices, at) || rows.contains(at)) continue;
      const auto log = ends.of(at);
      const bool may_have = !log || (*log && (*log)->end > (*log)->start);
      if (!choices.empty() || may_have) rows[at] = {};
    }
  }
  std::vector<OffsetRow> out;
  for (auto& [at, row] : rows) {
    if (!is_chosen(choices, at)) continue;
    row.at = at;
    const auto found = ends.of(at);
    if (!found && found.error().code != Errc::kUnreachable) return fail(found.error());
    if (!found) {
      row.unknown = found.error();  // the topic was found: it is this partition alone
    } else if (const auto& log = *found) {
      row.log_start = log->start;
      row.log_end = log->end;
      // What was deleted before it was read is not waiting any more.
      const Offset from = std::max(row.committed.value_or(log->start), log->start);
      row.lag = std::max<std::int64_t>(log->end - from, 0);
    }
    out.push_back(row);
  }
  return out;
}

}  // namespace spool
