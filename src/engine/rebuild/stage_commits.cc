#include "engine/rebuild/stage_commits.h"

#include <algorithm>

#include "store/internal_topics.h"

namespace spool {
namespace {

/// With `of_run`, it passes over the commits that a reset has replaced.
std::string newest_metadata(const GroupRecord& group, const std::string& topic, bool of_run) {
  std::string out;
  std::optional<TimestampMs> newest;
  for (const auto& [at, commit] : commits_in(group, topic)) {
    const CommitNote note = CommitNote::parse(commit.metadata);
    const StageMark mark = StageMark::parse(commit.metadata);
    if (of_run && (mark.reached || (note.lacks_target() && commit.offset == Offset(0)))) continue;
    if (note.time > newest) std::tie(newest, out) = std::tie(note.time, commit.metadata);
  }
  return out;
}

}  // namespace

std::set<std::string> inputs_of(const GroupRecord& group) {
  std::set<std::string> out;
  for (const auto& [at, commit] : group.offsets)
    out.insert(at.topic);
  return out;
}

std::string metadata_of_last_run(const GroupRecord& group, const std::string& topic) {
  return newest_metadata(group, topic, true);
}

bool topic_may_have_records(Admin& admin, const std::string& name,
                            const std::optional<std::map<PartitionId, LogRange>>& within) {
  const auto topic = admin.find_topic(name);
  if (!topic) return topic.error().code != Errc::kNotFound;
  const auto logs = admin.log_ranges(*topic, topic->partitions);
  if (!logs) return true;
  std::vector<Admin::Probe> probes;
  for (const auto& [p, log] : *logs) {
    if (within && !within->contains(p)) continue;
    if (!log) return true;
    const LogRange wanted = within ? within->at(p) : *log;
    const LogRange range{std::max(wanted.start, log->start), std::min(wanted.end, log->end)};
    if (range.start < range.end) probes.push_back({&*topic, p, range});
  }
  if (!probes.empty()) admin.probe_first_records(probes);
  return std::ranges::any_of(probes, [](const auto& p) { return !p.time || p.time->has_value(); });
}

StageMark newest_mark(const GroupRecord& group, const std::string& topic) {
  StageMark out = StageMark::parse(newest_metadata(group, topic, false));
  const CommitNote note = CommitNote::newest(group, topic);
  for (const auto& [at, commit] : commits_in(group, topic))
    out.inherit(commit.metadata, note.targets);
  return out;
}

Result<std::set<std::string>> written_targets(Admin& admin, const GroupRecord& group,
                                              const std::string& input) {
  const CommitNote note = CommitNote::newest(group, input);
  std::set<std::string> out = note.targets;
  if (std::erase_if(out, is_target_pattern) == 0) return out;
  const StageMark mark = newest_mark(group, input);
  TRY_ASSIGN(const auto all, admin.list_topics());
  for (const std::string& name : all | std::views::transform(&TopicInfo::name))
    if (any_target_covers(std::views::keys(mark.outputs), name) && name != note.state &&
        name != note.dead_letter && name != kStatusTopic && commits_in(group, name).empty() &&
        !is_internal_topic(name))
      out.insert(name);
  return out;
}

}  // namespace spool
