#pragma once
/// Which of the broker configs that spool does not know a properties file may have.

#include <string>

#include "base/result.h"

namespace spool {

/// False if the name may concern security or how records are kept, may be part of a password, or
/// looks like a slip for a known name.
[[nodiscard]] bool may_ignore_config(const std::string& name);
[[nodiscard]] Error unknown_broker_config(const std::string& name);
/// The message for a name that may be part of a password. It quotes only a known name, if this one
/// is that with a typing error or in the form of an environment variable.
[[nodiscard]] std::string withheld_config_message(std::string name);

}  // namespace spool
