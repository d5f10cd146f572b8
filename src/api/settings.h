#pragma once
/// The lists of "name=value" strings that the C API takes.

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace spool::api {

struct Setting {
  std::string name;
  std::optional<std::string> value;  ///< unset without '='
};
[[nodiscard]] std::vector<Setting> split_settings(const char* const* list);

/// A name with its values; it takes any value if there are none.
struct KnownSetting {
  std::string_view name;
  std::vector<std::string_view> values = {};
};

class Settings {
 public:
  /// Errc::kUsage for anything that is not known. The last value of a name counts.
  [[nodiscard]] static Result<Settings> parse(const char* const* list,
                                              std::initializer_list<KnownSetting> known);
  [[nodiscard]] std::optional<std::string> operator[](std::string_view name) const;

 private:
  std::vector<Setting> given_;
};

}  // namespace spool::api
