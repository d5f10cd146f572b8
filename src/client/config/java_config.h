#pragma once
/// Translates the properties of Kafka's Java client into librdkafka's.

#include "client/config/settings.h"
#include "net/keystore.h"
#include "store/partitioner.h"

namespace spool::remote {

/// Whether the Java client or its serializers know the property and librdkafka does not.
[[nodiscard]] bool is_java_property(std::string_view name);
/// Those of them that are known by their whole names.
[[nodiscard]] std::vector<std::string_view> java_property_names();

struct Translation {
  Settings settings;
  std::string skipped;  ///< names of Java-only properties, separated by commas
  std::vector<std::string> warnings;
};

/// Also loads truststores and keystores. Errc::kUsage names what is unsupported and what to do.
/// `prefix` is what the user wrote before each name, for messages.
[[nodiscard]] Result<Translation> translate_java_config(const Settings& given,
                                                        std::string_view prefix = {});

/// Reads a truststore or keystore file that has at least one certificate. Errc::kUsage.
[[nodiscard]] Result<net::Keystore> load_keystore(const std::string& path,
                                                  const std::string& password);

/// The partitioner that the property selects; nullopt if it is unset or spool has no equivalent.
[[nodiscard]] std::optional<PartitionerKind> configured_partitioner(const Settings& settings);

}  // namespace spool::remote
