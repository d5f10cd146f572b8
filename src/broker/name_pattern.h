#pragma once
/// Regular expressions that clients send. Kafka specifies RE2 syntax, which matches in linear time.

#include <functional>
#include <string_view>

#include "base/result.h"

namespace spool::broker {

/// Whether the whole name matches.
using NamePattern = std::function<bool(std::string_view name)>;

/// Errc::kInvalid for a syntax error, or an expression that needs more than 1 MiB.
[[nodiscard]] Result<NamePattern> compile_name_pattern(std::string_view expression);

}  // namespace spool::broker
