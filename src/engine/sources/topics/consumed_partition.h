#pragma once
/// Holds what `spool consume` knows of one partition: its reader, its assignment, and how far its
/// records are delivered.

#include <optional>

#include "backend/partition_reader.h"

namespace spool {

/// A partition that the options select, whether or not the group has assigned it to this process.
struct ConsumedPartition : PartitionReader {
  using PartitionReader::PartitionReader;

  /// An assignment goes through these states in order, and ends in kUnassigned. Without a group, a
  /// partition begins in kAssigned.
  enum class State : std::uint8_t {
    kUnassigned,
    kAssigned,  ///< Its start offset is not chosen yet.
    kReading,
    kRevoking,  ///< A rebalance wants it back. It is not read, but can still be committed.
  };
  State state = State::kUnassigned;
  /// Returns whether this process has started the partition and not yet released it.
  [[nodiscard]] bool owned() const { return state >= State::kReading; }
  /// Says how far the reader of an owned partition has got.
  enum class Progress : std::uint8_t {
    kOpen,
    kRewound,   ///< It is closed, and the next Subscription::poll() opens it at `delivered`.
    kFinished,  ///< It has reached the end of its range.
  };
  [[nodiscard]] Progress progress() const {
    return rewound_ ? Progress::kRewound : finished ? Progress::kFinished : Progress::kOpen;
  }
  /// Enters Progress::kRewound, so that the records from `offset` on are delivered again.
  void rewind_to(Offset offset) {
    close();
    delivered = offset;
    rewound_ = true;
    // Code that sees only the PartitionReader must not read on, nor wait for more records.
    finished = true;
    caught_up = false;
  }
  /// Opens the reader at `from`, and so leaves Progress::kRewound. `access` says whether the
  /// partition is read in one go, or in turns with others.
  [[nodiscard]] Result<void> reopen(Offset from, Access access) {
    rewound_ = false;
    return open(from, access, topic_partitions);
  }

  /// Returns whether next() may find a record now.
  [[nodiscard]] bool readable() const {
    return state == State::kReading && progress() == Progress::kOpen && fetcher->ready;
  }
  /// Returns whether --exec or --ack-fd has yet to confirm a delivered record.
  [[nodiscard]] bool in_flight() const { return processed < delivered; }
  /// Returns whether records are waiting to be delivered, even if their fetch is still under way.
  [[nodiscard]] bool has_records() const {
    if (state != State::kReading || progress() == Progress::kFinished) return false;
    return progress() == Progress::kRewound || !caught_up || fetcher->ready;
  }

  std::size_t topic_partitions = 0;  ///< The topic had this many partitions at the last open().
  int id = -1;                       ///< It identifies the assignment. No id is used twice.
  Offset delivered;  ///< Records below this offset were printed or queued for a program.
  Offset processed;  ///< Records below this offset were confirmed by --exec or --ack-fd.
  /// Filtered and skipped records below this offset are not counted again if they are read again.
  Offset counted;
  /// The tables of --lookup have every change that was committed before the records below this
  /// offset. A later record needs TableLoader::cover() first.
  Offset covered;
  /// The group's committed offset if --offsets-from has chosen the start instead, or else 0.
  /// Records below it were consumed before, and are now repeated.
  Offset overridden;

  /// Tracks the commits of another member that owns the partition, so that
  /// Subscription::exhausted() can tell when that member is done.
  struct OthersProgress {
    Offset committed{-1};
    std::int64_t since_ms = 0;        ///< `committed` has not moved since this time.
    std::optional<bool> at_end = {};  ///< Once checked, this is true if no record follows.
  } others;

  /// Says when the command found the partition, which matters if the group has no offset.
  enum class Arrival : std::uint8_t {
    kAtStart,  ///< It existed when the command began.
    /// Its topic grew, or --include found it, later. It starts at its log start, despite --reset.
    kAdded,
    kAwaitedTopic,  ///< --retry has waited for its topic, without --include. --reset applies.
  };
  Arrival arrival = Arrival::kAtStart;

  bool resolved = false;        ///< The range that the options select has been looked up.
  bool deferred = false;        ///< Its start was postponed because it had no leader.
  bool explicit_start = false;  ///< A start option applies, and no assignment has used it yet.
  /// The start that -o or --from gave the first assignment. A later assignment starts there too if
  /// the partition still has no commit.
  std::optional<Offset> given_start;
  /// The end of the log before Subscription::before_join, which --reset latest means for the first
  /// assignment.
  std::optional<Offset> first_end;
  /// Under --commit never, the last assignment ended at this offset, and the next starts there.
  std::optional<Offset> uncommitted;
  /// Since this time, the group has reported no offset although it is known to have had one.
  std::optional<std::int64_t> offset_missed_ms;
  std::int64_t stuck_at_ms = INT64_MAX;  ///< The wait for a leader becomes a warning at this time.

 private:
  bool rewound_ = false;
};

}  // namespace spool
