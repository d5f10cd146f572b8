#pragma once
/// The text forms of Avro's logical types. Parsers refuse what they would have to round.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace spool::schema::avro {

/// Converting between bases takes quadratic time.
inline constexpr std::int64_t kDecimalDigitsMax = 10'000;

/// The number `digits` / 10^`scale`.
struct Decimal {
  bool negative = false;
  std::string digits;  ///< without leading zeros; empty for zero
  std::int64_t scale = 0;

  [[nodiscard]] static std::optional<Decimal> parse(std::string_view text);
  /// From big-endian two's complement. Fails beyond kDecimalDigitsMax.
  [[nodiscard]] static std::optional<Decimal> from_bytes(std::string_view bytes,
                                                         std::int64_t places);
  /// False if the number does not fit exactly.
  [[nodiscard]] bool rescale(std::int64_t places, std::int64_t precision);
  /// The shortest big-endian two's complement of the unscaled number.
  [[nodiscard]] std::string to_bytes() const;
  void append_to(std::string& out) const;
  [[nodiscard]] std::strong_ordering compare(const Decimal& other) const;
};

/// Also accepts spellings such as 1.0 and 1e3.
[[nodiscard]] std::optional<std::int64_t> exact_integer(std::string_view text);

/// Times count units of 10^-`places` seconds.
[[nodiscard]] bool is_time_of_day(std::int64_t units, int places);
void append_date(std::int64_t days, std::string& out);
void append_time(std::int64_t units, int places, std::string& out);
/// Without a zone.
void append_timestamp(std::int64_t units, int places, std::string& out);
[[nodiscard]] std::optional<std::int64_t> date_from_text(std::string_view text);
[[nodiscard]] std::optional<std::int64_t> time_from_text(std::string_view text, int places);
/// A zone is required if `zoned`, and refused otherwise.
[[nodiscard]] std::optional<std::int64_t> timestamp_from_text(std::string_view text, int places,
                                                              bool zoned);
/// Since midnight, or if `dated` since 1970. A date may lack the time; the zone defaults to UTC.
[[nodiscard]] std::optional<Decimal> seconds_from_text(std::string_view text, bool dated);

inline constexpr std::int64_t kDurationBytes = 12;
inline constexpr std::int64_t kUuidBytes = 16;
void append_duration(std::string_view bytes, std::string& out);
void append_uuid(std::string_view bytes, std::string& out);
[[nodiscard]] bool duration_from_text(std::string_view text, std::string& out);
[[nodiscard]] bool uuid_from_text(std::string_view text, std::string& out);

}  // namespace spool::schema::avro
