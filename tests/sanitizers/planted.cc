// Linked into a copy of spool, to which it adds the fault that SPOOL_PLANTED names.

#include <atomic>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <thread>

#include <climits>

namespace {

volatile int value = INT_MAX;

void race() {
  std::atomic<bool> written{false};
  std::thread other([&] {
    value = 1;
    written.store(true, std::memory_order_relaxed);
  });
  while (!written.load(std::memory_order_relaxed))
    std::this_thread::yield();
  value = 2;
  other.join();
}

[[gnu::constructor]] void plant() {
  const char* const name = std::getenv("SPOOL_PLANTED");
  const std::string_view fault = name != nullptr ? name : "";
  if (fault == "race") race();
  if (fault == "integer-overflow") value = value + 1;
  if (fault == "heap-overflow") {
    const auto size = static_cast<std::size_t>(value % 64);
    value = std::make_unique<int[]>(size)[size];
  }
}

}  // namespace
