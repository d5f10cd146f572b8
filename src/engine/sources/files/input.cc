#include "engine/sources/files/input.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <fcntl.h>
#include <limits>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "backend/signals.h"
#include "base/clock.h"
#include "io/owner.h"
#include "io/pipe_size.h"

namespace spool {
namespace {

/// All pipes of a user share a quota, so spool widens only a busy one, and only moderately.
constexpr std::size_t kBusyInputBytes = std::size_t{1} << 20;
constexpr int kWideInputBytes = 256 << 10;
/// Below this limit on lines, reading all of a file costs less than probing it.
constexpr std::size_t kProbedLineMin = std::size_t{32} << 10;
constexpr std::size_t kLineProbeBytes = 1024;

}  // namespace

Input::Input(std::vector<std::string> paths, Archives archives)
    : paths_(std::move(paths)), archives_(archives) {
  if (paths_.empty()) paths_.emplace_back("-");
}

Input::~Input() {
  close_current();
}

void Input::close_current() {
  if (fd_ > STDIN_FILENO) ::close(fd_);
  fd_ = -1;
  begun_ = false;
  is_wide_pipe_ = false;
  piped_bytes_ = 0;
}

namespace {

Unexpected cannot_open(int e, const std::string& path) {
  std::string what = "cannot open '" + path + "'";
  if (e == EACCES) what += owner_note(path);
  return fail(Error{Errc::kIo, e, std::move(what)});
}

/// Fails if `start` begins an archive that cannot be decompressed.
Result<void> refuse_archive(std::string_view start, const std::string& name) {
  const std::string_view format = archive_format_of(start);
  if (format.empty() || format == "gzip" || format == "zstd") return {};
  return fail(Errc::kInvalid,
              fmt::format("{} has {} data, which spool cannot unpack",
                          name.empty() ? "standard input" : fmt::format("'{}'", name), format),
              {format == "Parquet"
                   ? "let DuckDB convert it; see 'Export or load Parquet' in spool-connectors(7)"
                   : "unpack it first, or store it whole with -w"});
}

}  // namespace

Unexpected Input::open_error(const std::string& path) {
  const int e = errno;
  has_changed_ = ends_.contains(path);
  return cannot_open(e, path);
}

/// Nothing is opened: that waits at a pipe with a name, and takes it from who shares it.
Result<void> Input::check_readable() {
  for (const std::string& path : paths_) {
    if (path == "-") continue;
    struct stat st{};
    if (::stat(path.c_str(), &st) != 0 || ::access(path.c_str(), R_OK) != 0)
      return open_error(path);
    if (S_ISDIR(st.st_mode)) return cannot_open(EISDIR, path);
  }
  return {};
}

Input::Ends Input::find_ends(std::vector<std::string> paths) {
  if (paths.empty()) paths.emplace_back("-");
  Ends out;
  for (const std::string& path : paths) {
    struct stat st{};
    const int got = path == "-" ? ::fstat(STDIN_FILENO, &st) : ::stat(path.c_str(), &st);
    if (got != 0) return {};
    // The files in /proc have the size 0, and some give their text only once.
    if (!S_ISREG(st.st_mode) || st.st_size == 0) continue;
    const int fd = path == "-" ? STDIN_FILENO : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0) return {};
    out.insert_or_assign(path, CheckedFile(fd));
    if (fd != STDIN_FILENO) ::close(fd);
  }
  return out;
}

Result<void> Input::open_next() {
  if (fd_ >= 0 || next_ >= paths_.size()) return {};
  // A file that is missing is better known before those in front of it are stored.
  if (next_ == 0) TRY(check_readable());
  const std::string& path = paths_[next_++];
  if (path == "-") {
    fd_ = STDIN_FILENO;
    name_.clear();
  } else {
    do {
      fd_ = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    } while (fd_ < 0 && errno == EINTR && pending_signal() == 0);
    if (fd_ < 0) return open_error(path);
    name_ = path;
  }
  struct stat st{};
  regular_ = ::fstat(fd_, &st) == 0 && (S_ISREG(st.st_mode) || S_ISBLK(st.st_mode));
  is_pipe_ = S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode);
  size_hint_ = regular_ ? st.st_size : 0;
  until_end_ = INT64_MAX;
  const auto end = ends_.find(path);
  checked_ = end != ends_.end() ? &end->second : nullptr;
  // A file that has replaced the measured one must not be truncated to that size.
  if (checked_ != nullptr && checked_->inode() == st.st_ino)
    until_end_ = std::max<std::int64_t>(checked_->size() - ::lseek(fd_, 0, SEEK_CUR), 0);
  if (const auto range = ranges_.find(path); range != ranges_.end()) {
    if (::lseek(fd_, range->second.begin, SEEK_SET) < 0) return read_error();
    until_end_ = range->second.end - range->second.begin;
  }
  return {};
}

