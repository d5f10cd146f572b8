#include "api/settings.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/nearest.h"

namespace spool::api {

std::vector<Setting> split_settings(const char* const* list) {
  std::vector<Setting> out;
  for (; list != nullptr && *list != nullptr; ++list) {
    const std::string_view text = *list;
    const std::size_t equals = text.find('=');
    out.push_back({std::string(text.substr(0, equals)), {}});
    if (equals != std::string_view::npos) out.back().value = text.substr(equals + 1);
  }
  return out;
}

Result<Settings> Settings::parse(const char* const* list,
                                 std::initializer_list<KnownSetting> known) {
  Settings out;
  out.given_ = split_settings(list);
  for (const auto& [name, value] : out.given_) {
    const auto* const found = std::ranges::find(known, name, &KnownSetting::name);
    if (found == known.end()) {
      Nearest nearest(name);
      for (const KnownSetting& setting : known)
        nearest.offer(setting.name);
      return fail(Errc::kUsage, fmt::format("unknown setting '{}'{}", name, nearest.question()));
    }
    if (!value)
      return fail(Errc::kUsage, fmt::format("setting '{0}' needs a value: {0}=VALUE", name));
    if (!found->values.empty() && std::ranges::count(found->values, *value) == 0)
      return fail(Errc::kUsage, fmt::format("setting '{}' must be one of {}, not '{}'", name,
                                            fmt::join(found->values, ", "), *value));
  }
  return out;
}

std::optional<std::string> Settings::operator[](std::string_view name) const {
  const auto found = std::ranges::find(given_.rbegin(), given_.rend(), name, &Setting::name);
  return found == given_.rend() ? std::nullopt : found->value;
}

}  // namespace spool::api
