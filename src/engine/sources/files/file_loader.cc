/// The passes of FileLoader over its files. file_reading.cc has the reading of one file.

#include "engine/sources/files/file_loader.h"

#include <algorithm>
#include <sys/resource.h>

#include <fmt/format.h>

#include "backend/resume/saved_definition.h"
#include "backend/signals.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/job_pulse.h"
#include "engine/sources/files/file_names.h"
#include "engine/sources/files/rotation_rules.h"
#include "format/local_zone.h"

namespace spool {
namespace {

using Save = Producer::Save;

/// After a full scan, a checkpoint writes the notes of all files. So checkpoints are a millisecond
/// further apart for each group of this many files.
constexpr std::int64_t kFilesPerCheckpointMs = 25;
/// With -f, passes start at least this far apart, unless --linger is shorter.
constexpr std::int64_t kPassRestMs = 10;
/// The kernel does not tell when a writer closes a file, so that is polled. The interval grows with
/// the number of files.
constexpr std::int64_t kWriterPollMs = 200;
constexpr std::int64_t kWriterPollMsPerFile = 4;
/// Where its writers cannot be seen, a file that has changed within this time causes advice.
constexpr std::int64_t kRecentChangeMs = 60'000;
/// At most this many files stay open, and at most this fraction of the limit on descriptors.
constexpr rlim_t kOpenFilesMax = 4096;
constexpr rlim_t kOpenFilesShare = 8;
/// A log that changed before its first fingerprint needs another scan, which may find yet another
/// such log. The limit keeps a steady stream of new files from blocking the load.
constexpr int kLateScansMax = 4;
constexpr std::size_t kReportKeysMax = 100'000;
/// Each sync may flush the disk's cache, so a pass over this many files syncs their file systems.
constexpr std::int64_t kSyncTogetherFiles = 256;

bool has_text(const TrackedFile& f, std::int64_t now_ms) {
  using Progress = TrackedFile::Progress;
  const bool unread = f.progress == Progress::kUnread || f.progress == Progress::kHeldBack;
  return (unread || (f.all_stored() && f.gone())) && f.due_ms <= now_ms;
}

}  // namespace

FileLoader::FileLoader(const Parts& parts, FileCheckpoint::Saved saved)
    : options_(parts.options),
      whole_(options_.framing.mode == FramingOptions::Mode::kWhole),
      decompresses_(parts.decoding.decompress),
      framer_(parts.framer),
      parser_(parts.sink),
      pipe_runs_(parts.sink),
      atomic_sink_(parts.sink),
      advisor_(parts.sink),
      control_(parts.sink),
      producer_(parts.producer),
      restart_state_(parts.restart_state),
      reporter_(parts.reporter),
      tracker_(
          {{options_.files, options_.excluded, options_.resume.value_or(""), options_.follow,
            reporter_, std::move(saved.used_folders)},
           {parts.decoding.decompress, parts.decoding.text, parts.decoding.keeps_archives,
            &text_index_},
           whole_,
           options_.settle_ms,
           &parts.counters,
           {reporter_, producer_.resume_file()},
           options_.atomic_files || (options_.piped && options_.settle_ms.has_value()),
           options_.atomic_files,
           options_.after.has_value(),
           producer_.resume_file() != nullptr && producer_.resume_file()->options.resend_doubtful},
          std::move(saved.files), saved.times),
      watch_(tracker_.finder(), options_.follow),
      removed_(std::move(saved.removed)) {
  parser_.log_times() = std::move(saved.log_times);
  if (options_.after) disposal_.emplace(*options_.after, tracker_.finder());
}

Result<std::unique_ptr<FileLoader>> FileLoader::open(const Parts& parts) {
  const ResumeFile* const resume = parts.producer.resume_file();
  auto saved =
      resume != nullptr ? FileCheckpoint::parse(resume->input().notes) : FileCheckpoint::Saved();
  if (!saved && resume->input().notes.front().starts_with(kCursorNote))
    return fail(Errc::kConflict,
                fmt::format("'{}' belongs to a job with --cursor-from", *parts.options.resume));
  if (!saved && resume->input().notes.front().starts_with("capture "))
    return fail(Errc::kConflict,
                fmt::format("'{}' belongs to a job with --from-table", *parts.options.resume));
  if (!saved)
    return fail(Errc::kConflict, fmt::format("'{}' was written by a newer spool, or is damaged",
                                             *parts.options.resume));
  for (TrackedFile& file : saved->files)
    if (const auto open = parts.restart_state.handles.find(file.source);
        open != parts.restart_state.handles.end())
      if (const auto version = open->second->version(); version && version->id == file.version.id)
        file.open = open->second;
  parts.restart_state.handles.clear();
  if (saved->misses_files)
    parts.reporter.warning(
        "the target may lack records of files that were deleted or moved after loading",
        {"put them back to store them again"});
  std::unique_ptr<FileLoader> out(new FileLoader(parts, std::move(*saved)));
  if (parts.options.skip_existing && (resume == nullptr || resume->input().notes.empty()))
    out->phase_ = Phase::kListingExisting;
  if (resume != nullptr) {
    TRY_ASSIGN(out->unloaded_, UnloadedFiles::read(resume->options, out->tracker_.files()));
  }
  const auto checked = out->tracker_.check_arguments();
  if (!checked && out->unloaded_) TRY(out->unloaded_->review_missing(out->tracker_));
  TRY(checked);
  return out;
}

void FileLoader::remember_handles() {
  for (const TrackedFile& f : tracker_.files())
    if (f.open) restart_state_.handles[f.source] = f.open;
}

void FileLoader::touch(const TrackedFile& file) {
  if (notes_) notes_->touch(file);
}

bool FileLoader::is_lossy() const {
  return !options_.lossy_option.empty() || control_.may_evict_records();
}

/// Files are also marked without --after, because a later run may have that option.
bool FileLoader::mark_if_partial(TrackedFile& f) {
  if (numbers_ == nullptr) return false;
  const bool lossy = is_lossy();
  // Without stored text or records, this run decides about all of the file.
  const bool stays_partial = f.is_partial && (f.stored.bytes > 0 || numbers_->is_ahead(f.source));
  return !std::exchange(f.is_partial, lossy || stays_partial) && lossy;
}

void FileLoader::mark_begun_files_partial() {
  for (TrackedFile& f : tracker_.files())
    f.is_partial = f.is_partial || f.begun();
  notes_->touch_all();
}

Result<void> FileLoader::checkpoint(Save save) {
  CHECK(!in_atomic_load());
  if (!notes_ || is_skipping()) return {};
  ResumeFile& file = *producer_.resume_file();
  // Which files have lost records is not known.
  if (std::exchange(file.skipped_doubtful, false)) mark_begun_files_partial();
  if (disposal_) notes_->set_used_folders(tracker_.finder().used_folders());
  notes_->set_log_times(parser_.log_times());
  const std::int64_t began = steady_ms();
  const bool changed = notes_->update(tracker_.files());
  const bool had_work = std::exchange(dirty_, false);
  if (save != Save::kBeside || changed) {
    file.input().ended = save == Save::kLast;
    const std::int64_t before = file.state().done.target.count;
    TRY(producer_.checkpoint(file.input(),
                             options_.atomic_files && save == Save::kBeside ? Save::kNow : save));
    if (file.state().done.target.count > before) control_.on_working();
  }
  checkpointed_ms_ = steady_ms();
  committed_counts_ = tracker_.counters().totals();
  if (had_work) policy_.on_commit(checkpointed_ms_, checkpointed_ms_ - began);
  return {};
}

std::int64_t FileLoader::checkpoint_wait_ms(bool caught_up) {
  const std::int64_t now = steady_ms();
  const std::int64_t timed_ms =
      caught_up && options_.atomic_files ? 0 : policy_.wait_ms(now, caught_up);
  return std::max(timed_ms,
                  checkpointed_ms_ + std::ssize(tracker_.files()) / kFilesPerCheckpointMs - now);
}

Result<void> FileLoader::checkpoint_if_due(bool caught_up) {
  if (!notes_ || !dirty_ || in_atomic_load()) return {};
  policy_.on_work(steady_ms());
  if (checkpoint_wait_ms(caught_up) > 0 && !producer_.checkpoint_due(false)) return {};
  TRY(checkpoint(Save::kBeside));
  if (caught_up && !options_.piped && !options_.atomic_files && !producer_.shows_records_at_once())
    rest_until_ms_ = checkpointed_ms_ + options_.rest_ms;
  return {};
}

Result<std::shared_ptr<OpenFile>> FileLoader::open_file(TrackedFile& file) {
  if (file.open) return file.open;
  return OpenFile::open(file.path, file.version.id);
}

void FileLoader::keep_recent_open() {
  rlimit limit{};
  (void)::getrlimit(RLIMIT_NOFILE, &limit);
  std::vector<TrackedFile*> files;
  for (TrackedFile& f : tracker_.files())
    if (f.in_scope() && !f.rotated()) files.push_back(&f);
  const auto kept =
      files.begin() + static_cast<std::ptrdiff_t>(std::min<rlim_t>(
                          {files.size(), kOpenFilesMax, limit.rlim_cur / kOpenFilesShare}));
  std::ranges::nth_element(files, kept, std::greater(), [](const TrackedFile* f) {
    return std::pair(f->version.modified_ns, f->source);
  });
  for (auto f = kept; f != files.end(); ++f)
    (*f)->open.reset();
  for (auto f = files.begin(); f != kept; ++f)
    (*f)->open = open_file(**f).value_or(nullptr);  // The reading will report a failure.
}

/// A file that lost stored text in a power failure would count as overwritten, and be stored again.
/// Records, results and dead letters can reach the disk before any checkpoint, so the sync precedes
/// the reading. One is enough, because a reading ends at the size that the scan has seen.
void FileLoader::sync_source(TrackedFile& file) {
  if (!notes_ || file.synced || file.version.size == 0) return;
  const auto open = open_file(file);
  if (!open) return;  // The reading will report the failure.
  synced_devices_ ? (*open)->sync_file_system(*synced_devices_) : (*open)->sync();
  file.synced = true;
}

bool FileLoader::is_first_report(const TrackedFile& file, std::string_view kind) {
  if (restart_state_.reported.size() >= kReportKeysMax) restart_state_.reported.clear();
  return restart_state_.reported
      .insert(fmt::format("{} {} {}", file.version.id.inode, file.version.id.birth, kind))
      .second;
}

void FileLoader::report_once(const TrackedFile& file, std::string_view kind,
                             const Diagnostic& diagnostic) {
  if (is_first_report(file, kind)) reporter_.report(diagnostic);
}

Result<void> FileLoader::skip_file(const Error& why, const TrackedFile* file) {
  restart_state_.failure = why.code;
  if (!is_first_report(file != nullptr ? *file : TrackedFile(), why.message())) return {};
  return tracker_.counters().skip_file(
      {Level::kWarning, why.summary(), why.hints},
      {"to load the other files before this is fixed, run the command without --strict"});
}

SettleStatus FileLoader::settle_status(const TrackedFile& file, const OpenFile& open) {
  const SettleStatus finish =
      check_settle_status(open, file.version, file.last_change,
                          options_.settle_ms.value_or(ends_rows_by_age() ? kRecordIdleMs : 0));
  // A second is too short for time alone to decide.
  if (finish.writers_unseen && ends_rows_by_age()) return {SettleStatus::State::kOpen, 0, true};
  // Its sender may have deleted it, and only then closed it, since the scan.
  if (finish.finished() && options_.follow && !file.gone())
    if (const auto now = version_of(file.path); !now || now->id != file.version.id)
      return {SettleStatus::State::kRecent, kWriterPollMs, finish.writers_unseen};
  if (!finish.writers_unseen || (options_.atomic_files && !options_.settle_given)) return finish;
  constexpr const char* kWhoCanSee = "only its owner and root can see that, on a local file system";
  if (options_.settle_given && options_.settle_ms > 0) {
    if (is_first_report(TrackedFile(), "writers"))
      tracker_.advice().give(
          "writers",
          fmt::format(
              "cannot see whether '{}' is open for writing; time alone decides that it is finished",
              file.path),
          {kWhoCanSee});
  } else if (finish.finished() && file.last_change.until_idle(kRecentChangeMs) > 0 &&
             is_first_report(file, "recent")) {
    tracker_.advice().give("recent",
                           fmt::format("'{}' counts as finished, although it has changed in the "
                                       "last minute and may be open for writing",
                                       file.path),
                           {kWhoCanSee, "--settle with more than 0s waits for it"});
  }
  return finish;
}

bool FileLoader::wait_until_idle(const TrackedFile& file) {
  const std::int64_t ms = file.last_change.until_idle(kRecordIdleMs);
  // The margin covers the rounding of two clocks.
  return options_.follow || ms == 0 || control_.pause(steady_ms() + ms + 2, -1);
}

void FileLoader::check_again(TrackedFile& file, std::int64_t in_ms) {
  if (!options_.follow) return;
  const std::int64_t now = steady_ms();
  file.due_ms = now + std::min(in_ms, TrackedFile::kNever - now);
  // A file that keeps changing would leave a timer for each change.
  if (timers_.size() > 2 * tracker_.files().size() + kOpenFilesMax) {
    timers_.clear();
    for (const TrackedFile& f : tracker_.files())
      if (f.due_ms != 0 && f.due_ms != TrackedFile::kNever) timers_.emplace(f.due_ms, f.path);
  }
  timers_.emplace(file.due_ms, file.path);
}

void FileLoader::await_finish(TrackedFile& file, const SettleStatus& finish) {
  const std::int64_t poll_ms =
      std::max(kWriterPollMs, std::ssize(tracker_.files()) * kWriterPollMsPerFile);
  check_again(file, finish.state == SettleStatus::State::kRecent ? finish.wait_ms : poll_ms);
}

bool FileLoader::is_file_error(const Error& error) {
  return (error.code == Errc::kInvalid || error.code == Errc::kTooLarge ||
          error.code == Errc::kIo) &&
         !producer_.failed();
}

/// Fails with Errc::kDeleted if the file has changed since the scan.
Result<FileLoader::Next> FileLoader::read_growing(TrackedFile& f) {
  if (reads_finished()) {
    TRY_ASSIGN(const bool ready, is_ready_to_load(f));
    if (!ready) return Next::kContinue;
  }
  const auto next = read(f);
  const bool moved = !next && next.error().code == Errc::kDeleted;
  // Text that is not stored may still be corrected.
  const bool ahead = numbers_ != nullptr && numbers_->is_ahead(f.source);
  if (!ahead && f.stored.bytes < f.head.bytes && !moved) f.head = f.stored;
  // Catching up ends at the record on which the program has failed.
  const bool has_caught_up = !next && next.error().code == Errc::kCancelled && !ahead;
  if (has_caught_up && pending_signal() == 0) f.hold = TrackedFile::Hold::kBadRecord;
  if (has_caught_up && is_blocked(f)) return Next::kContinue;
  if (next || !is_file_error(next.error())) return next;
  if (next.error().code != Errc::kIo) f.hold = TrackedFile::Hold::kBadRecord;
  const bool skips_bad_records = options_.framing.on_bad == FramingOptions::OnBad::kSkip;
  const bool has_stored_no_row = !f.has_records && !ahead;
  // The remedy may be another header or separator, so the next attempt reads the header again.
  if (options_.framing.mode == FramingOptions::Mode::kCsv && has_stored_no_row &&
      !skips_bad_records) {
    f.rewind();
    f.rewound = false;
    f.head = {};
  }
  if (is_withdrawn(f)) {
    f.progress = Progress::kAbandoned;
    dirty_ = true;
    TRY(tracker_.report_lost_text(
        next.error().summary() +
        "; no argument matches that file any more, so the rest of it is not loaded"));
    return Next::kContinue;
  }
  const bool alone = options_.names_one_file();
  if (tracker_.counters().strict() || (!skips_bad_records && (!options_.follow || alone)))
    return next;
  f.progress = Progress::kRefused;
  TRY(skip_file(next.error(), &f));
  return Next::kContinue;
}

/// Schedules another check of a file that is still being written.
Result<bool> FileLoader::is_ready_to_load(TrackedFile& f) {
  // The owner withdraws a file by deleting it, or by renaming it so that no argument matches it.
  const bool was_renamed_away = f.path != f.active_path && !FileDisposal::applies_to(f);
  if (f.gone() || (was_renamed_away && !is_rotation_anywhere(f.path, f.active_path))) {
    if (!f.gone()) f.progress = Progress::kAbandoned;
    const bool has_text = f.version.size > 0 && !f.all_stored();
    if (has_text && f.gone())
      TRY(tracker_.report_deleted_text(
          f,
          fmt::format("'{}' was deleted before it was stored, and is not loaded", f.active_path)));
    if (has_text && !f.gone())
      reporter_.warning(
          fmt::format("'{}' was renamed to '{}' before it was stored, and is not loaded",
                      f.active_path, f.path));
    f.open.reset();
    dirty_ = true;
    return false;
  }
  if (const auto rolled_back = restart_state_.rolled_back.find(f.version.id);
      rolled_back != restart_state_.rolled_back.end()) {
    if (rolled_back->second.has_same_text(f.version)) {
      f.refuse_atomic_file();
      tracker_.remember_refused_lines(f);
      touch(f);
      // The next bad file would make the command read the earlier ones yet again.
      if (dirty_) TRY(checkpoint(Save::kNow));
      if (restart_state_.stop && restart_state_.stop->first == f.version.id)
        return fail(restart_state_.stop->second);
      return false;
    }
    restart_state_.rolled_back.erase(rolled_back);
  }
  TRY_ASSIGN(const auto open, open_file(f));
  const SettleStatus finish = settle_status(f, *open);
  if (finish.writers_unseen && !options_.settle_given && options_.atomic_files) {
    f.progress = Progress::kRefused;
    TRY(skip_file(
        {.code = Errc::kUsage,
         .context = fmt::format(
             "'{}' is not loaded, because spool cannot see whether it is still being written",
             f.path),
         .hints = {"--settle DUR says how long to wait for that"}},
        &f));
    return false;
  }
  // A writer that never closes a rotated file must not hold up its log.
  f.finishing = finish.state == SettleStatus::State::kRecent ||
                (!finish.finished() && f.last_change.until_idle(kRecentChangeMs) > 0);
  if (f.hold != TrackedFile::Hold::kBadRecord)
    f.hold = finish.finished() ? TrackedFile::Hold::kNone : TrackedFile::Hold::kUnsettled;
  if (finish.finished()) return true;
  const TextChecksum lead = f.lead;
  tracker_.remember_unfinished_start(f, *open);
  if (f.lead != lead) sync_source(f);  // Its rotation is recognized by that text.
  await_finish(f, finish);
  dirty_ = true;  // The checkpoint saves when the file was first seen.
  if (!options_.follow)
    report_once(
        f, "held",
        {Level::kRoutine,
         fmt::format("'{}' is not loaded yet, because it is still being written or has not settled",
                     f.path)});
  return false;
}

Result<std::vector<TrackedFile*>> FileLoader::scan_all() {
  const std::int64_t began = steady_ms();
  // The late notes name files by their sources, which the scan may reuse.
  if (notes_) notes_->apply_late_notes(tracker_.files());
  if (notes_) notes_->touch_all();
  TRY_ASSIGN(std::vector<TrackedFile*> files, tracker_.scan());
  watch_.on_scan(began);
  if (unloaded_) TRY(unloaded_->review(tracker_));
  for (const Error& error : tracker_.take_unreadable())
    TRY(skip_file(error));
  if (disposal_) TRY(disposal_->prepare(files));
  if (options_.follow) keep_recent_open();
  rotating_ = false;
  for (TrackedFile& f : tracker_.files()) {
    if (std::exchange(f.rewound, false) && ((f.gone() && !f.open) || !f.in_scope()))
      TRY(tracker_.report_skipped_text(
          fmt::format("the target may lack records of '{}', which is {} and so is not stored again",
                      f.path, f.gone() ? "gone" : "not among the arguments")));
    const bool idle = f.all_stored() || f.progress == Progress::kAbandoned;
    if (f.place == TrackedFile::Place::kRotated && f.open && idle && tracker_.is_closed(f, *f.open))
      f.open.reset();
    rotating_ = rotating_ || (f.rotated() && f.open);
    if (phase_ == Phase::kListingExisting) to_skip_.insert(f.source);
    if (numbers_ == nullptr) continue;
    numbers_->add(f.source);
    if (f.gone() && !f.open) numbers_->abandon(f.source);
  }
  for (const std::int32_t source : tracker_.take_added()) {
    if (numbers_ == nullptr) continue;
    const bool has_program = producer_.resume_file()->options.has_program;
    // A plain load compares the new file with the records that the target has under its reused ID.
    // Those records come from a run that a restored resume file does not know, because such a load
    // saves the start of each file before it sends any record.
    if (options_.atomic_files || has_program) numbers_->abandon(source);
    // A program's progress refers to the sources of the last checkpoint.
    if (options_.atomic_files && has_program) unsaved_start_ = true;
  }
  if (phase_ == Phase::kListingExisting) phase_ = Phase::kSkippingExisting;
  TRY(refuse_resaved_files());
  return files;
}

Result<std::vector<TrackedFile*>> FileLoader::scan(const WrittenPaths& written) {
  if (written && !rotating_)
    if (auto grown = tracker_.scan_written(*written)) return std::move(*grown);
  if (options_.follow && steady_ms() < watch_.earliest_scan_ms() &&
      !control_.pause(watch_.earliest_scan_ms(), -1))
    return std::vector<TrackedFile*>();
  return scan_all();
}

/// Returns whether the file is a rotation whose last record is held back, and is checked again
/// soon.
bool FileLoader::is_ending_rotation(const TrackedFile& f) const {
  if (f.progress != Progress::kHeldBack || is_skipping()) return false;
  const bool joins = framer_.joins_lines() || options_.pipes_records;
  if (!f.rotated() && (!joins || tracker_.log_of(f) == f.path)) return false;
  return options_.follow ? f.due_ms <= steady_ms() + kRecordIdleMs
                         : last_pass_ == LastPass::kNeeded;
}

/// Returns whether the successor of such a rotation must still wait. The wait has a limit, since
/// the rotation may keep growing.
bool FileLoader::waits_for_rotation(TrackedFile& f, std::int64_t now_ms) {
  if (f.wait_ends_ms == 0) {
    f.wait_ends_ms = steady_ms() + kRecordIdleMs + kPassRestMs;
    if (options_.follow) timers_.emplace(f.wait_ends_ms, f.path);
  }
  return now_ms < f.wait_ends_ms;
}

/// Fingerprints the files that are about to be read. An atomic file waits for its turn instead.
Result<void> FileLoader::fingerprint_all(const std::vector<TrackedFile*>& files,
                                         std::int64_t now_ms) {
  bytes_total_ = bytes_done_;
  const auto needs_sync = [&](const TrackedFile* f) { return has_text(*f, now_ms) && !f->synced; };
  synced_devices_.reset();
  if (std::ranges::count_if(files, needs_sync) >= kSyncTogetherFiles) synced_devices_.emplace();
  for (TrackedFile* f : files) {
    if (f->progress == Progress::kWaiting && f->due_ms <= now_ms)
      if (const auto open = open_file(*f)) await_finish(*f, settle_status(*f, **open));
    if (!has_text(*f, now_ms)) continue;
    touch(*f);
    bytes_total_ += f->version.size;
    if (options_.atomic_files) continue;
    TRY_ASSIGN(const bool changed, fingerprint(*f));
    const bool marked = mark_if_partial(*f);
    unsaved_start_ = plan_cut(*f) || changed || marked || unsaved_start_;
  }
  return {};
}

bool FileLoader::follows_unfinished_rotation(const TrackedFile& f,
                                             const TrackedFile& previous) const {
  const bool is_awaited =
      previous.finishing && previous.progress == Progress::kUnread && !previous.gone();
  return is_awaited && tracker_.log_of(previous) == tracker_.log_of(f) &&
         !is_older_generation(f, previous);
}

/// Gives each file that has text a turn, in the order of its log.
Result<FileLoader::Next> FileLoader::read_files(const std::vector<TrackedFile*>& files,
                                                std::int64_t now_ms) {
  std::set<std::string_view> behind;  // These logs have a backlog.
  std::set<std::string_view> ending;  // These logs wait for the last record of a rotation.
  const TrackedFile* previous = nullptr;
  for (TrackedFile* f : files) {
    if (previous != nullptr && is_ending_rotation(*previous)) {
      ending.insert(tracker_.log_of(*previous));
      rotating_ = true;
    }
    if (previous != nullptr && follows_unfinished_rotation(*f, *previous)) {
      rotating_ = true;  // A scan of only one of the two would lose their order.
      continue;
    }
    previous = f;
    if (!has_text(*f, now_ms) || (is_skipping() && !to_skip_.contains(f->source)) ||
        behind.contains(tracker_.log_of(*f)))
      continue;
    if (ending.contains(tracker_.log_of(*f)) && waits_for_rotation(*f, now_ms)) continue;
    if (options_.atomic_files && is_skipping()) TRY(fingerprint(*f));
    const auto next =
        options_.atomic_files && !is_skipping() ? load_atomically(*f) : read_growing(*f);
    touch(*f);
    if (next == Next::kBacklog) {
      behind.insert(tracker_.log_of(*f));
    } else {
      f->wait_ends_ms = 0;
      if (next != Next::kContinue) return next;
    }
    to_skip_.erase(f->source);
  }
  return behind.empty() ? Next::kContinue : Next::kBacklog;
}

/// Fails with Errc::kDeleted if a file has changed since the scan.
Result<FileLoader::Next> FileLoader::run_pass(const WrittenPaths& written) {
  TRY_ASSIGN(std::vector<TrackedFile*> files, scan(written));
  TRY(remove_blocked_logs(files));
  TRY(refuse_indented_files(files));
  if (last_pass_ == LastPass::kNeeded) last_pass_ = LastPass::kNotNeeded;
  const std::int64_t now_ms = steady_ms();
  TRY(fingerprint_all(files, now_ms));
  if (std::exchange(fingerprinted_late_, false) && !is_skipping() && ++late_scans_ <= kLateScansMax)
    return Next::kRescan;
  late_scans_ = 0;
  // A file leaves `unloaded_` only once a checkpoint has it.
  if (!is_skipping() &&
      (std::exchange(unsaved_start_, false) || (unloaded_ && unloaded_->changed()))) {
    TRY(checkpoint(Save::kNow));
    if (unloaded_) TRY(unloaded_->save());
  }
  TRY_ASSIGN(const Next next, read_files(files, now_ms));
  if (next != Next::kContinue && next != Next::kBacklog) return next;
  if (restart_state_.stop) return fail(restart_state_.stop->second);
  if (std::exchange(phase_, Phase::kLoading) != Phase::kLoading) return Next::kRescan;
  if (next == Next::kContinue && disposal_) TRY(dispose(files));
  return next;
}

/// Returns whether the file's writer has finished, and otherwise schedules another check.
Result<bool> FileLoader::is_finished(TrackedFile& f) {
  TRY_ASSIGN(const auto open, open_file(f));
  const SettleStatus finish = settle_status(f, *open);
  if (finish.finished()) return true;
  await_finish(f, finish);
  if (!options_.follow)
    report_once(f, "held",
                {Level::kRoutine,
                 fmt::format("--after: '{}' stays until a run finds it finished", f.path)});
  return false;
}

/// Returns whether --after may delete or move a file that is all stored. If the file stays, it
/// reports why, or schedules another check.
Result<bool> FileLoader::may_dispose(TrackedFile& f) {
  const auto stays = [&](const Diagnostic& why) -> Result<bool> {
    if (const auto kept = FileDisposal::keep(f); !kept && kept.error().code != Errc::kDeleted)
      TRY(skip_file(kept.error(), &f));
    if (!why.text.empty()) report_once(f, why.text, why);
    return false;
  };
  const auto because = [&](std::string_view why, const std::string& hint) {
    return Diagnostic{
        Level::kWarning, fmt::format("--after: '{}' stays, because {}", f.path, why), {hint}};
  };
  if (!FileDisposal::applies_to(f)) return stays({});
  if (f.is_partial && options_.after == "")
    return stays(
        because("the topic may lack some of its text",
                "to move it instead, " + advisor_.rerun_hint(f, {{"after", "move=kept"}})));
  if (tracker_.has_named_copy(f))
    return stays(because("its compressed or rotated copy would then be loaded as a new file",
                         "remove the copy"));
  TRY_ASSIGN(const bool finished, is_finished(f));
  if (!finished) return false;
  TRY_ASSIGN(const auto open, open_file(f));
  const std::string_view why = FileDisposal::protection(f, *open);
  return why.empty() ? true : stays(because(why, "leave it out with --exclude"));
}

Result<void> FileLoader::dispose(const std::vector<TrackedFile*>& files) {
  std::vector<TrackedFile*> leaving;
  const std::int64_t now = steady_ms();
  for (TrackedFile* f : files) {
    if (!f->all_stored() || f->gone() || f->due_ms > now) continue;
    TRY_ASSIGN(const bool leaves, may_dispose(*f));
    if (leaves) leaving.push_back(f);
  }
  if (leaving.empty()) return {};
  const bool deletes = options_.after == "";
  if (const auto allowed = deletes ? control_.check_deletion() : Result<void>(); !allowed) {
    // The limit may have been set before these files were read.
    if (control_.may_evict_records()) mark_begun_files_partial();
    return allowed;
  }
  for (TrackedFile* f : leaving)
    f->progress = Progress::kLeaving;
  notes_->touch_all();
  TRY(checkpoint(Save::kNow));
  for (TrackedFile* f : leaving) {
    auto done = match_stored_encoding(*f);
    if (done) done = disposal_->dispose_of(*f, tracker_.decoding(*f));
    if (!done && done.error().code == Errc::kCancelled) return done;
    if (!done && done.error().code != Errc::kDeleted) {
      TRY(skip_file(done.error(), f));
      f->due_ms = TrackedFile::kNever;
    }
  }
  TRY(disposal_->sync());
  const auto is_disposed = [](const TrackedFile& f) {
    return f.gone() && !f.open && f.progress == Progress::kLeaving;
  };
  for (const TrackedFile& f : tracker_.files())
    if (is_disposed(f) && f.has_records) removed_.add(f.as_removed());
  notes_->set_removed(removed_);
  tracker_.forget(is_disposed);
  notes_->touch_all();
  dirty_ = true;
  return {};
}

/// Waits until a file may have changed or something is due. Returns false if the load must stop.
bool FileLoader::wait(WrittenPaths& written) {
  const std::int64_t now = steady_ms();
  std::int64_t until = watch_.latest_scan_ms();
  if (!timers_.empty()) until = std::min(until, timers_.begin()->first);
  if (dirty_ && notes_) until = std::min(until, now + checkpoint_wait_ms(true));
  if (job_pulse::is_watched()) job_pulse::set_refused_file(find_refused_file());
  if (!dirty_) control_.on_working();
  if (!dirty_ || !notes_) control_.on_caught_up();
  const std::int64_t next_pass_ms = pass_began_ms_ + std::min(kPassRestMs, policy_.interval_ms());
  if (!control_.pause(std::max({now + 1, next_pass_ms, rest_until_ms_}), -1) ||
      !control_.pause(std::max<std::int64_t>(until, 1), watch_.fd()))
    return false;
  written = watch_.take_written();
  const auto later = timers_.upper_bound(steady_ms());
  for (auto due = timers_.begin(); due != later && written; ++due)
    written->insert(std::move(due->second));
  timers_.erase(timers_.begin(), later);
  return true;
}

Result<void> FileLoader::load() {
  for (WrittenPaths written;;) {
    pass_began_ms_ = steady_ms();
    const auto next = run_pass(std::exchange(written, std::nullopt));
    if (!next && (next.error().code != Errc::kDeleted || producer_.failed() || in_atomic_load()))
      return fail(next.error());
    if (next == Next::kStop) return {};
    TRY(checkpoint_if_due(next == Next::kContinue && options_.follow));
    if (next != Next::kContinue) {
      if (!control_.pause(steady_ms() + 1, -1)) return {};
    } else if (options_.follow) {
      if (!wait(written)) return {};
    } else if (std::exchange(last_pass_, LastPass::kBegun) != LastPass::kNeeded ||
               !control_.pause(steady_ms() + kRecordIdleMs, -1)) {
      if (!restart_state_.failure) return {};
      return fail(*restart_state_.failure, options_.after
                                               ? "not every file could be loaded and disposed of"
                                               : "not every file could be loaded");
    }
  }
}

Result<void> FileLoader::check_signature(const OptionSignature& signature) {
  const auto names_guessed_encoding = [&](const TrackedFile& f) {
    const FoundFile found{.path = f.path, .version = f.version, .active_path = f.active_path};
    return notes_->only_adds_utf16() &&
           f.head.begins(tracker_.inspector().start(found, f.head.bytes).value_or(""));
  };
  for (const TrackedFile& f : tracker_.files()) {
    numbers_->add(f.source);
    if (f.stored.bytes > 0 && !notes_->has_same_framing())
      return fail(
          Errc::kConflict,
          fmt::format(
              "'{}' belongs to a job with other framing options: {}", *options_.resume,
              notes_->changes(signature.framing, "check -D, -0, -w, -J, -F, --input and --pipe")),
          {"use the same options, or another --resume file to load everything again"});
    if (numbers_->is_ahead(f.source) && !notes_->has_same_records() && !names_guessed_encoding(f))
      return fail(
          Errc::kConflict,
          fmt::format("the job with '{}' was interrupted, and had other options: {}", f.path,
                      notes_->changes(signature.records,
                                      "check parsing, filters, keys, partitions and dead letters")),
          {"finish it with the same options"});
  }
  const auto begun = [](const TrackedFile& f) { return f.stored.bytes > 0; };
  if (std::ranges::none_of(tracker_.files(), begun)) return {};
  const ResumeFile& file = *producer_.resume_file();
  const bool has_same_program =
      saved_definition(file.state().facts).match(file.options.job).program;
  notes_->infer_partial(tracker_.files(), is_lossy() || !has_same_program);
  if (!notes_->has_same_contents())
    reporter_.event(
        fmt::format("the last run with '{}' had other options: {}", *options_.resume,
                    notes_->changes(signature.contents,
                                    "check columns, keys, schemas, timestamps and headers")),
        {"the new ones apply only to new records"});
  return {};
}

Result<void> FileLoader::run(const OptionSignature& signature, RecordNumbers* numbers) {
  numbers_ = numbers;
  if (numbers_ == nullptr) return load();
  notes_.emplace(producer_.resume_file()->input().notes, signature, tracker_.times());
  TRY(check_signature(signature));
  notes_->set_removed(removed_);
  if (options_.reads_times) keep_job_zone(parser_.log_times().zone, *options_.resume, reporter_);
  tracker_.inspector().earlier_encodings = notes_->earlier_encodings();
  // The first checkpoint saves that the run is unfinished, before its first record.
  unsaved_start_ = true;
  auto loaded = load();
  // This waits for the results, so that the last checkpoint has their times.
  if (options_.times_results && !producer_.failed() && !in_atomic_load())
    (void)checkpoint(Save::kNow);
  notes_->touch_all();
  if (!producer_.failed() && !in_atomic_load())
    (void)checkpoint(Save::kLast);  // The producer's finish() returns any error.
  return producer_.failed() ? Result<void>() : loaded;
}

}  // namespace spool
