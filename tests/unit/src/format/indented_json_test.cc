/// Which texts count as indented JSON, however much of them has arrived.

#include "format/readers/indented_json.h"

#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(IndentedJson, NoPrefixOfAnIndentedValueIsTakenForLines) {
  for (const std::string text : {"{\n  \"a\": true,\n  \"\xc3\xa9\": \"\\u00e9\"\n}\n{\n",
                                 "[\r\n{\"a\":1},\r\n{\"a\":-2.5e3}\r\n]",
                                 "[{\n\t\"a\": null\n}]\ntext\n", "{\"a\": [\n1]}"}) {
    EXPECT_EQ(begins_indented_json(text), true) << text;
    for (std::size_t size = 0; size < text.size(); ++size)
      EXPECT_NE(begins_indented_json(text.substr(0, size)), false) << text.substr(0, size);
  }
}

TEST(IndentedJson, OtherTextIsLines) {
  for (const char* const text : {"text\n{\n  \"a\": 1\n}\n", "{\"a\":1}\n{\n", "[INFO] a\n",
                                 "[\nb\n", "{\"a\":\n{\"a\":2}\n", "[1,\n[2]\n[3]\n", "\n"})
    EXPECT_EQ(begins_indented_json(text), false) << text;
  EXPECT_EQ(begins_indented_json("[" + std::string(kIndentedJsonProbeBytes, '1')), false);
}

}  // namespace
}  // namespace spool
