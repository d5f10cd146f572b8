#include "engine/rebuild/topic_creation.h"

#include <fmt/format.h>

#include "base/percent_encoding.h"
#include "base/text_file.h"
#include "store/store.h"

namespace spool {

std::optional<TopicCreation> TopicCreation::parse(std::string_view text) {
  TopicCreation out{std::string(take_field(text, ','))};
  if (!check_topic_name(out.name) || !number(take_field(text, ','), out.partitions) ||
      !number(take_field(text, ','), out.replicas) || out.partitions < 1)
    return std::nullopt;
  while (!text.empty()) {
    std::string_view value = take_field(text, ',');
    const std::string_view key = take_field(value, '=');
    if (key.starts_with('@'))
      out.readers[percent_decode(key.substr(1))] = percent_decode(value);
    else
      out.config.keep(std::string(key), percent_decode(value));
  }
  return out;
}

std::string TopicCreation::text() const {
  // The metadata of a commit is short, so what cannot be taken for a separator stays as it is.
  constexpr std::string_view kPlain = "-._~/:=";
  std::string out = fmt::format("{},{},{}", name, partitions, replicas);
  for (const auto& [key, value] : config.values())
    out += fmt::format(",{}={}", key, percent_encode(value, kPlain));
  for (const auto& [group, metadata] : readers)
    out += fmt::format(",@{}={}", percent_encode(group), percent_encode(metadata, kPlain));
  return out;
}

}  // namespace spool
