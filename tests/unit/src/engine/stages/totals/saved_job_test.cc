#include "engine/stages/totals/saved_job.h"

#include <gtest/gtest.h>

#include "format/jq/program_facts.h"

namespace spool {
namespace {

std::string tokens_of_program(std::string_view text) {
  return program_tokens(JsonQuery::compile(text, "--jq", JsonQuery::Role::kProgram).value());
}

TEST(SavedJob, ProgramsAreComparedByTheirTokens) {
  EXPECT_EQ(tokens_of_program(".a+(.b//0) # why\n|.c"), ".a + ( .b // 0 ) | .c");
  EXPECT_EQ(tokens_of_program(R"x("a  # \((.b)+"\" ")  )")x"),
            R"x("a  # \( ( .b ) + "\" " )  )")x");
  EXPECT_EQ(tokens_of_program("\"a\nb\""), R"("a\nb")");
}

TEST(SavedJob, KeepsItsText) {
  const std::string text = "format 1\nby .a // 0\nforgotten-before -5\nincluded t 2 10\n";
  EXPECT_EQ(SavedJob::parse(text).value().text(), text);
  EXPECT_FALSE(SavedJob::parse("format 2\n"));
  EXPECT_FALSE(SavedJob::parse("format 1\nincluded t 2\n"));
}

TEST(SavedJob, MayHavePendingTotalsUnlessItSaysOtherwise) {
  EXPECT_TRUE(SavedJob::parse("format 1\n").value().has_pending);
  const SavedJob stored = SavedJob::parse("format 1\npending 0\n").value();
  EXPECT_FALSE(stored.has_pending);
  EXPECT_EQ(stored.text(), "format 1\npending 0\n");
}

TEST(SavedJob, OnlyADefaultOfTheWholeKeyMayBeAdded) {
  const auto is_refused = [](const std::string& before, const std::string& after) {
    SavedJob saved;
    SavedJob command;
    saved.settings["by"] = before;
    command.settings["by"] = after;
    return compare_jobs(saved, command).refusal.has_value();
  };
  EXPECT_FALSE(is_refused(".a", ".a // 0"));
  EXPECT_TRUE(is_refused(".a // 0", ".a"));
  EXPECT_TRUE(is_refused(".a , .b", ".a , .b // 0"));
}

}  // namespace
}  // namespace spool
