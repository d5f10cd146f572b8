#include <gtest/gtest.h>

#include "backend/stage_mark.h"
#include "engine/rebuild/topic_creation.h"
#include "group/partition_metadata.h"

namespace spool {
namespace {

TEST(TopicCreation, KeepsSeparatorsInItsValues) {
  TopicCreation creation{.name = "t", .partitions = 3, .replicas = 2};
  creation.config.keep("cleanup.policy", "compact,delete");
  creation.readers = {{"a,b=c d", "spool.to=x,y spool.store=table%20t"}, {"foreign", ""}};
  const std::string text = creation.text();
  EXPECT_FALSE(text.contains(' '));
  const TopicCreation parsed = TopicCreation::parse(text).value();
  EXPECT_EQ(parsed.config.values(), creation.config.values());
  EXPECT_EQ(parsed.readers, creation.readers);
  EXPECT_EQ(parsed.text(), text);
}

TEST(TopicCreation, RejectsAnInvalidLayout) {
  for (const char* text : {"", "t", "t,1", "t,0,1", "t,x,1", "../t,1,1"})
    EXPECT_FALSE(TopicCreation::parse(text)) << text;
}

TEST(StageMark, IgnoresInvalidValues) {
  const StageMark mark =
      StageMark::parse("spool.from=a:1234,b/c:5 spool.first=x spool.reset=7 spool.stored=o-*:");
  EXPECT_EQ(mark.inputs, (StageMark::Topics{{"a", "1234"}}));
  EXPECT_EQ(mark.first, std::nullopt);
  EXPECT_EQ(mark.added_to("x"), "x spool.from=a:1234 spool.stored=o-*: spool.reset=7");
}

TEST(StageMark, OnlyTwoKnownIdsDiffer) {
  const StageMark::Topics topics{{"known", "1"}, {"unknown", ""}};
  EXPECT_TRUE(has_other_id(topics, "known", "2"));
  EXPECT_FALSE(has_other_id(topics, "known", ""));
  EXPECT_FALSE(has_other_id(topics, "unknown", "2"));
  EXPECT_FALSE(has_other_id(topics, "other", "2"));
}

TEST(StageMark, APatternStandsForTooManyTopics) {
  StageMark mark;
  for (int i = 0; i < 100; ++i)
    mark.add_matching("o-" + std::to_string(i), "o-*");
  EXPECT_EQ(mark.outputs.size(), 33);
  EXPECT_TRUE(mark.outputs.contains("o-*"));
}

TEST(PartitionMetadata, GivesEachPartitionOnlyItsOwnWord) {
  const TopicPartition one{"t", PartitionId(1)};
  const TopicPartition ten{"t", PartitionId(10)};
  const std::string text = "common" + partition_label(ten) + "a" + partition_label(one) + "b";
  EXPECT_EQ(partition_metadata(text, ten), "common a");
  EXPECT_EQ(partition_metadata(text, one), "common b");
  EXPECT_EQ(partition_metadata(text, {"t", PartitionId(2)}), "common");
}

}  // namespace
}  // namespace spool
