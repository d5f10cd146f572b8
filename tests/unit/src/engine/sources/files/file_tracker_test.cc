/// When a scan warns that an atomic file was overwritten after its load was rolled back.

#include "engine/sources/files/file_tracker.h"

#include <array>
#include <string>

#include <gtest/gtest.h>

#include "support/temp_dir.h"

namespace spool {
namespace {

TEST(FileTracker, WarnsIfOtherLinesOverwriteARefusedFile) {
  struct Row {
    const char* rule;
    bool whole;
    const char* stored;
    const char* new_text;
    bool has_hashes;
    bool warns;
  };
  const char* const other_lines = "id\nseven\neight\nnine\n";
  const auto rows = std::to_array<Row>({
      {"other lines replace the old ones", false, "", other_lines, true, true},
      {"a correction keeps a line", false, "", "id\none\neight\nnine\n", true, false},
      {"with -w the file is one record, so its lines say nothing", true, "", other_lines, false,
       false},
      {"a file with stored text is known by that text", false, "id\n", other_lines, false, false},
  });
  for (const Row& row : rows) {
    SCOPED_TRACE(row.rule);
    const test::TempDir folder;
    const std::string path = folder / "upload.csv";
    test::spew(path, "id\none\ntwo\nsix\n");
    std::string messages;
    const Reporter reporter = Reporter::to([&](const Diagnostic& d) { messages += d.text; });
    RecordCounters counters(reporter);
    FileTracker::Options options;
    options.finder.arguments = {path};
    options.finder.reporter = reporter;
    options.whole = row.whole;
    options.counters = &counters;
    options.awaits_finish = options.atomic_files = true;
    FileTracker tracker(options, {}, std::nullopt);
    ASSERT_TRUE(tracker.scan());

    TrackedFile& file = tracker.files().at(0);
    file.stored = file.head = file.tail = TextChecksum::of(row.stored);
    file.refuse_atomic_file();
    tracker.remember_refused_lines(file);
    EXPECT_EQ(file.line_hashes.bits != 0, row.has_hashes);

    test::spew(path, row.new_text);
    ASSERT_TRUE(tracker.scan());
    EXPECT_EQ(messages.empty(), !row.warns) << messages;
    EXPECT_EQ(messages.ends_with("was overwritten before any of it was loaded"), row.warns);
  }
}

}  // namespace
}  // namespace spool
