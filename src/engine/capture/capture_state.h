#pragma once
/// What a job with --from-table saves in the notes of its checkpoints, and the class that commits
/// it together with the records.

#include <cstdint>
#include <map>
#include <string>

#include "engine/capture/capture.h"

namespace spool {

/// A position in PostgreSQL's write-ahead log.
using Lsn = std::uint64_t;
/// Parses a text such as "16/B374D848".
[[nodiscard]] Lsn parse_lsn(std::string_view text);

struct LogPosition {
  Lsn lsn = 0;  ///< The transactions that have committed before this are stored.
  // These name the last transaction with a stored change. A log without it is another log.
  Lsn last_lsn = 0;
  std::int64_t last_time = 0;
  std::int64_t last_changes = 0;  ///< So many of its changes are stored.

  bool operator==(const LogPosition&) const = default;
};

/// What a table was like when it was last compared with its topic. A hash is 0 if it is unknown.
struct SavedTable {
  std::string name;
  std::uint64_t id = 0;
  std::uint64_t membership = 0;  ///< While this holds, the slot has all changes of the table.
  std::uint64_t layout = 0;      ///< While this holds, no row has changed without them.
  std::uint64_t shape = 0;       ///< While this holds, the topic's records are made the same way.
  std::string columns = {};      ///< It has the signature of each column.
};

struct CaptureState {
  std::string slot;           ///< The publication has the same name.
  std::string origin;         ///< It names the database, and has no password.
  std::uint64_t history = 0;  ///< While this holds, `position` is one of the slot's stream.
  LogPosition position;
  std::map<std::string, SavedTable> tables;  ///< The key is the topic.
};

class CaptureCommits {
 public:
  explicit CaptureCommits(const CaptureContext& context) : context_(context) {}

  /// Reads `state` from the resume file. Errc::kConflict if that is of another kind of job.
  [[nodiscard]] Result<void> load();
  /// Holds a record until the next commit.
  [[nodiscard]] Result<void> send(TopicProducer& topic, PartitionId partition,
                                  ProducerRecord& record);
  /// Makes the held records and `state` durable, together.
  [[nodiscard]] Result<void> commit(Producer::Save save = Producer::Save::kNow);
  [[nodiscard]] bool holds_records() const { return held_bytes_ > 0; }
  /// A half-full commit is due at the end of the database's transaction, and a full one at once.
  [[nodiscard]] bool is_half_full() const { return held_bytes_ >= kHeldBytesMax / 2; }
  [[nodiscard]] bool is_full() const { return held_bytes_ >= kHeldBytesMax; }
  /// Returns whether -f is to end this attempt, because of --timeout or added partitions. Call it
  /// whenever the job has caught up, and holds no records.
  [[nodiscard]] bool ends_following();

  CaptureState state;
  LogPosition saved_position;  ///< This is that of the last commit.
  std::int64_t count = 0;      ///< It counts the commits with records.
  /// A topic has lost records, or the user has let the job go on despite such a doubt.
  bool doubts_topics = false;

 private:
  static constexpr std::size_t kHeldBytesMax = std::size_t{32} << 20;

  const CaptureContext& context_;
  ResumeFile& file_ = *context_.producer.resume_file();
  std::int32_t source_ = 0;
  Offset next_;
  std::size_t held_bytes_ = 0;
  std::int64_t last_record_ms_ = steady_ms();
};

}  // namespace spool
