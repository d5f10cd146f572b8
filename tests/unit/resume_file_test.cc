#include "backend/resume_file.h"

#include <filesystem>
#include <limits>

#include <gtest/gtest.h>

#include "consume/offsets_file.h"
#include "io/atomic_file.h"
#include "io/posix_fs.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

ReplayProgress example() {
  ReplayProgress p;
  p.sources.push_back({"clicks", Uuid::random(), PartitionId(0), 4611686018427387905, Offset(17)});
  p.sources.push_back(
      {"old", std::nullopt, PartitionId(3), 7, Offset(std::numeric_limits<std::int64_t>::max())});
  p.targets.push_back({"copy", Uuid::random(), true, 6});
  p.targets.push_back({"other", std::nullopt, false, 0});
  p.ends.push_back({"copy", PartitionId(5), Offset(99)});
  p.count = 12;
  return p;
}

TEST(ResumeFile, ReadsWhatItWrote) {
  const std::string text = format_progress(example());
  const auto back = parse_progress(with_checksum(text), "f");
  ASSERT_TRUE(back);
  EXPECT_EQ(format_progress(*back).substr(0, 20), text.substr(0, 20));
  EXPECT_EQ(back->sources.size(), 2U);
  EXPECT_EQ(back->sources[1].topic, "old");
  EXPECT_FALSE(back->sources[1].id);
  EXPECT_EQ(back->sources[1].next.value(), std::numeric_limits<std::int64_t>::max());
  EXPECT_TRUE(back->targets[0].keep);
  EXPECT_EQ(back->targets[0].partitions, 6);
  EXPECT_EQ(back->ends[0].offset, Offset(99));
  EXPECT_EQ(back->count, 12);
  EXPECT_EQ(format_progress(*parse_progress(with_checksum(format_progress(*back)), "f")),
            format_progress(*back));
}

TEST(ResumeFile, ATopicWhoseIdIsNotKnownIsTheOneThatWasNoted) {
  const std::optional<Uuid> first = Uuid::random();
  std::optional<Uuid> noted;
  EXPECT_TRUE(is_noted(noted, std::nullopt));
  EXPECT_FALSE(noted);
  EXPECT_TRUE(is_noted(noted, first));
  EXPECT_EQ(noted, first);
  EXPECT_TRUE(is_noted(noted, std::nullopt));
  EXPECT_EQ(noted, first);
  EXPECT_FALSE(is_noted(noted, Uuid::random()));
}

TEST(ResumeFile, KeepsATransactionThatMayHaveBeenCommitted) {
  ReplayProgress p = example();
  p.transactional_id = "spool-replay-x";
  p.open = ReplayProgress::Open{
      {"copy", PartitionId(2), Offset(7)}, 34, {{"clicks", PartitionId(0), Offset(20)}}};
  p.open->ends = {{"copy", PartitionId(2), Offset(8)}};
  const auto back = parse_progress(with_checksum(format_progress(p)), "f");
  ASSERT_TRUE(back);
  EXPECT_EQ(back->transactional_id, "spool-replay-x");
  ASSERT_TRUE(back->open);
  EXPECT_EQ(back->open->record.topic, "copy");
  EXPECT_EQ(back->open->record.partition, PartitionId(2));
  EXPECT_EQ(back->open->record.offset, Offset(7));
  EXPECT_EQ(back->open->count, 34);
  ASSERT_EQ(back->open->ends.size(), 1U);
  EXPECT_EQ(back->open->ends[0].offset, Offset(8));
  ASSERT_EQ(back->open->next.size(), 1U);
  EXPECT_EQ(back->open->next[0].topic, "clicks");
  EXPECT_EQ(back->open->next[0].offset, Offset(20));
  EXPECT_EQ(back->count, 12);
  EXPECT_FALSE(parse_progress(with_checksum("spool replay 1\nthen t 0 1\n"), "f"));
}

TEST(ResumeFile, RefusesEverythingElse) {
  const std::string good = format_progress(example());
  std::vector<std::string> bad{
      "",
      "notes\n",
      with_checksum("spool replay 3\ncount 1\n"),
      with_checksum("spool replay 1\nsource t - 0 1\n"),
      with_checksum("spool replay 1\nsource t - 0 1 2 3\n"),
      with_checksum("spool replay 1\nsource t - 0 1 -2\n"),
      with_checksum("spool replay 1\nsource t notanid 0 1 2\n"),
      with_checksum("spool replay 1\ntarget t - both 3\n"),
      with_checksum("spool replay 1\nend t 99999999999 3\n"),
      with_checksum("spool replay 1\ncount 99999999999999999999\n"),
      with_checksum("spool replay 1\nmore 1\n"),
      good,
  };
  const std::string whole = with_checksum(good);
  for (std::size_t size = 0; size < whole.size(); ++size)
    bad.push_back(whole.substr(0, size));
  for (std::size_t at = 0; at < whole.size(); at += 7) {
    bad.push_back(whole);
    bad.back()[at] = static_cast<char>(bad.back()[at] ^ 1);
  }
  for (const std::string& text : bad) {
    const auto parsed = parse_progress(text, "f");
    ASSERT_FALSE(parsed) << text;
    EXPECT_EQ(parsed.error().code, Errc::kConflict);
  }
}

TEST(ResumeFile, MissingAndEmptyAreNone) {
  TempDir dir;
  const std::string path = dir / "f";
  EXPECT_FALSE(must(load_progress(posix_fs(), path)));
  spew(path, "");
  EXPECT_FALSE(must(load_progress(posix_fs(), path)));
  must(save_progress(posix_fs(), path, example()));
  EXPECT_TRUE(must(load_progress(posix_fs(), path)));
}

TEST(ResumeFile, SequencesTellOffsets) {
  constexpr std::int64_t kTurn = std::int64_t{1} << 31;
  EXPECT_EQ(sequence_of(Offset(0)), 0);
  EXPECT_EQ(sequence_of(Offset(kTurn - 1)), std::numeric_limits<std::int32_t>::max());
  EXPECT_EQ(sequence_of(Offset(kTurn)), 0);
  for (const std::int64_t near :
       {std::int64_t{0}, std::int64_t{12345}, kTurn - 1, kTurn, 5 * kTurn + 7, kTurn / 2}) {
    for (const std::int64_t away : {std::int64_t{0}, std::int64_t{1}, std::int64_t{-1},
                                    std::int64_t{1000}, kSequenceReach - 1, -kSequenceReach}) {
      const Offset offset(near + away);
      if (offset < Offset(0)) continue;
      EXPECT_EQ(offset_of(sequence_of(offset), Offset(near)), offset) << near << ' ' << away;
    }
  }
}

TEST_F(LogTest, AFileHasOneNameForALockByWhateverPath) {
  std::filesystem::create_directory(dir / "sub");
  std::filesystem::create_symlink("sub/f", dir / "link");
  std::filesystem::create_symlink("sub", dir / "folder");
  const auto name = [&](const char* path) { return must(name_of_file(posix_fs(), dir / path)); };
  const std::string wanted = name("sub/f");
  for (const char* path : {"link", "folder/f", "./sub/../sub/f"})
    EXPECT_EQ(name(path), wanted) << path;
  for (const char* path : {"sub/g", "f"})
    EXPECT_NE(name(path), wanted) << path;
}

}  // namespace
}  // namespace spool::test
