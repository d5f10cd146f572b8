#include "io/posix_fs.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <dirent.h>
#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include <utility>

#include "base/uuid.h"
#include "io/disk_watch.h"
#include "io/owner.h"
#include "io/unforked.h"

namespace spool {

namespace {

Unexpected sys_fail(const char* verb, const std::string& path) {
  const int e = errno;
  std::string what = std::string("cannot ") + verb + " '" + path + "'";
  if (e == EACCES || e == EPERM) what += owner_note(path);
  return fail(system_error(e, std::move(what)));
}

/// Asks the kernel nothing.
bool is_root() {
  return ::getauxval(AT_EUID) == 0;
}

FileStat from_stat(const struct stat& st) {
  const bool is_dir = S_ISDIR(st.st_mode);
  const bool sticky =
      is_dir && (st.st_mode & S_ISVTX) != 0 && !is_root() && st.st_uid != ::getauxval(AT_EUID);
  const TimestampMs modified(std::int64_t{st.st_mtim.tv_sec} * 1000 +
                             st.st_mtim.tv_nsec / 1'000'000);
  return {st.st_dev, st.st_ino, st.st_size, st.st_mode & 07777U, is_dir, st.st_nlink > 0,
          sticky,    modified,  st.st_uid};
}

void give(int fd, const std::string& like) {
  struct stat st{};
  if (::stat(like.c_str(), &st) != 0) return;
  // Refused in a container that does not know the owner, for one.
  [[maybe_unused]] const int refused = ::fchown(fd, st.st_uid, st.st_gid);
}

/// A descriptor that closes itself.
class Fd {
 public:
  explicit Fd(int fd) : fd_(fd) {}
  Fd(const Fd&) = delete;
  Fd& operator=(const Fd&) = delete;
  ~Fd() {
    if (fd_ >= 0) close_unforked(fd_);
  }
  [[nodiscard]] int get() const { return fd_; }

 private:
  int fd_;
};

class PosixFile final : public File {
 public:
  PosixFile(int fd, std::string path, bool made) : fd_(fd), path_(std::move(path)), made_(made) {}

  [[nodiscard]] Result<std::size_t> read_at(MutableBytes out, std::int64_t at) override {
    const DiskWatch::Call call(path_);
    std::size_t done = 0;
    while (done < out.size()) {
      const ssize_t n = ::pread(fd_.get(), out.data() + done, out.size() - done,
                                at + static_cast<std::int64_t>(done));
      if (n < 0) {
        if (errno == EINTR) continue;
        return sys_fail("read", path_);
      }
      if (n == 0) break;
      done += static_cast<std::size_t>(n);
    }
    return done;
  }

  [[nodiscard]] std::string path() const override { return path_; }
  [[nodiscard]] int descriptor() const override { return fd_.get(); }

  void give_to_owner_of(const std::string& path) override {
    struct stat st{};
    // One with two names may be any file, named here by the folder's owner.
    if (made_ && is_root() && ::fstat(fd_.get(), &st) == 0 && S_ISREG(st.st_mode) &&
        st.st_nlink == 1)
      give(fd_.get(), path);
  }

  [[nodiscard]] Result<void> write_at(Bytes data, std::int64_t at) override {
    const DiskWatch::Call call(path_);
    while (!data.empty()) {
      const ssize_t n = ::pwrite(fd_.get(), data.data(), data.size(), at);
      if (n < 0) {
        if (errno == EINTR) continue;
        return sys_fail("write", path_);
      }
      data = data.subspan(static_cast<std::size_t>(n));
      at += n;
    }
    return {};
  }

  [[nodiscard]] Result<void> sync() override {
    const DiskWatch::Call call(path_, /*is_sync=*/true);
    while (::fdatasync(fd_.get()) != 0) {
      if (errno != EINTR) return sys_fail("sync", path_);
    }
    return {};
  }

  [[nodiscard]] Result<void> release_front(std::int64_t bytes) override {
    if (::fallocate(fd_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, bytes) == 0)
      return {};
    return sys_fail("free the start of", path_);
  }

  [[nodiscard]] Result<void> truncate(std::int64_t size) override {
    while (::ftruncate(fd_.get(), size) != 0) {
      if (errno != EINTR) return sys_fail("truncate", path_);
    }
    return {};
  }

  [[nodiscard]] Result<FileStat> stat() override {
    struct stat st{};
    if (::fstat(fd_.get(), &st) != 0) return sys_fail("stat", path_);
    return from_stat(st);
  }

  [[nodiscard]] Result<bool> try_lock(LockKind kind, std::int64_t at,
                                      std::int64_t length) override {
    struct flock want = range(kind, at, length);
    if (::fcntl(fd_.get(), F_OFD_SETLK, &want) == 0) return true;
    if (errno == EAGAIN || errno == EACCES) return false;
    return sys_fail("lock", path_);
  }

