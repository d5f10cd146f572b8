/// How a run is compared with a saved job, and how each codec stores a job.

#include "backend/job_definition.h"

#include <gtest/gtest.h>

#include "backend/commit_note.h"
#include "backend/resume/saved_definition.h"

namespace spool {
namespace {

const TimeRange kFirstPeriod{TimestampMs(1000), TimestampMs(2000)};
const TimeRange kSecondPeriod{TimestampMs(2000), TimestampMs(3000)};

TEST(JobDefinition, AMissingSelectionMatchesAny) {
  const JobDefinition saved{.selection = 1};
  EXPECT_TRUE(saved.match({.selection = 1}).selection);
  EXPECT_FALSE(saved.match({.selection = 2}).selection);
  EXPECT_TRUE(saved.match({}).selection);
  EXPECT_TRUE(JobDefinition().match({.selection = 2}).selection);
}

TEST(JobDefinition, ARunsProgramMustBeTheSavedOne) {
  const JobDefinition saved{.program = 1};
  EXPECT_TRUE(saved.match({.program = 1}).program);
  EXPECT_TRUE(saved.match({}).program);
  EXPECT_FALSE(saved.match({.program = 2}).program);
  EXPECT_FALSE(JobDefinition().match({.program = 2}).program);
}

TEST(JobDefinition, AJobBelongsToItsPeriod) {
  const JobDefinition saved{.period = kFirstPeriod};
  EXPECT_TRUE(saved.match({.period = kFirstPeriod}).period);
  EXPECT_FALSE(saved.match({.period = kSecondPeriod}).period);
  EXPECT_FALSE(saved.match({}).period);
  EXPECT_FALSE(JobDefinition().match({.period = kFirstPeriod}).period);
}

TEST(JobDefinition, AResumeFileWithoutAPeriodAdoptsThatOfItsSelection) {
  using enum SavedFact::Kind;
  const JobDefinition run{.selection = 1, .period = kFirstPeriod};
  EXPECT_TRUE(saved_definition({}).match(run).period);
  EXPECT_TRUE(saved_definition({{kSelection, 1}, {kProgram, 3}}).match(run).period);
  EXPECT_FALSE(saved_definition({{kSelection, 2}, {kProgram, 3}}).match(run).period);
}

TEST(JobDefinition, TheEarliestEndOfAResumeFileCounts) {
  using enum SavedFact::Kind;
  const JobDefinition saved =
      saved_definition({{kDuringFrom, 1000}, {kDuringBefore, 2000}, {kDuringBefore, 2001}});
  EXPECT_TRUE(saved.period == kFirstPeriod);
  EXPECT_FALSE(saved.match({.period = kSecondPeriod}).period);
}

TEST(JobDefinition, ACommitNoteHasThePeriodAndTheSchemaIds) {
  const std::string text = "spool.period=1000:2000 spool.avro=value:1a2b3c4d:7";
  const JobDefinition job = CommitNote::parse(text).job;
  EXPECT_TRUE(job.period == kFirstPeriod);
  EXPECT_EQ(job.avro_ids, "value:1a2b3c4d:7");
  EXPECT_EQ(CommitNote{.job = job}.text(), text);
  EXPECT_FALSE(CommitNote::parse("").job.match(job).period);
}

}  // namespace
}  // namespace spool
