#pragma once
/// The state of --min and --max for ISO 8601 times. They compare as instants, and keep their text,
/// so a date stays that date in every zone.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "format/values.h"

namespace spool {

/// It is trivially copyable, and packed, so that a row of a table can hold its bytes.
class [[gnu::packed]] TimeExtremes {
 public:
  /// Returns the milliseconds since 1970, or nullopt unless add() takes the text.
  [[nodiscard]] static std::optional<std::int64_t> instant_of(std::string_view text,
                                                              CivilTimeParser& parser);
  void add(std::int64_t instant, std::string_view text);

  [[nodiscard]] bool empty() const { return first_.size == 0; }
  [[nodiscard]] std::string_view first() const { return first_.text(); }
  [[nodiscard]] std::string_view last() const { return last_.text(); }
  /// The saved form is "@FIRST@LAST", where each is an instant, a blank, and the text.
  void save(std::string& out) const;
  [[nodiscard]] bool load(std::string_view text);

 private:
  /// A time with nanoseconds and an offset fits.
  static constexpr std::size_t kTextBytesMax = 39;
  struct [[gnu::packed]] Time {
    std::int64_t instant = 0;
    std::uint8_t size = 0;
    std::array<char, kTextBytesMax> bytes{};

    [[nodiscard]] std::string_view text() const { return {bytes.data(), size}; }
  };
  Time first_;
  Time last_;
};

}  // namespace spool
