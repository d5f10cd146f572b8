/// The files that FileLoader leaves unloaded: logs on which the program has failed, and archives.

#include <algorithm>
#include <unistd.h>

#include <fmt/format.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/shell_words.h"
#include "engine/files/file_loader.h"
#include "engine/files/rotation_rules.h"

namespace spool {
namespace {

/// Each failure restarts the command, so a log that keeps growing is tried ever less often.
constexpr std::int64_t kFailedRetryMinMs = 1000;
constexpr std::int64_t kFailedRetryMaxMs = 60'000;
constexpr int kFailedDoublingsMax = 6;

std::string unpacking_hint(const std::string& path, std::string_view packing) {
  // These tools go by the suffix, and replace the file.
  if ((packing == "xz" && path.ends_with(".xz")) || (packing == "bzip2" && path.ends_with(".bz2")))
    return fmt::format("load the unpacked file instead; to unpack it, run: {} -d {}", packing,
                       shell_word(path));
  return "unpack or convert it, and load the result instead";
}

}  // namespace

/// Whether it was renamed so that no argument matches it, and not by a rotation.
bool FileLoader::is_withdrawn(const TrackedFile& f) {
  return f.scope != TrackedFile::Scope::kNamed && f.path != f.home &&
         !is_rotation_name('/' + std::string(base_name(f.path)),
                           '/' + std::string(base_name(f.home)));
}

bool FileLoader::note_failure(std::int32_t source, const Error& why) {
  const auto file = std::ranges::find(tracker_.files(), source, &TrackedFile::source);
  if (file == tracker_.files().end()) return true;
  Failed& failed = memory_.failed[source];
  const int before = failed.home == file->home ? std::min(failed.failures, kFailedDoublingsMax) : 0;
  failed = {file->home, file->version, true, before + 1,
            steady_ms() + Backoff(kFailedRetryMinMs, kFailedRetryMaxMs).after(before)};
  return is_first(*file, why.summary());
}

bool FileLoader::is_held(const TrackedFile& file) const {
  const auto failed = memory_.failed.find(file.source);
  return failed != memory_.failed.end() && failed->second.is_held &&
         failed->second.home == file.home;
}

/// The path of a file that stays unloaded until the user corrects or removes it, if there is one.
std::optional<std::string> FileLoader::find_refused_file() {
  for (const TrackedFile& f : tracker_.files())
    if (f.wanted() && !f.gone() && (f.progress == Progress::kRefused || is_held(f))) return f.path;
  // A follower also waits for files that do not exist yet, which is no fault.
  for (const std::string& path : tracker_.unreadable_paths())
    if (::access(path.c_str(), F_OK) == 0) return path;
  return std::nullopt;
}

/// Releases the log of a held file that has left, or that a follower is to try again.
Result<void> FileLoader::review_failure(TrackedFile& f) {
  Failed& failed = memory_.failed.at(f.source);
  if (f.gone() || is_withdrawn(f)) {
    memory_.failed.erase(f.source);
    f.progress = Progress::kAbandoned;
    f.open.reset();
    touch(f);
    dirty_ = true;
    return tracker_.lose(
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
  failed.is_held = wait_ms > 0;
  if (!failed.is_held) f.due_ms = 0;
  if (failed.is_held && f.due_ms == 0) look_again(f, wait_ms);
  return {};
}

/// Removes each held file and the later files of its log. A held file stays until its position has
/// caught up with the records that were processed.
Result<void> FileLoader::hold_back_failed(std::vector<TrackedFile*>& files) {
  if (memory_.failed.empty()) return {};
  std::set<std::string_view> homes;
  std::vector<TrackedFile*> others;
  for (TrackedFile* f : files) {
    if (homes.contains(f->home)) continue;
    if (is_held(*f)) TRY(review_failure(*f));
    if (is_held(*f)) {
      homes.insert(f->home);
      rotating_ = rotating_ || f->rotated();  // a look at only its successor would miss it
    }
    if (!is_held(*f) || numbers_->is_ahead(f->source)) others.push_back(f);
  }
  files = std::move(others);
  return {};
}

/// Why a file that spool cannot unpack is not loaded; nullopt if it goes to the command.
std::optional<Error> FileLoader::archive_refusal(const TrackedFile& file,
                                                 std::string_view packing) const {
  const auto log = tracker_.log_of_archive(file);
  if (options_.pipes_archives && !log) return std::nullopt;
  Error why{.code = Errc::kInvalid,
            .context = fmt::format("cannot load '{}', because {} files cannot be unpacked",
                                   file.path, packing),
            .hints = {unpacking_hint(file.path, packing)}};
  if (log) {
    why.context += fmt::format(", and it may be a rotation of '{}'", *log);
  } else if (options_.piped) {
    why.hints.emplace_back(!options_.resume
                               ? "the command gets it whole with --resume STATE --transaction"
                           : options_.deliveries ? "the command gets it whole without --batch"
                                                 : "the command gets it whole with --transaction");
  }
  return why;
}

}  // namespace spool
