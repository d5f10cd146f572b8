#pragma once
/// Whose a file is, for messages about one that we may not use.

#include <cstdint>
#include <string>

namespace spool {

/// The number, if the user has no name on this machine.
[[nodiscard]] std::string user_name(std::uint32_t id);

/// " (of user 'NAME')", or " (in 'DIR' of user 'NAME')" where a folder above it is what is closed;
/// nothing for what is our own, or where it cannot be told.
[[nodiscard]] std::string owner_note(const std::string& path);

}  // namespace spool
