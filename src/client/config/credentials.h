#pragma once
/// Keeps a client's credentials from being ignored, or sent to a cluster that they are not for.

#include "client/config/settings.h"

namespace spool::remote {

/// Errc::kUsage for SASL credentials or TLS files without a security.protocol, whose default is
/// plain text. Takes the settings before translate_java_config(), which drops unused files.
[[nodiscard]] Result<void> check_protocol_is_named(const Settings& settings);

/// Whether `target` would log in as `source` does, at an address that is not the source's. Takes
/// translated settings.
[[nodiscard]] bool lends_credentials(const Settings& source, const Settings& target);

/// Whether a profile inherits the property `name` from the top of its config file. It does not if
/// that is a credential, and the profile names another address than the one beside it. `top` and
/// `profile` each have only their own lines.
[[nodiscard]] bool profile_inherits(std::string_view name, const Settings& top,
                                    const Settings& profile);

}  // namespace spool::remote
