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

struct PropertyUse {
  PropertyRole role = PropertyRole::kConnect;
  bool native = false;
};

/// For any property but those of TLS and logins. An unknown name or an invalid value counts as a
/// connection property that only librdkafka honours, so that librdkafka reports it.
[[nodiscard]] PropertyUse property_use(std::string_view name, std::string_view value);

/// The value of a numeric property, by its canonical name, if it is set and valid.
[[nodiscard]] std::optional<std::int64_t> number_property(const Settings& settings,
                                                          std::string_view name);

}  // namespace spool::remote
