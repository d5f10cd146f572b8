#include "io/disk_watch.h"

#include <algorithm>
#include <functional>
#include <thread>

namespace spool {

DiskWatch& DiskWatch::instance() {
  // Never destroyed: threads may still call the file system at exit.
  static auto* const watch = new DiskWatch;  // NOLINT(cppcoreguidelines-owning-memory)
  return *watch;
}

void DiskWatch::watch(const std::string& directory) {
  if (now_ != 0) return;
  directory_ = directory;
  now_ = 1;
}

DiskWatch::Call::Call(std::string_view path, bool is_sync) : is_sync_(is_sync) {
  DiskWatch& watch = instance();
  const std::int64_t now = watch.now_;
  if (now == 0 || !path.starts_with(watch.directory_)) return;
  path.remove_prefix(watch.directory_.size());
  if (!path.empty() && path.front() != '/' && !watch.directory_.ends_with('/')) return;
  const std::size_t first = std::hash<std::thread::id>()(std::this_thread::get_id());
  for (std::size_t i = 0; i < watch.began_.size() && slot_ == nullptr; ++i) {
    auto& slot = watch.began_[(first + i) % watch.began_.size()];
    if (std::int64_t free = 0; slot.compare_exchange_strong(free, now)) slot_ = &slot;
  }
}

DiskWatch::Call::~Call() {
  if (slot_ == nullptr) return;
  slot_->store(0, std::memory_order_release);
  if (is_sync_) instance().synced_at_ = instance().now_.load();
}

DiskWatch::Waits DiskWatch::look() {
  const std::int64_t now = now_++;
  Waits out{0, now - synced_at_};
  for (const auto& slot : began_)
    if (const std::int64_t began = slot; began != 0)
      out.oldest_call = std::max(out.oldest_call, now - began);
  return out;
}

}  // namespace spool
