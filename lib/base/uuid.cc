#include "base/uuid.h"

#include <cstring>
#include <sys/random.h>

#include "base/check.h"
#include "base/encoding.h"

namespace spool {

namespace {

constexpr std::size_t kTextLength = 22;

}  // namespace

Uuid Uuid::random() {
  Uuid id;
  do {
    CHECK(::getrandom(id.bytes_.data(), id.bytes_.size(), 0) ==
          static_cast<ssize_t>(id.bytes_.size()));
    id.bytes_[6] = static_cast<unsigned char>((id.bytes_[6] & 0x0fU) | 0x40U);
    id.bytes_[8] = static_cast<unsigned char>((id.bytes_[8] & 0x3fU) | 0x80U);
  } while (id.text().front() == '-');
  return id;
}

std::optional<Uuid> Uuid::parse(std::string_view text) {
  if (text.size() != kTextLength || text.find_first_of("+/") != text.npos) return std::nullopt;
  // Like Kafka, ignore the last four bits: two more digits move them into bytes that are dropped.
  const std::string raw = from_base64url(std::string(text) + "AA");
  Uuid id;
  if (raw.size() < id.bytes_.size()) return std::nullopt;
  std::memcpy(id.bytes_.data(), raw.data(), id.bytes_.size());
  return id;
}

std::string Uuid::text() const {
  return to_base64url({reinterpret_cast<const char*>(bytes_.data()), bytes_.size()});
}

}  // namespace spool
