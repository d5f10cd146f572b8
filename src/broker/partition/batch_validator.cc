#include "broker/partition/batch_validator.h"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "base/crc32c.h"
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

/// Kafka's Java client reads only a single frame of independent blocks, without a dictionary id.
bool is_portable_lz4(Bytes frame) {
  constexpr std::uint32_t kMagic = 0x184D2204, kBlockSizeMask = 0x7FFFFFFF;
  constexpr unsigned kIndependent = 0x20, kBlockChecksum = 0x10, kContentSize = 0x08,
                     kContentChecksum = 0x04, kDictionary = 0x01;
  constexpr std::size_t kFrameHeaderBytes = 7;
  const auto word = [&](std::size_t position) {
    return std::byteswap(load_be<std::uint32_t>(frame.data() + position));
  };
  if (frame.size() < kFrameHeaderBytes || word(0) != kMagic) return false;
  const auto has = [&](unsigned flag) { return (std::to_integer<unsigned>(frame[4]) & flag) != 0; };
  if (!has(kIndependent) || has(kDictionary)) return false;
  for (std::size_t at = kFrameHeaderBytes + (has(kContentSize) ? 8U : 0U);
       at + 4 <= frame.size();) {
    const std::size_t size = word(at) & kBlockSizeMask;
    at += 4;
    if (size == 0) return at + (has(kContentChecksum) ? 4U : 0U) == frame.size();
    at += size + (has(kBlockChecksum) ? 4U : 0U);
  }
  return false;
}

/// Whether the batch is as the client built it, so that a retry would fail in the same way.
bool arrived_intact(Bytes batch) {
  if (batch.size() < kBatchHeaderBytes) return false;
  const BatchHeader h = BatchHeader::decode(batch.data());
  return h.magic == 2 && h.size() == std::ssize(batch) &&
         h.crc == crc32c(batch.subspan(batch_field::kAttributes));
}

/// Like Kafka, lets a client claim LogAppendTime only where CreateTime can replace it.
bool misuses_append_time(const BatchHeader& h, const RecordPolicy& policy) {
  return h.append_time() && (policy.log_append_time || h.max_timestamp == kNoTimestamp);
}

const char* timestamp_violation(TimestampMs time, const BatchHeader& h,
                                const RecordPolicy& policy) {
  if (misuses_append_time(h, policy))
    return "a producer must not set the timestamp type to LogAppendTime";
  if (time == kNoTimestamp) return nullptr;
  if (time < policy.earliest)
    return "the timestamp is outside the range that message.timestamp.before.max.ms allows";
  if (time > policy.latest)
    return "the timestamp is outside the range that message.timestamp.after.max.ms allows";
  return nullptr;
}

/// Returns the max timestamp of the uncompressed records in `block`, or the rejection.
std::expected<TimestampMs, Appended> check_client_records(Bytes block, const BatchHeader& h,
                                                          const RecordPolicy& policy) {
  const auto summary = summarize_records(block, h);
  if (summary && summary->lower_bound >= policy.earliest && summary->newest <= policy.latest &&
      (summary->all_have_keys || !policy.require_keys) && !misuses_append_time(h, policy))
    return std::max(summary->newest, kNoTimestamp);

  RecordIterator records(block, h.count, Offset(0), h.last_offset_delta, h.base_timestamp,
                         h.max_timestamp, false);
  Appended out;
  TimestampMs newest = kNoTimestamp;
  std::int32_t index = 0;
  for (; const RecordView* r = records.next(); ++index) {
    newest = std::max(newest, r->timestamp);
    const bool lacks_key = policy.require_keys && !r->key;
    const char* const reason = lacks_key ? "a compacted topic cannot accept a record without a key"
                                         : timestamp_violation(r->timestamp, h, policy);
    if (reason == nullptr) continue;
    if (out.invalid_records.size() < kInvalidRecordsMax)
      out.invalid_records.push_back({index, reason});
    // An invalid timestamp decides the error code, wherever it is in the batch.
    if (!lacks_key && out.error != ErrorCode::kInvalidTimestamp) {
      out.error = ErrorCode::kInvalidTimestamp;
      out.message =
          fmt::format("record {} with timestamp {}: {}", index, r->timestamp.value(), reason);
    } else if (out.error == ErrorCode::kNone) {
      out.error = ErrorCode::kInvalidRecord;
      out.message = reason;
    }
  }
  if (!records.ok())
    out = refused(ErrorCode::kInvalidRecord,
                  index < h.count ? fmt::format("record {} of the batch is malformed", index)
                                  : "extra bytes follow the last record of the batch");
  if (out.error == ErrorCode::kNone) return newest;
  return std::unexpected(std::move(out));
}

