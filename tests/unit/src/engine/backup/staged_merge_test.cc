#include "engine/backup/staged_merge.h"

#include <bit>
#include <random>
#include <vector>

#include <gtest/gtest.h>

namespace spool::test {
namespace {

using backup::kSmallPieceBytes;

/// The pieces of one segment over many backups.
struct BackedUpSegment {
  std::vector<std::int64_t> pieces;
  std::int64_t rewritten = 0;

  void back_up(std::int64_t growth, bool closed = false) {
    std::int64_t merged = 0;
    for (const std::size_t kept = backup::pieces_to_keep(pieces, growth, closed);
         pieces.size() > kept; pieces.pop_back())
      merged += pieces.back();
    rewritten += merged;
    if (merged + growth > 0) pieces.push_back(merged + growth);
  }
};

TEST(StagedMerge, PiecesAndRewritesAreLogarithmic) {
  constexpr std::int64_t kBackups = 2000;
  for (unsigned seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const auto below = [&](std::int64_t limit) {
      return std::uniform_int_distribution<std::int64_t>(0, limit - 1)(random);
    };
    const std::int64_t scale = std::int64_t{1} << below(24);
    BackedUpSegment segment;
    std::int64_t total = 0;
    for (std::int64_t run = 1; run <= kBackups; ++run) {
      // Constant, shrinking, growing, uniform, and of any magnitude.
      const std::vector<std::int64_t> shapes{scale, scale + kBackups - run, scale + run,
                                             below(scale), below(std::int64_t{1} << below(28))};
      const std::int64_t growth = shapes[seed % shapes.size()];
      segment.back_up(growth);
      total += growth;
      const std::int64_t doublings =
          64 - std::countl_zero(static_cast<std::uint64_t>(total / kSmallPieceBytes));
      ASSERT_LE(std::ssize(segment.pieces), doublings + 1);
      ASSERT_LE(segment.rewritten, total * (doublings + 1) + run * kSmallPieceBytes);
      ASSERT_EQ(backup::pieces_to_keep(segment.pieces, 0, false), segment.pieces.size());
    }
    segment.back_up(0, /*closed=*/true);
    ASSERT_LE(segment.pieces.size(), 1U);
    ASSERT_EQ(backup::pieces_to_keep(segment.pieces, 0, true), segment.pieces.size());
  }
}

TEST(StagedMerge, PiecesThatWereNeverMergedNeedNoGrowth) {
  BackedUpSegment segment{std::vector<std::int64_t>(400, kSmallPieceBytes)};
  segment.pieces.front() = 1000 * kSmallPieceBytes;
  segment.back_up(0);
  EXPECT_EQ(segment.pieces, (std::vector{1000 * kSmallPieceBytes, 399 * kSmallPieceBytes}));
}

TEST(StagedMerge, OnlyASmallPieceIsRewrittenForOneByte) {
  EXPECT_EQ(backup::pieces_to_keep(std::vector{kSmallPieceBytes - 1}, 1, false), 0U);
  EXPECT_EQ(backup::pieces_to_keep(std::vector{kSmallPieceBytes}, 1, false), 1U);
}

}  // namespace
}  // namespace spool::test
