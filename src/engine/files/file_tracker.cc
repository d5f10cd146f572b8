#include "engine/files/file_tracker.h"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "base/shell_words.h"
#include "engine/files/file_names.h"
#include "engine/files/purged_rotations.h"
#include "engine/files/rotation_rules.h"
#include "engine/files/unmatched_rotations.h"

namespace spool {
namespace {

constexpr std::int64_t kGoneFilesMax = 1000;
constexpr std::int64_t kRotatedIdleMs = 5000;
constexpr std::int64_t kDraftMs = 1000;
constexpr std::size_t kUnfinishedLeadBytes = 4096;
constexpr int kScanTriesMax = 1000;
constexpr int kCopyScanTriesMax = 3;
/// The times of files lag behind the clock by up to one tick of the kernel.
constexpr std::int64_t kFileTimeLagMs = 10;
constexpr std::size_t kReportedMax = 100'000;

/// Sets the lead and head of an unread file that was deleted while -f held it open. The loader will
/// finish it, so a copy of it must be recognized.
void remember_start_if_deleted(TrackedFile& f, const FileSnapshot& snapshot,
                               const FileText::Decoding& decoding) {
  const FoundFile* const found = snapshot.at(f.path);
  if ((found != nullptr && found->version.id == f.version.id) ||
      f.progress == TrackedFile::Progress::kWaiting || !f.open->present_path().empty())
    return;
  auto text = FileText::open(*f.open, decoding);
  const std::string start = text ? text->start(TrackedFile::kHeadBytes).value_or("") : "";
  f.lead = TrackedFile::lead_of(start);
  f.head = TextChecksum::of(start);
}

/// Returns whether a refused atomic file has been renamed so that no argument matches it.
bool is_refused_and_renamed(const TrackedFile& f, const FoundFile& at) {
  return f.refused && !f.all_stored() && !at.named() && at.path != f.path;
}

/// Returns whether the file has been compressed, and perhaps given another number since.
bool has_compressed_copy(const TrackedFile& f, const FileSnapshot& snapshot) {
  if (snapshot.at(f.path + ".gz") != nullptr || snapshot.at(f.path + ".zst") != nullptr)
    return true;
  return std::ranges::any_of(snapshot.found, [&](const auto& entry) {
    const auto& [path, found] = entry;
    if (uncompressed_name(path) == path) return false;
    const std::string* const log = snapshot.log_of(path);
    const bool in_time = f.rotated() ? has_same_time(found.version, f.version)
                                     : log != nullptr && *log == f.active_path &&
                                           folder_name(path) != folder_name(f.active_path) &&
                                           !is_older_copy(found.version, f.version);
    return in_time && !is_before(birth_of(found.version), birth_of(f.version)) &&
           is_rotation_anywhere(path, f.active_path);
  });
}

/// Returns whether a file may only seem lost. A scan may measure a copy while it is being made, and
/// then find that its original has gone.
bool may_have_missed_copy(const std::vector<TrackedFile>& files, const Identities& identities,
                          const FileSnapshot& first, const FileSnapshot& later) {
  bool lost = false;
  bool lost_compressed = false;
  for (std::size_t i = 0; i < files.size(); ++i) {
    const TrackedFile& f = files[i];
    if (identities.tracked[i].kind != TrackedVerdict::Kind::kLost || f.gone() || !f.begun())
      continue;
    lost = true;
    lost_compressed = lost_compressed || uncompressed_name(f.path) != f.path;
  }
  return lost && std::ranges::any_of(later.found, [&](const auto& entry) {
           const auto& [path, now] = entry;
           const FoundFile* const before = first.at(path);
           const bool may_be_copy = lost_compressed || path != now.active_path ||
                                    uncompressed_name(path) != path ||
                                    later.log_of(path) != nullptr;
           return may_be_copy && (before == nullptr || !before->version.has_same_text(now.version));
         });
}

}  // namespace

FileTracker::FileTracker(Options options, std::vector<TrackedFile> files,
                         std::optional<Times> earlier)
    : options_(std::move(options)),
      finder_(options_.finder),
      files_(std::move(files)),
      inspector_(options_.decoding, options_.whole, options_.settle_ms, active_paths_),
      rules_{.whole = options_.whole,
             .atomic_files = options_.atomic_files,
             .finished = options_.whole || options_.atomic_files || options_.settle_ms,
             .first_scan = true} {
  const std::int64_t now_ns = (SystemClock().now().value() - kFileTimeLagMs) * 1'000'000;
  times_ = {earlier ? earlier->job_ns : now_ns, now_ns};
  if (earlier) rules_.since_ns = earlier->job_ns;
  rules_.report_since_ns = earlier ? earlier->run_ns : now_ns;
  for (TrackedFile& f : files_) {
    if (finder_.covers(f.absolute_name)) f.scope = TrackedFile::Scope::kFollowed;
    const bool was_set_aside =
        options_.atomic_files && f.progress == TrackedFile::Progress::kAbandoned;
    if (was_set_aside && f.in_scope() && (f.path == f.active_path || finder_.covers(f.path))) {
      f.progress = TrackedFile::Progress::kUnread;
      f.refused = true;
    }
  }
}

void FileTracker::forget(const std::function<bool(const TrackedFile&)>& which) {
  if (std::erase_if(files_, which) > 0) active_paths_.update();
}

Result<void> FileTracker::check_arguments() {
  TRY(finder_.find(files_, false));
  return {};
}

/// Returns whether `later` shows no file replaced or truncated, and none that `first` may have
/// missed. That includes one that appeared after the arguments were expanded, and so did not count
/// as named.
bool FileTracker::still_valid(const FoundFiles& first, const FileSnapshot& later) const {
  return std::ranges::all_of(later.found, [&](const auto& entry) {
    const FoundFile& now = entry.second;
    if (const auto before = first.find(now.path); before != first.end())
      return before->second.version.id == now.version.id &&
             before->second.version.size <= now.version.size &&
             before->second.named() == now.named();
    const auto is_it = [&](const TrackedFile& f) { return f.version.id == now.version.id; };
    const std::string* const log = later.log_of(now.path);
    const bool is_rotation = log != nullptr && !active_paths_.with(*log).empty() &&
                             is_rotation_of(beside(now.path, *log), *log);
    return now.path == now.active_path && !is_rotation && std::ranges::none_of(files_, is_it);
  });
}

/// Tells the user what became of a tracked file, unless that is routine.
Result<void> FileTracker::report(const FileSnapshot& snapshot, const TrackedFile& f,
                                 const TrackedVerdict& verdict) {
  using Kind = TrackedVerdict::Kind;
  const Reporter& reporter = options_.finder.reporter;
  if (f.progress == TrackedFile::Progress::kLeaving) return {};
  if (verdict.kind == Kind::kLost) return report_loss(snapshot, f, verdict);
  if (verdict.at != nullptr && is_refused_and_renamed(f, *verdict.at)) {
    reporter.warning(fmt::format("'{}' was renamed to '{}' before it was stored, and is not loaded",
                                 f.path, verdict.at->path),
                     {"to load it, correct it and give it a name that an argument matches"});
    return {};
  }
  if (verdict.kind == Kind::kSame && !f.begun()) return report_shrunk(snapshot, f, *verdict.at);
  if (verdict.kind == Kind::kReplaced && f.in_scope() &&
      (rules_.first_scan || f.place != TrackedFile::Place::kReplaced))
    reporter.routine(
        fmt::format("'{}' is being written again; waiting until it can be compared with "
                    "the {} bytes that were stored from it",
                    f.path, f.stored.bytes));
  if (verdict.kind != Kind::kContinued || verdict.at->version.id == f.version.id) return {};
  const std::string& path = verdict.at->path;
  const bool is_related = verdict.reason == TrackedVerdict::Reason::kRotation ||
                          verdict.reason == TrackedVerdict::Reason::kCompressed ||
                          is_named_like(path, f.active_path);
  const bool was_compressed = uncompressed_name(path) != path && path != f.path && is_related;
  if (verdict.loss == TrackedVerdict::Loss::kOverwritten && path != f.path) {
    advice().give("copytruncate",
                  fmt::format("'{}' was truncated; finishing it from '{}'", f.path, path),
                  {"anything written between the copy and the truncation is lost; rotating by "
                   "rename, without copytruncate, avoids that"});
  } else if (f.stored.bytes > 0 && !was_compressed) {
    advice().give(
        f.path == path ? "rewritten" : "continued",
        fmt::format("'{}' begins with the {} bytes that were stored from {}; skipping them", path,
                    f.stored.bytes, f.path == path ? "the file it replaced" : "'" + f.path + "'"));
  }
  return {};
}

Result<void> FileTracker::report_lost_text(std::string what, Hints hints) const {
  return counters().skip_file({Level::kWarning, std::move(what), std::move(hints)},
                              {"to accept the loss, run the command once without --strict"});
}

/// Returns whether the time of --settle had passed when the job last saw a file with this last
/// change.
bool FileTracker::had_settled(std::int64_t changed_ms) const {
  const std::int64_t seen_ms = rules_.first_scan
                                   ? rules_.report_since_ns / 1'000'000 + kFileTimeLagMs
                                   : SystemClock().now().value();
  return options_.settle_ms &&
         (options_.settle_ms == 0 || seen_ms - changed_ms >= *options_.settle_ms);
}

bool FileTracker::was_loaded_as_finished(const TrackedFile& f) const {
  const bool cannot_grow =
      options_.awaits_finish || options_.whole || uncompressed_name(f.path) != f.path;
  return f.all_stored() && (cannot_grow || had_settled(f.last_change.stamped_ms));
}

/// Returns whether too few of its lines are left for a correction. A bad atomic file is often made
/// anew, so it must have lost all of them.
bool FileTracker::has_other_text(const TrackedFile& f, const FoundFile& now) {
  if (f.line_hashes.bits == 0 || !f.is_changed(now.version, now.path)) return false;
  const auto start = inspector_.start(now, 2 * TrackedFile::kHeadBytes);
  if (!start) return false;
  const auto [kept, missing] = f.line_hashes.find_in(*start);
  return options_.atomic_files ? kept == 0 && missing > 1 : kept < missing;
}

/// Reports a file that was emptied, halved or overwritten before any of it was stored. Such a file
/// may be corrected in any way, so only an emptied one counts as lost.
Result<void> FileTracker::report_shrunk(const FileSnapshot& snapshot, const TrackedFile& f,
                                        const FoundFile& now) {
  const bool emptied = now.version.size == 0 && f.version.size > 0;
  // A correction keeps most of what follows the first line.
  const bool halved = f.lead.bytes > 0 && f.lead.bytes < std::int64_t{TrackedFile::kLeadBytes} &&
                      now.version.size < (f.version.size - f.lead.bytes) / 2;
  const auto is_copy = [&](const auto& entry) {
    return entry.first != now.path && is_rotation_anywhere(entry.first, f.active_path) &&
           !is_older_copy(entry.second.version, f.version);
  };
  const bool lost_text = emptied || halved || has_other_text(f, now);
  const bool awaits_loading = !f.all_stored() && f.in_scope() &&
                              f.progress != TrackedFile::Progress::kAbandoned &&
                              f.progress != TrackedFile::Progress::kWaiting;
  if (!lost_text || !awaits_loading || std::ranges::any_of(snapshot.found, is_copy)) return {};
  std::string what = fmt::format("'{}' was {} before any of it was loaded", f.path,
                                 emptied || halved ? "truncated" : "overwritten");
  // With -f, a scan may see a file that is just being written again.
  if (emptied && (rules_.first_scan || !inspector_.is_being_written(now).value_or(true)))
    return report_lost_text(std::move(what));
  options_.finder.reporter.warning(std::move(what),
                                   {"unless that was a correction, its old text is lost"});
  return {};
}

/// Reports a lost file of which nothing is stored.
Result<void> FileTracker::report_unloaded(const FileSnapshot& snapshot, const TrackedFile& f,
                                          bool replaced) {
  if (f.all_stored() || f.version.size == 0 || has_compressed_copy(f, snapshot)) return {};
  const FoundFile* const plain = snapshot.at(stem_of(f.path));
  const bool may_be_in_plain =
      plain != nullptr && plain->version.size > 0 && !is_older(plain->version, f.version);
  if (!replaced && is_archive_name(f.path) && may_be_in_plain) {
    options_.finder.reporter.warning(fmt::format(
        "'{}' has left unloaded; its text is lost unless it is in '{}'", f.path, plain->path));
    return {};
  }
  if (!replaced)
    return report_lost_text(fmt::format("'{}' has left before any of it was loaded", f.path));
  // Unless it was still settling, it was refused, and this is its correction.
  if (snapshot.at(f.active_path) == nullptr) return {};
  if (f.refused || !options_.settle_ms || had_settled(f.last_change.seen_ms))
    return report_shrunk(snapshot, f, *snapshot.at(f.active_path));
  std::string what = fmt::format("'{}' was replaced before any of it was loaded", f.path);
  Hints hints{"run the job more often, or shorten --settle"};
  if (snapshot.at(f.active_path)->version.size <= f.version.size)
    return report_lost_text(std::move(what), std::move(hints));
  // A longer file may have all of the old text.
  options_.finder.reporter.warning(std::move(what), std::move(hints));
  return {};
}

Result<void> FileTracker::report_loss(const FileSnapshot& snapshot, const TrackedFile& f,
                                      const TrackedVerdict& verdict) {
  const bool overwritten = verdict.loss == TrackedVerdict::Loss::kOverwritten;
  const bool can_be_finished = f.open && !overwritten;  // -f holds it open.
  const bool is_not_missed =
      f.gone() || f.rewound || !f.in_scope() || f.progress == TrackedFile::Progress::kAbandoned;
  if (is_not_missed || can_be_finished || find_decompressed(f, snapshot) != nullptr) return {};
  // A file that has only become unreadable is not lost.
  if (snapshot.absent.contains(f.path))
    if (const auto now = version_of(f.path);
        now && now->id == f.version.id && now->size >= f.version.size)
      return {};
  // The next rotation takes the number of a purged one.
  const bool replaced = f.path == f.active_path && snapshot.at(f.active_path) != nullptr &&
                        !(f.all_stored() && snapshot.log_of(f.path) != nullptr);
  if (!f.begun() || options_.whole) return report_unloaded(snapshot, f, replaced || overwritten);
  const std::string_view what = overwritten ? "was truncated or overwritten"
                                : replaced  ? "was replaced, and its rotation was not found"
                                            : "is gone";
  if (!f.all_stored())
    return report_lost_text(
        fmt::format("'{}' {}; its records after byte {} were not stored and are lost{}", f.path,
                    what, f.stored.bytes,
                    replaced && !counters().strict() ? "; storing all of it as a new file" : ""));
  if (!replaced && !overwritten) return {};
  const Reporter& reporter = options_.finder.reporter;
  const bool had_fault = f.keep_reason != KeepReason::kNone &&
                         f.keep_reason != KeepReason::kHeaderOnly &&
                         f.keep_reason != KeepReason::kOlderRelease;
  const bool invites_correction =
      had_fault && (options_.disposes || f.keep_reason == KeepReason::kSkippedRecord ||
                    f.keep_reason == KeepReason::kEncoding);
  if (was_loaded_as_finished(f) && invites_correction) {
    reporter.warning(
        fmt::format("'{}' was replaced; storing all of it as a new file, so if it is a correction, "
                    "the records that were stored before are repeated",
                    f.path));
  } else if (was_loaded_as_finished(f)) {
    reporter.routine(fmt::format("'{}' was replaced; storing all of it as a new file", f.path));
  } else {
    reporter.warning(
        fmt::format("'{}' {}; storing all of it as a new file", f.path, what),
        {fmt::format("if the old one had grown beyond byte {}, that part is lost", f.stored.bytes),
         options_.settle_ms ? ""
                            : "for files that are written once and then replaced, add --complete"});
  }
  return {};
}

void FileTracker::report_gaps(const FileSnapshot& snapshot, const Identities& identities) const {
  if (options_.disposes) return;  // --after itself removes the known generations.
  const bool finished = options_.settle_ms || options_.whole;
  for (const auto& [last, next] :
       find_rotation_gaps(files_, active_paths_, snapshot, identities, finished)) {
    options_.finder.reporter.warning(
        fmt::format("'{}' has new rotations, and none of its known files was found; any rotations "
                    "before '{}' that were purged meanwhile are lost",
                    last->active_path, next->path),
        {"run the job more often, or keep more rotations"});
  }
}

/// Reports the logs that may have been rotated to where no argument matches them. report_loss()
/// knows only of the text that a run has seen.
void FileTracker::report_unmatched(const FileSnapshot& snapshot, const Identities& identities) {
  std::set<std::string_view> rotated;
  for (const FoundVerdict& verdict : identities.found) {
    if (const std::string* const log = snapshot.log_of(verdict.file->path)) rotated.insert(*log);
    if (verdict.relative != nullptr && verdict.relative->active_path != verdict.file->path)
      rotated.insert(verdict.relative->active_path);
  }
  UnmatchedRotations unmatched_rotations(finder_, snapshot, inspector_);
  const Reporter& reporter = options_.finder.reporter;
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const TrackedFile& f = files_[i];
    const TrackedVerdict& verdict = identities.tracked[i];
    const bool lost = verdict.kind == TrackedVerdict::Kind::kLost;
    // copytruncate leaves no other trace in a file of which nothing is stored.
    const bool rewritten = rules_.first_scan && !f.begun() && verdict.at != nullptr &&
                           !verdict.at->version.has_same_text(f.version);
    const bool is_live_log = f.in_scope() && !f.gone() && f.path == f.active_path;
    const bool is_explained = f.is_refused_or_abandoned() ||
                              f.progress == TrackedFile::Progress::kLeaving ||
                              rotated.contains(f.active_path);
    const bool can_be_finished = f.open && verdict.loss == TrackedVerdict::Loss::kVanished;
    const bool text_vanished = lost || rewritten;
    if (!text_vanished || !is_live_log || is_explained || can_be_finished) continue;
    const bool may_have_grown = lost && f.all_stored() && !was_loaded_as_finished(f);
    if (const auto unmatched = unmatched_rotations.find(f)) {
      const std::string text = fmt::format("'{}' is not loaded, but may be a rotation of '{}'",
                                           unmatched->path, f.active_path);
      const Hints hints{
          "to load the rotations in that folder, add the argument " +
              shell_word(beside(stem_of(f.active_path), unmatched->path) + '*'),
          f.stored.bytes > 0 && uncompressed_name(unmatched->path) != unmatched->path
              ? fmt::format("that may store the first {} bytes of this one again", f.stored.bytes)
              : ""};
      unmatched->has_new_text ? reporter.warning(text, hints)
                              : advice().give("olddir", text, hints);
    } else if (may_have_grown && snapshot.named(f.active_path) != nullptr &&
               (!f.begun() || snapshot.at(f.active_path) == nullptr)) {
      reporter.warning(
          fmt::format("'{}' was moved or deleted, and its rotation was not found", f.active_path),
          {fmt::format("if it had grown beyond byte {}, that part is not loaded", f.stored.bytes),
           "if it is rotated into another folder, name the files there too"});
    }
  }
}

