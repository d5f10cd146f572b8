#pragma once
/// The parsed contents of files that are only ever replaced whole, such as the list of topics. A
/// command that consults one for each partition would otherwise cost the square of their number.

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "io/fs.h"

namespace spool {

/// Thread-safe. A path must always be asked for with the same type.
class FileCache {
 public:
  /// What `read` returns for the file as it is now.
  template <class T>
  [[nodiscard]] Result<std::shared_ptr<const T>> get(Fs& fs, const std::string& path,
                                                     const auto& read) {
    Entry entry = look_up(fs, path);
    if (!entry.value) {
      TRY_ASSIGN(T value, read());
      entry.value = std::make_shared<const T>(std::move(value));
      keep(path, entry);
    }
    return std::static_pointer_cast<const T>(entry.value);
  }

 private:
  struct Entry {
    std::shared_ptr<File> file;  ///< held open, so that no later file gets its inode
    FileStat stat;
    std::shared_ptr<const void> value;
  };
  /// If the entry has no value, it has the file only if that is large enough to be worth keeping.
  [[nodiscard]] Entry look_up(Fs& fs, const std::string& path);
  void keep(const std::string& path, const Entry& entry);

  std::mutex mutex_;
  std::map<std::string, Entry> entries_;
};

}  // namespace spool
