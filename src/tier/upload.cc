#include "tier/upload.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "log/cursor.h"
#include "log/inventory.h"
#include "log/producer_replay.h"
#include "log/repair_hint.h"
#include "log/walk.h"
#include "tier/layout.h"

namespace spool::tier {

namespace {

/// Finds the outcomes of the transactions that have records in a segment.
class SegmentTransactions {
 public:
  explicit SegmentTransactions(Offset end) : end_(end) {}

  void note(const BatchView& batch) {
    const BatchHeader& h = batch.header;
    if (h.transactional() && !h.control()) open_.emplace(h.producer_id, h.base_offset);
    const auto commits = marker_commits(batch);
    if (!commits) return;
    if (const auto first = open_.extract(h.producer_id); first && !*commits)
      aborted_.push_back({h.producer_id, first.mapped(), h.base_offset, end_});
  }

  /// Looks beyond the segment for the remaining markers. False if a transaction is still open.
  Result<bool> finish(const LogEnv& env, const PartitionPlace& place, LaterMarkers& later) {
    std::erase_if(later, [this](const auto& entry) { return entry.second.offset < end_; });
    auto missing = open_;
    std::erase_if(missing, [&](const auto& entry) { return later.contains(entry.first); });
    Cursor cursor(env, place, end_);
    cursor.start_in(end_);
    while (!missing.empty()) {
      TRY(env.go_on());
      TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
      if (step == Cursor::Step::kEnd) return false;
      const BatchView& batch = cursor.batch();
      const auto commits = marker_commits(batch);
      if (!commits) continue;
      missing.erase(batch.header.producer_id);
      later.emplace(batch.header.producer_id, LaterMarker{batch.header.base_offset, *commits,
                                                          std::string(as_text(batch.bytes))});
    }
    for (const auto& [producer, first] : open_) {
      if (!later[producer].commits) aborted_.push_back({producer, first, end_ - 1, end_});
      markers_ += later[producer].batch;
    }
    std::ranges::sort(aborted_, {}, &AbortedEntry::first);
    return true;
  }

  [[nodiscard]] std::string aborted() const { return encode_aborted(aborted_); }
  [[nodiscard]] const std::string& markers() const { return markers_; }

 private:
  const Offset end_;
  std::map<std::int64_t, Offset> open_;  ///< by producer ID: the first offset
  std::vector<AbortedEntry> aborted_;
  std::string markers_;
};

Result<void> scan_segment(const LogEnv& env, const PartitionPlace& place,
                          const std::shared_ptr<File>& log, RemoteSegment& out,
                          SegmentTransactions& transactions) {
  RemoteObject& object = out.objects.front();
  const auto on_batch = [&](std::int64_t, const BatchView& batch) -> Result<void> {
    TRY(env.go_on());
    object.crc = crc32c_extend(object.crc, batch.bytes);
    out.max_timestamp = std::max(out.max_timestamp, batch.header.max_timestamp);
    out.records += batch.header.count;
    ++out.batches;
    transactions.note(batch);
    return {};
  };
  BatchReader reader(log, 0, std::size_t{1} << 18);
  const bool dense = place.dense_now();
  if (!dense) TRY(check_inventory(env, place, out.base, out.end));
  TRY_ASSIGN(const WalkEnd end,
             walk_segment(reader, out.base, out.base, {.dense = dense}, on_batch, {}));
  object.size = end.size;
  if (!end.bytes_left && (dense ? end.next_offset == out.end : end.next_offset <= out.end))
    return {};
  return fail(Errc::kCorrupt,
              fmt::format("cannot offload '{}': it is damaged at byte {}", log->path(), end.size),
              {repair_hint(place)});
}

}  // namespace

std::optional<bool> marker_commits(const BatchView& batch) {
  const BatchHeader& h = batch.header;
  // The cleaner keeps a producer's last marker as a batch without records.
  if (!h.control() || !h.transactional() || h.count == 0) return std::nullopt;
  const auto type = control_type(batch);
  if (!type || (*type != kControlAbort && *type != kControlCommit)) return std::nullopt;
  return *type == kControlCommit;
}

Result<std::optional<RemoteSegment>> upload_segment(const LogEnv& env, const PartitionPlace& place,
                                                    Offset base, Offset end, ObjectStore& store,
                                                    const std::string& folder, LaterMarkers& later,
                                                    const ObjectStore::Progress& progress) {
  RemoteSegment out;
  out.base = base;
  out.end = end;
  out.folder = folder;
  TRY_ASSIGN(const auto epochs, read_epochs(env.fs, place.dir));
  out.epochs = epochs_from(epochs, base);
  std::erase_if(out.epochs, [end](const EpochStart& e) { return e.start >= end; });
  TRY_ASSIGN(const std::shared_ptr<File> log, open_segment_log(env.fs, place.dir, base));
  TRY_ASSIGN(const FileStat st, log->stat());
  out.modified = st.modified;
  SegmentTransactions transactions(end);
  TRY(scan_segment(env, place, log, out, transactions));
  TRY_ASSIGN(const bool ended, transactions.finish(env, place, later));
  if (!ended) return std::optional<RemoteSegment>();
  if (out.bytes() > 0)
    TRY(store.write(out.key(kLogSuffix), *log, out.bytes(), progress, stop_of(env)));
  for (std::size_t i = 1; i < kRemoteSuffixes.size(); ++i) {
    const std::string_view suffix = kRemoteSuffixes[i];
    const auto text = suffix == kAbortedSuffix
                          ? transactions.aborted()
                          : read_file(env.fs, segment_path(place.dir, base, "").append(suffix));
    if (!text && text.error().code != Errc::kNotFound) return fail(text.error());
    if (!text || text->empty()) continue;
    out.objects[i] = {std::ssize(*text), crc32c(as_bytes(*text))};
    TRY(write_text(env, store, out.key(suffix), *text));
  }
  if (!transactions.markers().empty())
    TRY(write_text(env, store, out.key(kMarkersSuffix), transactions.markers()));
  return std::optional(std::move(out));
}

}  // namespace spool::tier
