#pragma once
/// Works out what became of each input file of `spool produce --resume` or `-f` in one scan. This
/// is the implementation of decide_identities(), which file_identity.cc and archived_logs.cc share.
/// It applies the four rules of file_identity.h:
/// 1. A file with a known inode and the stored text is the same file.
/// 2. A tracked file (one from an earlier scan) that rule 1 does not find is lost, and may continue
///    in a file with a related name and the stored text.
/// 3. A copy of a file that still exists is skipped.
/// 4. Any other file is new, if it is named (an argument matches it) or was rotated since the job
///    began.
///
/// A log's active path is where it is written, such as app.log, and its generations are the files
/// that have been there in turn. A found file is one that this scan has listed. Its owner is the
/// tracked file that it turns out to be or to continue. A verdict is the decision about one file.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/sources/files/file_identity.h"
#include "engine/sources/files/rotation_rules.h"

namespace spool {

/// Makes one decision: construct it and call run(). It borrows its arguments. Rule 1 leaves some
/// tracked files lost and some found files in `unknown_`. Rule 2 pairs the lost files with unknown
/// ones, and rules 3 and 4 decide about the unknown files that remain.
class IdentityDecision {
 public:
  IdentityDecision(const std::vector<TrackedFile>& files, const ActivePathIndex& active_paths,
                   const FileSnapshot& snapshot, const IdentityRules& rules,
                   FileInspector& inspector)
      : files_(files),
        active_paths_(active_paths),
        snapshot_(snapshot),
        rules_(rules),
        inspector_(inspector) {}

  Result<Identities> run() && {
    TRY(match_identities());
    TRY(leave_decompressing());
    index_lost_files();
    for (const Reason reason :
         {Reason::kRotation, Reason::kShortCopy, Reason::kNewcomer, Reason::kBackup})
      TRY(continue_lost_files(reason));
    TRY(continue_archived_logs());
    TRY(leave_archiving());
    TRY(find_rotated_names());
    // Deciding about one file may append another.
    for (std::size_t i = 0; i < unknown_.size(); ++i)
      TRY(decide_unknown(*unknown_[i]));
    check_invariants();
    return std::move(out_);
  }

 private:
  using Kind = TrackedVerdict::Kind;
  using Reason = TrackedVerdict::Reason;
  using Loss = TrackedVerdict::Loss;
  using Why = FoundVerdict::Reason;

  [[nodiscard]] TrackedVerdict& verdict_of(const TrackedFile& file) {
    return out_.tracked[static_cast<std::size_t>(&file - files_.data())];
  }
  /// Returns the owner of the file so far, or null.
  [[nodiscard]] const TrackedFile* owner_of(const FoundFile& found) const {
    const auto owner = owners_.find(&found);
    return owner == owners_.end() ? nullptr : owner->second;
  }

  [[nodiscard]] bool is_backup(const FoundFile& found) const;
  [[nodiscard]] bool may_be_renamed(const TrackedFile& file, const FoundFile& found) const;
  /// Applies rule 1, and fills `unknown_`.
  [[nodiscard]] Result<void> match_identities();
  /// Leaves a rotation that is being decompressed to a later scan, which can compare all of it.
  [[nodiscard]] Result<void> leave_decompressing();

  // These apply rule 2.
  void index_lost_files();
  void add_lost_file(const TrackedFile& file, const FoundFile* restored_active_path);
  /// Returns the lost files whose names are related to that of `found`. No others are compared.
  [[nodiscard]] std::vector<const LostFile*> lost_relatives(const FoundFile& found) const;
  /// Returns how `found` may continue `lost`, or kNone. `wanted` is the relation that is being
  /// tried.
  [[nodiscard]] Reason may_continue(const LostFile& lost, const FoundFile& found, Reason wanted);
  [[nodiscard]] Result<bool> is_same_generation(const LostFile& lost, const FoundFile& found);
  [[nodiscard]] Result<bool> is_short_copy(const TrackedFile& file, const FoundFile& found);
  /// Continues each lost file in an unknown one that has its text and a name of this kind.
  [[nodiscard]] Result<void> continue_lost_files(Reason reason);
  /// Continues each vanished log that has a successor in the oldest named file with its stem and
  /// text. Log4j and Logback may archive a log under any such name.
  [[nodiscard]] Result<void> continue_archived_logs();
  /// Skips the compressed files that are still being made from a log under a temporary name.
  [[nodiscard]] Result<void> leave_archiving();
  void continue_in(const TrackedFile& file, const FoundFile& found, Reason reason);
  /// Drops the owner of `found`, if any: an entry that was made before the file's text showed that
  /// it continues or copies another file.
  void disown(const FoundFile& found);
  /// Updates `rotation_folders_`, `rotated_` and `copytruncated_` from where a tracked file is now.
  void remember_rotation(const TrackedFile& file);
  /// Fills those sets from all files, for rules 3 and 4.
  [[nodiscard]] Result<void> find_rotated_names();
  /// Returns the active path of the log that the name of `found` suggests, if that log has been
  /// rotated into the same folder before; otherwise null.
  [[nodiscard]] const std::string* proven_log(const FoundFile& found) const;

