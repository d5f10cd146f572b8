#pragma once
/// The spool server that has a log directory, for commands that work on the same directory: it
/// listens on the UNIX socket `DIR/spool.sock`.

#include <memory>
#include <string>

#include "client/connection.h"
#include "io/fs.h"

namespace spool::client {

inline constexpr const char* kLocalSocket = "spool.sock";

/// Whether a spool server has the directory: false also where an Apache Kafka broker has it.
[[nodiscard]] Result<bool> is_served(Fs& fs, const std::string& root);

/// Connects to it; nullptr when none has the directory, and one that is just beginning is waited
/// for. Errc::kUnreachable when it does not answer.
[[nodiscard]] Result<std::unique_ptr<Connection>> connect_local(Fs& fs, const std::string& root,
                                                                Connection::Options options);

}  // namespace spool::client
