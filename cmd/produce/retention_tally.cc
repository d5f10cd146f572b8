#include "produce/retention_tally.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/human_time.h"
#include "base/shell_words.h"

namespace spool {
namespace {

/// About what a batch takes for a record, besides its contents.
constexpr std::int64_t kUsualRecordOverhead = 10;

std::int64_t retained_age_ms(const TopicInfo& topic) {
  constexpr std::int64_t kFreshMs = 1000;
  return std::max(expiry_ms(topic).value_or(INT64_MAX), kFreshMs);
}

}  // namespace

void RetentionTally::begin() {
  const TopicInfo& topic = topic_.info();
  age_max_ms_ = retained_age_ms(topic);
  bytes_max_ = topic.config_known && topic.config.deletes() ? topic.config.retention_bytes() : -1;
  yield_ = {};
  expired_ = 0;
  bytes_.clear();
}

/// The sum of the log start offsets, or -1.
std::int64_t RetentionTally::count_deleted() {
  if (!admin_) admin_ = backend_.admin().value_or(nullptr);
  if (!admin_) return -1;
  const auto ranges = admin_->log_ranges(topic_.info(), topic_.info().partitions);
  if (!ranges) return -1;
  std::int64_t sum = 0;
  for (const auto& [partition, range] : *ranges) {
    if (!range) return -1;
    sum += range->start.value();
  }
  return sum;
}

Doubt RetentionTally::add_at_risk(const Records& records, TimestampMs now) {
  const bool is_old = now - records.timestamp > age_max_ms_;
  if (is_old && options_.transactional) {
    if (expired_ == 0) yield_.deleted = count_deleted();
    const std::int64_t ms = std::max<std::int64_t>(records.timestamp.value(), 0);
    yield_.oldest_ms = expired_ == 0 ? ms : std::min(yield_.oldest_ms, ms);
    expired_ += records.count;
  }
  if (bytes_max_ >= 0) {
    const auto partition = options_.partition ? options_.partition : records.partition;
    const std::int64_t bytes = bytes_[partition] +=
        static_cast<std::int64_t>(records.bytes) + records.count * kUsualRecordOverhead;
    if (bytes / (partition ? 1 : std::ssize(topic_.info().partitions)) > bytes_max_)
      return Doubt::kOversized;
  }
  return is_old && !options_.transactional ? Doubt::kExpired : Doubt::kNone;
}

TextTaker::Yield RetentionTally::yield() const {
  const TopicInfo& topic = topic_.info();
  // Only a broker applies the default retention.
  const bool applies = !topic.ours || topic.served || topic.config.is_set("retention.ms");
  TextTaker::Yield out = yield_;
  if (expired_ > 0 && expired_ == out.records && applies)
    out.expiry =
        Diagnostic{.text = fmt::format("every record is older than the retention of topic '{}', {}",
                                       topic.name, human_seconds(age_max_ms_ / 1000)),
                   .hints = {"to have the next run store and keep them, run: " +
                             options_.command(fmt::format("topics alter {} -c retention.ms=-1",
                                                          shell_word(topic.name)))}};
  return out;
}

bool RetentionTally::retains(std::int64_t oldest_ms, std::int64_t deleted) {
  return SystemClock().now().value() - oldest_ms <= retained_age_ms(topic_.info()) &&
         deleted >= 0 && count_deleted() == deleted;
}

}  // namespace spool
