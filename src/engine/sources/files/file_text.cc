#include "engine/sources/files/file_text.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/crc32c.h"
#include "engine/sources/files/file_names.h"
#include "io/owner.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

constexpr std::size_t kTextPieceBytes = std::size_t{128} << 10;
constexpr std::size_t kMagicBytes = 16;
/// A byte of input rarely becomes more text than this.
constexpr std::size_t kTextGrowth = 4;
/// These limit a TextIndex. The start of a file is compared at each change anyway.
constexpr std::int64_t kIndexFromBytes = std::int64_t{64} << 10;
constexpr std::int64_t kIndexSpacingBytes = 2048;
constexpr std::size_t kIndexEntriesMax = 16;
constexpr std::size_t kIndexFilesMax = 4096;
constexpr std::int64_t kIndexChecksumBytes = 256;

Unexpected file_error(Errc missing, const std::string& path) {
  const int e = errno;
  return fail(Error{e == ENOENT || e == ENOTDIR ? missing : Errc::kIo, e,
                    fmt::format("cannot open '{}'{}", path, e == EACCES ? owner_note(path) : "")});
}

Result<FileVersion> version_at(int fd, const char* relative, const std::string& path) {
  struct statx st{};
  if (::statx(fd, relative, AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME, &st) != 0)
    return file_error(Errc::kNotFound, path);
  if (!S_ISREG(st.stx_mode))
    return fail(Errc::kUnsupported,
                fmt::format("'{}' is not a regular file, which --resume and -f require", path));
  const auto nanos = [](const statx_timestamp& t) {
    constexpr std::int64_t kSecondsMax = 9'000'000'000;
    return std::clamp<std::int64_t>(t.tv_sec, 0, kSecondsMax) * 1'000'000'000 + t.tv_nsec;
  };
  const std::int64_t birth =
      (st.stx_mask & STATX_BTIME) != 0
          ? nanos(st.stx_btime)
          : static_cast<std::int64_t>(makedev(st.stx_dev_major, st.stx_dev_minor));
  const std::array<std::uint32_t, 4> attributes{st.stx_mode, st.stx_uid, st.stx_gid, st.stx_nlink};
  return FileVersion{{st.stx_ino, birth},
                     static_cast<std::int64_t>(st.stx_size),
                     nanos(st.stx_mtime),
                     nanos(st.stx_ctime),
                     crc32c(std::as_bytes(std::span(attributes)))};
}

}  // namespace

Result<FileVersion> version_of(const std::string& path) {
  return version_at(AT_FDCWD, path.c_str(), path);
}

Result<FileVersion> version_of(int fd) {
  return version_at(fd, "", "");
}

Result<std::shared_ptr<OpenFile>> OpenFile::open(const std::string& path, FileId id) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return file_error(Errc::kDeleted, path);
  auto file = std::make_shared<OpenFile>(fd, path);
  const auto version = file->version();
  if (version && version->id == id) return file;
  return fail(Errc::kDeleted, fmt::format("'{}' was replaced", path));
}

OpenFile::~OpenFile() {
  ::close(fd_);
}

Result<FileVersion> OpenFile::version() const {
  return version_at(fd_, "", path_);
}

Result<std::size_t> OpenFile::read(std::int64_t at, std::size_t bytes, Buffer& out) const {
  out.make_room(bytes);
  std::size_t done = 0;
  while (done < bytes) {
    const ssize_t n = ::pread(fd_, out.end(), bytes - done, at + static_cast<off_t>(done));
    if (n == 0) break;
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return fail(Error{Errc::kIo, errno, fmt::format("cannot read '{}'", path_)});
    done += static_cast<std::size_t>(n);
    out.resize(out.size() + static_cast<std::size_t>(n));
  }
  return done;
}

bool OpenFile::is_local() const {
  return !kind_of_fs(fd_).shared_host;
}

OpenFile::Writers OpenFile::writers() const {
  // NFS refuses a lease without a delegation, and no lease shows the writers on other hosts.
  if (!is_local()) return Writers::kUnknown;
  // A writer that opens the file during the lease causes a signal; SIGURG is ignored by default.
  if (::fcntl(fd_, F_SETSIG, SIGURG) != 0) return Writers::kUnknown;
  if (::fcntl(fd_, F_SETLEASE, F_RDLCK) != 0)
    return errno == EAGAIN ? Writers::kSome : Writers::kUnknown;
  (void)::fcntl(fd_, F_SETLEASE, F_UNLCK);
  return Writers::kNone;
}

