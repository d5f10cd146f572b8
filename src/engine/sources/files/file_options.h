#pragma once
/// The options of `spool produce` that say which files are loaded, and how. The command fills them
/// in, as a part of ProduceOptions, and FileLoader reads them.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/sources/files/file_names.h"
#include "format/framing.h"

namespace spool {

struct FileOptions {
  std::vector<std::string> files;     ///< These are the file arguments, which may be globs.
  std::vector<std::string> excluded;  ///< These are the globs of --exclude.
  std::string encoding;               ///< It is empty unless --encoding names one.
  std::optional<std::string> resume;  ///< This is the path of the resume file.
  /// How long a file must be unchanged, with no process writing it, to count as finished:
  /// - With --settle, it is the given time.
  /// - Otherwise, with --complete or `atomic_files`, it is 0, or one second with -f.
  /// - Otherwise it is nullopt: a file may always grow, so a last line without a newline waits
  ///   until the file is rotated. A table's last row waits only for a second without a writer.
  std::optional<std::int64_t> settle_ms;
  /// The user has given --settle. Time alone may then finish a file whose writers spool cannot see.
  bool settle_given = false;
  bool atomic_files = false;  ///< Each file is stored whole or not at all (--resume --transaction).
  /// --after: the folder into which stored files are moved, or "" to delete them. With nullopt, the
  /// files stay.
  std::optional<std::string> after;
  /// Names an option under which the topic may not get all of a file, such as "--grep", or is
  /// empty. --after delete is refused with it, and never deletes a file that was read under it.
  std::string lossy_option;
  bool skip_existing = false;  ///< A job's first run skips the text that is already there.
  bool follow = false;         ///< --follow (-f) is given.
  /// How the text is split into records.
  FramingOptions framing;
  /// An option parses each line as JSON, so a last line that is a whole object needs no newline.
  bool parses_json_lines = false;
  /// Each line of the input becomes a record, although no option asks for that. A new job then
  /// refuses a file that begins with indented JSON.
  bool assumes_lines = false;
  std::optional<double> rate;  ///< --rate allows this many records a second.
  /// --pipe is given. All new text of a file then goes to one run of the --pipe command, so the
  /// loader reads it without a break.
  bool piped = false;
  bool only_jq = false;  ///< The only program is --jq, which has no side effects.
  /// Timestamps are read from a program's results, so a log's last timestamp is known only once the
  /// program has answered.
  bool times_results = false;
  // The next two are set only with `piped`, and "the command" is that of --pipe.
  /// --record-start is given, so a run of the command must end between two multi-line records.
  bool pipes_records = false;
  /// An atomic file that spool cannot decompress, such as a zip file, goes whole to the command.
  bool pipes_archives = false;
  bool reads_times = false;  ///< --timestamp-from or --timestamp-format is given.
  /// How long -f waits before it reads again, so that new text is handled in larger batches. The
  /// command line parser derives it from --linger, which has a default with --pipe. It applies in
  /// two cases:
  /// - With `piped`, it limits how often the --pipe command is started. It counts from the start of
  ///   the last pass over the files that found new text.
  /// - With --resume into a cluster and no program, it keeps transactions short: text gathers in
  ///   the files, and not in an open transaction. It counts from the checkpoint at the end of all
  ///   files. Atomic files do not wait.
  std::int64_t rest_ms = 0;
  /// The time between two commits, if --linger sets it.
  std::optional<std::int64_t> commit_linger_ms;

  [[nodiscard]] bool names_one_file() const {
    return files.size() == 1 && !is_file_glob(files.front());
  }
};

}  // namespace spool
