#include "engine/programs/shell_pipeline.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(ShellPipeline, FindsTheStagesOfOnePipeline) {
  const std::vector<std::pair<std::string_view, std::size_t>> commands{
      {"cat", 1},
      {"a|b |& c;\n", 3},
      {"a |\n # b | c; d\n e 2>&1 >|f", 2},
      {R"sh(a '|;' "$(b | c ")")" \| `d | e` ${f/|/;} $'\'|' | g)sh", 2},
      {"{ a; b | c; } | (d && e) | while f; do g; done", 3},
      {"case $a in (b|c) d;; e|f) if g; then h; fi esac | i", 2},
      {"[[ a && ( b || c ) ]] | (( 1 | 2 << 3 )) | d <(e | f)", 3},
      {"a <<'END' | b\nc; d | e\nEND", 2},
      {"a | b; c", 0},
      {"a | b && c", 0},
      {"a | b\nc", 0},
      {"a | b &", 0},
      {"! a | b", 0},
      {"a | b \\", 0},
      {"a | b <<END\nc", 0},
  };
  for (const auto& [command, stages] : commands) {
    const ShellPipeline pipeline = ShellPipeline::parse(command);
    EXPECT_EQ(pipeline.is_lone ? pipeline.stages.size() : 0, stages) << command;
    EXPECT_TRUE(pipeline.is_lone || pipeline.has_unchecked_pipe) << command;
  }
  EXPECT_TRUE(ShellPipeline::parse("{ a | b; }").has_unchecked_pipe);
  EXPECT_FALSE(ShellPipeline::parse("a '|' || b").has_unchecked_pipe);
}

TEST(ShellPipeline, ExcusesOnlyAnEarlyBrokenPipeAndAnEmptySearch) {
  const auto status = [](std::string_view command, const std::vector<int>& statuses) {
    CommandEnd end;
    ShellPipeline::parse(command).decide_status(statuses, false, {75}, end);
    return end.status;
  };
  EXPECT_EQ(status("sort | head", {141, 0}), 0);
  EXPECT_EQ(status("sort | head", {0, 141}), 141);
  EXPECT_EQ(status("LC_ALL=C /bin/grep a | stdbuf -oL rg b", {1, 1}), 0);
  EXPECT_EQ(status("grep a | cat", {2, 0}), 2);
  EXPECT_EQ(status("python3 grep | cat", {1, 0}), 1);
  EXPECT_EQ(status("{ grep a; false; } | cat", {1, 0}), 1);
  EXPECT_EQ(status("cat | grep a >/missing/b", {141, 1}), 1);
  EXPECT_EQ(status("a | b", {1, 75}), 75);
}

}  // namespace
}  // namespace spool
