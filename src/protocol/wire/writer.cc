#include "protocol/wire/writer.h"

#include <fmt/format.h>

namespace spool::wire {

Error Writer::error(const Api& api) const {
  return {Errc::kTooLarge, 0,
          fmt::format("{} version {}, field {}: a string of over {} bytes cannot be sent", api.name,
                      version_, ok() ? "none" : bad_field_, kStringBytesMax)};
}

void Writer::put_length(std::uint64_t n) {
  out_.bytes.make_room(kVarlongBytesMax);
  out_.bytes.set_end(put_uvarint(out_.bytes.end(), n));
}

void Writer::put_count(std::int64_t n, bool compact) {
  if (compact) {
    put_length(static_cast<std::uint64_t>(n + 1));
  } else {
    number(static_cast<std::int32_t>(n));
  }
}

void Writer::put_string(std::string_view text, bool compact) {
  if (text.size() > kStringBytesMax) {
    if (ok()) bad_field_ = field_;
    text = {};
  }
  if (compact) {
    put_length(text.size() + 1);
  } else {
    number(static_cast<std::int16_t>(text.size()));
  }
  out_.bytes.append(as_bytes(text));
}

void Writer::put_null_string(bool compact) {
  if (compact) {
    put_length(0);
  } else {
    number(std::int16_t{-1});
  }
}

void Writer::put_bytes(Bytes bytes, bool compact) {
  put_count(static_cast<std::int64_t>(bytes.size()), compact);
  out_.bytes.append(bytes);
}

void Writer::put_records(const Records& records, bool compact) {
  if (const auto* bytes = std::get_if<Bytes>(&records)) {
    put_bytes(*bytes, compact);
  } else if (const auto* slice = std::get_if<FileSlice>(&records)) {
    put_count(slice->bytes, compact);
    if (slice->bytes > 0) out_.holes.push_back({out_.bytes.size(), *slice});
  } else {
    put_count(-1, compact);
  }
}

void Writer::add_tagged(std::uint32_t tag, Bytes field) {
  CHECK(tags_->count == 0 || tag > tags_->last);
  const std::size_t size_max = 2 * kVarlongBytesMax;
  tags_->bytes.make_room(size_max);
  tags_->bytes.set_end(put_uvarint(put_uvarint(tags_->bytes.end(), tag), field.size()));
  tags_->bytes.append(field);
  tags_->last = tag;
  ++tags_->count;
}

}  // namespace spool::wire
