#pragma once
/// The records that --exec has taken from one partition for one command, and which of them to run
/// next.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/consume/group_options.h"
#include "engine/programs/outcome.h"
#include "engine/programs/record_copy.h"
#include "engine/programs/result_builder.h"

namespace spool {

/// The command runs on the current range, which is the whole job at first. With --dead-letter, a
/// range that fails is bisected. Ranges complete in offset order, so each can be committed.
class ExecJob {
  struct Entry {
    Offset offset;
    TimestampMs timestamp;
    std::size_t input_begin = 0;
    std::optional<std::string> key;
  };

 public:
  ExecJob(const GroupOptions& options, TopicPartition partition)
      : at(std::move(partition)), options_(options) {}

  const TopicPartition at;
  [[nodiscard]] std::string name() const;

  /// Only before the first run. `traces_key`: as ResultBuilder::needs_keys().
  void add(const InputRecord& record, bool traces_key);
  /// As add(), for at most lines_wanted() records. Not with --dead-letter or --keep-metadata.
  void add_lines(const InputLines& lines, char delimiter);
  /// 0 if it might become full in the middle of a block.
  [[nodiscard]] std::int64_t lines_wanted() const;
  /// It takes no further record.
  void close() { closed_ = true; }
  [[nodiscard]] bool fills_memory() const;
  [[nodiscard]] bool full() const;
  [[nodiscard]] std::size_t bytes() const {
    return input_.size() + copied_bytes_ + entries_.size() * sizeof(Entry) + traced_.bytes();
  }
  /// The number of records that are not completed.
  [[nodiscard]] std::int64_t remaining() const {
    return static_cast<std::int64_t>(entries_.size() - begin_);
  }
  /// The hashes of its keys, after decoding.
  [[nodiscard]] const std::vector<std::size_t>& keys();

  // The current range.
  [[nodiscard]] std::string_view input() const;
  [[nodiscard]] std::int64_t count() const { return static_cast<std::int64_t>(end() - begin_); }
  [[nodiscard]] bool is_last() const { return end() == entries_.size(); }
  [[nodiscard]] Offset first() const { return entries_[begin_].offset; }
  [[nodiscard]] Offset next() const { return entries_[end() - 1].offset + 1; }
  [[nodiscard]] Attempts& attempts() { return attempts_; }
  [[nodiscard]] JobVariables variables() const;
  [[nodiscard]] ResultOrigin origin(int id) const;
  /// Its first record. Requires --dead-letter or --keep-metadata.
  [[nodiscard]] const RecordCopy& original() const { return originals_[begin_]; }

  /// Shortens the range to at most so many records.
  void limit(std::int64_t records);
  /// How many of its records end within its first `bytes`, and whether one ends exactly there.
  [[nodiscard]] std::pair<std::int64_t, bool> records_within(std::size_t bytes) const;

  enum class Action : std::uint8_t { kRetry, kRunFirstHalf, kDeadLetter, kStop };
  /// Counts a failed run of the current range, and decides what follows.
  [[nodiscard]] Action on_failure(Outcome outcome);
  /// Completes the current range.
  void advance();

  /// The memory of a completed job. If it were freed, the next job would fault it in again.
  struct Buffers {
    std::string input;
    std::vector<Entry> entries;
  };
  /// The last call. Returns nothing that was much too large for this job.
  [[nodiscard]] Buffers release_buffers();
  /// Before the first record.
  void reuse(Buffers buffers);

 private:
  [[nodiscard]] std::size_t end() const {
    return splits_.empty() ? entries_.size() : splits_.back();
  }

  const GroupOptions& options_;
  std::string input_;
  std::vector<Entry> entries_;
  std::vector<RecordCopy> originals_;
  std::vector<std::size_t> keys_;  ///< sorted
  std::size_t hashed_ = 0;         ///< entries
  std::size_t copied_bytes_ = 0;
  std::size_t begin_ = 0;
  std::vector<std::size_t> splits_;  ///< the ends of pending ranges, nearest last
  Attempts attempts_;
  InputKeys traced_;
  std::optional<PartitionId> partition_;  ///< of its first record
  bool has_keys_ = false;
  bool closed_ = false;
};

}  // namespace spool
