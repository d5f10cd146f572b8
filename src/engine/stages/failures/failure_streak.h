#pragma once
/// The rule of --max-failures. Failed records are held until one succeeds, and only then become
/// dead letters. If the limit is reached first, the job stops, and none of them is set aside.

#include <cstdint>
#include <optional>

namespace spool {

class FailureStreak {
 public:
  explicit FailureStreak(std::optional<std::int64_t> limit) : limit_(limit) {}

  /// Says what becomes of a failed record.
  enum class Verdict : std::uint8_t {
    kSetAside,
    kHold,
    kRelease,  ///< It is held, but the caller must now end the streak. That bounds the memory.
    kStop,
  };
  /// A failure that does not count, such as a record that --where cannot test, neither ends nor
  /// extends a streak. But it must not be committed before the failures that are held.
  [[nodiscard]] Verdict add(bool counts) {
    if (counts) ++length_;
    if (!holds()) return Verdict::kSetAside;
    if (counts) return is_at_limit() ? Verdict::kStop : Verdict::kHold;
    return ++uncounted_ < kUncountedMax ? Verdict::kHold : Verdict::kRelease;
  }
  void end() { length_ = uncounted_ = 0; }

  [[nodiscard]] std::int64_t length() const { return length_; }
  [[nodiscard]] bool holds() const { return limit_ && length_ > 0; }
  [[nodiscard]] bool is_at_limit() const { return limit_ && length_ >= *limit_; }

 private:
  static constexpr std::int64_t kUncountedMax = 1000;

  std::optional<std::int64_t> limit_;
  std::int64_t length_ = 0;
  std::int64_t uncounted_ = 0;
};

}  // namespace spool
