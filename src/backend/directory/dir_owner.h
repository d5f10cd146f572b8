#pragma once
/// Who has a log directory, and of which cluster it is then.

#include <string>
#include <string_view>

#include "base/result.h"
#include "log/place.h"

namespace spool {

/// Who has the directory for itself: "none", "broker" and its process, or "server" (one of ours).
[[nodiscard]] Result<std::string> owner_of(const LogEnv& env);

/// A value of a broker's meta.properties; empty when there is none.
[[nodiscard]] std::string property(const std::string& text, std::string_view name);

/// The cluster whose server has the directory now; empty where none has it, or does not say.
[[nodiscard]] std::string cluster_of(const LogEnv& env);

}  // namespace spool
