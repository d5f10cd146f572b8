#pragma once
/// Which of the broker configs that spool does not know a properties file may have.

#include <string>

#include "base/result.h"

namespace spool {

/// False if the name may concern security or how records are kept, may be part of a password, or
/// looks like a slip for a known name.
[[nodiscard]] bool may_ignore_config(const std::string& name);
[[nodiscard]] Error unknown_broker_config(const std::string& name);

}  // namespace spool
