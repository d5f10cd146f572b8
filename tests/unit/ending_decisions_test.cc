/// The decisions at the end of a file's text, as tables.

#include <gtest/gtest.h>

#include "files/text_ending.h"

namespace spool {
namespace {

TEST(TextEnding, ChecksTheWriterOnlyIfThatMatters) {
  const struct {
    const char* name;
    TextEnding end;
    bool checks;
  } rows[] = {
      {"no --settle", {.has_tail = true}, false},
      {"--settle", {.settles = true}, true},
      {"following, no tail", {.follow = true, .settles = true}, false},
      {"following, tail", {.follow = true, .settles = true, .has_tail = true}, true},
      {"resumed", {.settles = true, .resumed = true, .has_tail = true}, false},
      {"whole", {.whole = true, .resumed = true}, true},
      {"immutable", {.settles = true, .whole = true, .immutable = true}, false},
  };
  for (const auto& row : rows)
    EXPECT_EQ(needs_finish_check(row.end), row.checks) << row.name;
}

TEST(TextEnding, DecidesTheState) {
  using enum TextState;
  const struct {
    const char* name;
    TextEnding end;
    bool finished;
    TextState state;
  } rows[] = {
      {"log", {.has_tail = true}, false, kCheckRotation},
      {"deleted log", {.has_tail = true, .deleted = true}, false, kCheckRotation},
      {"resumed", {.resumed = true}, false, kOpen},
      {"immutable", {.immutable = true, .has_tail = true, .deleted = true}, false, kComplete},
      {"whole, growing", {.whole = true}, false, kOpen},
      {"whole, deleted", {.whole = true, .has_tail = true, .deleted = true}, true, kComplete},
      {"unsettled", {.settles = true}, false, kCheckRotation},
      {"unsettled, deleted", {.settles = true, .deleted = true}, false, kOpen},
      {"settled", {.settles = true, .has_tail = true}, true, kClosed},
      {"settled, deleted", {.settles = true, .deleted = true}, true, kClosed},
      {"broken upload", {.settles = true, .has_tail = true, .deleted = true}, true, kAbandoned},
  };
  for (const auto& row : rows)
    EXPECT_EQ(decide_text_state(row.end, row.finished), row.state) << row.name;
}

TEST(TextEnding, PlansTheTail) {
  using enum TextState;
  using enum TailPlan::Action;
  const struct {
    const char* name;
    TextEnding end;
    TextState state;
    TextTail tail;
    TailPlan plan;
  } rows[] = {
      {"complete", {}, kComplete, {.bytes = 9}, {kLoad, 9}},
      {"resumed", {.resumed = true}, kOpen, {.bytes = 9, .line_bytes = 4}, {kLoad, 9}},
      {"closed", {}, kClosed, {.bytes = 9, .line_bytes = 4}, {kSaveAndLoad, 9}},
      {"closed, empty", {}, kClosed, {}, {kLoad, 0}},
      {"closed, discarding", {}, kClosed, {.discarding = true}, {kSaveAndLoad, 0}},
      {"idle lines", {}, kOpen, {.bytes = 9, .line_bytes = 4, .idle = true}, {kSaveAndLoad, 4}},
      {"recent lines", {}, kOpen, {.bytes = 9, .line_bytes = 4}, {kLeave, 0}},
      {"idle within a line", {}, kOpen, {.bytes = 9, .idle = true}, {kLeave, 0}},
  };
  for (const auto& row : rows) {
    const TailPlan plan = plan_tail(row.end, row.state, row.tail);
    EXPECT_EQ(plan.action, row.plan.action) << row.name;
    EXPECT_EQ(plan.bytes, row.plan.bytes) << row.name;
  }
}

}  // namespace
}  // namespace spool
