#pragma once
/// Warns of likely mistakes in the user's program or its options, such as lost keys or split
/// values. Each kind of warning is given once in a run, and none changes or refuses a record.

#include <bitset>
#include <cstdint>
#include <string_view>

#include "engine/stages/core/runner.h"
#include "engine/stages/results/result_partition.h"

namespace spool {

/// A runner shows it the program's input, and ResultBuilder the results. One thread uses it.
class ResultWarnings {
 public:
  explicit ResultWarnings(RunnerContext& context) : context_(context), rules_(context.rules) {}

  /// Warns if the input record may not survive being passed as text: a delimiter in it may split
  /// it, or a null may come back as an empty string. `among_others` says that the same invocation
  /// of the program gets further records.
  void check_input(const InputRecord& record, bool among_others);
  /// Warns of mistakes in the text of a result, which `framer` has just parsed.
  void check_output(const ParsedRecord& parsed, const Framer& framer);
  /// Warns that a result names another partition than its input's, if that may spread a key over
  /// several. `is_rekeyed` says that an option has replaced the key that the program printed.
  /// `keys` are those of the input if it has several records, and otherwise null.
  void check_named_partition(const TopicProducer& topic, const PartitioningFacts& facts,
                             bool is_rekeyed, const InputKeys* keys);

  /// Warns that the value of an input record contains its delimiter.
  void warn_of_split(const TopicPartition& at, Offset offset);
  /// Warns that a result has no key, although its input had one.
  void warn_of_lost_key();
  /// Warns that a result's key is not encoded, although --key-schema has decoded the input's.
  void warn_of_text_key(std::string_view hint);
  /// Warns that the key of an update of --state is JSON, but not a string.
  void warn_of_state_key(std::string_view key);

 private:
  enum class Warning : std::uint8_t {
    kSplit,
    kFragments,
    kLostKey,
    kNullKey,
    kTombstone,
    kSpreadKey,
    kKeySchema,
    kStateKey,
    kCount,
  };
  /// Returns true the first time that it is called for `warning`.
  [[nodiscard]] bool is_first(Warning warning) {
    const auto bit = static_cast<std::size_t>(warning);
    return !warned_.test(bit) && warned_.set(bit).any();
  }
  void warn_of_nulls(const InputRecord& record);

  RunnerContext& context_;
  const RunnerOptions& rules_;
  std::bitset<static_cast<std::size_t>(Warning::kCount)> warned_;
};

}  // namespace spool
