#include "log/slices.h"

#include <array>
#include <random>
#include <vector>

#include <gtest/gtest.h>

#include "log/lookup.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class SlicesTest : public LogTest {
 protected:
  void fill(int batches) {
    small_segments(4000, 300);
    p = new_process();
    (void)p->create("t");
    place = p->place("t");
    appender = p->appender("t");
    std::mt19937 random(3);
    for (int b = 0; b < batches; ++b) {
      BatchBuilder builder;
      for (unsigned r = 0; r <= random() % 4; ++r)
        builder.add(kStart, std::nullopt, std::string(30 + random() % 90, 'v'));
      must(appender->append(must(builder.seal(Codec::kNone, nullptr))));
    }
  }
  /// The base offset of the batch that a slice begins with.
  static BatchHeader header(const Slice& s) {
    std::array<std::byte, kBatchHeaderBytes> raw{};
    EXPECT_EQ(must(s.file->read_at(raw, s.position)), raw.size());
    return BatchHeader::decode(raw.data());
  }

  std::unique_ptr<Process> p;
  PartitionPlace place;
  std::unique_ptr<Appender> appender;
};

TEST_F(SlicesTest, EveryOffsetIsInTheFirstBatchOfItsSlice) {
  fill(300);
  Slices slices(p->store->env(), place);
  const Appender::End end = appender->end();
  ASSERT_GT(must(list_partition(fast_fs(), place.dir)).segments.size(), 5U);
  for (Offset at(0); at < end.next_offset; at += 1) {
    const Slice s = must(slices.find(at, 1000, true, end));
    ASSERT_GT(s.bytes, 0) << at.value();
    const BatchHeader h = header(s);
    EXPECT_LE(h.base_offset, at);
    EXPECT_GE(h.last_offset(), at);
    EXPECT_LE(s.bytes, std::max<std::int64_t>(1000, h.size()));
  }
  EXPECT_EQ(must(slices.find(end.next_offset, 1000, true, end)).bytes, 0);
}

TEST_F(SlicesTest, AllSlicesInARowAreTheLog) {
  fill(300);
  Slices slices(p->store->env(), place);
  const Appender::End end = appender->end();
  Offset at(0);
  while (at < end.next_offset) {
    const Slice s = must(slices.find(at, 900, true, end));
    ASSERT_GT(s.bytes, 0);
    BatchReader reader(s.file, s.position, 1 << 16);
    std::int64_t taken = 0;
    while (taken < s.bytes && must(reader.next()) == BatchReader::Item::kBatch) {
      taken = reader.position() - s.position;
      if (taken > s.bytes) break;  // cut off
      ASSERT_EQ(reader.view().header.base_offset, at);
      at = reader.view().header.next_offset();
    }
  }
  EXPECT_EQ(at, end.next_offset);
}

TEST_F(SlicesTest, ABatchOverTheLimitIsGivenOnlyWhenItIsTheFirst) {
  fill(1);
  Slices slices(p->store->env(), place);
  EXPECT_EQ(must(slices.find(Offset(0), 10, false, appender->end())).bytes, 0);
  EXPECT_EQ(must(slices.find(Offset(0), 10, true, appender->end())).bytes,
            appender->end().position);
}

TEST_F(SlicesTest, NothingBehindTheEndThatIsToldIsGiven) {
  fill(3);
  Slices slices(p->store->env(), place);
  const Appender::End end = appender->end();
  BatchBuilder builder;
  builder.add(kStart, std::nullopt, "later");
  must(appender->append(must(builder.seal(Codec::kNone, nullptr))));
  EXPECT_EQ(must(slices.find(Offset(0), 1 << 20, true, end)).bytes, end.position);
  EXPECT_EQ(must(slices.find(end.next_offset, 1 << 20, true, end)).bytes, 0);
}

TEST_F(SlicesTest, TailingReadersContinueWhereTheLogEnded) {
  fill(1);
  Slices slices(p->store->env(), place);
  std::vector<Offset> starts;
  for (int b = 0; b < 100; ++b) {
    BatchBuilder builder;
    builder.add(kStart, std::nullopt, std::string(100, 'v'));
    starts.push_back(must(appender->append(must(builder.seal(Codec::kNone, nullptr)))).base);
    for (std::size_t lag = 1; lag <= 6 && lag <= starts.size(); ++lag) {
      const Offset at = starts[starts.size() - lag];
      ASSERT_EQ(header(must(slices.find(at, 1 << 20, true, appender->end()))).base_offset, at);
    }
  }
  EXPECT_GT(appender->end().segment, Offset(0));
}

