#pragma once
/// The errors that refuse a directory because `spool serve` is running on it.

#include <string>

#include "io/fs.h"

namespace spool {

/// The broker writes its pid and addresses there.
inline constexpr const char* kServerFile = "spool.server";

/// Errc::kServed: "'DIR' is in use by the broker at ADDRESS (pid N)", with a hint to stop it. Both
/// are left out if kServerFile is unreadable, as after a start on a full disk.
[[nodiscard]] Error served_error(Fs& fs, const std::string& dir);

/// The same for a broker that does not answer on the directory's socket.
[[nodiscard]] Error silent_broker_error(Fs& fs, const std::string& dir, Errc code);

/// Adds the broker and a hint to `why`, the failure to connect to that socket.
[[nodiscard]] Error unreached_broker_error(Fs& fs, const std::string& dir, const Error& why);

}  // namespace spool
