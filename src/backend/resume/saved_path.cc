#include "backend/resume/saved_path.h"

#include "backend/resume/job_mirror.h"
#include "backend/transactional_id.h"
#include "backend/user_file.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

constexpr std::string_view kSavedPathPrefix = "path:";

/// `ours` and `state` describe the resume file that may be a copy.
bool is_original_at(Fs& fs, const std::string& path, const Result<FileStat>& ours,
                    const ResumeState& state) {
  if (path.empty()) return false;
  const auto theirs = fs.stat(path);
  // Two mounts of a network or overlay file system may show one file with two device numbers.
  if (!ours || !theirs || (theirs->inode == ours->inode && theirs->modified == ours->modified))
    return false;
  const auto other = ResumeFile::read(fs, path, state.kind).value_or(std::nullopt);
  const std::int64_t job = directory_job(state);
  return other && (directory_job(*other) == job || job_before_move(*other) == job);
}

}  // namespace

std::string saved_path_word(const std::string& path) {
  std::string word(kSavedPathPrefix);
  append_note_text(path, word);
  return word;
}

std::string take_saved_path(std::set<std::string>& words) {
  const auto word = words.lower_bound(std::string(kSavedPathPrefix));
  if (word == words.end() || !word->starts_with(kSavedPathPrefix)) return {};
  return unescaped_note(words.extract(word).value().substr(kSavedPathPrefix.size()));
}

bool holds_same_job(const std::string& path, const ResumeFile& file, File& opened) {
  return !path.empty() && is_original_at(file.fs(), path, opened.stat(), file.state());
}

std::string original_of_copy(const ResumeOptions& options) {
  Fs& fs = options.fs != nullptr ? *options.fs : posix_fs();
  auto state = ResumeFile::read(fs, options.path, options.kind).value_or(std::nullopt);
  if (!state) return {};
  const std::string path = take_saved_path(state->advised);
  // A running job may replace its file between two looks at it, so its own path is not compared.
  if (behind_links(path) == behind_links(absolute_resume_path(options))) return {};
  return is_original_at(fs, path, fs.stat(options.path), *state) ? path : "";
}

}  // namespace spool
