#include "backend/deletion/retention_guard.h"

#include <ctime>

#include <fmt/format.h>

#include "backend/deletion/broker_defaults.h"
#include "backend/kafka/kafka_backend.h"
#include "backend/partition_reader.h"
#include "base/human_time.h"

namespace spool {
namespace {

/// A record that is stamped as it is read or made may be so old when it is checked.
constexpr std::int64_t kFreshMs = 1000;
constexpr std::int64_t kLogLookLimitMs = 5000;
/// A partition without a young record is read again after so long, since another producer may have
/// added one.
constexpr std::int64_t kLogLookPauseMs = 5000;

/// Returns the time of a record from `cutoff` on if the partition has one, and else an earlier one.
Result<TimestampMs> find_young_record(Consumer& consumer, Fetcher& log, TimestampMs cutoff) {
  NewestRecords newest(1);
  TRY(log.scan_newest(newest));
  // On a cluster that was the last record, which need not be the youngest.
  if (log.on_cluster() && log.log_start < log.last_stable && newest.wants(cutoff)) {
    TRY_ASSIGN(const PartitionOffsets found, consumer.offsets_for_time({&log}, cutoff));
    if (const Offset first = found.at(log.at); first < log.last_stable)
      TRY(log.scan(first, first + 1, newest));
  }
  const auto times = newest.take();
  return times.empty() ? kNoTimestamp : times.front().timestamp;
}

class RetentionGuard final : public RetentionCheck {
 public:
  RetentionGuard(Backend& backend, bool is_dry_run, Producer& producer, TopicProducer& topic)
      : backend_(backend), is_dry_run_(is_dry_run), producer_(producer), topic_(topic) {}

  bool is_expired(TimestampMs time) override {
    if (std::time(nullptr) != second_) update_clock();
    return !is_lifted_ && time >= TimestampMs(0) && now_ - time > kFreshMs &&
           topic_.would_expire(time, now_);
  }

  Result<void> check(PartitionId partition, TimestampMs time, SourceRetention* source) override {
    PartitionAge& age = age_of(partition);
    if (!is_expired(time)) age.newest = std::max(age.newest, time);
    const auto passes = [&] {
      return !is_expired(time) || age.newest >= cutoff() ||
             (source != nullptr && source->ms() <= topic_.age_limit_ms());
    };
    if (passes()) return {};
    (void)topic_.renew_before_refusing();
    if (!passes() && steady_ms() >= age.next_look_ms) look_at_log(partition);
    if (passes() || lift_limit()) return {};
    const auto alter = fmt::format("topics alter {} -c retention.ms=-1", shell_word(topic_.name()));
    return fail(
        Errc::kInvalid,
        fmt::format("the record is {} old, so topic '{}' would delete it at once: retention.ms={}",
                    human_seconds((SystemClock().now() - time) / 1000), topic_.name(),
                    topic_.age_limit_ms()),
        {is_new_in_dry_run() ? "to keep such records, give the new topic retention.ms=-1"
                             : "to keep such records, run: " + producer_.options().command(alter),
         "or give them the current time with --timestamp-from now"});
  }

 private:
  struct PartitionAge {
    /// The greatest time of the records that are known to be in the partition, or on their way.
    TimestampMs newest = kNoTimestamp;
    std::int64_t next_look_ms = 0;
  };

  PartitionAge& age_of(PartitionId partition) {
    const auto index = static_cast<std::size_t>(partition.value());
    if (index >= ages_.size()) ages_.resize(index + 1);
    return ages_[index];
  }

  void update_clock() {
    second_ = std::time(nullptr);
    now_ = SystemClock().now();
  }

  /// Records before this time have expired.
  [[nodiscard]] TimestampMs cutoff() const {
    return TimestampMs(now_.value() - std::max(topic_.age_limit_ms(), kFreshMs));
  }

  [[nodiscard]] bool is_new_in_dry_run() const {
    return is_dry_run_ && producer_.has_created(topic_.name());
  }

