#pragma once
/// The program's net::SecretCommandRunner.

#include "net/secret_command.h"

namespace spool {

[[nodiscard]] Result<std::string> run_secret_process(const std::string& command,
                                                     const net::SecretVariables& variables,
                                                     std::int64_t timeout_ms,
                                                     const std::function<bool()>& give_up);

}  // namespace spool
