#pragma once
/// Reads the options of produce, and checks them against each other before anything is read.

#include "cli/options.h"
#include "engine/produce/produce_options.h"
#include "engine/sources/files/file_checkpoint.h"

namespace spool {

/// Errc::kUsage. `validate_config` is false where a cluster validates topic configs.
[[nodiscard]] Result<ProduceOptions> read_produce_options(const Args& args, TimestampMs now,
                                                          bool validate_config = true);

/// What a resume file notes of these options.
[[nodiscard]] OptionSignature load_settings(const Args& args);

/// "K=V" into a config.
[[nodiscard]] Result<TopicConfig> read_topic_config(const std::vector<std::string>& pairs,
                                                    bool validate = true);

}  // namespace spool
