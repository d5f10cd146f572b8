#pragma once
/// Lets a command with -d reach the `spool serve` broker that runs on the same log directory. That
/// broker holds the directory's lock, and listens on the UNIX socket `DIR/spool.sock`.

#include <memory>
#include <string>

#include "client/connection.h"
#include "io/fs.h"

namespace spool::client {

inline constexpr const char* kLocalSocket = "spool.sock";

/// Returns whether a spool broker holds the lock of the directory `root`. Returns false if an
/// Apache Kafka broker holds it.
[[nodiscard]] Result<bool> is_served(Fs& fs, const std::string& root);

/// Connects to the directory's broker, or returns nullptr if no spool broker holds the lock. A
/// starting broker takes the lock before it listens, so this retries for the timeout of `options`,
/// but at most for 30 seconds. Fails if the broker cannot be reached, or with Errc::kCancelled if
/// `options.give_up` ends the wait.
[[nodiscard]] Result<std::unique_ptr<Connection>> connect_local(Fs& fs, const std::string& root,
                                                                Connection::Options options);

}  // namespace spool::client
