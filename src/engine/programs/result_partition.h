#pragma once
/// The one rule for the partition of a result:
///
///   1. a partition that the program has changed is obeyed;
///   2. a result with its input's key goes where a copy of that record would;
///   3. any other result with a key is hashed.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "runtime/job_advice.h"

namespace spool {

struct ResultRoute {
  enum class Copies : std::uint8_t {
    kAreHashed,
    kKeepPartition,
    kPinned,  ///< --partitions keep, which applies to all results
  };
  TopicProducer* topic = nullptr;
  Copies copies = Copies::kAreHashed;
  /// Whether output that has nothing of its input's metadata may go to any partition.
  bool spreads = true;
};

/// How a result relates to its input.
struct PartitioningFacts {
  std::optional<PartitionId> named;  ///< by the result
  std::optional<PartitionId> input;  ///< unless that is unknown
  bool has_key = false;
  bool same_key = false;  ///< as its input; for a result without one, only if it keeps metadata
  /// By --key-from. Even a key that has not changed is then hashed, or it could part from the
  /// others that now have it.
  bool new_key = false;
};

/// nullopt leaves the choice to the topic's partitioner.
[[nodiscard]] std::optional<PartitionId> result_partition(const ResultRoute& route,
                                                          const PartitioningFacts& result);

/// For produce, where a record keeps the partition that it names although its key has changed.
void advise_of_named_partitions(const TopicProducer& topic, const JobAdvice& advice);

/// The partitions and keys of the records that one command has got, for results that cannot be
/// traced to one record. It remembers only the first kKeysMax keys.
class InputKeys {
 public:
  static constexpr std::size_t kKeysMax = 750'000;

  /// Without `key`, only the partition is noted.
  void add(std::optional<PartitionId> partition, const std::optional<std::string_view>& key = {});
  [[nodiscard]] PartitioningFacts kinship(const std::optional<std::string_view>& key,
                                          std::optional<PartitionId> named) const;
  [[nodiscard]] bool overflowed() const { return used_ >= kKeysMax; }
  [[nodiscard]] bool has_several_partitions() const { return partitions_.size() > 1; }
  [[nodiscard]] std::size_t bytes() const { return slots_.size() * sizeof(std::uint64_t); }

 private:
  void insert(std::uint64_t entry);

  std::vector<PartitionId> partitions_;  ///< sorted
  /// An open hash table, because nodes would take four times the memory. An entry is the hash of a
  /// key with its partition in the low bits; 0 is a free slot.
  std::vector<std::uint64_t> slots_;
  std::size_t used_ = 0;
};

}  // namespace spool
