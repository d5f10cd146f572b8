#include "io/file_cache.h"

namespace spool {

FileCache::Entry FileCache::look_up(Fs& fs, const std::string& path) {
  constexpr std::int64_t kCachedBytesMin = 2048;
  const auto now = fs.stat(path);
  {
    const std::lock_guard guard(mutex_);
    if (const auto known = entries_.find(path); known != entries_.end()) {
      const FileStat& then = known->second.stat;
      if (now && now->same_file(then) && now->size == then.size && now->modified == then.modified)
        return known->second;
      entries_.erase(known);
    }
  }
  if (!now || now->size < kCachedBytesMin) return {};
  auto file = fs.open(path, OpenMode::kRead, 0);
  if (!file) return {};
  const auto opened = (*file)->stat();
  return opened ? Entry{std::move(*file), *opened, nullptr} : Entry{};
}

void FileCache::keep(const std::string& path, const Entry& entry) {
  const std::lock_guard guard(mutex_);
  if (entry.file) entries_[path] = entry;
}

}  // namespace spool
