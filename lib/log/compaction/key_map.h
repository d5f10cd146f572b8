#pragma once
/// The newest offset of each key, in an amount of memory that is given. Keys are told apart by
/// XXH3-128: that two of them have the same hash is as likely as that the disk lies unnoticed.

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "base/ids.h"

namespace spool {

/// Open addressing over 20 bytes a key. Not thread-safe.
class KeyMap {
 public:
  /// For as many keys as fit into `bytes`, and no more than `keys_wanted`; at least one.
  KeyMap(std::size_t bytes, std::int64_t keys_wanted);

  /// Forgets all; offsets from `origin` on are put from now on.
  void clear(Offset origin);
  /// Offsets come in ascending order. False when there is no room for another key, or the offset is
  /// too far from the origin: then nothing is changed.
  [[nodiscard]] bool put(std::string_view key, Offset offset);
  [[nodiscard]] std::optional<Offset> find(std::string_view key) const;

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t capacity() const { return size_max_; }

 private:
  struct Hash {
    std::uint64_t low;
    std::uint64_t high;
    bool operator==(const Hash&) const = default;
  };
  [[nodiscard]] static Hash hash_of(std::string_view key);
  /// Where the hash is, or the free place where it belongs.
  [[nodiscard]] std::size_t place_of(const Hash& hash) const;

  std::size_t slots_;
  std::size_t size_max_;
  std::size_t size_ = 0;
  Offset origin_;
  std::unique_ptr<Hash[]> hashes_;            ///< not initialised where the slot is free
  std::unique_ptr<std::uint32_t[]> offsets_;  ///< from the origin, plus one; 0: free
};

}  // namespace spool
