#include "engine/sources/files/checked_file.h"

#include <algorithm>
#include <string>
#include <unistd.h>
#include <utility>

namespace spool {
namespace {

/// A file of up to this size is covered completely.
constexpr std::int64_t kCoveredFileBytesMax = std::int64_t{4} << 20;
/// A sample ends after each so many bytes, which is the size of a usual read.
constexpr std::int64_t kSampleStrideBytes = std::int64_t{256} << 10;
constexpr std::int64_t kSparseSampleBytes = 512;

TextChecksum checksum_at(int fd, std::int64_t at, std::int64_t bytes) {
  std::string text(static_cast<std::size_t>(bytes), '\0');
  text.resize(
      static_cast<std::size_t>(std::max<ssize_t>(::pread(fd, text.data(), text.size(), at), 0)));
  return TextChecksum::of(text);
}

}  // namespace

CheckedFile::CheckedFile(int fd) : version_(version_of(fd).value_or(FileVersion())) {
  const auto add = [&](std::int64_t at, std::int64_t end) {
    samples_.push_back({at, checksum_at(fd, at, end - at)});
  };
  if (is_sampled()) add(0, kSparseSampleBytes);
  for (std::int64_t at = 0; at < size(); at += kSampleStrideBytes) {
    const std::int64_t end = std::min(at + kSampleStrideBytes, size());
    add(is_sampled() ? end - kSparseSampleBytes : at, end);
  }
}

bool CheckedFile::is_sampled() const {
  return size() > kCoveredFileBytesMax;
}

bool CheckedFile::is_intact(int fd, std::int64_t fresh_bytes) {
  const auto now = version_of(fd);
  if (!now) return false;
  if (*now == version_ || samples_.empty()) return true;
  const std::int64_t position = ::lseek(fd, 0, SEEK_CUR);
  if (position - fresh_bytes >= size()) return true;  // All of it was read before the change.
  if (now->size < size()) return false;
  if (is_sampled() && now->size == size() && now->modified_ns != version_.modified_ns) return false;
  const auto is_same = [&](const Sample& s) {
    return checksum_at(fd, s.at, s.text.bytes) == s.text;
  };
  const auto end_of = [](const Sample& s) { return s.at + s.text.bytes; };
  const auto first = std::ranges::upper_bound(samples_, position - fresh_bytes, {}, end_of);
  // A file that keeps growing is compared in full once, and then only up to the next sample.
  auto last = std::ranges::lower_bound(samples_, position, {}, end_of);
  if (!std::exchange(has_compared_all_, true)) last = samples_.end();
  if (last != samples_.end()) ++last;
  return first >= last || std::all_of(first, last, is_same);
}

}  // namespace spool
