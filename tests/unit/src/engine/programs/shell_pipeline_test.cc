#include "engine/programs/shell_pipeline.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(ShellPipeline, FindsTheStagesOfTheFinalList) {
  const std::vector<std::pair<std::string_view, std::size_t>> commands{
      {"cat", 1},
      {"a|b |& c;\n", 3},
      {"a |\n # b | c; d\n e 2>&1 >|f", 2},
      {R"sh(a '|;' "$(b | c ")")" \| `d | e` ${f/|/;} $'\'|' | g)sh", 2},
      {"{ a; b | c; } | (d && e) | while f; do g; done", 3},
      {"case $a in (b|c) d;; e|f) if g; then h; fi esac | i", 2},
      {"[[ a && ( b || c ) ]] | (( 1 | 2 << 3 )) | d <(e | f)", 3},
      {"a <<'END' | b\nc; d | e\nEND", 2},
      {"a; b | c &&\n d && e | f", 5},
      {"a || b | c && ! d", 2},
      {"a | b &", 0},
      {"! a | b", 0},
      {"a | b \\", 0},
      {"a | b <<END\nc", 0},
  };
  for (const auto& [command, stages] : commands) {
    const ShellPipeline pipeline = ShellPipeline::parse(command);
    EXPECT_EQ(pipeline.stages.size(), stages) << command;
    EXPECT_TRUE(stages > 0 || pipeline.has_unchecked_pipe) << command;
  }
  for (const char* const command : {"{ a | b; }", "a | b; c", "a | b\nc", "a | b && c || d"})
    EXPECT_TRUE(ShellPipeline::parse(command).has_unchecked_pipe) << command;
  EXPECT_FALSE(ShellPipeline::parse("a | b && c").has_unchecked_pipe);
  EXPECT_FALSE(ShellPipeline::parse("a '|' || b").has_unchecked_pipe);
}

TEST(ShellPipeline, ChoosesAmongSeveralFailures) {
  using enum ShellPipeline::Option;
  const auto status = [](ShellPipeline::Option option, std::string_view report, int shell) {
    CommandEnd end;
    ShellPipeline::parse("a | b | c").decide_status(report, shell, option, {75}, end);
    return end.status;
  };
  for (const auto option : {kExec, kPipe}) {
    EXPECT_EQ(status(option, "", 0), 0);
    EXPECT_EQ(status(option, "", 141), 141);
    EXPECT_EQ(status(option, "1 4\n0 3\n", 0), 3);
    EXPECT_EQ(status(option, "0 3\n1 75\n", 1), 75);
  }
  EXPECT_EQ(status(kPipe, "0 3\n", 4), 3);
  EXPECT_EQ(status(kExec, "0 3\n", 4), 4);
}

}  // namespace
}  // namespace spool
