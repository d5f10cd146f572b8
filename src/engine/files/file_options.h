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
  /// A file that no process is writing counts as finished after this long without a change.
  /// --settle sets the time. With --complete or `atomic_files`, the default is 0, or a second with
  /// -f. If the time is unset, a file may always grow, so an unfinished last record waits for a
  /// rotation.
  std::optional<std::int64_t> settle_ms;
  /// The user has given --settle. Time alone may then finish a file whose writers spool cannot see.
  bool settle_given = false;
  bool atomic_files = false;  ///< Each file is stored whole or not at all (--resume --transaction).
  /// The folder into which --after moves stored files, "" if it deletes them, or nullopt without
  /// it.
  std::optional<std::string> after;
  bool skip_existing = false;  ///< A job's first run skips the text that is already there.
  bool follow = false;         ///< --follow (-f) is given.
  FramingOptions framing;
  std::optional<double> rate;  ///< --rate allows this many records a second.
  /// --pipe is given. The new text of a file goes to one run of the command, so it must be read in
  /// one go.
  bool piped = false;
  bool only_jq = false;  ///< The only program is --jq, which has no side effects.
  /// Timestamps are read from a program's results, so a log's last timestamp is known only once the
  /// program has answered.
  bool times_results = false;
  // The next three refine `piped`.
  /// --record-start is given, so a run of the command must end between two multi-line records.
  bool pipes_records = false;
  /// An atomic file that spool cannot decompress, such as a zip file, goes whole to the command.
  bool pipes_archives = false;
  bool pipes_table = false;  ///< The output of the command is a table with a header.
  bool reads_times = false;  ///< --timestamp-from or --timestamp-format is given.
  bool skip_lines_given = false;
  /// How long -f pauses before it reads again. The pause counts from:
  /// - with `piped`, the start of the last pass over the files that found new text;
  /// - otherwise, the commit of a transaction that reached the end of all files, so that the next
  ///   transaction does not stay open for long.
  std::int64_t rest_ms = 0;
  std::optional<std::int64_t> commit_linger_ms;  ///< This is --linger, for the CommitPolicy.

  [[nodiscard]] bool names_one_file() const {
    return files.size() == 1 && !is_file_glob(files.front());
  }
};

}  // namespace spool
