#pragma once
/// A partition that is restored can grow past a committed offset again, with other records. So a
/// commit has a witness, which names a record below the offset and has its checksum. That is the
/// last word of the commit's metadata.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "log/place.h"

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

struct LocalRecord {
  Offset offset;
  std::uint64_t checksum = 0;  ///< its source_checksum()
  Offset batch_end;
};
/// The record or marker at an offset; nullopt if no local segment has it, or it cannot be read.
[[nodiscard]] std::optional<LocalRecord> local_record(const LogEnv& env,
                                                      const PartitionPlace& place, Offset offset);

/// local_record() for each of the offsets, in one pass over their batches.
[[nodiscard]] std::map<Offset, LocalRecord> local_records(const LogEnv& env,
                                                          const PartitionPlace& place,
                                                          const std::set<Offset>& offsets);

struct WitnessedRecord {
  Offset offset;
  std::uint64_t checksum = 0;
};
/// nullopt unless the witness is one of this commit.
[[nodiscard]] std::optional<WitnessedRecord> witnessed_record(const PartitionPlace& place,
                                                              Offset committed,
                                                              std::string_view witness);

/// Makes witnesses, and reads a batch only once for the commits within it. Not thread-safe.
class CommitWitnesses {
 public:
  /// Empty if no local segment has the record below `committed`.
  [[nodiscard]] std::string of(const LogEnv& env, const PartitionPlace& place, Offset committed);

 private:
  struct Seen {
    std::optional<Uuid> topic_id;
    std::optional<LocalRecord> record;
  };
  std::map<std::string, Seen> seen_;  ///< by the partition's folder
};

/// Whether the log now has another record than the one that the witness of this commit names.
[[nodiscard]] bool differs_from_witness(const LogEnv& env, const PartitionPlace& place,
                                        Offset committed, std::string_view witness);

}  // namespace spool
