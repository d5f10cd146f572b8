#pragma once
/// Makes two decisions for `spool produce`: whether to refuse and roll back an atomic file, which
/// --resume --transaction stores whole or not at all; and whether --after must keep an input file,
/// atomic or not, because some of its text may not be safely stored (a KeepReason).
///
/// The validator opens no file, reads no clock, prints nothing and changes no TrackedFile.
/// FileLoader gives it the facts, from one thread, and stores each KeepReason that it returns.
///
/// A title line of a CSV file can be mistaken for the header, so the validator knows three kinds of
/// header:
/// - guessed: spool is unsure that it took the right line, so --after keeps the file;
/// - confirmed: the user has accepted it, as with a --skip-lines that points to that line;
/// - usual: the job has stored rows under it before, and compares new files with it.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/files/file_options.h"
#include "engine/files/saved_validation.h"
#include "engine/files/text_sink.h"
#include "format/readers/header_check.h"

namespace spool {

/// FileLoader uses it at three stages, which are the three sections below:
/// 1. While it scans and reads any file: on_scan(), on_parsed() and on_problem().
/// 2. Around the reading of an atomic file: begin(), end() and, on a rollback, refuse().
/// 3. Before --after removes files: the functions from review_backlog() on.
class FileValidator {
 public:
  using LoadStats = AtomicFileSink::LoadStats;
  /// The state that survives when the command restarts within the process, as after a rollback.
  struct RestartState {
    /// The atomic files that were refused for a KeepReason. The next checkpoint saves them.
    std::map<FileVersion, KeepReason> refused;
    /// This run is already counted among the runs that have stored rows under the job's only
    /// header.
    bool run_is_counted = false;
    /// The files in which this process has found a header but no row so far. Only --after fills it.
    std::set<FileId> header_only;
    /// The atomic files that were stored since the last review_backlog(). It is filled only with
    /// --after, and only if the topic has retention.bytes.
    std::map<FileVersion, LoadStats> backlog;
  };
  /// What FileLoader must do about a file.
  struct Verdict {
    struct Message {
      /// Identifies the message. FileLoader prints each kind only once for a file.
      std::string kind;
      Diagnostic diagnostic;
    };
    KeepReason keep_reason = KeepReason::kNone;  ///< It replaces the file's keep reason.
    std::optional<Error> refusal = {};  ///< If it is set, the atomic file must be rolled back.
    std::vector<Message> messages = {};
  };
  /// Returns the end of a hint, "run: COMMAND", which loads only that file with other options.
  using RerunHint = std::function<std::string(const TrackedFile&, LoadAdvisor::OptionChanges)>;
  /// Checks the records of a stored file against the topic's present retention.
  using RetentionRisk = std::function<AtomicFileSink::Risk(const LoadStats&)>;

  /// Borrows `options` and `restart_state`. `strict` is --strict. `saved` and `files` come from the
  /// same checkpoint.
  FileValidator(const FileOptions& options, bool strict, SavedValidation saved,
                const std::vector<TrackedFile>& files, RestartState& restart_state,
                RerunHint rerun_hint);
  FileValidator(const FileValidator&) = delete;  // A CSV reader points to header_check().
  FileValidator& operator=(const FileValidator&) = delete;

  /// Returns what each checkpoint must save: the job's usual headers, and why files were kept.
  [[nodiscard]] const SavedValidation& saved() const { return saved_; }

  // 1. For any file, atomic or not.
  /// Call this after each scan. `all` is every tracked file; the validator forgets any others.
  /// `found` is the files that the scan returned for reading. If one of these was stored with a
  /// guessed header, this run's --skip-lines can confirm that header.
  void on_scan(const std::vector<TrackedFile>& all, const std::vector<TrackedFile*>& found);
  /// Returns the file's new keep reason. Call it with the outcome of each TextParser::parse(). A
  /// header without a row is a keep reason, which the first row clears.
  [[nodiscard]] KeepReason on_parsed(const TrackedFile& file,
                                     const TextParser::ParseProgress& parsed);
  /// Decides about a problem in the text, such as a wrong encoding, which `what` describes.
  /// - If the file `is_atomic`, and --after or --strict is given, the file is refused.
  /// - Otherwise the file is stored and gets `keep_reason`. The verdict has a warning, unless the
  ///   file has that reason already, or the producer or the CSV reader gives the warning.
  ///
  /// If the same version of the file was refused for `keep_reason` before, the user is now storing
  /// it on purpose, so the file does not get that reason.
  [[nodiscard]] Verdict on_problem(const TrackedFile& file, KeepReason keep_reason,
                                   const Diagnostic& what, bool is_atomic);