  // These apply rules 3 and 4. Each decide_ function that returns a bool returns true if it has
  // dealt with the file. Otherwise it may have set a reason in `verdict`, and the file may be new.
  [[nodiscard]] Result<void> decide_unknown(const FoundFile& found);
  /// Returns a kNew verdict that links `found` to its log: `named` is the file or log that an
  /// argument matches, and `relative` the log's latest tracked file. Either may be null.
  [[nodiscard]] FoundVerdict find_family(const FoundFile& found) const;
  /// Returns whether an editor, cp(1) or a sender is writing a tracked file anew, and has not
  /// written enough to compare.
  [[nodiscard]] Result<bool> must_wait(const FoundFile& found);
  [[nodiscard]] Result<bool> decide_copy(FoundVerdict& verdict, const FoundFile& original);
  [[nodiscard]] Result<bool> decide_compressed_copy(FoundVerdict& verdict);
  [[nodiscard]] Result<bool> decide_compressed_temporary(FoundVerdict& verdict,
                                                         const std::string& active_path);
  [[nodiscard]] Result<bool> decide_rotated_copy(FoundVerdict& verdict,
                                                 const std::string& active_path);
  /// Returns whether a file that is not named is a rotation that no run saw at its active path.
  [[nodiscard]] bool is_unseen_rotation(const FoundVerdict& verdict,
                                        const std::string& active_path);
  /// Gives a file that is not loaded a verdict with a notice, if it may be a rotation all the same.
  void report_if_possible_rotation(const FoundFile& found);
  [[nodiscard]] Result<const TrackedFile*> find_returned(const FoundFile& found);
  /// Gives a new file the reason kBeginsAlike if its text may have been stored from a file that has
  /// just left, or from the original of a copied job.
  [[nodiscard]] Result<void> remember_likeness(FoundVerdict& verdict);
  void skip(const FoundFile& found, Why why, std::string other);
  void check_invariants() const;

  const std::vector<TrackedFile>& files_;
  const ActivePathIndex& active_paths_;
  const FileSnapshot& snapshot_;
  const IdentityRules& rules_;
  FileInspector& inspector_;
  Identities out_;
  std::map<const FoundFile*, const TrackedFile*> owners_;
  /// The found files that are undecided, oldest first. They include tracked files of which nothing
  /// is loaded, which may yet turn out to continue another file.
  std::vector<const FoundFile*> unknown_;
  /// The lost files that -f holds open and that still exist, so that no other file continues them.
  std::set<const TrackedFile*> moved_away_;
  std::set<const FoundFile*> decompressed_;  ///< The results of find_decompressed().
  std::vector<LostFile> lost_;
  /// The indexes in `lost_` by active path, by last path, and by the log's path for an early
  /// rotation, all without .gz or .zst.
  std::multimap<std::string, std::size_t, std::less<>> lost_by_path_;
  /// The indexes in `lost_` by the base name of the active path.
  std::multimap<std::string, std::size_t, std::less<>> lost_by_name_;
  /// The files that remember_likeness() compares with, by TrackedFile::head.
  std::map<TextChecksum, const TrackedFile*> lost_by_head_;
  /// The files that have left their active paths since the last scan, by the stem of that path.
  std::map<std::string_view, const TrackedFile*> vacated_;
  /// Each pair is the active path of a log and a folder into which it has been rotated.
  std::set<std::pair<std::string_view, std::string>> rotation_folders_;
  /// The active paths of atomic files that are known to be rotated, and so are logs.
  std::set<std::string_view> rotated_;
  /// The active paths of atomic files that are known to be rotated by copytruncate.
  std::set<std::string_view> copytruncated_;
};

}  // namespace spool
