#include "engine/files/line_hashes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/files/file_text.h"
#include "format/values.h"

namespace spool {
namespace {

constexpr std::size_t kSketchSums = 4;
constexpr int kSketchSumBits = 15;
constexpr std::int64_t kSketchSumMax = (1 << kSketchSumBits) - 1;
constexpr std::size_t kSketchedLines = 32;
/// A correction may have inserted lines.
constexpr std::size_t kSearchedLines = 256;

/// Of the first complete lines, without repetitions.
std::vector<std::int64_t> line_sums(std::string_view text, std::size_t most) {
  std::vector<std::int64_t> out;
  std::string line;
  for (const char c : text) {
    if (is_digit(c) || ((c | ' ') >= 'a' && (c | ' ') <= 'z')) line += c;
    if ((c != '\n' && c != '\r') || line.empty()) continue;
    const std::int64_t sum = TextChecksum::of(line).crc % kSketchSumMax + 1;
    if (std::ranges::count(out, sum) == 0) out.push_back(sum);
    if (out.size() == most) break;
    line.clear();
  }
  return out;
}

}  // namespace

LineHashes LineHashes::of(std::string_view start) {
  std::vector<std::int64_t> sums = line_sums(start, kSketchedLines);
  if (sums.size() > 2) sums.erase(sums.begin());  // other text may have the same header
  const std::size_t count = std::min(sums.size(), kSketchSums);
  LineHashes out;
  for (std::size_t i = 1; i <= count; ++i)
    out.bits = (out.bits << kSketchSumBits) | sums[i * sums.size() / count - 1];
  return out;
}

LineHashes::Match LineHashes::find_in(std::string_view start) const {
  const std::vector<std::int64_t> sums = line_sums(start, kSearchedLines);
  Match out;
  for (std::int64_t rest = bits; rest > 0; rest >>= kSketchSumBits)
    ++(std::ranges::count(sums, rest & kSketchSumMax) > 0 ? out.kept : out.missing);
  return out;
}

}  // namespace spool
