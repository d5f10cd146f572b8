/// Which jobs of a partition their keys allow to run, and where --max-failures stops them.

#include "engine/stages/command/partition_jobs.h"

#include <array>
#include <sstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Adds a job for each word of `keys`, numbered from 1, with a record for each of its letters. The
/// letter is the record's key, and `-` is a record without one. Then plays the words of `events`,
/// with --max-failures 3:
///
///   okN       job N succeeds
///   failN     it is to be dead-lettered
///   skipN     likewise, but for a reason that does not count towards --max-failures
///   halfN     only its first record is to be dead-lettered, and the rest has yet to run
///   commit    the first job leaves the queue
///   addKEYS   another job is added
class PlayedJobs {
 public:
  PlayedJobs(const std::string& keys, const std::string& events) {
    std::istringstream jobs(keys);
    for (std::string word; jobs >> word;)
      add(word);
    std::istringstream words(events);
    for (std::string word; words >> word;)
      play(word);
  }

  [[nodiscard]] std::string unblocked() const {
    std::string out;
    for (const auto& [serial, job] : queue_.unblocked)
      out += std::to_string(serial);
    return out;
  }
  [[nodiscard]] std::int64_t streak_end() const { return queue_.streak_end; }

 private:
  void add(std::string_view keys) {
    QueuedJob& job = queue_.add(options_, {"t", PartitionId(0)}, ++serial_);
    const std::vector<HeaderView> no_headers;
    for (const char& letter : keys) {
      RecordView stored{Offset(offset_++), TimestampMs(0), std::nullopt, "value", &no_headers};
      if (letter != '-') stored.key = std::string_view(&letter, 1);
      job.add({0, job.at, stored, *stored.value}, false);
      if (stored.key) queue_.add_key(*stored.key);
    }
  }

  void play(const std::string& word) {
    if (word == "commit") return queue_.drop_front();
    if (word.starts_with("add")) return add(word.substr(3));
    QueuedJob& job = *std::ranges::find(queue_.jobs, word.back() - '0', &QueuedJob::serial);
    if (word.starts_with("half")) job.limit(1);
    if (!word.starts_with("ok")) {
      job.failure = Failure{.text = "failed", .counts = !word.starts_with("skip")};
      queue_.on_dead_letter(job, 3);
    }
    if (job.is_last()) queue_.finish(job);
  }

  JobOptions options_;
  PartitionJobs queue_;
  std::int64_t serial_ = 0;
  std::int64_t offset_ = 0;
};

TEST(PartitionJobs, KeepTheOrderOfEachKey) {
  struct Row {
    const char* rule;
    const char* keys;
    const char* events;
    const char* unblocked;
  };
  const auto rows = std::to_array<Row>({
      {"different keys run in parallel", "a b c", "", "123"},
      {"so do records without keys", "- - -", "", "123"},
      {"a job waits for an earlier one with its key", "a b a", "", "12"},
      {"which frees it before it is committed", "a b a", "ok1", "23"},
      {"also by being dead-lettered", "a b a", "fail1", "23"},
      {"the jobs of a key run one at a time", "a a a", "ok1", "2"},
      {"a slow job holds up only its own key", "a b b", "ok2", "13"},
      {"a batch does not wait for itself", "aa", "", "1"},
      {"a batch waits for all of its keys", "a b ab", "ok1", "2"},
      {"and runs once they are free", "a b ab", "ok1 ok2", "3"},
      {"one job may free several keys of another", "ab ab", "ok1", "2"},
      {"a waiting batch holds its other keys", "a ab b", "", "1"},
      {"a finished job holds up no new one", "a", "ok1 adda", "2"},
      {"a new job waits for the last one with its key", "a a", "ok1 adda", "2"},
      {"a job that is dropped unfinished frees its keys", "a a", "commit", "2"},
      {"a commit does not free a key twice", "a b ab", "ok1 commit", "2"},
  });
  for (const Row& row : rows)
    EXPECT_EQ(PlayedJobs(row.keys, row.events).unblocked(), row.unblocked) << row.rule;
}

TEST(PartitionJobs, FindWhereMaxFailuresStops) {
  constexpr std::int64_t kNowhere = INT64_MAX;
  struct Row {
    const char* rule;
    const char* events;
    std::int64_t stops_at;
  };
  const auto rows = std::to_array<Row>({
      {"two failures are too few", "fail1 fail2", kNowhere},
      {"the third in a row stops", "fail2 fail3 fail4", 4},
      {"the row is in input order", "fail3 fail1 fail2", 3},
      {"scattered jobs that fail first are no row", "fail1 fail3 fail5", kNowhere},
      {"a success ends a row", "fail1 fail2 ok3 fail4", kNowhere},
      {"a failure can join two rows", "fail1 fail2 fail4 fail5 fail3", 3},
      {"an earlier row takes precedence", "fail5 fail6 fail7 fail1 fail2 fail3", 3},
      {"a later row does not", "fail1 fail2 fail3 fail5 fail6 fail7", 3},
      {"a failure that does not count adds nothing", "fail1 skip2 fail3", kNowhere},
      {"but does not end the row", "fail1 skip2 fail3 fail4", 4},
      {"a batch with records left to run has not failed", "fail1 fail2 half3", kNowhere},
      {"the stop ends when its job leaves", "fail1 fail2 fail3 commit commit commit", kNowhere},
      {"and no sooner", "fail1 fail2 fail3 commit commit", 3},
  });
  for (const Row& row : rows)
    EXPECT_EQ(PlayedJobs("- - -- - - - -", row.events).streak_end(), row.stops_at) << row.rule;
}

}  // namespace
}  // namespace spool
