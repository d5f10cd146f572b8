#include "engine/replay/group_offset_sync.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "base/clock.h"
#include "base/crc32c.h"
#include "group/commit_witness.h"
#include "runtime/job_advice.h"

namespace spool {
namespace {

using TranslationKind = OffsetTranslator::Translation::Kind;

constexpr std::int64_t kActiveGroupRetryMs = 2000;

std::string target_partition_name(const CopiedPartition& copy) {
  return fmt::format("{}-{}", copy.target->name, copy.partition.value());
}

std::string moved_key(const std::string& group, const CopiedPartition& copy) {
  return fmt::format("moved {}/{:08x}", target_partition_name(copy), crc32c(as_bytes(group)));
}

bool is_replay_metadata(const std::string& metadata) {
  return metadata == kTranslated || metadata == kCopiedMark;
}

}  // namespace

Result<std::vector<Error>> missing_groups(Backend& source, const std::vector<TopicInfo>& topics,
                                          const ReplayOptions& options,
                                          const ConsumerOptions& reading) {
  TRY_ASSIGN(const auto admin, source.admin());
  std::vector<Error> out;
  for (const std::string& name : options.groups) {
    TRY_ASSIGN(const auto group, admin->fetch_offsets(name));
    const auto selected = [&](const auto& offset) {
      return std::ranges::count(topics, offset.first.topic, &TopicInfo::name) > 0;
    };
    if (group && std::ranges::any_of(group->offsets, selected)) continue;
    const std::string none =
        group ? fmt::format("group '{}' has no offsets in the replayed topics", name)
              : admin->unknown_group(name).context;
    if (options.read.follow) {
      reading.reporter.event(none + "; waiting for its first commit");
    } else {
      out.push_back(Error{Errc::kNotFound, 0, none}.with_hint(
          options.verbatim ? "that does not stop the copy; if the group is gone for good, remove "
                             "it from --groups"
                           : ""));
    }
  }
  return out;
}

Result<std::unique_ptr<GroupOffsetSync>> GroupOffsetSync::open(Backend& from, Backend& to,
                                                               const ReplayOptions& options,
                                                               const ConsumerOptions& reading,
                                                               OffsetTranslator::Selects selects,
                                                               ResumeFile* file) {
  std::unique_ptr<GroupOffsetSync> out(new GroupOffsetSync(options, reading.reporter, file));
  TRY_ASSIGN(out->source_, from.admin());
  TRY_ASSIGN(out->target_, to.admin());
  ConsumerOptions searching;
  searching.few_records = true;
  searching.on_damage = [](const std::string& /*text*/) {};
  searching.timeout_ms = reading.timeout_ms;
  TRY_ASSIGN(out->target_reader_, to.consumer(searching));
  searching.read_committed = reading.read_committed;
  searching.skip_damaged = reading.skip_damaged;
  TRY_ASSIGN(out->source_reader_, from.consumer(searching));
  out->translator_.emplace(*out->source_reader_, *out->target_reader_, std::move(selects),
                           options.filter);
  return out;
}

Result<bool> GroupOffsetSync::move(const GroupOffsets& offsets,
                                   const std::vector<CopiedPartition>& copies, Notes& notes) {
  bool changed = false;
  for (const auto& [name, record] : offsets) {
    Group& group = groups_[name];
    if (steady_ms() < group.retry_ms) continue;
    std::vector<Due> due;
    for (const CopiedPartition& copy : copies) {
      const TopicPartition at{copy.source->name, copy.partition};
      const auto committed = committed_offset(record, at);
      if (!committed) continue;
      const Offset offset = std::min(*committed, copy.done);
      if (offset == group.moved[at].source) continue;
      std::string metadata = without_kept_token(without_witness(record->offsets.at(at).metadata));
      if (is_replay_metadata(metadata)) metadata.clear();
      // A plain consume may have advanced a group of Kafka Streams, which cannot decode its note.
      if (is_only_a_time(metadata)) metadata = mark_for(metadata);
      if (metadata.empty() && options_.verbatim) metadata = kCopiedMark;
      due.push_back({&copy, offset, std::move(metadata)});
    }
    if (due.empty()) continue;
    auto done = commit(name, group, due, notes);
    if (!done && done.error().code != Errc::kConflict) return done;
    changed = changed || done.value_or(false);
    if (!std::exchange(group.active, !done) && !done) {
      const std::string text =
          fmt::format("group '{}' is active on the target, so its offsets are left alone", name);
      if (options_.read.follow)
        reporter_.event(text + " until its members have left");
      else
        JobAdvice{reporter_, file_}.give(
            fmt::format("active-{:08x}", crc32c(as_bytes(name))), text,
            {"if the group has moved for good, remove it from --groups"});
    }
    if (!done) group.retry_ms = steady_ms() + kActiveGroupRetryMs;
  }
  return changed;
}

/// Commits one group's due offsets, and returns whether it changed any. Returns Errc::kConflict if
/// the group has members.
Result<bool> GroupOffsetSync::commit(const std::string& name, Group& group,
                                     const std::vector<Due>& due, Notes& notes) {
  std::set<std::string> topics;
  OffsetUpdate update;
  for (const Due& d : due)
    if (topics.insert(d.copy->target->name).second) update.topics.push_back(*d.copy->target);
  TRY_ASSIGN(const auto lock, target_->lock_idle_group(name, topics));
  TRY_ASSIGN(const auto record, target_->fetch_offsets(name));
  auto moved = group.moved;
  Notes new_notes;
  for (const auto& [copy, offset, metadata] : due) {
    Moved& last = moved[{copy->source->name, copy->partition}];
    const TopicPartition at{copy->target->name, copy->partition};
    const std::optional<Offset> present = committed_offset(record, at);
    // A reset keeps the metadata, so in a verbatim copy a replay's metadata proves nothing unless
    // the offset is the source's. The source's own commit time, or what has replaced it, also
    // counts.
    if (options_.verbatim && present == offset) {
      const std::string found =
          without_kept_token(without_witness(record->offsets.at(at).metadata));
      if (is_replay_metadata(found) || (found == metadata && has_note_or_mark(found)))
        new_notes[moved_key(name, *copy)] = std::to_string(offset.value());
    }
    const bool first = std::exchange(last.source, offset) < Offset(0);
    OffsetTranslator::Translation translated{offset};
    if (copy->ranges != nullptr) {
      // An offset that is left from before the copy says nothing of what was read.
      const Offset read = copy->fresh && first ? Offset(0) : present.value_or(Offset(0));
      TRY_ASSIGN(translated, translator_->translate(*copy, offset, read, last.found));
      if (translated.kind == TranslationKind::kExact && offset >= copy->ranges->begin().source)
        last.found = {offset, translated.offset};
    }
    bool replace = true;
    if (present) {
      const auto note = notes.find(moved_key(name, *copy));
      const bool has_our_metadata =
          !options_.verbatim && is_replay_metadata(record->offsets.at(at).metadata);
      const bool is_in_notes =
          note != notes.end() && note->second == std::to_string(present->value());
      const bool ours = has_our_metadata || is_in_notes;
      TRY_ASSIGN(replace, replaces(name, *copy, *present, translated, ours, first));
    }
    if (translated.kind >= TranslationKind::kEarlier && (replace || present == translated.offset))
      reporter_.warning(
          fmt::format("group '{}' continues at offset {} of {} and may read records again", name,
                      translated.offset.value(), target_partition_name(*copy)),
          {translated.kind == TranslationKind::kBeforeForeign
               ? "it must not skip what other writers have stored there"
               : "its offset is not known exactly, because records were deleted or copied with "
                 "other options"});
    if (!replace) continue;
    update.changes.push_back({at, translated.offset, metadata});
    new_notes[moved_key(name, *copy)] = std::to_string(translated.offset.value());
  }
  if (!update.changes.empty()) TRY(target_->alter_offsets(name, update));
  group.moved = std::move(moved);
  new_notes.merge(notes);
  notes = std::move(new_notes);
  return !update.changes.empty();
}

/// Returns whether the translated offset replaces `present`, the group's offset on the target.
/// `ours` says that a replay committed that one, and `first` that this is the attempt's first
/// translation.
Result<bool> GroupOffsetSync::replaces(const std::string& name, const CopiedPartition& copy,
                                       Offset present, OffsetTranslator::Translation translated,
                                       bool ours, bool first) {
  const auto leave = [&](std::string_view why) {
    const std::string text = fmt::format("group '{}' keeps offset {} of {}, because {}", name,
                                         present.value(), target_partition_name(copy), why);
    if (file_ == nullptr)
      reporter_.event(text);
    else
      JobAdvice{reporter_, file_}.give(
          fmt::format("keeps-{:08x}", crc32c(as_bytes(moved_key(name, copy).append(why)))), text);
    return false;
  };
  if (present == translated.offset) return false;
  const Offset begin = copy.ranges != nullptr ? copy.ranges->begin().target : Offset(0);
  if (present < std::min(begin, translated.offset)) {
    Admin::Probe probe{&*copy.target, copy.partition, {present, begin}};
    target_->probe_first_records({&probe, 1});
    TRY_ASSIGN(const auto unread, probe.time);
    if (unread) return leave("it has not read the records that were there before the copy");
  }
  if (present < translated.offset || (copy.fresh && first) || ours) return true;
  TRY_ASSIGN(const auto logs, target_->log_ranges(*copy.target, {copy.partition}));
  TRY_ASSIGN(const LogRange log, logs.at(copy.partition));
  return present > log.end || leave("it has read further there than on the source");
}

}  // namespace spool
