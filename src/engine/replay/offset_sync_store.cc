#include "engine/replay/offset_sync_store.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "engine/backup/manifest.h"
#include "engine/replay/copied_offsets.h"

namespace spool {
namespace {

/// Returns the limit for each partition. It is small, because every checkpoint rewrites the file.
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

/// Returns whether `topics backup` or `replay --verbatim --groups` has written this directory.
bool is_backup_with_groups(Store& store) {
  return store.env().fs.stat(join_path(store.root(), backup::kManifestFile)) ||
         !read_copied_offsets(store).empty();
}

}  // namespace

OffsetSyncStore::OffsetSyncStore(ResumeFile& file, ReplaySources& sources,
                                 const ReplayTargets& targets, const ReplayOptions& options)
    : file_(file),
      sources_(sources),
      targets_(targets),
      options_(options),
      copies_(sources.size()) {
  for (const std::string& note : file_.input().notes) {
    std::string_view text = note;
    const std::string_view kind = take_field(text);
    const int key_fields = kind == "ranges" || kind == "origin" ? 2 : 1;
    for (int i = 0; i < key_fields; ++i)
      (void)take_field(text);
    notes_[note.substr(0, note.size() - text.size() - 1)] = text;
  }
  (void)number(std::exchange(notes_["filter last"], std::to_string(options_.filter)),
               killed_filter_);
  for (ReplaySource& s : sources_) {
    Copy& copy = copies_[s.index];
    by_number_[s.number] = &s;
    const auto extract_note = [&](std::string_view kind) {
      const auto note = notes_.extract(note_key(kind, s.at()));
      return note && s.resumed ? OffsetRanges::parse(note.mapped()) : std::nullopt;
    };
    copy.ranges = extract_note("ranges");
    const auto origin = extract_note("origin");
    const auto end =
        file_.target().ends.find({options_.target_name(s.at().topic), s.at().partition});
    if (s.resumed && !copy.ranges && end != file_.target().ends.end())
      copy.ranges.emplace(origin ? origin->begin() : OffsetPair{},
                          OffsetPair{file_.source(s.number).next, end->second.offset},
                          options_.filter);
  }
  file_.on_stored = std::bind_front(&OffsetSyncStore::on_stored, this);
  file_.before_checkpoint = [this] { write_notes(); };
}

void OffsetSyncStore::on_stored(const StoredRun& run) {
  const auto source = by_number_.find(run.source);
  if (source == by_number_.end()) return;
  Copy& copy = copies_[source->second->index];
  if (!copy.ranges || run.at.partition != source->second->at().partition) return;
  copy.ranges->add(
      run.source_end, run.base, run.records, is_opening_ ? killed_filter_ : options_.filter,
      targets_.producer().directory() == nullptr && std::exchange(copy.after_commit, false));
  copy.ranges->shrink(ranges_max(sources_.size()));
}

void OffsetSyncStore::write_notes() {
  InputProgress::Notes& notes = file_.input().notes;
  notes = {};
  for (const auto& [key, text] : notes_)
    notes.push_back(fmt::format("{} {}", key, text));
  for (ReplaySource& s : sources_) {
    Copy& copy = copies_[s.index];
    if (!s.rule->keep || targets_.merges_topics()) {
      copy.ranges.reset();
      continue;
    }
    const TopicPartition at{s.target->name(), s.at().partition};
    if (!copy.ranges || (is_opening_ && file_.shortened.contains(at)))
      copy.ranges.emplace(OffsetPair{s.start, file_.target().ends[at].offset});
    // Offsets that were skipped before this run began were deleted, whatever the filter.
    copy.ranges->skip_to(s.done, is_opening_ ? 0 : options_.filter);
    copy.after_commit = copy.ranges->end().target > copy.ranges->begin().target;
    copy.ranges->shrink(ranges_max(sources_.size()));
    notes.push_back(fmt::format("{} {}", note_key("ranges", s.at()), copy.ranges->text()));
  }
}

/// A restored topic replaces its original, so consumers come back with its old offsets. Users do
/// not expect those to hold in any other copy, which therefore gets no warning.
void OffsetSyncStore::warn_of_changed_offsets() {
  Store* const source = sources_.from().backend->store();
  if (!options_.to_cluster || source == nullptr || !is_backup_with_groups(*source)) return;
  for (const ReplaySource& s : sources_) {
    Copy& copy = copies_[s.index];
    const std::string& topic = s.at().topic;
    if (options_.target_name(topic) != topic || !copy.ranges ||
        std::ranges::none_of(copy.ranges->ranges(), changes_offsets))
      continue;
    if (!notes_.emplace("warned " + topic, "offsets").second) continue;
    sources_.set_changed();
    sources_.reporter().warning(
        fmt::format("topic '{}' has other offsets than in the backup, so a consumer that stores "
                    "its own offsets may skip records",
                    topic),
        {"clear the positions of --offsets-from and --offsets-file before such a consumer starts; "
         "see \"Restoring a cluster\" in spool-backup(7)"});
  }
}

Result<void> OffsetSyncStore::move_groups(GroupOffsetSync& groups) {
  std::vector<CopiedPartition> partitions;
  for (const ReplaySource& s : sources_) {
    auto& ranges = copies_[s.index].ranges;
    partitions.push_back({s.info, &s.target->info(), s.at().partition, s.done,
                          ranges ? &*ranges : nullptr, !s.resumed});
  }
  TRY_ASSIGN(const GroupOffsets offsets, read_group_offsets(groups.source(), options_.groups));
  warn_of_changed_offsets();
  TRY_ASSIGN(const bool moved, groups.move(offsets, partitions, notes_));
  if (moved) sources_.set_changed();
  return {};
}

}  // namespace spool