void FileTracker::report(const FoundVerdict& verdict) {
  using Reason = FoundVerdict::Reason;
  const FoundFile& file = *verdict.file;
  const Reporter& reporter = options_.finder.reporter;
  // Compression is routine, and the copy takes the original's place in a moment.
  const std::string_view plain = uncompressed_name(file.path);
  if (verdict.reason == Reason::kNone || (verdict.reason == Reason::kCopy && plain != file.path &&
                                          !is_rotation_anywhere(plain, verdict.other)))
    return;
  // The next edition of a finished export often begins like the last.
  if (verdict.reason == Reason::kBeginsAlike && verdict.other == file.path &&
      std::ranges::any_of(active_paths_.with(file.path), [&](std::size_t i) {
        return !files_[i].gone() && files_[i].path == file.path &&
               was_loaded_as_finished(files_[i]);
      }))
    return;
  if (reported_.size() >= kReportedMax) reported_.clear();
  const bool again = !reported_.emplace(file.version.id, verdict.reason).second;
  if (again && (verdict.kind == FoundVerdict::Kind::kSkipped || verdict.tracked)) return;
  switch (verdict.reason) {
    case Reason::kBeginsAlike: {
      const std::string text = fmt::format(
          "'{}' begins like {}, but need not be the same; storing all of it as a new file",
          file.path,
          verdict.other == file.path ? "the file it replaced" : "'" + verdict.other + "'");
      // Dated exports begin like purged ones. A copy shows by its name or its time.
      const bool is_named_as_copy = plain == uncompressed_name(verdict.other) ||
                                    is_rotation_anywhere(plain, verdict.other) ||
                                    is_renumbered_archive(file.path, verdict.other);
      const bool is_export =
          verdict.named == &file && !is_named_as_copy &&
          std::ranges::any_of(active_paths_.with(verdict.other), [&](std::size_t i) {
            const TrackedFile& f = files_[i];
            return f.in_scope() && f.all_stored() && !has_same_time(file.version, f.version);
          });
      return is_export ? advice().give("alike", text) : reporter.warning(text);
    }
    case Reason::kCopy:
      return advice().give(
          "copy", fmt::format("'{}' is a copy of '{}'; skipping it", file.path, verdict.other));
    case Reason::kSameText:
      return reporter.warning(
          fmt::format("'{}' is a copy of '{}'; skipping it", file.path, verdict.other),
          {"if it is a new file "
           "with the same text, rename it to have it loaded"});
    case Reason::kOutgrownCopy:
      return reporter.warning(
          fmt::format("'{}' is a copy of '{}'; skipping it", file.path, verdict.other),
          {"if that log was truncated "
           "and then began with the same text again, the text is stored only once"});
    case Reason::kBackup:
      return advice().give(
          "backup", fmt::format("'{}' is named like an editor's backup; skipping it", file.path));
    case Reason::kPossibleRotation:
      return reporter.warning(fmt::format("'{}' is not loaded, but may be a rotation of '{}'",
                                          file.path, verdict.other),
                              {"if it is a rotation, name it too; if not, add --exclude " +
                               shell_word(base_name(file.path))});
    case Reason::kSimilar:
      return advice().give(
          "similar",
          fmt::format("'{}' is named like '{}', but is not loaded, because no argument matches it",
                      file.path, verdict.other),
          {"if such files are new input or rotated logs, name them too"});
    case Reason::kNone:
      return;
  }
}

