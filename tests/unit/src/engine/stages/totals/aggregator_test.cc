/// Which totals an Aggregator gives, and what it restores from its saved rows.

#include "engine/stages/totals/aggregator.h"

#include <map>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// The Aggregator of a stage with `--by .k --stats .n`.
class AggregatorTest : public testing::Test {
 protected:
  using Totals = std::vector<std::string>;

  static AggregateOptions stats_by_key() {
    AggregateOptions out;
    out.by = JsonQuery::compile(".k", "--by", JsonQuery::Role::kParts).value();
    out.keys = {{"k", *out.by}};
    out.measures = {{Measure::Kind::kStats, "n", "--stats",
                     JsonQuery::compile(".n", "--stats", JsonQuery::Role::kMeasure).value()}};
    using enum MeasureColumn::Function;
    out.columns = {{"count", 0, kCount},
                   {"sum", 0, kSum},
                   {"min", 0, kMin},
                   {"max", 0, kMax},
                   {"mean", 0, kMean}};
    return out;
  }
  Result<void> evaluate(std::string_view json, TimestampMs time = TimestampMs(0)) {
    const std::vector<HeaderView> headers;
    const RecordView record{Offset(0), time, std::nullopt, json, &headers};
    JsonResults results;
    return totals->evaluate({json, &record}, results);
  }
  void add(std::string_view json, TimestampMs time = TimestampMs(0)) {
    ASSERT_TRUE(evaluate(json, time));
    totals->keep();
  }
  Totals changed() {
    Totals out;
    EXPECT_TRUE(totals->give_totals([&](Aggregator::Total& total) {
      out.emplace_back(*total.record.value);
      return Result<bool>(true);
    }));
    return out;
  }
  void restart() {
    totals->save([&](std::string_view key, std::optional<std::string_view> value) {
      saved[std::string(key)] = value.value();
    });
    totals.emplace(options, Aggregator::Use::kStore, Reporter());
    for (const auto& [key, value] : saved)
      ASSERT_TRUE(totals->load(key, value));
    totals->finish_load();
  }

  AggregateOptions options = stats_by_key();
  std::optional<Aggregator> totals{std::in_place, options, Aggregator::Use::kStore, Reporter()};
  std::map<std::string, std::string> saved;
};

TEST_F(AggregatorTest, GivesOnlyTheChangedTotalsInTheOrderOfTheirKeys) {
  add(R"({"k":10,"n":1})");
  add(R"({"k":9,"n":2})");
  EXPECT_EQ(changed(),
            (Totals{R"({"key":9,"value":{"count":1,"sum":2,"min":2,"max":2,"mean":2}})",
                    R"({"key":10,"value":{"count":1,"sum":1,"min":1,"max":1,"mean":1}})"}));
  add(R"({"k":10.0,"n":3})");
  EXPECT_EQ(changed(),
            Totals{R"({"key":10,"value":{"count":2,"sum":4,"min":1,"max":3,"mean":2}})"});
}

TEST_F(AggregatorTest, ARecordCountsOnlyOnceItIsKept) {
  EXPECT_TRUE(evaluate(R"({"k":"a","n":1})"));
  EXPECT_FALSE(evaluate(R"({"k":"a","n":"many"})"));
  EXPECT_EQ(changed(), Totals());
}

TEST_F(AggregatorTest, ARestartKeepsExactSumsAndUngivenTotals) {
  add(R"({"k":"a","n":0.1})");
  restart();
  add(R"({"k":"a","n":0.2})");
  restart();
  EXPECT_EQ(changed(),
            Totals{R"({"key":"a","value":{"count":2,"sum":0.3,"min":0.1,"max":0.2,"mean":0.15}})"});
  restart();
  EXPECT_EQ(changed(), Totals());
}

TEST_F(AggregatorTest, ForgetsOnceCaughtUpAndGoesOnAfterAFullTransaction) {
  options.window_ms = 1000;
  totals.emplace(options, Aggregator::Use::kStore, Reporter());
  // Old windows are kept up to 64 MiB, which these long keys exceed.
  const std::string json = R"({"n":1,"k":")" + std::string(400'000, 'k') + R"("})";
  for (std::int64_t second = 0; second < 350; ++second)
    add(json, TimestampMs(second * 1000));

  ASSERT_TRUE(totals->forget_old([](Aggregator::Total&) { return Result<bool>(true); }));
  EXPECT_EQ(totals->forgotten_before, INT64_MIN) << "a backlog may have older records";
  totals->on_caught_up();
  ASSERT_TRUE(totals->is_crowded());
  ASSERT_TRUE(totals->forget_old([](Aggregator::Total&) { return Result<bool>(false); }));
  EXPECT_TRUE(totals->is_crowded());
  ASSERT_TRUE(totals->forget_old([](Aggregator::Total&) { return Result<bool>(true); }));
  EXPECT_FALSE(totals->is_crowded());
  EXPECT_GT(totals->forgotten_before, 1000);
}

}  // namespace
}  // namespace spool
