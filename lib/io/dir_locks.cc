#include "io/dir_locks.h"

#include <chrono>
#include <thread>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/check.h"
#include "base/long_wait.h"
#include "io/served_error.h"
#include "io/write_pause.h"

namespace spool {

namespace {

constexpr int kTakeAttempts = 100;
constexpr std::chrono::milliseconds kServerPoll{2};
constexpr std::chrono::seconds kServerWaitMax{15};

}  // namespace

std::int64_t DirLocks::byte_of(std::string_view name) {
  return static_cast<std::int64_t>(XXH3_64bits(name.data(), name.size()) & 0x7fffffffffffffffU);
}

std::string DirLocks::append_name(std::string_view topic, std::int32_t partition) {
  return fmt::format("append {} {}", topic, partition);
}

std::string DirLocks::compact_name(std::string_view topic, std::int32_t partition) {
  return fmt::format("compact {} {}", topic, partition);
}

/// Whether the path still names the open file: others lock what they find there.
Result<bool> DirLocks::bytes_named() {
  const auto there = fs_.stat(join_path(dir_, kLocksFile));
  if (there) return there->same_file(bytes_stat_);
  if (there.error().code == Errc::kNotFound) return false;
  return fail(there.error());
}

/// Needs mutex_.
Result<void> DirLocks::open_bytes() {
  if (bytes_) {
    TRY_ASSIGN(const bool named, bytes_named());
    if (named) return {};
  }
  TRY_ASSIGN(std::shared_ptr<File> file,
             fs_.open(join_path(dir_, kLocksFile), OpenMode::kCreate, file_mode_));
  TRY_ASSIGN(bytes_stat_, file->stat());
  bytes_ = std::move(file);
  return {};
}

Result<void> DirLocks::wait_for_server() {
  const std::int64_t at = byte_of("server");
  const auto give_up = std::chrono::steady_clock::now() + kServerWaitMax;
  for (;;) {
    TRY_ASSIGN(const auto holder, bytes_->lock_holder(LockKind::kShared, at, 1));
    if (!holder) return {};
    if (std::chrono::steady_clock::now() > give_up)
      return fail(Errc::kConflict, "a server is taking over '" + dir_ + "'");
    if (gives_up())
      return fail(Error{Errc::kCancelled,
                        0,
                        "a server that is taking over '" + dir_ + "' is not making progress",
                        Cause::kOther,
                        dir_,
                        {"check whether it is suspended"}});
    std::this_thread::sleep_for(kServerPoll);
  }
}

Unexpected DirLocks::owned_by(const LockHolder& holder) const {
  if (holder.pid > 0)
    return fail(Errc::kConflict,
                fmt::format("'{}' is owned by process {} (a Kafka broker?)", dir_, holder.pid),
                {"stop it first, or connect to it with -b"});
  return fail(served_error(fs_, dir_));
}

Result<void> DirLocks::drop_clean_shutdown() {
  const std::string marker = join_path(dir_, ".kafka_cleanshutdown");
  if (auto gone = fs_.unlink(marker); !gone) {
    if (gone.error().code == Errc::kNotFound) return {};
    return gone;
  }
  return fs_.sync_dir(dir_);
}

/// One try; false when another holder is in the way, or the file was replaced under it. `fresh`:
/// the file was not open before.
Result<bool> DirLocks::try_directory(LockKind kind, bool& fresh) {
  const std::string path = join_path(dir_, ".lock");
  fresh = !directory_lock_;
  if (fresh) {
    TRY_ASSIGN(directory_lock_, fs_.open(path, OpenMode::kCreate, file_mode_));
  }
  TRY_ASSIGN(const bool got, directory_lock_->try_lock(kind, 0, 0));
  if (!got) return false;
  // A broker removes the file on a clean stop: what we locked must still be what the path names.
  TRY_ASSIGN(const FileStat ours, directory_lock_->stat());
  const auto there = fs_.stat(path);
  if (there && there->same_file(ours)) return true;
  directory_lock_.reset();
  if (!there && there.error().code != Errc::kNotFound) return fail(there.error());
  return false;
}

Result<void> DirLocks::take_directory() {
  for (int attempt = 0; attempt < kTakeAttempts; ++attempt) {
    bool fresh = false;
    TRY_ASSIGN(const bool got, try_directory(LockKind::kShared, fresh));
    if (got) {
      if (!fresh) return {};
      auto dropped = drop_clean_shutdown();
      if (!dropped) directory_lock_.reset();  // the next operation has to try again
      return dropped;
    }
    if (!directory_lock_) continue;
    TRY_ASSIGN(const auto holder, directory_lock_->lock_holder(LockKind::kShared, 0, 0));
    directory_lock_.reset();
    if (holder) return owned_by(*holder);  // else let go between the two calls
  }
  return fail(Errc::kConflict,
              "'" + join_path(dir_, ".lock") +
                  "' keeps being replaced by another process and cannot be locked");
}

Result<void> DirLocks::take_over(std::chrono::milliseconds wait) {
  const std::lock_guard guard(mutex_);
  CHECK(operations_ == 0 && !alone_);
  TRY(open_bytes());
  TRY_ASSIGN(const bool got, bytes_->try_lock(LockKind::kExclusive, byte_of("server"), 1));
  if (!got) return fail(Errc::kConflict, "another server is taking over '" + dir_ + "'");
  auto taken = take_alone(wait);
  if (!taken) {
    (void)bytes_->unlock(byte_of("server"), 1);
    directory_lock_.reset();
    return taken;
  }
  alone_ = true;
  return drop_clean_shutdown();
}

/// Operations of others end within a moment, and new ones wait for byte `server`.
Result<void> DirLocks::take_alone(std::chrono::milliseconds wait) {
  const auto give_up = std::chrono::steady_clock::now() + wait;
  for (;;) {
    bool fresh = false;
    TRY_ASSIGN(const bool got, try_directory(LockKind::kExclusive, fresh));
    if (got) return {};
    if (!directory_lock_) continue;
    TRY_ASSIGN(const auto owner, directory_lock_->lock_holder(LockKind::kShared, 0, 0));
    if (owner) {
      Error taken = *owned_by(*owner).error();
      taken.hints = {"stop that broker first, or choose another directory with -d"};
      return fail(std::move(taken));
    }
    if (std::chrono::steady_clock::now() > give_up)
      return fail(Errc::kConflict,
                  "'" + dir_ + "' is being written to by a process that is not making progress",
                  {"resume or stop that process"});
    std::this_thread::sleep_for(kServerPoll);
  }
}

void DirLocks::announced() {
  const std::lock_guard guard(mutex_);
  (void)bytes_->unlock(byte_of("server"), 1);  // cannot fail on a byte that we hold
}

namespace {

/// What a node of a cluster has is what its nodes agreed on: written to behind their backs it would
/// be another log under the same offsets.
Result<void> check_no_node(Fs& fs, const std::string& dir) {
  if (!fs.stat(join_path(dir, "spool.quorum"))) return {};
  return fail(Errc::kConflict,
              fmt::format("'{}' belongs to a cluster node that is not running", dir),
              {"start the node, or connect to another one with -b"});
}

}  // namespace

Result<DirLocks::Operation> DirLocks::begin() {
  const std::lock_guard guard(mutex_);
  if (operations_ == 0 && !alone_) {
    TRY(open_bytes());
    TRY(wait_for_server());
    TRY(take_directory());
    if (const auto free = check_no_node(fs_, dir_); !free) {
      if (!directory_lock_->unlock(0, 0)) directory_lock_.reset();
      return fail(free.error());
    }
  }
  ++operations_;
  return Operation(this);
}

void DirLocks::end() {
  const std::lock_guard guard(mutex_);
  if (--operations_ > 0 || alone_) return;
  // If the kernel will not unlock, closing the description does.
  if (!directory_lock_->unlock(0, 0)) directory_lock_.reset();
}

/// Waits until no other thread of this process has the byte.
DirLocks::ByteLock DirLocks::mark(std::int64_t at) {
  std::unique_lock guard(mutex_);
  freed_.wait(guard, [&] { return held_.count(at) == 0; });
  held_.insert(at);
  return {this, at};
}

Result<DirLocks::ByteLock> DirLocks::lock_byte(std::string_view name) {
  ByteLock lock = mark(byte_of(name));
  TRY(lock_named(name, lock, true));
  return lock;
}

Result<DirLocks::ByteLock> DirLocks::lock_append(std::string_view topic, PartitionId partition) {
  if (pause_check_due()) {
    std::unique_lock guard(mutex_);
    const std::shared_ptr<File> locks = bytes_;
    guard.unlock();
    if (locks) wait_out_pause(*locks);
  }
  const std::string name = append_name(topic, partition.value());
  ByteLock lock = mark(byte_of(name));
  if (const std::lock_guard guard(mutex_); alone_) {
    // Beyond this many partitions, most are those of deleted topics.
    constexpr std::size_t kTurnsMax = 100'000;
    if (turns_.size() >= kTurnsMax)
      for (const auto& [byte, turn] : std::exchange(turns_, {}))
        turns_from_ = std::max(turns_from_, turn + 1);
    lock.turn_ = ++turns_.try_emplace(lock.at_, turns_from_).first->second;
  }
  if (lock.turn_ == 0) TRY(lock_named(name, lock, true));
  return lock;
}

Result<std::optional<DirLocks::ByteLock>> DirLocks::try_byte(std::string_view name) {
  const std::int64_t at = byte_of(name);
  if (const std::lock_guard guard(mutex_); !held_.insert(at).second) return std::nullopt;
  ByteLock lock(this, at);
  TRY_ASSIGN(const bool got, lock_named(name, lock, false));
  if (!got) return std::nullopt;
  return std::optional(std::move(lock));
}

/// Locks a byte that no other thread is after. What was locked must still be what the path names,
/// or two processes would hold the same byte of two files. False when it may not wait and another
/// process has the byte.
Result<bool> DirLocks::lock_named(std::string_view name, ByteLock& lock, bool wait) {
  const std::int64_t at = lock.at_;
  std::shared_ptr<File>& file = lock.file_;
  for (int attempt = 0; attempt < kTakeAttempts; ++attempt) {
    {
      const std::lock_guard guard(mutex_);
      TRY(open_bytes());
      file = bytes_;
    }
    TRY_ASSIGN(const bool free, file->try_lock(LockKind::kExclusive, at, 1));
    if (!free && !wait) return false;
    std::optional<LongWait> waiting;
    if (!free)
      waiting.emplace(fmt::format("another process to release the lock '{}' of '{}'", name, dir_));
    auto got = free ? Result<void>() : file->lock(LockKind::kExclusive, at, 1);
    while (!got && got.error().code == Errc::kCancelled && !gives_up())
      got = file->lock(LockKind::kExclusive, at, 1);
    if (!got && got.error().code == Errc::kCancelled)
      return fail(
          Error{Errc::kCancelled,
                0,
                fmt::format("'{}': another process holds the lock '{}' and is not making progress",
                            dir_, name),
                Cause::kOther,
                dir_,
                {"resume or stop that process"}});
    if (!got) return fail(got.error());
    const std::lock_guard guard(mutex_);
    const auto named = bytes_named();
    if (named && *named && file == bytes_) return true;
    (void)file->unlock(at, 1);
    if (!named) return fail(named.error());
  }
  return fail(Errc::kConflict,
              "'" + join_path(dir_, kLocksFile) +
                  "' keeps being replaced by another process and cannot be locked");
}

void DirLocks::release(File* file, std::int64_t at) {
  const std::lock_guard guard(mutex_);
  if (file != nullptr) (void)file->unlock(at, 1);  // does nothing if it was not locked
  held_.erase(at);
  freed_.notify_all();
}

}  // namespace spool
