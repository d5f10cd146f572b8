#pragma once
/// Keeps a copy of a --resume file, called its mirror, in the target's log directory, so that a
/// backup of that directory includes the job's checkpoint. A program's sealed results, which are
/// complete and wait in a file to be stored, are mirrored too. ResumeFile calls it for each save.
///
/// Each change is mirrored before the job acts on it. So a snapshot of the logs and the mirror
/// looks like the state after a kill, and a run can continue from it. The mirror is rarely synced,
/// because each start writes it anew. A failed write does not stop the job, but removes the
/// outdated copy. Only the first failure is reported.

#include <atomic>

#include "backend/resume/resume_file.h"
#include "store/job_files.h"

namespace spool {

/// Returns the path by which a mirror names its resume file. Symbolic links are not resolved,
/// because they may lead to another disk once the first is lost.
[[nodiscard]] std::string absolute_resume_path(const ResumeOptions& options);
/// Returns the path and the targets for a mirror's header. JobFile::checkpoint stays empty.
[[nodiscard]] JobFile job_file_of(const ResumeOptions& options, const ResumeState& state);

/// One thread may mirror checkpoints while another mirrors results. The arguments of the
/// constructor must outlive the object.
class JobMirror {
 public:
  JobMirror(const LogEnv& env, ResumeFile& file);

  /// Removes the copies that earlier jobs with the same path and target have left. Call it before
  /// the resume file is replaced. Only the first call acts, and only if this job is new or has
  /// --resend-doubtful or --skip-doubtful.
  void remove_predecessors(const ResumeState& state);
  /// Replaces the mirror atomically. `text` is the whole resume file, which holds `state`.
  void replace(const ResumeState& state, std::string_view text);
  /// Returns whether the next save may use append(). It must use replace() if the mirror's header
  /// is out of date, the mirror was removed or changed, or a failed write is worth trying again.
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
