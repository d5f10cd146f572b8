#pragma once
/// Keeps one number for each key of a topic, in 24 bytes. A key is known only by 96 bits of its
/// hash, so two of a billion keys collide with a chance below 1e-11.

#include <cstdint>
#include <string_view>
#include <vector>

namespace spool {

struct KeyHash {
  explicit KeyHash(std::string_view key);
  std::uint64_t low;
  std::uint32_t high;
  std::uint32_t share;  ///< These further bits divide keys that do not fit the memory together.
};

class KeyIndex {
 public:
  struct Entry {
    std::uint64_t low = 0;
    std::uint32_t high = 0;
    bool is_used = false;
    std::uint8_t state = 0;  ///< This and `number` are the caller's, and 0 in a new entry.
    std::uint64_t number = 0;
  };

  /// Returns null if the key is absent.
  [[nodiscard]] Entry* find(const KeyHash& key);
  /// Finds or adds the key. The entry is valid until the next call.
  Entry& add(const KeyHash& key);
  /// Returns whether more than one further key would need over half of the usable memory.
  [[nodiscard]] bool is_full() const { return is_full_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

 private:
  [[nodiscard]] Entry& slot_of(std::uint64_t low, std::uint32_t high);

  std::vector<Entry> entries_ = std::vector<Entry>(64);
  std::size_t size_ = 0;
  bool is_full_ = false;
};

}  // namespace spool
