#include "format/jq/exact_number.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

std::string exact_sum_of(std::initializer_list<std::string_view> terms) {
  ExactNumber sum;
  for (const std::string_view text : terms) {
    ExactNumber term;
    if (!term.parse(text)) return "bad";
    sum.add(term);
  }
  std::string out = sum.is_exact() ? "" : "~";
  sum.append(out);
  return out;
}

TEST(ExactNumber, AddsDecimalsExactly) {
  EXPECT_EQ(exact_sum_of({"0.1", "0.2"}), "0.3");
  EXPECT_EQ(exact_sum_of({"-0.10", "+.1"}), "0");
  EXPECT_EQ(exact_sum_of({"99.5", "0.50"}), "100");
  EXPECT_EQ(exact_sum_of({"-0.001", "-5e-4"}), "-0.0015");
  EXPECT_EQ(exact_sum_of({"1.5E+20", "1"}), "150000000000000000001");
}

TEST(ExactNumber, BecomesADoubleBeyond37Digits) {
  const std::string nines(37, '9');
  EXPECT_EQ(exact_sum_of({nines}), nines);
  EXPECT_EQ(exact_sum_of({"-0." + nines}), "-0." + nines);
  EXPECT_EQ(exact_sum_of({nines, "1"}), "~1e+37");
  EXPECT_EQ(exact_sum_of({"1e200", "1"}), "~1e+200");
}

TEST(ExactNumber, RefusesOtherText) {
  for (const char* text : {"", "-", ".", "1,5", "1.2.3", "1e", "1e+-1", "0x1", "nan", "1e300"})
    EXPECT_EQ(exact_sum_of({text}), "bad") << text;
}

}  // namespace
}  // namespace spool
