#include "backend/producer.h"

#include <algorithm>
#include <random>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "backend/record_limit.h"
#include "backend/resume/saved_definition.h"
#include "base/clock.h"
#include "base/shell_words.h"
#include "store/internal_topics.h"
#include "store/upkeep.h"

namespace spool {
namespace {

/// However slow the looks for added partitions are, they take at most a tenth of the time.
constexpr std::int64_t kTimePerLook = 10;
/// Each look at so many topics' configs delays the next one by a millisecond.
constexpr std::int64_t kConfigsPerMs = 8;
/// The least time between two looks that refused records cause.
constexpr std::int64_t kRefusalLookMs = 100;

/// Whether `now` is the same topic, with further partitions after those that are `known`.
bool has_grown(const TopicInfo& known, const TopicInfo& now) {
  return now.id == known.id && now.partitions.size() > known.partitions.size() &&
         std::equal(known.partitions.begin(), known.partitions.end(), now.partitions.begin());
}

Result<void> check_partition(const ProducerOptions& options, const TopicInfo& topic,
                             PartitionId partition, Errc code, std::string_view hint) {
  if (std::binary_search(topic.partitions.begin(), topic.partitions.end(), partition)) return {};
  return fail(code,
              fmt::format("topic '{}' has no partition {}; it has {}", topic.name,
                          partition.value(), topic.partitions.size()),
              {std::string(hint),
               "to add partitions, run: " +
                   options.command(fmt::format("topics alter {} -p {}", shell_word(topic.name),
                                               std::int64_t{partition.value()} + 1))});
}

}  // namespace

bool fits_batch(const ProducerRecord& record, Codec codec, Compressor compressor,
                std::size_t limit) {
  if (codec == Codec::kNone || record.bytes() > kRecordBytesMax) return false;
  BatchBuilder alone;
  alone.add(record.timestamp, record.key, record.value, record.headers);
  const auto batch = alone.seal(codec, &compressor, limit);
  return batch && batch->size() <= limit;
}

Error missing_key(std::string_view topic, std::string_view hint) {
  return Error{
      Errc::kInvalid, 0,
      fmt::format("the record has no key, but topic '{}' is compacted and requires one", topic)}
      .with_hint(std::string(hint));
}

TopicProducer::TopicProducer(TopicInfo info, const ProducerOptions& options)
    : info_(std::move(info)),
      options_(options),
      kind_(options.partitioner.value_or(options.default_partitioner)),
      // A broker's directory may lack partitions: records are spread over those that it has.
      partitioner_(kind_, static_cast<std::int32_t>(info_.partitions.size()),
                   std::random_device()()) {
  derive_settings();
}

void TopicProducer::derive_settings() {
  needs_key_ = info_.config_known && info_.config.compacts();
  record_bytes_max_ = SIZE_MAX;
  if (const auto limit = info_.config.max_message_bytes())
    record_bytes_max_ =
        std::max(static_cast<std::size_t>(*limit), kRecordOverhead) - kRecordOverhead;
  const TopicConfig& c = info_.config;
  const auto applies = [&](std::string_view name) {
    return c.is_set(name) && !c.log_append_time();
  };
  before_max_ms_ =
      applies("message.timestamp.before.max.ms") ? c.message_timestamp_before_max_ms() : INT64_MAX;
  after_max_ms_ =
      applies("message.timestamp.after.max.ms") ? c.message_timestamp_after_max_ms() : INT64_MAX;
  // A topic in the directory of a Kafka broker may follow a default that no file has.
  const bool is_known = info_.config_known && (info_.ours || c.is_set_or_inherited("retention.ms"));
  const std::int64_t limit_ms = is_known ? c.retention_ms() : kKafkaRetentionMs;
  age_limit_ms_ = c.deletes() && !c.log_append_time() && limit_ms >= 0 ? limit_ms : INT64_MAX;
  // An assumed limit is no reason to refuse a record.
  may_expire_ = retention_ && is_known && age_limit_ms_ != INT64_MAX;
}

/// Otherwise the key needs no sample, which spares some small writes the read of the topic.
bool TopicProducer::hashes_differ(std::string_view key) const {
  const auto count = static_cast<std::int32_t>(chosen_from_);
  return count > 1 && partition_by_hash(PartitionerKind::kMurmur2, key, count) !=
                          partition_by_hash(PartitionerKind::kCrc32, key, count);
}

void TopicProducer::use_crc32() {
  kind_ = PartitionerKind::kCrc32;
  reseed(std::random_device()(), chosen_from_);
}

void TopicProducer::sample_keys() {
  may_sample_ = false;
  if (partition_count() == 1 || producer_->has_created(name()) || !options_.has_crc32_keys(info_))
    return;
  use_crc32();
  options_.reporter.routine(
      fmt::format("using --partitioner crc32, which has placed the keys of topic '{}'", name()));
}

/// A rerun must find each record where an interrupted run put it. So a job chooses before its first
/// checkpoint, and keeps that choice once it has begun.
void TopicProducer::keep_placement(ResumeFile& file) {
  if (const auto saved = saved_placement(file, name())) {
    if (may_sample_ && saved->uses_crc32) use_crc32();
    folds_keys_ = saved->folds_keys;
  } else {
    save_placement(file, name(),
                   {.uses_crc32 = partitioner_kind() == PartitionerKind::kCrc32,
                    .folds_keys = !options_.folds_partitions});
  }
  may_sample_ = false;
}

bool TopicProducer::renew_before_refusing() {
  const std::int64_t began = steady_ms();
  if (began < next_renewal_ms_) return false;
  const bool changed = producer_->take_config(*this, producer_->find_topic(name()));
  next_renewal_ms_ = began + std::max(kRefusalLookMs, kTimePerLook * (steady_ms() - began));
  return changed;
}

bool TopicProducer::fits_large(const ProducerRecord& record) {
  if (fits_compressed(record)) return true;
  return renew_before_refusing() &&
         (record.bytes() <= record_bytes_max_ || fits_compressed(record));
}

void TopicProducer::reseed(std::uint64_t seed, std::size_t partitions) {
  chosen_from_ = std::min(partitions, partition_count());
  partitioner_ = Partitioner(kind_, static_cast<std::int32_t>(chosen_from_), seed);
}

/// For what depends on the records, and so may first come up in a later run.
void TopicProducer::advise(std::string_view key, const std::string& text, const Hints& hints) {
  ResumeFile* const file = producer_ != nullptr ? producer_->resume_file() : nullptr;
  if (file == nullptr) return options_.reporter.advice(text, hints);
  file->advise_once(fmt::format("{}:{}", key, info_.name), text, hints);
}

bool TopicProducer::fits_compressed(const ProducerRecord& record) const {
  const Codec codec = codec_for(record);
  return fits_batch(record, codec,
                    Compressor(codec, options_.codec == codec ? options_.level : std::nullopt),
                    record_bytes_max_ + kRecordOverhead);
}

/// The records of one partition stay together, and so in order.
PartitionId TopicProducer::fold(PartitionId named) {
  const PartitionId instead =
      info_.partitions[static_cast<std::size_t>(named.value()) % folded_into()];
  if (std::exchange(folds_, Folds::kReported) != Folds::kReported && !folds_as_before())
    advise("folds",
           fmt::format("topic '{}' has fewer partitions than the input, so the records of "
                       "partition {} go to partition {}",
                       info_.name, named.value(), instead.value()),
           {"to keep them apart, create the topic with --partitions N"});
  return instead;
}

Result<void> TopicProducer::check(const ProducerRecord& record, std::string_view key_hint) {
  if (!record.key && needs_key_ && (!renew_before_refusing() || needs_key_))
    return fail(missing_key(info_.name, key_hint));
  if (record.timestamp == TimestampMs(0) && !keeps_timestamp_zero())
    return fail(Errc::kInvalid, "librdkafka would replace the timestamp 0 by the current time",
                {"use the timestamp 1, or the native client; -v shows why it is not used"});
  if (fits(record)) return {};
  const auto limit = info_.config.max_message_bytes().value_or(0);
  return fail(
      Errc::kTooLarge,
      fmt::format("{} bytes{} exceed the topic's max.message.bytes={}", record.bytes(),
                  std::cmp_greater(record.bytes(), limit) ? "" : " plus the batch overhead", limit),
      {"raise max.message.bytes with 'spool topics alter', or the brokers' message.max.bytes"});
}

Result<void> TopicProducer::check_timestamp(TimestampMs timestamp) {
  if (std::min(before_max_ms_, after_max_ms_) == INT64_MAX || timestamp < TimestampMs(0) ||
      !limits_timestamps())
    return {};
  const std::int64_t age = SystemClock().now() - timestamp;
  const auto allowed = [&] { return age <= before_max_ms_ && -age <= after_max_ms_; };
  if (allowed() || (renew_before_refusing() && allowed())) return {};
  return fail(Errc::kInvalid,
              fmt::format("the timestamp {} is outside the topic's message.timestamp.{}.max.ms={}",
                          timestamp.value(), age > 0 ? "before" : "after",
                          age > 0 ? before_max_ms_ : after_max_ms_));
}

Result<PartitionId> TopicProducer::assign(const ProducerRecord& record,
                                          std::optional<PartitionId> named,
                                          const Remedies& remedies) {
  if ((!record.key && needs_key_) || record.bytes() > record_bytes_max_ ||
      record.timestamp == TimestampMs(0))
    TRY(check(record, remedies.key));
  return choose(record, named, remedies.partition);
}

Result<PartitionId> TopicProducer::choose(const ProducerRecord& record,
                                          std::optional<PartitionId> named, std::string_view hint) {
  if (!named || !obeys_named_partitions() || (by_key_ && record.key))
    return partition_for(record.key);
  if ((folds_ != Folds::kNo || by_key_) && std::cmp_greater_equal(named->value(), folded_into()) &&
      (!record.key || folds_keys_ || folded_into() == 1))
    return fold(*named);
  TRY(check_partition(options_, info_, *named, Errc::kInvalid, hint));
  return *named;
}

/// Gives up the configs that the topic can do without, if the target refuses them.
Result<TopicInfo> Producer::create_as_allowed(const std::string& name, TopicSpec spec) {
  for (const std::size_t bytes : spec.preferred_limits) {
    if (std::cmp_greater_equal(spec.config.max_message_bytes().value_or(0), bytes)) break;
    TopicSpec wider = spec;
    TRY(wider.config.set("max.message.bytes", std::to_string(bytes)));
    auto created = create_topic(name, wider);
    if (created || !refuses_topic(created.error())) return created;
  }
  auto created = create_topic(name, spec);
  if (!created && created.error().code == Errc::kUsage && spec.config.remote_storage() &&
      options_.copy != ProducerOptions::Copy::kNothing) {
    for (const TopicConfigDef& def : topic_config_defs())
      if (def.use == ConfigUse::kTiered) spec.config.erase(def.name);
    created = create_topic(name, spec);
    if (created)
      options_.reporter.event(
          fmt::format("the target has no tiered storage, so '{}' is not tiered there", name));
  }
  return created;
}

Result<TopicInfo> Producer::find_or_create(const std::string& name, TopicSpec spec) {
  // A copy of a whole directory has the groups' offsets too.
  TRY(options_.copy == ProducerOptions::Copy::kBatches ? check_creatable(name)
                                                       : check_not_state(name));
  auto found = find_topic(name);
  if (!found && found.error().code != Errc::kNotFound) return found;
  if (resume_) TRY(resume_->check_target(name, found ? &*found : nullptr));
  if (found || !options_.create) return found;
  if (options_.partition && *options_.partition >= PartitionId(spec.partitions))
    return fail(
        Errc::kNotFound,
        fmt::format("{}, and would have no partition {}",
                    options_.place.lacks("topic", name).context, options_.partition->value()),
        {fmt::format("use --partitions to create more than {}", spec.partitions)});
  auto created = create_as_allowed(name, std::move(spec));
  if (created) created_.insert(name);
  if (created && options_.on_created) options_.on_created(name);
  if (created || created.error().code != Errc::kExists) return created;
  // Either another process created it first, or the name collides with that of another topic.
  found = find_topic(name);
  return found ? found : created;
}

Result<TopicProducer*> Producer::open_topic(std::string_view name) {
  if (const auto open = topics_.find(name); open != topics_.end()) return open->second;
  TRY_ASSIGN(const TopicInfo info, find_or_create(std::string(name), options_.new_topic));
  return open_topic(info);
}

Result<TopicProducer*> Producer::open_topic(const TopicInfo& info) {
  if (options_.partition)
    TRY(check_partition(options_, info, *options_.partition, Errc::kNotFound, {}));
  if (resume_) TRY(resume_->check_target(info.name, &info));
  TRY_ASSIGN(TopicProducer* const topic, add_topic(info));
  topic->producer_ = this;
  if (options_.make_retention_check) {
    topic->retention_ = options_.make_retention_check(*this, *topic);
    topic->derive_settings();
  }
  topic->may_sample_ = options_.has_crc32_keys && !options_.partition && !options_.partitioner &&
                       topic->kind_ == PartitionerKind::kMurmur2 &&
                       options_.copy != ProducerOptions::Copy::kBatches;
  if (resume_) topic->keep_placement(*resume_);
  if (options_.folds_partitions && (resume_ || created_.contains(info.name)))
    topic->folds_ = TopicProducer::Folds::kYes;
  if (topics_.empty() && !options_.partition) next_look_ms_ = steady_ms() + metadata_age_ms();
  return topics_[info.name] = topic;
}

std::vector<std::string> Producer::topics_to_check() {
  std::vector<std::string> names;
  for (const auto& [name, topic] : topics_)
    names.push_back(name);
  return names;
}

/// The topics that have gained partitions, as they are now. Sending reports a topic that was
/// deleted or cannot be reached.
std::map<TopicProducer*, TopicInfo> Producer::look_for_partitions() {
  const std::int64_t began = steady_ms();
  std::map<TopicProducer*, TopicInfo> grown;
  for (const std::string& name : topics_to_check()) {
    TopicProducer* const topic = topics_.at(name);
    auto now = find_topic(name);
    take_config(*topic, now);
    if (!now || !has_grown(topic->info(), *now)) continue;
    if (const auto added = add_partitions(*topic, *now); added) {
      grown.emplace(topic, std::move(*now));
    } else {
      options_.reporter.event(fmt::format("the added partitions of topic '{}' are not used: {}",
                                          name, added.error().message()));
    }
  }
  next_look_ms_ = began + std::max(metadata_age_ms(), kTimePerLook * (steady_ms() - began));
  return grown;
}

void Producer::tell_of_partitions(const TopicInfo& topic) const {
  options_.reporter.event(
      fmt::format("topic '{}' now has {} partitions", topic.name, topic.partitions.size()));
}

/// Returns whether the config has changed.
bool Producer::take_config(TopicProducer& topic, const Result<TopicInfo>& now) {
  TopicInfo& info = topic.info_;
  if (!now || now->id != info.id || !now->config_known || now->config == info.config) return false;
  info.config = now->config;
  info.config_known = true;
  topic.derive_settings();
  reconfigure(topic);
  return true;
}

void Producer::follow_configs(std::int64_t now_ms) {
  next_configs_ms_ = now_ms + 1;
  if (!configs_changed()) return;
  for (const auto& [name, topic] : topics_)
    if (topic->info().ours) take_config(*topic, find_topic(name));
  next_configs_ms_ += std::ssize(topics_) / kConfigsPerMs;
}

void Producer::follow_partitions() {
  const std::int64_t now_ms = steady_ms();
  if (now_ms >= next_configs_ms_) follow_configs(now_ms);
  if (resume_ || now_ms < next_look_ms_) return;
  for (auto& [topic, now] : look_for_partitions()) {
    tell_of_partitions(now);
    topic->info_.partitions = std::move(now.partitions);
    topic->info_.replicas = std::move(now.replicas);
    topic->reseed(std::random_device()(), topic->partition_count());
  }
}

/// Whether an interrupted run has stored records that this one has yet to send and compare.
bool Producer::has_unpassed_records() const {
  for (std::int32_t source = 0; source < std::ssize(resume_->input().sources); ++source)
    for (const auto& [name, topic] : topics_)
      if (topic->stored_ahead(source, std::nullopt) >= resume_->source(source).next) return true;
  return false;
}

bool Producer::must_reopen() {
  if (must_reopen_ || !resume_) return must_reopen_;
  // The first new record must already keep a partition that now exists.
  const bool urgent =
      std::ranges::any_of(topics_, [](const auto& t) { return t.second->folds_as_before(); }) &&
      !has_unpassed_records();
  if (!urgent && steady_ms() < next_look_ms_) return false;
  const auto grown = look_for_partitions();
  for (const auto& [name, topic] : topics_) {
    const TopicInfo& now = grown.contains(topic) ? grown.at(topic) : topic->info();
    const auto count = static_cast<std::int32_t>(now.partitions.size());
    // An interrupted run may have chosen from fewer partitions than this one found at its start.
    TargetProgress::Target& saved = resume_->target().targets.at(name);
    const bool saved_fewer = !saved.keep && saved.partitions != 0 && saved.partitions < count;
    if (!grown.contains(topic) && !saved_fewer) continue;
    if (has_unpassed_records()) return false;
    if (saved_fewer) saved.partitions = count;
    tell_of_partitions(now);
    must_reopen_ = true;
  }
  return must_reopen_;
}

Result<void> Producer::checkpoint(const InputProgress& /*input*/, Save save) {
  if (save == Save::kBeside) (void)flush();
  return save == Save::kBeside && !failed() ? Result<void>() : finish();
}

void Producer::prepare_wait(WaitSet& wait) {
  wait.add(wake_fd());
}

Result<void> Producer::commit_transaction(const TransactionOffsets* /*offsets*/) {
  return fail(Errc::kUsage, "the producer is not transactional");
}

}  // namespace spool
