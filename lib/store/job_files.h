#pragma once
/// The copies of resume files that a log directory keeps. spool-formats(5) has their format.
///
///   spool.job-ID         the mirror, which the job keeps up to date, and a backup saves
///   spool.job-ID.offer   a backup's copy, from a restore until the job's next start
///
/// Either may have sealed results beside it, under its name with kResultsSuffix.

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "store/restores.h"

namespace spool {

/// With a program, a file of this name beside the resume file has the results of the last commit.
inline constexpr const char* kResultsSuffix = ".results";
inline constexpr const char* kOfferSuffix = ".offer";

struct JobFile {
  std::string resume_path;  ///< absolute
  std::map<std::string, std::optional<Uuid>> targets = {};
  // A backup adds these three.
  std::optional<TimestampMs> taken = {};
  std::int64_t commits = 0;  ///< as in `spool.commits-ID`
  EndsByTopic ends = {};     ///< of the targets

  std::string checkpoint = {};  ///< the text of a resume file, which follows the header

  [[nodiscard]] std::string header() const;
  /// Whether both have the same path, and a target in common.
  [[nodiscard]] bool is_namesake_of(const JobFile& other) const;
  /// Errc::kCorrupt, Errc::kUnsupported. Does not check `checkpoint`.
  [[nodiscard]] static Result<JobFile> parse(std::string_view text, const std::string& path);
  [[nodiscard]] static Result<JobFile> read(Fs& fs, const std::string& path);
};

/// Of a mirror or an offer.
struct JobFileName {
  std::int64_t job = 0;
  bool is_offer = false;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] std::string path(const LogEnv& env) const { return join_path(env.root, text()); }
  /// nullopt for any other name, as that of results.
  [[nodiscard]] static std::optional<JobFileName> parse(std::string_view name);
};

/// Also true for results and intermediate files.
[[nodiscard]] bool is_job_file(std::string_view name);
/// By job, and a mirror before its offer.
[[nodiscard]] Result<std::vector<JobFileName>> list_job_files(const LogEnv& env);
/// In the same order, without the files that cannot be read.
[[nodiscard]] Result<std::vector<std::pair<JobFileName, JobFile>>> read_job_files(
    const LogEnv& env);
/// With its results. The removal of an offer is durable on return.
[[nodiscard]] Result<void> remove_job_file(const LogEnv& env, const JobFileName& name);
/// Leaves the files that cannot be read. Goes on after a failure, and returns the first.
[[nodiscard]] Result<void> remove_job_files_if(
    const LogEnv& env, const std::function<bool(const JobFileName&, const JobFile&)>& unwanted);
/// Copies results through PATH.tmp, so that no reader sees a part, and no other name of the old
/// file changes. Returns the copy, which is not synced.
[[nodiscard]] Result<std::unique_ptr<File>> copy_results(File& from, Fs& fs,
                                                         const std::string& path,
                                                         std::uint32_t mode);

}  // namespace spool
