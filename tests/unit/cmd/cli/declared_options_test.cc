#include <set>
#include <string>

#include <gtest/gtest.h>

#include "cli/options.h"

namespace spool {
namespace {

TEST(DeclaredOptions, NeedsAndConflictsNameOptionsOfACommandThatTakesThem) {
  std::set<std::string> named;
  std::set<std::string> found;
  for (const CommandDef& command : commands())
    for (const OptionDef& o : command.options)
      for (const std::string_view list : {o.conflicts, o.needs[0], o.needs[1], o.needs[2]})
        for (const std::string_view name : split(list, ' ')) {
          const std::string use = std::string(name) + " in: " + std::string(list);
          named.insert(use);
          if (!options_named(command, name).empty()) found.insert(use);
        }
  EXPECT_GT(named.size(), 100U);
  for (const std::string& use : named)
    EXPECT_TRUE(found.contains(use)) << use;
}

TEST(DeclaredOptions, NoCommandHasANameOrLetterTwice) {
  for (const CommandDef& command : commands()) {
    std::set<std::string_view> names;
    std::set<char> letters;
    for (const auto table : {common_options(), command.options})
      for (const OptionDef& o : table) {
        EXPECT_TRUE(names.insert(o.name).second) << command.name << ' ' << o.name;
        EXPECT_TRUE(o.letter == '\0' || letters.insert(o.letter).second) << o.name;
      }
  }
}

}  // namespace
}  // namespace spool
