#include "consume/exec_topic.h"

#include <algorithm>
#include <random>

#include <fmt/format.h>

#include "backend/directory/server_options.h"
#include "consume/exec_output.h"
#include "produce/batcher.h"
#include "produce/produce_topic.h"
#include "record/builder.h"

namespace spool {

ExecTopic::ExecTopic(Store& store, TopicInfo topic, FramingOptions framing)
    : store_(store),
      topic_(std::move(topic)),
      framing_(std::move(framing)),
      codec_(topic_.config.compression_type().value_or(Codec::kNone)),
      partitioner_(PartitionerKind::kMurmur2, static_cast<std::int32_t>(topic_.partitions.size()),
                   std::random_device()()),
      transaction_(store, server_options(), true) {
  if (codec_ != Codec::kNone)
    compressor_ = std::make_unique<Compressor>(codec_, topic_.config.compression_level(codec_));
}

Result<std::unique_ptr<ExecTopic>> ExecTopic::open(Store& store, const ConsumeOptions& options) {
  TRY_ASSIGN(TopicInfo topic, find_or_create(store, *options.group.to, ProduceOptions()));
  FramingOptions framing = framing_of_outputs(options, topic.config.max_message_bytes());
  TRY(Framer::make(framing));
  return std::unique_ptr<ExecTopic>(new ExecTopic(store, std::move(topic), std::move(framing)));
}

Result<void> ExecTopic::hold(int output) {
  now_ = store_.env().clock.now();
  TRY(each_printed(output, framing_, [this](const ParsedRecord& record, Framer& framer) {
    return add(record, framer);
  }));
  for (auto& [partition, builder] : open_)
    if (!builder.empty()) TRY(seal(partition, builder));
  return {};
}

Result<void> ExecTopic::add(const ParsedRecord& record, Framer& framer) {
  if (!record.key && topic_.config_known && topic_.config.compacts())
    return framer.bad(Errc::kInvalid,
                      fmt::format("no key in it, and topic '{}' is compacted", topic_.name));
  PartitionId partition;
  if (record.partition) {
    partition = *record.partition;
    if (!std::binary_search(topic_.partitions.begin(), topic_.partitions.end(), partition))
      return framer.bad(Errc::kInvalid,
                        lacks_partition(topic_.name, partition, std::ssize(topic_.partitions)));
  } else {
    partition =
        topic_.partitions[static_cast<std::size_t>(partitioner_.choose(record.key).value())];
  }
  BatchBuilder& builder = open_.try_emplace(partition).first->second;
  const std::size_t bytes = content_bytes(record.key, record.value, record.headers) +
                            10 * record.headers.size() + kRecordOverhead;
  const std::size_t most =
      std::min(Batcher::kBatchBytesDefault,
               static_cast<std::size_t>(topic_.config.max_message_bytes().value_or(INT32_MAX)));
  if (!builder.empty() && builder.size() + bytes > most) TRY(seal(partition, builder));
  TimestampMs time = record.timestamp.value_or(now_);
  if (time == kNoTimestamp) time = now_;
  builder.add(time, record.key, record.value, record.headers);
  return {};
}

Result<void> ExecTopic::seal(PartitionId partition, BatchBuilder& builder) {
  TRY_ASSIGN(const MutableBytes batch, builder.seal(codec_, compressor_.get()));
  TRY(transaction_.hold(topic_, partition, batch));
  builder.reset();
  builder.shrink(4 * Batcher::kBatchBytesDefault);
  partitioner_.batch_done();
  return {};
}

}  // namespace spool
