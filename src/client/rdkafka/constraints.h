#pragma once
/// librdkafka requires an order between some properties that the Java client does not.

#include "client/config/settings.h"

namespace spool::remote {

/// Adjusts the defaults that librdkafka would reject next to one of the user's properties.
void fit_defaults(const Settings& user, Properties& defaults);

/// Whether groups are joined by KIP-848. Older versions skip `group.protocol`.
[[nodiscard]] bool uses_consumer_protocol(const Settings& settings, int rdkafka_version);

// These adjust the resolved properties.
void fit_consumer(Settings& settings, int rdkafka_version);
void fit_producer(Settings& settings);

}  // namespace spool::remote
