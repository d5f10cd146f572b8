#include "log/segment_source.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "io/read_only_file.h"
#include "log/cursor.h"
#include "log/index_file.h"

namespace spool {

namespace {

constexpr std::int64_t kRemotePiece = std::int64_t{1} << 20;

class RemoteFile final : public ReadOnlyFile {
 public:
  RemoteFile(const LogEnv& env, const PartitionPlace& place, const RemoteSegment& segment,
             std::unique_ptr<SegmentSource::Reader> reader, std::int64_t size)
      : env_(env),
        place_(place),
        base_(segment.base),
        folder_(segment.folder),
        reader_(std::move(reader)),
        size_(size) {}

  Result<std::size_t> read_at(MutableBytes out, std::int64_t at) override {
    const auto count =
        static_cast<std::size_t>(std::clamp<std::int64_t>(size_ - at, 0, std::ssize(out)));
    if (count == 0) return count;
    const auto read = reader_->read(out.first(count), at);
    if (read) return count;
    // After a topic's deletion, the store looks like one that never had it.
    if (place_.confirm) TRY(place_.confirm());
    if (read.error().code != Errc::kNotFound) return fail(read.error());
    TRY_ASSIGN(const RemoteLogPtr now, read_remote_log(env_, place_));
    const RemoteSegment* const listed = now ? now->find(base_) : nullptr;
    if (listed == nullptr || listed->folder != folder_) return fail(read.error());
    return fail(Errc::kCorrupt,
                fmt::format("{} is damaged: '{}', with offsets {} to {}, is missing", place_.name(),
                            path(), base_.value(), listed->end.value() - 1));
  }
  Result<FileStat> stat() override { return FileStat{.size = size_}; }
  std::string path() const override { return reader_->url(); }
  /// Hides the rest of the object, and leaves the object itself alone.
  Result<void> truncate(std::int64_t size) override {
    size_ = std::min(size_, size);
    return {};
  }

 private:
  const LogEnv& env_;
  const PartitionPlace& place_;
  const Offset base_;
  const std::string folder_;
  const std::unique_ptr<SegmentSource::Reader> reader_;
  std::int64_t size_;
};

Result<std::unique_ptr<File>> open_remote_file(const LogEnv& env, const PartitionPlace& place,
                                               const RemoteSegment& segment,
                                               std::string_view suffix, std::int64_t streamed) {
  if (env.segment_source == nullptr)
    return fail(Errc::kUnsupported,
                fmt::format("{}: offsets {} to {} are offloaded, and this program cannot read them",
                            place.name(), segment.base.value(), segment.end.value() - 1));
  const std::int64_t size = segment.object(suffix).size;
  TRY_ASSIGN(auto reader, env.segment_source->open(env, segment.key(suffix), size, streamed));
  return std::make_unique<RemoteFile>(env, place, segment, std::move(reader), size);
}

}  // namespace

Result<std::unique_ptr<File>> open_remote(const LogEnv& env, const PartitionPlace& place,
                                          const RemoteSegment& segment, std::string_view suffix) {
  return open_remote_file(env, place, segment, suffix, 0);
}

Result<std::unique_ptr<File>> open_remote_records(const LogEnv& env, const PartitionPlace& place,
                                                  const RemoteSegment& segment, Offset until,
                                                  std::int64_t streamed) {
  TRY_ASSIGN(auto log, open_remote_file(env, place, segment, kLogSuffix, streamed));
  if (until >= segment.end) return log;
  TRY_ASSIGN(const std::shared_ptr<File> probe, open_remote(env, place, segment, kLogSuffix));
  BatchReader reader(probe, remote_position_for(env, place, segment, *probe, until - 1),
                     std::size_t{1} << 16);
  for (;;) {
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item != BatchReader::Item::kBatch) return log;  // the caller will report the damage
    if (reader.view().header.base_offset < until) continue;
    TRY(log->truncate(reader.batch_position()));
    return log;
  }
}

std::int64_t remote_position_for(const LogEnv& env, const PartitionPlace& place,
                                 const RemoteSegment& segment, File& log, Offset target) {
  if (target <= segment.base) return 0;
  return position_for(open_remote(env, place, segment, kIndexSuffix), segment.base, log, target);
}

Result<std::vector<AbortedEntry>> read_remote_aborted(const LogEnv& env,
                                                      const PartitionPlace& place,
                                                      const RemoteSegment& segment) {
  std::string text;
  TRY(check_remote(env, place, segment, kAbortedSuffix,
                   [&text](Bytes piece) { text += as_text(piece); }));
  return decode_aborted(text, segment.key(kAbortedSuffix));
}

Result<void> check_remote(const LogEnv& env, const PartitionPlace& place,
                          const RemoteSegment& segment, std::string_view suffix,
                          const std::function<void(Bytes piece)>& on_piece) {
  const RemoteObject& object = segment.object(suffix);
  if (object.size == 0) return {};
  TRY_ASSIGN(const auto file, open_remote_file(env, place, segment, suffix, object.size));
  Buffer piece;
  std::uint32_t crc = 0;
  for (std::int64_t at = 0; at < object.size; at += kRemotePiece) {
    piece.resize(static_cast<std::size_t>(std::min(kRemotePiece, object.size - at)));
    TRY(file->read_at(piece.mutable_bytes(), at));
    crc = crc32c_extend(crc, piece.bytes());
    on_piece(piece.bytes());
  }
  if (crc == object.crc) return {};
  return fail(Errc::kCorrupt, fmt::format("'{}' is damaged: its checksum is wrong", file->path()));
}

}  // namespace spool