/// Fails unless the `fresh_bytes` that were just read, and those after them, are the checked ones.
Result<void> Input::check_unchanged(std::int64_t fresh_bytes) {
  if (checked_ == nullptr) return {};
  has_changed_ = has_changed_ || !checked_->is_intact(fd_, fresh_bytes);
  if (!has_changed_) return {};
  return fail(Errc::kInvalid,
              fmt::format("{} was rewritten or truncated after it was checked",
                          name_.empty() ? "standard input" : fmt::format("'{}'", name_)),
              {"load a file only once its writer has finished"});
}

namespace {

/// Of a regular file, else nullopt.
std::optional<std::int64_t> file_size(const std::string& path) {
  struct stat st{};
  const int got = path == "-" ? ::fstat(STDIN_FILENO, &st) : ::stat(path.c_str(), &st);
  if (got != 0 || !S_ISREG(st.st_mode)) return std::nullopt;
  return st.st_size;
}

}  // namespace

bool Input::reads_file() const {
  return file_size(paths_.front()).has_value();
}

std::int64_t Input::total_bytes() const {
  std::int64_t total = 0;
  for (const std::string& path : paths_) {
    const auto size = file_size(path);
    if (!size) return 0;
    total += *size;
  }
  return total;
}

bool Input::readable_now() {
  if (fd_ < 0 || regular_ || (unpacker_ && !unpacker_->needs_input())) return true;
  pollfd p{fd_, POLLIN, 0};
  return ::poll(&p, 1, 0) > 0;
}

bool Input::wait_until(std::int64_t until_ms) {
  for (std::int64_t left = 0; (left = until_ms - steady_ms()) > 0;) {
    if (readable_now()) return true;
    pollfd p{fd_, POLLIN, 0};
    (void)::poll(&p, 1, static_cast<int>(left));
  }
  return false;
}

void Input::widen_if_busy(std::size_t fresh_bytes) {
  if (regular_ || piped_bytes_ >= kBusyInputBytes) return;
  piped_bytes_ += fresh_bytes;
  if (piped_bytes_ >= kBusyInputBytes) is_wide_pipe_ = widen_pipe(fd_, kWideInputBytes);
}

Input::Event Input::wait(WaitSet& set, bool input) {
  if (pending_signal() != 0) return Event::kSignal;
  if (input && (fd_ < 0 || regular_)) return Event::kReadable;
  set.add(signal_fd());
  if (input) set.add(fd_);
  const int n = wait_for(set.fds, set.timeout_ms);
  if (pending_signal() != 0) return Event::kSignal;
  if (n == 0) return Event::kTimeout;
  if (n < 0) return Event::kWake;  // interrupted: the caller looks around and comes again
  if (input && set.fds.back().revents != 0) return Event::kReadable;
  return Event::kWake;
}

std::int64_t Input::left_of_file() const {
  if (fd_ < 0 || !regular_ || !begun_ || unpacker_) return 0;
  const off_t at = ::lseek(fd_, 0, SEEK_CUR);
  struct stat st{};
  return at < 0 || ::fstat(fd_, &st) != 0
             ? 0
             : std::clamp<std::int64_t>(st.st_size - at, 0, until_end_);
}

bool Input::skip_short_lines(std::size_t begun_bytes, char delimiter, std::size_t line_max) {
  std::array<char, kLineProbeBytes> probe{};
  if (line_max < kProbedLineMin) return false;
  const std::int64_t position = ::lseek(fd_, 0, SEEK_CUR);
  const std::int64_t end = position + left_of_file();
  const auto most = static_cast<std::int64_t>(line_max);
  for (std::int64_t start = position - static_cast<std::int64_t>(begun_bytes);
       end - start > most;) {
    // The search goes backward from the last place at which the line at `start` may end.
    std::int64_t at = start + most + 1;
    std::size_t found = std::string_view::npos;
    while (found == std::string_view::npos) {
      const std::int64_t bytes = std::min(at - start, std::ssize(probe));
      at -= bytes;
      if (bytes == 0 || ::pread(fd_, probe.data(), static_cast<std::size_t>(bytes), at) != bytes)
        return false;
      found = std::string_view(probe.data(), static_cast<std::size_t>(bytes)).rfind(delimiter);
    }
    start = at + static_cast<std::int64_t>(found) + 1;
  }
  until_end_ = 0;
  return true;
}

