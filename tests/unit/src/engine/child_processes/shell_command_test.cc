#include "engine/child_processes/shell_command.h"

#include <gtest/gtest.h>

#include "engine/child_processes/command_text.h"

namespace spool {
namespace {

CommandEnd shell_run_ending(std::string_view report, int shell_status) {
  CommandEnd end;
  ShellCommand("a | b | c", false, 19).decide_status(report, shell_status, {75}, end);
  return end;
}

TEST(ShellCommand, NeedsThePreludeUnlessExecHasOneSimpleCommand) {
  EXPECT_FALSE(ShellCommand("./job \"$SPOOL_KEY\" >>log", false, 19).reports());
  EXPECT_TRUE(ShellCommand("grep x", true, 19).reports());
  for (const char* const text : {"a | b", "a &", "a; b", "a $(b)", "a `b`", "a\nb"})
    EXPECT_TRUE(ShellCommand(text, false, 19).reports()) << text;
}

TEST(ShellCommand, ChoosesAmongSeveralFailures) {
  EXPECT_EQ(shell_run_ending("", 0).status, 0);
  EXPECT_EQ(shell_run_ending("", 141).status, 141);
  EXPECT_EQ(shell_run_ending("141 3 4:c\n", 0).status, 3);
  EXPECT_EQ(shell_run_ending("141 3 4:c\n", 0).stage, "stage 2 of 3");
  EXPECT_EQ(shell_run_ending("3:a\n3 75 0:c\n", 3).status, 75);
  EXPECT_EQ(shell_run_ending("141 0 0:c\n", 141).stage, "stage 1 of 3");
  EXPECT_EQ(shell_run_ending("3:a\n7", 0).status, 3);
  EXPECT_EQ(shell_run_ending("unreadable", 0).status, 1);
}

TEST(ShellCommand, APardonCoversAStepAndItsSubshells) {
  EXPECT_EQ(shell_run_ending("3@7.1/8.2/:a\n3@7.1/:v=$(a)\n@7.1/\n", 0).status, 0);
  EXPECT_EQ(shell_run_ending("3@7.12/:a\n4@7.1/:b\n@7.1/\n", 0).status, 3);
  EXPECT_EQ(shell_run_ending("3@7.1/8.2/:a\n3:a\n@7.1/\n", 0).status, 3);
}

TEST(ShellCommand, ATrapChoosesTheStatusUnlessACheckHasStoppedTheCommand) {
  EXPECT_EQ(shell_run_ending("3@7.1/:a\n", 65).status, 65);
  EXPECT_EQ(shell_run_ending("3@7.1/:a\n", 0).status, 3);
  EXPECT_EQ(shell_run_ending("75@7.1/:a\n", 1).status, 75);
  EXPECT_EQ(shell_run_ending("3@7.1/:a\n3:a\n", 65).status, 3);
}

TEST(ShellCommand, OffersToAllowAnyFailureButThatOfTheEnd) {
  EXPECT_EQ(shell_run_ending("0 3 0:c\n", 3).hints.back(), kAllowStageHint);
  EXPECT_TRUE(shell_run_ending("3:a: d\n", 3).hints.back().contains("'a || true'"));
  EXPECT_EQ(shell_run_ending("0 0 3:a | b | c\n", 3).hints,
            Hints{"the command was stopped at: a | b | c"});
}

TEST(ShellCommand, DoesNotQuoteItsOwnCommand) {
  for (const std::string& hint : shell_run_ending("2:shift\n", 2).hints)
    EXPECT_FALSE(hint.contains("shift"));
}

TEST(CommandText, FindsTheWordsOfSearches) {
  using Words = std::vector<std::string_view>;
  EXPECT_EQ(search_words("timeout 5 /opt/bin/grep x|grep y|grep z"),
            (Words{"timeout", "/opt/bin/grep", "grep"}));
  EXPECT_EQ(search_words("timeout 5 ./grepper; $dir/grep x; a=/bin/diff"), Words());
}

TEST(CommandText, ExcusesOnlyAPipelineThatTrueFollows) {
  using Stages = std::vector<std::string>;
  EXPECT_EQ(excused_last_stages("a | gzip >t || true; b | c ||:"), (Stages{"gzip>t", "c"}));
  for (const char* const text : {"a || true", "a || b || true", "a | b || exit 75",
                                 "a | grep x || true", "a | b || true; c | b; d"})
    EXPECT_EQ(excused_last_stages(text), Stages()) << text;
}

}  // namespace
}  // namespace spool
