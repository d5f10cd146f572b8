#pragma once
/// Compares the records of one reading of a file with the retention of their topic. A record that
/// may be deleted as soon as it is stored is no proof for --after.

#include <map>
#include <memory>
#include <optional>

#include "backend/admin.h"
#include "backend/backend.h"
#include "files/text_taker.h"

namespace spool {

class RetentionTally {
 public:
  /// Borrows all three.
  RetentionTally(Backend& backend, const TopicProducer& topic, const ProducerOptions& options)
      : backend_(backend), topic_(topic), options_(options) {}

  /// Starts anew, with the topic's present configs.
  void begin();
  struct Records {
    std::int64_t count = 0;
    std::size_t bytes = 0;
    TimestampMs timestamp;
    std::optional<PartitionId> partition;  ///< if it is unknown, they count as evenly spread
  };
  /// The age of a delivery's records is left to yield().
  [[nodiscard]] Doubt add(const Records& records, TimestampMs now) {
    yield_.records += records.count;
    return bytes_max_ < 0 && now - records.timestamp <= age_max_ms_ ? Doubt::kNone
                                                                    : add_at_risk(records, now);
  }
  [[nodiscard]] TextTaker::Yield yield() const;
  /// As TextTaker::retains().
  [[nodiscard]] bool retains(std::int64_t oldest_ms, std::int64_t deleted);

 private:
  [[nodiscard]] Doubt add_at_risk(const Records& records, TimestampMs now);
  [[nodiscard]] std::int64_t count_deleted();

  Backend& backend_;
  const TopicProducer& topic_;
  const ProducerOptions& options_;
  std::unique_ptr<Admin> admin_;  ///< once it is needed
  std::int64_t age_max_ms_ = INT64_MAX;
  std::int64_t bytes_max_ = -1;  ///< of a partition
  TextTaker::Yield yield_;
  std::int64_t expired_ = 0;
  std::map<std::optional<PartitionId>, std::int64_t> bytes_;
};

}  // namespace spool
