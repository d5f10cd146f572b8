/// The decisions at the end of a file's text and at the end of consume, as tables.

#include <cerrno>
#include <csignal>

#include <gtest/gtest.h>

#include "engine/consume_loop/consume_ending.h"
#include "engine/sources/files/text_ending.h"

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

JobOptions ending_test_group(CommitRule rule) {
  JobOptions group;
  group.name = "g";
  group.commit = rule;
  return group;
}

Result<void> ending_test_failure(Errc code, int sys_errno = 0, Cause cause = {}) {
  Error error;
  error.code = code;
  error.sys_errno = sys_errno;
  error.cause = cause;
  return fail(error);
}

TEST(ConsumeEnding, PlansTheFinalCommit) {
  using enum CommitRule;
  using enum Extent;
  const auto failed = ending_test_failure(Errc::kCorrupt);
  const auto cancelled = ending_test_failure(Errc::kCancelled);
  const struct {
    const char* name;
    ConsumeEnding end;
    CommitRule rule;
    FinalCommit plan;
  } rows[] = {
      {"success", {}, kWritten, {kPrinted, true, false}},
      {"--commit end", {}, kEnd, {kPrinted, false, false}},
      {"no commits", {}, kNever, {kPrinted, false, false}},
      {"--exec", {.signal = SIGINT}, kReported, {kTaken, false, true}},
      {"closed stdout", {.written = false, .reader_gone = true}, kEnd, {kTaken, true, true}},
      {"write error", {.written = false}, kEnd, {kGivenUp, false, false}},
      {"cancelled", {.done = cancelled, .signal = SIGINT}, kEnd, {kTaken, true, true}},
      {"failure, signal", {.done = failed, .signal = SIGINT}, kEnd, {kGivenUp, false, false}},
      {"failure", {.done = failed}, kWritten, {kGivenUp, true, false}},
  };
  for (const auto& row : rows) {
    const FinalCommit plan = plan_final_commit(row.end, ending_test_group(row.rule));
    EXPECT_EQ(plan.extent, row.plan.extent) << row.name;
    EXPECT_EQ(plan.drains_pipe, row.plan.drains_pipe) << row.name;
    EXPECT_EQ(plan.interrupted, row.plan.interrupted) << row.name;
  }
}

TEST(ConsumeEnding, DecidesTheExit) {
  using enum ConsumeExit;
  const auto failed = ending_test_failure(Errc::kTimeout);
  const auto cancelled = ending_test_failure(Errc::kCancelled);
  const auto epipe = ending_test_failure(Errc::kIo, EPIPE);
  const auto disconnected = ending_test_failure(Errc::kIo, EPIPE, Cause::kDisconnected);
  const JobOptions none{};
  const JobOptions group = ending_test_group(CommitRule::kWritten);
  JobOptions exec = ending_test_group(CommitRule::kReported);
  JobOptions acks = exec;
  exec.kind = ProgramOptions::Kind::kEach;
  acks.ack_fd = 3;
  const struct {
    const char* name;
    ConsumeEnding end;
    const JobOptions* group;
    ConsumeExit how;
  } rows[] = {
      {"success", {}, &group, kNormal},
      {"failure, signal", {.done = failed, .signal = SIGINT}, &group, kFailed},
      {"commit failure", {.reader_gone = true, .committed = failed}, &group, kFailed},
      {"cancelled, no signal", {.done = cancelled}, &group, kFailed},
      {"cancelled look-up", {.done = cancelled, .signal = SIGINT}, &group, kSignal},
      {"a look-up under --exec", {.done = cancelled, .signal = SIGINT}, &exec, kSignal},
      {"cancelled --exec",
       {.done = fail(Error{Errc::kCancelled, 0, "stopped", Cause::kProgramFailed}),
        .signal = SIGINT},
       &exec,
       kCancelled},
      {"cancelled --ack-fd", {.done = cancelled, .signal = SIGINT}, &acks, kCancelled},
      {"cancelled commit", {.signal = SIGINT, .committed = cancelled}, &group, kCancelled},
      {"EPIPE", {.done = epipe}, &group, kBrokenPipe},
      {"EPIPE, uncommitted", {.done = epipe, .committed = failed}, &group, kFailed},
      {"EPIPE of a broker", {.done = disconnected}, &group, kFailed},
      {"closed", {.written = false, .reader_gone = true}, &none, kBrokenPipe},
      {"closed, signal", {.reader_gone = true, .signal = SIGINT}, &none, kSignal},
      {"closed, signal, group", {.reader_gone = true, .signal = SIGINT}, &group, kBrokenPipe},
      {"signal", {.written = false, .signal = SIGINT}, &group, kSignal},
      {"write error", {.written = false, .unread = 1}, &group, kWriteFailed},
      {"stalled", {.unread = 1, .left_group = failed}, &group, kStalled},
      {"cannot leave", {.left_group = failed}, &group, kLeaveFailed},
  };
  for (const auto& row : rows)
    EXPECT_EQ(decide_exit(row.end, *row.group), row.how) << row.name;
}

TEST(ConsumeEnding, ReportsTheFirstError) {
  const ConsumeEnding end{.done = ending_test_failure(Errc::kNoSpace),
                          .committed = ending_test_failure(Errc::kTimeout)};
  JobOptions group;
  EXPECT_EQ(ending_error(end, group).code, Errc::kNoSpace);
  EXPECT_TRUE(ending_error(end, group).hints.empty());
  group.to = "results";
  EXPECT_EQ(ending_error(end, group).hints.size(), 1U);
}

}  // namespace
}  // namespace spool
