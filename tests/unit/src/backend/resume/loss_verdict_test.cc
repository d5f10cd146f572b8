#include "backend/resume/loss_verdict.h"

#include <vector>

#include <gtest/gtest.h>

namespace spool::test {
namespace {

TEST(LossVerdict, OfACheckpointWhoseLastRecordIsAtOffset9) {
  using enum TargetFindings::Record;
  struct Row {  // -1 stands for none
    int log_end;
    TargetFindings::Record record;
    int restored_end;
    int saved_epoch;
    int epoch;
    int saved_epoch_end;
    const char* verdict;
  };
  const std::vector<Row> rows{
      {10, kSame, -1, -1, -1, -1, ""},
      {10, kUncompared, -1, -1, -1, -1, ""},
      {9, kUncompared, 5, -1, -1, -1, "now ends at 9"},
      {20, kDifferent, 15, -1, -1, -1, "offset 9 now has another record"},
      {20, kGone, -1, -1, -1, -1, "offset 9 is gone"},
      {20, kAborted, -1, -1, -1, -1, "the transaction of offset 9 is aborted"},
      {20, kUncompared, 9, -1, -1, -1, "was restored from a backup that ends at 9"},
      {20, kUncompared, 10, -1, -1, -1, ""},
      {20, kSame, 5, 3, 2, -1, ""},  // the records were put back
      {20, kUncompared, -1, 3, 2, -1, "its leader epoch went back from 3 to 2"},
      {20, kUncompared, -1, 3, -1, -1, ""},
      {20, kUncompared, -1, -1, 3, -1, ""},
      {20, kUncompared, -1, 3, 3, -1, ""},
      {20, kUncompared, -1, 3, 4, -1, ""},
      {20, kUncompared, -1, 3, 4, 10, ""},
      {20, kUncompared, -1, 3, 4, 9, "a later leader truncated it to 9"},
  };
  const auto known = [](int n) { return n < 0 ? std::nullopt : std::optional(Offset(n)); };
  for (const Row& row : rows) {
    const TargetFindings found{Offset(10),       Offset(row.log_end),       Offset(9),
                               row.record,       known(row.restored_end),   Epoch(row.saved_epoch),
                               Epoch(row.epoch), known(row.saved_epoch_end)};
    EXPECT_EQ(loss_verdict(found), row.verdict) << "row " << &row - rows.data();
  }
}

}  // namespace
}  // namespace spool::test
