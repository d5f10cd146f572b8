#pragma once
/// The properties that decide a producer's guarantees, made consistent for either client.

#include <optional>
#include <string>

#include "client/config/client_options.h"

namespace spool::remote {

/// Adds the presets and overrides that reconcile acks, idempotence, retries and transactions,
/// whichever source each comes from. `acks` is the option's value; `transactional_id` may be empty.
void configure_delivery(const std::string& transactional_id, const std::optional<std::string>& acks,
                        ClientOptions& client);

}  // namespace spool::remote
