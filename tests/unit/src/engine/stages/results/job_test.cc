/// How a failed batch is retried and halved until its bad records are alone.

#include "engine/stages/results/job.h"

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Runs a job that has one record for each letter, and returns the input of each run. A run fails
/// if its input has one of these letters:
///
///   X   a bad record
///   R   a record that the command rejects, as for --reject-on
///   W   a record that has to wait once, as for --retry-on
///   F   a record that fails once
///   B   a record at which the command is not found
std::string runs_of_batch(std::string_view letters, const JobOptions& options) {
  ExecJob job(options, {"t", PartitionId(0)});
  const std::vector<HeaderView> no_headers;
  for (std::size_t i = 0; i < letters.size(); ++i) {
    const RecordView stored{Offset(static_cast<std::int64_t>(i)), TimestampMs(0), std::nullopt,
                            letters.substr(i, 1), &no_headers};
    job.add({0, job.at, stored, *stored.value}, false);
  }
  std::string runs;
  for (bool is_first_run = true; job.remaining() > 0; is_first_run = false) {
    const auto has = [&](char letter) {
      return job.input().find(letter) != std::string_view::npos;
    };
    runs.append(is_first_run ? "" : " ").append(job.input());
    Outcome outcome = Outcome::kDone;
    if (has('X') || (has('F') && is_first_run)) outcome = Outcome::kBadRecord;
    if (has('R')) outcome = Outcome::kRejected;
    if (has('W') && is_first_run) outcome = Outcome::kTryLater;
    if (has('B')) outcome = Outcome::kBrokenWorker;
    if (outcome == Outcome::kDone) {
      job.advance();
      continue;
    }
    const ExecJob::Action action = job.on_failure(outcome);
    if (action == ExecJob::Action::kStop) return runs + ":stop";
    if (action != ExecJob::Action::kDeadLetter) continue;
    runs += ":dead";
    job.advance();
  }
  return runs;
}

TEST(ExecJob, FollowsItsTableAfterAFailure) {
  struct Row {
    const char* rule;
    std::int64_t retries;
    bool dead_letter;
    const char* batch;
    const char* runs;
  };
  const auto rows = std::to_array<Row>({
      {"a good batch runs once", 1, true, "abcd", "abcd"},
      {"without --dead-letter a batch is not halved", 0, false, "abXd", "abXd:stop"},
      {"but it is retried", 1, false, "abXd", "abXd abXd:stop"},
      {"a single bad record is dead-lettered", 0, true, "X", "X:dead"},
      {"a batch is halved until that is alone", 0, true, "abXd", "abXd ab Xd X:dead d"},
      {"the other halves follow in order", 0, true, "Xbcd", "Xbcd Xb X:dead b cd"},
      {"the first half is the smaller one", 0, true, "abX", "abX a bX b X:dead"},
      {"each bad record is found", 0, true, "XbcX", "XbcX Xb X:dead b cX c X:dead"},
      {"only the whole batch and a single record are retried", 1, true, "abXd",
       "abXd abXd ab Xd X X:dead d"},
      {"each record has all its attempts", 1, true, "XX", "XX XX X X:dead X X:dead"},
      {"a retry that succeeds saves the halving", 1, true, "abFd", "abFd abFd"},
      {"halves may all succeed", 0, true, "abFd", "abFd ab Fd"},
      {"a rejection is never retried", 3, true, "aR", "aR a R:dead"},
      {"waiting repeats the whole batch", 0, true, "aW", "aW aW"},
      {"a broken command stops at once", 3, true, "aB", "aB:stop"},
  });
  for (const Row& row : rows) {
    JobOptions options;
    options.retries = row.retries;
    options.bad_records.dead_letter = row.dead_letter;
    if (row.dead_letter) options.dead_letter = "t.dlq";
    EXPECT_EQ(runs_of_batch(row.batch, options), row.runs) << row.rule;
  }
}

}  // namespace
}  // namespace spool
