#include "log/transactions.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/segment.h"
#include "log/segment_source.h"
#include "log/state_file.h"

namespace spool {

namespace {

constexpr std::size_t kSnapshotEntryBytes = 46;
constexpr std::size_t kSnapshotHeadBytes = 10;
constexpr std::size_t kFirstOffsetField = 38;
constexpr std::size_t kScanAheadChunk = std::size_t{32} << 10;
constexpr std::int64_t kCatchUpBytesMax = std::int64_t{128} << 10;
/// Reading a smaller batch costs less than a system call for its header.
constexpr std::int64_t kSkippedBatchMin = std::int64_t{8} << 10;

}  // namespace

std::optional<bool> TransactionFilter::known(std::int64_t producer_id, Offset at) {
  const auto found = ends_.find(producer_id);
  if (found == ends_.end()) return std::nullopt;
  auto& ends = found->second;
  while (!ends.empty() && ends.front().marker <= at)
    ends.pop_front();
  if (!ends.empty()) return ends.front().committed;
  ends_.erase(found);
  return std::nullopt;
}

/// known() never drops the last end of a producer that writes no more.
void TransactionFilter::drop_ends_below(Offset offset) {
  constexpr std::size_t kFewProducers = 16;
  std::erase_if(ends_, [&](const auto& ends) { return ends.second.back().marker < offset; });
  ends_max_ = std::max(kFewProducers, 2 * ends_.size());
}

/// Moves ahead_ past data batches by their headers. No CRC is checked, so the next header must
/// confirm each length. Beyond the recovery point, a torn batch may void the markers after it.
void TransactionFilter::skip_large_batches() {
  const auto from = ahead_->next_place();
  if (!from || ahead_->remote_segment() != nullptr) return;
  if (!recovery_point_) {
    const auto state = read_state(env_.fs, place_.dir);
    recovery_point_ = state && *state ? (*state)->trusted_point() : Offset(0);
  }
  Cursor::Place reached = *from;
  std::int64_t position = from->position;
  for (Offset due = from->next; due <= *recovery_point_;) {
    std::array<std::byte, kBatchHeaderBytes> raw{};
    if (from->file->read_at(raw, position).value_or(0) < raw.size()) break;
    const BatchHeader header = BatchHeader::decode(raw.data());
    if (!header.plausible() || header.base_offset != due) break;
    reached.position = position;
    reached.next = due;
    if (header.control() || header.size() < kSkippedBatchMin) break;
    position += header.size();
    due = header.next_offset();
  }
  // Anything nearer may be in the cursor's buffer.
  if (reached.position - from->position >= std::int64_t{kScanAheadChunk})
    ahead_->go_on(reached.position, reached.next);
}

Result<TransactionFilter::Verdict> TransactionFilter::judge(const BatchHeader& header,
                                                            const RemoteSegment* remote) {
  if (header.control()) return Verdict::kDrop;
  if (!header.transactional()) return Verdict::kDeliver;
  if (remote != nullptr) {
    // Not by the marker, which a restored log lacks if it had not been offloaded yet.
    if (remote->folder != aborted_folder_) {
      TRY_ASSIGN(const auto entries, read_remote_aborted(env_, place_, *remote));
      aborted_.clear();
      for (const AbortedEntry& e : entries)
        aborted_.emplace(std::pair(e.producer_id, e.last), e.first);
      aborted_folder_ = remote->folder;
    }
    const auto at = aborted_.lower_bound({header.producer_id, header.base_offset});
    const bool aborted = at != aborted_.end() && at->first.first == header.producer_id &&
                         at->second <= header.base_offset;
    return aborted ? Verdict::kDrop : Verdict::kDeliver;
  }
  for (std::int64_t last_size = header.size();;) {
    if (const auto committed = known(header.producer_id, header.base_offset))
      return *committed ? Verdict::kDeliver : Verdict::kDrop;
    // Catching up is cheaper than a new cursor, unless the reader has gone far ahead.
    if (!ahead_ || (passed_bytes_ > kCatchUpBytesMax && ahead_->next_offset() < header.base_offset))
      ahead_.emplace(env_, place_, header.base_offset, kScanAheadChunk);
    TRY(env_.go_on());
    const bool behind = ahead_->next_offset() < header.base_offset;
    if (!behind && last_size >= kSkippedBatchMin) skip_large_batches();
    const auto stepped = next_whole(*ahead_);
    if (!stepped && behind) {  // what lies between may have been offloaded
      ahead_.reset();
      continue;
    }
    TRY_ASSIGN(const Cursor::Step step, stepped);
    if (step == Cursor::Step::kEnd) return Verdict::kUndecided;
    const BatchView& batch = ahead_->batch();
    last_size = batch.header.size();
    const bool passed = batch.header.base_offset < header.base_offset;
    passed_bytes_ = passed ? passed_bytes_ + batch.header.size() : 0;
    if (passed) continue;
    // The cleaner keeps a producer's last marker as a batch without records: it ends nothing.
    if (!batch.header.control() || !batch.header.transactional() || batch.header.count == 0)
      continue;
    const auto type = control_type(batch);
    if (!type) continue;  // a marker that cannot be read ends nothing
    if (*type != kControlAbort && *type != kControlCommit) continue;
    ends_[batch.header.producer_id].push_back({batch.header.base_offset, *type == kControlCommit});
    if (ends_.size() > ends_max_) drop_ends_below(header.base_offset);
  }
}

Result<std::vector<SnapshotEntry>> parse_snapshot(std::string_view text, const std::string& path) {
  const auto bad = [&] { return fail(Errc::kCorrupt, "'" + path + "' is not a valid snapshot"); };
  const Bytes raw = as_bytes(text);
  if (raw.size() < kSnapshotHeadBytes || load_be<std::int16_t>(raw.data()) != 1) return bad();
  if (crc32c(raw.subspan(6)) != load_be<std::uint32_t>(raw.data() + 2)) return bad();
  const auto count = load_be<std::int32_t>(raw.data() + 6);
  if (count < 0 ||
      raw.size() != kSnapshotHeadBytes + static_cast<std::size_t>(count) * kSnapshotEntryBytes)
    return bad();
  std::vector<SnapshotEntry> out;
  for (const std::byte* at = raw.data() + kSnapshotHeadBytes; at < raw.data() + raw.size();
       at += kSnapshotEntryBytes)
    out.push_back(
        {load_be<std::int64_t>(at), Offset(load_be<std::int64_t>(at + kFirstOffsetField))});
  return out;
}

void OpenTransactions::note(const BatchHeader& header) {
  as_of = header.next_offset();
  last_base = header.base_offset;
  last_crc = header.crc;
  if (!header.transactional()) return;
  if (header.control()) {
    first.erase(header.producer_id);
  } else {
    first.emplace(header.producer_id, header.base_offset);
  }
}

std::string OpenTransactions::text() const {
  std::string body = fmt::format("spool stable 1\n{} {}\n", last_base.value(), last_crc);
  for (const auto& [producer, offset] : first)
    body += fmt::format("{} {}\n", producer, offset.value());
  return with_checksum(std::move(body));
}

namespace {

/// All but `as_of`.
std::optional<OpenTransactions> read_stable_file(Fs& fs, const std::string& dir) {
  const std::string path = join_path(dir, kStableFile);
  const std::string text = read_file(fs, path).value_or("");
  const std::size_t end = text.find('\n', text.find("xxh3 "));
  auto body = version_1_body(std::string_view(text).substr(0, end + 1), "stable", path);
  if (!body) return std::nullopt;
  OpenTransactions open;
  std::int64_t offset = 0;
  if (!number(take_field(*body), offset) || !number(next_line(*body), open.last_crc))
    return std::nullopt;
  open.last_base = Offset(offset);
  for (std::int64_t id = 0; number(take_field(*body), id) && number(next_line(*body), offset);)
    open.first[id] = Offset(offset);
  return open;
}

std::optional<OpenTransactions> from_stable_file(const LogEnv& env, const PartitionPlace& place,
                                                 const PartitionFiles& files, Offset start) {
  auto open = read_stable_file(env.fs, place.dir);
  if (!open) open = read_stable_file(env.fs, place.dir);  // it may just have been overwritten
  if (!open || files.segments.empty() || open->last_base < start) return std::nullopt;
  Offset oldest = open->last_base;
  for (const auto& [producer, first] : open->first)
    oldest = std::min(oldest, first);
  Cursor cursor(env, place, open->last_base, kBatchHeaderBytes);
  cursor.start_in(*(std::ranges::upper_bound(files.segments, open->last_base) - 1));
  if (cursor.next() != Cursor::Step::kBatch) return std::nullopt;
  const BatchHeader& last = cursor.batch().header;
  const bool same = last.base_offset == open->last_base && last.crc == open->last_crc;
  // Compaction may have removed the batch, and later markers too.
  if (!place.dense && open->last_base < files.segments.back() &&
      (same || last.base_offset > open->last_base))
    return OpenTransactions{std::max(oldest, start)};
  if (!same) return std::nullopt;
  if (oldest < start) return OpenTransactions{start};  // a trim ends what it deletes entirely
  open->as_of = last.next_offset();
  return open;
}

/// The newest valid snapshot at or below `log_end`; else nothing open at `start`.
OpenTransactions from_snapshot(const LogEnv& env, const PartitionPlace& place,
                               const PartitionFiles& files, Offset start, Offset log_end) {
  OpenTransactions open{start};
  for (auto at = files.snapshots.rbegin(); at != files.snapshots.rend(); ++at) {
    if (*at > log_end || *at < start) continue;
    const std::string path = segment_path(place.dir, *at, kSnapshotSuffix);
    const auto text = read_file(env.fs, path);
    if (!text) continue;  // gone or unreadable: a hint less
    const auto entries = parse_snapshot(*text, path);
    if (!entries) continue;
    open.as_of = *at;
    for (const SnapshotEntry& e : *entries)
      if (e.first_offset >= Offset(0)) open.first[e.producer_id] = e.first_offset;
    break;
  }
  return open;
}

}  // namespace

Result<OpenTransactions> find_open_transactions(const LogEnv& env, const PartitionPlace& place,
                                                Offset log_start, Offset log_end) {
  // If the folder is gone, the cursor says so.
  const PartitionFiles files = list_partition(env.fs, place.dir).value_or(PartitionFiles());
  // No open transaction is offloaded.
  const Offset start = files.segments.empty() ? log_start : std::max(log_start, files.segments[0]);
  OpenTransactions open = from_snapshot(env, place, files, start, log_end);
  if (auto saved = from_stable_file(env, place, files, start); saved && saved->as_of > open.as_of)
    open = std::move(*saved);
  Cursor cursor(env, place, open.as_of, kScanAheadChunk);
  while (cursor.next_offset() < log_end) {
    TRY(env.go_on());
    TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
    if (step == Cursor::Step::kEnd) break;
    open.note(cursor.batch().header);
  }
  return open;
}

Result<Offset> last_stable_offset(const LogEnv& env, const PartitionPlace& place, Offset log_start,
                                  Offset log_end) {
  TRY_ASSIGN(const auto state, read_state(env.fs, place.dir));
  if (state && state->plain) return log_end;
  TRY_ASSIGN(const OpenTransactions open, find_open_transactions(env, place, log_start, log_end));
  Offset stable = log_end;
  for (const auto& [producer, first] : open.first)
    stable = std::min(stable, first);
  return stable;
}

}  // namespace spool
