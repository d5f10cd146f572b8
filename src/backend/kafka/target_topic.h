#pragma once
/// Creates the missing targets of every writing command on a cluster, which others may share.

#include "backend/kafka/kafka_backend.h"
#include "backend/producer.h"

namespace spool {

/// Sends one request, and reports the new topic. Errc::kNotFound if the command line forbids that;
/// Errc::kExists. A refusal has a hint on creating the topic by hand.
[[nodiscard]] Result<void> create_target_topic(KafkaBackend& backend,
                                               const ProducerOptions& options,
                                               const std::string& name, const TopicSpec& spec);

}  // namespace spool
