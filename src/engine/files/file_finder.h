#pragma once
/// Lists the files that --resume and -f have to consider: those that the arguments name, and those
/// that such a file may have been rotated to. Reads no content.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backend/resume/resume_file.h"
#include "base/reporter.h"
#include "engine/files/tracked_file.h"

namespace spool {

/// Of the file of UnloadedFiles, beside the resume file.
inline constexpr const char* kSeenSuffix = ".seen";

struct FoundFile {
  enum class Naming : std::uint8_t {
    kNone,      ///< it is beside a named or tracked file, and may be that file's rotation
    kArgument,  ///< an argument is its name, or is a glob that matches it
    kOrphan,    ///< it is named as a rotation of a name that a glob would match
    kExcluded,
  };
  std::string path;
  FileVersion version;
  Naming naming = Naming::kNone;
  bool literal = false;  ///< the argument is no glob
  // With Naming::kArgument. Rotations of a named file share these with that file.
  std::uint16_t wild_folders = 0;  ///< the folders of `name` from the first wildcard on
  std::uint32_t rank = 0;          ///< of the home on the command line
  std::string name = {};
  std::string home = {};

  [[nodiscard]] bool named() const { return naming == Naming::kArgument; }
};
/// By path.
using FoundFiles = std::map<std::string, FoundFile, std::less<>>;

struct FileSnapshot {
  FoundFiles found;
  FoundFiles absent;  ///< the names that the arguments give, but that lead to no readable file
  /// By path, the homes of the logs that named files may be rotations of, although they have a home
  /// of their own: they are in another folder, or have their number before the extension.
  std::map<std::string, std::string, std::less<>> logs;

  [[nodiscard]] const FoundFile* at(std::string_view path) const;
  /// Whether it is found or absent.
  [[nodiscard]] const FoundFile* named(std::string_view path) const;
  /// From `logs`; null if there is none.
  [[nodiscard]] const std::string* log_of(std::string_view path) const;
  /// Gives each named rotation the name and the home of its log, or an entry in `logs`.
  void assign_homes(const std::vector<TrackedFile>& tracked);
};

class FileFinder {
 public:
  struct Options {
    std::vector<std::string> arguments;
    std::vector<std::string> excluded;
    std::string state;    ///< never found, as standard output and standard error are not
    bool follow = false;  ///< a file that cannot be read is only a warning
    Reporter reporter;
    std::vector<std::uint32_t> used_folders = {};  ///< as an earlier run left them
  };
  explicit FileFinder(Options options);

  /// Whether an argument is, or matches, this absolute name.
  [[nodiscard]] bool covers(const std::string& origin) const;
  /// For a rotation whose log does not exist now: its path without the number, if a pattern would
  /// match a log of that name but not the rotation.
  [[nodiscard]] std::optional<std::string> expected_log(const TrackedFile& file) const;
  /// For a file that no argument matches.
  [[nodiscard]] bool excludes(const std::string& path) const;
  /// `all`: also look for the tracked files that the arguments do not cover.
  [[nodiscard]] Result<FileSnapshot> find(const std::vector<TrackedFile>& tracked, bool all);
  [[nodiscard]] bool is_state(const std::string& path) const {
    return path == state_ || path == state_ + kTempSuffix || path == state_ + kResultsSuffix ||
           path == state_ + kResultsSuffix + kTempSuffix || path == state_ + kSeenSuffix ||
           path == state_ + kSeenSuffix + kTempSuffix;
  }
  /// The folders and files of globs that could not be read, each once.
  [[nodiscard]] std::vector<Error> take_unreadable() { return std::exchange(unreadable_, {}); }
  /// Those that the last find() depended on.
  [[nodiscard]] const std::set<std::string>& folders() const { return folders_; }
  /// Checksums of the latest literal names and folders of globs that had a file, oldest first.
  [[nodiscard]] const std::vector<std::uint32_t>& used_folders() const { return used_folders_; }

 private:
  struct Argument {
    std::string text;
    std::string absolute;
    bool glob = false;
    std::string folder =
        {};  ///< of a glob: the part before any wildcard, absolute, with a final slash
  };
  [[nodiscard]] Result<FoundFile*> add(const std::string& path, FoundFiles& out);
  [[nodiscard]] Result<void> add_named(const Argument& argument,
                                       const std::vector<TrackedFile>& tracked, FileSnapshot& out);
  void add_neighbours(const std::vector<TrackedFile>& tracked, bool all, FileSnapshot& out);
  void add_moved_rotations(const std::map<std::uint64_t, const TrackedFile*>& moved,
                           const std::set<std::string>& listed, FileSnapshot& out);
  void note_used(const std::string& name);
  [[nodiscard]] bool was_used(const std::string& name) const;
  void report_no_match(const Argument& argument, const std::vector<TrackedFile>& tracked);
  void report_once(const Diagnostic& diagnostic);

  const Options options_;
  std::vector<Argument> arguments_;
  std::set<std::string> literals_;  ///< that are not excluded
  std::string state_;
  std::vector<FileId> own_output_;
  std::set<std::string> folders_;
  std::vector<std::uint32_t> used_folders_ = options_.used_folders;
  std::set<std::string> warned_;
  std::vector<Error> unreadable_;
};

}  // namespace spool