/// Updates the scope, place and version of a file that was found `at`. `later` is the second
/// listing, which has newer sizes.
void FileTracker::place(TrackedFile& f, const FoundFile& at, const FoundFiles& later) {
  using Scope = TrackedFile::Scope;
  if (f.version.id != at.version.id) f.open.reset();
  f.scope = at.named() ? Scope::kNamed : f.in_scope() ? Scope::kFollowed : Scope::kDormant;
  if (f.progress == TrackedFile::Progress::kAbandoned && at.named())
    f.progress = TrackedFile::Progress::kUnread;
  if (is_refused_and_renamed(f, at)) {
    f.progress = TrackedFile::Progress::kAbandoned;
    f.refused = false;
  }
  const bool superseded = f.in_scope() && f.absolute_name != f.active_path &&
                          real_name(f.absolute_name) != f.active_path;
  const auto place = at.path != f.active_path || superseded ? TrackedFile::Place::kRotated
                                                            : TrackedFile::Place::kActivePath;
  if (std::exchange(f.place, place) != place) f.due_ms = 0;
  // A writer finishes a rotated file before it begins the next, so that one is measured last.
  const auto again = f.rotated() ? later.find(at.path) : later.end();
  const bool grown = again != later.end() && again->second.version.size > at.version.size;
  if (grown) f.checked = TrackedFile::Checked::kHeadAndTail;
  f.observe(grown ? again->second.version : at.version, at.path);
}

