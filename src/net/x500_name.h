#pragma once
/// Certificate subjects as Java writes them, so that ACLs and mapping rules carry over from Kafka.

#include <string>

#include "net/openssl.h"

namespace spool::net {

/// The RFC 2253 form that X500Principal.getName() returns.
[[nodiscard]] std::string x500_name(const OpenSsl& o, const X509_NAME* name);

}  // namespace spool::net
