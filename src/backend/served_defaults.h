#pragma once
/// Gives a directory's topics the defaults of the broker that serves it, so that a local producer
/// knows what that broker will refuse or delete. The topics inherit them: TopicConfig::is_set()
/// still says what a topic sets itself, and only that lets a local command delete records.
/// The directory backend implements the class, in directory/served_defaults.cc.

#include <optional>

#include "store/store.h"

namespace spool {

/// Asks the broker at most once a second, for all topics together. It is not thread-safe.
class ServedDefaults {
 public:
  explicit ServedDefaults(const LogEnv& env) : env_(env) {}

  /// Returns the topic with its effective config, or the error that it was given.
  [[nodiscard]] Result<TopicInfo> merged(Result<TopicInfo> topic);
  /// Returns whether the defaults have changed since the previous call, as when a broker starts.
  [[nodiscard]] bool changed();

 private:
  void refresh();

  const LogEnv& env_;
  TopicConfig defaults_;  ///< It is empty while no broker runs.
  std::optional<std::int64_t> asked_ms_;
  bool has_changed_ = false;
};

}  // namespace spool
