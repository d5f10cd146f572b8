#pragma once
/// Tells with one stat() whether the catalogue may have changed.

#include <optional>

#include "log/place.h"
#include "store/catalogue.h"

namespace spool {

/// Not thread-safe.
class CatalogueWatch {
 public:
  /// False only if the catalogue is as it was at the previous call.
  [[nodiscard]] bool changed(const LogEnv& env) {
    const TimestampMs now = env.clock.now();
    const auto file = env.fs.stat(join_path(env.root, kCatalogueFile));
    if (file && seen_ && file->same_file(*seen_) && file->size == seen_->size &&
        file->modified == seen_->modified)
      return false;
    seen_.reset();
    if (!file) return true;
    // Within one tick of the file system's clock, a later file may get the same inode and time.
    const std::int64_t tick_ms = file->modified.value() % 1000 == 0 ? 2000 : 20;
    if (now - file->modified > tick_ms) seen_ = *file;
    return true;
  }

 private:
  std::optional<FileStat> seen_;
};

}  // namespace spool
