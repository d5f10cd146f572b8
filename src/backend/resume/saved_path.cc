#include "backend/resume/saved_path.h"

#include "backend/transactional_id.h"

namespace spool {
namespace {

constexpr std::string_view kSavedPathPrefix = "path:";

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
  if (path.empty()) return false;
  const auto ours = opened.stat();
  const auto theirs = file.fs().stat(path);
  // Two mounts of a network or overlay file system may show one file with two device numbers.
  if (!ours || !theirs || (theirs->inode == ours->inode && theirs->modified == ours->modified))
    return false;
  const auto other = ResumeFile::read(file.fs(), path, file.options.kind).value_or(std::nullopt);
  const std::int64_t job = directory_job(file.state());
  return other && (directory_job(*other) == job || job_before_move(*other) == job);
}

}  // namespace spool
