#pragma once
/// The syntax of Java properties files, and of a JAAS login entry in one.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool {

inline constexpr std::size_t kPropertiesBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kPropertiesCountMax = 10'000;

struct PropertyLine {
  int line = 0;                      ///< where it starts
  std::string text;                  ///< the whole line, with its continuations
  std::string name;                  ///< empty if malformed; the line may then be part of a secret
  char separator = 0;                ///< '=', ':', ' ', or 0 for a name alone
  std::string raw;                   ///< the value with its backslashes, as kcat reads it
  std::optional<std::string> value;  ///< as Java reads it; nullopt for a malformed Unicode escape
};

/// Reads a file or a pipe of up to kPropertiesBytesMax.
[[nodiscard]] Result<std::string> read_config_file(const std::string& path);

/// Every line that is not blank or a comment (`#`, `!` or `;`). Values are trimmed, as in Kafka.
/// Errc::kUsage, naming the file `name`, if it is not text or has too many properties.
[[nodiscard]] Result<std::vector<PropertyLine>> parse_properties(std::string_view bytes,
                                                                 std::string_view name);

/// False if `name` cannot be a client or broker property. It may then be a wrapped or pasted
/// secret, so report kWithheldName instead of quoting it.
[[nodiscard]] bool resembles_property(std::string_view name);
inline constexpr std::string_view kWithheldName =
    "unknown property (not shown, because it may be part of a password)";

struct JaasEntry {
  std::string module;  ///< the class name without its package
  std::map<std::string, std::string> options;
  bool well_formed = true;
  bool unusual_escape = false;  ///< of a character other than a quote or backslash
};

/// Reads `MODULE FLAG NAME=VALUE...;`, and as much as possible of a malformed entry.
[[nodiscard]] JaasEntry parse_jaas(std::string_view text);

}  // namespace spool