TEST_F(SlicesTest, IndexesMayBeMissingOrLie) {
  fill(200);
  const Appender::End end = appender->end();
  for (const Offset base : must(list_partition(fast_fs(), place.dir)).segments) {
    const auto index =
        must(fast_fs().open(segment_path(place.dir, base, kIndexSuffix), OpenMode::kReplace, 0600));
    // Entries that point nowhere.
    std::array<std::byte, 16> raw{};
    store_be<std::int32_t>(raw.data(), 1);
    store_be<std::int32_t>(raw.data() + 4, 37);
    store_be<std::int32_t>(raw.data() + 8, 3);
    store_be<std::int32_t>(raw.data() + 12, 1 << 30);
    must(index->write_at(raw, 0));
  }
  Slices slices(p->store->env(), place);
  for (Offset at(0); at < end.next_offset; at += 7) {
    const BatchHeader h = header(must(slices.find(at, 1000, true, end)));
    EXPECT_LE(h.base_offset, at);
    EXPECT_GE(h.last_offset(), at);
  }
}

TEST_F(SlicesTest, ASegmentThatIsGoneIsNotFoundAndNeverSkipped) {
  fill(200);
  const Appender::End end = appender->end();
  const auto segments = must(list_partition(fast_fs(), place.dir)).segments;
  Slices slices(p->store->env(), place);
  (void)must(slices.find(end.next_offset - 1, 1000, true, end));
  must(fast_fs().unlink(segment_path(place.dir, segments[0], kLogSuffix)));
  const auto gone = slices.find(Offset(0), 1000, true, end);
  ASSERT_FALSE(gone);
  EXPECT_EQ(gone.error().code, Errc::kNotFound);
  slices.forget();
  EXPECT_FALSE(slices.find(Offset(0), 1000, true, end));  // it may have been offloaded
  EXPECT_EQ(header(must(slices.find(segments[1], 1000, true, end))).base_offset, segments[1]);
}

TEST_F(SlicesTest, ACorruptBaseOffsetIsNeverSentAndOtherBatchesStayReadable) {
  fill(40);
  const auto starts = batch_starts(log_file());
  const std::string intact = slurp(log_file());
  const auto batch = [&](std::size_t i) {
    return BatchHeader::decode(as_bytes(intact).data() + starts[i]);
  };
  for (const bool dense : {true, false})
    for (std::size_t bad = 0; bad + 1 < starts.size(); ++bad)
      for (const unsigned bit : {0U, 1U, 3U, 6U, 20U, 40U}) {
        place.dense = dense;
        flip_bit(log_file(), starts[bad] + 7 - bit / 8, bit % 8);
        Slices slices(p->store->env(), place);
        for (std::size_t i = 0; i + 1 < starts.size(); ++i) {
          SCOPED_TRACE(fmt::format("dense {}, batch {}, bit {}, reading {}", dense, bad, bit, i));
          const auto slice = slices.find(batch(i).last_offset(), 1 << 20, true, appender->end());
          ASSERT_EQ(slice.has_value(), i != bad);
          if (!slice) {
            ASSERT_EQ(slice.error().code, Errc::kCorrupt);
            continue;
          }
          ASSERT_EQ(static_cast<std::size_t>(slice->position), starts[i]);
          ASSERT_EQ(static_cast<std::size_t>(sendable_bytes(*slice)),
                    (i < bad ? starts[bad] : starts.back()) - starts[i]);
        }
        spew(log_file(), intact);
      }
}

TEST_F(SlicesTest, AGapIsCorruptionUntilTheTopicAllowsGaps) {
  fill(40);
  const auto starts = batch_starts(log_file());
  std::string log = slurp(log_file());
  const Offset removed = BatchHeader::decode(as_bytes(log).data() + starts[1]).base_offset;
  spew(log_file(), log.erase(starts[1], starts[2] - starts[1]));
  Slices slices(p->store->env(), place);
  EXPECT_FALSE(slices.find(removed, 1 << 20, true, appender->end()));
  must(place.allow_gaps());
  EXPECT_GT(header(must(slices.find(removed, 1 << 20, true, appender->end()))).base_offset,
            removed);
  EXPECT_EQ(sendable_bytes(must(slices.find(Offset(0), 1 << 20, true, appender->end()))),
            std::ssize(log));
}

}  // namespace
}  // namespace spool::test
