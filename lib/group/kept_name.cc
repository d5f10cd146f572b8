#include "group/kept_name.h"

#include <fmt/format.h>
#include <xxhash.h>

namespace spool {

std::string kept_file_stem(const std::string& group, const TopicPartition& at) {
  const std::string partition = fmt::format("{}-{}", at.topic, at.partition.value());
  const std::uint64_t seed = XXH3_64bits(group.data(), group.size());
  return fmt::format("{}{:016x}.", kKeptPrefix,
                     XXH3_64bits_withSeed(partition.data(), partition.size(), seed));
}

}  // namespace spool
