#pragma once
/// Reads the options that give variables to jq expressions: --arg, --argjson, --slurpfile,
/// --rawfile and --lookup.

#include "cli/options.h"

namespace spool {

/// Call it before any expression is compiled. The tables of --lookup stay empty until a TableLoader
/// fills them. Errc::kUsage.
[[nodiscard]] Result<void> configure_expressions(std::string_view command, const Args& args);

}  // namespace spool
