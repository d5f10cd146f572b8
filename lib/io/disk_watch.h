#pragma once
/// Tells a disk that has stopped answering from one that is slow. log_dir_fs() notes its calls
/// below the watched directory here, and a server looks at them from a thread that never uses the
/// disk.
///
/// Time is counted in looks, so that a process that was frozen does not blame its disk.

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

namespace spool {

/// Thread-safe, but for watch() and look(). One for the process.
class DiskWatch {
 public:
  [[nodiscard]] static DiskWatch& instance();
  /// Only the first directory of a process is watched.
  void watch(const std::string& directory);

  /// Lives as long as a call to the file system.
  class Call {
   public:
    explicit Call(std::string_view path, bool is_sync = false);
    ~Call();
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

   private:
    std::atomic<std::int64_t>* slot_ = nullptr;
    bool is_sync_;
  };

  struct Waits {
    std::int64_t oldest_call = 0;  ///< of those under way; 0 if there is none
    std::int64_t since_sync = 0;   ///< since one was completed
  };
  /// Advances the time by one.
  [[nodiscard]] Waits look();

 private:
  std::string directory_;
  std::atomic<std::int64_t> now_{0};  ///< 0: nothing is watched
  std::atomic<std::int64_t> synced_at_{0};
  std::array<std::atomic<std::int64_t>, 128> began_{};  ///< 0: free
};

}  // namespace spool