TrackedFile FileTracker::make_entry(const FoundVerdict& verdict, const FoundFiles& later) {
  const FoundFile& found = *verdict.file;
  TrackedFile out;
  out.name = verdict.named != nullptr ? verdict.named->name : verdict.relative->name;
  out.active_path =
      verdict.named != nullptr ? verdict.named->active_path : verdict.relative->active_path;
  out.absolute_name =
      verdict.named != nullptr ? absolute_name(out.name) : verdict.relative->absolute_name;
  out.since_ns = verdict.relative != nullptr
                     ? verdict.relative->since_ns
                     : std::min(found.version.modified_ns, rules_.since_ns.value_or(INT64_MAX));
  out.scope = TrackedFile::Scope::kFollowed;
  place(out, found, later);
  if (verdict.kind == FoundVerdict::Kind::kWaiting) out.progress = TrackedFile::Progress::kWaiting;
  return out;
}

void FileTracker::apply(TrackedFile& f, const TrackedVerdict& verdict, const FileSnapshot& snapshot,
                        const FoundFiles& later) {
  using Kind = TrackedVerdict::Kind;
  using Progress = TrackedFile::Progress;
  if (verdict.kind == Kind::kUnobserved) return;
  if (verdict.at == nullptr) {
    if (verdict.kind == Kind::kDropped || verdict.loss == TrackedVerdict::Loss::kOverwritten) {
      f.version.id = {};
      f.open.reset();
    }
    if (find_decompressed(f, snapshot) != nullptr) f.open.reset();
    auto place =
        verdict.kind == Kind::kReplaced ? TrackedFile::Place::kReplaced : TrackedFile::Place::kGone;
    // The next scan finds it there, so that it is not taken for deleted.
    if (std::string moved = f.open ? f.open->present_path() : "";
        !moved.empty() && moved != f.path) {
      f.path = std::move(moved);
      place = TrackedFile::Place::kRotated;
    }
    if (std::exchange(f.place, place) != place) f.due_ms = 0;
    if (f.in_scope()) f.scope = TrackedFile::Scope::kFollowed;
    if (f.progress == Progress::kWaiting) f.progress = Progress::kUnread;
    if (const auto version = f.open ? f.open->version().value_or(f.version) : f.version;
        !version.has_same_text(f.version))
      f.observe(version, f.path);
    return;
  }
  const FoundFile& at = *verdict.at;
  f.checked = verdict.checked;
  f.copied = verdict.kind == Kind::kContinued ? TextChecksum() : verdict.copied;
  if (verdict.reason == TrackedVerdict::Reason::kShortCopy) {
    f.forced_end = 0;
    if (verdict.copied.bytes < f.stored.bytes) {
      f.accounted = f.accounted == f.stored.bytes ? verdict.copied.bytes : 0;
      f.stored = verdict.copied;
      f.tail = verdict.copied_tail;
    }
    if (verdict.copied.bytes < f.head.bytes)
      f.head = f.lead.bytes <= verdict.copied.bytes ? f.lead : verdict.copied;
  }
  // With -f, a scan may fall between a rotation and the creation of the new file.
  const bool rotation = options_.finder.follow ? is_named_like(at.path, f.active_path)
                                               : is_rotation_of(at.path, f.active_path);
  const std::string* const log = snapshot.log_of(at.path);
  // Logback compresses a log from such a name in its archive folder.
  const bool archiving =
      !rules_.finished && at.path.ends_with(".tmp") && has_stem_of(at.path, f.active_path);
  const bool stays_in_log = rotation || archiving || (log != nullptr && *log == f.active_path);
  const bool renamed =
      at.path == at.active_path && !stays_in_log && snapshot.at(f.active_path) == nullptr;
  if (const FoundFile* const active = renamed ? &at : verdict.restored_active_path) {
    f.name = active->name;
    f.absolute_name = absolute_name(active->name);
    f.active_path = active->active_path;
    f.scope = TrackedFile::Scope::kFollowed;
  }
  place(f, at, later);
  if (verdict.kind == Kind::kWaiting) {
    f.progress = Progress::kWaiting;
  } else if (f.progress == Progress::kWaiting) {
    f.progress = Progress::kUnread;
    f.due_ms = 0;
  }
}

