/// A load never reads other bytes than those that its first pass has checked.

#include "engine/sources/files/checked_file.h"

#include <random>
#include <string>

#include <gtest/gtest.h>

#include "engine/sources/files/input.h"
#include "support/temp_dir.h"

namespace spool {
namespace {

/// Rewrites, truncates or extends a file between two random reads.
TEST(CheckedFile, AnInputGivesTheCheckedBytesOrFails) {
  enum class Change : std::uint8_t { kGrown, kTruncated, kShifted };
  const test::TempDir folder;
  const std::string path = folder / "in";
  std::string lines;
  for (int n = 0; lines.size() < (std::size_t{6} << 20); ++n)
    lines += std::to_string(n) + '\n';
  std::mt19937 random(1);  // NOLINT: the seed is fixed on purpose.
  for (int round = 0; round < 30; ++round) {
    SCOPED_TRACE(round);
    const auto change = static_cast<Change>(round % 3);
    const std::string text = lines.substr(0, 1 + random() % lines.size());
    test::spew(path, text);
    Input input({path}, Input::Archives::kUnchanged);
    input.set_ends(Input::find_ends({path}));
    Buffer got;
    const std::size_t changes_at = random() % text.size();
    while (got.size() + Input::kReadBytes < changes_at && got.size() * 2 < changes_at)
      ASSERT_TRUE(input.read(got, Input::kReadBytes));
    const std::string grown = text + "more\n";
    test::spew(path, change == Change::kGrown       ? grown
                     : change == Change::kTruncated ? text.substr(0, text.size() - 1)
                                                    : 'x' + grown);
    Result<Input::Got> read = Input::Got::kData;
    while (read == Input::Got::kData)
      read = input.read(got, Input::kReadBytes);
    EXPECT_TRUE(text.starts_with(got.text()));
    EXPECT_EQ(read.has_value(), got.size() == text.size());
    EXPECT_TRUE(read || (change != Change::kGrown && input.has_changed()));
  }
}

}  // namespace
}  // namespace spool
