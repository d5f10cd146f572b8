#pragma once
/// Tickets for librdkafka's Kerberos logins.
///
/// librdkafka logs in on each broker's thread, with that thread's default ticket cache. MIT
/// Kerberos lets a thread choose it, so every client can have its own principal. Tickets from a
/// keytab stay in memory, as in Java, and never replace those of the user.

#include "client/config/kerberos_config.h"

namespace spool::remote {

/// Makes the calling thread's logins use the configured credentials, and gets a ticket from the
/// keytab if one is due. After a failure they cannot fall back on another principal's ticket.
/// Errc::kLoginRefused, or Errc::kUnreachable if no KDC answers. Any thread.
[[nodiscard]] Result<void> select_kerberos_ticket(const KerberosConfig& config);

/// A hint for a failed login: the package to install if Cyrus SASL lacks GSSAPI, else nothing.
[[nodiscard]] std::string kerberos_plugin_advice();

}  // namespace spool::remote
