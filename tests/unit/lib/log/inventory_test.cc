#include "log/inventory.h"

#include <gtest/gtest.h>

#include "io/atomic_file.h"
#include "log/segment.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

using InventoryTest = LogTest;

TEST_F(InventoryTest, Version1FindsMissingAndTruncatedSegments) {
  const auto process = new_process();
  must(process->store->create_topic("t", 1, TopicConfig()));
  const PartitionPlace place = process->place("t");
  const LogEnv& env = process->store->env();
  must(process->appender("t")->open());
  const auto write = [&](const std::string& path, const std::string& text) {
    must(replace_file(env.fs, path, text, 0600, Durability::kNone));
  };
  write(join_path(place.dir, kInventoryFile), with_checksum("spool segments 1\n0 0\n10 3\n20 3\n"));
  write(segment_path(place.dir, Offset(10), kLogSuffix), "ab");

  const auto problem = [&](std::int64_t from, std::int64_t to) {
    const auto checked = check_inventory(env, place, Offset(from), Offset(to));
    return checked ? "" : checked.error().message().substr(checked.error().message().rfind(' '));
  };
  EXPECT_EQ(problem(0, 10), "");
  EXPECT_EQ(problem(0, 11), " truncated");
  EXPECT_EQ(problem(11, 30), " missing");
  must(edit_inventory(env, place, Offset(10), Offset(21), {{Offset(10), 2}}));
  EXPECT_EQ(problem(0, 30), "");
}

}  // namespace
}  // namespace spool::test
