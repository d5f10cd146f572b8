#include "backend/directory/replay_writer.h"

#include <algorithm>

#include "backend/directory/batcher.h"
#include "backend/directory/directory_backend.h"
#include "backend/directory/server_options.h"
#include "backend/directory/topic_changes.h"
#include "base/check.h"
#include "record/builder.h"

namespace spool {

namespace {

/// Open batches of all partitions together.
constexpr std::size_t kReplayOpenMax = std::size_t{8} << 20;
/// Segments may be tiny, in tests say; batches need not follow.
constexpr std::int64_t kReplaySegmentMin = std::int64_t{16} << 10;
constexpr std::size_t kReplayBuilders = 8;
/// What is not synced when a sync is waited for.
constexpr std::int64_t kReplayUnsyncedMax = std::int64_t{64} << 20;

}  // namespace

std::unique_ptr<ReplayTarget> DirectoryBackend::replay_target(const ProducerOptions& options) {
  return std::make_unique<ReplayWriter>(*store_, options);
}

ReplayWriter::ReplayWriter(Store& store, ProducerOptions options)
    : store_(store), options_(std::move(options)), appenders_(store) {
  AppenderCache::use_half_of_the_files();  // the rest is for the sources
}
ReplayWriter::~ReplayWriter() = default;

Result<TopicInfo> ReplayWriter::find_topic(const std::string& name) {
  return store_.find_topic(name);
}

Result<TopicInfo> ReplayWriter::create_topic(const std::string& name, std::int32_t partitions,
                                             const TopicConfig& config) {
  return client::TopicChanges(store_, server_options()).create(name, partitions, config);
}

std::size_t ReplayWriter::add_topic(TopicInfo info) {
  Topic& t = topics_.emplace_back();
  if (const auto limit = info.config.max_message_bytes())
    t.batch_bytes_max = static_cast<std::size_t>(*limit);
  const auto segment =
      static_cast<std::size_t>(std::max(segment_bytes_of(info), kReplaySegmentMin));
  t.batch_bytes = std::min({options_.batch_bytes.value_or(Batcher::kBatchBytesDefault),
                            t.batch_bytes_max / 2 + 1, segment / 2});
  t.codec = options_.codec ? options_.codec : info.config.compression_type();
  t.info = std::move(info);
  return topics_.size() - 1;
}

std::unique_ptr<BatchBuilder> ReplayWriter::spare_builder() {
  if (spare_.empty()) return std::make_unique<BatchBuilder>();
  auto builder = std::move(spare_.back());
  spare_.pop_back();
  return builder;
}

/// The partition's slot, with an open batch that can take the record.
Result<ReplayWriter::Slot*> ReplayWriter::slot_for(std::size_t number, PartitionId partition,
                                                   const OutgoingRecord& record,
                                                   std::size_t bytes) {
  Topic& topic = topics_[number];
  if (bytes > topic.batch_bytes_max) return fail(record_too_large(record, topic.info.name));
  Slot& slot = topic.slots[partition];
  const std::size_t most = std::min(topic.batch_bytes_max, 2 * topic.batch_bytes);
  const Codec codec = topic.codec.value_or(record.codec);
  if (slot.builder && (slot.producer_id != record.producer_id || slot.codec != codec ||
                       slot.builder->size() + bytes > most))
    TRY(append(number, partition, slot));
  if (!slot.builder) {
    slot.builder = spare_builder();
    slot.producer_id = record.producer_id;
    slot.codec = codec;
  }
  return &slot;
}

/// After the slot's batch has grown from `before` bytes.
Result<void> ReplayWriter::grown(std::size_t number, PartitionId partition, Slot& slot,
                                 std::size_t before) {
  open_bytes_ += slot.builder->size() - before;
  if (slot.builder->size() >= topics_[number].batch_bytes) return append(number, partition, slot);
  if (open_bytes_ > kReplayOpenMax) return flush();
  return {};
}

Result<void> ReplayWriter::add(std::size_t number, PartitionId partition,
                               const OutgoingRecord& record) {
  TRY_ASSIGN(Slot* const slot,
             slot_for(number, partition, record, record.contents().bytes() + kRecordOverhead));
  const std::size_t before = slot->builder->size();
  slot->builder->add(record.timestamp, record.key, record.value, record.headers);
  slot->last_source = record.source_offset;
  return grown(number, partition, *slot, before);
}

Result<BatchBuilder::Taken> ReplayWriter::add_delimited(std::size_t number, PartitionId partition,
                                                        const OutgoingRecord& first,
                                                        std::string_view text, char delimiter,
                                                        std::size_t value_max) {
  // The last value may exceed the batch size, but must not take the batch past the topic's limit.
  const std::size_t batch_bytes = topics_[number].batch_bytes;
  value_max = std::min(value_max, batch_bytes / 2);
  if (batch_bytes < 4 * kRecordOverhead || text.find(delimiter) > value_max)
    return BatchBuilder::Taken{};
  TRY_ASSIGN(Slot* const slot, slot_for(number, partition, first, 0));
  const std::size_t before = slot->builder->size();
  const auto taken =
      slot->builder->add_delimited(first.timestamp, text, delimiter, value_max, batch_bytes);
  slot->last_source = first.source_offset + (taken.records - 1);
  TRY(grown(number, partition, *slot, before));
  return taken;
}

Result<void> ReplayWriter::flush() {
  if (failed_) return fail(*failed_);
  if (open_bytes_ == 0) return {};
  for (std::size_t number = 0; number < topics_.size(); ++number)
    for (auto& [partition, slot] : topics_[number].slots)
      if (slot.builder) TRY(append(number, partition, slot));
  open_bytes_ = 0;
  return {};
}

Result<Compressor*> ReplayWriter::compressor(const Topic& topic, Codec codec) {
  if (codec == Codec::kNone) return static_cast<Compressor*>(nullptr);
  const int level = options_.level.value_or(topic.info.config.compression_level(codec));
  const auto key = std::pair(codec, level);
  const auto found = compressors_.find(key);
  if (found != compressors_.end()) return &found->second;
  return &compressors_.try_emplace(key, codec, level).first->second;
}

Result<void> ReplayWriter::append(std::size_t number, PartitionId partition, Slot& slot) {
  if (failed_) return fail(*failed_);
  auto done = append_open(number, partition, slot);
  if (!done) failed_ = done.error();
  return done;
}

Result<void> ReplayWriter::append_open(std::size_t number, PartitionId partition, Slot& slot) {
  Topic& topic = topics_[number];
  auto builder = std::move(slot.builder);
  open_bytes_ -= std::min(open_bytes_, builder->size() - kBatchHeaderBytes);
  const std::int32_t count = builder->count();
  if (slot.producer_id >= 0)
    builder->set_producer(
        slot.producer_id, 0,
        static_cast<std::int32_t>((slot.last_source.value() - (count - 1)) & INT32_MAX));
  TRY_ASSIGN(Compressor* const how, compressor(topic, slot.codec));
  TRY_ASSIGN(const MutableBytes sealed, builder->seal(slot.codec, how));
  TRY_ASSIGN(auto to, appender(number, partition));
  TRY_ASSIGN(const Appender::Appended at, to->append(sealed));
  note_appended(std::move(to), static_cast<std::int64_t>(sealed.size()));
  appended_ += count;
  if (on_appended) on_appended(number, partition, at.last + 1, count);
  builder->reset();
  builder->shrink(4 * Batcher::kBatchBytesDefault);
  if (spare_.size() < kReplayBuilders) spare_.push_back(std::move(builder));
  return {};
}

Result<std::shared_ptr<client::PartitionWriter>> ReplayWriter::appender(std::size_t number,
                                                                        PartitionId partition) {
  const TopicInfo& info = topics_[number].info;
  TRY_ASSIGN(auto found, appenders_.get(info, partition));
  if (found) return found;
  TRY(sync_now({}));  // all are in use: what is synced is let go
  TRY_ASSIGN(found, appenders_.get(info, partition));
  CHECK(found);
  return found;
}

void ReplayWriter::note_appended(std::shared_ptr<client::PartitionWriter> appender,
                                 std::int64_t bytes) {
  bytes_ += bytes;
  unsynced_bytes_ += bytes;
  client::PartitionWriter* const key = appender.get();
  dirty_.try_emplace(key, std::move(appender));
}

bool ReplayWriter::may_sync() {
  if (unsynced_bytes_ > kReplayUnsyncedMax) return true;
  const std::lock_guard guard(mutex_);
  return !syncing_;
}

void ReplayWriter::begin_sync(Then then) {
  std::vector<std::shared_ptr<client::PartitionWriter>> all;
  for (auto& [key, appender] : std::exchange(dirty_, {}))
    all.push_back(std::move(appender));
  unsynced_bytes_ = 0;
  {
    const std::lock_guard guard(mutex_);
    syncing_ = true;
  }
  if (failed_) then = {};
  worker_.run([this, all = std::move(all), then = std::move(then)]() mutable {
    Result<void> done;
    for (const auto& appender : all)
      if (done) done = appender->sync();
    all.clear();  // let go before anybody hears of it: who waits may want to close one
    if (done && then) done = then();
    const std::lock_guard guard(mutex_);
    syncing_ = false;
    if (!done && !error_) error_ = done.error();
    done_.notify_one();
  });
}

Result<void> ReplayWriter::wait_for_sync() {
  std::unique_lock guard(mutex_);
  done_.wait(guard, [&] { return !syncing_; });
  if (error_) return fail(*error_);
  return {};
}

Result<void> ReplayWriter::sync_beside(Then then) {
  TRY(wait_for_sync());
  begin_sync(std::move(then));
  return {};
}

Result<void> ReplayWriter::sync_now(Then then) {
  TRY(wait_for_sync());
  begin_sync(std::move(then));
  return wait_for_sync();
}

}  // namespace spool
