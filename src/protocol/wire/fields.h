#pragma once
/// How a message of the wire is described, once, for all who walk over it.
///
/// A message, and every structure inside one, is a struct whose members' initialisers are the
/// protocol's defaults, with
///
///     static void fields(auto& io, auto& m) {
///       io("name", m.name);                                // in every version
///       io("leader_epoch", m.leader_epoch, since(9));      // from version 9 on
///       io("rack", m.rack, since(1).until(4));             // in versions 1 to 4
///       io("topics", m.topics, null_since(1));             // may be null from version 1 on
///       io.tagged(0, "cluster_id", m.cluster_id, since(12));       // tagged field 0
///       io.tagged(1, "epoch", m.epoch, since(12), kUnknownEpoch);  // its default is not T{}
///     }
///
/// which names the fields in the order of the wire, the tagged ones last and by their tags.
/// Walkers: Reader, Writer, Dumper (dump.h) and Filler (random.h). What a member's type means on
/// the wire:
///
///     bool, intN_t, uintN_t, an enum of those, double    that many bytes, big-endian
///     std::string_view, Bytes, Uuid                      string, bytes, 16 bytes
///     std::vector<T>                                     array
///     a struct                                           its fields, in place
///     std::optional of a string, bytes, vector, struct   nullable; tagged: may be absent
///     Records                                            nullable bytes, or a part of a file
///
/// From the message's version `flexible_from` on, lengths are compact and each structure ends with
/// its tagged fields. Strings and bytes are borrowed: by a message that was read, from the frame;
/// by one to be written, from whoever fills it (see Scratch).

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/uuid.h"

namespace spool::wire {

/// Versions of a message, both ends included.
struct Versions {
  std::int16_t first = 0;
  std::int16_t last = 0;
  [[nodiscard]] constexpr bool has(std::int16_t version) const {
    return first <= version && version <= last;
  }
};

inline constexpr std::int16_t kNever = std::numeric_limits<std::int16_t>::max();

/// What all versions of a message share; a message names its own as `kApi`.
struct Api {
  std::int16_t key = -1;  ///< -1: no request, but a part of one
  std::string_view name;
  Versions versions;  ///< those that the description covers
  std::int16_t flexible_from = kNever;
};

/// In which versions a field is there, and from which on it may be null (where its type can).
struct Gate {
  std::int16_t first = 0;
  std::int16_t last = kNever;
  std::int16_t null_first = 0;
  bool compact = true;
  [[nodiscard]] constexpr Gate until(std::int16_t version) const {
    Gate gate = *this;
    gate.last = version;
    return gate;
  }
  [[nodiscard]] constexpr Gate null_since(std::int16_t version) const {
    Gate gate = *this;
    gate.null_first = version;
    return gate;
  }
  [[nodiscard]] constexpr bool has(std::int16_t version) const {
    return first <= version && version <= last;
  }
};
[[nodiscard]] constexpr Gate since(std::int16_t version) {
  return {.first = version};
}
/// `version` is the last one that has the field.
[[nodiscard]] constexpr Gate until(std::int16_t version) {
  return {.last = version};
}
[[nodiscard]] constexpr Gate null_since(std::int16_t version) {
  return {.null_first = version};
}
/// Never compact: the one exception of the protocol, the client's name in the request header.
[[nodiscard]] constexpr Gate never_compact() {
  return {.compact = false};
}

/// Bytes of an open file that are sent from there. `keep` holds what must not go away meanwhile.
struct FileSlice {
  int fd = -1;
  std::int64_t position = 0;
  std::uint32_t bytes = 0;
  std::shared_ptr<const void> keep;
};

/// Record batches: null, borrowed bytes, or a slice of a segment (never in a message that was
/// read).
using Records = std::variant<std::monostate, Bytes, FileSlice>;

/// An encoded message: `bytes`, into which the slices of `holes` belong, each in front of the byte
/// at its place, in order. So it is sent as bytes [0, holes[0].at), holes[0].slice, bytes
/// [holes[0].at, holes[1].at) and so on.
struct Hole {
  std::size_t at = 0;
  FileSlice slice;
};

/// Keeps strings that a message borrows; addresses stay as they are until it goes.
class Scratch {
 public:
  [[nodiscard]] std::string_view keep(std::string text) {
    return texts_.emplace_back(std::move(text));
  }

 private:
  std::deque<std::string> texts_;
};

template <class T>
inline constexpr bool kIsVector = false;
template <class T>
inline constexpr bool kIsVector<std::vector<T>> = true;
template <class T>
inline constexpr bool kIsOptional = false;
template <class T>
inline constexpr bool kIsOptional<std::optional<T>> = true;
/// Everything else is a struct with `fields`.
template <class T>
inline constexpr bool kIsStruct =
    std::is_class_v<T> && !kIsVector<T> && !kIsOptional<T> &&
    !std::is_same_v<T, std::string_view> && !std::is_same_v<T, Bytes> && !std::is_same_v<T, Uuid> &&
    !std::is_same_v<T, Records>;

}  // namespace spool::wire
