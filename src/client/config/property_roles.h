#pragma once
/// What each client property applies to, and whether the native client honours it.

#include <cstdint>
#include <optional>
#include <string_view>

#include "client/config/settings.h"

namespace spool::remote {

enum class PropertyRole : std::uint8_t {
  kConnect,  ///< every connection
  kProduce,
  kFetch,
  kGroup,  ///< group membership, which librdkafka always provides
};

enum class NativeSupport : std::uint8_t {
  kHonoured,  ///< or replaced with a warning, as for librdkafka
  kUnneeded,  ///< it has no effect, is a default, or tunes buffers, reconnecting or logging
  kMissing,   ///< it selects librdkafka
};

struct PropertyUse {
  PropertyRole role = PropertyRole::kConnect;
  NativeSupport native = NativeSupport::kMissing;
};

/// For any property but those of TLS and logins. An unknown name or an invalid value counts as a
/// connection property that only librdkafka honours, so that librdkafka reports it. A property
/// of group membership keeps its role.
[[nodiscard]] PropertyUse property_use(std::string_view name, std::string_view value);

/// The values that a property takes, in words, if the table knows it and `value` is none of them.
[[nodiscard]] std::optional<std::string> expected_values(std::string_view name,
                                                         std::string_view value);

/// For a command that goes on in spite of such a value. It is not quoted, as it may hold a
/// password.
[[nodiscard]] std::optional<std::string> invalid_value_warning(std::string_view name,
                                                               std::string_view value);

/// Whether it is Java's compression.CODEC.level, which librdkafka does not know.
[[nodiscard]] bool is_codec_level(std::string_view name);

/// For a number that only Java allows: the nearest one that both clients take.
[[nodiscard]] std::optional<std::int64_t> nearest_to_java_value(std::string_view name,
                                                                std::int64_t value);

/// The value of a numeric property, by its canonical name, if it is set and valid.
[[nodiscard]] std::optional<std::int64_t> number_property(const Settings& settings,
                                                          std::string_view name);

}  // namespace spool::remote
