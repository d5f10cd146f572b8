#include "format/byte_scan.h"

#include <algorithm>

namespace spool {

std::size_t find_literal(std::string_view text, std::string_view literal) {
  constexpr std::size_t kProbedMax = 128;  // memmem() stays linear for longer literals
  if (literal.size() < 2 || text.size() < literal.size() + kScanBytes) return text.find(literal);
  if (literal.size() > kProbedMax) {
    const auto* const found = static_cast<const char*>(
        ::memmem(text.data(), text.size(), literal.data(), literal.size()));
    return found == nullptr ? text.npos : static_cast<std::size_t>(found - text.data());
  }
  // Three bytes select the candidates. Quotes are too common in JSON to be useful for that.
  const std::size_t first = literal.front() == '"' ? 1 : 0;
  const std::size_t last = literal.size() - (literal.back() == '"' ? 2 : 1);
  const std::size_t middle = (first + 2 * last) / 3;
  const ByteVector a = ByteVector{} + static_cast<unsigned char>(literal[first]);
  const ByteVector b = ByteVector{} + static_cast<unsigned char>(literal[middle]);
  const ByteVector c = ByteVector{} + static_cast<unsigned char>(literal[last]);
  const auto candidates = [&](const char* p) {
    return (load_vector(p + first) == a) & (load_vector(p + middle) == b) &
           (load_vector(p + last) == c);
  };
  const std::size_t final_block = text.size() - literal.size() + 1 - kScanBytes;
  for (std::size_t at = 0;; at = std::min(at + kScanBytes, final_block)) {
    const char* p = text.data() + at;
    for (; at + 2 * kScanBytes <= final_block; at += 2 * kScanBytes, p += 2 * kScanBytes)
      if (high_bits(candidates(p) | candidates(p + 16) | candidates(p + 32) | candidates(p + 48)) !=
          0)
        break;
    for (auto bits = high_bits(candidates(p)) | high_bits(candidates(p + 16)) << 16; bits != 0;
         bits &= bits - 1) {
      const auto i = static_cast<std::size_t>(std::countr_zero(bits));
      if (std::memcmp(p + i, literal.data(), literal.size()) == 0) return at + i;
    }
    if (at == final_block) return text.npos;
  }
}

LineSpan first_lines(std::string_view text, char delimiter, std::int64_t most, std::size_t shortest,
                     std::size_t longest) {
  constexpr std::size_t kStep = 4 * sizeof(ByteVector);
  LineSpan out;
  const auto take = [&](std::size_t end) {
    if (end - out.bytes < shortest || end - out.bytes > longest) return false;
    out = {end + 1, out.count + 1};
    return out.count < most;
  };
  if (most <= 0) return out;
  const ByteVector wanted = ByteVector{} + static_cast<unsigned char>(delimiter);
  std::size_t at = 0;
  for (; at + kStep <= text.size(); at += kStep) {
    std::uint64_t bits = 0;
    for (std::size_t i = 0; i < kStep; i += sizeof(ByteVector))
      bits |= std::uint64_t{high_bits(load_vector(text.data() + at + i) == wanted)} << i;
    for (; bits != 0; bits &= bits - 1)
      if (!take(at + static_cast<std::size_t>(std::countr_zero(bits)))) return out;
  }
  while (at < text.size() && (text[at] != delimiter || take(at)))
    ++at;
  return out;
}

}  // namespace spool
