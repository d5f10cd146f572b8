#include "protocol/wire/reader.h"

#include <algorithm>
#include <cstring>

#include <fmt/format.h>

namespace spool::wire {

Result<> known_version(const Api& api, std::int16_t version) {
  if (api.versions.has(version)) return {};
  return fail(Errc::kUnsupported,
              fmt::format("{} version {} is not supported, only {} to {}", api.name, version,
                          api.versions.first, api.versions.last));
}

bool Reader::done() {
  if (ok() && at_ != end_) {
    field_ = "";
    flawed("bytes are left over");
  }
  return ok();
}

Error Reader::error(const Api& api) const {
  return {too_much_ ? Errc::kTooLarge : Errc::kInvalid, 0,
          fmt::format("{} version {}, byte {}{}{}: {}", api.name, version_, flaw_position_,
                      *flaw_field_ == 0 ? "" : ", field ", flaw_field_,
                      flaw_ == nullptr ? "nothing is wrong" : flaw_)};
}

void Reader::flawed(const char* flaw) {
  if (flaw_ == nullptr) {
    flaw_ = flaw;
    flaw_field_ = field_;
    flaw_position_ = static_cast<std::size_t>(at_ - begin_);
  }
  at_ = end_;
}

void Reader::too_short() {
  flawed("the message ends too early");
}
void Reader::null_found() {
  flawed("it must not be null");
}

std::uint32_t Reader::length32() {
  std::uint64_t value = 0;
  const std::size_t taken = get_uvarint(at_, end_, value);
  if (taken == 0 || taken > kVarintBytesMax || value > std::numeric_limits<std::uint32_t>::max()) {
    flawed("a varint is truncated or too long");
    return 0;
  }
  at_ += taken;
  return static_cast<std::uint32_t>(value);
}

std::int64_t Reader::string_length(bool compact) {
  const std::int64_t n = compact ? std::int64_t{length32()} - 1 : number<std::int16_t>();
  if (!ok()) return 0;
  if (n < -1 || n > static_cast<std::int64_t>(kStringBytesMax)) {
    flawed("a string length is invalid");
    return 0;
  }
  return n;
}

std::int64_t Reader::bytes_length(bool compact) {
  const std::int64_t n = compact ? std::int64_t{length32()} - 1 : number<std::int32_t>();
  if (!ok()) return 0;
  if (n < -1) {
    flawed("a length is negative");
    return 0;
  }
  return n;
}

std::int64_t Reader::array_length(bool compact) {
  return bytes_length(compact);
}

Bytes Reader::take(std::int64_t n) {
  if (n > static_cast<std::int64_t>(left())) {
    too_short();
    return {};
  }
  const Bytes out{at_, static_cast<std::size_t>(n)};
  at_ += n;
  return out;
}

Uuid Reader::uuid() {
  Uuid::Raw raw{};
  if (const Bytes bytes = take(static_cast<std::int64_t>(raw.size())); !bytes.empty())
    std::memcpy(raw.data(), bytes.data(), raw.size());
  return Uuid::from(raw);
}

std::size_t Reader::room_for(std::int64_t n, std::size_t element_bytes) {
  const auto count = static_cast<std::size_t>(n);
  if (count > left()) {
    flawed("the element count exceeds the remaining bytes");
    return 0;
  }
  if (count > memory_left_ / element_bytes) {
    too_much_ = ok();
    flawed("there are too many elements for one message");
    return 0;
  }
  memory_left_ -= count * element_bytes;
  return count;
}

const std::byte* Reader::begin_tagged() {
  const std::byte* const outer_end = end_;
  field_ = "(tagged)";
  const std::uint32_t n = length32();
  if (n > left()) too_short();
  if (ok()) end_ = at_ + n;
  return outer_end;
}

void Reader::end_tagged(const std::byte* outer_end, bool known) {
  if (ok() && known && at_ != end_) flawed("the size of a tagged field does not match its content");
  at_ = ok() ? end_ : outer_end;
  end_ = outer_end;
}

}  // namespace spool::wire