/// Works as read(2) into the room after `buffer`, but stops at the file's checked end.
ssize_t Input::read_until_end(Buffer& buffer, std::size_t bytes) {
  const ssize_t n =
      ::read(fd_, buffer.end(), std::min(bytes, static_cast<std::size_t>(until_end_)));
  if (n > 0) until_end_ -= n;
  return n;
}

Result<void> Input::read_within(Buffer& buffer, std::size_t bytes) {
  buffer.make_room(bytes);
  const ssize_t n = read_until_end(buffer, bytes);
  if (n < 0 && errno != EINTR && errno != EAGAIN) return read_error();
  if (n <= 0) return {};
  TRY(check_unchanged(n));
  buffer.resize(buffer.size() + static_cast<std::size_t>(n));
  bytes_read_ += n;
  return {};
}

bool Input::gives_back() const {
  return fd_ == STDIN_FILENO && regular_ && !unpacker_;
}

void Input::give_back(std::size_t bytes) {
  if (gives_back() && bytes > 0) (void)::lseek(fd_, -static_cast<off_t>(bytes), SEEK_CUR);
}

Unexpected Input::read_error() const {
  const int e = errno;
  return fail(Error{Errc::kIo, e,
                    name_.empty() ? "cannot read standard input" : "cannot read '" + name_ + "'"});
}

/// Reads until the format of the input is known. A pipe may deliver a magic number in pieces.
Result<Input::Got> Input::read_start(Buffer& buffer, std::size_t bytes) {
  const std::size_t before = buffer.size();
  buffer.append(as_bytes(std::exchange(start_, {})));
  TRY_ASSIGN(const Got got, read_raw(buffer, bytes));
  if (got != Got::kData) return got;
  const std::string_view start = buffer.text().substr(before);
  begun_ = archives_ == Archives::kUnchanged || !may_begin_archive(start);
  if (archives_ == Archives::kUnchanged) return got;
  if (auto refused = refuse_archive(start, name_);
      !refused && archives_ != Archives::kUnpackOrPass) {
    buffer.resize(before);
    return fail(std::move(refused.error()));
  }
  if (!begun_) start_ = start;
  unpacker_ = FileDecompressor::open(start, name_);
  if (unpacker_) unpacker_->input().append(as_bytes(start));
  if (unpacker_ || !begun_) buffer.resize(before);
  return got;
}

Result<Input::Got> Input::read(Buffer& buffer, std::size_t bytes) {
  if (!begun_) {
    TRY_ASSIGN(const Got got, read_start(buffer, bytes));
    if (!unpacker_) return got;
  }
  if (!unpacker_) return read_raw(buffer, bytes);
  if (unpacker_->needs_input()) {
    TRY_ASSIGN(const Got got, read_raw(unpacker_->input(), kReadBytes));
    if (got != Got::kData) {
      TRY(std::exchange(unpacker_, nullptr)->end());
      return got;
    }
  }
  TRY(unpacker_->drain(buffer, bytes));
  return Got::kData;
}

Result<Input::Got> Input::read_raw(Buffer& buffer, std::size_t bytes) {
  TRY(open_next());
  if (fd_ < 0) return Got::kEnd;
  buffer.make_room(bytes);
  // More at a time only behind what is there already: one record that is long, mostly. Else a
  // buffer that somebody made larger would be filled, and would not stay in the caches.
  const std::size_t room = std::min(buffer.capacity() - buffer.size(),
                                    bytes < kReadBytes ? bytes : std::max(bytes, buffer.size()));
  for (;;) {
    const ssize_t n = read_until_end(buffer, room);
    if (n >= 0) TRY(check_unchanged(n));
    if (n > 0) {
      buffer.resize(buffer.size() + static_cast<std::size_t>(n));
      bytes_read_ += n;
      widen_if_busy(static_cast<std::size_t>(n));
      return Got::kData;
    }
    if (n == 0) {
      close_current();
      return Got::kFileEnd;
    }
    if (errno == EINTR && pending_signal() == 0) continue;
    if (errno == EINTR) return Got::kData;  // nothing read; the caller sees the signal
    // Somebody made our input non-blocking, and who shares it was faster: the caller waits again.
    if (errno == EAGAIN) return Got::kData;
    return read_error();
  }
}

}  // namespace spool
