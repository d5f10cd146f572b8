#pragma once
/// Runs a program that prints a credential.

#include <cstdint>
#include <functional>
#include <string>

#include "base/result.h"

namespace spool::net {

/// Runs `sh -c command` in its own process group, without standard input, and returns its standard
/// output. Its standard error is ours. Errc::kUnreachable if it fails, prints over 1 MiB or takes
/// longer than `timeout_ms`; the message has neither the command nor its output, and continues a
/// sentence such as "the token command ". Errc::kCancelled once `give_up`, which may be empty, is
/// true. Any thread.
[[nodiscard]] Result<std::string> run_secret_command(const std::string& command,
                                                     std::int64_t timeout_ms,
                                                     const std::function<bool()>& give_up);

}  // namespace spool::net
