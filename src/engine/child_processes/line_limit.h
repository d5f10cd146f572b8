#pragma once
/// Limits the lines that a command may print, by the size of the records that they can become.

#include <optional>
#include <string_view>

#include "engine/child_processes/process.h"
#include "format/framing.h"

namespace spool {

/// Returns the length beyond which a line of output is certain to be refused as a record, so that
/// the command can be stopped early. `framing` has the options for splitting the output into
/// records. Returns nullopt with --on-bad skip, and for any format other than delimited text, JSON,
/// or the whole output as one record.
[[nodiscard]] std::optional<Process::LineLimit> line_limit_of(const FramingOptions& framing);
/// Returns the error for a command that has exceeded that limit. `flag` is its option, such as
/// --exec.
[[nodiscard]] Error line_limit_error(std::string_view flag, const FramingOptions& framing);

}  // namespace spool
