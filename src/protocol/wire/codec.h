#pragma once
/// Messages from bytes and to bytes. The two templates are compiled once for each message, in
/// the .cc beside the message's header (instantiate.h); whoever reads and writes messages includes
/// only this.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/result.h"
#include "protocol/wire/fields.h"

namespace spool::wire {

/// The most that the vectors of one message take in memory when it is read: a few bytes on the
/// wire can stand for many elements.
inline constexpr std::size_t kDecodedBytesMax = std::size_t{64} << 20;
inline constexpr std::size_t kStringBytesMax = 32767;  ///< longer ones cannot be written or read

/// Where messages are written to; more is appended. See Hole for how it is sent.
struct Output {
  Buffer bytes;
  std::vector<Hole> holes;

  void clear() {
    bytes.clear();
    holes.clear();
  }
  /// All that will be sent, the slices counted.
  [[nodiscard]] std::size_t size() const {
    std::size_t n = bytes.size();
    for (const Hole& hole : holes)
      n += hole.slice.bytes;
    return n;
  }
};

/// What to make of bytes behind a message.
enum class Rest : std::uint8_t {
  kRefused,
  /// As Kafka's brokers do: librdkafka ends its question for all topics with three bytes too many.
  kIgnored,
};

/// Reads a message that must fill `body`; its strings and bytes are borrowed from there. Fields
/// that the version lacks keep their defaults, unknown tagged fields are skipped. Errors:
/// kUnsupported when M has no such version, kInvalid naming the field, kTooLarge when more than
/// kDecodedBytesMax would be needed.
template <class M>
[[nodiscard]] Result<M> read(Bytes body, std::int16_t version, Rest rest = Rest::kRefused);

/// Appends `message`. What the version has no field for is left out, whatever it holds: a handler
/// fills all it knows. Null where the version allows none is written as empty. Errors: kUnsupported
/// as above, kTooLarge for a string over kStringBytesMax (then `out` holds a part of the message).
template <class M>
[[nodiscard]] Result<> write(const M& message, std::int16_t version, Output& out);

}  // namespace spool::wire
