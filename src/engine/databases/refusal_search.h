#pragma once
/// Finds the items of a batch that a database refuses, by choosing the ranges to try. The ranges
/// that succeed cover all other items, in order. An item is bad only if it fails alone.

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace spool {

/// Indexes of a batch's items. By default it has all of them.
struct ItemRange {
  std::size_t first = 0;
  std::size_t end = SIZE_MAX;

  [[nodiscard]] std::size_t size() const { return end - first; }
};

/// Until done(), try next(), and report the outcome.
class RefusalSearch {
 public:
  explicit RefusalSearch(std::size_t count) : count_(count), step_(count) {}

  [[nodiscard]] bool done() const { return at_ == count_; }
  [[nodiscard]] ItemRange next() const {
    if (at_ < suspects_.first) return {at_, suspects_.first};
    if (at_ < suspects_.end)
      return {at_, at_ + std::max<std::size_t>((suspects_.end - at_) / 2, 1)};
    return {at_, std::min(at_ + step_, count_)};
  }
  void on_success() {
    const bool is_searching = at_ < suspects_.end;
    at_ = next().end;
    if (!is_searching) step_ = std::min(2 * step_, count_);
  }
  /// `blamed` is where the database has seen the fault. It only saves tries, and may be wrong.
  /// Returns true if the range was a single item, which is then bad.
  [[nodiscard]] bool on_failure(ItemRange blamed) {
    const ItemRange tried = next();
    if (tried.size() > 1) {
      suspects_ = {std::max(blamed.first, tried.first), std::min(blamed.end, tried.end)};
      if (suspects_.first >= suspects_.end) suspects_ = tried;
      return false;
    }
    // The next bad item is probably about as far away as this one was.
    step_ = std::max<std::size_t>(2 * (at_ - after_last_bad_), 1);
    after_last_bad_ = ++at_;
    suspects_ = {0, 0};
    return true;
  }

 private:
  const std::size_t count_;
  std::size_t step_;    ///< So many items are tried at once while there are no suspects.
  std::size_t at_ = 0;  ///< All earlier items are stored or bad.
  std::size_t after_last_bad_ = 0;
  ItemRange suspects_{0, 0};
};

}  // namespace spool
