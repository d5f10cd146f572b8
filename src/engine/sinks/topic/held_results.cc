#include "engine/sinks/topic/held_results.h"

#include <array>
#include <fcntl.h>

#include <fmt/format.h>

#include "backend/resume/job_mirror.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/uuid.h"
#include "io/writeback.h"
#include "log/deletion/remove_segments.h"

namespace spool {
namespace {

constexpr std::size_t kHeldMemoryMax = std::size_t{1} << 20;
/// Once there is a file, a block of this size is written without a copy.
constexpr std::size_t kHeldDirectMin = std::size_t{64} << 10;
constexpr std::int64_t kWritebackBytes = std::int64_t{4} << 20;
constexpr std::uint32_t kResultsMode = 0600;

/// The start of the file. The results follow it, and the note follows them.
struct ResultsHeader {
  std::array<char, 16> magic{'s', 'p', 'o', 'o', 'l', ' ', 'r', 'e',
                             's', 'u', 'l', 't', 's', ' ', '2', '\n'};
  std::int64_t results_bytes = 0;
  std::uint32_t note_bytes = 0;
  std::uint32_t crc = 0;  ///< It covers the results and the note.
};
constexpr std::int64_t kResultsAt = sizeof(ResultsHeader);
constexpr std::size_t kResultsVersionAt = 14;

}  // namespace

Result<void> HeldResults::write(Bytes bytes, std::int64_t at) {
  TRY(before_write_());
  if (is_shared_) {
    CHECK(spilled_ == 0);
    remove();
  }
  if (!file_ && path_.empty()) {
    const std::string name =
        fmt::format("{}/.spool-results-{}", scratch_dir_, Uuid::random().text());
    TRY_ASSIGN(file_, fs_.open(name, OpenMode::kReplace, kResultsMode));
    TRY(fs_.unlink(name));
  } else if (!file_) {
    TRY(unlink_if_there(fs_, path_));
    TRY_ASSIGN(auto file, fs_.open(path_, OpenMode::kReplace, kResultsMode));
    file->give_to_owner_of(parent_path(path_));
    TRY(fs_.sync_dir(parent_path(path_)));
    file_ = std::move(file);
  }
  return file_->write_at(bytes, at);
}

Result<void> HeldResults::spill(Bytes bytes) {
  TRY(write(bytes, kResultsAt + spilled_));
  if (!path_.empty()) crc_ = crc32c_extend(crc_, bytes);
  if (writes_back) start_writeback(*file_, spilled_, spilled_ + std::ssize(bytes), kWritebackBytes);
  spilled_ += std::ssize(bytes);
  return {};
}

Result<void> HeldResults::add(const QueuedHead& head, const ProducerRecord& record) {
  append_queued(memory_, head, record);
  if (memory_.size() <= kHeldMemoryMax) return {};
  TRY(spill(memory_.bytes()));
  memory_.clear();
  return {};
}

Result<void> HeldResults::add_lines(QueuedHead head, std::string_view text) {
  head.key_bytes = QueuedHead::kLines;
  head.value_bytes = static_cast<std::int32_t>(text.size());
  memory_.append(std::as_bytes(std::span(&head, 1)));
  if (memory_.size() + text.size() <= kHeldMemoryMax &&
      (spilled_ == 0 || text.size() < kHeldDirectMin)) {
    memory_.append(as_bytes(text));
    return {};
  }
  TRY(spill(memory_.bytes()));
  memory_.clear();
  return spill(as_bytes(text));
}

void HeldResults::clear() {
  memory_.clear();
  memory_.shrink(4 * kHeldMemoryMax);
  spilled_ = crc_ = 0;
  seal_id_.reset();
}

/// Appends the next piece of the file to `into`. Returns Errc::kCorrupt if the file ends early.
Result<void> HeldResults::read(Buffer& into, std::int64_t& at, std::int64_t end) {
  const auto bytes = std::min(static_cast<std::size_t>(end - at), kHeldMemoryMax / 4);
  into.resize(into.size() + bytes);
  TRY_ASSIGN(const std::size_t got, file_->read_at(into.mutable_bytes().last(bytes), at));
  at += static_cast<std::int64_t>(got);
  if (got == bytes) return {};
  return fail(Errc::kCorrupt, fmt::format("'{}' has become shorter", file_->path()));
}

Result<void> HeldResults::each(const Each& call) {
  std::vector<HeaderView> headers;
  const auto each_whole = [&](Bytes bytes) -> Result<std::size_t> {
    std::size_t used = 0;
    while (bytes.size() - used >= sizeof(QueuedHead)) {
      const QueuedHead head = QueuedHead::at(&bytes[used]);
      if (head.bytes() > bytes.size() - used) break;
      const RecordView view = read_queued(&bytes[used], headers);
      ProducerRecord record{view.timestamp, view.key, view.value, headers};
      TRY(call(head, record));
      used += head.bytes();
    }
    return used;
  };
  Buffer piece;
  for (std::int64_t at = kResultsAt; at < kResultsAt + spilled_;) {
    // For a large block, only its rest and the next head are read, so that little is moved later.
    std::int64_t end = kResultsAt + spilled_;
    if (piece.size() >= sizeof(QueuedHead))
      if (const std::size_t bytes = QueuedHead::at(piece.data()).bytes(); bytes >= kHeldDirectMin)
        end = std::min(end,
                       at + static_cast<std::int64_t>(bytes - piece.size() + sizeof(QueuedHead)));
    TRY(read(piece, at, end));
    TRY_ASSIGN(const std::size_t used, each_whole(piece.bytes()));
    piece.consume_front(used);
  }
  TRY(each_whole(memory_.bytes()));
  return {};
}

Result<void> HeldResults::seal(std::string_view note) {
  ResultsHeader header;
  header.results_bytes = spilled_ + std::ssize(memory_);
  header.note_bytes = static_cast<std::uint32_t>(note.size());
  header.crc = crc32c_extend(crc32c_extend(crc_, memory_.bytes()), as_bytes(note));
  seal_id_ = header.crc;
  TRY(write(memory_.bytes(), kResultsAt + spilled_));
  TRY(write(as_bytes(note), kResultsAt + header.results_bytes));
  TRY(write(std::as_bytes(std::span(&header, 1)), 0));
  TRY(file_->sync());
  is_shared_ = mirror != nullptr;
  if (is_shared_) mirror->share_results(fs_, path_);
  return {};
}

Result<std::optional<std::string>> HeldResults::load() {
  auto file = fs_.open(path_, OpenMode::kReadWrite, kResultsMode);
  if (!file && file.error().code == Errc::kNotFound) return std::nullopt;
  TRY_ASSIGN(file_, std::move(file));
  is_shared_ = true;
  // The run that wrote it may have died before either sync.
  TRY(file_->sync());
  TRY(fs_.sync_dir(parent_path(path_)));
  ResultsHeader header;
  TRY_ASSIGN(const FileStat stat, file_->stat());
  TRY(file_->read_at(std::as_writable_bytes(std::span(&header, 1)), 0));
  // Version 1 is the same without blocks.
  if (header.magic[kResultsVersionAt] == '1') header.magic[kResultsVersionAt] = '2';
  if (header.magic != ResultsHeader().magic || header.results_bytes <= 0 ||
      header.results_bytes > stat.size - kResultsAt - header.note_bytes)
    return std::nullopt;
  const std::int64_t end = kResultsAt + header.results_bytes;
  std::uint32_t crc = 0;
  Buffer piece;
  std::int64_t at = kResultsAt;
  for (; at < end; piece.clear()) {
    TRY(read(piece, at, end));
    crc = crc32c_extend(crc, piece.bytes());
  }
  while (at < end + header.note_bytes)
    TRY(read(piece, at, end + header.note_bytes));
  if (crc32c_extend(crc, piece.bytes()) != header.crc) return std::nullopt;
  spilled_ = header.results_bytes;
  seal_id_ = header.crc;
  return std::optional(std::string(piece.text()));
}

Result<void> HeldResults::replace_by(const HeldResults& sealed) {
  TRY(fs_.rename(sealed.path_, path_));
  clear();
  TRY_ASSIGN(const auto note, load());
  if (note && mirror != nullptr) mirror->share_results(fs_, path_);
  if (note) return {};
  return fail(Errc::kCorrupt, fmt::format("'{}' differs from what was written", path_));
}

void HeldResults::remove() {
  if (file_ && !path_.empty()) (void)fs_.unlink(path_);
  if (file_ && mirror != nullptr) mirror->remove_results();
  file_.reset();
  is_shared_ = false;
}

}  // namespace spool
