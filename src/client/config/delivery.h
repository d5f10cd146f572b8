#pragma once
/// The properties that decide a producer's guarantees, made consistent for either client.

#include <optional>
#include <string>

#include "client/config/client_options.h"
#include "record/compress.h"

namespace spool::remote {

/// Adds the presets and overrides that reconcile acks, idempotence, retries and transactions,
/// whichever source each comes from. `acks` is the option's value; `transactional_id` may be empty.
void configure_delivery(const std::string& transactional_id, const std::optional<std::string>& acks,
                        bool reports, ClientOptions& client);

/// The level of the flag, or else of compression.CODEC.level.
[[nodiscard]] std::optional<int> codec_level(std::optional<int> flag, const Settings& settings,
                                             Codec codec);

/// The consumer properties that spool's guarantees decide, with either client.
[[nodiscard]] std::vector<Override> consumer_guarantees();
/// For a consumer outside a group.
[[nodiscard]] Override no_group();
[[nodiscard]] Override no_topic_creation();

}  // namespace spool::remote
