#pragma once
/// Repeats a resume file and its sealed results in the target's directory, for backups.
///
/// Each change is repeated before the job acts on it. So at any moment, the logs and the mirror are
/// what a kill could have left, and a run can continue from a snapshot of them. Little is synced,
/// because each start writes the mirror anew. A failure does not stop the job: it is reported, and
/// removes the copy that would be out of date.

#include <atomic>

#include "backend/resume/resume_file.h"
#include "store/job_files.h"

namespace spool {

/// How a mirror names its resume file.
[[nodiscard]] std::string absolute_resume_path(const ResumeOptions& options);
/// Without its checkpoint.
[[nodiscard]] JobFile job_file_of(const ResumeOptions& options, const ResumeState& state);

/// One thread may mirror checkpoints while another mirrors results. Borrows everything.
class JobMirror {
 public:
  JobMirror(const LogEnv& env, ResumeFile& file);

  /// Before the resume file is replaced. A job that starts over removes the copies of the earlier
  /// one with its path and target.
  void remove_predecessors(const ResumeState& state);
  void replace(const ResumeState& state, std::string_view text);
  /// False if the header is out of date, or the mirror was removed or has to be tried again.
  [[nodiscard]] bool can_append(const ResumeState& state);
  void append(std::string_view update);
  /// Before a transaction commits. Its batches do not name their source, so a run from an older
  /// checkpoint, as a power cut may leave it, would store them again.
  void sync();

  /// After results were sealed in this file, which must never be written to again.
  void share_results(Fs& fs, const std::string& path);
  void remove_results();

 private:
  void give_up(const std::string& path, const Error& why);

  const LogEnv& env_;
  ResumeFile& resume_;
  const JobFileName name_;
  const std::string resume_path_;
  bool may_have_predecessors_;
  std::unique_ptr<File> file_;  ///< null after a failure, until the next replacement
  std::string header_;
  std::int64_t bytes_ = 0;
  bool name_is_synced_ = false;
  std::atomic<bool> is_denied_ = false;  ///< the last failure will not pass, as a full disk does
  std::atomic<bool> reported_ = false;
};

}  // namespace spool
