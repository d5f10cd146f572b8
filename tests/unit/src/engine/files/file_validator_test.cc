/// The doubts that keep a file from --after, and the verdicts of FileValidator.

#include "engine/files/file_validator.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

std::vector<KeepReason> all_doubts() {
  std::vector<KeepReason> out;
  for (int i = 1; i <= static_cast<int>(KeepReason::kLast); ++i)
    out.push_back(static_cast<KeepReason>(i));
  return out;
}

/// A judge for one delivery of one file.
struct JudgedDelivery {
  explicit JudgedDelivery(std::optional<std::string> after, bool strict = false)
      : options(options_with(std::move(after))),
        judge(options, strict, {}, {}, memory,
              [](const TrackedFile&, const TextSink::OptionChanges&) { return "run: it"; }) {
    file.path = "a.csv";
    judge.begin(file);
  }
  static FileOptions options_with(std::optional<std::string> after) {
    FileOptions out;
    out.after = std::move(after);
    out.deliveries = true;
    return out;
  }
  FileValidator::Verdict end(const TextSink::LoadStats& yield) {
    FileValidator::Verdict verdict = judge.end(file, yield, true);
    file.doubt = verdict.doubt;
    return verdict;
  }
  KeepReason review(KeepReason risk) {
    return judge.review(file, [&](const auto&) { return TextSink::Risk{risk}; }).doubt;
  }

  FileOptions options;
  FileValidator::RestartState memory;
  FileValidator judge;
  TrackedFile file;
};

TEST(FileValidator, KeepsAFileForEachDoubt) {
  const std::set movable{KeepReason::kSkippedRecord, KeepReason::kMistypedFilter,
                         KeepReason::kNoData};
  for (const KeepReason doubt : all_doubts())
    for (const std::string after : {"", "done"}) {
      JudgedDelivery d(after);
      EXPECT_EQ(d.judge.missing_proof(d.file), "");
      d.file.lacks_data = doubt == KeepReason::kNoData;
      if (!d.file.lacks_data) d.file.doubt = d.judge.advance(d.file, {.mark = {}, .doubt = doubt});
      ASSERT_FALSE(d.end({.records = 1}).refusal);
      EXPECT_EQ(d.file.hardest_doubt(), doubt);
      const bool leaves = !after.empty() && movable.contains(doubt);
      EXPECT_EQ(d.judge.missing_proof(d.file), leaves ? "" : row_of(doubt).reason);
      if (leaves) continue;
      EXPECT_EQ(d.judge.explain_stay(d.file, {}).hints.back().ends_with("run: it"),
                movable.contains(doubt));
    }
}

/// Invariant: whatever their order, doubts allow a move only if each of them does. A file that has
/// only a header and bad records counts as one with bad records.
TEST(KeepReason, NoneHidesAnotherFromAMove) {
  const auto blocks = [](KeepReason d) { return !allows_move(d) && d != KeepReason::kHeaderOnly; };
  for (const KeepReason a : all_doubts())
    for (const KeepReason b : all_doubts())
      for (const KeepReason c : all_doubts()) {
        const KeepReason all = harder(harder(a, b), c);
        EXPECT_EQ(blocks(all), blocks(a) || blocks(b) || blocks(c));
        EXPECT_GE(row_of(all).rank, std::max({row_of(a).rank, row_of(b).rank, row_of(c).rank}));
      }
}

TEST(FileValidator, ARowClearsAHeader) {
  JudgedDelivery d("");
  d.file.doubt = d.judge.advance(d.file, {.mark = {}, .has_header = true});
  EXPECT_EQ(d.file.doubt, KeepReason::kHeaderOnly);
  EXPECT_EQ(d.judge.advance(d.file, {.mark = {}, .has_record = true}), KeepReason::kNone);
}

TEST(FileValidator, RefusesADoubtOnlyWithAfterOrStrict) {
  const Diagnostic what{.text = "odd"};
  JudgedDelivery plain(std::nullopt);
  const auto warned = plain.judge.raise(plain.file, KeepReason::kEncoding, what, true);
  EXPECT_TRUE(!warned.refusal && warned.doubt == KeepReason::kEncoding &&
              warned.messages.size() == 1);
  JudgedDelivery strict(std::nullopt, true);
  EXPECT_TRUE(strict.judge.raise(strict.file, KeepReason::kEncoding, what, true).refusal);

  JudgedDelivery d("");
  const auto refused = d.end({.records = 1, .expiry = what});
  ASSERT_TRUE(refused.refusal);
  EXPECT_TRUE(d.judge.refuse(d.file, refused.refusal.value_or(Error())).is_failure);
  // The run that stores it all the same confirms it.
  EXPECT_EQ(d.judge.raise(d.file, KeepReason::kExpired, what, false).doubt, KeepReason::kNone);
}

TEST(FileValidator, LeavesAFileWithoutResultsUnreadUnlessItIsMoved) {
  for (const std::string after : {"", "done"}) {
    JudgedDelivery d(after);
    d.file.lacks_data = true;
    const auto verdict = d.end({});
    ASSERT_EQ(verdict.refusal.has_value(), after.empty());
    if (verdict.refusal) EXPECT_FALSE(d.judge.refuse(d.file, *verdict.refusal).is_failure);
  }
}

TEST(FileValidator, OnlyAReviewClearsTheDoubtsOfRetention) {
  using Case = std::pair<TextSink::LoadStats, KeepReason>;
  for (const auto& [yield, doubt] :
       {Case{{.records = 1, .oldest_ms = 5}, KeepReason::kExpired},
        Case{{.records = 1, .bytes = 9, .bytes_max = 8}, KeepReason::kOversized}}) {
    JudgedDelivery d("");
    EXPECT_EQ(d.end(yield).doubt, doubt);
    EXPECT_EQ(d.review(doubt), doubt);
    EXPECT_EQ(d.review(KeepReason::kNone), KeepReason::kNone);
    d.file.cast_doubt(KeepReason::kSkippedRecord);
    EXPECT_EQ(d.review(KeepReason::kNone), KeepReason::kSeveral);
  }
}

TEST(FileValidator, DoubtsAGuessedHeader) {
  JudgedDelivery d("");
  d.judge.header_check().note_guess();
  EXPECT_EQ(d.end({.records = 1}).doubt, KeepReason::kGuessedForm);
}

TEST(FileValidator, DoubtsWhatLaterDeliveriesPushOut) {
  JudgedDelivery d("");
  TrackedFile later = d.file;
  later.version.size = 1;
  d.file.progress = later.progress = TrackedFile::Progress::kStored;
  const TextSink::LoadStats yield{.records = 1, .bytes = 6, .bytes_max = 10};
  EXPECT_EQ(d.end(yield).doubt, KeepReason::kNone);
  EXPECT_EQ(d.judge.end(later, yield, true).doubt, KeepReason::kNone);
  EXPECT_EQ(d.judge.review_backlog({&d.file, &later}),
            (std::vector{std::pair(&d.file, KeepReason::kOversized)}));
}

/// The fixture of the two values that 0.9.0 adds to the note of a file.
TEST(TrackedFile, SavesSeveralDoubtsAndTheLackOfData) {
  const std::string note =
      "input 0 'a = = = 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 ' 0 0 0 0 0 0 0 0 0 15 1";
  const TrackedFile file = TrackedFile::from_note(note, false).value_or(TrackedFile());
  EXPECT_TRUE(file.lacks_data);
  EXPECT_EQ(file.doubt, KeepReason::kSeveral);
  EXPECT_EQ(file.note(), note);
}

}  // namespace
}  // namespace spool
