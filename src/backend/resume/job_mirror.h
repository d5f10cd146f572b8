#pragma once
/// Keeps a copy of a --resume file, called its mirror, in the target's log directory, so that a
/// backup of that directory includes the job's checkpoint. The file of a program's sealed results
/// is mirrored too. ResumeFile calls this class for each save.
///
/// Each change is mirrored before the job acts on it. So a snapshot of the logs and the mirror
/// looks like the state after a kill, and a run can continue from it. The mirror is rarely synced,
/// because each run writes it anew.
///
/// If a write fails, the outdated mirror is removed and the job goes on. Only the first failure is
/// reported. The next save tries again, unless permission was denied.

#include <atomic>

#include "backend/resume/resume_file.h"
#include "store/job_files.h"

namespace spool {

/// Returns the path by which a mirror names its resume file. Symbolic links are not resolved,
/// because they may lead to another disk once the first is lost.
[[nodiscard]] std::string absolute_resume_path(const ResumeOptions& options);
/// Returns a mirror's header: the resume path and the target topics. JobFile::checkpoint is empty.
[[nodiscard]] JobFile job_file_of(const ResumeOptions& options, const ResumeState& state);
/// Whether a job with these options and `target` may be the one that has saved `saved`, whatever
/// their paths.
[[nodiscard]] bool shares_target(const JobFile& saved, const ResumeOptions& options,
                                 const std::string& target);
/// As shares_target(), but the topic must still have the saved ID, which `topic_id` looks up. A
/// topic that was deleted and created again has another one.
[[nodiscard]] Result<bool> has_current_target(
    const JobFile& saved, const ResumeOptions& options, const std::string& target,
    const std::function<Result<std::optional<Uuid>>(const std::string&)>& topic_id);

/// One thread may mirror checkpoints while another mirrors results. The arguments of the
/// constructor must outlive the object.
class JobMirror {
 public:
  JobMirror(const LogEnv& env, ResumeFile& file);

  /// Removes the mirrors and offers that earlier jobs with the same resume path and target have
  /// left, so that a later run cannot confuse them with this job's. Call it before the resume file
  /// is replaced. It acts at most once, and only if this job is new or has --resend-doubtful or
  /// --skip-doubtful.
  void remove_predecessors(const ResumeState& state);
  /// Replaces the mirror atomically. `text` is the whole resume file, which holds `state`.
  void replace(const ResumeState& state, std::string_view text);
  /// Returns true if the save of `state` may use append(), and false if it needs replace(). It
  /// needs replace() if the targets have changed, if another process has removed or changed the
  /// mirror, or to retry after a failed write.
  [[nodiscard]] bool can_append(const ResumeState& state);
  /// Appends the update that was appended to the resume file. After a failure it does nothing.
  void append(std::string_view update);
  /// Syncs the mirror. Call it before a transaction commits. A transaction's batches do not name
  /// their source, so a run from an older checkpoint, as after a power cut, would store them again.
  void sync();

  /// Mirrors the sealed results in the file `path`. The copy is a hard link if possible, so never
  /// write to that file again. If `path` is missing, the mirrored results are removed.
  void share_results(Fs& fs, const std::string& path);
  void remove_results();

 private:
  /// Removes the copy at `path` after a failure, and reports the first such failure.
  void give_up(const std::string& path, const Error& why);

  const LogEnv& env_;
  ResumeFile& resume_;
  const JobFileName name_;
  const std::string resume_path_;
  bool may_have_predecessors_;
  std::unique_ptr<File> file_;   ///< The mirror. It is null after a failure, until replace() works.
  std::string header_;           ///< The header that the mirror has.
  std::int64_t bytes_ = 0;       ///< The size that the mirror should have.
  bool name_is_synced_ = false;  ///< The directory was synced since the last replace().
  /// The last failure was a lack of permission, which will not go away as a full disk may.
  std::atomic<bool> is_denied_ = false;
  std::atomic<bool> reported_ = false;  ///< A failure has been reported.
};

}  // namespace spool
