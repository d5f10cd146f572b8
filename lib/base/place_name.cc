#include "base/place_name.h"

#include <fmt/format.h>

namespace spool {

PlaceName PlaceName::of_directory(const std::string& root) {
  return PlaceName(fmt::format("in the directory '{}'", root));
}

PlaceName PlaceName::of_cluster(const std::string& servers) {
  return PlaceName("on the cluster at " + servers);
}

Error PlaceName::lacks(std::string_view kind, std::string_view name) const {
  return {Errc::kNotFound, 0, fmt::format("{} '{}' does not exist {}", kind, name, within_)};
}

}  // namespace spool
