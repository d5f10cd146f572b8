#pragma once
/// Keeps `spool produce --resume --after` from deleting a file whose records the topic's retention
/// may delete at once. It compares the records' age with retention.ms, and their total size with
/// retention.bytes. The total covers one reading: the text that is read from a file in one go.

#include <map>
#include <memory>
#include <optional>

#include "backend/admin.h"
#include "backend/backend.h"
#include "base/clock.h"
#include "engine/files/text_sink.h"

namespace spool {

/// Call begin() for each reading of a file, and add() for its records. For an ordinary file, add()
/// returns the keep reason. An atomic file is judged as a whole: save its stats() at its end, and
/// pass them to risk() before deleting the file. The validator is for one thread.
class RetentionValidator {
 public:
  /// Borrows the first three arguments. With `rereads_config`, it fetches a cluster's retention
  /// settings again during the run, as --after and --strict need. In a log directory, changes are
  /// noticed without that flag.
  RetentionValidator(Backend& backend, const TopicProducer& topic, const ProducerOptions& options,
                     bool rereads_config)
      : backend_(backend), topic_(topic), options_(options), rereads_config_(rereads_config) {}

  /// Resets the counts, and takes the limits from the topic's present configs.
  void begin();
  /// Returns whether the topic had a retention.bytes at begin().
  [[nodiscard]] bool limits_bytes() const { return retention_bytes_ >= 0; }
  /// Describes one record, or several with the same timestamp. `bytes` is their total.
  struct Records {
    std::int64_t count = 0;
    std::size_t bytes = 0;
    TimestampMs timestamp;
    std::optional<PartitionId> partition;  ///< It is nullopt if they are spread evenly.
  };
  /// Counts the records, and returns the first of these that applies:
  /// - kNone if the producer is transactional, as it is for atomic files.
  /// - kOversized if the reading now exceeds retention.bytes in a partition.
  /// - kExpired if the records are older than retention.ms at the time `now`.
  /// - kNone otherwise.
  [[nodiscard]] KeepReason add(const Records& records, TimestampMs now) {
    stats_.records += records.count;
    return retention_bytes_ < 0 && now - records.timestamp <= retention_ms_
               ? KeepReason::kNone
               : add_at_risk(records, now);
  }
  /// Sums up the records since begin(). Call it at the end of an atomic file.
  [[nodiscard]] TextSink::LoadStats stats() const;
  /// Checks `stored`, the stats() of a file that was stored earlier, against the topic as it is
  /// now. Returns a keep reason if the records exceed a limit, or if retention may have deleted
  /// some. Otherwise the keep reason is kNone.
  [[nodiscard]] TextSink::Risk risk(const TextSink::LoadStats& stored);

 private:
  [[nodiscard]] KeepReason add_at_risk(const Records& records, TimestampMs now);
  /// Holds sums of the topic's log start offsets, which grow as records are deleted; -1 is unknown.
  struct StartSums {
    std::int64_t now = -1;
    std::int64_t safe = -1;  ///< Up to this sum, no record that is yet to be sent is deleted.
  };
  void reread_config_if_due();
  [[nodiscard]] const TopicInfo& info() const { return reread_ ? *reread_ : topic_.info(); }
  [[nodiscard]] StartSums fetch_start_sums();
  /// Returns the spool command that lifts this limit of the topic, for a hint.
  [[nodiscard]] std::string unlimit_command(std::string_view config) const;

  Backend& backend_;
  const TopicProducer& topic_;
  const ProducerOptions& options_;
  const bool rereads_config_;
  std::optional<TopicInfo> reread_;  ///< The topic with its configs as last reread.
  std::int64_t config_read_ms_ = steady_ms();
  std::unique_ptr<Admin> admin_;  ///< It is created on first use.
  std::int64_t retention_ms_ = INT64_MAX;
  std::int64_t retention_bytes_ = -1;  ///< The limit for each partition, or -1 for none.
  TextSink::LoadStats stats_;
  std::int64_t safe_start_sum_ = -1;  ///< The cached StartSums::safe.
  std::int64_t refetch_ms_ = 0;       ///< The steady-clock time at which that cache expires.
  std::int64_t expired_records_ = 0;
  /// The estimated bytes of each partition since begin(). The key nullopt has those spread evenly.
  std::map<std::optional<PartitionId>, std::int64_t> partition_bytes_;
};

}  // namespace spool
