#include "record/rewriter.h"

#include <algorithm>
#include <cstring>

#include "base/crc32c.h"
#include "record/record_fields.h"

namespace spool {

namespace {

void encode_header(std::byte* at, const BatchHeader& h) {
  store_be<std::int64_t>(at + batch_field::kBaseOffset, h.base_offset.value());
  store_be<std::int32_t>(at + batch_field::kLength, h.length);
  store_be<std::int32_t>(at + batch_field::kLeaderEpoch, h.leader_epoch.value());
  store_be<std::int8_t>(at + batch_field::kMagic, h.magic);
  store_be<std::uint16_t>(at + batch_field::kAttributes, h.attributes);
  store_be<std::int32_t>(at + batch_field::kLastOffsetDelta, h.last_offset_delta);
  store_be<std::int64_t>(at + batch_field::kBaseTimestamp, h.base_timestamp.value());
  store_be<std::int64_t>(at + batch_field::kMaxTimestamp, h.max_timestamp.value());
  store_be<std::int64_t>(at + batch_field::kProducerId, h.producer_id);
  store_be<std::int16_t>(at + batch_field::kProducerEpoch, h.producer_epoch);
  store_be<std::int32_t>(at + batch_field::kBaseSequence, h.base_sequence);
  store_be<std::int32_t>(at + batch_field::kCount, h.count);
}

}  // namespace

Result<void> repack(const BatchView& batch, Codec codec, int level, std::size_t bytes_max,
                    std::size_t limit, Buffer& out) {
  Buffer plain;
  Bytes records = batch.block();
  if (batch.header.codec() != Codec::kNone) {
    Decompressor decompressor;
    TRY(decompressor.decompress(batch.header.codec(), records, bytes_max, plain));
    records = plain.bytes();
  }
  out.clear();
  out.resize(kBatchHeaderBytes);
  if (codec == Codec::kNone) {
    out.append(records);
  } else {
    TRY(Compressor(codec, level).compress(records, out, limit));
  }
  if (out.size() > kBlockBytesMax)
    return fail(Errc::kTooLarge, "the rewritten batch exceeds 2 GiB");
  BatchHeader header = batch.header;
  header.length = static_cast<std::int32_t>(out.size() - kBatchLengthOverhead);
  header.attributes = static_cast<std::uint16_t>(
      (header.attributes & ~batch_attribute::kCodecMask) | static_cast<std::uint16_t>(codec));
  encode_header(out.data(), header);
  store_be<std::uint32_t>(out.data() + batch_field::kCrc,
                          crc32c(out.bytes().subspan(batch_field::kAttributes)));
  return {};
}

void BatchRewriter::begin(const BatchHeader& from, std::optional<TimestampMs> horizon) {
  header_ = from;
  header_.count = 0;
  has_horizon_ = horizon || (from.attributes & batch_attribute::kDeleteHorizon) != 0;
  if (horizon) {
    header_.base_timestamp = *horizon;
    header_.attributes =
        static_cast<std::uint16_t>(header_.attributes | batch_attribute::kDeleteHorizon);
  }
  if (!from.append_time()) header_.max_timestamp = kNoTimestamp;
  buffer_.clear();
  buffer_.resize(kBatchHeaderBytes);
}

void BatchRewriter::add(const RecordView& r) {
  if (header_.count == 0 && !has_horizon_) header_.base_timestamp = r.timestamp;
  if (!header_.append_time())
    header_.max_timestamp =
        header_.count == 0 ? r.timestamp : std::max(header_.max_timestamp, r.timestamp);
  const std::int64_t time_delta = r.timestamp - header_.base_timestamp;
  const std::int64_t offset_delta = r.offset - header_.base_offset;
  std::size_t length = 1 + varint_size(time_delta) + varint_size(offset_delta) +
                       nullable_size(r.key) + nullable_size(r.value) +
                       varint_size(static_cast<std::int64_t>(r.headers->size()));
  for (const HeaderView& h : *r.headers)
    length += nullable_size(h.name) + nullable_size(h.value);
  buffer_.make_room(kVarintBytesMax + length);
  std::byte* p = put_varint(buffer_.end(), static_cast<std::int64_t>(length));
  *p++ = std::byte{0};
  p = put_varint(p, time_delta);
  p = put_varint(p, offset_delta);
  p = put_nullable(p, r.key);
  p = put_nullable(p, r.value);
  p = put_varint(p, static_cast<std::int64_t>(r.headers->size()));
  for (const HeaderView& h : *r.headers) {
    p = put_bytes(p, h.name);
    p = put_nullable(p, h.value);
  }
  buffer_.set_end(p);
  ++header_.count;
}

Bytes BatchRewriter::seal(Buffer& out) {
  header_.length = static_cast<std::int32_t>(out.size() - kBatchLengthOverhead);
  encode_header(out.data(), header_);
  store_be<std::uint32_t>(out.data() + batch_field::kCrc,
                          crc32c(out.bytes().subspan(batch_field::kAttributes)));
  return out.bytes();
}

Result<Bytes> BatchRewriter::finish() {
  const Codec codec = header_.codec();
  if (codec == Codec::kNone) return seal(buffer_);
  compressed_.clear();
  compressed_.resize(kBatchHeaderBytes);
  Compressor& compressor = compressors_.try_emplace(codec, codec).first->second;
  // The header still has the old size, which is known to fit the topic.
  TRY(compressor.compress(buffer_.bytes().subspan(kBatchHeaderBytes), compressed_,
                          static_cast<std::size_t>(header_.size())));
  return seal(compressed_);
}

Bytes BatchRewriter::empty(const BatchHeader& from) {
  header_ = from;
  header_.count = 0;
  header_.base_timestamp = kNoTimestamp;
  header_.attributes = static_cast<std::uint16_t>(
      from.attributes & ~(batch_attribute::kCodecMask | batch_attribute::kDeleteHorizon));
  buffer_.clear();
  buffer_.resize(kBatchHeaderBytes);
  return seal(buffer_);
}

void BatchRewriter::shrink(std::size_t capacity_max) {
  buffer_.shrink(capacity_max);
  compressed_.shrink(capacity_max);
}

}  // namespace spool
