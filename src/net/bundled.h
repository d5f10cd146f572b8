#pragma once
/// The libraries of the portable archive, in its lib/spool. The paths compiled into them do not
/// exist, so spool tells them where the CA certificates and their plugins are.

#include <string>

namespace spool::net {

/// The directory of the library that defines `symbol`, if it is the archive's. Otherwise empty.
[[nodiscard]] std::string bundled_directory(const void* symbol);

/// The host's file of CA certificates, if the library that defines `symbol` is the archive's.
/// Empty if it is not, or if the host has no such file.
[[nodiscard]] std::string ca_file_for(const void* symbol);

/// Whether the environment gives OpenSSL its default CA certificates.
[[nodiscard]] bool environment_names_cas();

}  // namespace spool::net
