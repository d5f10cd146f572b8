#include "engine/backup/staged_files.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

#include "log/cursor.h"
#include "log/deletion/remove_segments.h"
#include "log/index_file.h"
#include "log/segment.h"
#include "log/walk.h"

namespace spool::backup {
namespace {

constexpr std::array kSegmentSuffixes{kLogSuffix, kIndexSuffix, kTimeIndexSuffix};
constexpr std::size_t kCopyChunk = std::size_t{256} << 10;
constexpr std::int64_t kWritebackBytes = std::int64_t{4} << 20;
/// With more files, one sync of the file system is faster than a sync of each.
constexpr std::size_t kSingleSyncsMax = 100;

/// Appends to a file in large writes, and keeps the disk busy meanwhile.
class BulkWriter {
 public:
  explicit BulkWriter(File& file) : file_(file) {}

  Result<void> append(Bytes bytes) {
    if (pending_.empty() && bytes.size() >= kCopyChunk / 4) return write(bytes);
    pending_.append(bytes);
    return pending_.size() >= kCopyChunk ? flush() : Result<void>();
  }
  Result<void> append_range(const LogEnv& env, File& from, std::int64_t begin, std::int64_t end) {
    TRY(flush());
    while (begin < end) {
      TRY(env.go_on());
      pending_.resize(std::min(kCopyChunk, static_cast<std::size_t>(end - begin)));
      TRY_ASSIGN(const std::size_t got, from.read_at(pending_.mutable_bytes(), begin));
      if (got < pending_.size())
        return fail(Errc::kDeleted,
                    fmt::format("'{}' was truncated while it was copied", from.path()));
      begin += static_cast<std::int64_t>(got);
      TRY(flush());
    }
    return {};
  }

 private:
  Result<void> flush() {
    TRY(write(pending_.bytes()));
    pending_.clear();
    return {};
  }
  Result<void> write(Bytes bytes) {
    TRY(file_.write_at(bytes, size_));
    size_ += std::ssize(bytes);
    for (; size_ - started_ >= kWritebackBytes; started_ += kWritebackBytes)
      (void)::sync_file_range(file_.descriptor(), started_, kWritebackBytes, SYNC_FILE_RANGE_WRITE);
    return {};
  }

  File& file_;
  Buffer pending_;
  std::int64_t size_ = 0;
  std::int64_t started_ = 0;  ///< the disk was asked to write everything below
};

/// Builds in memory what SegmentIndexes writes with two system calls for each entry.
struct IndexBuilder {
  Offset base;
  std::int64_t interval = 0;
  Buffer offsets = {};
  Buffer times = {};
  std::int64_t indexed_position = 0;
  TimestampMs indexed_time{0};
  TimeEntry newest{TimestampMs(0), Offset(0)};

  void note(std::int64_t position, const BatchHeader& header) {
    if (header.max_timestamp > newest.timestamp)
      newest = {header.max_timestamp, header.last_offset()};
    if (position - indexed_position <= interval) return;
    indexed_position = position;
    add(offsets, OffsetEntry{header.last_offset(), position});
    add_newest_time();
  }
  void add_newest_time() {
    if (std::exchange(indexed_time, newest.timestamp) < newest.timestamp) add(times, newest);
  }
  template <class Entry>
  void add(Buffer& index, const Entry& entry) const {
    index.resize(index.size() + Entry::kBytes);
    entry.encode(index.end() - Entry::kBytes, base);
  }
};

/// The transactions that are aborted in one segment.
struct TxnIndexBuilder {
  ProducerReplay& producers;
  Offset base;
  Offset end = base;
  std::vector<AbortedEntry> entries = {};

