#pragma once
/// The threads that a command lends to the library: one for each other core, begun when there is
/// first something to do for them.

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>
#include <vector>

#include "base/helpers.h"

namespace spool {

/// The destructor waits for the pieces that are being done.
class Crew final : public Helpers {
 public:
  /// `size` threads, the caller's counted; 0: default_size().
  explicit Crew(std::size_t size = 0) : size_(size) {}
  ~Crew() override;
  /// The cores that CPU affinity and cgroup quotas leave to this process, eight at most.
  [[nodiscard]] static std::size_t default_size();
  [[nodiscard]] std::size_t size() const override { return size_ > 0 ? size_ : default_size(); }
  void ask(const std::shared_ptr<SharedWork>& work) override;
  void forget(const std::shared_ptr<SharedWork>& work) override;

 private:
  void help();

  const std::size_t size_;
  std::mutex mutex_;  ///< guards all below
  std::condition_variable changed_;
  std::vector<std::shared_ptr<SharedWork>> works_;
  std::uint64_t asked_ = 0;  ///< how often
  bool stop_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace spool
