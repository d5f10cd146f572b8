#pragma once
/// Where a Consumer::witness() stands in the metadata of a committed offset: it is the last word.

#include <string>
#include <string_view>

namespace spool {

inline constexpr std::string_view kWitnessPrefix = "spool.read=";

[[nodiscard]] inline std::string with_witness(const std::string& metadata,
                                              const std::string& witness) {
  return metadata.empty() || witness.empty() ? metadata + witness : metadata + ' ' + witness;
}

/// Empty if there is none.
[[nodiscard]] inline std::string_view witness_in(std::string_view metadata) {
  const std::string_view word = metadata.substr(metadata.rfind(' ') + 1);
  return word.starts_with(kWitnessPrefix) ? word : std::string_view();
}

[[nodiscard]] inline std::string without_witness(std::string metadata) {
  const std::size_t bytes = witness_in(metadata).size();
  if (bytes > 0) metadata.resize(bytes == metadata.size() ? 0 : metadata.size() - bytes - 1);
  return metadata;
}

}  // namespace spool
