#include "engine/sources/files/line_hashes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/sources/files/file_text.h"
#include "format/values.h"

namespace spool {
namespace {

constexpr std::size_t kLineHashCount = 4;
constexpr int kLineHashBits = 15;
constexpr std::int64_t kLineHashMax = (1 << kLineHashBits) - 1;
constexpr std::size_t kHashedLines = 32;
/// A correction may have inserted lines.
constexpr std::size_t kSearchedLines = 256;

/// Returns the hashes of the first complete lines, without repetitions.
std::vector<std::int64_t> hash_lines(std::string_view text, std::size_t most) {
  std::vector<std::int64_t> out;
  std::string line;
  for (const char c : text) {
    if (is_digit(c) || ((c | ' ') >= 'a' && (c | ' ') <= 'z')) line += c;
    if ((c != '\n' && c != '\r') || line.empty()) continue;
    const std::int64_t sum = TextChecksum::of(line).crc % kLineHashMax + 1;
    if (std::ranges::count(out, sum) == 0) out.push_back(sum);
    if (out.size() == most) break;
    line.clear();
  }
  return out;
}

}  // namespace

LineHashes LineHashes::of(std::string_view start) {
  std::vector<std::int64_t> sums = hash_lines(start, kHashedLines);
  if (sums.size() > 2) sums.erase(sums.begin());  // Other text may have the same header.
  const std::size_t count = std::min(sums.size(), kLineHashCount);
  LineHashes out;
  for (std::size_t i = 1; i <= count; ++i)
    out.bits = (out.bits << kLineHashBits) | sums[i * sums.size() / count - 1];
  return out;
}

LineHashes::Match LineHashes::find_in(std::string_view start) const {
  const std::vector<std::int64_t> sums = hash_lines(start, kSearchedLines);
  Match out;
  for (std::int64_t rest = bits; rest > 0; rest >>= kLineHashBits)
    ++(std::ranges::count(sums, rest & kLineHashMax) > 0 ? out.kept : out.missing);
  return out;
}

}  // namespace spool