std::string OpenFile::present_path() const {
  std::error_code ignored;
  std::string path = std::filesystem::read_symlink(fmt::format("/proc/self/fd/{}", fd_), ignored);
  const auto there = version_of(path);
  const auto here = version();
  return there && here && there->id == here->id ? path : std::string();
}

void OpenFile::sync() const {
  while (::fdatasync(fd_) != 0)
    if (errno != EINTR) return;
}

void OpenFile::sync_file_system(std::set<std::uint64_t>& synced) const {
  struct stat st{};
  if (::fstat(fd_, &st) != 0) return sync();
  if (synced.contains(st.st_dev)) return;
  // syncfs(2) need not reach the server of a network file system.
  if (!is_local() || ::syncfs(fd_) != 0) return sync();
  synced.insert(st.st_dev);
}

std::string present_name(FileId id, const std::string& name, const std::string& path,
                         const OpenFile* open) {
  const auto has_it = [&](const std::string& place) {
    const auto version = version_of(place);
    return version && version->id == id;
  };
  if (has_it(name)) return name;
  if (has_it(path)) return path;
  std::string found = open != nullptr ? open->present_path() : "";
  if (found.empty())
    list_folder(folder_name(path), [&](const std::string& other, std::uint64_t inode) {
      if (inode == id.inode && has_it(other)) found = other;
    });
  return found.empty() ? path : found;
}

TextChecksum TextChecksum::of(std::string_view text) {
  return {std::ssize(text), crc32c(as_bytes(text))};
}

void TextChecksum::extend(std::string_view text) {
  bytes += std::ssize(text);
  crc = crc32c_extend(crc, as_bytes(text));
}

bool TextChecksum::begins(std::string_view text) const {
  return of(text.substr(0, static_cast<std::size_t>(bytes))) == *this;
}

Result<FileText> FileText::open(const OpenFile& file, const Decoding& decoding, std::int64_t size) {
  FileText text(file, size);
  Buffer magic;
  TRY(file.read(0, kMagicBytes, magic));
  if (decoding.decompress) text.decompressor_ = FileDecompressor::open(magic.text(), file.path());
  if (decoding.keeps_archives && !text.decompressor_ && !archive_format_of(magic.text()).empty())
    return text;
  if (text.decompressor_ || TextDecoder::converts(decoding.text, magic.text()))
    text.decoder_.emplace(decoding.text);
  if (text.decoder_ && !text.decompressor_ && decoding.index != nullptr) {
    TRY_ASSIGN(const FileVersion version, file.version());
    text.index_ = decoding.index;
    text.id_ = version.id;
  }
  return text;
}

Result<TextChecksum> FileText::checksum_before(std::int64_t file_position) const {
  const std::int64_t bytes = std::min(file_position, kIndexChecksumBytes);
  Buffer text;
  TRY(file_->read(file_position - bytes, static_cast<std::size_t>(bytes), text));
  return TextChecksum::of(text.text());
}

Result<void> FileText::add_to_index() {
  const std::int64_t at = position_ + static_cast<std::int64_t>(transcoded_.size());
  if (index_ == nullptr || finished_ || at <= kIndexFromBytes) return {};
  if (index_->files.size() >= kIndexFilesMax) index_->files.clear();
  auto& entries = index_->files[id_];
  if (entries.upper_bound(at - kIndexSpacingBytes) != entries.upper_bound(at)) return {};
  auto state = decoder_->state();
  if (!state) return {};
  TRY_ASSIGN(const TextChecksum before, checksum_before(read_));
  entries.emplace(at, TextIndex::Entry{read_, before, std::move(*state)});
  if (entries.size() > kIndexEntriesMax) entries.erase(entries.begin());
  return {};
}

