/// What the resume file keeps of a file's progress.

#include "engine/sources/files/tracked_file.h"

#include <array>
#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

std::string note_with_progress(int number) {
  return "input 0 = = = = 0 0 0 0 0 0 " + std::to_string(number) +
         " 0 0 0 0 0 0 0 0 0 0 = 0 0 0 0 0 0 0 0 0 0";
}

TEST(TrackedFile, SavesItsProgressByTheTable) {
  using Progress = TrackedFile::Progress;
  struct Row {
    const char* rule;
    Progress progress;
    bool refused;
    int saved;
    Progress restored;
  };
  const auto rows = std::to_array<Row>({
      {"an unread file", Progress::kUnread, false, 0, Progress::kUnread},
      {"a stored file", Progress::kStored, false, 1, Progress::kStored},
      {"a file that --after is removing", Progress::kLeaving, false, 2, Progress::kLeaving},
      {"a withdrawn file", Progress::kAbandoned, false, 3, Progress::kAbandoned},
      {"an unfinished record is read again", Progress::kHeldBack, false, 0, Progress::kUnread},
      {"so is a short replacement", Progress::kWaiting, false, 0, Progress::kUnread},
      {"so is a log with an error", Progress::kRefused, false, 0, Progress::kUnread},
      {"a refused atomic file is set aside", Progress::kRefused, true, 3, Progress::kAbandoned},
      {"also while it awaits another try", Progress::kUnread, true, 3, Progress::kAbandoned},
      {"until it is stored", Progress::kStored, true, 1, Progress::kStored},
  });
  for (const Row& row : rows) {
    TrackedFile file;
    file.progress = row.progress;
    file.refused = row.refused;
    EXPECT_EQ(file.note(), note_with_progress(row.saved)) << row.rule;
    const auto read = TrackedFile::from_note(file.note());
    EXPECT_TRUE(read && read->progress == row.restored) << row.rule;
  }
  EXPECT_FALSE(TrackedFile::from_note(note_with_progress(4)));
}

TEST(TrackedFile, TakesEachOldKeepReasonForAPartialFile) {
  // The file has 9 stored bytes. `end` has those in records, the keep reason and the lack of data.
  const auto read = [](const std::string& end) {
    return TrackedFile::from_note(
        "input 0 = = = = 0 0 9 0 0 0 1 9 0 0 0 0 0 0 0 2 0 = 0 0 0 0 0 0 0 0 " + end);
  };
  EXPECT_FALSE(read("9 0").value().is_partial);
  EXPECT_FALSE(read("9 1").value().has_records);
  for (const char* end : {"4 0", "9 2", "9 7", "9 15", "9 0 1"}) {
    const TrackedFile file = read(end).value();
    EXPECT_TRUE(file.is_partial && TrackedFile::from_note(file.note()).value().is_partial) << end;
  }
  EXPECT_FALSE(read("9 16"));
}

}  // namespace
}  // namespace spool
