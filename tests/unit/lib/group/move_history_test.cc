#include "group/move_history.h"

#include <gtest/gtest.h>

#include "support/log_fixture.h"

namespace spool::test {
namespace {

class MoveHistoryTest : public ::testing::Test {
 protected:
  std::int64_t move(std::int64_t from, bool sets_undo_point = false, std::size_t metadata = 0) {
    const OffsetsBefore before{{at, {Offset(from), {}, std::string(metadata, 'x')}}};
    const std::int64_t number = must(history.begin("consume", before, sets_undo_point));
    must(history.end(number, {{at, Offset(from + 1)}}));
    return number;
  }

  TempDir dir;
  UndoFile point{posix_fs(), dir.path(), 0600, "g"};
  MoveHistory history{point};
  TopicPartition at{"t", PartitionId(0)};
};

// Later releases must read this.
TEST_F(MoveHistoryTest, ReadsVersion1) {
  spew(history.path(),
       "spool history 1\n"
       "20dab8c7 7 move 1700000000000 1000 plain consume%20--to%20out t 0 10 "
       "q1Sh-9_ISia_zwGINzRvyQ =a%20b%25\n"
       "7925c2a9 7 join t 1 - - -\n"
       "9c8ad187 8 move 1700000000001 0 point groups%20delete t 0 20 - =\n"
       "49a5385a 7 end t 0 20 t 1 5\n"
       "8b18f247 8 end t 0 -\n");
  const auto [moves, damaged_lines] = must(history.read());
  EXPECT_EQ(damaged_lines, 0U);
  ASSERT_EQ(moves.size(), 2U);
  const TopicPartition second{"t", PartitionId(1)};
  EXPECT_EQ(std::tie(moves[0].number, moves[0].time, moves[0].user_id, moves[0].command),
            std::tuple(7, TimestampMs(1700000000000), 1000U, "consume --to out"));
  EXPECT_EQ(moves[0].before,
            (OffsetsBefore{{at, {Offset(10), Uuid::parse("q1Sh-9_ISia_zwGINzRvyQ"), "a b%"}},
                           {second, {}}}));
  EXPECT_EQ(moves[0].after, (OffsetsAfter{{at, Offset(20)}, {second, Offset(5)}}));
  EXPECT_TRUE(moves[1].sets_undo_point);
  EXPECT_EQ(moves[1].after, (OffsetsAfter{{at, std::nullopt}}));
  EXPECT_EQ(move(0), 9);
}

TEST_F(MoveHistoryTest, ANewerVersionIsLeftAlone) {
  spew(history.path(), "spool history 2\n");
  EXPECT_EQ(history.read().error().code, Errc::kUnsupported);
  EXPECT_FALSE(history.begin("consume", {{at, {}}}, false));
  EXPECT_EQ(must(read_file(posix_fs(), history.path())), "spool history 2\n");
}

TEST_F(MoveHistoryTest, AMoveThatEndsWhereItBeganOnlyUsesItsNumber) {
  must(history.end(must(history.begin("consume", {{at, {Offset(3)}}}, false)), {{at, Offset(3)}}));
  EXPECT_TRUE(must(history.read()).moves.empty());
  EXPECT_EQ(move(3), 2);
}

TEST_F(MoveHistoryTest, ATearAnywhereCostsOnlyItsEntry) {
  for (int n = 0; n < 3; ++n)
    move(n);
  const std::string whole = must(read_file(posix_fs(), history.path()));
  for (std::size_t size = 0; size <= whole.size(); ++size) {
    spew(history.path(), whole.substr(0, size));
    const auto survivors = must(history.read()).moves;
    const std::int64_t number = move(50);
    const auto moves = must(history.read()).moves;
    ASSERT_EQ(moves.size(), survivors.size() + 1) << size;
    EXPECT_EQ(moves.back().number, number);
    EXPECT_EQ(moves.back().after.at(at), Offset(51));
  }
}

TEST_F(MoveHistoryTest, KeepsRecentRunsAndTheLastUndoPoint) {
  for (const std::size_t metadata : {500U, 20'000U}) {
    const std::int64_t reset = move(0, true);
    std::int64_t last = reset;
    std::int64_t size = 0;
    for (int cuts = 0; cuts < 2;) {
      const std::int64_t number = move(last, false, metadata);
      ASSERT_EQ(number, ++last);
      const std::int64_t now = must(posix_fs().stat(history.path())).size;
      ASSERT_LT(now, 3 * MoveHistory::kBytesKept);
      if (now < std::exchange(size, now)) ++cuts;
    }
    const auto moves = must(history.read()).moves;
    EXPECT_TRUE(moves.size() > MoveHistory::kMovesKept || size >= MoveHistory::kBytesKept);
    EXPECT_EQ(moves.front().number, reset);
    EXPECT_EQ(moves[1].number + std::ssize(moves) - 2, last);
  }
}

TEST_F(MoveHistoryTest, HasAtMostTwiceItsMoves) {
  std::size_t most = 0;
  for (std::int64_t n = 1; n <= 2100; ++n) {
    move(n, n % 100 == 0);
    if (n > 1990) most = std::max(most, must(history.read()).moves.size());
  }
  EXPECT_EQ(most, 2 * MoveHistory::kMovesKept - 1);
  EXPECT_EQ(must(history.read()).moves.size(), MoveHistory::kMovesKept + 100);
}

TEST_F(MoveHistoryTest, KeepsTheOwnerOfAMove) {
  for (const OffsetOwner owner :
       {OffsetOwner::kUnknown, OffsetOwner::kSpool, OffsetOwner::kForeign}) {
    must(history.set_owner(move(1), owner));
    EXPECT_EQ(must(history.read()).moves.back().owner, owner);
  }
}

TEST_F(MoveHistoryTest, AnUndoPointKeepsAnyMetadata) {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte)
    bytes += static_cast<char>(byte);
  const OffsetsBefore before{{at, {Offset(1), Uuid::random(), bytes}},
                             {{"u", PartitionId(0)}, {Offset(1), {}, ""}},
                             {{"v", PartitionId(0)}, {}}};
  must(point.write(before));
  EXPECT_EQ(must(point.read()), before);
}

TEST_F(MoveHistoryTest, ReadsAnUndoPointWithoutMetadata) {
  spew(point.path, with_checksum("spool undo 1\ngroup 67\nt 0 5 -\nt 1 -\n"));
  EXPECT_EQ(must(point.read()), (OffsetsBefore{{at, {Offset(5)}}, {{"t", PartitionId(1)}, {}}}));
}

}  // namespace
}  // namespace spool::test
