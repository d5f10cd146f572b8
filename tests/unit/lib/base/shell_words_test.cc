#include "base/shell_words.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(ShellWords, LeavesPlainWordsUnquoted) {
  for (const char* word : {"orders", "a.b_c-1", "/var/log", "host:9092,b:1", "k=v", "@1h", "50%"})
    EXPECT_EQ(shell_word(word), word);
}

TEST(ShellWords, QuotesWhatAShellWouldInterpret) {
  EXPECT_EQ(shell_word(""), "''");
  EXPECT_EQ(shell_word("=ls"), "'=ls'");
  EXPECT_EQ(shell_word("it's"), R"('it'\''s')");
  for (const char c : std::string_view(" !\"#$&()*;<>?[\\]^`{|}~"))
    EXPECT_EQ(shell_word(std::string(1, c)), (std::string{'\'', c, '\''}));
}

TEST(ShellWords, EscapesWhatAMessageCannotShow) {
  EXPECT_EQ(shell_word("\x1b[0m"), R"($'\x1b[0m')");
  EXPECT_EQ(shell_word("\xff'\\"), R"($'\xff\'\\')");
  EXPECT_EQ(shell_word("x\ny"), R"($'x\x0ay')");
  EXPECT_EQ(shell_word("caf\xc3\xa9"), "'caf\xc3\xa9'");
}

TEST(ShellWords, CommandsNameTheirLocation) {
  set_location_options("-b host:9092");
  EXPECT_EQ(spool_command("topics list"), "spool topics list -b host:9092");
  EXPECT_EQ(spool_command_in("my log", "topics list"), "spool topics list -d 'my log'");
  set_location_options("");
  EXPECT_EQ(spool_command("topics list"), "spool topics list");
}

}  // namespace
}  // namespace spool