  void note(const BatchView& batch) {
    end = std::max(end, batch.header.next_offset());
    if (!batch.header.transactional()) return;
    if (const auto entry = producers.note(batch); entry && entry->last >= base)
      entries.push_back(*entry);
  }
  Result<void> write(const LogEnv& env, const std::string& dir, SavedSegment& segment) const {
    segment.stable = end;
    for (const auto& [id, producer] : producers.producers())
      if (producer.first_offset >= Offset(0))
        segment.stable = std::min(segment.stable, producer.first_offset);
    const std::string text = encode_aborted(entries);
    segment.txn_index_bytes = std::ssize(text);
    if (text.empty()) return {};
    return write_new_file(env.fs, segment_path(dir, base, kTxnIndexSuffix), text, env.file_mode);
  }
};

/// Retention goes by this time if the records have none.
void set_modified(File& file, TimestampMs time) {
  const timespec at{time.value() / 1000, time.value() % 1000 * 1'000'000};
  const std::array times{at, at};
  (void)::futimens(file.descriptor(), times.data());
}

/// The folders and the files that are not shared with the previous backup, until they are too many.
Result<void> list_unsynced(Fs& fs, const std::string& dir, std::vector<DirEntry>& out) {
  TRY_ASSIGN(const auto entries, fs.list(dir));
  for (const DirEntry& entry : entries) {
    if (out.size() > kSingleSyncsMax) break;
    const std::string path = join_path(dir, entry.name);
    struct stat st{};
    if (entry.is_dir) {
      TRY(list_unsynced(fs, path, out));
    } else if (::stat(path.c_str(), &st) != 0 || st.st_nlink == 1) {
      out.push_back({.name = path});
    }
  }
  out.push_back({.name = dir, .is_dir = true});
  return {};
}

}  // namespace

Result<void> write_new_file(Fs& fs, const std::string& path, std::string_view text,
                            std::uint32_t mode) {
  TRY_ASSIGN(const auto file, fs.open(path, OpenMode::kReplace, mode));
  return file->write_at(as_bytes(text), 0);
}

Result<void> ensure_segment(const LogEnv& env, const std::string& dir, Offset base) {
  for (const char* suffix : kSegmentSuffixes)
    TRY(env.fs.open(segment_path(dir, base, suffix), OpenMode::kCreate, env.file_mode));
  return {};
}

Result<SavedSegment> copy_segment(const LogEnv& env, const PartitionPlace& place, Offset base,
                                  const SourceSegment& source, std::int64_t from,
                                  ProducerReplay* producers) {
  const auto path = [&](const char* suffix) { return segment_path(place.dir, base, suffix); };
  TRY_ASSIGN(const auto original, source.open(env.fs));
  TRY_ASSIGN(const auto copy, env.fs.open(path(kLogSuffix), OpenMode::kReplace, env.file_mode));
  SavedSegment out{.bytes = source.bytes - from, .end = base, .source_inode = source.stat.inode};
  BulkWriter writer(*copy);
  IndexBuilder indexes{
      base, std::max(place.config.index_interval_bytes, LogConfig().index_interval_bytes)};
  std::optional<TxnIndexBuilder> aborted;
  if (producers != nullptr) aborted.emplace(TxnIndexBuilder{*producers, base});
  BatchReader reader(original, from, kCopyChunk);
  std::int64_t position = from;
  for (; position < source.bytes; position = reader.position()) {
    TRY(env.go_on());
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item != BatchReader::Item::kBatch || reader.position() > source.bytes ||
        !offset_fits(reader.view().header, out.end, place.dense))
      break;
    out.last_position = position - from;
    out.end = reader.view().header.next_offset();
    indexes.note(out.last_position, reader.view().header);
    if (aborted) aborted->note(reader.view());
    TRY(writer.append(reader.view().bytes));
  }
  TRY(writer.append_range(env, *original, position, source.bytes));
  if (position < source.bytes) {
    // A trim on a full disk frees the front of a segment in place.
    TRY_ASSIGN(const FileStat now, original->stat());
    if (!now.named || (now.size == source.stat.size && now.modified != source.stat.modified))
      return fail(Errc::kDeleted, fmt::format("'{}' changed while it was copied", source.path));
    out.kind = SavedSegment::Kind::kDamaged;
    indexes.times.clear();
  } else {
    indexes.add_newest_time();
    if (aborted) TRY(aborted->write(env, place.dir, out));
  }
  TRY(write_new_file(env.fs, path(kIndexSuffix), indexes.offsets.text(), env.file_mode));
  TRY(write_new_file(env.fs, path(kTimeIndexSuffix), indexes.times.text(), env.file_mode));
  set_modified(*copy, source.stat.modified);
  TRY_ASSIGN(const FileStat written, copy->stat());
  out.modified = written.modified;
  return out;
}

