#pragma once
/// Commits the records of a job with --from-table together with its CaptureState.

#include "engine/sources/tables/capture.h"
#include "engine/sources/tables/saved_capture.h"

namespace spool {

/// A dry run has no resume file, and may only call send().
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
  /// Returns the time since the last commit with records, or since the attempt began.
  [[nodiscard]] std::int64_t idle_ms() const { return steady_ms() - last_record_ms_; }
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
  std::int32_t source_ = 0;
  Offset next_;
  std::size_t held_bytes_ = 0;
  std::int64_t last_record_ms_ = steady_ms();
};

}  // namespace spool
