#pragma once
/// Lists the files that --resume and -f have to consider: those that the arguments name, and those
/// that a tracked file may have been rotated to. Reads no content.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "backend/resume_file.h"
#include "files/tracked_file.h"
#include "runtime/notice.h"

namespace spool {

struct FoundFile {
  std::string path;
  FileVersion version;
  // Only if an argument names it. Rotations of a named file share these with that file.
  std::string name;
  std::string home;
  std::size_t rank = 0;  ///< of the home on the command line

  [[nodiscard]] bool named() const { return !home.empty(); }
};
/// By path.
using FoundFiles = std::map<std::string, FoundFile>;

class FileFinder {
 public:
  /// Never finds the file `state`. With `follow`, a file that cannot be read is only a warning.
  FileFinder(const std::vector<std::string>& arguments, const std::string& state, bool follow,
             bool quiet, Notice say);

  /// Whether an argument is, or matches, this absolute name.
  [[nodiscard]] bool covers(const std::string& origin) const;
  /// Whether an argument is this very name, and no glob.
  [[nodiscard]] bool names(const std::string& name) const;
  /// `all`: also look for the tracked files that are not wanted.
  [[nodiscard]] Result<FoundFiles> find(const std::vector<TrackedFile>& tracked, bool all);
  [[nodiscard]] bool is_state(const std::string& path) const {
    return path == state_ || path == state_ + ".tmp" || path == state_ + kResultsSuffix;
  }
  /// The folders and files of globs that could not be read, each once.
  [[nodiscard]] std::vector<Error> take_unreadable() { return std::exchange(unreadable_, {}); }
  /// Those that the last find() depended on.
  [[nodiscard]] const std::set<std::string>& folders() const { return folders_; }

 private:
  struct Argument {
    std::string text;
    std::string absolute;
    bool glob = false;
  };
  [[nodiscard]] Result<FoundFile*> add(const std::string& path, FoundFiles& out) const;
  [[nodiscard]] Result<void> add_named(const std::vector<TrackedFile>& tracked, FoundFiles& absent,
                                       FoundFiles& out);
  void warn_once(const std::string& text);

  std::vector<Argument> arguments_;
  std::set<std::string> literals_;
  std::string state_;
  bool follow_;
  bool quiet_;
  Notice say_;
  std::set<std::string> folders_;
  std::set<std::string> warned_;
  std::vector<Error> unreadable_;
};

}  // namespace spool
