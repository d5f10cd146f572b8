#pragma once
/// Keeps a copy of a --resume file, called its mirror, in the target's log directory, so that a
/// backup of that directory includes the job's checkpoint. A program's sealed results, which are
/// complete and wait in a file to be stored, are mirrored too. ResumeFile calls it for each save.
///
/// Each change is mirrored before the job acts on it. So at any moment, the logs and the mirror are
/// what a kill could have left, and a run can continue from a snapshot of them. Little is synced,
/// because each start writes the mirror anew. A failure does not stop the job: the first one is
/// reported, and each removes the copy that would be out of date.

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

  /// Removes the copies of earlier jobs with the same path and target. It acts once, and only for a
  /// job that is new or has --resend-doubtful or --skip-doubtful. Call it before the resume file is
  /// replaced.
  void remove_predecessors(const ResumeState& state);
  /// Replaces the mirror atomically. `text` is the whole resume file, which holds `state`.
  void replace(const ResumeState& state, std::string_view text);
  /// Returns false if the next save must use replace(): the mirror's header is out of date, or the
  /// mirror was removed or changed, or its last write has failed and is worth trying again.
  [[nodiscard]] bool can_append(const ResumeState& state);
  /// Appends the update that was appended to the resume file. After a failure it does nothing.
  void append(std::string_view update);
  /// Syncs the mirror. Call it before a transaction commits. A transaction's batches do not name
  /// their source, so a run from an older checkpoint, as after a power cut, would store them again.
  void sync();

  /// Mirrors the sealed results in the file `path`, as a hard link if possible, so that file must
  /// never be written to again. If it is missing, the mirrored results are removed.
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
