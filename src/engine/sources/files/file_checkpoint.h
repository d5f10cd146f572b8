#pragma once
/// Reads and writes what `spool produce --resume` saves about its input files. FileLoader uses it.
/// A checkpoint in the resume file carries lines of text, called notes, in this order:
///   1. checksums of the options, with the other facts about the whole job;
///   2. the times at which the job and its latest run began;
///   3. one note for each TrackedFile;
///   4. late notes, for facts that turn up after a file's note was written: the CSV header of a
///      program's output, or that the file must be stored again.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backend/resume/checkpoint.h"
#include "engine/sources/files/file_tracker.h"
#include "runtime/last_event_times.h"
#include "runtime/removed_files.h"

namespace spool {

/// The options that are compared between the runs of a job. Only checksums of the texts are saved,
/// so any spelling will do that is the same in each run.
struct OptionSignature {
  struct Group {
    /// All options of the group as one text. Runs are compared by this.
    std::string text;
    /// Each option's text by its name, for messages. The text is empty if the option is not given.
    std::map<std::string_view, std::string> options;
  };
  /// These split text into records. They must not change once text is stored, because the saved
  /// positions depend on them.
  Group framing;
  /// These select records and their partitions. They must not change after an interrupted run,
  /// because the rerun has to repeat the records that were stored after the checkpoint.
  Group records;
  Group contents;  ///< These shape the records. A change is allowed, but reported.
  /// The value of --encoding, or "".
  std::string encoding;

  // The next four are texts that also count as equal to the last run's, to allow harmless changes.
  /// `records.text` without --on-bad and --dead-letter. The user may add those options after a run
  /// has stopped at a bad record, because they do not renumber the earlier records.
  std::string stopping_records = {};
  /// `records.text` without an --encoding that names UTF-16, which releases up to 0.10.0 guessed.
  std::string guessing_records = {};
  /// With --input tsv-escaped, the `framing.text` of --input tsv, which gives the same positions.
  std::string earlier_framing = {};
  /// `framing.text` without --no-header. If the job has saved this text, it stays saved, so that
  /// one run can load a single file with --no-header.
  std::string usual_framing = {};
};

/// Keeps the notes in memory up to date, on one thread; the producer writes them to disk. At the
/// start of a run, parse() the old notes and compare the options. Before each checkpoint, call the
/// setters, touch() the changed files, and call update(), which puts all that into the notes.
class FileCheckpoint {
 public:
  /// What the notes say, with the late notes applied.
  struct Saved {
    std::vector<TrackedFile> files;
    /// When the job and its latest run began; nullopt if no run has saved anything.
    std::optional<FileTracker::Times> times;
    std::vector<std::uint32_t> used_folders;  ///< As given to set_used_folders().
    /// The last timestamp that was read from each log.
    LastEventTimes log_times;
    /// The files that --after has removed, to recognize one that arrives again.
    RemovedFiles removed;
    bool misses_files = false;  ///< A file that must be stored again is no longer tracked.
  };
  /// Reads the notes. Returns nullopt if a file's note or the times are malformed, or a note is of
  /// an unknown kind.
  [[nodiscard]] static std::optional<Saved> parse(const InputProgress::Notes& notes);
  /// Returns a late note for the file whose ID is `source`. `dialect` is the CSV separator and
  /// header of a program's output.
  [[nodiscard]] static std::string dialect_note(std::int32_t source, const std::string& dialect);

  /// Borrows `notes`, which are those of the last run until update() rewrites them.
  FileCheckpoint(InputProgress::Notes& notes, const OptionSignature& signature,
                 FileTracker::Times times);

  // The next six compare this run's options with the last run's. They require notes of that run,
  // so call them before the first update().
  [[nodiscard]] bool has_same_framing() const {
    return notes_.front().starts_with(framing_) || notes_.front().starts_with(earlier_framing_);
  }
  [[nodiscard]] bool has_same_records() const {
    return notes_.front().starts_with(records_) || notes_.front().starts_with(stopping_records_);
  }
  [[nodiscard]] bool only_adds_utf16() const {
    return notes_.front().starts_with(guessing_records_);
  }
  [[nodiscard]] bool has_same_contents() const { return notes_.front().ends_with(contents_); }
  /// Sets TrackedFile::is_partial where the notes do not say whether it holds. `may_be_lossy` says
  /// that this run may drop text, or has another program than the last.
  void infer_partial(std::vector<TrackedFile>& files, bool may_be_lossy) const;
  /// Describes how the options of `group` have changed, as in "--pipe was added". Returns the text
  /// `unknown` if it cannot name them, as when an older release saved the notes.
  [[nodiscard]] std::string changes(const OptionSignature::Group& group,
                                    std::string_view unknown) const;
  /// Returns the values of --encoding that earlier runs had and this one has not; "" is the
  /// default.
  [[nodiscard]] const std::set<std::string>& earlier_encodings() const {
    return earlier_encodings_;
  }

  /// Sets the checksums of the file arguments, and of the folders of globs, at which the job has
  /// ever found a file. They show that an argument is no mistake, even after --after has removed
  /// and forgotten its files.
  void set_used_folders(const std::vector<std::uint32_t>& sums);
  void set_log_times(const LastEventTimes& times) { log_times_ = times.words(); }
  void set_removed(const RemovedFiles& files) { removed_ = files.words(); }
  /// Makes the next update() rewrite the file's note. `file` must be an element of the vector that
  /// update() gets.
  void touch(const TrackedFile& file) {
    if (touched_) touched_->insert(&file);
  }
  /// Makes the next update() rewrite every file's note. Call it after adding or removing files.
  void touch_all() { touched_.reset(); }
  /// Applies the late notes to `files`, and removes those notes.
  void apply_late_notes(std::vector<TrackedFile>& files);
  /// Applies the late notes, and rewrites the first two notes and those of the touched files.
  /// Returns whether a file's note or the number of files has changed.
  bool update(std::vector<TrackedFile>& files);

 private:
  InputProgress::Notes& notes_;
  // Each string is a piece of the first two notes, in its saved form.
  const std::string framing_;
  const std::string earlier_framing_;
  const std::string records_;
  const std::string stopping_records_;
  const std::string guessing_records_;
  const std::string contents_;
  const std::string times_;
  std::string given_;  ///< It has a word for each given option, and for each encoding of the job.
  std::set<std::string> earlier_encodings_;
  std::string used_folders_;
  std::string log_times_;
  std::string removed_;
  std::optional<std::set<const TrackedFile*>> touched_;  ///< nullopt stands for all files.
};

}  // namespace spool
