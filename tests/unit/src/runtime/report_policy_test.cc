#include "runtime/report_policy.h"

#include <array>

#include <gtest/gtest.h>

namespace spool {
namespace {

class ReportPolicyTest : public testing::Test {
 protected:
  /// The initials of the levels that are printed; X stands for an error and U for an answer.
  std::string printed_levels() {
    printed.clear();
    for (const Diagnostic& one : std::to_array<Diagnostic>({{Level::kDetail, "D"},
                                                            {Level::kRoutine, "R"},
                                                            {Level::kAdvice, "A"},
                                                            {Level::kEvent, "E"},
                                                            {Level::kAnswer, "U"},
                                                            {Level::kWarning, "W"},
                                                            {Level::kError, "X"}})) {
      policy.report(one);
      EXPECT_EQ(policy.shows(one.level), printed.ends_with(one.text)) << one.text;
    }
    return printed;
  }

  std::string printed;
  ReportPolicy policy{[this](const Diagnostic& d) { printed += d.line(); }};
};

TEST_F(ReportPolicyTest, FollowsTheTableOfLevels) {
  struct Row {
    ReportPolicy::Options options;
    const char* first_run;
    const char* later_run;
  };
  for (Row row : std::to_array<Row>({
           {{}, "AEUWX", "EUWX"},
           {{.terminal = true}, "RAEUWX", "RAEUWX"},
           {{.verbose = true}, "DRAEUWX", "DRAEUWX"},
           {{.verbose = true, .terminal = true}, "DRAEUWX", "DRAEUWX"},
           {{.quiet = true}, "UWX", "UWX"},
           {{.quiet = true, .terminal = true}, "UWX", "UWX"},
           {{.quiet = true, .verbose = true}, "DUWX", "DUWX"},
           {{.quiet = true, .verbose = true, .terminal = true}, "DUWX", "DUWX"},
       })) {
    policy.configure(row.options);
    EXPECT_EQ(printed_levels(), row.first_run);
    row.options.saves_position = true;
    policy.configure(row.options);
    policy.note(JobFact::kHasReadRecords);
    EXPECT_EQ(printed_levels(), row.first_run);
    policy.configure(row.options);
    policy.note(JobFact::kHasSavedPosition);
    policy.note(JobFact::kHasReadRecords);
    EXPECT_EQ(printed_levels(), row.later_run);
  }
}

TEST_F(ReportPolicyTest, HoldsAdviceUntilAFirstRunReadsRecords) {
  policy.configure({.saves_position = true});
  EXPECT_TRUE(policy.shows(Level::kAdvice));
  policy.report({Level::kAdvice, "A", {"remedy"}});
  policy.report({Level::kWarning, "W"});
  EXPECT_EQ(printed, "W");
  policy.note(JobFact::kHasReadRecords);
  policy.note(JobFact::kHasReadRecords);
  EXPECT_EQ(printed, "WA; remedy");
}

TEST_F(ReportPolicyTest, DropsHeldAdviceInALaterRun) {
  policy.configure({.saves_position = true});
  policy.report({Level::kAdvice, "A"});
  policy.note(JobFact::kHasSavedPosition);
  policy.note(JobFact::kHasReadRecords);
  EXPECT_EQ(printed, "");
}

TEST_F(ReportPolicyTest, RepeatsWarningsButNotAdvice) {
  for (int i = 0; i < 2; ++i) {
    policy.report({Level::kAdvice, "A"});
    policy.report({Level::kWarning, "W"});
  }
  EXPECT_EQ(printed, "AWW");
}

}  // namespace
}  // namespace spool