  // 2. For an atomic file: call begin(), read the text, and call end(). If the reading fails or a
  //    Verdict has a refusal, call refuse() and roll the file back.
  void begin(const TrackedFile& file);
  /// Returns the check that the CSV reader must feed with the first lines of the file.
  [[nodiscard]] HeaderCheck& header_check() { return current_.header_check; }
  /// Returns whether earlier text of this file was already stored at begin().
  [[nodiscard]] bool is_appended() const { return current_.is_appended; }
  /// Validates the file once all of it is read. `stats` compares its records with the topic's
  /// retention. `has_record` says whether its text had a record, stored or not. The outcomes are:
  /// - The header is clearly the wrong line, or all records are older than retention.ms: the file
  ///   is treated as in on_problem().
  /// - The header has none of the job's usual column names: --strict refuses the file. Without
  ///   --strict, the header counts as guessed.
  /// - A new file gives no record, and --where or --jq seems mistyped: the file is refused if
  ///   --after would delete it.
  /// - The header is guessed, some records are expired, or the file exceeds retention.bytes: the
  ///   file gets a keep reason, which review() can clear.
  [[nodiscard]] Verdict end(const TrackedFile& file, const LoadStats& stats, bool has_record);
  /// What the user is told about a rollback.
  struct Refusal {
    Error why;
    /// False if the cause is a mistyped --where or --jq. `why` is then only a warning, and the file
    /// stays unread until a run has the corrected expression.
    bool is_failure = true;
  };
  /// Records that the file is rolled back because of `why`, and returns the error for the user. If
  /// a wrong header explains the error, the hints say how to choose the right line.
  [[nodiscard]] Refusal refuse(const TrackedFile& file, Error why);

  // 3. Before --after deletes or moves files, FileLoader calls review_backlog() once. For each file
  //    it then calls review(), missing_proof() and, if the file must stay, explain_stay().
  /// Finds the files that exceed retention.bytes together with the files stored after them, so that
  /// retention may delete their records. Returns each with its new keep reason. It considers the
  /// atomic files stored since the last call. `files` must be in the order of loading.
  [[nodiscard]] std::vector<std::pair<TrackedFile*, KeepReason>> review_backlog(
      const std::vector<TrackedFile*>& files);
  struct Review {
    KeepReason keep_reason = KeepReason::kNone;
    bool has_changed = false;  ///< The keep reason or saved() may have changed.
    /// What the user can do to clear the keep reason.
    Hints remedies = {};
  };
  /// Checks whether a stored atomic file's keep reason still holds. The reason ends when the user
  /// raises the retention or confirms a guessed header. For a file with only a header, it ends when
  /// another file has stored rows under the same header.
  [[nodiscard]] Review review(const TrackedFile& file, const RetentionRisk& retention_risk);
  /// Returns why --after must keep the file, in words for the user, or "" if all of it is known to
  /// be stored. --after move accepts some keep reasons that deletion does not.
  [[nodiscard]] std::string_view missing_proof(const TrackedFile& file) const;
  /// Returns the whole message for a file whose missing_proof() is not empty. `remedies` come from
  /// its review().
  [[nodiscard]] Diagnostic explain_stay(const TrackedFile& file, Hints remedies);

 private:
  /// The state of the atomic file that is being loaded. begin() replaces all of it.
  struct CurrentLoad {
    bool is_begun = false;  ///< end() and refuse() require it.
    HeaderCheck header_check = {};
    bool is_appended = false;
    KeepReason refused_for = KeepReason::kNone;  ///< It is the cause of a Verdict::refusal.
  };

  [[nodiscard]] bool moves_files() const { return options_.after && !options_.after->empty(); }
  [[nodiscard]] std::string move_hint(const TrackedFile& file) const;
  [[nodiscard]] std::string skip_lines_hint(const TrackedFile& file, std::int64_t lines) const;
  void add_problem(Verdict& verdict, const TrackedFile& file, KeepReason keep_reason,
                   Diagnostic what, bool is_atomic);
  [[nodiscard]] std::int64_t lines_above_header() const;
  /// Returns whether three earlier runs had one header, so that its column names are now expected.
  [[nodiscard]] bool expects_columns() const;
  /// Returns whether this run's --skip-lines says that the header follows `lines_above` lines.
  [[nodiscard]] bool confirms_header(const TrackedFile& file, std::int64_t lines_above) const;
  [[nodiscard]] bool lacks_expected_columns(const TrackedFile& file) const;
  void learn_header(const TrackedFile& file, std::uint32_t header);
  void report_unexpected_columns(const TrackedFile& file, Verdict& verdict) const;
  void validate_header(const TrackedFile& file, Verdict& verdict);
  void validate_expressions(const TrackedFile& file, Verdict& verdict);
  void add_clearable_reasons(const TrackedFile& file, const LoadStats& stats, bool lacks_columns,
                             Verdict& verdict);

  const FileOptions& options_;
  const bool strict_;
  SavedValidation saved_;
  RestartState& restart_state_;
  const RerunHint rerun_hint_;
  CurrentLoad current_;  ///< Its address is fixed, because a CSV reader points into it.
};

}  // namespace spool
