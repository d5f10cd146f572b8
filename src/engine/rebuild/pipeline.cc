#include "engine/rebuild/pipeline.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/percent_encoding.h"
#include "base/text_file.h"

namespace spool {

Result<TopicSnapshot> TopicSnapshot::take(Admin& admin, const std::string& name) {
  std::vector<TopicInfo> one(1);
  TRY_ASSIGN(one[0], admin.find_topic(name));
  TRY(admin.load_config(one[0]));
  admin.load_ids_and_replicas(one);
  TopicSnapshot out{std::move(one[0])};
  TRY_ASSIGN(const auto logs, admin.log_ranges(out.info, out.info.partitions));
  for (const auto& [p, log] : logs) {
    TRY_ASSIGN(out.logs[p], log);
  }
  return out;
}

bool TopicSnapshot::has_had_records() const {
  return std::ranges::any_of(logs, [](const auto& log) { return log.second.end > Offset(0); });
}

TopicCreation TopicSnapshot::creation() const {
  TopicCreation out{.name = info.name,
                    .partitions = static_cast<std::int32_t>(info.partitions.size())};
  if (!info.replicas.empty())
    out.replicas = static_cast<std::int32_t>(info.replicas.begin()->second.replicas.size());
  for (const auto& [key, value] : info.config.values())
    out.config.keep(key, value);
  return out;
}

std::optional<Offset> TopicSnapshot::first_offset(std::string_view metadata) const {
  const StageMark mark = StageMark::parse(metadata);
  // `replay --groups` may have copied the commit from another log.
  return has_other_id(mark.inputs, info.name, short_id()) ? std::nullopt : mark.first;
}

Result<const TopicSnapshot*> Pipeline::topic(const std::string& name) {
  if (!topics_.contains(name)) {
    auto taken = TopicSnapshot::take(admin_, name);
    if (!taken && taken.error().code != Errc::kNotFound) return fail(taken.error());
    topics_[name] = taken ? std::optional(std::move(*taken)) : std::nullopt;
  }
  const auto& known = topics_.at(name);
  return known ? &*known : nullptr;
}

bool Pipeline::is_named(const std::string& group) const {
  return std::ranges::contains(named, group);
}

bool Pipeline::is_begun() const {
  return std::ranges::any_of(stages, &PipelineStage::is_blocked);
}

bool Pipeline::is_redrive(const PipelineStage& reader) const {
  const auto feeds = [&](const PipelineStage& s) { return reader.note.writes(s.input); };
  const auto is_source = [&](const PipelineStage& s) {
    return s.note.dead_letter == reader.input && (feeds(s) || std::ranges::any_of(stages, feeds));
  };
  return std::ranges::any_of(stages, is_source) || std::ranges::any_of(others, is_source);
}

const GroupView* Pipeline::other_writer(const std::string& topic) const {
  for (const PipelineStage& stage : others)
    if (stage.note.writes(topic)) return stage.group;
  for (const PipelineStage& stage : stages)
    if (stage.note.writes(topic) && !stage.has_target()) return stage.group;
  return nullptr;
}

Result<PipelineStage> Pipeline::read_stage(const GroupView& group, const std::string& input) {
  PipelineStage out{&group, input, CommitNote::newest(group.record, input),
                    newest_mark(group.record, input)};
  TRY_ASSIGN(out.written, written_targets(admin_, group.record, input));
  if (out.note.state) out.written.insert(*out.note.state);
  for (const auto& [at, commit] : out.commits()) {
    if (has_note_or_mark(commit.metadata)) out.is_foreign = false;
    for (auto rest = metadata_value(commit.metadata, kRebuildWord); !rest.empty();)
      if (is_named(percent_decode(take_field(rest, ',')))) out.is_blocked = true;
    const auto creation = TopicCreation::parse(metadata_value(commit.metadata, kCreateWord));
    if (creation && out.note.writes(creation->name)) out.creation = creation;
  }
  // written_targets() lacks a topic of a pattern that is deleted at the moment.
  if (out.creation) out.written.insert(out.creation->name);
  return out;
}

bool Pipeline::belongs(const PipelineStage& stage) const {
  if (stage.is_blocked || (is_named(stage.name()) && stage.has_target())) return true;
  const auto is_emptied = [&](const std::string& topic) { return emptied.contains(topic); };
  const auto shares_store = [&](const PipelineStage& other) {
    return other.group == stage.group && other.note.store == stage.note.store;
  };
  // A topic that has never had records has given its readers nothing. So the stages that a killed
  // rebuild has finished stay out.
  const bool loses_input =
      used.contains(stage.input) || (is_emptied(stage.input) && is_named(stage.name()));
  const bool is_affected = loses_input || std::ranges::any_of(stage.written, is_emptied) ||
                           std::ranges::any_of(stage.note.tables, is_emptied) ||
                           (!stage.note.store.empty() && std::ranges::any_of(stages, shares_store));
  return is_affected && !is_redrive(stage);
}

/// Looks at all stages, because a new one may be the last other writer of earlier dead letters.
Result<void> Pipeline::add_written_topics() {
  for (PipelineStage& stage : stages) {
    if (const auto& letters = stage.note.dead_letter; letters && other_writer(*letters) == nullptr)
      stage.written.insert(*letters);
    for (const std::string& name : stage.written) {
      emptied.insert(name);
      TRY_ASSIGN(const TopicSnapshot* const found, topic(name));
      if (found != nullptr && found->has_had_records()) used.insert(name);
    }
  }
  return {};
}

Result<void> Pipeline::check_named_groups() const {
  // A killed rebuild may have deleted the offsets of a named group.
  if (is_begun()) return {};
  for (const std::string& name : named) {
    if (!groups_.contains(name)) return fail(admin_.unknown_group(name));
    TRY(groups_.at(name));
    if (!std::ranges::contains(stages, name, &PipelineStage::name))
      return fail(Errc::kConflict,
                  fmt::format("the commits of group '{}' name no target to rebuild", name),
                  {"to read its topics again, use --all-topics --to-earliest"});
  }
  return {};
}

/// `path` has the topics that lead to this one.
void Pipeline::add_to_order(const std::string& name, std::set<std::string> path) {
  if (!path.insert(name).second) {
    obstacles.insert(fmt::format("a later stage writes back to '{}'", name));
    return;
  }
  if (std::ranges::contains(order, name)) return;
  for (const PipelineStage& reader : stages)
    for (const std::string& next : reader.written)
      if (reader.input == name) add_to_order(next, path);
  order.push_back(name);
}

Result<void> Pipeline::find() {
  TRY_ASSIGN(groups_, admin_.describe_groups([](const std::string&) { return true; }));
  for (const auto& [name, group] : groups_) {
    if (!group) {
      obstacles.insert(group.error().summary());
      continue;
    }
    std::set<std::string> inputs = inputs_of(group->record);
    // A member may read a topic in which its group has not committed yet.
    for (const LiveMember& member : group->members)
      if (!member.record.topic.empty()) inputs.insert(member.record.topic);
    for (const std::string& input : inputs) {
      TRY_ASSIGN(PipelineStage stage, read_stage(*group, input));
      others.push_back(std::move(stage));
    }
  }
  for (;;) {
    const auto next = std::ranges::find_if(others, [&](const auto& s) { return belongs(s); });
    if (next == others.end()) break;
    stages.splice(stages.end(), others, next);
    TRY(add_written_topics());
  }
  for (const std::string& name : emptied)
    add_to_order(name, {});
  return check_named_groups();
}

}  // namespace spool
