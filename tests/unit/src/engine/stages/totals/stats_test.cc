/// What --stats prints and saves for the numbers of one key.

#include "engine/stages/totals/stats.h"

#include <initializer_list>
#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

class StatsTest : public testing::Test {
 protected:
  static Stats with(std::initializer_list<const char*> terms, Stats stats = {}) {
    for (const char* text : terms) {
      ExactNumber term;
      EXPECT_TRUE(term.parse(text)) << text;
      stats.add(term);
    }
    return stats;
  }
  static std::string json(const Stats& stats) {
    std::string out;
    for (int i = 0; const char* name : {"count", "sum", "min", "max", "mean"}) {
      out.append(i == 0 ? "{\"" : ",\"").append(name).append("\":");
      stats.append(static_cast<MeasureColumn::Function>(i++), out);
    }
    out += '}';
    return out;
  }
  static std::string saved(const Stats& stats) {
    std::string out;
    stats.save(out);
    return out;
  }
};

TEST_F(StatsTest, NoNumbersGiveNulls) {
  EXPECT_EQ(json(Stats()), R"({"count":0,"sum":null,"min":null,"max":null,"mean":null})");
}

TEST_F(StatsTest, TheFirstNumberSetsBothExtremes) {
  EXPECT_EQ(json(with({"5"})), R"({"count":1,"sum":5,"min":5,"max":5,"mean":5})");
  EXPECT_EQ(json(with({"-5"})), R"({"count":1,"sum":-5,"min":-5,"max":-5,"mean":-5})");
}

TEST_F(StatsTest, DecimalsAndLongIntegersAreExact) {
  EXPECT_EQ(json(with({"0.2", "0.1"})), R"({"count":2,"sum":0.3,"min":0.1,"max":0.2,"mean":0.15})");
  EXPECT_EQ(saved(with({"9007199254740992", "9007199254740993"})),
            "2 18014398509481985 9007199254740992 9007199254740993");
}

TEST_F(StatsTest, ContinuesFromACopyAndFromItsSavedText) {
  const Stats before = with({"9", "-1.5", "10"});
  EXPECT_EQ(saved(before), "3 17.5 -1.5 10");
  Stats loaded;
  ASSERT_TRUE(loaded.load("3 17.5 -1.5 10"));
  for (const Stats& stats : {before, loaded})
    EXPECT_EQ(json(with({"-2.5"}, stats)),
              R"({"count":4,"sum":15,"min":-2.5,"max":10,"mean":3.75})");
}

TEST_F(StatsTest, AnInexactNumberIsSavedWithATilde) {
  EXPECT_EQ(saved(with({"1", "1e100"})), "2 ~1e+100 1 ~1e+100");
  Stats loaded;
  ASSERT_TRUE(loaded.load("2 ~0.5 0.25 0.25"));
  EXPECT_EQ(saved(with({"1"}, loaded)), "3 ~1.5 0.25 1");
}

TEST_F(StatsTest, RefusesDamagedText) {
  for (const char* text : {"", "1 2 2", "1 2 2 2 2", "-1 2 2 2", "x 2 2 2", "1 x 2 2", "1 2 ~ 2"})
    EXPECT_FALSE(Stats().load(text)) << text;
}

}  // namespace
}  // namespace spool
