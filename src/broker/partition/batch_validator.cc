#include "broker/partition/batch_validator.h"

#include <algorithm>

#include <fmt/format.h>

#include "broker/partition/replication.h"
#include "log/lookup.h"
#include "log/records_flaw.h"
#include "record/builder.h"
#include "record/rewriter.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

/// What Kafka takes where a topic says nothing.
constexpr std::int64_t kMessageBytesMax = 1048588;
constexpr std::size_t kScratchKeep = std::size_t{1} << 20;

/// Looks at what the batch holds. Says `takes_long` where that is more than `bytes_max`.
std::optional<Appended> refuse_records(const BatchView& batch, bool keys,
                                       Decompressor& decompressor, Buffer& scratch,
                                       std::size_t bytes_max) {
  const auto flaw = records_flaw(batch, decompressor, scratch, bytes_max);
  if (!flaw) {
    Appended out = refused(ErrorCode::kInvalidRecord, flaw.error().message());
    out.takes_long = bytes_max < kDecompressedBytesMax;
    return out;
  }
  if (!flaw->empty()) return refused(ErrorCode::kInvalidRecord, *flaw);
  if (!keys) return std::nullopt;
  auto records = open_records(batch, decompressor, bytes_max, scratch);
  if (!records) return refused(ErrorCode::kCorruptMessage, records.error().message());
  while (const RecordView* r = records->next())
    if (!r->key)
      return refused(ErrorCode::kInvalidRecord,
                     "a compacted topic cannot accept a record without a key");
  return std::nullopt;
}

/// Some clients leave out how new the newest record is: brokers work it out. Where the records do
/// not read nothing is changed, and whoever looks at them says why.
void complete_time(MutableBytes batch, BatchHeader& header, Decompressor& decompressor,
                   Buffer& scratch, std::size_t bytes_max) {
  if (header.max_timestamp >= header.base_timestamp) return;
  auto records = open_records({header, batch}, decompressor, bytes_max, scratch);
  if (!records) return;
  TimestampMs newest = kNoTimestamp;
  while (const RecordView* r = records->next())
    newest = std::max(newest, r->timestamp);
  if (!records->ok()) return;
  set_max_timestamp(batch, newest);
  header.max_timestamp = newest;
}

}  // namespace

Appended refused(ErrorCode code, std::string message) {
  Appended out;
  out.error = code;
  out.message = std::move(message);
  return out;
}

/// A client that tries again finds it open, or another server.
Appended refused_as_closed() {
  return refused(ErrorCode::kNotLeaderOrFollower, "the partition was closed");
}

BatchValidator::Verdict BatchValidator::validate(MutableBytes records, Rules rules, bool replicated,
                                                 std::optional<std::int64_t> budget) {
  Verdict out;
  if (check_batch(records, out.header) != BatchState::kWhole) {
    out.rejection = refused(ErrorCode::kCorruptMessage,
                            "the record batch is corrupt, incomplete or not in format version 2");
  } else if (out.header.size() != static_cast<std::int64_t>(records.size())) {
    out.rejection = refused(ErrorCode::kInvalidRecord,
                            "a produce request may have only one batch per partition");
  } else {
    scratch_.clear();
    if (rules == Rules::kClients && budget)
      complete_time(records, out.header, decompressor_, scratch_,
                    static_cast<std::size_t>(*budget));
    out.rejection = check({out.header, records}, rules, replicated, budget);
    out.decompressed_bytes = static_cast<std::int64_t>(scratch_.size());
    scratch_.shrink(kScratchKeep);
  }
  return out;
}

std::optional<Appended> BatchValidator::check(const BatchView& batch, Rules rules, bool replicated,
                                              std::optional<std::int64_t> budget) {
  const BatchHeader& h = batch.header;
  const std::int64_t bytes_max =
      config_.max_message_bytes().value_or(rules == Rules::kLocal ? h.size() : kMessageBytesMax);
  if (h.size() > bytes_max)
    return refused(ErrorCode::kMessageTooLarge,
                   fmt::format("the batch has {} bytes, but max.message.bytes is {}; send smaller "
                               "batches or raise the limit",
                               h.size(), bytes_max));
  if (replicated && h.size() > kReplicaBatchBytesMax)
    return refused(ErrorCode::kMessageTooLarge,
                   fmt::format("the batch has {} bytes, but a cluster replicates batches of at "
                               "most {}; send smaller batches",
                               h.size(), kReplicaBatchBytesMax));
  if (h.control())
    return refused(ErrorCode::kInvalidRecord, "clients may not write control batches");
  if (h.transactional() && h.producer_id < 0)
    return refused(ErrorCode::kInvalidRecord, "a transactional batch must have a producer id");
  if (h.producer_id >= 0 && (h.producer_epoch < 0 || h.base_sequence < 0))
    return refused(ErrorCode::kInvalidRecord,
                   "a batch with a producer id must have an epoch and a sequence number");
  if (h.count == 0 || h.count != h.last_offset_delta + 1)
    return refused(ErrorCode::kInvalidRecord,
                   "the batch is empty or its offsets are not consecutive");
  if (rules == Rules::kClients)
    if (auto no = check_timestamp(h)) return no;
  if (!budget) return std::nullopt;
  const RecordPolicy wanted = policy(h, rules);
  if (wanted.recompress) {
    Appended out = refused(ErrorCode::kInvalidRecord, "the batch must be recompressed");
    out.takes_long = true;
    return out;
  }
  return refuse_records(batch, wanted.require_keys, decompressor_, scratch_,
                        static_cast<std::size_t>(*budget));
}

std::optional<Appended> BatchValidator::check_timestamp(const BatchHeader& header) const {
  if (config_.log_append_time()) return std::nullopt;
  const std::int64_t now = clock_.now().value();
  const std::int64_t before = config_.message_timestamp_before_max_ms();
  const std::int64_t after = config_.message_timestamp_after_max_ms();
  const std::int64_t newest = header.max_timestamp.value();
  if (newest < 0 || (newest - now <= after && (now <= before || newest >= now - before)))
    return std::nullopt;
  return refused(
      ErrorCode::kInvalidTimestamp,
      fmt::format("timestamp {} is outside the range that message.timestamp.{}.max.ms allows",
                  newest, newest > now ? "after" : "before"));
}

RecordPolicy BatchValidator::policy(const BatchHeader& header, Rules rules) const {
  if (rules != Rules::kClients) return {};
  const std::optional<Codec> codec = config_.compression_type();
  if (!codec || *codec == header.codec()) return {true, config_.compacts(), std::nullopt, 0};
  return {true, config_.compacts(), codec, config_.compression_level(*codec)};
}

std::optional<Appended> RecordPolicy::apply(MutableBytes records, Buffer& recompressed) const {
  BatchView batch{BatchHeader::decode(records.data()), records};
  {
    Decompressor decompressor;
    Buffer scratch;
    if (fill_max_timestamp)
      complete_time(records, batch.header, decompressor, scratch, kDecompressedBytesMax);
    auto no = refuse_records(batch, require_keys, decompressor, scratch, kDecompressedBytesMax);
    if (no || !recompress) return no;
  }
  if (auto done = repack(batch, *recompress, level, kDecompressedBytesMax, recompressed); !done)
    return refused(kafka::error_code_of(done.error()), done.error().message());
  return std::nullopt;
}

}  // namespace spool::broker
