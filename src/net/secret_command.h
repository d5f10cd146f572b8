#pragma once
/// Runs a program that prints a credential.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/result.h"

namespace spool::net {

using SecretVariables = std::map<std::string, std::string>;

/// Runs `sh -c command` in its own process group, with `variables` added to its environment and
/// without standard input, and returns its standard output. Its standard error is ours.
/// Errc::kUnreachable if it fails, prints over 1 MiB or takes longer than `timeout_ms`; the message
/// has neither the command nor its output, and continues a sentence such as "the token command ".
/// Errc::kCancelled once `give_up`, which may be empty, is true. Any thread.
using SecretCommandRunner = Result<std::string> (*)(const std::string& command,
                                                    const SecretVariables& variables,
                                                    std::int64_t timeout_ms,
                                                    const std::function<bool()>& give_up);

/// The program replaces this before it starts a thread.
inline SecretCommandRunner run_secret_command =
    [](const std::string&, const SecretVariables&, std::int64_t,
       const std::function<bool()>&) -> Result<std::string> {
  return fail(Errc::kUnreachable, "cannot be run, because libspool starts no processes");
};

}  // namespace spool::net
