/// Whether a program's result stays in its input's partition, or is left to the partitioner.

#include "engine/stages/results/result_partition.h"

#include <array>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// A topic that has the partitions 0 to 3, and stores nothing.
class FourPartitionTopic final : public TopicProducer {
 public:
  explicit FourPartitionTopic(const ProducerOptions& options)
      : TopicProducer(described(), options) {}

  std::int64_t sent() override { return 0; }
  std::int64_t acknowledged() override { return 0; }

 private:
  static TopicInfo described() {
    TopicInfo topic;
    topic.partitions = {PartitionId(0), PartitionId(1), PartitionId(2), PartitionId(3)};
    return topic;
  }
  bool write(PartitionId /*partition*/, const ProducerRecord& /*record*/) override { return false; }
  std::optional<BatchBuilder::Taken> write_delimited(PartitionId /*partition*/,
                                                     std::optional<TimestampMs> /*timestamp*/,
                                                     std::string_view /*text*/, char /*delimiter*/,
                                                     std::size_t /*value_max*/,
                                                     const RecordOrigin& /*first*/) override {
    return std::nullopt;
  }
};

/// Stands for no partition. As an outcome, it means that the partitioner chooses.
constexpr int kUnsetPartition = -1;

std::optional<PartitionId> partition_or_none(int number) {
  return number == kUnsetPartition ? std::nullopt : std::optional(PartitionId(number));
}

TEST(ResultPartition, FollowsItsTable) {
  using enum ResultRoute::Copies;
  enum Key : std::uint8_t {
    kSame,          ///< The result has its input's key.
    kOther,         ///< The program has changed the key.
    kKeyFrom,       ///< --key-from has given the key that the input had anyway.
    kNullAsInput,   ///< The result keeps the metadata of an input without a key.
    kNullAndFresh,  ///< The result has no key, and nothing of its input's metadata.
  };
  constexpr int kNo = kUnsetPartition;
  constexpr int kPartitioner = kUnsetPartition;
  struct Row {
    const char* rule;
    ResultRoute::Copies copies;
    Key key;
    int input;
    int named;
    int expected;
    bool spreads = true;
  };
  const auto rows = std::to_array<Row>({
      {"an unchanged key stays", kKeepPartition, kSame, 2, kNo, 2},
      {"but not if the partition counts differ", kAreHashed, kSame, 2, kNo, kPartitioner},
      {"nor if the target lacks the partition", kKeepPartition, kSame, 6, kNo, kPartitioner},
      {"a changed key is hashed", kKeepPartition, kOther, 2, kNo, kPartitioner},
      {"a key of --key-from is always hashed", kKeepPartition, kKeyFrom, 2, kNo, kPartitioner},

      {"a changed partition is obeyed", kKeepPartition, kSame, 2, 3, 3},
      {"also with a changed key", kAreHashed, kOther, 2, 3, 3},
      {"even if the target lacks it", kKeepPartition, kSame, 2, 9, 9},
      {"repeating the input's partition is no choice", kKeepPartition, kOther, 2, 2, kPartitioner},

      {"without a key, fresh output spreads", kKeepPartition, kNullAndFresh, 2, kNo, kPartitioner},
      {"but not in a replay", kAreHashed, kNullAndFresh, 2, kNo, 2, false},
      {"nor if it repeats the input's partition", kAreHashed, kNullAndFresh, 2, 2, 2},
      {"nor if it keeps the input's metadata", kAreHashed, kNullAsInput, 2, kNo, 2},
      {"a partition that the target lacks wraps around", kAreHashed, kNullAsInput, 7, kNo, 3},
      {"a replay still hashes a changed key", kKeepPartition, kOther, 2, kNo, kPartitioner, false},

      {"--partitions keep holds a changed key", kPinned, kOther, 2, kNo, 2},
      {"and overrides the result's partition", kPinned, kSame, 2, 3, 2},
      {"and wraps around", kPinned, kSame, 5, kNo, 1},

      {"with an unknown input, the result chooses", kPinned, kSame, kNo, 3, 3},
      {"or else the partitioner", kKeepPartition, kSame, kNo, kNo, kPartitioner},
  });
  const ProducerOptions options;
  FourPartitionTopic topic(options);
  for (const Row& row : rows) {
    const PartitioningFacts facts{.named = partition_or_none(row.named),
                                  .input = partition_or_none(row.input),
                                  .has_key = row.key != kNullAsInput && row.key != kNullAndFresh,
                                  .same_key = row.key != kOther && row.key != kNullAndFresh,
                                  .new_key = row.key == kKeyFrom};
    const auto chosen = result_partition({&topic, row.copies, row.spreads}, facts);
    EXPECT_EQ(chosen ? chosen->value() : kPartitioner, row.expected) << row.rule;
  }
}

TEST(ResultPartition, TracesAResultOfARunByItsKey) {
  InputKeys keys;
  keys.add(PartitionId(1), "a");
  keys.add(PartitionId(1), "both");
  EXPECT_EQ(keys.facts_for("new", std::nullopt).input, PartitionId(1)) << "the only partition";
  keys.add(PartitionId(2), "b");
  keys.add(PartitionId(2), "both");
  struct Row {
    const char* rule;
    std::optional<std::string_view> key;
    int named;
    int input;
    bool same_key;
  };
  constexpr int kNo = kUnsetPartition;
  const auto rows = std::to_array<Row>({
      {"a known key gives its partition", "b", kNo, 2, true},
      {"whatever the result names", "b", 1, 2, true},
      {"of a key's two partitions, the named one counts", "both", 1, 1, true},
      {"whichever that is", "both", 2, 2, true},
      {"a new key has no known partition", "new", kNo, kNo, false},
      {"unless it names one that the run has read", "new", 2, 2, false},
      {"another partition says nothing of the input", "new", 3, kNo, false},
      {"a result without a key is traced by its partition", std::nullopt, 1, 1, false},
  });
  for (const Row& row : rows) {
    const PartitioningFacts facts = keys.facts_for(row.key, partition_or_none(row.named));
    EXPECT_EQ(facts.input, partition_or_none(row.input)) << row.rule;
    EXPECT_EQ(facts.same_key, row.same_key) << row.rule;
  }
}

}  // namespace
}  // namespace spool
