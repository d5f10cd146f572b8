#include "input_folder.h"

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <dirent.h>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

#include "backups.h"
#include "base/check.h"

namespace spool::sim {
namespace {

InputFolder* watched_folder = nullptr;

}  // namespace

InputFolder::InputFolder(World& world, std::string path, bool leases)
    : world_(world), path_(std::move(path)), leases_(leases) {
  std::filesystem::create_directory(path_);
}

InputFolder::~InputFolder() {
  for (const auto& [inode, file] : files_)
    ::close(file.fd);
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

std::int64_t InputFolder::stamp() {
  return stamped_ns_ = std::max(stamped_ns_ + 1, world_.now().value() * 1'000'000);
}

InputFolder::File& InputFolder::create(const std::string& name) {
  std::filesystem::create_directories(std::filesystem::path(path_of(name)).parent_path());
  const int fd = ::open(path_of(name).c_str(), O_WRONLY | O_CREAT | O_EXCL | O_APPEND, 0600);
  struct stat st{};
  CHECK(fd >= 0 && ::fstat(fd, &st) == 0);
  const std::int64_t now = stamp();
  const std::uint64_t inode = files_.size() + 1;
  world_.trace("create {} as #{}", name, inode);
  return files_[st.st_ino] = {fd, inode, now, now, now, true, {}};
}

void InputFolder::append(File& file, std::string_view text) {
  world_.trace("append {} bytes to #{}", text.size(), file.inode);
  CHECK(file.open_for_writing && ::write(file.fd, text.data(), text.size()) == std::ssize(text));
  file.text += text;
  file.changed_ns = file.modified_ns = stamp();
}

void InputFolder::truncate(File& file) {
  world_.trace("truncate #{}", file.inode);
  CHECK(::ftruncate(file.fd, 0) == 0);
  file.text.clear();
  file.synced = 0;
  file.changed_ns = file.modified_ns = stamp();
}

void InputFolder::lose_end(File& file, std::size_t kept, bool zeros) {
  CHECK(file.synced <= kept && kept <= file.text.size());
  world_.trace("{} #{} after byte {}", zeros ? "zero" : "drop", file.inode, kept);
  file.synced = zeros ? file.text.size() : kept;
  for (const std::size_t size : {kept, file.synced}) {
    CHECK(::ftruncate(file.fd, static_cast<off_t>(size)) == 0);
    file.text.resize(size);
  }
}

void InputFolder::set_modified(File& file, std::int64_t ns) {
  world_.trace("set the time of #{}", file.inode);
  file.modified_ns = ns;
  note_change(file);
}

void InputFolder::rename(const std::string& from, const std::string& to) {
  world_.trace("rename {} to {}", from, to);
  std::filesystem::create_directories(std::filesystem::path(path_of(to)).parent_path());
  CHECK(::rename(path_of(from).c_str(), path_of(to).c_str()) == 0);
  note_change(*find(AT_FDCWD, path_of(to).c_str()));
}

void InputFolder::remove(const std::string& name) {
  world_.trace("remove {}", name);
  File* const file = find(AT_FDCWD, path_of(name).c_str());
  CHECK(file != nullptr && ::unlink(path_of(name).c_str()) == 0);
  note_change(*file);
}

bool InputFolder::has(const std::string& name) const {
  return std::filesystem::exists(path_of(name));
}

std::vector<std::string> InputFolder::list() const {
  std::vector<std::string> out;
  for (const auto& entry : std::filesystem::directory_iterator(path_))
    if (entry.is_regular_file()) out.push_back(entry.path().filename());
  std::ranges::sort(out);
  return out;
}

int InputFolder::watch(const std::function<void()>& between_calls,
                       const std::function<int()>& command) {
  // A dead command may be unwound.
  const std::unique_ptr<InputFolder, void (*)(InputFolder*)> watching(
      this, [](InputFolder* /*folder*/) { watched_folder = nullptr; });
  between_calls_ = &between_calls;
  watched_folder = this;
  return command();
}

InputFolder* InputFolder::of_command() {
  return watched_folder != nullptr && !watched_folder->world_.in_event() ? watched_folder : nullptr;
}

bool InputFolder::before_call() {
  if (!world_.step()) return false;
  watched_folder = nullptr;
  (*between_calls_)();
  watched_folder = this;
  return true;
}

InputFolder::File* InputFolder::find(int fd, const char* path) {
  struct stat st{};
  if (::fstatat(fd, path, &st, AT_EMPTY_PATH) != 0 || !S_ISREG(st.st_mode)) return nullptr;
  const auto file = files_.find(st.st_ino);
  return file == files_.end() ? nullptr : &file->second;
}

}  // namespace spool::sim

namespace {

using spool::sim::InputFolder;

/// False if the call must have no effect.
bool let_others_act() {
  InputFolder* const folder = InputFolder::of_command();
  if (folder == nullptr || folder->before_call()) return true;
  errno = EIO;
  return false;
}

InputFolder::File* simulated_file(int fd, const char* path) {
  InputFolder* const folder = InputFolder::of_command();
  return folder != nullptr ? folder->find(fd, path) : nullptr;
}

statx_timestamp as_timestamp(std::int64_t ns) {
  statx_timestamp out{};
  out.tv_sec = ns / 1'000'000'000;
  out.tv_nsec = static_cast<std::uint32_t>(ns % 1'000'000'000);
  return out;
}

}  // namespace

// The linker chooses these names, and the C library the variable arguments.
extern "C" {

int __real_statx(int fd, const char* path, int flags, unsigned mask, struct statx* out);
int __wrap_statx(int fd, const char* path, int flags, unsigned mask, struct statx* out) {
  let_others_act();
  // A backup notes the identity of its source.
  if (auto* const disk = spool::sim::Backups::disk_in_use(); disk != nullptr && disk->stat(path)) {
    *out = {};
    out->stx_ino = disk->stat(path)->inode;
    return 0;
  }
  if (__real_statx(fd, path, flags, mask, out) != 0) return -1;
  if (const InputFolder::File* const file = simulated_file(fd, path)) {
    out->stx_mask |= STATX_BTIME;
    out->stx_ino = file->inode;
    out->stx_btime = as_timestamp(file->born_ns);
    out->stx_mtime = as_timestamp(file->modified_ns);
    out->stx_ctime = as_timestamp(file->changed_ns);
  }
  return 0;
}

int __real_open(const char* path, int flags, ...);
int __wrap_open(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const bool creates = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
  const mode_t mode = creates ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  let_others_act();
  return __real_open(path, flags, mode);
}

int __real_fcntl(int fd, int command, ...);
int __wrap_fcntl(int fd, int command, ...) {
  va_list rest;
  va_start(rest, command);
  const auto argument = va_arg(rest, std::intptr_t);
  va_end(rest);
  const InputFolder::File* const file = command == F_SETLEASE ? simulated_file(fd, "") : nullptr;
  if (file == nullptr) return __real_fcntl(fd, command, argument);
  let_others_act();
  const bool leases = InputFolder::of_command()->has_leases();
  errno = leases ? EAGAIN : EACCES;
  return leases && !file->open_for_writing ? 0 : -1;
}

int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd) {
  InputFolder::File* const file = simulated_file(fd, "");
  if (file == nullptr) return __real_fdatasync(fd);
  if (!let_others_act()) return -1;
  file->synced = file->text.size();
  return 0;
}

ssize_t __real_pread(int fd, void* out, std::size_t bytes, off_t at);
ssize_t __wrap_pread(int fd, void* out, std::size_t bytes, off_t at) {
  let_others_act();
  return __real_pread(fd, out, bytes, at);
}

int __real_access(const char* path, int mode);
int __wrap_access(const char* path, int mode) {
  let_others_act();
  return __real_access(path, mode);
}

DIR* __real_opendir(const char* path);
DIR* __wrap_opendir(const char* path) {
  let_others_act();
  return __real_opendir(path);
}

dirent* __real_readdir(DIR* folder);
dirent* __wrap_readdir(DIR* folder) {
  const int before = errno;
  let_others_act();
  errno = before;
  dirent* const entry = __real_readdir(folder);
  if (entry == nullptr) return entry;
  if (const InputFolder::File* const file = simulated_file(::dirfd(folder), entry->d_name))
    entry->d_ino = file->inode;
  return entry;
}

int __real_renameat2(int from_fd, const char* from, int to_fd, const char* to, unsigned flags);
int __wrap_renameat2(int from_fd, const char* from, int to_fd, const char* to, unsigned flags) {
  if (!let_others_act() || __real_renameat2(from_fd, from, to_fd, to, flags) != 0) return -1;
  if (InputFolder::File* const file = simulated_file(to_fd, to))
    InputFolder::of_command()->note_change(*file);
  return 0;
}

int __real_unlink(const char* path);
int __wrap_unlink(const char* path) {
  return let_others_act() ? __real_unlink(path) : -1;
}
}
