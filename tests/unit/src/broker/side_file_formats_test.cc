// Fixtures of small files, written by hand from spool-formats(5). Later releases must read them.

#include <gtest/gtest.h>

#include "base/encoding.h"
#include "broker/replication/directory_stamp.h"
#include "engine/sinks/topic/held_results.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

TEST(SideFileFormats, ReadsVersion1OfSealedResults) {
  std::string bytes = "spool results 1\n";
  ASSERT_TRUE(
      decode_hex("330000000000000004000000fc225799"  // the lengths and the checksum
                 "07000000000000000068e5cf8b010000"  // offset and timestamp
                 "010000000200000003000000"          // source, partition and topic
                 "ffffffff0200000009000000"          // the lengths of key, value and headers
                 "6f6b0100000068ffffffff",
                 bytes));
  const TempDir dir;
  const std::string path = join_path(dir.path(), "state.results");
  spew(path, bytes + "note");

  HeldResults held(posix_fs(), path, "", [] { return Result<void>(); });
  EXPECT_EQ(must(held.load()), "note");
  std::vector<std::string> found;
  must(held.each([&](const QueuedHead& head, ProducerRecord& r) {
    for (const HeaderView& header : r.headers)
      found.push_back(fmt::format("{} {} {} {} {} {}={} {}={}", head.offset, head.source,
                                  head.partition, head.topic, r.timestamp.value(),
                                  r.key.value_or("null"), r.value.value_or("null"), header.name,
                                  header.value.value_or("null")));
    return Result<void>();
  }));
  EXPECT_EQ(found, std::vector<std::string>{"7 1 2 3 1700000000000 null=ok h=null"});
}

TEST(SideFileFormats, ReadsVersion2OfSealedResults) {
  std::string bytes = "spool results 2\n";
  ASSERT_TRUE(
      decode_hex("2e000000000000000400000073241f94"
                 "07000000000000000068e5cf8b010000010000000200000003000000"
                 "feffffff0600000000000000",  // a block of lines
                 bytes));
  const TempDir dir;
  const std::string path = join_path(dir.path(), "state.results");
  spew(path, bytes + "ab\ncd\nnote");

  HeldResults held(posix_fs(), path, "", [] { return Result<void>(); });
  EXPECT_EQ(must(held.load()), "note");
  std::string lines;
  must(held.each([&](const QueuedHead& head, ProducerRecord& r) {
    if (head.key_bytes == QueuedHead::kLines) lines += *r.value;
    return Result<void>();
  }));
  EXPECT_EQ(lines, "ab\ncd\n");
}

class DirectoryStamp : public LogTest {};

TEST_F(DirectoryStamp, Version1OfAnotherFileShowsACopy) {
  const auto process = new_process();
  const LogEnv& env = process->store->env();
  EXPECT_FALSE(broker::is_copy_of_directory(env));
  spew(join_path(env.root, broker::kStampFile),
       "spool stamp 1\n1 0.000000000\nxxh3 bc350f1b5e272680\n");
  EXPECT_TRUE(broker::is_copy_of_directory(env));
  must(broker::stamp_directory(env));
  EXPECT_FALSE(broker::is_copy_of_directory(env));
}

}  // namespace
}  // namespace spool::test
