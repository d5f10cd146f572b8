/// What FileTracker tells the user after a scan: which files were lost, replaced or left out.

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/shell_words.h"
#include "engine/sources/files/delivery_rules.h"
#include "engine/sources/files/file_names.h"
#include "engine/sources/files/file_tracker.h"
#include "engine/sources/files/purged_rotations.h"
#include "engine/sources/files/rotation_rules.h"
#include "engine/sources/files/unmatched_rotations.h"

namespace spool {
namespace {

constexpr std::size_t kReportedMax = 100'000;
/// The writer of an upload may keep it open for this long without writing.
constexpr std::int64_t kUploadPauseMs = 60'000;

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

/// Returns whether this scan is the first to miss the text of a file that the job was loading.
bool has_lost_its_text(const TrackedFile& f, const TrackedVerdict& verdict, bool is_first_scan) {
  // copytruncate leaves no other trace in a file of which nothing is stored.
  const bool rewritten = is_first_scan && !f.begun() && verdict.at != nullptr &&
                         !verdict.at->version.has_same_text(f.version);
  const bool is_wanted = f.in_scope() && !f.gone() && !f.is_refused_or_abandoned() &&
                         f.progress != TrackedFile::Progress::kLeaving;
  const bool can_be_finished = f.open && verdict.loss == TrackedVerdict::Loss::kVanished;
  return (verdict.kind == TrackedVerdict::Kind::kLost || rewritten) && is_wanted &&
         !can_be_finished;
}

/// Returns the hint for a file that is lost with an unfinished last line, and otherwise "".
std::string unfinished_line_hint(const TrackedFile& f) {
  if (f.hold != TrackedFile::Hold::kUnfinishedLine) return {};
  return "its last line was unfinished; for files that end without a newline, add --complete";
}

Diagnostic possible_rotation_warning(const FoundVerdict& verdict) {
  const std::string& path = verdict.file->path;
  return {
      Level::kWarning,
      fmt::format("'{}' is not loaded, but may be a rotation of '{}'", path, verdict.other),
      {"if it is a rotation, name it too; if not, add --exclude " + shell_word(base_name(path))}};
}

}  // namespace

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
  if (verdict.kind == Kind::kReplaced && f.in_scope() && !f.resaved &&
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
  std::erase(hints, "");
  return counters().lose_file({Level::kWarning, std::move(what), std::move(hints)});
}

Result<void> FileTracker::report_skipped_text(std::string what, Hints hints) const {
  return counters().skip_file({Level::kWarning, std::move(what), std::move(hints)});
}

Result<void> FileTracker::report_deleted_text(const TrackedFile& f, std::string what) const {
  // A sender may also withdraw an upload between the scan that finds it and its first reading. Only
  // its age then shows whether it had settled, and within one run its writer may just have paused.
  const std::int64_t age_ms = f.last_change.seen_ms - f.last_change.stamped_ms;
  const std::int64_t pause_ms = rules_.first_scan ? 0 : kUploadPauseMs;
  const bool was_recent = f.hold == TrackedFile::Hold::kNone && f.last_change.seen_ms != 0 &&
                          options_.settle_ms && age_ms - pause_ms < *options_.settle_ms;
  if (f.hold == TrackedFile::Hold::kUnsettled || was_recent)
    return report_skipped_text(std::move(what));
  return report_lost_text(std::move(what), {unfinished_line_hint(f)});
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
/// may be corrected in any way, so only an emptied one counts as lost, and one whose only line was
/// waiting for its newline.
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
  const auto lacks_first_line = [&] {
    const auto start = inspector_.start(now, f.lead.bytes);
    return start && !f.lead.begins(*start);
  };
  const bool lost_line = f.hold == TrackedFile::Hold::kUnfinishedLine &&
                         f.is_changed(now.version, now.path) && lacks_first_line();
  const bool lost_text = emptied || halved || lost_line || has_other_text(f, now);
  const bool awaits_loading = !f.all_stored() && f.in_scope() &&
                              f.progress != TrackedFile::Progress::kAbandoned &&
                              f.progress != TrackedFile::Progress::kWaiting;
  if (!lost_text || !awaits_loading || std::ranges::any_of(snapshot.found, is_copy)) return {};
  std::string what = fmt::format("'{}' was {} before any of it was loaded", f.path,
                                 emptied || halved ? "truncated" : "overwritten");
  // With -f, a scan may see a file that is just being written again.
  if ((emptied || lost_line) &&
      (rules_.first_scan || !inspector_.is_being_written(now).value_or(true)))
    return report_lost_text(std::move(what), {unfinished_line_hint(f)});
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
    return report_deleted_text(f, fmt::format("'{}' has left before any of it was loaded", f.path));
  // Unless it was still settling, it was refused, and this is its correction.
  if (snapshot.at(f.active_path) == nullptr) return {};
  if (f.refused || !options_.settle_ms || had_settled(f.last_change.seen_ms))
    return report_shrunk(snapshot, f, *snapshot.at(f.active_path));
  std::string what = fmt::format("'{}' was replaced before any of it was loaded", f.path);
  Hints hints{"run the job more often, or shorten --settle"};
  // A sender may have withdrawn the upload, and sent it again.
  if (snapshot.at(f.active_path)->version.size <= f.version.size)
    return report_skipped_text(std::move(what), std::move(hints));
  // A longer file may have all of the old text.
  options_.finder.reporter.warning(std::move(what), std::move(hints));
  return {};
}

Result<void> FileTracker::report_loss(const FileSnapshot& snapshot, const TrackedFile& f,
                                      const TrackedVerdict& verdict) {
  const bool overwritten = verdict.loss == TrackedVerdict::Loss::kOverwritten;
  // -f holds the file open, but can never pass the bad record of a deleted one.
  const bool is_stuck = f.progress == TrackedFile::Progress::kRefused && f.open &&
                        f.open->present_path().empty() && snapshot.at(f.active_path) == nullptr;
  const bool can_be_finished = f.open && !overwritten && !is_stuck;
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
  if (!f.all_stored()) {
    std::string text =
        fmt::format("'{}' {}; its records after byte {} were not stored and are lost{}", f.path,
                    what, f.stored.bytes,
                    replaced && !counters().strict() ? "; storing all of it as a new file" : "");
    return replaced || overwritten ? report_lost_text(std::move(text), {unfinished_line_hint(f)})
                                   : report_deleted_text(f, std::move(text));
  }
  if (!replaced && !overwritten) return {};
  const Reporter& reporter = options_.finder.reporter;
  if (was_loaded_as_finished(f) && f.has_skipped_records) {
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

/// Returns whether `rotation`, which is not loaded, has taken the place of the missing `f`, and has
/// new lines or cannot be read.
bool FileTracker::has_lost_lines(const TrackedFile& f, const FoundFile& rotation) {
  if (!is_unreadable_rotation(rotation, f.active_path))
    return f.begun() && holds_text(rotation, f, false, inspector_).value_or(false) &&
           has_text_after(rotation, f.stored, inspector_);
  if (!f.rotated()) return !is_older_copy(rotation.version, f.version);
  // A generation that was read after its rotation is compressed later, and keeps its time.
  return is_older(f.version, rotation.version) &&
         std::ranges::none_of(active_paths_.with(f.active_path), [&](std::size_t i) {
           return has_same_time(rotation.version, files_[i].version);
         });
}

/// Reports the rotations that are known to have lines which the job will miss. Only the scan that
/// first misses their tracked file does so, and the loss therefore fails one run.
Result<void> FileTracker::report_skipped_rotations(const Identities& identities) {
  for (const FoundVerdict& verdict : identities.found) {
    if (verdict.reason != FoundVerdict::Reason::kPossibleRotation) continue;
    const auto is_its_origin = [&](std::size_t i) {
      return has_lost_its_text(files_[i], identities.tracked[i], rules_.first_scan) &&
             has_lost_lines(files_[i], *verdict.file);
    };
    if (std::ranges::none_of(active_paths_.with(verdict.other), is_its_origin)) continue;
    Diagnostic warning = possible_rotation_warning(verdict);
    TRY(report_lost_text(std::move(warning.text), std::move(warning.hints)));
    reported_.emplace(verdict.file->version.id, verdict.reason);
  }
  return {};
}

/// Reports the logs that may have been rotated to where no argument matches them. report_loss()
/// knows only of the text that a run has seen.
Result<void> FileTracker::report_unmatched(const FileSnapshot& snapshot,
                                           const Identities& identities) {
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
    if (!has_lost_its_text(f, verdict, rules_.first_scan) || f.path != f.active_path ||
        rotated.contains(f.active_path))
      continue;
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
      using NewText = UnmatchedRotations::NewText;
      if (unmatched->new_text == NewText::kCertain) TRY(report_lost_text(text, hints));
      if (unmatched->new_text == NewText::kPossible) reporter.warning(text, hints);
      if (unmatched->new_text == NewText::kNone) advice().give("olddir", text, hints);
    } else if (may_have_grown && snapshot.named(f.active_path) != nullptr &&
               (!f.begun() || snapshot.at(f.active_path) == nullptr)) {
      reporter.warning(
          fmt::format("'{}' was moved or deleted, and its rotation was not found", f.active_path),
          {fmt::format("if it had grown beyond byte {}, that part is not loaded", f.stored.bytes),
           "if it is rotated into another folder, name the files there too"});
    }
  }
  return {};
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
      return reporter.report(possible_rotation_warning(verdict));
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

}  // namespace spool
