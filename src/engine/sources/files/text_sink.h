#pragma once
/// The interface between the two halves of `spool produce` for files. FileLoader finds the files,
/// reads them and saves their positions. A TextSink (RecordLoader) turns their text into records,
/// and sends those to the topic or to the user's program. All calls come from one thread.
///
/// Each of the five interfaces below has one job, and TextSink joins them. Only TextParser carries
/// text; the others serve particular options, or the user's view of the load.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/sources/files/tracked_file.h"
#include "runtime/last_event_times.h"

namespace spool {

/// Makes records of text. Each reading of a file is a call of begin_file(), and then calls of
/// parse().
class TextParser {
 public:
  /// What one call of parse() did. Sizes are in bytes from the start of its text.
  struct ParseProgress {
    std::size_t used = 0;  ///< The next call must not get these bytes again.
    /// The last record boundary within `used`. The file's saved position moves only this far.
    std::size_t boundary = 0;
    /// The state at `boundary` of the Framer, which splits text into records, or nullopt if no
    /// boundary was reached.
    std::optional<Framer::Mark> position;
    /// parse() returned early to allow a checkpoint. Call it again with the rest of the text.
    bool has_more = false;
    /// A broker has refused the last record. The caller must save a checkpoint now. Otherwise a
    /// further refusal would abort the earlier records again.
    bool needs_checkpoint = false;
    /// The call has found a record, even if that was filtered out or skipped.
    bool has_record = false;
    /// The call has skipped a title above a table's header. No record has that text, so --after
    /// must not delete the file.
    bool has_skipped_title = false;

    void set_boundary(const Framer& framer) {
      boundary = used;
      position = framer.mark();
    }
  };
  enum class Purpose : std::uint8_t {
    kLoad,
    kSkip,     ///< The text is parsed, but no record is stored (--skip-existing).
    kArchive,  ///< spool cannot decompress the file, so it goes whole to the --pipe command.
    /// The records that a program has already processed are read again, only to advance the
    /// position. parse() fails with Errc::kCancelled at the first new record.
    kCatchUp,
  };
  virtual ~TextParser() = default;

  /// Says that the following text is from `file`, and what to do with it.
  virtual void begin_file(const TrackedFile& file, Purpose purpose) = 0;
  /// Makes records from the front of `text` and sends them. An incomplete last record may be left
  /// for the next call, unless `eof` says that the text ends here. Returns false if the load must
  /// stop. Fills in `parsed`, even after an error.
  [[nodiscard]] virtual Result<bool> parse(std::string_view text, bool eof,
                                           ParseProgress& parsed) = 0;
  /// Returns the last timestamp read from each log. FileLoader restores and saves them.
  [[nodiscard]] virtual LastEventTimes& log_times() = 0;
};

/// Starts and ends the runs of the --pipe command, which gets the text of each reading as one run.
class PipeRuns {
 public:
  virtual ~PipeRuns() = default;

  /// Begins a run of the --pipe command, after begin_file(). `dialect` is the CSV separator and
  /// header of the command's earlier output for this file, or else for its rotated predecessor.
  virtual void begin_run(const std::string& dialect) = 0;
  /// Ends that run, and sets `dialect` from its output. `read` is the outcome of reading the file:
  /// an error means that the command did not get all of the text. Returns false if the load must
  /// stop.
  [[nodiscard]] virtual bool end_run(const Result<void>& read, std::string& dialect) = 0;
};

/// Stores a file whole or not at all, for --resume --transaction.
class AtomicFileSink {
 public:
  virtual ~AtomicFileSink() = default;

  /// Begins such a file. Call it before TextParser::begin_file(). With `defers`, its records wait
  /// in memory, if they fit, so that roll_back() is possible.
  virtual void begin_atomic_file(const TrackedFile& file, bool defers) = 0;
  /// Waits for the results of a program. Call it after the last parse().
  [[nodiscard]] virtual Result<void> end_atomic_file() = 0;
  /// Drops the records of the atomic file. Returns false if they did not all wait in memory; the
  /// load must then drop its transaction and restart.
  [[nodiscard]] virtual bool roll_back(const TrackedFile& file) = 0;
  /// Returns the error of the user's program, if it has failed and the target has not.
  [[nodiscard]] virtual std::optional<Error> program_failure() = 0;
};

/// Shows the user hints and progress, which need the command line or the terminal.
class LoadAdvisor {
 public:
  /// Maps a long option, without dashes, to its new value ("" for a flag); nullopt removes it.
  using OptionChanges = std::map<std::string_view, std::optional<std::string>>;
  virtual ~LoadAdvisor() = default;

  /// Gives the user hints if the first bytes of a new file suggest a mistake in the options.
  virtual void inspect(const std::string& path, std::string_view start) = 0;
  /// Returns the end of a hint, "run: COMMAND": the user's command with `changes`, for only `file`.
  [[nodiscard]] virtual std::string rerun_hint(const TrackedFile& file, OptionChanges changes) = 0;
  virtual void show_progress(std::int64_t bytes_done, std::int64_t bytes_total) = 0;
};

/// Lets the command serve its producer and handle signals while the loader is idle, tells the
/// command how the load is going, and asks it about the topic.
class LoadControl {
 public:
  virtual ~LoadControl() = default;

  /// Waits until `until_ms` on the steady clock, or until `fd` (-1 for none) is readable. Returns
  /// false if the load must stop.
  [[nodiscard]] virtual bool pause(std::int64_t until_ms, int fd) = 0;
  /// Reports that the target works: a checkpoint has new records, or there are none to store.
  virtual void on_working() = 0;
  /// Reports that -f has parsed all the text that there is.
  virtual void on_caught_up() = 0;
  /// Returns whether the topic, as last seen, may delete new records: it has retention.bytes, or
  /// its configs are unreadable.
  [[nodiscard]] virtual bool may_evict_records() = 0;
  /// Reads the topic's configs again, and fails if they rule out --after delete.
  [[nodiscard]] virtual Result<void> check_deletion() = 0;
};

/// Everything that FileLoader needs of the command.
class TextSink : public TextParser,
                 public PipeRuns,
                 public AtomicFileSink,
                 public LoadAdvisor,
                 public LoadControl {};

}  // namespace spool
