#pragma once
/// What a rebuild needs to create a topic again. The commits of the topic's writer hold it while
/// the topic is deleted, so that a killed rebuild can be finished.

#include <map>
#include <optional>
#include <string>

#include "store/topic_config.h"

namespace spool {

/// Its value is `TOPIC,PARTITIONS,REPLICAS`, then `,NAME=VALUE` for each config, and then
/// `,@GROUP=METADATA` for each reader. Groups, values and metadata are percent-encoded.
inline constexpr std::string_view kCreateWord = "spool.create=";

struct TopicCreation {
  std::string name;
  std::int32_t partitions = 0;
  std::int32_t replicas = -1;
  TopicConfig config = {};
  /// The deletion removes the offsets of these groups. Each then gets offset 0 with this metadata.
  std::map<std::string, std::string> readers = {};

  /// Returns nullopt unless the text is a valid value of kCreateWord.
  [[nodiscard]] static std::optional<TopicCreation> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
};

}  // namespace spool