/// Validates the records, and corrects the header in both `batch` and `header`. Sets `takes_long`
/// if they decompress to more than `bytes_max`.
std::optional<Appended> refuse_records(MutableBytes batch, BatchHeader& header,
                                       const RecordPolicy& policy, Decompressor& decompressor,
                                       Buffer& scratch, std::size_t bytes_max) {
  const auto unreadable = [&](const Error& error) {
    Appended out = refused(ErrorCode::kInvalidRecord, error.message());
    out.takes_long = error.code == Errc::kTooLarge && bytes_max < kDecompressedBytesMax;
    return out;
  };
  if (!policy.correct_header) {
    const auto flaw = records_flaw({header, batch}, decompressor, scratch, bytes_max);
    if (!flaw) return unreadable(flaw.error());
    if (flaw->empty()) return std::nullopt;
    return refused(ErrorCode::kInvalidRecord, *flaw);
  }
  Bytes block = batch.subspan(kBatchHeaderBytes);
  if (header.codec() != Codec::kNone) {
    const auto done = decompressor.decompress(header.codec(), block, bytes_max, scratch);
    if (!done) return unreadable(done.error());
    block = scratch.bytes();
  }
  auto newest = check_client_records(block, header, policy);
  if (!newest) return std::move(newest.error());
  if (header.append_time() || header.max_timestamp != *newest) {
    store_be(batch.data() + batch_field::kAttributes,
             static_cast<std::uint16_t>(header.attributes & ~batch_attribute::kAppendTime));
    set_max_timestamp(batch, *newest);  // renews the CRC
    header = BatchHeader::decode(batch.data());
  }
  return std::nullopt;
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
                                                 std::optional<std::int64_t> budget) const {
  Verdict out;
  if (check_batch(records, out.header) != BatchState::kWhole) {
    // Clients retry the second error.
    out.rejection =
        arrived_intact(records)
            ? refused(ErrorCode::kInvalidRecord,
                      "the batch has an invalid base offset, record count or compression type")
            : refused(ErrorCode::kCorruptMessage,
                      "the record batch is corrupt, incomplete or not in format version 2");
  } else if (out.header.size() != static_cast<std::int64_t>(records.size())) {
    out.rejection = refused(ErrorCode::kInvalidRecord,
                            "a produce request may have only one batch per partition");
  } else {
    out.rejection = check_header(out.header, rules, replicated);
  }
  if (out.rejection || !budget) return out;
  const RecordPolicy wanted = policy({out.header, records}, rules);
  if (wanted.recompress) {
    out.rejection = refused(ErrorCode::kInvalidRecord, "the batch must be recompressed");
    out.rejection->takes_long = true;
    return out;
  }
  // For each thread: kept by each partition, they would cost a mebibyte or more apiece.
  thread_local Decompressor decompressor;
  thread_local Buffer scratch;
  scratch.clear();
  out.rejection = refuse_records(records, out.header, wanted, decompressor, scratch,
                                 static_cast<std::size_t>(*budget));
  out.decompressed_bytes = static_cast<std::int64_t>(scratch.size());
  scratch.shrink(kScratchKeep);
  return out;
}

std::optional<Appended> BatchValidator::check_header(const BatchHeader& h, Rules rules,
                                                     bool replicated) const {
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
  return std::nullopt;
}

RecordPolicy BatchValidator::policy(const BatchView& batch, Rules rules) const {
  RecordPolicy out;
  if (rules == Rules::kLocal) return out;
  out.correct_header = true;
  out.require_keys = config_.compacts();
  out.log_append_time = config_.log_append_time();
  if (!out.log_append_time) {
    const std::int64_t now = std::max<std::int64_t>(clock_.now().value(), 0);
    out.earliest = TimestampMs(now - config_.message_timestamp_before_max_ms());
    out.latest =
        TimestampMs(now + std::min(config_.message_timestamp_after_max_ms(), INT64_MAX - now));
  }
  const Codec codec = config_.compression_type().value_or(batch.header.codec());
  if (codec != batch.header.codec() || (codec == Codec::kLz4 && !is_portable_lz4(batch.block()))) {
    out.recompress = codec;
    out.level = config_.compression_level(codec);
    out.batch_limit = static_cast<std::size_t>(std::min<std::int64_t>(
        config_.max_message_bytes().value_or(kMessageBytesMax), kReplicaBatchBytesMax));
  }
  return out;
}

std::optional<Appended> RecordPolicy::apply(MutableBytes records, Buffer& recompressed) const {
  BatchView batch{BatchHeader::decode(records.data()), records};
  {
    Decompressor decompressor;
    Buffer scratch;
    auto no =
        refuse_records(records, batch.header, *this, decompressor, scratch, kDecompressedBytesMax);
    if (no || !recompress) return no;
  }
  if (auto done =
          repack(batch, *recompress, level, kDecompressedBytesMax, batch_limit, recompressed);
      !done)
    return refused(kafka::error_code_of(done.error()), done.error().message());
  return std::nullopt;
}

}  // namespace spool::broker
