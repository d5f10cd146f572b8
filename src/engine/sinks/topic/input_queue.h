#pragma once
/// Keeps the records that `spool produce` and `spool replay` have read for the user's program,
/// until their results are committed. Those commands cannot read a record again, but a Runner may
/// have to rewind, as for a retry. ProgramDriver adds the records and has them delivered to the
/// runner, and CheckpointedOutput drops them after each commit.
///
/// The offsets in a queue of produce number the records of all files as one partition. The queue
/// maps such an offset back to a file and line for messages, and to a RecordOrigin (a source and
/// the position in it) for checkpoints.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/stages/core/queued_record.h"
#include "engine/stages/core/runner.h"

namespace spool {

/// Describes an input file of produce. All its queued records share this.
struct InputFile {
  std::string name;     ///< It is empty for standard input.
  std::string dialect;  ///< This is the saved CSV dialect of the output of --pipe, if any.
  /// Identifies a log across rotations: a file and its rotated copies all have the same `log`.
  std::string log = name;
  /// If set, this returns the file's current path, which a rotation may have changed.
  std::function<std::string()> locate = {};
  std::optional<TimestampMs> modified = {};  ///< The mtime, for times that lack a year.
};

/// Says where a record, or the first record of a block, comes from.
struct InputSource {
  RecordOrigin origin;
  std::shared_ptr<InputFile> file = {};  ///< It is null for a topic.
  std::int64_t line = 0;
};

/// A checkpoint has the checksum of the last processed record, by which a rerun notices a changed
/// file. A line longer than this may reach --pipe in pieces, so it gets no checksum.
inline constexpr std::size_t kWitnessedLineMax = std::size_t{1} << 20;
/// The checksum that matches any record, so that a rerun skips the comparison. It is saved for:
/// - a line longer than kWitnessedLineMax;
/// - a file's record that is dead-lettered without reaching the program. A rerun may not know that
///   the record is bad, and may then queue it in another form.
inline constexpr std::uint64_t kAnyRecord = 0;
/// Returns the checksum of the last line of a block, or kAnyRecord if that line is too long.
[[nodiscard]] std::uint64_t last_line_checksum(std::string_view text, char delimiter);

/// Fill in `partitions` first; the index of a partition is its `id`. A record then passes through
/// add(), deliver() and, after its commit, drop(). Until drop(), rewind() can have it delivered
/// again.
///
/// The queue has no size limit, so the caller watches bytes(). It counts a record as read when the
/// runner gets it. One thread uses it.
class InputQueue final : public ProgramInput {
 public:
  /// A range of records with consecutive offsets, origins and lines. It ends where the next one
  /// begins.
  struct Span {
    Offset first;
    InputSource source;
  };
  /// Invariant: start <= committed <= delivered <= end.
  struct Partition {
    TopicPartition at;
    Offset start;
    Offset committed = start;  ///< The results of the records below this are stored.
    Offset delivered = start;  ///< The runner has the records below this.
    Offset end = start;        ///< This follows the last record that was added.
    bool caught_up = true;     ///< The runner need not wait for further records.
    std::deque<Span> spans = {};

    /// Each entry is a record or a block, as in queued_record.h. A block stays until all its
    /// records are committed.
    Buffer entries = {};
    /// This is the position in `entries` of the next entry to deliver.
    std::size_t cursor = 0;
    std::size_t within = 0;  ///< So many bytes of that entry's block are delivered.
    std::size_t last = 0;    ///< This is the position in `entries` of the last entry.
    /// These records are dead-lettered, for these reasons.
    std::map<Offset, Failure> rejected = {};
    /// The checksum of the last record that send_directly() has had, which is not in `entries`.
    std::uint64_t unqueued_checksum = kAnyRecord;

    /// Returns the span of a record, which must not be committed yet.
    [[nodiscard]] const Span& span_of(Offset offset) const;
    [[nodiscard]] RecordOrigin origin_of(Offset offset) const {
      const Span& span = span_of(offset);
      return {span.source.origin.source, span.source.origin.offset + (offset - span.first)};
    }
  };

  /// Borrows both arguments.
  InputQueue(RecordCounters& counters, const RunnerOptions& rules)
      : counters_(counters), rules_(rules) {}

  std::vector<Partition> partitions;
  /// has_topic() is always true, as produce may read dumps of any topic.
  bool has_any_topic = false;
  bool is_ended = false;       ///< The caller will add no more records.
  bool commit_needed = false;  ///< The caller adds no record until there is a commit.

