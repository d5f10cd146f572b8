#pragma once
/// The records that --exec has taken from one partition, and which of them to run next.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backend/consumer.h"
#include "consume/group_options.h"

namespace spool {

/// A copy of a record as the log has it, whatever form the command is given.
struct OriginalRecord {
  TimestampMs timestamp;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
};

/// The command runs on the current range, which is the whole job at first. With --dead-letter, a
/// range that fails is bisected. Ranges complete in offset order, so each can be committed.
class ExecJob {
 public:
  ExecJob(const GroupOptions& options, TopicPartition partition)
      : at(std::move(partition)), options_(options) {}

  const TopicPartition at;
  [[nodiscard]] std::string name() const;

  /// Returns the buffer to append the record's formatted text to. Only before the first run.
  [[nodiscard]] std::string& add(const RecordView& record);
  [[nodiscard]] bool full() const;
  /// The number of records that are not completed.
  [[nodiscard]] std::int64_t remaining() const {
    return static_cast<std::int64_t>(entries_.size() - begin_);
  }

  // The current range.
  [[nodiscard]] std::string_view input() const;
  [[nodiscard]] Offset first() const { return entries_[begin_].offset; }
  [[nodiscard]] Offset next() const { return entries_[end() - 1].offset + 1; }
  [[nodiscard]] std::int64_t failures() const { return failures_; }
  /// Its first record. Requires --dead-letter.
  [[nodiscard]] const OriginalRecord& original() const { return originals_[begin_]; }

  enum class Action : std::uint8_t { kRetry, kRunFirstHalf, kDeadLetter, kStop };
  /// Counts a failed run of the current range, and decides what follows.
  [[nodiscard]] Action on_failure(int status);
  /// After Action::kRetry.
  [[nodiscard]] std::int64_t retry_delay_ms() const;
  /// Completes the current range.
  void advance();

 private:
  struct Entry {
    Offset offset;
    std::size_t input_begin = 0;
  };
  [[nodiscard]] std::size_t end() const {
    return splits_.empty() ? entries_.size() : splits_.back();
  }

  const GroupOptions& options_;
  std::string input_;
  std::vector<Entry> entries_;
  std::vector<OriginalRecord> originals_;
  std::size_t original_bytes_ = 0;
  std::size_t begin_ = 0;
  std::vector<std::size_t> splits_;  ///< the ends of pending ranges, nearest last
  std::int64_t failures_ = 0;
};

/// Whether this is the shell's status for a command that is not executable or not found.
[[nodiscard]] constexpr bool command_cannot_run(int status) {
  return status == 126 || status == 127;
}

}  // namespace spool