/// Moves forward as far as is possible without reading the text, and at most to `position`.
Result<void> FileText::jump_towards(std::int64_t position) {
  if (plain()) read_ = position_ = std::max(position_, position);
  if (index_ == nullptr || !index_->files.contains(id_)) return {};
  auto& entries = index_->files[id_];
  const auto after = entries.upper_bound(position);
  if (after == entries.begin()) return {};
  const auto& [at, entry] = *std::prev(after);
  if (at <= position_ || entry.file_position > size_) return {};
  TRY_ASSIGN(const TextChecksum before, checksum_before(entry.file_position));
  if (before != entry.before) {
    entries.clear();
    return {};
  }
  read_ = entry.file_position;
  position_ = at;
  transcoded_.clear();
  decoder_.emplace(entry.decoder);
  return {};
}

Result<std::size_t> FileText::read_file(Buffer& out, std::size_t bytes) {
  const auto left = static_cast<std::size_t>(std::max<std::int64_t>(size_ - read_, 0));
  TRY_ASSIGN(const std::size_t got, file_->read(read_, std::min(bytes, left), out));
  read_ += static_cast<std::int64_t>(got);
  return got;
}

Result<std::size_t> FileText::read_decompressed(Buffer& out, std::size_t bytes) {
  if (!decompressor_) return read_file(out, bytes);
  const std::size_t before = out.size();
  while (out.size() == before) {
    if (decompressor_->needs_input()) {
      TRY_ASSIGN(const std::size_t got, read_file(decompressor_->input(), kTextPieceBytes));
      if (got == 0) break;
    }
    TRY(decompressor_->drain(out, bytes));
  }
  return out.size() - before;
}

/// Converts about `bytes` into `transcoded_`, which is empty. Returns false at the end of the file.
Result<bool> FileText::convert_more(std::size_t bytes) {
  const std::size_t least = skipping_ ? 1 : kMagicBytes;
  TRY_ASSIGN(
      const std::size_t got,
      read_decompressed(transcoded_, std::max(skipping_ ? bytes / kTextGrowth : bytes, least)));
  // Some encodings can be indexed only at the start of a line.
  if (const std::size_t lines = index_ != nullptr ? transcoded_.text().rfind('\n') + 1 : 0;
      lines > 0) {
    read_ -= static_cast<std::int64_t>(got - lines);
    transcoded_.resize(lines);
  }
  const bool eof = got == 0 && (decompressor_ ? end().has_value() : finished_);
  TRY(decoder_->convert(transcoded_, 0, eof));
  return got > 0;
}

Result<std::size_t> FileText::read(Buffer& out, std::size_t bytes) {
  if (bytes == 0) return bytes;
  std::size_t got = 0;
  if (decoder_ && !(decoder_->passes_unchanged() && transcoded_.empty())) {
    while (transcoded_.empty()) {
      TRY_ASSIGN(const bool more, convert_more(bytes));
      if (!more) break;
    }
    got = std::min(bytes, transcoded_.size());
    out.append(transcoded_.bytes().first(got));
    transcoded_.consume_front(got);
  } else {
    TRY_ASSIGN(got, read_decompressed(out, bytes));
  }
  position_ += static_cast<std::int64_t>(got);
  TRY(add_to_index());
  return got;
}

Result<std::string> FileText::start(std::size_t bytes) {
  Buffer out;
  for (;;) {
    const auto got = read(out, bytes - out.size());
    if (!got && got.error().code != Errc::kInvalid) return fail(got.error());
    if (!got || *got == 0) return std::string(out.text());
  }
}

Result<std::string> FileText::skip_to(std::int64_t position, TextChecksum* all) {
  if (all == nullptr) TRY(jump_towards(position - std::int64_t{kTailBytes}));
  skipping_ = true;
  Buffer piece;
  for (;;) {
    piece.consume_front(piece.size() - std::min(piece.size(), kTailBytes));
    const std::size_t before = piece.size();
    TRY_ASSIGN(
        const std::size_t got,
        read(piece, std::min(kTextPieceBytes, static_cast<std::size_t>(position - position_))));
    if (got == 0) break;
    if (all != nullptr) all->extend(piece.text().substr(before));
    (void)invalid_in({});  // The decoder would otherwise remember all of them.
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
  }
  skipping_ = false;
  return std::string(piece.text());
}

}  // namespace spool
