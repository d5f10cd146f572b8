#pragma once
/// Chooses the partition for a result of the user's program (--exec, --pipe or --jq), so that the
/// records of one key stay together and in order. ResultBuilder calls it.
///
/// A result names a partition if it has the JSON field "partition". A result follows its input if
/// it goes to the partition with the same number, modulo the target's partition count: from
/// partition 5 to partition 1 of 4. The first rule that applies decides:
///
///   1. If the input's partition is unknown, the result goes to the partition that it names.
///   2. With `replay --partitions keep`, the result follows its input.
///   3. If the result names another partition than its input's, it goes there.
///   4. A result with its input's key goes where a copy of the input would (ResultRoute::Copies).
///   5. A result without a key follows its input in a replay. In other commands it does so if it
///      names the input's partition, or inherits the input's metadata, as with --exec.
///
/// The topic's partitioner places every other result.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "engine/stages/core/program_output.h"
#include "runtime/job_advice.h"

namespace spool {

/// Says how a result relates to its input.
struct PartitioningFacts {
  std::optional<PartitionId> named;  ///< The result's field "partition" has this value.
  std::optional<PartitionId> input;  ///< This is the input's partition, if that is known.
  bool has_key = false;
  /// The result has its input's key. For a result without a key, this says instead that the result
  /// inherits its input's metadata.
  bool same_key = false;
  /// The key comes from --key-from, so rule 4 does not apply. Even an unchanged key is hashed, to
  /// put the result in the same partition as the other records that now have this key.
  bool new_key = false;
};

/// Applies the rules above, and returns nullopt to leave the choice to the topic's partitioner. It
/// does not check that a named partition exists.
[[nodiscard]] std::optional<PartitionId> result_partition(const ResultRoute& route,
                                                          const PartitioningFacts& result);

/// Advises the user of produce that records stay in the partition that they name, although
/// --key-from has changed their keys. `advice` prints the message. Nothing is printed if the topic
/// has one partition, or if an option such as --partitioner overrides the named partitions.
void advise_of_named_partitions(const TopicProducer& topic, const JobAdvice& advice);

/// Remembers the partitions and keys of the records that one run of the program has read, as with
/// --batch or --pipe. A result of such a run cannot be traced to one record, so its key is looked
/// up here. Only hashes of the first kKeysMax keys are kept. A result with a later key is treated
/// as if the program had made up that key.
class InputKeys {
 public:
  static constexpr std::size_t kKeysMax = 750'000;

  /// Remembers a record's partition, and its key if one is given. It ignores a record without a
  /// partition.
  void add(std::optional<PartitionId> partition, const std::optional<std::string_view>& key = {});
  /// Returns the facts for a result with this key and named partition. As the input's partition it
  /// takes the first of these that exists:
  ///
  /// - a partition in which the run has read the key, preferably `named`;
  /// - `named`, if the run has read from there;
  /// - the run's only partition.
  [[nodiscard]] PartitioningFacts facts_for(const std::optional<std::string_view>& key,
                                            std::optional<PartitionId> named) const;
  /// Returns whether kKeysMax is reached, so that further keys are not remembered.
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
