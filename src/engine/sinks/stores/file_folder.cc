#include "engine/sinks/stores/file_folder.h"

#include <filesystem>
#include <ranges>

#include <fmt/format.h>

#include "base/percent_encoding.h"
#include "base/text_file.h"
#include "engine/sources/topics/offsets_file.h"
#include "io/atomic_file.h"
#include "io/umask.h"
#include "store/new_directory.h"

namespace spool {
namespace {

constexpr std::int64_t kFolderLockMs = 5000;
constexpr int kFolderLockPollMs = 5;
constexpr std::size_t kFolderWriteBytes = std::size_t{256} << 10;
/// So long after a signal, a commit that has not taken effect is given up.
constexpr std::int64_t kFolderCommitStopMs = 2000;
/// So long after a signal, the files that still wait are left to the next run.
constexpr std::int64_t kFolderTidyStopMs = 4000;

constexpr const char* kFolderSharingHint =
    "keep other programs out of .spool-files; hosts that share it need working locks, so on NFS "
    "neither nolock nor local_lock";

Result<void> check_no_signal_for(std::int64_t ms) {
  if (ms_since_signal() < ms) return {};
  return fail(Errc::kCancelled, "cancelled while writing files");
}

template <class T>
bool finds_no_file(const Result<T>& result) {
  return !result && result.error().sys_errno == ENOENT;
}

/// Returns the folders that lead from `root` to `file`, the innermost first. The last is `root`.
std::vector<std::string> folders_above(const std::string& root, std::filesystem::path file) {
  std::vector<std::string> out;
  while (file.has_relative_path()) {
    file = file.parent_path();
    out.push_back(root + file.string());
  }
  return out;
}

}  // namespace

Result<void> FileFolder::read() {
  targets_.clear();
  files_.clear();
  saved_text_.clear();
  commit_ms_ = 0;
  const std::string path = work_ + "state";
  auto text = read_file(fs_, path, SIZE_MAX);
  if (finds_no_file(text)) return {};
  TRY_ASSIGN(saved_text_, std::move(text));
  TRY_ASSIGN(const std::string_view body, version_1_body(saved_text_, "files", path));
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

std::string FileFolder::state_text() const {
  const auto path_word = [](std::string_view path) { return percent_encode(path, "-._/"); };
  std::string state = fmt::format("spool files 1\ncommit {}\n", commit_ms_);
  for (const std::string& file : files_)
    state += fmt::format("file {}\n", path_word(file));
  for (const auto& [pattern, target] : targets_) {
    if (!target.zone.empty())
      state += fmt::format("zone {} {}\n", path_word(pattern), path_word(target.zone));
    for (const StorePosition& p : target.positions)
      state += fmt::format("position {} {} {} {} {:d} {} {} {}\n", path_word(pattern),
                           percent_encode(p.job), p.topic_id, p.witness, p.appended, p.at.topic,
                           p.at.partition.value(), p.next.value());
  }
  return with_checksum(std::move(state));
}

std::string FileFolder::staged_path(std::int64_t commit_ms, std::size_t index) const {
  return fmt::format("{}{}-{}", work_, commit_ms, index);
}

Result<void> FileFolder::lock() {
  if (!fs_.stat(work_)) TRY(make_dirs(fs_, work_, {}));
  TRY_ASSIGN(const FileStat work, fs_.stat(work_));
  mode_ = work.mode & 0666;  // The folder was made under the umask.
  // On NFS, a lock on the folder itself would hold only within one host.
  TRY_ASSIGN(auto file, fs_.open(work_ + "lock", OpenMode::kReplace, mode_));
  for (const auto since = steady_ms();; wait_for({}, kFolderLockPollMs)) {
    TRY_ASSIGN(const bool has_lock, file->try_lock(LockKind::kExclusive, 0, 0));
    if (has_lock) break;
    if (steady_ms() - since > kFolderLockMs || signal_overdue())
      return fail(Errc::kTimeout, fmt::format("--to-file: another process holds '{}'", work_));
  }
  TRY(recover());
  lock_ = std::move(file);
  next_commit_ms_ = std::max(commit_ms_ + 1, SystemClock().now().value());
  return {};
}

void FileFolder::unlock() {
  // A commit that has failed may have taken effect, so the state on disk decides.
  if (!std::exchange(next_files_, {}).empty()) (void)recover();
  lock_.reset();
}

Result<void> FileFolder::add_file(const std::string& path,
                                  std::span<const std::string_view> pieces) {
  TRY(check_no_signal_for(kFolderCommitStopMs));
  const std::string staged = staged_path(next_commit_ms_, next_files_.size());
  next_files_.push_back(path);
  TRY_ASSIGN(const auto file, fs_.open(staged, OpenMode::kReplace, under_umask(0666)));
  std::int64_t size = 0;
  const auto append = [&](std::string_view text) {
    return file->write_at(as_bytes(text), std::exchange(size, size + std::ssize(text)));
  };
  std::string gathered;
  for (const std::string_view piece : pieces) {
    if (gathered.size() + piece.size() > kFolderWriteBytes) {
      TRY(append(gathered));
      gathered.clear();
    }
    if (piece.size() > kFolderWriteBytes) TRY(append(piece));
    if (piece.size() <= kFolderWriteBytes) gathered += piece;
  }
  TRY(append(gathered));
  return file->sync();
}

Result<void> FileFolder::commit() {
  auto done = save();
  if (done) {
    next_files_.clear();
    done = publish(std::views::iota(0UZ, files_.size()) | std::ranges::to<std::vector>());
    if (!done && done.error().code == Errc::kCancelled) done = {};
  }
  unlock();
  return done;
}

/// Replaces the state, which commits the new files.
Result<void> FileFolder::save() {
  TRY(prepare_folders());
  TRY(check_staged());
  commit_ms_ = next_commit_ms_;
  files_ = next_files_;
  const std::string path = work_ + "state";
  TRY(replace_file(fs_, path, state_text(), mode_, Durability::kNamed));
  auto is_whole = check_staged();
  // No file is visible yet, so the commit can still be taken back.
  if (!is_whole) TRY(replace_file(fs_, path, saved_text_, mode_, Durability::kNamed));
  return is_whole;
}

/// Creates the folders of the new files, because a file that cannot be placed must not be
/// committed. Then syncs all names that must outlast a power cut if the new state does. A process
/// that was killed may have made any of them without a sync.
Result<void> FileFolder::prepare_folders() {
  std::set<std::string> wanted;
  std::set<std::string> unsynced;
  for (const std::string& file : next_files_) {
    const std::vector<std::string> folders = folders_above(root_, file);
    wanted.insert_range(folders);
    unsynced.insert_range(folders | std::views::drop(1));
  }
  for (const std::string& folder : wanted) {
    TRY(check_no_signal_for(kFolderCommitStopMs));
    TRY(make_folder(folder));
  }
  if (!next_files_.empty()) unsynced.insert(work_);
  if (synced_ms_ != commit_ms_)
    for (const std::string& file : files_)
      unsynced.insert_range(folders_above(root_, file));
  if (saved_text_.empty()) {
    unsynced.insert(root_);
    // One that this user may not read was not made by this user.
    for (std::string folder = root_; folder != parent_path(folder); folder = parent_path(folder))
      (void)fs_.sync_dir(parent_path(folder));
  }
  return sync_folders(unsynced, kFolderCommitStopMs);
}

Result<void> FileFolder::make_folder(const std::string& path) {
  auto made = fs_.make_dir(path, 0);
  return made || fs_.stat(path).value_or(FileStat()).is_dir ? Result<void>() : made;
}

Result<void> FileFolder::sync_folders(const std::set<std::string>& folders, std::int64_t stop_ms) {
  for (const std::string& folder : folders) {
    TRY(check_no_signal_for(stop_ms));
    // A job that moves the files away may have removed their folder already.
    if (auto synced = fs_.sync_dir(folder); !finds_no_file(synced)) TRY(synced);
  }
  return {};
}

/// Fails if a file of the next commit is lost.
Result<void> FileFolder::check_staged() {
  if (next_files_.empty()) return {};
  TRY_ASSIGN(const auto entries, fs_.list(work_));
  std::set<std::string> present;
  for (const DirEntry& entry : entries)
    present.insert(work_ + entry.name);
  for (std::size_t index = 0; index < next_files_.size(); ++index)
    if (const std::string staged = staged_path(next_commit_ms_, index);
        !present.contains(staged) && !fs_.stat(root_ + next_files_[index]))
      return fail(
          Errc::kIo,
          fmt::format("--to-file: '{}' has disappeared, so its batch is not committed", staged),
          {kFolderSharingHint});
  return {};
}

/// Reads the state, renames the waiting files of its commit, and removes those of any other.
Result<void> FileFolder::recover() {
  // Listing comes first, because it makes NFS look again at the names that it has cached.
  TRY_ASSIGN(const auto entries, fs_.list(work_));
  TRY(read());
  std::vector<std::size_t> committed;
  std::vector<std::string> abandoned;
  for (const DirEntry& entry : entries) {
    std::string_view rest = entry.name;
    std::int64_t made = 0;
    std::size_t index = 0;
    if (!number(take_field(rest, '-'), made) || !number(rest, index)) continue;
    if (made == commit_ms_ && index < files_.size()) {
      committed.push_back(index);
    } else {
      abandoned.push_back(work_ + entry.name);
    }
  }
  if (committed.empty() && abandoned.empty()) return {};
  // The state's writer may have been killed before its sync. A power cut must not take it back now.
  TRY(fs_.sync_dir(work_));
  for (const std::string& path : abandoned) {
    TRY(check_no_signal_for(kFolderTidyStopMs));
    TRY(fs_.unlink(path));
  }
  return publish(committed);
}

/// Renames these files of the last commit.
Result<void> FileFolder::publish(const std::vector<std::size_t>& indexes) {
  std::set<std::string> folders;
  for (const std::size_t index : indexes) {
    TRY(check_no_signal_for(kFolderTidyStopMs));
    const std::string staged = staged_path(commit_ms_, index);
    const std::string path = root_ + files_[index];
    const std::string folder = parent_path(path);
    if (!fs_.stat(folder)) TRY(make_dirs(fs_, folder, {}));
    if (fs_.stat(path))
      return fail(system_error(EEXIST, fmt::format("--to-file: cannot create '{}'", path)));
    const auto renamed = fs_.rename(staged, path);
    if (!renamed && finds_no_file(fs_.stat(staged)))
      return fail(Errc::kIo,
                  fmt::format("--to-file: '{}' has disappeared after its commit, so the records of "
                              "'{}' are missing",
                              staged, path),
                  {kFolderSharingHint,
                   "to write all records again, move the files away, and reset the group"});
    TRY(renamed);
    folders.insert(folder);
  }
  TRY(sync_folders(folders, kFolderTidyStopMs));
  if (indexes.size() == files_.size()) synced_ms_ = commit_ms_;
  return {};
}

}  // namespace spool
