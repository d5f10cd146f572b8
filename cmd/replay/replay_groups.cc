/// What a replay keeps in its resume file for --groups, as notes:
///
///   ranges TOPIC PARTITION TEXT        of a source partition, as OffsetRanges::text() has it
///   moved KEY OFFSET                   what was last committed for a group and a target partition
///   filter last FILTER                 that of the run which saved the file
///   warned TOPIC offsets               the user knows that the restored topic has other offsets
///   origin TOPIC PARTITION FROM TO     in older files: where the copy begins

#include <algorithm>

#include <fmt/format.h>

#include "backup/manifest.h"
#include "base/text_file.h"
#include "mirror/copied_offsets.h"
#include "replay/replayer.h"

namespace spool {
namespace {

/// The file is rewritten at every checkpoint, so all partitions share this many.
std::size_t ranges_max(std::size_t partitions) {
  constexpr std::size_t kRangesMax = 128;
  constexpr std::size_t kRangesPerPartitionMin = 8;
  return std::max(kRangesMax / partitions, kRangesPerPartitionMin);
}

std::string note_key(std::string_view kind, const TopicPartition& at) {
  return fmt::format("{} {} {}", kind, at.topic, at.partition.value());
}

bool changes_offsets(const OffsetRanges::Range& range) {
  return range.records != 0 &&
         (range.begin.source != range.begin.target || !range.whole() || !range.dense());
}

/// Whether `topics backup` or `replay --verbatim --groups` has written this directory.
bool is_backup_with_groups(Store& store) {
  return store.env().fs.stat(join_path(store.root(), backup::kManifestFile)) ||
         !read_copied_offsets(store).empty();
}

}  // namespace

/// Before the targets are opened, because that tells what a killed run has stored.
void Replayer::track_ranges() {
  for (const std::string& note : file_->input().notes) {
    std::string_view text = note;
    const std::string_view kind = take_field(text);
    const int key_fields = kind == "ranges" || kind == "origin" ? 2 : 1;
    for (int i = 0; i < key_fields; ++i)
      (void)take_field(text);
    notes_[note.substr(0, note.size() - text.size() - 1)] = text;
  }
  std::uint32_t killed_filter = options_.filter;
  (void)number(std::exchange(notes_["filter last"], std::to_string(options_.filter)),
               killed_filter);
  std::map<std::int32_t, ReplaySource*> by_number;
  for (ReplaySource& s : sources_) {
    by_number[s.number] = &s;
    const auto noted = [&](std::string_view kind) {
      const auto note = notes_.extract(note_key(kind, s.at()));
      return note && s.resumed ? OffsetRanges::parse(note.mapped()) : std::nullopt;
    };
    s.ranges = noted("ranges");
    const auto origin = noted("origin");
    const auto end = file_->target().ends.find({target_name(s.at().topic), s.at().partition});
    if (s.resumed && !s.ranges && end != file_->target().ends.end())
      s.ranges.emplace(origin ? origin->begin() : OffsetPair{},
                       OffsetPair{file_->source(s.number).next, end->second.offset},
                       options_.filter);
  }
  file_->on_stored = [this, killed_filter, by_number = std::move(by_number)](const StoredRun& run) {
    const auto source = by_number.find(run.source);
    if (source == by_number.end()) return;
    ReplaySource& s = *source->second;
    if (!s.ranges || run.at.partition != s.at().partition) return;
    s.ranges->add(run.source_end, run.base, run.records,
                  phase_ == Phase::kOpening ? killed_filter : options_.filter,
                  ends_.writer == nullptr && std::exchange(s.after_commit, false));
    s.ranges->shrink(ranges_max(sources_.size()));
  };
  file_->before_checkpoint = [this] { note_ranges(); };
}

void Replayer::note_ranges() {
  std::vector<std::string>& notes = file_->input().notes;
  notes.clear();
  for (const auto& [key, text] : notes_)
    notes.push_back(fmt::format("{} {}", key, text));
  const bool merged = rules_.size() < ends_.topics.size();
  for (ReplaySource& s : sources_) {
    if (!s.rule->keep || merged) {
      s.ranges.reset();
      continue;
    }
    const TopicPartition at{s.target->name(), s.at().partition};
    if (!s.ranges || (phase_ == Phase::kOpening && file_->shortened.contains(at)))
      s.ranges.emplace(OffsetPair{s.start, file_->target().ends[at].offset});
    // What was passed over before this run began was deleted, whatever the filter.
    s.ranges->skip_to(s.done, phase_ == Phase::kOpening ? 0 : options_.filter);
    s.after_commit = s.ranges->end().target > s.ranges->begin().target;
    s.ranges->shrink(ranges_max(sources_.size()));
    notes.push_back(fmt::format("{} {}", note_key("ranges", s.at()), s.ranges->text()));
  }
}

/// A restored topic takes the place of its original, so consumers come back with its old offsets.
/// Nobody expects those to hold in any other copy.
void Replayer::warn_of_changed_offsets() {
  Store* const source = ends_.from->store();
  if (!options_.to_cluster || source == nullptr || !is_backup_with_groups(*source)) return;
  for (const ReplaySource& s : sources_) {
    const std::string& topic = s.at().topic;
    if (target_name(topic) != topic || !s.ranges ||
        std::ranges::none_of(s.ranges->ranges(), changes_offsets))
      continue;
    if (!notes_.emplace("warned " + topic, "offsets").second) continue;
    changed_ = true;
    common_.reporter.warning(
        fmt::format("topic '{}' has other offsets than in the backup, so a consumer that stores "
                    "its own offsets may skip records",
                    topic),
        {"clear the positions of --offsets-from and --offsets-file before such a consumer starts; "
         "see \"Restoring a cluster\" in spool-backup(7)"});
  }
}

/// Everything below ReplaySource::done must be in a durable checkpoint.
Result<void> Replayer::move_groups() {
  std::vector<CopiedPartition> copies;
  for (const ReplaySource& s : sources_)
    if (!ends_.refused.contains(s.at().topic))
      copies.push_back({s.info, &s.target->info(), s.at().partition, s.done,
                        s.ranges ? &*s.ranges : nullptr, !s.resumed && !options_.verbatim});
  TRY_ASSIGN(const GroupOffsets offsets,
             options_.verbatim ? covered_offsets()
                               : read_group_offsets(groups_->source(), options_.groups));
  if (options_.verbatim) {
    const CopiedOffsets before = read_copied_offsets(*ends_.store);
    CopiedOffsets now = before;
    TRY(groups_->move(offsets, copies, now));
    return save_copied_offsets(*ends_.store, before, std::move(now));
  }
  warn_of_changed_offsets();
  TRY_ASSIGN(const bool moved, groups_->move(offsets, copies, notes_));
  changed_ = changed_ || (moved && file_ != nullptr);
  return {};
}

}  // namespace spool
