#include "log/old_format.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <zlib.h>

#include "base/buffer.h"
#include "record/batch.h"

namespace spool {

namespace {

/// Of a message with neither key nor value, behind the field.
constexpr std::array<std::int32_t, 2> kLengthMin{14, 22};

/// Whether the CRC-32 of the bytes in [at, end) is `crc`.
Result<bool> crc32_holds(File& log, std::int64_t at, std::int64_t end, std::uint32_t crc) {
  constexpr std::int64_t kPiece = std::int64_t{1} << 20;
  Buffer piece;
  uLong sum = 0;
  while (at < end) {
    piece.resize(static_cast<std::size_t>(std::min(kPiece, end - at)));
    TRY_ASSIGN(const std::size_t got, log.read_at(piece.mutable_bytes(), at));
    if (got == 0) return false;
    sum = crc32_z(sum, reinterpret_cast<const Bytef*>(piece.data()), got);
    at += static_cast<std::int64_t>(got);
  }
  return sum == crc;
}

}  // namespace

Result<void> refuse_old_format(File& log, std::int64_t position) {
  std::array<std::byte, batch_field::kMagic + 1> head{};
  TRY_ASSIGN(const std::size_t got, log.read_at(head, position));
  const auto magic = load_be<std::uint8_t>(head.data() + batch_field::kMagic);
  const auto length = load_be<std::int32_t>(head.data() + batch_field::kLength);
  if (got < head.size() || magic >= kLengthMin.size() || length < kLengthMin.at(magic)) return {};
  const std::int64_t end = position + static_cast<std::int64_t>(kBatchLengthOverhead) + length;
  TRY_ASSIGN(const FileStat st, log.stat());
  if (end > st.size) return {};
  constexpr std::size_t kCrc = 12;
  TRY_ASSIGN(const bool whole,
             crc32_holds(log, position + static_cast<std::int64_t>(batch_field::kMagic), end,
                         load_be<std::uint32_t>(head.data() + kCrc)));
  if (!whole) return {};
  return fail(
      Errc::kUnsupported,
      fmt::format(
          "'{}' uses message format {} at byte {}, from before Kafka 0.11, which is not supported",
          log.path(), magic, position),
      {"read it through a Kafka broker"});
}

}  // namespace spool
