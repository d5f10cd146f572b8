#include "backend/resume/job_mirror.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include <fmt/format.h>

#include "backend/transactional_id.h"
#include "log/deletion/remove_segments.h"

namespace spool {

std::string absolute_resume_path(const ResumeOptions& options) {
  std::error_code problem;
  const auto path = std::filesystem::absolute(options.path, problem);
  return problem ? options.path : path.lexically_normal().string();
}

bool shares_target(const JobFile& saved, const ResumeOptions& options, const std::string& target) {
  return target.empty() || options.accepts_new_topics || saved.targets.contains(target);
}

Result<bool> has_current_target(
    const JobFile& saved, const ResumeOptions& options, const std::string& target,
    const std::function<Result<std::optional<Uuid>>(const std::string&)>& topic_id) {
  for (const auto& [name, id] : saved.targets) {
    if (!shares_target(JobFile{"", {{name, id}}}, options, target)) continue;
    const auto found = topic_id(name);
    if (!found && found.error().code != Errc::kNotFound && found.error().code != Errc::kDenied)
      return fail(found.error());
    if (found && *found == id) return true;
  }
  return false;
}

JobFile job_file_of(const ResumeOptions& options, const ResumeState& state) {
  JobFile file{absolute_resume_path(options)};
  for (const auto& [name, target] : (state.pending ? *state.pending : state.done).target.targets)
    file.targets[name] = target.id;
  return file;
}

JobMirror::JobMirror(const LogEnv& env, ResumeFile& file)
    : env_(env),
      resume_(file),
      name_{directory_job(file.state())},
      resume_path_(absolute_resume_path(file.options)),
      // A job that is newer than a restored backup needs one of these options to go on.
      may_have_predecessors_(file.state().done.target.targets.empty() ||
                             file.options.resend_doubtful || file.options.skip_doubtful) {}

void JobMirror::remove_predecessors(const ResumeState& state) {
  const auto& targets = state.done.target.targets;
  if (targets.empty() || !std::exchange(may_have_predecessors_, false)) return;
  const auto is_shared = [&](const auto& target) {
    return target.first != resume_.options.side_target && targets.contains(target.first);
  };
  // If one stays, a run that needs an offer finds two, and stops.
  (void)remove_job_files_if(env_, [&](const JobFileName& name, const JobFile& other) {
    return name.job != name_.job && other.resume_path == resume_path_ &&
           std::ranges::any_of(other.targets, is_shared);
  });
}

void JobMirror::replace(const ResumeState& state, std::string_view text) {
  const std::string path = name_.path(env_);
  header_ = job_file_of(resume_.options, state).header();
  name_is_synced_ = false;
  bytes_ = std::ssize(header_) + std::ssize(text);
  const auto replaced = [&]() -> Result<void> {
    TRY_ASSIGN(file_, env_.fs.open(path + kTempSuffix, OpenMode::kReplace, env_.file_mode));
    file_->give_to_owner_of(path);
    TRY(file_->write_at(as_bytes(header_), 0));
    TRY(file_->write_at(as_bytes(text), std::ssize(header_)));
    return env_.fs.rename(path + kTempSuffix, path);
  }();
  if (replaced) return;
  file_.reset();
  give_up(path, replaced.error());
}

bool JobMirror::can_append(const ResumeState& state) {
  if (!file_) return is_denied_;
  const auto held = file_->stat();
  return held && held->named && held->size == bytes_ &&
         job_file_of(resume_.options, state).header() == header_;
}

void JobMirror::append(std::string_view update) {
  if (!file_) return;
  const auto appended = file_->write_at(as_bytes(update), bytes_);
  bytes_ += std::ssize(update);
  if (appended) return;
  file_.reset();
  give_up(name_.path(env_), appended.error());
}

void JobMirror::sync() {
  if (!file_) return;
  auto synced = file_->sync();
  if (synced && !std::exchange(name_is_synced_, true)) synced = env_.fs.sync_dir(env_.root);
  if (synced) return;
  file_.reset();
  give_up(name_.path(env_), synced.error());
}

void JobMirror::share_results(Fs& fs, const std::string& path) {
  const std::string to = name_.path(env_) + kResultsSuffix;
  const auto shared = [&]() -> Result<void> {
    auto results = fs.open(path, OpenMode::kRead, 0);
    if (!results && results.error().code == Errc::kNotFound) return unlink_if_there(env_.fs, to);
    if (!results) return fail(results.error());
    TRY_ASSIGN(const FileStat ours, (*results)->stat());
    if (const auto there = env_.fs.stat(to); there && there->same_file(ours)) return {};
    TRY_ASSIGN(const FileStat root, env_.fs.stat(env_.root));
    // Only its owner may read a link, and the directory's owner must be able to back it up.
    if (ours.owner == root.owner && env_.fs.link(path, to + kTempSuffix))
      return env_.fs.rename(to + kTempSuffix, to);
    TRY(copy_results(**results, env_.fs, to, env_.file_mode));
    return {};
  }();
  if (!shared) give_up(to, shared.error());
}

/// Results that cannot be removed do no harm, because a checkpoint already covers them.
void JobMirror::remove_results() {
  (void)env_.fs.unlink(name_.path(env_) + kResultsSuffix);
}

void JobMirror::give_up(const std::string& path, const Error& why) {
  (void)env_.fs.unlink(path + kTempSuffix);
  // A directory that has become read-only still lets the checkpoint be emptied.
  if (!unlink_if_there(env_.fs, path) && path == name_.path(env_))
    (void)env_.fs.open(path, OpenMode::kReplace, env_.file_mode);
  is_denied_ = why.sys_errno == EACCES || why.sys_errno == EPERM || why.sys_errno == EROFS;
  if (reported_.exchange(true)) return;
  std::string text = fmt::format("backups of '{}' will lack the checkpoint of '{}': {}", env_.root,
                                 resume_.options.path, why.summary());
  if (is_denied_) {
    resume_.advise_once(
        "unmirrored", std::move(text),
        {"let this user write to that directory, or copy the file before each backup"});
  } else {
    resume_.reporter().warning(std::move(text), {"each later checkpoint tries again"});
  }
}

}  // namespace spool
