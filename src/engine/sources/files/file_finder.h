#pragma once
/// Lists the files that `spool produce --resume` and `-f` (--follow) have to consider, without
/// reading their content. A file is called named if an argument matches it, and tracked if an
/// earlier scan has recorded it. The list has the named files, the tracked files, and the possible
/// rotations of both. FileTracker asks for it in each scan, and passes it to decide_identities().
///
/// All paths are absolute and have their links resolved. A log's active path is where it is
/// written, such as app.log for the rotation app.log.1.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backend/resume/resume_file.h"
#include "base/reporter.h"
#include "engine/sources/files/tracked_file.h"

namespace spool {

/// The resume file's name plus this suffix names the list of files that were seen but not loaded.
inline constexpr const char* kSeenSuffix = ".seen";

/// One file as a scan has found it.
struct FoundFile {
  enum class Naming : std::uint8_t {
    kNone,      ///< It is a tracked file, or may be the rotation of a named or tracked one.
    kArgument,  ///< An argument is its name, or is a glob that matches it.
    /// No glob matches it, but it looks like a rotation of a match: a.log.1 for `*.log`.
    kRotationOfMatch,
    kExcluded,  ///< It is not named, and --exclude matches it, so it is never loaded as new.
  };
  std::string path;
  FileVersion version;
  Naming naming = Naming::kNone;
  bool literal = false;  ///< An argument without wildcards names it.
  // The rest is set only if named(). A named rotation takes the `rank`, `name` and `active_path` of
  // its named log: app.log.1 gets those of app.log.
  /// How many folders of `name` come at or after the glob's first wildcard: 1 for `in/*/a.log`. If
  /// the job is moved, these folders must keep their names for the file to be recognized.
  std::uint16_t wild_folders = 0;
  std::uint32_t rank = 0;        ///< It orders the files as the command line does.
  std::string name = {};         ///< The name as the user gave it, or as a glob matched it.
  std::string active_path = {};  ///< It is `path`, unless the file is named as a rotation.

  [[nodiscard]] bool named() const { return naming == Naming::kArgument; }
};
/// The key is the path.
using FoundFiles = std::map<std::string, FoundFile, std::less<>>;

/// The result of one listing. It is not atomic, so files may have been renamed meanwhile.
struct FileSnapshot {
  FoundFiles found;   ///< The readable regular files.
  FoundFiles absent;  ///< The paths that the arguments give, but that lead to no readable file.
  /// Links a named rotation to its log where `active_path` does not: the key is the rotation's
  /// path, and the value the log's active path. That concerns rotations in another folder
  /// (old/app.log.1) or with the number before the extension (app.1.log).
  std::map<std::string, std::string, std::less<>> logs;

  /// Returns the entry of `found`, or null.
  [[nodiscard]] const FoundFile* at(std::string_view path) const;
  /// Returns the entry of `found` or `absent` if an argument matches it, or null.
  [[nodiscard]] const FoundFile* named(std::string_view path) const;
  /// Returns the entry of `logs`, or null.
  [[nodiscard]] const std::string* log_of(std::string_view path) const;
  /// Gives each named rotation the name and the active path of its log, or an entry in `logs`.
  void assign_active_paths(const std::vector<TrackedFile>& tracked);
};

/// One thread uses a FileFinder. It remembers its warnings, so that repeated scans give each once.
class FileFinder {
 public:
  struct Options {
    std::vector<std::string> arguments;  ///< The file names and globs of the command line.
    std::vector<std::string> excluded;   ///< The globs of --exclude.
    /// The resume file, or empty. Like the files of standard output and error, it is never listed.
    std::string state;
    bool follow = false;  ///< With -f, a file that cannot be read is only a warning.
    Reporter reporter;
    std::vector<std::uint32_t> used_folders = {};  ///< The used_folders() of the previous run.
  };
  explicit FileFinder(Options options);

  /// Returns whether an argument is, or matches, this absolute name, and --exclude does not.
  [[nodiscard]] bool covers(const std::string& absolute) const;
  /// Returns the path of the log that `file` seems to be a rotation of, even if that log does not
  /// exist now: app.log for app.log.1. Returns nullopt unless a glob, such as `*.log`, would match
  /// the log's name but not the rotation's.
  [[nodiscard]] std::optional<std::string> expected_log(const TrackedFile& file) const;
  /// Returns whether --exclude matches `path`. Use it for files that are not named.
  [[nodiscard]] bool excludes(const std::string& path) const;
  /// Lists the named files, the `tracked` files and their possible rotations. A tracked file that
  /// this run's arguments do not match is searched for only with `include_dormant`.
  ///
  /// Fails if a literal argument (one without wildcards) is not a regular file or, without -f,
  /// cannot be read. A missing file is no error if the job has had a file of that name before.
  [[nodiscard]] Result<FileSnapshot> find(const std::vector<TrackedFile>& tracked,
                                          bool include_dormant);
  /// Returns whether `path` is the resume file or one of the files that spool keeps beside it.
  [[nodiscard]] bool is_state(const std::string& path) const {
    const auto is = [&](const std::string& file) {
      return path == file || path == file + kTempSuffix;
    };
    return is(state_) || is(state_ + kResultsSuffix) || is(state_ + kSeenSuffix);
  }
  /// Returns the errors of the folders that globs could not list and, without -f, of the matches
  /// that could not be read. Each error is returned once.
  [[nodiscard]] std::vector<Error> take_unreadable() { return std::exchange(unreadable_, {}); }
  /// Returns the folders that the last find() depended on, which -f watches.
  [[nodiscard]] const std::set<std::string>& folders() const { return folders_; }
  /// Returns checksums of the last 256 literal arguments and folders of globs at which a file was
  /// found, oldest first. They are saved with --after, so that a later run does not report an
  /// argument as a mistake when --after has merely removed its files.
  [[nodiscard]] const std::vector<std::uint32_t>& used_folders() const { return used_folders_; }

 private:
  struct Argument {
    std::string text;
    std::string absolute;
    bool glob = false;
    /// A glob's folder before any wildcard, absolute and with a final slash.
    std::string folder = {};
  };
  [[nodiscard]] Result<FoundFile*> add(const std::string& path, FoundFiles& out);
  [[nodiscard]] Result<void> add_named(const Argument& argument,
                                       const std::vector<TrackedFile>& tracked, FileSnapshot& out);
  void add_neighbours(const std::vector<TrackedFile>& tracked, bool include_dormant,
                      FileSnapshot& out);
  void add_moved_rotations(const std::map<std::uint64_t, const TrackedFile*>& moved,
                           const std::set<std::string>& listed, FileSnapshot& out);
  void remember_used(const std::string& name);
  [[nodiscard]] bool was_used(const std::string& name) const;
  void report_no_match(const Argument& argument, const std::vector<TrackedFile>& tracked);
  void report_once(const Diagnostic& diagnostic);

  const Options options_;
  std::vector<Argument> arguments_;
  std::set<std::string> literals_;  ///< The absolute literal arguments that are not excluded.
  std::string state_;
  std::vector<FileId> own_output_;  ///< The files of standard output and standard error.
  std::set<std::string> folders_;
  std::vector<std::uint32_t> used_folders_ = options_.used_folders;
  std::set<std::string> warned_;
  std::vector<Error> unreadable_;
};

}  // namespace spool
