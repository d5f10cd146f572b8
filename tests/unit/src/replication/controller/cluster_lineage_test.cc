#include <gtest/gtest.h>

#include "replication/controller/lineage.h"

namespace spool::cluster {
namespace {

std::vector<EpochStart> epochs(std::initializer_list<std::pair<int, int>> all) {
  std::vector<EpochStart> out;
  for (const auto& [epoch, start] : all)
    out.push_back({Epoch(epoch), Offset(start)});
  return out;
}

TEST(Lineage, AFollowerWhoseRecordsAreTheLeadersIsToldNothing) {
  const auto leader = epochs({{0, 0}, {2, 10}});
  EXPECT_EQ(diverging(leader, Offset(20), Offset(15), Epoch(2)), std::nullopt);
  EXPECT_EQ(diverging(leader, Offset(20), Offset(10), Epoch(0)), std::nullopt);
  EXPECT_EQ(diverging(leader, Offset(20), Offset(0), Epoch(-1)), std::nullopt);
}

TEST(Lineage, RecordsOfAnEpochThatTheLeaderEndedBeforeAreCut) {
  const auto leader = epochs({{0, 0}, {2, 10}});
  const auto told = diverging(leader, Offset(20), Offset(14), Epoch(0));
  EXPECT_EQ(told, (EpochEnd{Epoch(0), Offset(10)}));
  EXPECT_EQ(cut_for(epochs({{0, 0}}), Offset(14), *told), Offset(10));
}

TEST(Lineage, AnEpochThatOnlyTheFollowerHasIsCutToWhereItBegan) {
  const auto leader = epochs({{0, 0}, {2, 10}});
  const auto told = diverging(leader, Offset(20), Offset(12), Epoch(1));
  EXPECT_EQ(told, (EpochEnd{Epoch(0), Offset(10)}));
  EXPECT_EQ(cut_for(epochs({{0, 0}, {1, 8}}), Offset(12), *told), Offset(8));
}

TEST(Lineage, ALogOfNewerEpochsOnlyIsCutAltogether) {
  // Found by the simulation, seed 12363: the follower cut to the same offset for ever.
  EXPECT_EQ(cut_for(epochs({{1, 0}}), Offset(20), {Epoch(0), Offset(20)}), Offset(0));
}

TEST(Lineage, TheEpochOfTheLastRecord) {
  const auto log = epochs({{0, 0}, {2, 10}, {3, 20}});
  EXPECT_EQ(epoch_before(log, Offset(0)), Epoch(-1));
  EXPECT_EQ(epoch_before(log, Offset(10)), Epoch(0));
  EXPECT_EQ(epoch_before(log, Offset(20)), Epoch(2));  // epoch 3 has no record yet
}

}  // namespace
}  // namespace spool::cluster
