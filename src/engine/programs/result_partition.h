#pragma once
/// Chooses the partition for a result of the user's program (--exec, --pipe or --jq), so that the
/// records of one key stay together and in order. ResultBuilder calls it for every command. The
/// first rule that applies decides:
///
///   1. If the input's partition is unknown, the result goes to the partition that it names.
///   2. With `replay --partitions keep`, the result follows its input's partition.
///   3. If the result names another partition than its input's, it goes there.
///   4. A result with its input's key goes where a plain copy of that record would.
///   5. A result without a key follows its input's partition if it keeps the input's metadata or
///      names that partition, or if the route does not spread results.
///
/// The topic's partitioner places every other result. To follow a partition that the target lacks
/// is to use its number modulo the target's partition count.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "runtime/job_advice.h"

namespace spool {

/// The target topic for the results of one input partition.
struct ResultRoute {
  /// Says where a plain copy of an input record with a key would go.
  enum class Copies : std::uint8_t {
    kAreHashed,      ///< The partitioner chooses, as when the partition counts differ.
    kKeepPartition,  ///< It keeps its partition number, if the target has that partition.
    kPinned,         ///< It follows its partition, as do all results (--partitions keep).
  };
  TopicProducer* topic = nullptr;
  Copies copies = Copies::kAreHashed;
  /// Whether a result with no key and none of its input's metadata may go to any partition. It is
  /// false in a replay.
  bool spreads = true;
};

/// Says how a result relates to its input.
struct PartitioningFacts {
  std::optional<PartitionId> named;  ///< The result's field "partition" has this value.
  std::optional<PartitionId> input;  ///< This is the input's partition, if that is known.
  bool has_key = false;
  /// The result has its input's key. For a result without a key, it is true only if the result
  /// keeps its input's metadata.
  bool same_key = false;
  /// The key comes from --key-from. Even a key that has not changed is then hashed, or it could be
  /// in another partition than the other records that now have it.
  bool new_key = false;
};

/// Applies the rules above, and returns nullopt to leave the choice to the topic's partitioner. It
/// does not check that a named partition exists.
[[nodiscard]] std::optional<PartitionId> result_partition(const ResultRoute& route,
                                                          const PartitioningFacts& result);

/// Advises the user of produce that records keep the partition that they name although --key-from
/// has changed their keys. It is silent if the topic has one partition or an option overrides the
/// names.
void advise_of_named_partitions(const TopicProducer& topic, const JobAdvice& advice);

/// Remembers the partitions and keys of the records that one run of the program has read, as with
/// --batch or --pipe. A result of such a run cannot be traced to one record, so its key is looked
/// up here. Only hashes of the first kKeysMax keys are kept, and later keys count as changed.
class InputKeys {
 public:
  static constexpr std::size_t kKeysMax = 750'000;

  /// Remembers a record's partition, and its key if one is given. It ignores a record without a
  /// partition.
  void add(std::optional<PartitionId> partition, const std::optional<std::string_view>& key = {});
  /// Returns the facts for a result with this key and named partition. The input's partition is one
  /// that had the key, preferably `named`. Failing that, it is `named` if the run has read from
  /// there, or the run's only partition, or else unknown.
  [[nodiscard]] PartitioningFacts facts_for(const std::optional<std::string_view>& key,
                                            std::optional<PartitionId> named) const;
  [[nodiscard]] bool overflowed() const { return used_ >= kKeysMax; }
  [[nodiscard]] bool has_several_partitions() const { return partitions_.size() > 1; }
  [[nodiscard]] std::size_t bytes() const { return slots_.size() * sizeof(std::uint64_t); }

 private:
  void insert(std::uint64_t entry);

  std::vector<PartitionId> partitions_;  ///< They are sorted.
  /// An open-addressing hash table, because nodes would take four times the memory. An entry is the
  /// hash of a key with its partition in the low bits, and 0 is a free slot.
  std::vector<std::uint64_t> slots_;
  std::size_t used_ = 0;
};

}  // namespace spool
