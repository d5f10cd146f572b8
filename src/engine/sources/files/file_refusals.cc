/// The files that FileLoader leaves unloaded: logs on which the program has failed, archives, and
/// indented JSON.

#include <algorithm>
#include <unistd.h>

#include <fmt/format.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/shell_words.h"
#include "engine/sources/files/file_loader.h"
#include "engine/sources/files/rotation_rules.h"
#include "format/readers/indented_json.h"

namespace spool {
namespace {

/// Each failure restarts the command, so a log that keeps growing is tried ever less often.
constexpr std::int64_t kFailedRetryMinMs = 1000;
constexpr std::int64_t kFailedRetryMaxMs = 60'000;
constexpr int kFailedDoublingsMax = 6;

std::string decompression_hint(const std::string& path, std::string_view format) {
  // These tools go by the suffix, and replace the file.
  if ((format == "xz" && path.ends_with(".xz")) || (format == "bzip2" && path.ends_with(".bz2")))
    return fmt::format("load the unpacked file instead; to unpack it, run: {} -d {}", format,
                       shell_word(path));
  return "unpack or convert it, and load the result instead";
}

}  // namespace

bool FileLoader::is_withdrawn(const TrackedFile& f) {
  return f.scope != TrackedFile::Scope::kNamed && f.path != f.active_path &&
         !is_rotation_name('/' + std::string(base_name(f.path)),
                           '/' + std::string(base_name(f.active_path)));
}

bool FileLoader::on_program_failure(std::int32_t source, const Error& why) {
  const auto file = std::ranges::find(tracker_.files(), source, &TrackedFile::source);
  if (file == tracker_.files().end()) return true;
  FailedFile& failed = restart_state_.failed[source];
  const int before =
      failed.active_path == file->active_path ? std::min(failed.failures, kFailedDoublingsMax) : 0;
  failed = {file->active_path, file->version, true, before + 1,
            steady_ms() + Backoff(kFailedRetryMinMs, kFailedRetryMaxMs).after(before)};
  return is_first_report(*file, why.summary());
}

bool FileLoader::is_blocked(const TrackedFile& file) const {
  const auto failed = restart_state_.failed.find(file.source);
  return failed != restart_state_.failed.end() && failed->second.is_blocked &&
         failed->second.active_path == file.active_path;
}

std::optional<std::string> FileLoader::find_refused_file() {
  for (const TrackedFile& f : tracker_.files())
    if (f.in_scope() && !f.gone() &&
        (f.progress == Progress::kRefused || f.resaved || is_blocked(f)))
      return f.path;
  // The option -f also waits for files that do not exist yet, which is no fault.
  for (const std::string& path : tracker_.unreadable_paths())
    if (::access(path.c_str(), F_OK) == 0) return path;
  return std::nullopt;
}

/// Releases the log of a blocked file if that is gone or withdrawn, or if -f is to try it again.
Result<void> FileLoader::release_if_due(TrackedFile& f) {
  FailedFile& failed = restart_state_.failed.at(f.source);
  if (f.gone() || is_withdrawn(f)) {
    restart_state_.failed.erase(f.source);
    f.progress = Progress::kAbandoned;
    f.open.reset();
    touch(f);
    dirty_ = true;
    return tracker_.report_lost_text(
        fmt::format("'{}', on which the command has failed, {}; the rest of it is not loaded",
                    f.path, f.gone() ? "was deleted" : "matches no argument any more"));
  }
  // Text that is not stored may still be corrected.
  if (!numbers_->is_ahead(f.source) && f.stored.bytes < f.head.bytes) {
    f.head = f.stored;
    touch(f);
    dirty_ = true;
  }
  if (!options_.follow || failed.version.has_same_text(f.version)) return {};
  const std::int64_t wait_ms = failed.retry_ms - steady_ms();
  failed.is_blocked = wait_ms > 0;
  if (!failed.is_blocked) f.due_ms = 0;
  if (failed.is_blocked && f.due_ms == 0) check_again(f, wait_ms);
  return {};
}

/// Removes each blocked file and the later files of its log from `files`. A blocked file stays
/// until its position has caught up with the records that were processed.
Result<void> FileLoader::remove_blocked_logs(std::vector<TrackedFile*>& files) {
  if (restart_state_.failed.empty()) return {};
  std::set<std::string_view> blocked_logs;
  std::vector<TrackedFile*> others;
  for (TrackedFile* f : files) {
    if (blocked_logs.contains(f->active_path)) continue;
    if (is_blocked(*f)) TRY(release_if_due(*f));
    if (is_blocked(*f)) {
      blocked_logs.insert(f->active_path);
      // A scan of only its successor would miss it.
      rotating_ = rotating_ || f->rotated();
    }
    if (!is_blocked(*f) || numbers_->is_ahead(f->source)) others.push_back(f);
  }
  files = std::move(others);
  return {};
}

/// A log may begin with any text after a rotation, so a job that has stored text goes on. All files
/// are checked before the first is read, because the rerun would otherwise be such a job.
Result<void> FileLoader::refuse_indented_files(const std::vector<TrackedFile*>& files) {
  if (!options_.assumes_lines || !is_new_job_ || is_skipping()) return {};
  const ResumeFile* const resume = producer_.resume_file();
  const auto has_stored_text = [](const TrackedFile& f) { return f.stored.bytes > 0; };
  is_new_job_ =
      std::ranges::none_of(tracker_.files(), has_stored_text) &&
      tracker_.counters().totals().read == 0 &&
      (resume == nullptr || (resume->state().done.target.count == 0 && !numbers_->is_any_ahead()));
  if (!is_new_job_) return {};
  for (TrackedFile* f : files) {
    const auto open = open_file(*f);
    if (!open) continue;  // The reading will report the failure.
    auto text = FileText::open(**open, tracker_.decoding(*f), f->version.size);
    const std::string start = text ? text->start(kIndentedJsonProbeBytes).value_or("") : "";
    if (begins_indented_json(start) == true)
      return fail(indented_input_error(fmt::format("'{}'", f->path)));
  }
  return {};
}

std::optional<Error> FileLoader::archive_refusal(const TrackedFile& file,
                                                 std::string_view format) const {
  const auto log = tracker_.log_of_archive(file);
  if (options_.pipes_archives && !log) return std::nullopt;
  Error why{.code = Errc::kInvalid,
            .context = fmt::format("cannot load '{}', because {} files cannot be unpacked",
                                   file.path, format),
            .hints = {decompression_hint(file.path, format)}};
  if (log) {
    why.context += fmt::format(", and it may be a rotation of '{}'", *log);
  } else if (options_.piped) {
    why.hints.emplace_back(
        !options_.resume        ? "the command gets it whole with --resume STATE --transaction"
        : options_.atomic_files ? "the command gets it whole without --batch"
                                : "the command gets it whole with --transaction");
  }
  return why;
}

}  // namespace spool
