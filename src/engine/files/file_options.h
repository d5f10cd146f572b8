#pragma once
/// The options of produce that say which files are loaded, and how.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/files/file_names.h"
#include "format/framing.h"

namespace spool {

struct FileOptions {
  std::vector<std::string> files;
  std::vector<std::string> excluded;  ///< globs
  std::string encoding;               ///< empty unless --encoding names one
  std::optional<std::string> resume;  ///< the state file
  /// By --settle, --complete or `deliveries`: a file without writers is finished after so long
  /// without a change.
  std::optional<std::int64_t> settle_ms;
  bool settle_given = false;  ///< the user has chosen that time, so it may decide alone
  bool deliveries = false;    ///< --resume --transaction: each file is stored whole or not at all
  std::optional<std::string> after;  ///< the folder for finished files; empty to delete them
  bool skip_existing = false;
  bool follow = false;
  FramingOptions framing;
  std::optional<double> rate;  ///< records a second
  /// With --pipe, each reading of a file is one run of a command, and so must not be divided.
  bool piped = false;
  bool only_jq = false;  ///< the program is --jq, which has no side effects
  bool times_results =
      false;  ///< LastEventTimes come from a program's results, so they lag the input
  bool pipes_records = false;   ///< with `piped`: a run ends only between records of --record-start
  bool pipes_archives = false;  ///< the command gets a delivery that spool cannot unpack, whole
  bool pipes_table = false;     ///< the output of the command has a header
  bool reads_times = false;     ///< by --timestamp-from or --timestamp-format
  bool skip_lines_given = false;
  /// With -f and `piped`: between the starts of two passes that find new text. Without `piped`:
  /// after a transaction that has caught up, so that the next one does not stay open for long.
  std::int64_t rest_ms = 0;
  std::optional<std::int64_t> commit_linger_ms;  ///< for the CommitPolicy

  [[nodiscard]] bool names_one_file() const {
    return files.size() == 1 && !is_file_glob(files.front());
  }
};

}  // namespace spool
