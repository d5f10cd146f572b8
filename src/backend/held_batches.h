#pragma once
/// Sealed batches that wait for the moment at which all of them are written: in memory, and beyond
/// a few megabytes in a file without a name, which the kernel removes with the process.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/result.h"

namespace spool::client {

/// Not thread-safe.
class HeldBatches {
 public:
  /// The file is made in `dir`.
  explicit HeldBatches(std::string dir) : dir_(std::move(dir)) {}
  ~HeldBatches();
  HeldBatches(const HeldBatches&) = delete;
  HeldBatches& operator=(const HeldBatches&) = delete;

  /// Copies the batch; `lane` is what each() calls it by.
  [[nodiscard]] Result<void> add(std::size_t lane, Bytes batch);
  enum class Order {
    kAsAdded,
    kByLane,  ///< one lane after the other, each as added
  };
  /// Gives a copy of each; as often as wanted. The first error of `call` ends it.
  [[nodiscard]] Result<void> each(
      Order order, const std::function<Result<void>(std::size_t lane, MutableBytes batch)>& call);
  /// Each lane that has any, perhaps several times.
  void each_lane(const std::function<void(std::size_t lane)>& call) const {
    for (const Held& held : held_)
      call(held.lane);
  }
  void clear();

  [[nodiscard]] bool empty() const { return held_.empty(); }
  [[nodiscard]] std::size_t count() const { return held_.size(); }
  [[nodiscard]] std::int64_t bytes() const { return bytes_; }

 private:
  struct Held {
    std::size_t lane = 0;
    std::size_t bytes = 0;
    std::int64_t at = 0;  ///< behind those that were added before
  };
  [[nodiscard]] Result<void> spill();
  [[nodiscard]] Result<void> read(const Held& held, MutableBytes out) const;

  const std::string dir_;
  std::vector<Held> held_;
  Buffer memory_;  ///< those that are not in the file: the last ones
  int fd_ = -1;
  std::int64_t in_file_ = 0;
  std::int64_t bytes_ = 0;
};

}  // namespace spool::client