  [[nodiscard]] Result<void> lock(LockKind kind, std::int64_t at, std::int64_t length) override {
    struct flock want = range(kind, at, length);
    if (::fcntl(fd_.get(), F_OFD_SETLKW, &want) == 0) return {};
    if (errno == EINTR) return fail(Errc::kCancelled, "a signal interrupted the wait for a lock");
    return sys_fail("lock", path_);
  }

  [[nodiscard]] Result<void> unlock(std::int64_t at, std::int64_t length) override {
    struct flock want = range(LockKind::kShared, at, length);
    want.l_type = F_UNLCK;
    if (::fcntl(fd_.get(), F_OFD_SETLK, &want) != 0) return sys_fail("unlock", path_);
    return {};
  }

  [[nodiscard]] Result<std::optional<LockHolder>> lock_holder(LockKind kind, std::int64_t at,
                                                              std::int64_t length) override {
    struct flock want = range(kind, at, length);
    if (::fcntl(fd_.get(), F_OFD_GETLK, &want) != 0) return sys_fail("query locks of", path_);
    if (want.l_type == F_UNLCK) return std::optional<LockHolder>();
    return std::optional<LockHolder>(LockHolder{want.l_pid});
  }

 private:
  static struct flock range(LockKind kind, std::int64_t at, std::int64_t length) {
    struct flock f{};
    f.l_type = kind == LockKind::kShared ? F_RDLCK : F_WRLCK;
    f.l_whence = SEEK_SET;
    f.l_start = at;
    f.l_len = length;
    return f;
  }

  Fd fd_;
  std::string path_;
  const bool made_;
};

/// Does not wait for the other end of a FIFO, which cannot be read at a position either.
int open_retrying(const std::string& path, int flags, unsigned mode) {
  const auto open = [&] { return ::open(path.c_str(), flags | O_CLOEXEC | O_NONBLOCK, mode); };
  const DiskWatch::Call call(path);
  int fd = -1;
  do {
    fd = open_unforked(std::ref(open));
  } while (fd < 0 && errno == EINTR);
  return fd;
}

/// Magic numbers of statfs(2) that spool has an opinion on, or that are worth a name.
constexpr std::array kFsKinds =
    std::to_array<std::pair<std::uint32_t, std::pair<const char*, bool>>>({
        {0x6969, {"nfs", true}},
        {0x517b, {"smb", true}},
        {0xff534d42, {"cifs", true}},
        {0xfe534d42, {"smb2", true}},
        {0x01021997, {"9p", true}},
        {0x65735546, {"fuse", true}},
        {0x6a656a63, {"virtiofs", true}},
        {0x00c36400, {"ceph", true}},
        {0x5346414f, {"afs", true}},
        {0x0bd00bd0, {"lustre", true}},
        {0x01161970, {"gfs2", true}},
        {0x7461636f, {"ocfs2", true}},
        {0xef53, {"ext4", false}},
        {0x58465342, {"xfs", false}},
        {0x9123683e, {"btrfs", false}},
        {0x01021994, {"tmpfs", false}},
        {0x794c7630, {"overlayfs", false}},
        {0x2fc12fc1, {"zfs", false}},
    });

FsKind kind_by_magic(const struct statfs& st) {
  const auto magic = static_cast<std::uint32_t>(st.f_type);
  for (const auto& [known, kind] : kFsKinds)
    if (known == magic) return FsKind{kind.first, kind.second};
  std::array<char, 16> text{};
  (void)std::snprintf(text.data(), text.size(), "0x%x", magic);
  return FsKind{text.data(), false};
}

class PosixFs final : public Fs {
 public:
  explicit PosixFs(bool shares) : shares_(shares) {}

  [[nodiscard]] Result<std::unique_ptr<File>> open(const std::string& path, OpenMode how,
                                                   std::uint32_t mode) override {
    int flags = how == OpenMode::kRead ? O_RDONLY : O_RDWR;
    // Whoever has the folder may have put a link there, and root would write to any file by it.
    const bool careful =
        is_root() && how != OpenMode::kRead && (shares_ || how == OpenMode::kReplace);
    if (careful) flags |= O_NOFOLLOW;
    if (how == OpenMode::kReplace) flags |= O_CREAT | O_TRUNC;
    int fd = -1;
    bool made = false;
    if (how == OpenMode::kCreate) {
      // Plain open first: O_CREAT on an existing file of another user fails in sticky folders.
      fd = open_retrying(path, flags, 0);
      if (fd < 0 && errno == ENOENT) {
        fd = open_retrying(path, flags | O_CREAT | O_EXCL, mode);
        made = fd >= 0;
        if (made && ::fchmod(fd, mode) != 0) {
          const Fd closer(fd);
          return sys_fail("set the mode of", path);
        }
        if (fd < 0 && errno == EEXIST) fd = open_retrying(path, flags, 0);
      }
    } else {
      fd = open_retrying(path, flags, mode);
      made = fd >= 0 && how == OpenMode::kReplace;
      if (fd >= 0 && how == OpenMode::kReplace) {
        // A file of another user cannot be given a mode; it has had one since it was made.
        if (::fchmod(fd, mode) != 0 && errno != EPERM) {
          const Fd closer(fd);
          return sys_fail("set the mode of", path);
        }
      }
    }
    if (fd < 0) return sys_fail("open", path);
    auto file = std::make_unique<PosixFile>(fd, path, made);
    if (shares_ && made) file->give_to_owner_of(parent_path(path));
    return file;
  }

