#pragma once
/// Avro's numbers: int and long as zigzag varints, float and double as little-endian IEEE 754.

#include <array>
#include <bit>
#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/bytes.h"

namespace spool::schema::avro {

template <std::floating_point Float>
using FloatBits = std::conditional_t<sizeof(Float) == 4, std::uint32_t, std::uint64_t>;

/// Removes one number from the front of `in`. False if it is truncated or exceeds 64 bits.
[[nodiscard]] inline bool read_binary(std::string_view& in, std::int64_t& n) {
  const auto* const begin = reinterpret_cast<const std::byte*>(in.data());
  std::uint64_t encoded = 0;
  const std::size_t size = get_uvarint(begin, begin + in.size(), encoded);
  in.remove_prefix(size);
  n = unzigzag(encoded);
  return size > 0;
}

template <std::floating_point Float>
[[nodiscard]] bool read_binary(std::string_view& in, Float& n) {
  if (in.size() < sizeof n) return false;
  FloatBits<Float> bits = 0;
  for (std::size_t i = 0; i < sizeof n; ++i)
    bits |= FloatBits<Float>{static_cast<unsigned char>(in[i])} << (8 * i);
  in.remove_prefix(sizeof n);
  n = std::bit_cast<Float>(bits);
  return true;
}

inline void append_binary(std::int64_t n, std::string& out) {
  std::array<std::byte, kVarlongBytesMax> bytes{};
  const auto size = static_cast<std::size_t>(put_varint(bytes.data(), n) - bytes.data());
  out.append(reinterpret_cast<const char*>(bytes.data()), size);
}

template <std::floating_point Float>
void append_binary(Float n, std::string& out) {
  const auto bits = std::bit_cast<FloatBits<Float>>(n);
  for (std::size_t i = 0; i < sizeof n; ++i)
    out += static_cast<char>(bits >> (8 * i));
}

}  // namespace spool::schema::avro
