#pragma once
/// `spool.protection`: how the last broker of a directory was secured, so that a missing option
/// does not open the next one. A directory that was never secured has no such file.

#include "base/result.h"

namespace spool {
struct LogEnv;
}

namespace spool::security {

inline constexpr const char* kProtectionFile = "spool.protection";

struct Protection {
  bool authorizer = false;
  bool authentication = false;  ///< on every listener
  bool operator==(const Protection&) const = default;
};

/// Errc::kConflict if `now` lacks something that the directory records.
[[nodiscard]] Result<void> check_protection(const LogEnv& env, Protection now);
/// Durable on return. The caller must have exclusive access to the directory.
[[nodiscard]] Result<void> record_protection(const LogEnv& env, Protection now);

}  // namespace spool::security
