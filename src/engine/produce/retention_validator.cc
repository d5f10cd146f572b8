#include "engine/produce/retention_validator.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/human_time.h"
#include "base/shell_words.h"

namespace spool {
namespace {

/// About what a batch takes for a record, besides its contents.
constexpr std::int64_t kUsualRecordOverhead = 10;
/// Small deliveries share a look at the offsets. An earlier look only makes the proof stricter.
constexpr std::int64_t kRecountDeletedMs = 200;
constexpr std::int64_t kRereadConfigMs = 500;

std::int64_t retained_age_ms(const TopicInfo& topic) {
  constexpr std::int64_t kFreshMs = 1000;
  return std::max(expiry_ms(topic).value_or(INT64_MAX), kFreshMs);
}

std::int64_t retained_bytes(const TopicInfo& topic) {
  return topic.config_known && topic.config.deletes() ? topic.config.retention_bytes() : -1;
}

}  // namespace

/// The producer follows only the configs of a directory.
void RetentionValidator::follow_config() {
  if (!guards_ || topic_.info().ours || !topic_.info().config_known ||
      steady_ms() - configured_ms_ < kRereadConfigMs)
    return;
  if (!admin_) admin_ = backend_.admin().value_or(nullptr);
  TopicInfo now = topic_.info();
  now.config = {};
  now.config_known = false;
  if (admin_ && admin_->load_config(now) && now.config_known) reread_ = std::move(now);
  configured_ms_ = steady_ms();
}

void RetentionValidator::begin() {
  follow_config();
  const TopicInfo& topic = info();
  age_max_ms_ = retained_age_ms(topic);
  bytes_max_ = retained_bytes(topic);
  yield_ = {};
  expired_ = 0;
  bytes_.clear();
  if (bytes_max_ < 0 || !options_.transactional) return;
  if (steady_ms() >= recount_ms_) {
    harmless_ = count_deleted().harmless;
    recount_ms_ = steady_ms() + kRecountDeletedMs;
  }
  yield_.deleted = harmless_;
  yield_.bytes_max = bytes_max_;
}

RetentionValidator::Deleted RetentionValidator::count_deleted() {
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
  const bool is_old = now - records.timestamp > age_max_ms_;
  if (is_old && options_.transactional) {
    if (expired_ == 0 && bytes_max_ < 0) yield_.deleted = count_deleted().harmless;
    const std::int64_t ms = std::max<std::int64_t>(records.timestamp.value(), 0);
    yield_.oldest_ms = expired_ == 0 ? ms : std::min(yield_.oldest_ms, ms);
    expired_ += records.count;
  }
  if (bytes_max_ >= 0) {
    const auto partition = options_.partition ? options_.partition : records.partition;
    const std::int64_t bytes = bytes_[partition] +=
        static_cast<std::int64_t>(records.bytes) + records.count * kUsualRecordOverhead;
    const std::int64_t each = bytes / (partition ? 1 : std::ssize(topic_.info().partitions));
    if (each > bytes_max_ && !options_.transactional) return KeepReason::kOversized;
    yield_.bytes = std::max(yield_.bytes, each);
  }
  return is_old && !options_.transactional ? KeepReason::kExpired : KeepReason::kNone;
}

TextSink::LoadStats RetentionValidator::yield() const {
  const TopicInfo& topic = info();
  // Only a broker applies the default retention.
  const bool applies = !topic.ours || topic.served || topic.config.is_set("retention.ms");
  TextSink::LoadStats out = yield_;
  if (expired_ > 0 && expired_ == out.records && applies)
    out.expiry =
        Diagnostic{.text = fmt::format("every record is older than the retention of topic '{}', {}",
                                       topic.name, human_seconds(age_max_ms_ / 1000)),
                   .hints = {"to have the next run store and keep them, run: " +
                             unlimit_command("retention.ms")}};
  return out;
}

TextSink::Risk RetentionValidator::risk(const TextSink::LoadStats& stored) {
  if (stored.oldest_ms < 0 && stored.bytes < 0) return {};
  follow_config();
  const TopicInfo& topic = info();
  const auto limited_by = [&](KeepReason doubt, std::string_view config) {
    return TextSink::Risk{
        doubt, {"to keep its records, so that it can leave, run: " + unlimit_command(config)}};
  };
  if (const std::int64_t most = retained_bytes(topic); most >= 0 && stored.bytes > most)
    return limited_by(KeepReason::kOversized, "retention.bytes");
  if (stored.oldest_ms >= 0 &&
      SystemClock().now().value() - stored.oldest_ms > retained_age_ms(topic))
    return limited_by(KeepReason::kExpired, "retention.ms");
  const KeepReason doubt = stored.bytes >= 0 ? KeepReason::kOversized : KeepReason::kExpired;
  const std::int64_t deleted = count_deleted().now;
  if (deleted < 0 || stored.deleted < 0 || !topic.config_known) return {doubt};
  if (deleted <= stored.deleted) return {};
  return {doubt,
          {"the topic deleted records before its limit was raised; to store the whole file again, "
           "copy it to a new name and remove it"}};
}

}  // namespace spool
