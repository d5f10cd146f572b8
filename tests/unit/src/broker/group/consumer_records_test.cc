#include "broker/group/consumer_records.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "support/log_fixture.h"

namespace spool::test {
namespace {

class ConsumerRecords : public testing::Test {
 protected:
  ConsumerRecords() {
    group_.epoch = group_.assignment_epoch = 2;
    own("a", 0);
    own("b", 1);
  }

  void own(const std::string& member, std::int32_t partition) {
    group_.members[member].current.assigned = {{topic_, {partition}}};
  }

  /// Stores the group. Returns the type and the last key byte of each record; "-" is a tombstone.
  std::string store() {
    std::string out;
    for (const auto& [key, value] : must(broker::consumer_group_changes("g", stored_, group_))) {
      out += (value ? " " : " -") + std::to_string(key[1]) + key.back();
      stored_.other_records.erase(key);
      if (value) stored_.other_records[key] = *value;
    }
    stored_.classic.reset();
    stored_.consumer_epoch = group_.epoch;
    EXPECT_EQ(must(broker::read_consumer_group(stored_)), group_);
    return out.substr(1);
  }

  const Uuid topic_ = *Uuid::parse("c3Bvb2xzcG9vbHNwb29scw");  // "spoolspoolspools"
  ConsumerGroupValue group_;
  GroupRecord stored_;
};

TEST_F(ConsumerRecords, FixtureInKafkasSchemas) {
  using namespace std::string_literals;
  group_.members.erase("b");
  group_.regexes["x"] = {"x"};
  ConsumerMemberValue& a = group_.members["a"];
  a.metadata = {"i", std::nullopt, "c", "h", {"t"}, "x", 7, "range", {}};
  a.metadata.classic = ConsumerMemberMetadata::Classic{6, {{"p", "m"}}};
  a.current = {2, 1, ConsumerMemberState::kUnrevoked, {}, {{topic_, {4}}}};
  a.target = {{topic_, {5}}};
  store();
  const decltype(stored_.other_records) fixture = {
      {"\0\3\0\1g"s, "\0\0\0\0\0\2\0"s},
      {"\0\5\0\1g\0\1a"s, "\0\0\2i\0\2c\2h\2\2t\2x\0\0\0\7\6range\1\0\14\1\0\0\0\6\2\2p\2m\0\0"s},
      {"\0\6\0\1g"s, "\0\0\0\0\0\2\0"s},
      {"\0\7\0\1g\0\1a"s, "\0\0\2spoolspoolspools\2\0\0\0\5\0\0"s},
      {"\0\10\0\1g\0\1a"s, "\0\0\0\0\0\2\0\0\0\1\1\1\2spoolspoolspools\2\0\0\0\4\0\0"s},
      {"\0\20\0\1g\0\1x"s, "\0\0\2\2x"s + std::string(17, '\0')}};
  EXPECT_EQ(stored_.other_records, fixture);
}

TEST_F(ConsumerRecords, NullClassicMetadataIsExplicitAsInKafka) {
  using namespace std::string_literals;
  store();
  EXPECT_TRUE(stored_.other_records.at("\0\5\0\1g\0\1a"s).ends_with("\1\0\1\0"s));
}

TEST_F(ConsumerRecords, OnlyChangesAreWritten) {
  EXPECT_EQ(store(), "3g 5a 5b 6g 7a 7b 8a 8b");
  EXPECT_EQ(store(), "3g");
  group_.members.erase("b");
  own("a", 1);
  EXPECT_EQ(store(), "-8b -7b -5b 8a 8a");
}

TEST_F(ConsumerRecords, ReleasesPrecedeAssignments) {
  store();
  own("a", 1);
  own("b", 0);
  EXPECT_EQ(store(), "8a 8b 8a 8b");
  group_.members["a"].current.assigned[topic_].insert(0);
  group_.members["b"].current.assigned.clear();
  EXPECT_EQ(store(), "8b 8a");
}

TEST_F(ConsumerRecords, AClassicRecordWinsUntilTheNextUpgrade) {
  store();
  stored_.classic.emplace();
  EXPECT_FALSE(must(broker::read_consumer_group(stored_)));
  EXPECT_EQ(store(), "-2g 3g 5a 5b 6g 7a 7b 8a 8b");
}

TEST_F(ConsumerRecords, TruncatedValuesAreReportedAndReplaced) {
  store();
  const auto intact = stored_.other_records;
  for (const auto& [key, value] : intact)
    for (std::size_t size = 0; size < value.size(); ++size) {
      stored_.other_records[key].resize(size);
      EXPECT_FALSE(broker::read_consumer_group(stored_));
      store();
    }
}

}  // namespace
}  // namespace spool::test