void FileTracker::apply(const Identities& identities, const FileSnapshot& snapshot,
                        const FoundFiles& later) {
  std::vector<TrackedFile> entries;
  entries.reserve(identities.found.size());
  copied_paths_.clear();
  for (const FoundVerdict& verdict : identities.found) {
    if (verdict.kind != FoundVerdict::Kind::kSkipped && !verdict.tracked)
      entries.push_back(make_entry(verdict, later));
    if (verdict.kind == FoundVerdict::Kind::kSkipped && verdict.file->named())
      copied_paths_.insert(verdict.other);
  }
  for (std::size_t i = 0; i < files_.size(); ++i) {
    TrackedFile& f = files_[i];
    apply(f, identities.tracked[i], snapshot, later);
    // Naming only its copy is enough to have it loaded.
    if (!f.in_scope() && copied_paths_.contains(f.path)) f.scope = TrackedFile::Scope::kFollowed;
  }
  add_entries(std::move(entries));
  active_paths_.update();
  for (const TrackedFile& f : files_)
    f.check_invariants();
}

void FileTracker::add_entries(std::vector<TrackedFile> entries) {
  const auto is_gone = [](const TrackedFile& f) { return f.gone() && !f.open; };
  std::erase_if(files_, [&](const TrackedFile& f) {
    return is_gone(f) && (f.progress == TrackedFile::Progress::kLeaving || !f.begun());
  });
  std::int64_t excess =
      entries.empty() ? 0 : std::ranges::count_if(files_, is_gone) - kGoneFilesMax;
  std::erase_if(files_, [&](const TrackedFile& f) { return is_gone(f) && excess-- > 0; });
  std::vector<bool> used(files_.size() + entries.size());
  for (const TrackedFile& f : files_)
    if (f.source < std::ssize(used)) used[static_cast<std::size_t>(f.source)] = true;
  std::size_t source = 0;
  for (TrackedFile& file : entries) {
    while (used[source])
      ++source;
    file.source = added_.emplace_back(static_cast<std::int32_t>(source++));
  }
  if (files_.empty()) return files_.swap(entries);
  for (TrackedFile& file : entries) {
    // A rotation is older than the file at its active path, even if that was seen first, while
    // empty. One that was compressed before it was read gets its entry after those of later
    // rotations.
    const auto is_newer = [&](const TrackedFile& f) {
      return f.stored.bytes == 0 && f.active_path == file.active_path &&
             (!f.rotated() || is_older_generation(file, f));
    };
    const auto place = file.rotated() ? std::ranges::find_if(files_, is_newer) : files_.end();
    files_.insert(place, std::move(file));
  }
}

