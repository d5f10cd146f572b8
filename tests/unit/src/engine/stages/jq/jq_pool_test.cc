#include "engine/stages/jq/jq_pool.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Passes the values through a pool as one piece, and returns which of them it has evaluated.
std::vector<bool> evaluated_in_pool(const std::vector<std::optional<std::string_view>>& values) {
  const JsonQuery query = JsonQuery::compile(". + 1", "--jq", JsonQuery::Role::kProgram).value();
  std::vector<bool> evaluated;
  JqPool pool({}, query, [&](const InputRecord&, const Evaluated& known) {
    evaluated.push_back(known.results != nullptr);
  });
  const TopicPartition at{"t", PartitionId(0)};
  const std::vector<HeaderView> headers;
  for (const auto& value : values) {
    const RecordView record{Offset(0), TimestampMs(0), "key", value, &headers};
    pool.add({.at = at, .stored = record});
  }
  pool.drain();
  return evaluated;
}

TEST(JqPool, SkipsATombstoneAndEvaluatesTheRecordsAfterIt) {
  EXPECT_EQ(evaluated_in_pool({"1", std::nullopt, "3"}), (std::vector{true, false, true}));
}

TEST(JqPool, EvaluatesNothingAfterAFailure) {
  EXPECT_EQ(evaluated_in_pool({"1", "not JSON", "3"}), (std::vector{true, false, false}));
}

}  // namespace
}  // namespace spool
