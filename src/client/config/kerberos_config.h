#pragma once
/// The Kerberos login that a kcat or Java properties file describes.
///
/// kcat's files have librdkafka run a shell command that fills the default ticket cache. Java's
/// name a keytab or a cache in sasl.jaas.config, and use kinit only to renew a cached ticket.

#include "client/config/settings.h"

namespace spool::remote {

struct KerberosConfig {
  /// The ticket cache to try first. Empty: the default one.
  std::optional<std::string> cache;
  /// The keytab from which spool itself gets tickets. Empty: the default one.
  std::optional<std::string> keytab;
  std::string principal;  ///< empty: the owner of the cache
  Properties properties;  ///< for librdkafka; they replace the user's
  std::vector<std::string> warnings;
};

[[nodiscard]] bool uses_kerberos(const Settings& settings);

/// For settings that use Kerberos. Errc::kUsage has the property as its subject.
[[nodiscard]] Result<KerberosConfig> read_kerberos(const Settings& settings);

/// The same connections without a Kerberos login.
[[nodiscard]] Settings without_kerberos(Settings settings);

}  // namespace spool::remote
