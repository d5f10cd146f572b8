#pragma once
/// How messages name the directory or cluster that a command has used. The usual cause of a missing
/// topic or group is a forgotten -b or SPOOL_DIR.

#include <string>
#include <string_view>

#include "base/result.h"

namespace spool {

class PlaceName {
 public:
  PlaceName() = default;
  [[nodiscard]] static PlaceName of_directory(const std::string& root);
  [[nodiscard]] static PlaceName of_cluster(const std::string& servers);

  /// As in "in the directory 'log'".
  [[nodiscard]] const std::string& within() const { return within_; }
  /// Errc::kNotFound. `kind` is "topic" or "group".
  [[nodiscard]] Error lacks(std::string_view kind, std::string_view name) const;

 private:
  explicit PlaceName(std::string within) : within_(std::move(within)) {}

  std::string within_ = "here";
};

}  // namespace spool
