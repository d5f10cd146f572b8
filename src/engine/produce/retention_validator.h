#pragma once
/// Compares the records of one reading of a file with the retention of their topic. A record that
/// may be deleted as soon as it is stored is no proof for --after.

#include <map>
#include <memory>
#include <optional>

#include "backend/admin.h"
#include "backend/backend.h"
#include "base/clock.h"
#include "engine/files/text_sink.h"

namespace spool {

class RetentionValidator {
 public:
  /// Borrows the first three. `guards`: a file or a status depends on the result.
  RetentionValidator(Backend& backend, const TopicProducer& topic, const ProducerOptions& options,
                     bool guards)
      : backend_(backend), topic_(topic), options_(options), guards_(guards) {}

  /// Starts anew, with the topic's present configs.
  void begin();
  struct Records {
    std::int64_t count = 0;
    std::size_t bytes = 0;
    TimestampMs timestamp;
    std::optional<PartitionId> partition;  ///< if it is unknown, they count as evenly spread
  };
  /// The age and size of a delivery are left to yield().
  [[nodiscard]] KeepReason add(const Records& records, TimestampMs now) {
    yield_.records += records.count;
    return bytes_max_ < 0 && now - records.timestamp <= age_max_ms_ ? KeepReason::kNone
                                                                    : add_at_risk(records, now);
  }
  [[nodiscard]] TextSink::LoadStats yield() const;
  /// As TextSink::retention_risk().
  [[nodiscard]] TextSink::Risk risk(const TextSink::LoadStats& stored);

 private:
  [[nodiscard]] KeepReason add_at_risk(const Records& records, TimestampMs now);
  /// -1 if they are unknown.
  struct Deleted {
    std::int64_t now = -1;       ///< the sum of the log start offsets
    std::int64_t harmless = -1;  ///< up to this sum, no record that is yet to be sent is deleted
  };
  void follow_config();
  [[nodiscard]] const TopicInfo& info() const { return reread_ ? *reread_ : topic_.info(); }
  [[nodiscard]] Deleted count_deleted();
  [[nodiscard]] std::string unlimit_command(std::string_view config) const;

  Backend& backend_;
  const TopicProducer& topic_;
  const ProducerOptions& options_;
  const bool guards_;
  std::optional<TopicInfo> reread_;
  std::int64_t configured_ms_ = steady_ms();
  std::unique_ptr<Admin> admin_;  ///< once it is needed
  std::int64_t age_max_ms_ = INT64_MAX;
  std::int64_t bytes_max_ = -1;  ///< of a partition
  TextSink::LoadStats yield_;
  std::int64_t harmless_ = -1;
  std::int64_t recount_ms_ = 0;  ///< by the steady clock
  std::int64_t expired_ = 0;
  std::map<std::optional<PartitionId>, std::int64_t> bytes_;
};

}  // namespace spool