std::optional<std::vector<TrackedFile*>> FileTracker::scan_written(
    const std::set<std::string>& written) {
  using Progress = TrackedFile::Progress;
  std::vector<TrackedFile*> out;
  for (const std::string& path : written) {
    if (!std::ranges::binary_search(path_hashes_, std::hash<std::string>()(path))) continue;
    const auto same_log = active_paths_.with(path);
    if (same_log.empty()) return std::nullopt;
    TrackedFile& f = files_[same_log.back()];
    const auto version = version_of(path);
    const bool has_not_shrunk =
        version && version->id == f.version.id && version->size >= f.version.size;
    if (f.rotated() || f.progress == Progress::kRefused || f.progress == Progress::kWaiting ||
        !has_not_shrunk)
      return std::nullopt;
    if (*version != f.version) {
      // Its first text may show that it is another file.
      if (!f.begun() && (same_log.size() > 1 || f.version.size == 0 || f.line_hashes.bits != 0))
        return std::nullopt;
      const auto checked = check_in_place(
          f, {.path = path, .version = *version, .active_path = f.active_path}, false, inspector_);
      inspector_.end_scan();
      if (!checked || !*checked) return std::nullopt;
      f.checked = **checked;
      f.observe(*version, path);
    }
    out.push_back(&f);
  }
  return out;
}

