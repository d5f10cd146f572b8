#pragma once
/// The options of `spool produce` that say which files are loaded, and how. The command fills them
/// in, as a part of ProduceOptions, and FileLoader reads them.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/files/file_names.h"
#include "format/framing.h"

namespace spool {

struct FileOptions {
  std::vector<std::string> files;     ///< These are the file arguments, which may be globs.
  std::vector<std::string> excluded;  ///< These are the globs of --exclude.
  std::string encoding;               ///< It is empty unless --encoding names one.
  std::optional<std::string> resume;  ///< This is the path of the resume file.
  /// A file without writers is finished after this long without a change. --settle gives the time.
  /// --complete and `atomic_files` default it to 0, or to a second with -f. If it is unset, a file
  /// may always grow, so an unfinished last record waits until the file is rotated.
  std::optional<std::int64_t> settle_ms;
  /// The user has given --settle, so time alone may decide where spool cannot see a file's writers.
  bool settle_given = false;
  bool atomic_files = false;  ///< Each file is stored whole or not at all (--resume --transaction).
  /// The folder into which --after moves stored files. An empty string means that it deletes them.
  std::optional<std::string> after;
  bool skip_existing = false;  ///< A job's first run skips the text that is already there.
  bool follow = false;
  FramingOptions framing;
  std::optional<double> rate;  ///< --rate allows this many records a second.
  /// --pipe is given. Each reading of a file is one run of a command, and so must not be divided.
  bool piped = false;
  bool only_jq = false;  ///< The only program is --jq, which has no side effects.
  /// Timestamps are read from a program's results, so LastEventTimes lag the input.
  bool times_results = false;
  // The next three refine `piped`.
  bool pipes_records = false;  ///< A run ends only between records of --record-start.
  /// An atomic file that spool cannot decompress, such as a zip file, goes whole to the command.
  bool pipes_archives = false;
  bool pipes_table = false;  ///< The output of the command is a table with a header.
  bool reads_times = false;  ///< --timestamp-from or --timestamp-format is given.
  bool skip_lines_given = false;
  /// How long -f rests before it reads again. With `piped`, it counts from the start of a pass over
  /// the files that found new text. Otherwise it counts from the commit of a transaction that has
  /// caught up with the files, so that the next transaction does not stay open for long.
  std::int64_t rest_ms = 0;
  std::optional<std::int64_t> commit_linger_ms;  ///< This is --linger, for the CommitPolicy.

  [[nodiscard]] bool names_one_file() const {
    return files.size() == 1 && !is_file_glob(files.front());
  }
};

}  // namespace spool
