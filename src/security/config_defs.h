#pragma once
/// Kafka's listener and security configs that spool supports.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool::security {

struct ConfigDef {
  /// The values are those of DescribeConfigs.
  enum class Type : std::int8_t {
    kBoolean = 1,
    kString = 2,
    kInt = 3,
    kLong = 5,
    kList = 7,
    kClass = 8,
    kPassword = 9,
  };
  /// The longest prefix that the name may have.
  enum class Scope : std::uint8_t {
    kBroker,
    kListener,   ///< listener.name.NAME.
    kMechanism,  ///< listener.name.NAME.MECHANISM.
  };
  std::string_view name;
  Type type = Type::kString;
  Scope scope = Scope::kBroker;
  std::string_view documentation = {};
  std::string_view preset = {};   ///< data() is null if there is no default
  std::string_view choices = {};  ///< the supported values, separated by commas; empty: any
  std::int64_t min = 0;
};

[[nodiscard]] std::span<const ConfigDef> config_defs();

/// A config name without its prefixes.
struct ConfigName {
  const ConfigDef* def = nullptr;  ///< nullptr if the name is not that of a supported config
  std::string listener;            ///< in upper case; empty without the prefix
  std::string mechanism;           ///< likewise
};
[[nodiscard]] ConfigName parse_config_name(std::string_view name);

/// The error does not repeat the config's name, and never quotes a password.
[[nodiscard]] Result<void> validate_config(const ConfigDef& def, std::string_view value);

/// The trimmed entries that are not empty.
[[nodiscard]] std::vector<std::string_view> split_config(std::string_view list,
                                                         char separator = ',');
[[nodiscard]] std::string upper_case(std::string_view text);

}  // namespace spool::security
