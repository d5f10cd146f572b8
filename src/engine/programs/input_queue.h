#pragma once
/// The ProgramInput of produce and replay, which cannot read a record again: it keeps what they
/// have read until the results are committed.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/programs/queued_record.h"
#include "engine/programs/runner.h"
#include "format/field_evidence.h"

namespace spool {

/// What the results of a file's records need to know of it.
struct InputFile {
  std::string name;                          ///< empty for standard input
  std::string dialect;                       ///< as RunnerOptions::Dialect::text
  std::string log = name;                    ///< the same for a file and its rotations
  std::function<std::string()> locate = {};  ///< for InputPlace::path
  std::optional<TimestampMs> modified = {};  ///< for times without a year
  std::shared_ptr<FieldEvidence> evidence = {};
};

/// Where a record or a block is from.
struct InputSource {
  RecordOrigin origin;
  std::shared_ptr<InputFile> file = {};  ///< null for a topic
  std::int64_t line = 0;
};

/// A longer line may reach --pipe in pieces, so no checksum is kept of it.
inline constexpr std::size_t kWitnessedLineMax = std::size_t{1} << 20;
/// Stands for the checksum of such a line, and of a record that was set aside before the program.
/// If a broker has refused that, the next run does not know so, and sends it in another form.
inline constexpr std::uint64_t kAnyRecord = 0;
/// Of the last line of a block.
[[nodiscard]] std::uint64_t last_line_checksum(std::string_view text, char delimiter);

/// For one thread. The id of a partition is its place in `partitions`.
class InputQueue final : public ProgramInput {
 public:
  /// Records with consecutive offsets, origins and lines.
  struct Span {
    Offset first;
    InputSource source;
  };
  struct Partition {
    TopicPartition at;
    Offset start;
    Offset committed = start;
    Offset delivered = start;  ///< after the last record that the runner has taken
    Offset end = start;        ///< after the last record
    bool caught_up = true;
    std::deque<Span> spans = {};

    Buffer entries = {};     ///< a record, or a block, which stays until all of it is committed
    std::size_t cursor = 0;  ///< the entry that is to be delivered next
    std::size_t within = 0;  ///< bytes of that block that are delivered
    std::size_t last = 0;    ///< the last entry
    std::map<Offset, Failure> rejected = {};
    std::uint64_t passed_checksum = kAnyRecord;  ///< of the last record, if nothing is kept

    /// Of a record that is not committed yet.
    [[nodiscard]] const Span& span_of(Offset offset) const;
    [[nodiscard]] RecordOrigin origin_of(Offset offset) const {
      const Span& span = span_of(offset);
      return {span.source.origin.source, span.source.origin.offset + (offset - span.first)};
    }
  };

  /// Borrows both.
  InputQueue(RecordCounters& account, const RunnerOptions& rules)
      : account_(account), rules_(rules) {}

  std::vector<Partition> partitions;
  std::set<std::string, std::less<>> topics;  ///< for has_topic()
  bool has_any_topic = false;                 ///< as the dumps that produce reads
  bool is_ended = false;
  bool is_pressed = false;

  /// `rejected` is null for a record that goes to the program.
  void add(const InputRecord& record, const InputSource& source, const Failure* rejected);
  void add(const InputLines& lines, const InputSource& source);
  /// For a runner that never rewinds, and commits all that it has: hands over without keeping.
  void pass(Runner& runner, const InputRecord& record, const InputSource& source);
  void pass(Runner& runner, const InputLines& lines, const InputSource& source);
  /// Gives the runner what it takes. False as Runner::take(). `expects_more`: a partition that has
  /// delivered all is about to get more, so that a batch may wait for it.
  [[nodiscard]] bool deliver(Runner& runner, bool expects_more);
  [[nodiscard]] bool can_deliver(const Runner& runner) const;

  /// Calls `each` for the last record below `next` of each span.
  using EachLast = std::function<void(const RecordOrigin&, std::uint64_t checksum)>;
  void each_last(int id, Offset next, const EachLast& each) const;
  /// Forgets the records below `next`.
  void drop(int id, Offset next);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t undelivered_bytes() const { return bytes_ - delivered_bytes_; }
  /// The offsets that are not committed.
  [[nodiscard]] std::int64_t uncommitted() const;
  [[nodiscard]] Partition& operator[](int id) { return partitions[static_cast<std::size_t>(id)]; }
  [[nodiscard]] const Partition& operator[](int id) const {
    return partitions[static_cast<std::size_t>(id)];
  }

  // For the files of produce, after the runner has failed.
  /// The file of the first uncommitted record; null if there is none.
  [[nodiscard]] std::shared_ptr<InputFile> first_uncommitted_file() const;
  /// If the runner had records of several files: rewinds, and delivers each of those files only
  /// after the one before it is committed, so that the next failure belongs to one.
  [[nodiscard]] bool separate_files();
  /// Drops the uncommitted records of this InputFile::log, and rewinds the others.
  void hold_back(const std::string& log);
  void release(const std::string& log) { held_logs_.erase(log); }
  /// Whether the caller must not add this record, because its log is held back.
  [[nodiscard]] bool is_held(const InputSource& source) const {
    return !held_logs_.empty() && held_logs_.contains(source.file->log);
  }

  std::optional<Status> find(int id) const override;
  bool has_records(const Among& among) const override;
  bool ended() const override { return is_ended && undelivered_bytes() == 0; }
  bool pressed() const override { return is_pressed || awaits_earlier_file(); }
  void give_back(std::int64_t records) override { account_.give_back(records); }
  void rewind(int id, Offset offset) override;
  InputPlace place(const TopicPartition& at, Offset offset) const override;
  bool has_topic(const std::string& name) const override {
    return has_any_topic || topics.contains(name);
  }

 private:
  struct Entry;
  Partition& extend(int id, Offset first, std::int64_t count, const InputSource& source);
  [[nodiscard]] std::uint64_t checksum_of(const RecordView& record,
                                          const InputSource& source) const;
  [[nodiscard]] bool awaits_earlier_file() const;
  void move_cursor(Partition& partition, std::size_t cursor);
  [[nodiscard]] bool deliver_record(Runner& runner, int id, const Entry& entry);
  [[nodiscard]] bool deliver_lines(Runner& runner, int id, const Entry& entry);

  RecordCounters& account_;
  const RunnerOptions& rules_;
  std::vector<std::shared_ptr<const JsonType>> types_;  ///< of the queued records
  std::vector<HeaderView> headers_;
  std::set<std::string> held_logs_;
  std::optional<Offset> separated_end_;  ///< of the records that separate_files() applies to
  std::size_t bytes_ = 0;
  std::size_t delivered_bytes_ = 0;  ///< the sum of the cursors
  bool in_long_line_ = false;        ///< pass() has had the start of one
};

}  // namespace spool
