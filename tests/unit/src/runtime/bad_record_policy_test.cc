#include "runtime/bad_record_policy.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

/// For each fault: x stops, s skips, and d stores a dead letter.
std::string actions_of(const BadRecordPolicy& policy, std::initializer_list<RecordFault> faults) {
  std::string out;
  for (const RecordFault fault : faults)
    out += policy.stops(fault) ? 'x' : policy.skips(fault) ? 's' : 'd';
  return out;
}

TEST(BadRecordPolicy, ProduceLeavesOutNothingUnasked) {
  using enum RecordFault;
  const auto faults = {kMalformed, kUntestable, kTransform, kCommand, kRefused};
  EXPECT_EQ(actions_of({.reads_text = true}, faults), "xxxxx");
  EXPECT_EQ(actions_of({.reads_text = true, .on_bad_skip = true}, faults), "sssxs");
  EXPECT_EQ(actions_of({.reads_text = true, .dead_letter = true}, faults), "ddddd");
  EXPECT_EQ(actions_of({.reads_text = true, .dead_letter = true, .strict = true}, faults), "ddddd");
}

TEST(BadRecordPolicy, SearchesSkipWhatTheyCannotTestOrPrint) {
  using enum RecordFault;
  const auto faults = {kUndecodable, kUntestable, kUnprintable, kTransform, kCommand, kRefused};
  EXPECT_EQ(actions_of({}, faults), "xssxxx");
  EXPECT_EQ(actions_of({.skip_undecodable = true}, faults), "sssxxx");
  EXPECT_EQ(actions_of({.dead_letter = true}, faults), "dddddd");
  EXPECT_EQ(actions_of({.dead_letter = true, .skip_undecodable = true}, faults), "sddddd");
  EXPECT_EQ(actions_of({.dead_letter = true, .strict = true}, faults), "dssddd");
}

TEST(BadRecordPolicy, ReadersThatCommitLeaveOutNothingUnasked) {
  using enum RecordFault;
  const auto faults = {kUndecodable, kUntestable, kUnprintable, kTransform, kCommand, kRefused};
  EXPECT_EQ(actions_of({.searches = false}, faults), "xxxxxx");
  EXPECT_EQ(actions_of({.strict = true, .searches = false}, faults), "xxxxxx");
  EXPECT_EQ(actions_of({.on_bad_skip = true, .searches = false}, faults), "xsssxx");
  EXPECT_EQ(actions_of({.dead_letter = true, .searches = false}, faults), "dddddd");
}

TEST(BadRecordPolicy, HintsNameOnlyOptionsThatHelp) {
  using enum RecordFault;
  const BadRecordPolicy produce{.reads_text = true};
  EXPECT_TRUE(produce.skip_hint(kMalformed).ends_with("--on-bad skip"));
  EXPECT_EQ(produce.skip_hint(kCommand), "");
  EXPECT_TRUE(BadRecordPolicy().skip_hint(kUndecodable).starts_with("--skip-undecodable"));
  EXPECT_EQ(BadRecordPolicy().skip_hint(kRefused), "");
  EXPECT_EQ(BadRecordPolicy{.dead_letter = true}.skip_hint(kUndecodable), "");
}

}  // namespace
}  // namespace spool
