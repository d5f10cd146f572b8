#pragma once
/// The name of `spool.kept.HASH.TOKEN`, which has the finished jobs of a group in one partition.

#include <string>
#include <string_view>

#include "group/offset_store.h"

namespace spool {

inline constexpr std::string_view kKeptPrefix = "spool.kept.";

/// The name up to TOKEN.
[[nodiscard]] std::string kept_file_stem(const std::string& group, const TopicPartition& at);

}  // namespace spool
