#pragma once
/// The notes of produce in a resume file: its options, when the job began, a line for each tracked
/// file, and then what a program has shown since those lines were written: doubts, and CSV headers.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backend/resume/checkpoint.h"
#include "engine/files/file_tracker.h"
#include "engine/files/saved_validation.h"
#include "runtime/last_event_times.h"
#include "runtime/removed_files.h"

namespace spool {

/// Options in any spelling that is the same for each run.
struct OptionSignature {
  struct Group {
    std::string text;                                 ///< decides whether the group has changed
    std::map<std::string_view, std::string> options;  ///< by name; empty if it is not given
  };
  Group framing;   ///< must never change, because positions depend on them
  Group records;   ///< must not change after a kill: which records, and their partitions
  Group contents;  ///< a change is probably a mistake
  std::string encoding;
  /// `records` of a run that stops at a bad record. It has numbered those before that alike.
  std::string stopping_records = {};
  std::string earlier_framing = {};  ///< has the same positions, so the job may change from it
  std::string usual_framing = {};    ///< likewise, but a job that has it keeps it
};

class FileCheckpoint {
 public:
  struct Saved {
    std::vector<TrackedFile> files;
    std::optional<FileTracker::Times> times;  ///< nullopt if no run has saved anything
    std::vector<std::uint32_t> used_folders;  ///< of the FileFinder
    SavedValidation deliveries;
    LastEventTimes log_times;
    RemovedFiles removed;
    bool misses_files = false;  ///< files that are to be stored again have been forgotten
  };
  /// nullopt if a note is unknown. For `old_proof` see TrackedFile::from_note().
  [[nodiscard]] static std::optional<Saved> parse(const InputProgress::Notes& notes,
                                                  bool old_proof);
  /// To be appended to the notes while records of that file are under way.
  [[nodiscard]] static std::string doubt_note(std::int32_t source, KeepReason why);
  [[nodiscard]] static std::string dialect_note(std::int32_t source, const std::string& dialect);

  /// Borrows `notes`.
  FileCheckpoint(InputProgress::Notes& notes, const OptionSignature& settings,
                 FileTracker::Times times);

  // Whether the last run had the same settings. Only before the first update().
  [[nodiscard]] bool has_same_framing() const {
    return notes_.front().starts_with(framing_) || notes_.front().starts_with(earlier_framing_);
  }
  [[nodiscard]] bool has_same_records() const {
    return notes_.front().starts_with(records_) || notes_.front().starts_with(stopping_records_);
  }
  [[nodiscard]] bool has_same_contents() const { return notes_.front().ends_with(contents_); }
  /// Such as "--pipe was added". Older releases saved no names, and then it is `unknown`.
  [[nodiscard]] std::string changes(const OptionSignature::Group& group,
                                    std::string_view unknown) const;
  /// The job's other encodings so far; "" stands for none.
  [[nodiscard]] const std::set<std::string>& earlier_encodings() const {
    return earlier_encodings_;
  }

  /// For --after, which forgets the files. Older releases ignore the part of the note that has
  /// them.
  void set_used_folders(const std::vector<std::uint32_t>& sums);
  void set_deliveries(const SavedValidation& notes) { deliveries_ = notes.words(); }
  void set_log_times(const LastEventTimes& times) { log_times_ = times.words(); }
  void set_removed(const RemovedFiles& files) { removed_ = files.words(); }
  /// The file's note may be out of date.
  void touch(const TrackedFile& file) {
    if (touched_) touched_->insert(&file);
  }
  void touch_all() { touched_.reset(); }
  /// Moves the doubts and dialects at the end of the notes into the files.
  void take_doubts(std::vector<TrackedFile>& files);
  /// Writes the notes that were touched. False if nothing has changed.
  bool update(std::vector<TrackedFile>& files);

 private:
  InputProgress::Notes& notes_;
  const std::string framing_;
  const std::string earlier_framing_;
  const std::string records_;
  const std::string stopping_records_;
  const std::string contents_;
  const std::string times_;
  std::string given_;  ///< the words about single options
  std::set<std::string> earlier_encodings_;
  std::string used_folders_;
  std::string deliveries_;
  std::string log_times_;
  std::string removed_;
  std::optional<std::set<const TrackedFile*>> touched_;  ///< nullopt for all
};

}  // namespace spool
