#pragma once
/// A job is the record, or the batch of records from one partition, for which --exec or --pipe
/// --batch runs the user's command. ExecJob holds those records, and decides which of them run next
/// after a failure. It does no I/O: ExecRunner fills it and runs the commands.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/child_processes/outcome.h"
#include "engine/options/job_options.h"
#include "engine/stages/core/record_copy.h"
#include "engine/stages/results/result_builder.h"
#include "engine/stages/results/result_partition.h"

namespace spool {

/// Call add() until the job is full() or must start. Then run the command on the current range of
/// records, and call advance() when the range is complete or on_failure() when it has failed.
///
/// The current range is at first the whole job. With --dead-letter, a range that fails is halved
/// until a bad record is alone: a job of four whose third record is bad runs as 1-4, 1-2, 3-4, 3
/// and 4. Ranges complete in offset order, so each can be committed. The class is not thread-safe.
class ExecJob {
  /// Describes one record.
  struct Entry {
    Offset offset;
    TimestampMs timestamp;
    std::size_t input_begin = 0;     ///< The record's text begins there in `input_`.
    std::optional<std::string> key;  ///< This is the key after decoding.
  };

 public:
  /// Makes an empty job. `options` must outlive it.
  ExecJob(const JobOptions& options, TopicPartition partition)
      : at(std::move(partition)), options_(options) {}

  const TopicPartition at;
  /// Returns the partition's name for messages, as in "orders-0".
  [[nodiscard]] std::string name() const;

  /// Appends a record, which is allowed only before the first run. With `traces_key`, the job
  /// remembers the record's key and partition, so that a result with the same key can stay in that
  /// partition.
  void add(const InputRecord& record, bool traces_key);
  /// Appends a block of at most lines_wanted() records. It must not be used with --dead-letter or
  /// without --batch, which need originals: copies of the records as they were read.
  void add_lines(const InputLines& lines, char delimiter);
  /// Returns how many more records fit into --batch, or 0 if a block might exceed the memory limit.
  [[nodiscard]] std::int64_t lines_wanted() const;
  /// Makes the job full(), whatever its size.
  void close() { closed_ = true; }
  /// Returns whether the job has 4 MiB of text, or 8 MiB of copied keys and originals.
  [[nodiscard]] bool fills_memory() const;
  /// Returns whether the job takes no more records: it is closed, has --batch records, or
  /// fills_memory().
  [[nodiscard]] bool full() const;
  /// Estimates the job's memory.
  [[nodiscard]] std::size_t bytes() const {
    return input_.size() + copied_bytes_ + entries_.size() * sizeof(Entry) + traced_.bytes();
  }
  /// Returns the number of records in the current range and after it.
  [[nodiscard]] std::int64_t remaining() const {
    return static_cast<std::int64_t>(entries_.size() - begin_);
  }
  /// Returns the distinct hashes of the decoded keys of the whole job. Jobs that share a key must
  /// run in order.
  [[nodiscard]] const std::vector<std::size_t>& keys();

  // These describe the current range, which must not be empty. input() is the text that the command
  // reads. is_last() says that no range follows. first() is the offset of the first record, next()
  // is the offset after the last one, and attempts() counts the range's failed runs.
  [[nodiscard]] std::string_view input() const;
  [[nodiscard]] std::int64_t count() const { return static_cast<std::int64_t>(end() - begin_); }
  [[nodiscard]] bool is_last() const { return end() == entries_.size(); }
  [[nodiscard]] Offset first() const { return entries_[begin_].offset; }
  [[nodiscard]] Offset next() const { return entries_[end() - 1].offset + 1; }
  [[nodiscard]] Attempts& attempts() { return attempts_; }
  /// Returns the command's environment, which has a key only if the range is a single record.
  [[nodiscard]] JobVariables variables() const;
  /// Describes the range as the source of results. `id` is that of its input partition.
  [[nodiscard]] ResultOrigin origin(int id) const;
  /// Returns the range's first record as it was read. A batch has it only with --dead-letter.
  [[nodiscard]] const RecordCopy& original() const { return originals_[begin_]; }

  /// Shortens the current range to at most so many records. The rest becomes the next range.
  void limit(std::int64_t records);
  /// Returns how many records end within the first `bytes` of input(), and whether those bytes end
  /// exactly at a record's boundary. This tells how far a command got if it exited without reading
  /// all its input.
  [[nodiscard]] std::pair<std::int64_t, bool> records_within(std::size_t bytes) const;

  /// Says what follows a failed run:
  /// - kRetry: run the same range again.
  /// - kRunFirstHalf: run the current range, which on_failure() has halved and given fresh
  ///   attempts.
  /// - kDeadLetter: dead-letter the range, which is a single record.
  /// - kStop: end the spool command.
  enum class Action : std::uint8_t { kRetry, kRunFirstHalf, kDeadLetter, kStop };
  /// Counts a failed run of the current range, and decides what follows. --retries applies to the
  /// whole job and to single records, but not to the halves in between.
  [[nodiscard]] Action on_failure(Outcome outcome);
  /// Completes the current range, and makes the next one current, with fresh attempts.
  void advance();

  /// Passes a completed job's memory on to the next job, which saves page faults.
  struct Buffers {
    std::string input;
    std::vector<Entry> entries;
  };
  /// Moves the emptied buffers out, and must be the last call. Returns no memory if the buffers
  /// were much larger than this job needed.
  [[nodiscard]] Buffers release_buffers();
  /// Adopts another job's buffers, before the first record is added.
  void reuse(Buffers buffers);

 private:
  [[nodiscard]] std::size_t end() const {
    return splits_.empty() ? entries_.size() : splits_.back();
  }

  const JobOptions& options_;
  std::string input_;  ///< It holds the text of all records.
  std::vector<Entry> entries_;
  std::vector<RecordCopy> originals_;  ///< It has one for each entry, or is empty; see original().
  std::vector<std::size_t> keys_;      ///< It caches keys(), in sorted order.
  std::size_t hashed_ = 0;             ///< `keys_` covers so many entries.
  std::size_t copied_bytes_ = 0;  ///< This is the memory of the entries' keys and of `originals_`.
  std::size_t begin_ = 0;         ///< The current range begins at this entry.
  /// The pending ranges end at these entries. The nearest is last.
  std::vector<std::size_t> splits_;
  Attempts attempts_;  ///< These are the failures of the current range.
  InputKeys traced_;   ///< It remembers the partitions that the records and their keys came from.
  std::optional<PartitionId> partition_;  ///< The first record came from this partition.
  bool has_keys_ = false;
  bool closed_ = false;
};

}  // namespace spool
