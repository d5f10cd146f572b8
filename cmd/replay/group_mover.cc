#include "replay/group_mover.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"

namespace spool {
namespace {

/// The metadata of a translated offset. A consumer's commit replaces it.
constexpr std::string_view kTranslated = "spool replay";
constexpr std::int64_t kActiveGroupRetryMs = 2000;

std::string target_place(const CopiedRange& range) {
  return fmt::format("{}-{}", range.target->name, range.partition.value());
}

}  // namespace

Result<void> check_groups(Backend& source, const std::vector<TopicInfo>& topics,
                          const ReplayOptions& options, const ConsumerOptions& reading) {
  TRY_ASSIGN(const auto admin, source.admin());
  for (const std::string& name : options.groups) {
    TRY_ASSIGN(const auto group, admin->fetch_offsets(name));
    const auto selected = [&](const auto& offset) {
      return std::ranges::count(topics, offset.first.topic, &TopicInfo::name) > 0;
    };
    if (group && std::ranges::any_of(group->offsets, selected)) continue;
    const std::string none =
        group ? fmt::format("group '{}' has no offsets in the replayed topics", name)
              : unknown_group(name).context + " on the source";
    if (!options.read.follow) return fail(Errc::kNotFound, none);
    reading.notice(none + "; waiting for its first commit");
  }
  return {};
}

Result<std::unique_ptr<GroupMover>> GroupMover::open(Backend& from, Backend& to,
                                                     const ReplayOptions& options,
                                                     const ConsumerOptions& reading,
                                                     OffsetTranslator::Selects selects) {
  std::unique_ptr<GroupMover> out(new GroupMover(options, reading.notice));
  TRY_ASSIGN(out->source_, from.admin());
  TRY_ASSIGN(out->target_, to.admin());
  ConsumerOptions searching;
  searching.few_records = true;
  searching.timeout_ms = reading.timeout_ms;
  searching.notice = searching.on_damage = [](const std::string& /*text*/) {};
  TRY_ASSIGN(out->target_reader_, to.consumer(searching));
  searching.read_committed = reading.read_committed;
  searching.skip_damaged = reading.skip_damaged;
  TRY_ASSIGN(out->source_reader_, from.consumer(searching));
  out->translator_.emplace(*out->source_reader_, *out->target_reader_, std::move(selects),
                           !options.timestamps_now);
  return out;
}

Result<void> GroupMover::move(const std::vector<CopiedRange>& ranges) {
  for (const std::string& name : options_.groups) {
    Group& group = groups_[name];
    if (steady_ms() < group.retry_ms) continue;
    TRY_ASSIGN(const auto record, source_->fetch_offsets(name));
    Due due;
    for (const CopiedRange& range : ranges) {
      const TopicPartition at{range.source->name, range.partition};
      const auto committed = committed_offset(record, at);
      if (!committed) continue;
      const Offset offset = std::min(*committed, range.end.source);
      if (offset != group.moved[at].source) due.emplace_back(&range, offset);
    }
    if (due.empty()) continue;
    auto done = commit(name, group, due);
    if (!done && done.error().code != Errc::kConflict) return done;
    if (!std::exchange(group.active, !done) && !done)
      notice_(fmt::format("group '{}' is active on the target, so its offsets are left alone{}",
                          name, options_.read.follow ? " until its members have left" : ""));
    if (!done) group.retry_ms = steady_ms() + kActiveGroupRetryMs;
  }
  return {};
}

/// Errc::kConflict if the group has members.
Result<void> GroupMover::commit(const std::string& name, Group& group, const Due& due) {
  std::set<std::string> topics;
  OffsetUpdate update;
  for (const auto& [range, offset] : due)
    if (topics.insert(range->target->name).second) update.topics.push_back(*range->target);
  TRY_ASSIGN(const auto lock, target_->lock_idle_group(name, topics));
  TRY_ASSIGN(const auto present, target_->fetch_offsets(name));
  auto moved = group.moved;
  for (const auto& [range, offset] : due) {
    Moved& last = moved[{range->source->name, range->partition}];
    OffsetTranslator::Place place{offset};
    if (!options_.verbatim) {
      TRY_ASSIGN(place, translator_->translate(*range, offset, last.found));
    }
    const bool first = std::exchange(last.source, offset) < Offset(0);
    if (place.found && offset >= range->begin.source) last.found = {offset, place.offset};
    const TopicPartition at{range->target->name, range->partition};
    if (present && present->offsets.contains(at)) {
      TRY_ASSIGN(const bool replace, replaces(name, *range, present->offsets.at(at), place, first));
      if (!replace) continue;
    }
    if (!place.found)
      notice_(
          fmt::format("group '{}' continues at offset {} of {} and may read records again: its "
                      "first unread record is gone from the source or the copy",
                      name, place.offset.value(), target_place(*range)));
    update.changes.push_back({at, place.offset, std::string(kTranslated)});
  }
  if (!update.changes.empty()) TRY(target_->alter_offsets(name, update));
  group.moved = std::move(moved);
  return {};
}

/// Whether the translated offset replaces the one that the group has on the target.
Result<bool> GroupMover::replaces(const std::string& name, const CopiedRange& range,
                                  const OffsetValue& present, OffsetTranslator::Place place,
                                  bool first) {
  const auto leave = [&](std::string_view why) {
    notice_(fmt::format("group '{}' keeps offset {} of {}, because {}", name,
                        present.offset.value(), target_place(range), why));
    return false;
  };
  if (present.offset == place.offset) return false;
  if (present.offset < std::min(range.begin.target, place.offset)) {
    TRY_ASSIGN(const bool unread, target_->has_records(*range.target, range.partition,
                                                       {present.offset, range.begin.target}));
    if (unread) return leave("it has not read the records that were there before the copy");
  }
  if (present.offset < place.offset || (range.fresh && first)) return true;
  if (present.metadata == kTranslated) return place.found;
  TRY_ASSIGN(const auto logs, target_->log_ranges(*range.target, {range.partition}));
  TRY_ASSIGN(const LogRange log, logs.at(range.partition));
  return present.offset > log.end || leave("it has read further there than on the source");
}

}  // namespace spool
