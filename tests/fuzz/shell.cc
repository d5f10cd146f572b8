/// The input is a command of --pipe or --exec. It is only parsed, and never run.

#include <string>
#include <vector>

#include "base/check.h"
#include "base/shell_words.h"
#include "engine/programs/shell_pipeline.h"
#include "fuzz/targets.h"

namespace spool::test {
namespace {

void check_stages(const std::string& command, const ShellPipeline& pipeline) {
  std::size_t end = 0;
  for (const ShellPipeline::Stage& stage : pipeline.stages) {
    CHECK(stage.at >= end && !stage.text.empty());
    CHECK(command.substr(stage.at, stage.text.size()) == stage.text);
    end = stage.at + stage.text.size();
  }
  for (const auto option : {ShellPipeline::Option::kExec, ShellPipeline::Option::kPipe}) {
    CHECK(pipeline.reporting(command, option, 9)
              .starts_with(command.substr(0, pipeline.stages.front().at)));
    // Whatever the other stages report, a failure of the shell is a failure.
    CommandEnd ended;
    pipeline.decide_status(command, 2, option, {}, ended);
    CHECK(ended.status != 0);
  }
}

/// Any text is one word once it is quoted, and expands nothing.
void check_quoting(std::string_view text) {
  const std::string first = "echo " + shell_word(text);
  const ShellPipeline pipeline = ShellPipeline::parse(first + " | grep x");
  CHECK(pipeline.is_lone && !pipeline.has_unchecked_pipe && pipeline.stages.size() == 2);
  CHECK(pipeline.stages[0].text == first && pipeline.stages[1].searches);
  CHECK(expanded_shell_argument(first).empty());
}

}  // namespace

void fuzz_shell(std::string_view input) {
  const ShellPipeline pipeline = ShellPipeline::parse(input);
  if (!pipeline.stages.empty()) check_stages(std::string(input), pipeline);
  const std::string argument = expanded_shell_argument(input);
  CHECK(argument.empty() || input.find(argument) != input.npos ||
        input.find("${" + argument.substr(1)) != input.npos);
  check_quoting(input);
}

FuzzSeeds shell_seeds() {
  return {"A=1 env grep -v 'a|b' <in 2>&1 | diff - <(sort f | uniq) |& tee \"$1\" # c",
          "set -e -o pipefail; cd /x | cat && time jq . | head -1 &>/dev/null",
          "cat <<-E <<'F' | wc\n\t${2} `a | b`\n\tE\n$3\nF\n",
          "f() { echo \"$@\"; }; function g { :; }; set -- a; ! f || g &",
          "case $x in a|b) c;; *) d;& esac | while read l; do ((n|=1)); done",
          "if [[ a =~ b|c ]]; then x=(1 2); else echo $'\\'' $((1|2)) \\\n \"$(a | b)\"; fi",
          "0 1\n1 141\ngrep a <f | cmp - g | cat"};
}

}  // namespace spool::test
