#pragma once
/// The kernel locks that let many processes share one directory without a daemon.
///
/// `DIR/.lock` says who owns the directory: shared by each local write operation, exclusive by a
/// server or an Apache Kafka broker. Bytes of `DIR/spool.locks`, at 63-bit offsets hashed from
/// names, exclude each other in smaller things: `append T P`, `topics`, `server`. The kernel frees
/// the locks of a dead process, so there is nothing to clean up. Order, where several are held:
/// operation, `topics`, `compact`, `append`.

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/ids.h"
#include "io/fs.h"

namespace spool {

/// Made by whoever first takes a lock.
inline constexpr const char* kLocksFile = "spool.locks";

/// Thread-safe. Makes both files when they are missing, with `file_mode`.
class DirLocks {
 public:
  /// `give_up` is asked whenever a signal interrupts a wait, from any thread: true ends the wait
  /// with Errc::kCancelled. May be empty.
  DirLocks(Fs& fs, std::string dir, std::uint32_t file_mode, std::function<bool()> give_up = {})
      : fs_(fs), dir_(std::move(dir)), file_mode_(file_mode), give_up_(std::move(give_up)) {}

  /// One write operation; hold it as short as possible, never while waiting for input or output.
  class Operation {
   public:
    Operation() = default;
    Operation(Operation&& o) noexcept : owner_(std::exchange(o.owner_, nullptr)) {}
    Operation& operator=(Operation&& o) noexcept {
      std::swap(owner_, o.owner_);
      return *this;
    }
    ~Operation() {
      if (owner_ != nullptr) owner_->end();
    }

   private:
    friend class DirLocks;
    explicit Operation(DirLocks* owner) : owner_(owner) {}
    DirLocks* owner_ = nullptr;
  };

  /// Waits while a server is taking the directory over; Errc::kConflict, naming the owner, when a
  /// server or a broker has it. Before the first operation a clean-shutdown marker of a broker is
  /// removed for good, else the broker would skip its recovery after a crash of ours.
  [[nodiscard]] Result<Operation> begin();

  /// For a server: the directory is ours alone until the process ends; begin() never waits from
  /// then on. Byte `server` is held meanwhile, and local operations wait for it, until announced()
  /// says that they can find the server. Errc::kConflict at once when a server or a broker has the
  /// directory, and after `wait` when operations of others do not end.
  [[nodiscard]] Result<void> take_over(std::chrono::milliseconds wait);
  void announced();

  /// One locked byte.
  class ByteLock {
   public:
    ByteLock() = default;
    ByteLock(ByteLock&& o) noexcept
        : owner_(std::exchange(o.owner_, nullptr)),
          file_(std::move(o.file_)),
          at_(o.at_),
          turn_(o.turn_) {}
    ByteLock& operator=(ByteLock&& o) noexcept {
      std::swap(owner_, o.owner_);
      std::swap(file_, o.file_);
      std::swap(at_, o.at_);
      std::swap(turn_, o.turn_);
      return *this;
    }
    ~ByteLock() {
      if (owner_ != nullptr) owner_->release(file_.get(), at_);
    }

    /// Of an append byte, how often this process has taken it, this time included; 0 where others
    /// may take it. Who finds it one higher than the last time knows that nobody was there between.
    [[nodiscard]] std::uint64_t turn() const { return turn_; }

   private:
    friend class DirLocks;
    ByteLock(DirLocks* owner, std::int64_t at) : owner_(owner), at_(at) {}
    DirLocks* owner_ = nullptr;
    /// The one that is locked; the path may name another one by now. None where the kernel was not
    /// asked.
    std::shared_ptr<File> file_;
    std::int64_t at_ = 0;
    std::uint64_t turn_ = 0;
  };

  /// Waits for the byte of `name`, against other processes and other threads of this one. The file
  /// that is locked is the one that the path names: should somebody have removed it, it is made
  /// anew.
  [[nodiscard]] Result<ByteLock> lock_byte(std::string_view name);

  /// As lock_byte(), but nullopt at once where another process or thread holds it.
  [[nodiscard]] Result<std::optional<ByteLock>> try_byte(std::string_view name);

  /// The byte under which a partition is appended to and its files change; within an operation.
  /// That is why it needs no kernel lock once a server has the directory alone.
  [[nodiscard]] Result<ByteLock> lock_append(std::string_view topic, PartitionId partition);

  [[nodiscard]] static std::int64_t byte_of(std::string_view name);
  [[nodiscard]] static std::string append_name(std::string_view topic, std::int32_t partition);
  [[nodiscard]] static std::string compact_name(std::string_view topic, std::int32_t partition);

 private:
  [[nodiscard]] Result<void> open_bytes();
  [[nodiscard]] Result<bool> bytes_named();
  [[nodiscard]] ByteLock mark(std::int64_t at);
  [[nodiscard]] Result<bool> lock_named(std::string_view name, ByteLock& lock, bool wait);
  [[nodiscard]] Result<void> wait_for_server();
  [[nodiscard]] Result<void> take_directory();
  [[nodiscard]] Result<bool> try_directory(LockKind kind, bool& fresh);
  [[nodiscard]] Result<void> take_alone(std::chrono::milliseconds wait);
  [[nodiscard]] Result<void> drop_clean_shutdown();
  [[nodiscard]] Unexpected owned_by(const LockHolder& holder) const;
  [[nodiscard]] bool gives_up() const { return give_up_ && give_up_(); }
  void end();
  void release(File* file, std::int64_t at);

  Fs& fs_;
  const std::string dir_;
  const std::uint32_t file_mode_;
  const std::function<bool()> give_up_;
  std::mutex mutex_;  ///< guards all below
  std::condition_variable freed_;
  std::unique_ptr<File> directory_lock_;
  std::shared_ptr<File> bytes_;
  FileStat bytes_stat_;
  std::set<std::int64_t> held_;  ///< bytes held by threads of this process
  std::unordered_map<std::int64_t, std::uint64_t> turns_;  ///< of append bytes, while alone_
  std::uint64_t turns_from_ = 0;  ///< above every turn that was dropped from turns_
  int operations_ = 0;            ///< the shared lock is dropped with the last one
  bool alone_ = false;            ///< directory_lock_ is exclusive, and stays
};

}  // namespace spool
