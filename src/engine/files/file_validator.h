#pragma once
/// Decides whether a delivery is rolled back, and which KeepReason keeps a file from --after. It
/// opens no file, reads no clock and prints nothing: FileLoader gives it facts and applies its
/// verdicts.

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
  using LoadStats = TextSink::LoadStats;
  /// What outlasts a restart of the command.
  struct RestartState {
    std::map<FileVersion, KeepReason> doubted;  ///< the deliveries that were refused for a doubt
    bool counted_run = false;                   ///< in SavedValidation::ExpectedColumns
    std::set<FileId> header_only;  ///< with --after: read by this command, and without a row so far
    /// The deliveries of this pass, if the topic has retention.bytes.
    std::map<FileVersion, LoadStats> backlog;
  };
  struct Verdict {
    struct Message {
      std::string topic;  ///< a file gets one message for each
      Diagnostic diagnostic;
    };
    KeepReason doubt = KeepReason::kNone;  ///< the file's, from now on
    std::optional<Error> refusal = {};     ///< roll the delivery back
    std::vector<Message> messages = {};
  };
  /// As TextSink::rerun_hint().
  using RerunHint = std::function<std::string(const TrackedFile&, TextSink::OptionChanges)>;
  /// As TextSink::retention_risk().
  using RetentionRisk = std::function<TextSink::Risk(const LoadStats&)>;

  /// Borrows `options` and `memory`. `files` are those of the checkpoint that has `notes`.
  FileValidator(const FileOptions& options, bool strict, SavedValidation notes,
                const std::vector<TrackedFile>& files, RestartState& memory, RerunHint rerun_hint);
  FileValidator(const FileValidator&) = delete;  // a CSV reader points to header_check()
  FileValidator& operator=(const FileValidator&) = delete;

  [[nodiscard]] const SavedValidation& notes() const { return notes_; }
  /// After a look, which has `found` some of `all` files.
  void note_look(const std::vector<TrackedFile>& all, const std::vector<TrackedFile*>& found);

  // For any file that is being read.
  [[nodiscard]] KeepReason advance(const TrackedFile& file, const TextSink::ParseProgress& taken);
  /// Refuses a delivery if the options ask for that; the hints of `what` are for that case.
  /// Otherwise warns, and keeps the file from --after unless this run confirms it.
  [[nodiscard]] Verdict raise(const TrackedFile& file, KeepReason doubt, const Diagnostic& what,
                              bool in_delivery);

  // For a delivery, in this order.
  void begin(const TrackedFile& file);
  [[nodiscard]] HeaderCheck& header_check() { return header_check_; }
  /// Whether earlier text of its file is stored.
  [[nodiscard]] bool is_appended() const { return is_appended_; }
  /// After all of its text is read.
  [[nodiscard]] Verdict end(const TrackedFile& file, const LoadStats& yield, bool has_record);
  /// For one that is rolled back, for whatever cause. Adds what its header explains.
  struct Refusal {
    Error why;
    bool is_failure = true;  ///< else it only stays unread, so that a corrected expression gets it
  };
  [[nodiscard]] Refusal refuse(const TrackedFile& file, Error why);

  // For --after, once files are all stored.
  /// The deliveries that later ones of the same pass may push out of the topic, with their doubts.
  [[nodiscard]] std::vector<std::pair<TrackedFile*, KeepReason>> review_backlog(
      const std::vector<TrackedFile*>& files);
  struct Review {
    KeepReason doubt = KeepReason::kNone;
    bool has_changed = false;  ///< the doubt or the notes
    Hints remedies = {};
  };
  /// Clears the doubt about a stored delivery if its cause has ended.
  [[nodiscard]] Review review(const TrackedFile& file, const RetentionRisk& retention_risk);
  /// Empty if there is proof for each of its bytes, or for all that --after move asks.
  [[nodiscard]] std::string_view missing_proof(const TrackedFile& file) const;
  /// The message for a file with missing_proof(). `remedies` are those of its review().
  [[nodiscard]] Diagnostic explain_stay(const TrackedFile& file, Hints remedies);

 private:
  [[nodiscard]] bool moves_files() const { return options_.after && !options_.after->empty(); }
  [[nodiscard]] std::string move_hint(const TrackedFile& file) const;
  [[nodiscard]] std::string skip_lines_hint(const TrackedFile& file, std::int64_t lines) const;
  void raise_in(Verdict& verdict, const TrackedFile& file, KeepReason doubt, Diagnostic what,
                bool in_delivery);
  [[nodiscard]] std::int64_t lines_above_header() const;
  [[nodiscard]] bool has_routine() const;
  [[nodiscard]] bool confirms_header(const TrackedFile& file, std::int64_t lines_above) const;
  [[nodiscard]] bool has_foreign_header(const TrackedFile& file) const;
  void learn_header(const TrackedFile& file, std::uint32_t header);
  void judge_foreign_header(const TrackedFile& file, Verdict& verdict) const;
  void judge_header(const TrackedFile& file, Verdict& verdict);
  void judge_expressions(const TrackedFile& file, Verdict& verdict);
  void add_clearable_doubts(const TrackedFile& file, const LoadStats& yield, bool is_foreign,
                            Verdict& verdict);

  const FileOptions& options_;
  const bool strict_;
  SavedValidation notes_;
  RestartState& memory_;
  const RerunHint rerun_hint_;
  // Of the present delivery.
  HeaderCheck header_check_;
  bool is_appended_ = false;
  KeepReason refused_for_ = KeepReason::kNone;
};

}  // namespace spool
