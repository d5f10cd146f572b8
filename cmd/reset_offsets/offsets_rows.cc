#include "reset_offsets/offsets_rows.h"

#include <algorithm>
#include <initializer_list>

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool {

namespace {

PlanColumn::Role plan_column_role(std::string_view name) {
  using enum PlanColumn::Role;
  std::string key;
  for (const char c : name) {
    if (c >= 'A' && c <= 'Z') key += static_cast<char>(c - 'A' + 'a');
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) key += c;
  }
  using Words = std::initializer_list<std::string_view>;
  const auto is = [&](Words words) { return std::ranges::find(words, key) != words.end(); };
  const auto has = [&](Words words) {
    return std::ranges::any_of(words, [&](auto w) { return key.find(w) != std::string::npos; });
  };
  if (is({"group", "groupid", "groupname", "consumergroup", "consumergroupid",
          "consumergroupname"}))
    return kGroup;
  if (is({"topic", "topicname"})) return kTopic;
  if (is({"topicid"})) return kTopicId;
  if (is({"partition", "partitionid"})) return kPartition;
  if (is({"offset", "currentoffset", "committedoffset"})) return kOffset;
  if (is({"new", "newoffset", "targetoffset"})) return kNewOffset;
  if (has({"group"})) return kMaybeGroup;
  const bool informational = has({"startoffset", "endoffset", "beginning", "earliest", "latest",
                                  "high", "low", "old", "prev", "lag"});
  return is({"target"}) || (has({"offset"}) && !informational) ? kMaybeOffset : kIgnored;
}

/// Quotes text from the file for an error message, shortened and safe to print on a terminal.
std::string plan_excerpt(std::string_view text) {
  constexpr std::size_t kExcerptBytes = 80;
  return fmt::format("{:?}{}", text.substr(0, kExcerptBytes),
                     text.size() > kExcerptBytes ? "..." : "");
}

}  // namespace

PlanColumn::PlanColumn(std::string_view column_name)
    : name(column_name), role(plan_column_role(column_name)) {}

Unexpected PlanRows::invalid(const std::string& place, std::string_view why) const {
  return fail(Errc::kInvalid, fmt::format("{}, {}: {}", file_name_, place, why));
}

/// The field with this role, or nullptr. If there are several, they must agree.
Result<const PlanField*> PlanRows::field(const PlanRow& row, PlanColumn::Role role,
                                         const std::string& place) const {
  const PlanField* found = nullptr;
  for (const PlanField& f : row) {
    if (f.column.role != role) continue;
    if (found != nullptr && found->value != f.value)
      return invalid(place,
                     fmt::format("ambiguous fields: {} is {} but {} is {}; remove one of them",
                                 plan_excerpt(found->column.name), plan_excerpt(found->value),
                                 plan_excerpt(f.column.name), plan_excerpt(f.value)));
    found = &f;
  }
  return found;
}

Result<void> PlanRows::add(const PlanRow& row, const std::string& place) {
  using enum PlanColumn::Role;
  TRY_ASSIGN(const PlanField* const group, field(row, kGroup, place));
  TRY_ASSIGN(const PlanField* const topic, field(row, kTopic, place));
  TRY_ASSIGN(const PlanField* const topic_id, field(row, kTopicId, place));
  TRY_ASSIGN(const PlanField* const partition, field(row, kPartition, place));
  TRY_ASSIGN(const PlanField* offset, field(row, kNewOffset, place));
  for (const PlanField& f : row) {
    const bool maybe_group = f.column.role == kMaybeGroup && group == nullptr;
    if (maybe_group || (f.column.role == kMaybeOffset && offset == nullptr))
      return invalid(
          place, fmt::format("ambiguous field {}; rename it to \"{}\" to use it, or remove it",
                             plan_excerpt(f.column.name), maybe_group ? "group" : "new_offset"));
  }
  if (offset == nullptr) {
    TRY_ASSIGN(offset, field(row, kOffset, place));
  }
  if (offset != nullptr && (offset->value.empty() || offset->value == "-")) return {};
  if (topic == nullptr || partition == nullptr || offset == nullptr)
    return invalid(place, "expected fields named topic, partition and offset");

  const auto bad = [&](const PlanField& f, std::string_view what) {
    return invalid(place, fmt::format("{} is not a valid {}", plan_excerpt(f.value), what));
  };
  std::int32_t index = 0;
  std::int64_t next = 0;
  if (!check_topic_name(topic->value)) return bad(*topic, "topic name");
  // Data frames write a column that has empty cells as floating point.
  const auto digits = [](std::string_view text) {
    return text.ends_with(".0") ? text.substr(0, text.size() - 2) : text;
  };
  if (!spool::number(digits(partition->value), index) || index < 0)
    return bad(*partition, "partition");
  if (!spool::number(digits(offset->value), next) || next < 0) return bad(*offset, "offset");
  if (group != nullptr && group->value.empty())
    return invalid(place, "the group is empty; name it in every row, or remove the field");
  if (topic_id != nullptr && !topic_id->value.empty()) {
    const auto id = Uuid::parse(topic_id->value);
    if (!id) return bad(*topic_id, "topic ID");
    TRY(add_topic_id(topic->value, *id, place));
  }
  return insert(group != nullptr ? group->value : "", {topic->value, PartitionId(index)},
                {Offset(next), place});
}

Result<void> PlanRows::insert(const std::string& group, const TopicPartition& at,
                              const Entry& entry) {
  auto& groups = entries_[at];
  const auto agrees_with = [&](const Entry& other) -> Result<void> {
    if (other.offset == entry.offset) return {};
    return invalid(entry.place,
                   fmt::format("offset {} for {}-{} conflicts with offset {} at {}; keep one row "
                               "per group and partition",
                               entry.offset.value(), at.topic, at.partition.value(),
                               other.offset.value(), other.place));
  };
  const auto [own, added] = groups.try_emplace(group, entry);
  if (!added) return agrees_with(own->second);
  // A row without a group applies to every group.
  if (group.empty())
    for (const auto& other : groups)
      TRY(agrees_with(other.second));
  const auto all = groups.find("");
  return all == groups.end() ? Result<void>() : agrees_with(all->second);
}

Result<void> PlanRows::add_topic_id(const std::string& topic, const Uuid& id,
                                    const std::string& place) {
  const Uuid& known = topic_ids_.try_emplace(topic, id).first->second;
  if (known == id) return {};
  return invalid(place, fmt::format("topic {} has two IDs, {} and {}; keep the rows of only one",
                                    plan_excerpt(topic), known.text(), id.text()));
}

FileOffsets PlanRows::offsets() const {
  FileOffsets out;
  for (const auto& [at, groups] : entries_) {
    for (const auto& [group, entry] : groups)
      out.groups[group][at] = entry.offset;
    if (const auto id = topic_ids_.find(at.topic); id != topic_ids_.end())
      out.topic_ids.insert(*id);
  }
  return out;
}

}  // namespace spool
