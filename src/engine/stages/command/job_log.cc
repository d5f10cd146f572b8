#include "engine/stages/command/job_log.h"

#include <cerrno>
#include <fcntl.h>
#include <iterator>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "format/json_record.h"
#include "io/posix_fs.h"
#include "io/umask.h"
#include "runtime/write_all.h"

namespace spool {

JobLog::JobLog(RecordCounters& counters, Reporter reporter)
    : counters_(counters), reporter_(std::move(reporter)) {
  counters.set_status([this] { list(); });
}

JobLog::~JobLog() {
  counters_.set_status({});
  if (fd_ >= 0) ::close(fd_);
}

Result<void> JobLog::open(const std::optional<std::string>& path) {
  if (!path || fd_ >= 0) return {};
  path_ = *path;
  constexpr std::uint32_t kLogMode = 0664;
  // If root creates the file, log_dir_fs() gives it to the folder's owner.
  if (!posix_fs().stat(path_))
    (void)log_dir_fs().open(path_, OpenMode::kCreate, under_umask(kLogMode));
  fd_ = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, kLogMode);
  if (fd_ >= 0) return {};
  return fail(Error{Errc::kIo, errno, fmt::format("--joblog: cannot open '{}'", path_)});
}

void JobLog::running(std::int64_t job, const JobVariables& at, std::int64_t records,
                     std::int64_t since_ms) {
  const std::lock_guard guard(mutex_);
  running_[job] = {*at.at, at.offset, records, at.attempt, since_ms};
}

void JobLog::ended(std::int64_t job) {
  const std::lock_guard guard(mutex_);
  running_.erase(job);
}

void JobLog::list() {
  std::unique_lock guard(mutex_);
  const auto jobs = running_;
  guard.unlock();
  if (jobs.empty()) reporter_.answer("no job is running");
  for (const auto& [serial, job] : jobs)
    reporter_.answer(fmt::format(
        "running for {:.1f} s: {}-{} offset {}{}, attempt {}",
        static_cast<double>(steady_ms() - job.since_ms) / 1000, job.at.topic,
        job.at.partition.value(), job.offset.value(),
        job.records > 1 ? fmt::format(" and {} more", job.records - 1) : "", job.attempt));
}

void JobLog::add(const JobVariables& at, std::int64_t records, int status, std::int64_t since_ms) {
  if (!logs()) return;
  const auto out = std::back_inserter(lines_);
  fmt::format_to(out, R"({{"topic":"{}","partition":{},"offset":{},"key":)", at.at->topic,
                 at.at->partition.value(), at.offset.value());
  if (at.key) append_json_bytes(*at.key, lines_);
  fmt::format_to(out,
                 R"({},"records":{},"attempt":{},"status":{},"duration_ms":{},"try":{}}})"
                 "\n",
                 at.key ? "" : "null", records, at.attempt, status, steady_ms() - since_ms,
                 at.tries());
}

Result<void> JobLog::flush() {
  if (lines_.empty() || write_all(fd_, std::exchange(lines_, {}))) return {};
  return fail(system_error(errno, fmt::format("--joblog: cannot write to '{}'", path_)));
}

}  // namespace spool
