#pragma once
/// The work of decide_identities(), which file_identity.cc and archived_logs.cc share.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/files/file_identity.h"
#include "engine/files/rotation_rules.h"

namespace spool {

class IdentityDecision {
 public:
  IdentityDecision(const std::vector<TrackedFile>& files, const ActivePathIndex& homes,
                   const FileSnapshot& snapshot, const IdentityRules& rules,
                   FileInspector& evidence)
      : files_(files), homes_(homes), snapshot_(snapshot), rules_(rules), evidence_(evidence) {}

  Result<Identities> run() && {
    TRY(match_identities());
    TRY(leave_unpacking());
    index_lost_files();
    for (const Reason reason :
         {Reason::kRotation, Reason::kShortCopy, Reason::kNewcomer, Reason::kBackup})
      TRY(continue_lost_files(reason));
    TRY(continue_archived_logs());
    TRY(leave_archiving());
    TRY(find_rotated_names());
    // Judging one may add another.
    for (std::size_t i = 0; i < unknown_.size(); ++i)
      TRY(judge_unknown(*unknown_[i]));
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
  /// The tracked file that is found there, if any.
  [[nodiscard]] const TrackedFile* owner_of(const FoundFile& found) const {
    const auto owner = owners_.find(&found);
    return owner == owners_.end() ? nullptr : owner->second;
  }

  [[nodiscard]] bool is_backup(const FoundFile& found) const;
  [[nodiscard]] bool may_be_renamed(const TrackedFile& file, const FoundFile& found) const;
  [[nodiscard]] Result<void> match_identities();
  [[nodiscard]] Result<void> leave_unpacking();
  void index_lost_files();
  void add_lost_file(const TrackedFile& file, const FoundFile* restored_home);
  [[nodiscard]] std::vector<const LostFile*> lost_relatives(const FoundFile& found) const;
  [[nodiscard]] Reason may_continue(const LostFile& lost, const FoundFile& found, Reason wanted);
  [[nodiscard]] Result<bool> is_same_generation(const LostFile& lost, const FoundFile& found);
  [[nodiscard]] Result<bool> is_short_copy(const TrackedFile& file, const FoundFile& found);
  [[nodiscard]] Result<void> continue_lost_files(Reason reason);
  [[nodiscard]] Result<void> continue_archived_logs();
  [[nodiscard]] Result<void> leave_archiving();
  void continue_in(const TrackedFile& file, const FoundFile& found, Reason reason);
  void disown(const FoundFile& found);
  void note_rotation(const TrackedFile& file);
  [[nodiscard]] Result<void> find_rotated_names();
  [[nodiscard]] const std::string* proven_log(const FoundFile& found) const;

  [[nodiscard]] Result<void> judge_unknown(const FoundFile& found);
  [[nodiscard]] FoundVerdict find_family(const FoundFile& found) const;
  [[nodiscard]] Result<bool> must_wait(const FoundFile& found);
  [[nodiscard]] Result<bool> judge_copy(FoundVerdict& verdict, const FoundFile& original);
  [[nodiscard]] Result<bool> judge_packed_copy(FoundVerdict& verdict);
  [[nodiscard]] Result<bool> judge_packed_temporary(FoundVerdict& verdict, const std::string& home);
  [[nodiscard]] Result<bool> judge_rotated_copy(FoundVerdict& verdict, const std::string& home);
  [[nodiscard]] bool is_unseen_rotation(const FoundVerdict& verdict, const std::string& home);
  void report_if_stranger(const FoundFile& found);
  [[nodiscard]] Result<const TrackedFile*> find_returned(const FoundFile& found);
  [[nodiscard]] Result<void> note_likeness(FoundVerdict& verdict);
  void pass_over(const FoundFile& found, Why why, std::string other);
  void check_invariants() const;

  const std::vector<TrackedFile>& files_;
  const ActivePathIndex& homes_;
  const FileSnapshot& snapshot_;
  const IdentityRules& rules_;
  FileInspector& evidence_;
  Identities out_;
  std::map<const FoundFile*, const TrackedFile*> owners_;
  /// Oldest first. It includes the files of entries that have nothing stored, which may yet turn
  /// out to be another file.
  std::vector<const FoundFile*> unknown_;
  std::set<const TrackedFile*> moved_away_;  ///< out of sight, so that no other file continues them
  std::set<const FoundFile*> unpacked_;      ///< by find_unpacked()
  std::vector<LostFile> lost_;
  /// Places in `lost_`: by the unpacked home and path, by the base name of the home, by the head.
  std::multimap<std::string, std::size_t, std::less<>> lost_by_path_;
  std::multimap<std::string, std::size_t, std::less<>> lost_by_name_;
  std::map<TextChecksum, const TrackedFile*> lost_by_head_;
  /// By their stems, the homes whose files have left them in this look.
  std::map<std::string_view, const TrackedFile*> vacated_;
  /// Homes, and the folders in which tracked files confirm FileSnapshot::logs.
  std::set<std::pair<std::string_view, std::string>> rotation_folders_;
  // For deliveries: the homes that are known to be those of logs.
  std::set<std::string_view> rotated_;
  std::set<std::string_view> copytruncated_;
};

}  // namespace spool
