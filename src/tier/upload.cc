#include "tier/upload.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "log/inventory.h"
#include "log/transactions.h"
#include "log/walk.h"
#include "tier/layout.h"

namespace spool::tier {

namespace {

/// Finds the aborted transactions that have records in a segment.
class AbortedRanges {
 public:
  AbortedRanges(const LogEnv& env, const PartitionPlace& place, Offset end)
      : filter_(env, place), end_(end) {}

  /// Errc::kConflict if the batch's transaction is open.
  Result<void> note(const BatchHeader& h) {
    if (h.control()) {
      if (const auto open = open_.extract(h.producer_id))
        entries_[open.mapped()].last = h.base_offset;
      return {};
    }
    TRY_ASSIGN(const auto verdict, filter_.judge(h));
    if (verdict == TransactionFilter::Verdict::kUndecided) return fail(Errc::kConflict, {});
    if (verdict == TransactionFilter::Verdict::kDrop &&
        open_.emplace(h.producer_id, entries_.size()).second)
      entries_.push_back({h.producer_id, h.base_offset, end_ - 1, end_});
    return {};
  }
  [[nodiscard]] std::string text() const { return encode_aborted(entries_); }

 private:
  TransactionFilter filter_;
  const Offset end_;
  std::vector<AbortedEntry> entries_;
  std::map<std::int64_t, std::size_t> open_;  ///< by producer: its entry, until the marker
};

Result<void> scan_segment(const LogEnv& env, const PartitionPlace& place,
                          const std::shared_ptr<File>& log, RemoteSegment& out,
                          AbortedRanges& aborted) {
  RemoteObject& object = out.objects.front();
  const auto on_batch = [&](std::int64_t, const BatchView& batch) -> Result<void> {
    TRY(env.go_on());
    object.crc = crc32c_extend(object.crc, batch.bytes);
    out.max_timestamp = std::max(out.max_timestamp, batch.header.max_timestamp);
    out.records += batch.header.count;
    ++out.batches;
    return aborted.note(batch.header);
  };
  BatchReader reader(log, 0, std::size_t{1} << 18);
  const bool dense = place.dense_now();
  if (!dense) TRY(check_inventory(env, place, out.base, out.end));
  TRY_ASSIGN(const WalkEnd end,
             walk_segment(reader, out.base, out.base, {.dense = dense}, on_batch, {}));
  object.size = end.size;
  if (!end.bytes_left && (dense ? end.next_offset == out.end : end.next_offset <= out.end))
    return {};
  return fail(
      Errc::kCorrupt,
      fmt::format("cannot offload '{}': it is damaged at byte {}; run 'spool topics repair {}'",
                  log->path(), end.size, place.topic));
}

}  // namespace

Result<std::optional<RemoteSegment>> upload_segment(const LogEnv& env, const PartitionPlace& place,
                                                    Offset base, Offset end, ObjectStore& store,
                                                    const std::string& folder,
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
  AbortedRanges aborted(env, place, end);
  const auto scanned = scan_segment(env, place, log, out, aborted);
  if (!scanned && scanned.error().code == Errc::kConflict) return std::optional<RemoteSegment>();
  TRY(scanned);
  if (out.bytes() > 0)
    TRY(store.write(out.key(kLogSuffix), *log, out.bytes(), progress, stop_of(env)));
  for (std::size_t i = 1; i < kRemoteSuffixes.size(); ++i) {
    const std::string_view suffix = kRemoteSuffixes[i];
    const auto text = suffix == kAbortedSuffix
                          ? aborted.text()
                          : read_file(env.fs, segment_path(place.dir, base, "").append(suffix));
    if (!text && text.error().code != Errc::kNotFound) return fail(text.error());
    if (!text || text->empty()) continue;
    out.objects[i] = {std::ssize(*text), crc32c(as_bytes(*text))};
    TRY(write_text(env, store, out.key(suffix), *text));
  }
  return std::optional(std::move(out));
}

}  // namespace spool::tier
