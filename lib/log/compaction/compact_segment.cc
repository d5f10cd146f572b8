#include "log/compaction/compact_segment.h"

#include <fmt/format.h>

#include "log/batch_reader.h"
#include "log/repair_hint.h"
#include "log/segment.h"

namespace spool {

namespace {

constexpr std::size_t kCompactChunk = std::size_t{1} << 18;

}  // namespace

Unexpected SegmentCompaction::damaged(Offset base, std::int64_t at, const std::string& what) const {
  return fail(Errc::kCorrupt,
              fmt::format("cannot compact '{}' at byte {}: {}",
                          segment_path(place_.dir, base, kLogSuffix), at, what),
              {repair_hint(place_)});
}

Result<bool> SegmentCompaction::run(std::span<const CompactSource> sources) {
  base_ = sources.front().base;
  if (sources.size() > 1) TRY(begin());
  for (const CompactSource& source : sources)
    TRY(take(source));
  if (!out_) return false;
  TRY(finish());
  return true;
}

SegmentCompaction::~SegmentCompaction() {
  if (!ours_) return;
  for (const char* suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix})
    (void)env_.fs.unlink(segment_path(place_.dir, base_, suffix) + kCleanedEnding);
}

Result<void> SegmentCompaction::begin() {
  ours_ = true;
  TRY_ASSIGN(out_, env_.fs.open(segment_path(place_.dir, base_, kLogSuffix) + kCleanedEnding,
                                OpenMode::kReplace, env_.file_mode));
  for (const char* suffix : {kIndexSuffix, kTimeIndexSuffix})
    TRY(env_.fs.open(segment_path(place_.dir, base_, suffix) + kCleanedEnding, OpenMode::kReplace,
                     env_.file_mode));
  TRY_ASSIGN(indexes_, SegmentIndexes::open(env_.fs, place_.dir, base_, *out_, 0,
                                            place_.config.index_interval_bytes, env_.file_mode,
                                            kCleanedEnding));
  return {};
}

Result<void> SegmentCompaction::take(const CompactSource& source) {
  TRY_ASSIGN(const std::shared_ptr<File> file,
             env_.fs.open(segment_path(place_.dir, source.base, kLogSuffix), OpenMode::kRead, 0));
  BatchReader reader(file, 0, kCompactChunk);
  for (;;) {
    TRY(env_.go_on());
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item == BatchReader::Item::kEnd) return {};
    if (item != BatchReader::Item::kBatch)
      return damaged(source.base, reader.position(), "the batch is damaged or incomplete");
    const std::int64_t at = reader.batch_position();
    const auto verdict = filter_.judge(reader.view());
    if (!verdict && verdict.error().code == Errc::kCorrupt)
      return damaged(source.base, at, verdict.error().message());
    if (!verdict) return fail(verdict.error());
    if (read_) read_(reader.view().header.size());
    const bool keep = *verdict == CompactFilter::Verdict::kKeep;
    if (!out_) {
      if (keep) continue;
      TRY(begin());
      TRY(copy_front(file, at));
    }
    if (keep) TRY(write(reader.view().bytes));
    if (*verdict == CompactFilter::Verdict::kReplace) TRY(write(filter_.replacement()));
  }
}

/// What stood before the first difference.
Result<void> SegmentCompaction::copy_front(const std::shared_ptr<File>& source, std::int64_t upto) {
  BatchReader reader(source, 0, kCompactChunk);
  while (reader.position() < upto) {
    TRY(env_.go_on());
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item != BatchReader::Item::kBatch)
      return damaged(base_, reader.position(),
                     "the batch was damaged or truncated during compaction");
    TRY(write(reader.view().bytes));
  }
  return {};
}

Result<void> SegmentCompaction::write(Bytes batch) {
  const BatchHeader header = BatchHeader::decode(batch.data());
  TRY(indexes_->note(*out_, size_, header));
  size_ += header.size();
  if (batch.size() < kCompactChunk) {
    buffer_.append(batch);
    return buffer_.size() < kCompactChunk ? Result<void>() : flush();
  }
  TRY(flush());
  TRY(out_->write_at(batch, written_));
  written_ = size_;
  return {};
}

Result<void> SegmentCompaction::flush() {
  if (buffer_.empty()) return {};
  TRY(out_->write_at(buffer_.bytes(), written_));
  written_ += static_cast<std::int64_t>(buffer_.size());
  buffer_.clear();
  return {};
}

Result<void> SegmentCompaction::finish() {
  TRY(flush());
  TRY(out_->sync());
  TRY(indexes_->close_segment(*out_));
  return indexes_->sync();
}

}  // namespace spool