  /// Reads the age of `partition`. From the second look on, it also reads that of the others, so
  /// that a load into many partitions does not connect for each.
  void look_at_log(PartitionId partition) {
    if (producer_.has_created(topic_.name())) return;
    std::vector<PartitionId> wanted{partition};
    if (std::exchange(has_looked_, true))
      for (const PartitionId other : topic_.info().partitions)
        if (other != partition && age_of(other).newest < cutoff()) wanted.push_back(other);
    age_of(partition).next_look_ms = 0;
    const auto read = read_ages(wanted);
    // An unknown log counts as young.
    if (!read && age_of(partition).next_look_ms == 0)
      age_of(partition).newest = SystemClock().now();
  }

  Result<void> read_ages(const std::vector<PartitionId>& partitions) {
    auto* const cluster = dynamic_cast<KafkaBackend*>(&backend_);
    const auto silent = cluster != nullptr ? cluster->best_effort(kLogLookLimitMs) : nullptr;
    TRY_ASSIGN(const auto consumer, (silent ? *silent : backend_)
                                        .consumer({.read_committed = false,
                                                   .record_headers = false,
                                                   .few_records = true,
                                                   .timeout_ms = kLogLookLimitMs}));
    std::vector<std::unique_ptr<Fetcher>> owned;
    std::vector<Fetcher*> logs;
    for (const PartitionId partition : partitions)
      logs.push_back(owned.emplace_back(consumer->fetcher(topic_.info(), partition)).get());
    TRY(consumer->load_offsets(logs, {}));
    for (Fetcher* const log : logs) {
      TRY_ASSIGN(const TimestampMs found, find_young_record(*consumer, *log, cutoff()));
      PartitionAge& age = age_of(log->at.partition);
      age = {std::max(age.newest, found), steady_ms() + kLogLookPauseMs};
    }
    return {};
  }

  /// Returns whether the topic is this run's own, and now has no limit.
  bool lift_limit() {
    if (!producer_.has_created(topic_.name()) ||
        producer_.options().new_topic.config.is_set("retention.ms") ||
        std::exchange(has_tried_lifting_, true))
      return false;
    if (!is_dry_run_) {
      const auto admin = backend_.admin();
      if (!admin || !(*admin)->alter_topic(topic_.info(), {.set = {{"retention.ms", "-1"}}}, false))
        return false;
      producer_.options().reporter.routine(fmt::format(
          "the new topic '{}' gets retention.ms=-1, to keep its old records", topic_.name()));
    }
    is_lifted_ = true;
    return true;
  }

  Backend& backend_;
  const bool is_dry_run_;
  Producer& producer_;
  TopicProducer& topic_;
  std::time_t second_ = 0;
  TimestampMs now_;  ///< It is read once in each second.
  /// It is indexed by partition. A deque keeps references valid while it grows.
  std::deque<PartitionAge> ages_;
  bool has_looked_ = false;
  bool has_tried_lifting_ = false;
  bool is_lifted_ = false;
};

}  // namespace

Result<std::int64_t> SourceRetention::ask() {
  TRY_ASSIGN(const auto admin, backend_.admin());
  TRY_ASSIGN(TopicInfo topic, admin->find_topic(topic_));
  TRY(admin->load_config(topic));
  // The records of a directory without known configs never expire.
  if (!topic.config_known) return backend_.store() != nullptr ? INT64_MAX : 0;
  if (!topic.config.is_set("retention.ms")) {
    TRY_ASSIGN(const auto defaults, broker_topic_defaults(backend_, topic_));
    if (defaults) topic.config.inherit(*defaults);
  }
  const TopicConfig& config = topic.config;
  const bool expires =
      config.deletes() && config.is_set_or_inherited("retention.ms") && config.retention_ms() >= 0;
  return expires ? config.retention_ms() : INT64_MAX;
}

void guard_retention(ProducerOptions& options, Backend& backend, bool is_dry_run) {
  if (!options.brings_times) return;
  options.make_retention_check = [&backend, is_dry_run](Producer& producer, TopicProducer& topic) {
    return std::make_unique<RetentionGuard>(backend, is_dry_run, producer, topic);
  };
}

}  // namespace spool
