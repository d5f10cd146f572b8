/// The doubts that keep a file from --after, and the verdicts of DeliveryJudge.

#include "engine/files/file_validator.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

std::vector<Doubt> all_doubts() {
  std::vector<Doubt> out;
  for (int i = 1; i <= static_cast<int>(Doubt::kLast); ++i)
    out.push_back(static_cast<Doubt>(i));
  return out;
}

/// A judge for one delivery of one file.
struct JudgedDelivery {
  explicit JudgedDelivery(std::optional<std::string> after, bool strict = false)
      : options(options_with(std::move(after))),
        judge(options, strict, {}, {}, memory,
              [](const TrackedFile&, const TextTaker::OptionChanges&) { return "run: it"; }) {
    file.path = "a.csv";
    judge.begin(file);
  }
  static FileOptions options_with(std::optional<std::string> after) {
    FileOptions out;
    out.after = std::move(after);
    out.deliveries = true;
    return out;
  }
  DeliveryJudge::Verdict end(const TextTaker::Yield& yield) {
    DeliveryJudge::Verdict verdict = judge.end(file, yield, true);
    file.doubt = verdict.doubt;
    return verdict;
  }
  Doubt review(Doubt risk) {
    return judge.review(file, [&](const auto&) { return TextTaker::Risk{risk}; }).doubt;
  }

  FileOptions options;
  DeliveryJudge::Memory memory;
  DeliveryJudge judge;
  TrackedFile file;
};

TEST(DeliveryJudge, KeepsAFileForEachDoubt) {
  const std::set movable{Doubt::kSkippedRecord, Doubt::kMistypedFilter, Doubt::kNoData};
  for (const Doubt doubt : all_doubts())
    for (const std::string after : {"", "done"}) {
      JudgedDelivery d(after);
      EXPECT_EQ(d.judge.missing_proof(d.file), "");
      d.file.lacks_data = doubt == Doubt::kNoData;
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
TEST(Doubt, NoneHidesAnotherFromAMove) {
  const auto blocks = [](Doubt d) { return !allows_move(d) && d != Doubt::kHeaderOnly; };
  for (const Doubt a : all_doubts())
    for (const Doubt b : all_doubts())
      for (const Doubt c : all_doubts()) {
        const Doubt all = harder(harder(a, b), c);
        EXPECT_EQ(blocks(all), blocks(a) || blocks(b) || blocks(c));
        EXPECT_GE(row_of(all).rank, std::max({row_of(a).rank, row_of(b).rank, row_of(c).rank}));
      }
}

TEST(DeliveryJudge, ARowClearsAHeader) {
  JudgedDelivery d("");
  d.file.doubt = d.judge.advance(d.file, {.mark = {}, .has_header = true});
  EXPECT_EQ(d.file.doubt, Doubt::kHeaderOnly);
  EXPECT_EQ(d.judge.advance(d.file, {.mark = {}, .has_record = true}), Doubt::kNone);
}

TEST(DeliveryJudge, RefusesADoubtOnlyWithAfterOrStrict) {
  const Diagnostic what{.text = "odd"};
  JudgedDelivery plain(std::nullopt);
  const auto warned = plain.judge.raise(plain.file, Doubt::kEncoding, what, true);
  EXPECT_TRUE(!warned.refusal && warned.doubt == Doubt::kEncoding && warned.messages.size() == 1);
  JudgedDelivery strict(std::nullopt, true);
  EXPECT_TRUE(strict.judge.raise(strict.file, Doubt::kEncoding, what, true).refusal);

  JudgedDelivery d("");
  const auto refused = d.end({.records = 1, .expiry = what});
  ASSERT_TRUE(refused.refusal);
  EXPECT_TRUE(d.judge.refuse(d.file, refused.refusal.value_or(Error())).is_failure);
  // The run that stores it all the same confirms it.
  EXPECT_EQ(d.judge.raise(d.file, Doubt::kExpired, what, false).doubt, Doubt::kNone);
}

TEST(DeliveryJudge, LeavesAFileWithoutResultsUnreadUnlessItIsMoved) {
  for (const std::string after : {"", "done"}) {
    JudgedDelivery d(after);
    d.file.lacks_data = true;
    const auto verdict = d.end({});
    ASSERT_EQ(verdict.refusal.has_value(), after.empty());
    if (verdict.refusal) EXPECT_FALSE(d.judge.refuse(d.file, *verdict.refusal).is_failure);
  }
}

TEST(DeliveryJudge, OnlyAReviewClearsTheDoubtsOfRetention) {
  using Case = std::pair<TextTaker::Yield, Doubt>;
  for (const auto& [yield, doubt] :
       {Case{{.records = 1, .oldest_ms = 5}, Doubt::kExpired},
        Case{{.records = 1, .bytes = 9, .bytes_max = 8}, Doubt::kOversized}}) {
    JudgedDelivery d("");
    EXPECT_EQ(d.end(yield).doubt, doubt);
    EXPECT_EQ(d.review(doubt), doubt);
    EXPECT_EQ(d.review(Doubt::kNone), Doubt::kNone);
    d.file.cast_doubt(Doubt::kSkippedRecord);
    EXPECT_EQ(d.review(Doubt::kNone), Doubt::kSeveral);
  }
}

TEST(DeliveryJudge, DoubtsAGuessedHeader) {
  JudgedDelivery d("");
  d.judge.header_check().note_guess();
  EXPECT_EQ(d.end({.records = 1}).doubt, Doubt::kGuessedForm);
}

TEST(DeliveryJudge, DoubtsWhatLaterDeliveriesPushOut) {
  JudgedDelivery d("");
  TrackedFile later = d.file;
  later.version.size = 1;
  d.file.progress = later.progress = TrackedFile::Progress::kStored;
  const TextTaker::Yield yield{.records = 1, .bytes = 6, .bytes_max = 10};
  EXPECT_EQ(d.end(yield).doubt, Doubt::kNone);
  EXPECT_EQ(d.judge.end(later, yield, true).doubt, Doubt::kNone);
  EXPECT_EQ(d.judge.review_backlog({&d.file, &later}),
            (std::vector{std::pair(&d.file, Doubt::kOversized)}));
}

/// The fixture of the two values that 0.9.0 adds to the note of a file.
TEST(TrackedFile, SavesSeveralDoubtsAndTheLackOfData) {
  const std::string note =
      "input 0 'a = = = 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 ' 0 0 0 0 0 0 0 0 0 15 1";
  const TrackedFile file = TrackedFile::from_note(note, false).value_or(TrackedFile());
  EXPECT_TRUE(file.lacks_data);
  EXPECT_EQ(file.doubt, Doubt::kSeveral);
  EXPECT_EQ(file.note(), note);
}

}  // namespace
}  // namespace spool