  [[nodiscard]] Result<FileStat> stat(const std::string& path) override {
    const DiskWatch::Call call(path);
    struct stat st{};
    if (::stat(path.c_str(), &st) != 0) return sys_fail("stat", path);
    return from_stat(st);
  }

  [[nodiscard]] Result<std::vector<DirEntry>> list(const std::string& path) override {
    DIR* dir = ::opendir(path.c_str());
    if (dir == nullptr) return sys_fail("list", path);
    const std::unique_ptr<DIR, void (*)(DIR*)> closer(dir, [](DIR* open) { ::closedir(open); });
    std::vector<DirEntry> out;
    int problem = 0;
    for (;;) {
      errno = 0;
      const dirent* e = ::readdir(dir);  // NOLINT(concurrency-mt-unsafe): the stream is ours alone
      if (e == nullptr) {
        problem = errno;
        break;
      }
      const std::string_view name = e->d_name;
      if (name == "." || name == "..") continue;
      bool is_dir = e->d_type == DT_DIR;
      bool is_link = e->d_type == DT_LNK;
      if (e->d_type == DT_UNKNOWN || is_link) {
        const std::string entry = join_path(path, e->d_name);
        struct stat st{};
        is_link = ::lstat(entry.c_str(), &st) == 0 && S_ISLNK(st.st_mode);
        is_dir = ::stat(entry.c_str(), &st) == 0 && S_ISDIR(st.st_mode);
      }
      out.push_back({std::string(name), is_dir, is_link});
    }
    errno = problem;
    if (problem != 0) return sys_fail("list", path);
    return out;
  }

  [[nodiscard]] Result<void> make_dir(const std::string& path, std::uint32_t mode) override {
    if (::mkdir(path.c_str(), mode == 0 ? 0777 : mode) != 0)
      return sys_fail("create directory", path);
    if (!is_root()) {
      if (mode != 0 && ::chmod(path.c_str(), mode) != 0) return sys_fail("set the mode of", path);
      return {};
    }
    // Another one may have its name by now.
    const Fd fd(open_retrying(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0));
    if (fd.get() < 0 || (mode != 0 && ::fchmod(fd.get(), mode) != 0))
      return sys_fail("set the mode of", path);
    if (shares_) give(fd.get(), parent_path(path));
    return {};
  }

  [[nodiscard]] Result<void> rename(const std::string& from, const std::string& to) override {
    const DiskWatch::Call call(to);
    if (::rename(from.c_str(), to.c_str()) != 0) return sys_fail("rename", from);
    return {};
  }

  [[nodiscard]] Result<void> unlink(const std::string& path) override {
    const DiskWatch::Call call(path);
    if (::unlink(path.c_str()) != 0) return sys_fail("remove", path);
    return {};
  }

  [[nodiscard]] Result<void> link(const std::string& from, const std::string& to) override {
    const DiskWatch::Call call(to);
    if (::link(from.c_str(), to.c_str()) != 0) return sys_fail("link", from);
    return {};
  }

  [[nodiscard]] Result<void> remove_dir(const std::string& path) override {
    if (::rmdir(path.c_str()) != 0) return sys_fail("remove directory", path);
    return {};
  }

  [[nodiscard]] Result<void> sync_dir(const std::string& path) override {
    const Fd fd(open_retrying(path, O_RDONLY | O_DIRECTORY, 0));
    if (fd.get() < 0) return sys_fail("open", path);
    const DiskWatch::Call call(path, /*is_sync=*/true);
    while (::fsync(fd.get()) != 0) {
      if (errno != EINTR) return sys_fail("sync", path);
    }
    return {};
  }

  [[nodiscard]] Result<FsKind> kind(const std::string& path) override {
    struct statfs st{};
    if (::statfs(path.c_str(), &st) != 0) return sys_fail("stat the file system of", path);
    return kind_by_magic(st);
  }

  [[nodiscard]] Result<std::string> boot_id() override {
    const auto id = read_file(*this, "/proc/sys/kernel/random/boot_id", 4096);
    if (id && id->size() > 1) return id->substr(0, id->find('\n'));
    if (!id && id.error().code == Errc::kIo) return id;
    // Where it is hidden, each process assumes that the machine has just started.
    static const std::string own = Uuid::random().text();
    return own;
  }

 private:
  const bool shares_;  ///< gives what root makes to the owner of the folder it is in
};

}  // namespace

Fs& posix_fs() {
  static PosixFs fs(false);
  return fs;
}

Fs& log_dir_fs() {
  static PosixFs fs(true);
  return fs;
}

FsKind kind_of_fs(int fd) {
  struct statfs st{};
  return ::fstatfs(fd, &st) == 0 ? kind_by_magic(st) : FsKind();
}

}  // namespace spool