Result<std::vector<TrackedFile*>> FileTracker::scan() {
  for (int attempt = 1; attempt <= kScanTriesMax; ++attempt) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    inspector_.forget_file();
    TRY_ASSIGN(const FileSnapshot snapshot, finder_.find(files_, rules_.first_scan));
    update_devices(files_, snapshot);
    for (TrackedFile& f : files_)
      if (f.open && !f.begun() && !options_.whole)
        remember_start_if_deleted(f, snapshot, decoding(f));
    {
      const auto identities =
          decide_identities(files_, active_paths_, snapshot, rules_, inspector_);
      if (!identities && identities.error().code == Errc::kDeleted) continue;
      if (!identities) return fail(identities.error());
      // A rotation in progress could make a file look lost, or new.
      TRY_ASSIGN(FileSnapshot later, finder_.find(files_, rules_.first_scan));
      if (!still_valid(snapshot.found, later)) continue;
      // Files that simply keep growing must not hold up the scan.
      if (attempt <= kCopyScanTriesMax &&
          may_have_missed_copy(files_, *identities, snapshot, later))
        continue;
      for (std::size_t i = 0; i < files_.size(); ++i)
        TRY(report(snapshot, files_[i], identities->tracked[i]));
      report_gaps(snapshot, *identities);
      report_unmatched(snapshot, *identities);
      for (const FoundVerdict& verdict : identities->found)
        report(verdict);
      std::erase_if(later.found, [&](const auto& now) {  // This frees memory for new entries.
        const FoundFile* const first = snapshot.at(now.first);
        return first == nullptr || first->version == now.second.version;
      });
      apply(*identities, snapshot, later.found);
    }
    inspector_.end_scan();
    unreadable_paths_.clear();
    for (const auto& [path, file] : snapshot.absent)
      unreadable_paths_.insert(path);
    rules_.first_scan = false;
    rules_.since_ns = times_.job_ns;
    return in_reading_order(snapshot);
  }
  return fail(Errc::kIo, "the input files are renamed faster than they can be listed");
}

