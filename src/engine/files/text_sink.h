#pragma once
/// The interface between the two halves of `spool produce` for files. FileLoader finds the files,
/// reads them and saves their positions. A TextSink (RecordLoader) turns their text into records,
/// and sends those to the topic or to the user's program. All calls come from one thread.
///
/// Each of the six interfaces below has one job, and TextSink joins them. Only TextParser carries
/// text; the others serve particular options, or the user's view of the load.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "engine/files/tracked_file.h"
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

    // The rest is for --after, which deletes a file only if all of its text is accounted for.
    /// How many bytes up to `boundary` are in a record or a whole dead letter, or only structure
    /// the text, as delimiters do.
    std::size_t accounted = 0;
    /// The call has parsed a table's header.
    bool has_header = false;
    /// The call has found a record, stored or not.
    bool has_record = false;
    /// Why the topic may lack some of this text.
    KeepReason keep_reason = KeepReason::kNone;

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
  /// How the records of an atomic file compare with the topic's retention. -1 stands for none.
  struct LoadStats {
    std::int64_t records = 0;
    /// The oldest timestamp of the records that are already older than retention.ms.
    std::int64_t oldest_ms = -1;
    /// A bound on the sum of the topic's log start offsets. While the sum is at most this,
    /// retention has deleted none of the file's records.
    std::int64_t deleted = -1;
    /// An estimate of the file's bytes in its fullest partition, if the topic has retention.bytes.
    std::int64_t bytes = -1;
    std::int64_t bytes_max = -1;            ///< This is the topic's retention.bytes.
    std::optional<Diagnostic> expiry = {};  ///< It is set if retention would remove every record.
  };
  /// Why a stored file must stay, and what the user can do about it.
  struct Risk {
    KeepReason keep_reason = KeepReason::kNone;
    Hints remedies = {};
  };
  virtual ~AtomicFileSink() = default;

  /// Begins such a file. Call it before TextParser::begin_file(). With `defers`, its records wait
  /// in memory, if they fit, so that roll_back() is possible.
  virtual void begin_atomic_file(const TrackedFile& file, bool defers) = 0;
  /// Waits for the results of a program, and sums up the file. Call it after the last parse().
  [[nodiscard]] virtual Result<LoadStats> end_atomic_file() = 0;
  /// Drops the records of the atomic file. Returns false if they did not all wait in memory; the
  /// load must then drop its transaction and restart.
  [[nodiscard]] virtual bool roll_back(const TrackedFile& file) = 0;
  /// Returns the error of the user's program, if it has failed and the target has not.
  [[nodiscard]] virtual std::optional<Error> program_failure() = 0;
  /// Checks a file against the topic's present retention. `stored` is from the file's load. The
  /// result is KeepReason::kNone if its records are still in the topic, and within the limits.
  [[nodiscard]] virtual Risk retention_risk(const LoadStats& stored) = 0;
};

/// Reports on --where and --jq, so that --after notices a mistyped expression and keeps the file. A
/// file's evidence (FieldEvidence) says which of the fields that the expressions need have occurred
/// in its records.
class ExpressionSource {
 public:
  /// Facts about the expressions of this run.
  struct Expressions {
    std::uint64_t needed = 0;     ///< It has a bit for each field or pattern that they need.
    bool lacks_variable = false;  ///< They use a variable that is not set.
    bool are_new = false;         ///< No earlier run has read records with them.
  };
  virtual ~ExpressionSource() = default;

  [[nodiscard]] virtual Expressions expressions() = 0;
  /// Returns whether each file's evidence covers all records parsed so far. A --jq or --pipe
  /// program may still be working on some. With `waits`, the call waits for that program; without
  /// `waits`, it returns false if there is such a program.
  [[nodiscard]] virtual bool has_all_evidence(bool waits) = 0;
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

/// Lets the command serve its producer and handle signals while the loader is idle, and tells the
/// command how the load is going.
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
};

/// Everything that FileLoader needs of the command.
class TextSink : public TextParser,
                 public PipeRuns,
                 public AtomicFileSink,
                 public ExpressionSource,
                 public LoadAdvisor,
                 public LoadControl {};

}  // namespace spool
