#pragma once
/// Makes two decisions for `spool produce`: whether to refuse and roll back an atomic file, which
/// --resume --transaction stores whole or not at all; and whether --after must keep an input file,
/// atomic or not, because some of its text may not be safely stored (a KeepReason).
///
/// The validator opens no file, reads no clock, prints nothing and changes no TrackedFile.
/// FileLoader gives it the facts, from one thread, and stores each KeepReason that it returns.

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

class FileValidator {
 public:
  using LoadStats = AtomicFileSink::LoadStats;
  /// The state that survives when the command restarts within the process, as after a rollback.
  struct RestartState {
    /// The atomic files that were refused for a KeepReason. The next checkpoint saves them.
    std::map<FileVersion, KeepReason> refused;
    bool run_is_counted = false;  ///< SavedValidation::ExpectedColumns::runs includes this run.
    /// The files in which this process has found a header but no row so far. Only --after fills it.
    std::set<FileId> header_only;
    /// The atomic files that were stored since the last review_backlog(). It is filled only with
    /// --after, and only if the topic has retention.bytes.
    std::map<FileVersion, LoadStats> backlog;
  };
  /// What FileLoader must do about a file.
  struct Verdict {
    struct Message {
      std::string kind;  ///< FileLoader prints one message of each kind for a file.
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

  /// Borrows `options` and `restart_state`. `saved` and `files` come from the same checkpoint.
  FileValidator(const FileOptions& options, bool strict, SavedValidation saved,
                const std::vector<TrackedFile>& files, RestartState& restart_state,
                RerunHint rerun_hint);
  FileValidator(const FileValidator&) = delete;  // A CSV reader points to header_check().
  FileValidator& operator=(const FileValidator&) = delete;

  /// Returns what each checkpoint must save: the job's usual headers, and why files were kept.
  [[nodiscard]] const SavedValidation& saved() const { return saved_; }
  /// Call this after each scan for input files. It forgets the files that are not in `all`. If a
  /// file in `found` was stored with a guessed header, and this run's --skip-lines points to the
  /// same line, that header becomes confirmed.
  void on_scan(const std::vector<TrackedFile>& all, const std::vector<TrackedFile*>& found);

  // The next two serve any file that is being read, atomic or not.
  /// Returns the file's new keep reason, after a TextParser::parse(). A header without a row is
  /// such a reason, and the first row clears it.
  [[nodiscard]] KeepReason on_parsed(const TrackedFile& file,
                                     const TextParser::ParseProgress& parsed);
  /// Decides about a problem in the text, which `what` describes. With --after or --strict, an
  /// atomic file is refused. In all other cases the user is warned, and the file gets
  /// `keep_reason`. The reason is left out if an earlier run refused the same version of the file
  /// for it, because the user is then storing the file on purpose.
  [[nodiscard]] Verdict on_problem(const TrackedFile& file, KeepReason keep_reason,
                                   const Diagnostic& what, bool is_atomic);

  // For an atomic file, call begin(), read the text, and call end(). Call refuse() on a rollback.
  void begin(const TrackedFile& file);
  /// Returns the check that the reader must feed with the first lines of the file.
  [[nodiscard]] HeaderCheck& header_check() { return current_.header_check; }
  /// Returns whether earlier text of this file was already stored at begin().
  [[nodiscard]] bool is_appended() const { return current_.is_appended; }
  /// Validates the whole file. `has_record` says whether its text had a record, stored or not.
  /// - If the wrong line was clearly taken as the header, or all records are older than
  ///   retention.ms, on_problem() decides.
  /// - If the header has none of the job's usual column names, only --strict refuses the file.
  /// - If --where or --jq seems mistyped and leaves no record of a new file, the file is refused,
  ///   provided that --after would delete it.
  /// - A guessed header, some expired records, or a size above retention.bytes only give a keep
  ///   reason, which review() can clear.
  [[nodiscard]] Verdict end(const TrackedFile& file, const LoadStats& stats, bool has_record);
  /// What the user is told about a rollback.
  struct Refusal {
    Error why;
    /// If it is false, `why` is only a warning: the file stays unread for a corrected expression.
    bool is_failure = true;
  };
  /// Remembers a rollback, whatever its cause, and corrects the hints if the header explains it.
  [[nodiscard]] Refusal refuse(const TrackedFile& file, Error why);

  // --after calls the rest in this order, before it deletes or moves stored files.
  /// Finds the atomic files whose records retention.bytes may delete to make room for the files
  /// that were stored after them. It considers those stored since the last call, and returns each
  /// with its new keep reason. `files` must be in the order of loading.
  [[nodiscard]] std::vector<std::pair<TrackedFile*, KeepReason>> review_backlog(
      const std::vector<TrackedFile*>& files);
  struct Review {
    KeepReason keep_reason = KeepReason::kNone;
    bool has_changed = false;  ///< The keep reason or saved() may have changed.
    Hints remedies = {};
  };
  /// Checks whether a stored atomic file's keep reason still holds. The reason ends when the user
  /// raises the retention or confirms a guessed header. For a file with only a header, it ends when
  /// another file has stored rows under the same header.
  [[nodiscard]] Review review(const TrackedFile& file, const RetentionRisk& retention_risk);
  /// Returns why --after must keep the file, in words for the user, or "" if all of it is known to
  /// be stored. --after move accepts some keep reasons that deletion does not.
  [[nodiscard]] std::string_view missing_proof(const TrackedFile& file) const;
  /// Returns the whole message for a file with missing_proof(). `remedies` come from its review().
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
