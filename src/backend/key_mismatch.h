#pragma once
/// What a job with --key-from has learnt about the rows that it has stored in a compacted topic:
/// whether their tombstones would get the same keys. consume saves it in its commits, and replay in
/// its resume file.

#include <cstdint>
#include <string_view>

namespace spool {

/// It only ever rises, until the target is filled anew.
enum class KeyMismatch : std::uint8_t {
  kNone,
  /// A row's tombstone would get no key, and the row's new key is not its old one. A fallback to
  /// $key that is added later is therefore wrong.
  kOldKey,
  kTombstoneKey,  ///< A row's tombstone would get another key than the row.
};

/// Returns the word that is saved, which is empty for kNone.
[[nodiscard]] constexpr std::string_view key_mismatch_word(KeyMismatch mismatch) {
  using enum KeyMismatch;
  return mismatch == kNone ? "" : mismatch == kOldKey ? "old" : "tombstone";
}

/// Returns kNone for an unknown word.
[[nodiscard]] constexpr KeyMismatch parse_key_mismatch(std::string_view word) {
  using enum KeyMismatch;
  if (word == key_mismatch_word(kTombstoneKey)) return kTombstoneKey;
  return word == key_mismatch_word(kOldKey) ? kOldKey : kNone;
}

}  // namespace spool