  /// Copies a record into the queue. If `rejected` is not null, the record bypasses the program,
  /// and is dead-lettered for that reason.
  void add(const InputRecord& record, const InputSource& source, const Failure* rejected);
  void add(const InputLines& lines, const InputSource& source);
  /// Gives a record or a block to the runner without keeping it. This suits only the runner of
  /// --pipe without --batch, which never rewinds and commits all its records at once. The runner
  /// must have room for the record.
  void send_directly(Runner& runner, const InputRecord& record, const InputSource& source);
  void send_directly(Runner& runner, const InputLines& lines, const InputSource& source);
  /// Gives the runner as many queued records as it accepts. Returns false if the runner has failed
  /// and wants no more. `expects_more` says that further records are about to be added. The runner
  /// may then wait to fill a batch, even if the queue runs empty. An external program gets one
  /// partition after the other, unless feeds_command_by_time(). Otherwise they come in timestamp
  /// order.
  [[nodiscard]] bool deliver(Runner& runner, bool expects_more);
  /// Returns whether deliver() would hand over a record now.
  [[nodiscard]] bool can_deliver(const Runner& runner) const;

  using EachLast = std::function<void(const RecordOrigin&, std::uint64_t checksum)>;
  /// Reports how far a commit up to `next` gets in each source, for the checkpoint. For each queued
  /// Span, it calls `each` with the origin and the checksum of the span's last record below `next`.
  void each_last(int id, Offset next, const EachLast& each) const;
  /// Marks the records below `next` as committed, and frees them. They must have been delivered.
  void drop(int id, Offset next);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t undelivered_bytes() const { return bytes_ - delivered_bytes_; }
  /// Returns how many offsets are added but not committed, in all partitions.
  [[nodiscard]] std::int64_t uncommitted() const;
  [[nodiscard]] Partition& operator[](int id) { return partitions[static_cast<std::size_t>(id)]; }
  [[nodiscard]] const Partition& operator[](int id) const {
    return partitions[static_cast<std::size_t>(id)];
  }

  // These let produce go on with its other files after the program has failed on one.
  /// Returns the file of the first uncommitted record, or null if there is none.
  [[nodiscard]] std::shared_ptr<InputFile> first_uncommitted_file() const;
  /// Finds out which file is at fault after the program has failed on records of several files. It
  /// rewinds, and then delivers those records again one file at a time, each after the previous
  /// file's commit. Returns false, and does nothing, unless the runner had records of several
  /// files.
  [[nodiscard]] bool separate_files();
  /// Drops the uncommitted records of the files with this InputFile::log, and blocks their further
  /// records. The other records are rewound, and get new offsets after the old end.
  void block_log(const std::string& log);
  void unblock_log(const std::string& log) { blocked_logs_.erase(log); }
  /// Returns whether the record's log is blocked, so that the caller must not add it.
  [[nodiscard]] bool is_blocked(const InputSource& source) const {
    return !blocked_logs_.empty() && blocked_logs_.contains(source.file->log);
  }

  /// Returns the partition's state. It is never nullopt, because the queue loses no partition.
  std::optional<Status> find(int id) const override;
  /// Returns whether a partition has records waiting. A non-empty `among` selects the partitions.
  bool has_records(const Among& among) const override;
  bool ended() const override { return is_ended && undelivered_bytes() == 0; }
  /// Returns whether further records come only after the runner's next commit.
  bool needs_commit() const override { return commit_needed || awaits_earlier_file(); }
  /// Subtracts records that the runner will not complete from the count of records read.
  void give_back(std::int64_t records) override { counters_.give_back(records); }
  void rewind(int id, Offset offset) override;
  InputPlace place(const TopicPartition& at, Offset offset) const override;
  bool has_topic(const std::string& name, std::optional<int> id) const override {
    const auto is_named = [&](const Partition& p) { return p.at.topic == name; };
    return has_any_topic || (id ? is_named(partitions[static_cast<std::size_t>(*id)])
                                : std::ranges::any_of(partitions, is_named));
  }

 private:
  struct Entry;
  /// Moves the partition's end past `count` new records, and starts a span for them if need be.
  Partition& extend(int id, Offset first, std::int64_t count, const InputSource& source);
  [[nodiscard]] std::uint64_t checksum_of(const RecordView& record,
                                          const InputSource& source) const;
  /// Returns whether separate_files() keeps the next record waiting for the previous file's commit.
  [[nodiscard]] bool awaits_earlier_file() const;
  void move_cursor(Partition& partition, std::size_t cursor);
  [[nodiscard]] bool deliver_next(Runner& runner, int id);
  [[nodiscard]] bool deliver_merged(Runner& runner);
  [[nodiscard]] bool deliver_record(Runner& runner, int id, const Entry& entry);
  [[nodiscard]] bool deliver_lines(Runner& runner, int id, const Entry& entry);

  RecordCounters& counters_;
  const RunnerOptions& rules_;
  /// The queued records refer to these by index.
  std::vector<std::shared_ptr<const JsonType>> types_;
  std::vector<HeaderView> headers_;  ///< The record that is being delivered borrows this.
  std::set<std::string> blocked_logs_;
  /// separate_files() applies to the records below this.
  std::optional<Offset> separated_end_;
  std::size_t bytes_ = 0;
  std::size_t delivered_bytes_ = 0;  ///< This is the sum of the cursors.
  /// send_directly() has had the start of a line, but not its end.
  bool in_long_line_ = false;
};

}  // namespace spool
