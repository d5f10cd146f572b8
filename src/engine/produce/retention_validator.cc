#include "engine/produce/retention_validator.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/human_time.h"
#include "base/shell_words.h"

namespace spool {
namespace {

/// A batch needs about this many bytes for a record, besides its contents.
constexpr std::int64_t kUsualRecordOverhead = 10;
/// Small atomic loads share one fetch of the offsets. Older offsets only make the check stricter.
constexpr std::int64_t kRefetchStartSumsMs = 200;
constexpr std::int64_t kRereadConfigMs = 500;

std::int64_t retained_age_ms(const TopicInfo& topic) {
  constexpr std::int64_t kFreshMs = 1000;
  return std::max(expiry_ms(topic).value_or(INT64_MAX), kFreshMs);
}

std::int64_t retained_bytes(const TopicInfo& topic) {
  return topic.config_known && topic.config.deletes() ? topic.config.retention_bytes() : -1;
}

}  // namespace

/// Rereads the configs of a cluster's topic. The producer itself follows those of a directory.
void RetentionValidator::reread_config_if_due() {
  if (!rereads_config_ || topic_.info().ours || !topic_.info().config_known ||
      steady_ms() - config_read_ms_ < kRereadConfigMs)
    return;
  if (!admin_) admin_ = backend_.admin().value_or(nullptr);
  TopicInfo now = topic_.info();
  now.config = {};
  now.config_known = false;
  if (admin_ && admin_->load_config(now) && now.config_known) reread_ = std::move(now);
  config_read_ms_ = steady_ms();
}

void RetentionValidator::begin() {
  reread_config_if_due();
  const TopicInfo& topic = info();
  retention_ms_ = retained_age_ms(topic);
  retention_bytes_ = retained_bytes(topic);
  stats_ = {};
  expired_records_ = 0;
  partition_bytes_.clear();
  if (retention_bytes_ < 0 || !options_.transactional) return;
  if (steady_ms() >= refetch_ms_) {
    safe_start_sum_ = fetch_start_sums().safe;
    refetch_ms_ = steady_ms() + kRefetchStartSumsMs;
  }
  stats_.deleted = safe_start_sum_;
  stats_.bytes_max = retention_bytes_;
}

RetentionValidator::StartSums RetentionValidator::fetch_start_sums() {
  if (!admin_) admin_ = backend_.admin().value_or(nullptr);
  if (!admin_) return {};
  const auto ranges = admin_->log_ranges(topic_.info(), topic_.info().partitions);
  if (!ranges || ranges->empty()) return {};
  std::int64_t sum = 0;
  std::int64_t shortest = INT64_MAX;
  for (const auto& [partition, range] : *ranges) {
    if (!range) return {};
    sum += range->start.value();
    shortest = std::min(shortest, range->end.value() - range->start.value());
  }
  return {sum, sum + shortest};
}

std::string RetentionValidator::unlimit_command(std::string_view config) const {
  return options_.command(
      fmt::format("topics alter {} -c {}=-1", shell_word(topic_.info().name), config));
}

KeepReason RetentionValidator::add_at_risk(const Records& records, TimestampMs now) {
  const bool is_old = now - records.timestamp > retention_ms_;
  if (is_old && options_.transactional) {
    if (expired_records_ == 0 && retention_bytes_ < 0) stats_.deleted = fetch_start_sums().safe;
    const std::int64_t ms = std::max<std::int64_t>(records.timestamp.value(), 0);
    stats_.oldest_ms = expired_records_ == 0 ? ms : std::min(stats_.oldest_ms, ms);
    expired_records_ += records.count;
  }
  if (retention_bytes_ >= 0) {
    const auto partition = options_.partition ? options_.partition : records.partition;
    const std::int64_t bytes = partition_bytes_[partition] +=
        static_cast<std::int64_t>(records.bytes) + records.count * kUsualRecordOverhead;
    const std::int64_t each = bytes / (partition ? 1 : std::ssize(topic_.info().partitions));
    if (each > retention_bytes_ && !options_.transactional) return KeepReason::kOversized;
    stats_.bytes = std::max(stats_.bytes, each);
  }
  return is_old && !options_.transactional ? KeepReason::kExpired : KeepReason::kNone;
}

TextSink::LoadStats RetentionValidator::stats() const {
  const TopicInfo& topic = info();
  // Only a broker applies the default retention.
  const bool applies = !topic.ours || topic.served || topic.config.is_set("retention.ms");
  TextSink::LoadStats out = stats_;
  if (expired_records_ > 0 && expired_records_ == out.records && applies)
    out.expiry =
        Diagnostic{.text = fmt::format("every record is older than the retention of topic '{}', {}",
                                       topic.name, human_seconds(retention_ms_ / 1000)),
                   .hints = {"to have the next run store and keep them, run: " +
                             unlimit_command("retention.ms")}};
  return out;
}

TextSink::Risk RetentionValidator::risk(const TextSink::LoadStats& stored) {
  if (stored.oldest_ms < 0 && stored.bytes < 0) return {};
  reread_config_if_due();
  const TopicInfo& topic = info();
  const auto limited_by = [&](KeepReason keep_reason, std::string_view config) {
    return TextSink::Risk{
        keep_reason,
        {"to keep its records, so that it can leave, run: " + unlimit_command(config)}};
  };
  if (const std::int64_t most = retained_bytes(topic); most >= 0 && stored.bytes > most)
    return limited_by(KeepReason::kOversized, "retention.bytes");
  if (stored.oldest_ms >= 0 &&
      SystemClock().now().value() - stored.oldest_ms > retained_age_ms(topic))
    return limited_by(KeepReason::kExpired, "retention.ms");
  const KeepReason keep_reason = stored.bytes >= 0 ? KeepReason::kOversized : KeepReason::kExpired;
  const std::int64_t deleted = fetch_start_sums().now;
  if (deleted < 0 || stored.deleted < 0 || !topic.config_known) return {keep_reason};
  if (deleted <= stored.deleted) return {};
  return {keep_reason,
          {"the topic deleted records before its limit was raised; to store the whole file again, "
           "copy it to a new name and remove it"}};
}

}  // namespace spool
