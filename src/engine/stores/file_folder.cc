#include "engine/stores/file_folder.h"

#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/file.h>
#include <sys/stat.h>

#include <fmt/format.h>

#include "base/percent_encoding.h"
#include "base/text_file.h"
#include "engine/consume/offsets_file.h"
#include "io/atomic_file.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

constexpr std::int64_t kFolderLockMs = 5000;
constexpr int kFolderLockPollMs = 5;
constexpr std::size_t kFolderWriteBytes = std::size_t{256} << 10;

Unexpected folder_error(std::string_view verb, const std::string& path, int number = errno) {
  return fail(system_error(number, fmt::format("--to-file: cannot {} '{}'", verb, path)));
}

Result<void> make_folder_of(const std::filesystem::path& file) {
  std::error_code error;
  std::filesystem::create_directories(file.parent_path(), error);
  return error ? folder_error("create", file.parent_path(), error.value()) : Result<void>();
}

Result<void> write_piece(const UniqueFd& file, std::string_view rest, const std::string& path) {
  while (!rest.empty()) {
    const ssize_t n = ::write(file.get(), rest.data(), rest.size());
    if (n < 0 && errno != EINTR) return folder_error("write", path);
    if (n > 0) rest.remove_prefix(static_cast<std::size_t>(n));
  }
  return {};
}

}  // namespace

Result<void> FileFolder::read() {
  targets_.clear();
  files_.clear();
  commit_ms_ = 0;
  const std::string path = work_ + "state";
  std::ifstream in(path);
  if (!in) return errno == ENOENT ? Result<void>() : folder_error("read", path);
  const std::string text(std::istreambuf_iterator<char>(in), {});
  TRY_ASSIGN(const std::string_view body, version_1_body(text, "files", path));
  return parse(body, path);
}

Result<void> FileFolder::parse(std::string_view body, const std::string& path) {
  while (!body.empty()) {
    std::string_view line = next_line(body);
    const std::string_view kind = take_field(line);
    if (kind == "commit" && number(line, commit_ms_)) continue;
    const std::string first = percent_decode(take_field(line));
    if (kind == "file") {
      files_.push_back(first);
    } else if (kind == "zone") {
      targets_[first].zone = percent_decode(line);
    } else {
      StorePosition& p = targets_[first].positions.emplace_back();
      p.job = percent_decode(take_field(line));
      p.topic_id = take_field(line);
      p.witness = take_field(line);
      p.appended = take_field(line) != "0";
      const auto offset = kind == "position" ? parse_offset_line(line) : std::nullopt;
      if (!offset) return fail(Errc::kCorrupt, fmt::format("'{}' is damaged", path));
      std::tie(p.at, p.next) = *offset;
    }
  }
  return {};
}

Result<void> FileFolder::lock() {
  TRY(make_folder_of(work_ + "state"));
  UniqueFd folder(::open(work_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (folder.get() < 0) return folder_error("open", work_);
  for (const auto since = steady_ms(); ::flock(folder.get(), LOCK_EX | LOCK_NB) != 0;
       wait_for({}, kFolderLockPollMs)) {
    if (errno != EWOULDBLOCK) return folder_error("lock", work_);
    if (steady_ms() - since > kFolderLockMs || signal_overdue())
      return fail(Errc::kTimeout, fmt::format("--to-file: another process holds '{}'", work_));
  }
  TRY(read());
  TRY(publish());
  lock_ = std::move(folder);
  next_commit_ms_ = std::max(commit_ms_ + 1, SystemClock().now().value());
  return {};
}

void FileFolder::unlock() {
  // A commit that has failed may have taken effect, so the state on disk decides.
  if (!std::exchange(next_files_, {}).empty() && read()) (void)publish();
  lock_ = UniqueFd();
}

Result<void> FileFolder::add_file(const std::string& path,
                                  std::span<const std::string_view> pieces) {
  const std::string staged = fmt::format("{}{}-{}", work_, next_commit_ms_, next_files_.size());
  next_files_.push_back(path);
  const UniqueFd file(::open(staged.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
  if (file.get() < 0) return folder_error("create", staged);
  std::string gathered;
  for (const std::string_view piece : pieces) {
    if (gathered.size() + piece.size() > kFolderWriteBytes) {
      TRY(write_piece(file, gathered, staged));
      gathered.clear();
    }
    if (piece.size() > kFolderWriteBytes) TRY(write_piece(file, piece, staged));
    if (piece.size() <= kFolderWriteBytes) gathered += piece;
  }
  TRY(write_piece(file, gathered, staged));
  return ::fsync(file.get()) == 0 ? Result<void>() : folder_error("sync", staged);
}

Result<void> FileFolder::commit() {
  auto done = save();
  if (done) next_files_.clear();
  if (done) done = publish();
  unlock();
  return done;
}

Result<void> FileFolder::save() {
  const auto path_word = [](std::string_view path) { return percent_encode(path, "-._/"); };
  commit_ms_ = next_commit_ms_;
  files_ = next_files_;
  std::string state = fmt::format("spool files 1\ncommit {}\n", commit_ms_);
  for (const std::string& file : files_) {
    TRY(make_folder_of(root_ + file));  // A file that cannot be placed must not be committed.
    state += fmt::format("file {}\n", path_word(file));
  }
  for (const auto& [pattern, target] : targets_) {
    if (!target.zone.empty())
      state += fmt::format("zone {} {}\n", path_word(pattern), path_word(target.zone));
    for (const StorePosition& p : target.positions)
      state += fmt::format("position {} {} {} {} {:d} {} {} {}\n", path_word(pattern),
                           percent_encode(p.job), p.topic_id, p.witness, p.appended, p.at.topic,
                           p.at.partition.value(), p.next.value());
  }
  // The names of the new files must outlast a power cut if the state does.
  if (!files_.empty() && ::fsync(lock_.get()) != 0) return folder_error("sync", work_);
  struct stat folder{};  // It was made under the umask.
  if (::fstat(lock_.get(), &folder) != 0) return folder_error("find", work_);
  return replace_file(posix_fs(), work_ + "state", with_checksum(state), folder.st_mode & 0666,
                      Durability::kNamed);
}

/// Renames the files of the last commit, and removes those that were never committed.
Result<void> FileFolder::publish() {
  std::set<std::filesystem::path> folders;
  std::error_code error;
  for (std::filesystem::directory_iterator it(work_, error), end; !error && it != end;
       it.increment(error)) {
    const std::string file = it->path().filename();
    std::string_view rest = file;
    std::int64_t made = 0;
    std::size_t index = 0;
    if (!number(take_field(rest, '-'), made) || !number(rest, index)) continue;
    if (made != commit_ms_ || index >= files_.size()) {
      if (::unlink(it->path().c_str()) != 0) return folder_error("remove", it->path());
      continue;
    }
    const std::string path = root_ + files_[index];
    TRY(make_folder_of(path));
    if (::access(path.c_str(), F_OK) == 0) return folder_error("create", path, EEXIST);
    if (::rename(it->path().c_str(), path.c_str()) != 0) return folder_error("create", path);
    for (std::filesystem::path up = files_[index]; up.has_relative_path();)
      folders.insert(root_ + (up = up.parent_path()).string());
  }
  if (error) return folder_error("list", work_, error.value());
  for (const std::filesystem::path& folder : folders) {
    // A job that moves the files away may have removed their folder already.
    const UniqueFd fd(::open(folder.c_str(), O_RDONLY | O_CLOEXEC));
    if (fd.get() < 0 ? errno != ENOENT : ::fsync(fd.get()) != 0)
      return folder_error("sync", folder);
  }
  return {};
}

}  // namespace spool