Result<void> complete_txn_indexes(const LogEnv& env, const PartitionPlace& place,
                                  SavedPartition& saved) {
  auto& segments = saved.segments;
  const auto lacks_index = [](const auto& entry) { return entry.second.stable < Offset(0); };
  auto segment = std::ranges::find_if(segments, lacks_index);
  if (segment == segments.end()) return {};
  Offset from = segments.begin()->first;
  if (segment != segments.begin()) from = std::max(from, std::prev(segment)->second.stable);
  ProducerReplay producers;
  Cursor cursor(env, place, from);
  TRY_ASSIGN(Cursor::Step step, next_whole(cursor));
  for (; std::any_of(segment, segments.end(), lacks_index); ++segment) {
    const auto next = std::next(segment);
    TxnIndexBuilder aborted{producers, segment->first};
    while (step == Cursor::Step::kBatch &&
           (next == segments.end() || cursor.batch().header.base_offset < next->first)) {
      TRY(env.go_on());
      aborted.note(cursor.batch());
      TRY_ASSIGN(step, next_whole(cursor));
    }
    if (!lacks_index(*segment)) continue;
    // It may be a link into the previous backup.
    TRY(unlink_if_there(env.fs, segment_path(place.dir, segment->first, kTxnIndexSuffix)));
    TRY(aborted.write(env, place.dir, segment->second));
  }
  return {};
}

Result<void> share_segment(const LogEnv& env, const std::string& from_dir,
                           const std::string& to_dir, Offset base) {
  for (const char* suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix}) {
    const std::string from = segment_path(from_dir, base, suffix);
    const std::string to = segment_path(to_dir, base, suffix);
    if (::link(from.c_str(), to.c_str()) == 0) continue;
    if (errno == ENOENT && std::string_view(suffix) != kLogSuffix) continue;
    if (errno == EEXIST) return fail(system_error(EEXIST, fmt::format("cannot create '{}'", to)));
    TRY_ASSIGN(const auto original, env.fs.open(from, OpenMode::kRead, 0));
    TRY_ASSIGN(const FileStat stat, original->stat());
    TRY_ASSIGN(const auto copy, env.fs.open(to, OpenMode::kReplace, env.file_mode));
    TRY(BulkWriter(*copy).append_range(env, *original, 0, stat.size));
    set_modified(*copy, stat.modified);
  }
  return {};
}

Result<void> sync_tree(Fs& fs, const std::string& root) {
  std::vector<DirEntry> entries;
  TRY(list_unsynced(fs, root, entries));
  // All writes are started first, so that the syncs can share one journal commit.
  for (const DirEntry& entry : entries) {
    if (entry.is_dir) continue;
    TRY_ASSIGN(const auto file, fs.open(entry.name, OpenMode::kRead, 0));
    if (entries.size() > kSingleSyncsMax) {
      if (::syncfs(file->descriptor()) == 0) return {};
      const int problem = errno;
      return fail(system_error(problem, fmt::format("cannot sync '{}'", root)));
    }
    (void)::sync_file_range(file->descriptor(), 0, 0, SYNC_FILE_RANGE_WRITE);
  }
  for (const DirEntry& entry : entries) {
    if (entry.is_dir) {
      TRY(fs.sync_dir(entry.name));
      continue;
    }
    TRY_ASSIGN(const auto file, fs.open(entry.name, OpenMode::kRead, 0));
    TRY(file->sync());
  }
  return {};
}

}  // namespace spool::backup