/// Returns the result of scan(). Also remembers the snapshot's paths for scan_written(), and the
/// rotations' logs for log_of().
std::vector<TrackedFile*> FileTracker::in_reading_order(const FileSnapshot& snapshot) {
  std::vector<std::uint32_t> ranks(files_.size());
  path_hashes_.clear();
  for (const auto& [path, found] : snapshot.found) {
    path_hashes_.push_back(std::hash<std::string>()(path));
    if (found.active_path != path) continue;
    for (const std::size_t i : active_paths_.with(found.active_path))
      ranks[i] = found.rank + 1;
  }
  std::ranges::sort(path_hashes_);
  std::vector<TrackedFile*> out;
  for (TrackedFile& f : files_)
    if (f.in_scope() && f.place != TrackedFile::Place::kReplaced && (!f.gone() || f.open))
      out.push_back(&f);
  // A rotation with an active path of its own was there before the log's other files.
  logs_.clear();
  std::vector<std::tuple<std::uint32_t, int, int, std::string_view>> places(files_.size());
  for (const TrackedFile* f : out) {
    const auto i = static_cast<std::size_t>(f - files_.data());
    if (const FoundFile* const compressed = ranks[i] == 0 ? snapshot.named(f->path) : nullptr;
        compressed != nullptr && uncompressed_name(f->path) == f->active_path &&
        active_paths_.with(f->active_path).size() == 1)
      ranks[i] = compressed->rank + 1;
    places[i] = {ranks[i], f->rotated() ? 1 : 2, 0, {}};
    const std::string* const known = snapshot.log_of(f->path);
    const auto log = known != nullptr ? std::optional(*known) : finder_.expected_log(*f);
    if (!log || *log == f->active_path) continue;
    const FoundFile* const active = snapshot.at(*log);
    // part.1.csv may just as well follow part.csv.
    if (!is_rotation_of(beside(f->path, *log), *log) &&
        (active == nullptr ||
         (!is_older(f->version, active->version) && !rotation_date(f->path, *log))))
      continue;
    logs_[f->path] = *log;
    places[i] = {active != nullptr ? active->rank + 1 : 0, 0,
                 -rotation_number(beside(f->path, *log), *log).value_or(0),
                 uncompressed_name(f->path)};
  }
  std::ranges::stable_sort(out, {}, [&](const TrackedFile* f) {
    return places[static_cast<std::size_t>(f - files_.data())];
  });
  return out;
}

std::string_view FileTracker::log_of(const TrackedFile& file) const {
  const auto log = logs_.find(file.path);
  return log != logs_.end() ? log->second : file.active_path;
}

void FileTracker::remember_unfinished_start(TrackedFile& file, const OpenFile& open) const {
  if (!options_.atomic_files || file.begun()) return;
  auto text = FileText::open(open, decoding(file), file.version.size);
  const std::string start = text ? text->start(kUnfinishedLeadBytes).value_or("") : "";
  // It may have been truncated since the scan.
  file.lead = open.version() == file.version ? TextChecksum::of(start) : TextChecksum();
  if (file.line_hashes.bits != 0) file.line_hashes = LineHashes::of(start);
}

void FileTracker::remember_refused_lines(TrackedFile& file) const {
  if (file.begun() || options_.whole) return;
  const auto open = OpenFile::open(file.path, file.version.id);
  if (!open) return;
  auto text = FileText::open(**open, decoding(file), file.version.size);
  file.line_hashes = LineHashes::of(text ? text->start(TrackedFile::kHeadBytes).value_or("") : "");
}

bool FileTracker::may_be_draft(const TrackedFile& file, std::string_view start) const {
  const bool is_new_name =
      file.head.bytes == 0 && !file.rotated() && active_paths_.with(file.active_path).size() <= 1;
  if (!options_.finder.follow || options_.whole || !is_new_name ||
      file.last_change.until_idle(kDraftMs) == 0)
    return false;
  // The later files of its log would overtake a rotation that waits.
  if (logs_.contains(file.path) || uncompressed_name(file.path) != file.path) return false;
  const std::int64_t born_ns =
      file.version.id.has_birth() ? file.version.id.birth : file.version.modified_ns;
  const std::int64_t age_ms = SystemClock().now().value() - born_ns / 1'000'000;
  const TextChecksum lead = TrackedFile::lead_of(start);
  return std::ranges::any_of(files_, [&](const TrackedFile& f) {
    const bool may_be_original = f.lead == lead && f.stored.bytes > 0 && !f.rotated();
    return may_be_original && (std::abs(age_ms) < kDraftMs ||
                               (file.version.size <= f.version.size && f.head.begins(start)));
  });
}

const TrackedFile* FileTracker::predecessor(const TrackedFile& file) const {
  const TrackedFile* out = nullptr;
  for (const std::size_t i : active_paths_.with(file.active_path))
    if (&files_[i] < &file) out = &files_[i];
  return out;
}

std::optional<std::string> FileTracker::log_of_archive(const TrackedFile& file) const {
  const std::string& path = file.path;
  std::vector<std::string> active_paths = possible_active_paths(stem_of(path));
  for (std::size_t at = path.rfind('/'); (at = path.find_first_of(".-_", at + 1)) != path.npos;)
    active_paths.push_back(path.substr(0, at));
  for (const std::string& active_path : active_paths)
    for (const std::size_t i : active_paths_.with(active_path))
      if (&files_[i] != &file) return active_path;
  return std::nullopt;
}

bool FileTracker::is_closed(const TrackedFile& file, const OpenFile& open) const {
  if (!file.rotated()) return false;
  const auto succeeds = [&](std::size_t i) {
    const TrackedFile& next = files_[i];
    // An older rotation may have been found later.
    const bool is_later = &next > &file && (!next.rotated() || !is_older_generation(next, file));
    return is_later && !next.gone() && next.version.size > 0;
  };
  if (std::ranges::none_of(active_paths_.with(file.active_path), succeeds)) {
    const OpenFile::Writers writers = open.writers();
    if (writers == OpenFile::Writers::kSome) return false;
    if (writers == OpenFile::Writers::kUnknown && file.last_change.until_idle(kRotatedIdleMs) > 0)
      return false;
  }
  // It may have written more before it left.
  return open.version().value_or(file.version).size == file.version.size;
}

}  // namespace spool
