/// The passes of FileLoader over its files. file_reading.cc has the reading of one file.

#include "engine/files/file_loader.h"

#include <algorithm>
#include <sys/resource.h>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/job_pulse.h"
#include "engine/files/file_names.h"
#include "engine/files/rotation_rules.h"
#include "format/local_zone.h"

namespace spool {
namespace {

using Save = Producer::Save;

/// After a look at all files, a checkpoint writes all their notes. With many they are further
/// apart.
constexpr std::int64_t kFilesPerCheckpointMs = 25;
/// From the start of one reading to the next, unless --linger is shorter.
constexpr std::int64_t kLookRestMs = 10;
/// The kernel does not tell when a writer closes a file, so that is polled: at most so often, and
/// with many files so much later for each of them.
constexpr std::int64_t kWriterPollMs = 200;
constexpr std::int64_t kWriterPollMsPerFile = 4;
/// Where its writers cannot be seen, a file that has changed within this time causes advice.
constexpr std::int64_t kRecentChangeMs = 60'000;
/// At most so many files stay open, and at most this fraction of the limit on descriptors.
constexpr rlim_t kOpenFilesMax = 4096;
constexpr rlim_t kOpenFilesShare = 8;
/// A log that changed before its first fingerprint needs another look, which may find yet another
/// such log. The limit keeps a steady stream of new files from blocking the load.
constexpr int kLateLooksMax = 4;
constexpr std::size_t kToldMax = 100'000;
/// Each sync may flush the disk's cache, so a pass over this many files syncs their file systems.
constexpr std::int64_t kSyncTogetherFiles = 256;

/// Whether an older release could skip or cut text with these options, and not note it.
bool had_sound_proof(const FileOptions& options, const ResumeFile& file) {
  return options.framing.mode < FramingOptions::Mode::kJson && !file.options.has_program;
}

bool has_text(const TrackedFile& f, std::int64_t now_ms) {
  using Progress = TrackedFile::Progress;
  const bool unread = f.progress == Progress::kUnread || f.progress == Progress::kHeldBack;
  return (unread || (f.done() && f.gone())) && f.due_ms <= now_ms;
}

}  // namespace

FileLoader::FileLoader(const Parts& parts, FileCheckpoint::Saved saved)
    : options_(parts.options),
      whole_(options_.framing.mode == FramingOptions::Mode::kWhole),
      unpacks_(parts.decoding.unpack),
      framer_(parts.framer),
      taker_(parts.taker),
      producer_(parts.producer),
      memory_(parts.memory),
      reporter_(parts.reporter),
      tracker_({{options_.files, options_.excluded, options_.resume.value_or(""), options_.follow,
                 reporter_, std::move(saved.used_folders)},
                {parts.decoding.unpack, parts.decoding.text, parts.decoding.keeps_archives,
                 &text_index_},
                whole_,
                options_.settle_ms,
                &parts.account,
                {reporter_, producer_.resume_file()},
                options_.deliveries || (options_.piped && options_.settle_ms.has_value()),
                options_.deliveries,
                options_.after.has_value()},
               std::move(saved.files), saved.times),
      watch_(tracker_.finder(), options_.follow),
      removed_(std::move(saved.removed)),
      judge_(options_, parts.account.strict(), std::move(saved.deliveries), tracker_.files(),
             memory_.judge, std::bind_front(&TextSink::rerun_hint, &taker_)) {
  for (TrackedFile& f : tracker_.files())
    f.has_records = f.stored.bytes > 0 && f.doubt != KeepReason::kHeaderOnly;
  taker_.log_times() = std::move(saved.log_times);
  if (options_.after) disposal_.emplace(*options_.after, tracker_.finder());
}

Result<std::unique_ptr<FileLoader>> FileLoader::open(const Parts& parts) {
  const ResumeFile* const resume = parts.producer.resume_file();
  auto saved = resume != nullptr ? FileCheckpoint::parse(resume->input().notes,
                                                         had_sound_proof(parts.options, *resume))
                                 : FileCheckpoint::Saved();
  if (!saved && resume->input().notes.front().starts_with(kCursorNote))
    return fail(Errc::kConflict,
                fmt::format("'{}' belongs to a job with --cursor-from", *parts.options.resume));
  if (!saved)
    return fail(Errc::kConflict, fmt::format("'{}' was written by a newer spool, or is damaged",
                                             *parts.options.resume));
  for (TrackedFile& file : saved->files)
    if (const auto open = parts.memory.handles.find(file.source);
        open != parts.memory.handles.end())
      if (const auto version = open->second->version(); version && version->id == file.version.id)
        file.open = open->second;
  parts.memory.handles.clear();
  if (saved->misses_files)
    parts.reporter.warning(
        "the target may lack records of files that were deleted or moved after loading",
        {"put them back to store them again"});
  std::unique_ptr<FileLoader> out(new FileLoader(parts, std::move(*saved)));
  if (parts.options.skip_existing && (resume == nullptr || resume->input().notes.empty()))
    out->skipped_.emplace();
  if (resume != nullptr) {
    TRY_ASSIGN(out->seen_, UnloadedFiles::read(resume->options, out->tracker_.files()));
  }
  const auto checked = out->tracker_.check();
  if (!checked && out->seen_) TRY(out->seen_->review_missing(out->tracker_));
  TRY(checked);
  return out;
}

void FileLoader::remember_handles() {
  for (const TrackedFile& f : tracker_.files())
    if (f.open) memory_.handles[f.source] = f.open;
}

void FileLoader::touch(const TrackedFile& file) {
  if (notes_) notes_->touch(file);
}

/// Before a file is read. Also without --after, which a later run may have.
void FileLoader::begin_evidence(TrackedFile& f) {
  if (!notes_ || f.evidence) return;
  using Earlier = FieldEvidence::Earlier;
  const TextSink::Expressions expressions = taker_.expressions();
  // What corrected expressions make of the rest does not bring back the records before it.
  if (expressions.lacks_variable || (expressions.are_new && f.lacks_data))
    f.cast_doubt(KeepReason::kMistypedFilter);
  if (expressions.needed == 0) return;
  const bool has_no_record = f.stored.bytes == 0 || f.doubt == KeepReason::kHeaderOnly;
  f.evidence =
      std::make_shared<FieldEvidence>(FieldEvidence{.earlier = f.lacks_data ? Earlier::kLackedData
                                                               : has_no_record ? Earlier::kNoText
                                                                               : Earlier::kClear,
                                                    .needed = expressions.needed});
}

/// The outcome is saved with the file's position, so no later run takes the file away either.
void FileLoader::weigh_results(TrackedFile& f, bool waits) {
  if (!f.evidence) return;
  const bool is_complete = f.evidence->is_settled() || taker_.has_all_evidence(waits);
  const bool lacks_data = f.evidence->lacks_data(is_complete);
  if (std::exchange(f.lacks_data, lacks_data) != lacks_data) touch(f);
}

Result<void> FileLoader::checkpoint(Save save) {
  CHECK(!in_delivery());
  if (!notes_ || skipped_) return {};
  ResumeFile& file = *producer_.resume_file();
  // A delivery is weighed before its commit.
  if (!options_.deliveries)
    for (TrackedFile& f : tracker_.files())
      weigh_results(f, save != Save::kBeside);
  // Which files have lost records is not known.
  if (std::exchange(file.skipped_doubtful, false)) {
    for (TrackedFile& f : tracker_.files())
      if (f.begun()) f.cast_doubt(KeepReason::kSkippedDoubtful);
    notes_->touch_all();
  }
  if (disposal_) notes_->set_used_folders(tracker_.finder().used_folders());
  notes_->set_deliveries(judge_.notes());
  notes_->set_log_times(taker_.log_times());
  const std::int64_t began = steady_ms();
  const bool changed = notes_->update(tracker_.files());
  const bool had_work = std::exchange(dirty_, false);
  if (save != Save::kBeside || changed) {
    file.input().ended = save == Save::kLast;
    const std::int64_t before = file.state().done.target.count;
    TRY(producer_.checkpoint(file.input(),
                             options_.deliveries && save == Save::kBeside ? Save::kNow : save));
    if (file.state().done.target.count > before) taker_.note_working();
  }
  checkpointed_ms_ = steady_ms();
  committed_counts_ = tracker_.account().totals();
  if (had_work) policy_.note_commit(checkpointed_ms_, checkpointed_ms_ - began);
  return {};
}

std::int64_t FileLoader::checkpoint_wait_ms(bool caught_up) {
  const std::int64_t now = steady_ms();
  const std::int64_t timed_ms =
      caught_up && options_.deliveries ? 0 : policy_.wait_ms(now, caught_up);
  return std::max(timed_ms,
                  checkpointed_ms_ + std::ssize(tracker_.files()) / kFilesPerCheckpointMs - now);
}

Result<void> FileLoader::checkpoint_if_due(bool caught_up) {
  if (!notes_ || !dirty_ || in_delivery()) return {};
  policy_.note_work(steady_ms());
  if (checkpoint_wait_ms(caught_up) > 0 && !producer_.checkpoint_due(false)) return {};
  TRY(checkpoint(Save::kBeside));
  if (caught_up && !options_.piped && !options_.deliveries && !producer_.shows_records_at_once())
    rested_ms_ = checkpointed_ms_ + options_.rest_ms;
  return {};
}

Result<std::shared_ptr<OpenFile>> FileLoader::open_file(TrackedFile& file) {
  if (file.open) return file.open;
  return OpenFile::open(file.path, file.version.id);
}

/// A follower can finish an open file wherever it is moved, and after it is deleted.
void FileLoader::keep_recent_open() {
  rlimit limit{};
  (void)::getrlimit(RLIMIT_NOFILE, &limit);
  std::vector<TrackedFile*> files;
  for (TrackedFile& f : tracker_.files())
    if (f.wanted() && !f.rotated()) files.push_back(&f);
  const auto kept =
      files.begin() + static_cast<std::ptrdiff_t>(std::min<rlim_t>(
                          {files.size(), kOpenFilesMax, limit.rlim_cur / kOpenFilesShare}));
  std::ranges::nth_element(files, kept, std::greater(), [](const TrackedFile* f) {
    return std::pair(f->version.modified_ns, f->source);
  });
  for (auto f = kept; f != files.end(); ++f)
    (*f)->open.reset();
  for (auto f = files.begin(); f != kept; ++f)
    (*f)->open = open_file(**f).value_or(nullptr);  // reading it reports a failure
}

/// A file that lost stored text in a power failure would count as overwritten, and be stored again.
/// Records, results and dead letters can reach the disk before any checkpoint, so the sync precedes
/// the reading. One is enough, because a reading ends at the size that the look has seen.
void FileLoader::sync_source(TrackedFile& file) {
  if (!notes_ || file.synced || file.version.size == 0) return;
  const auto open = open_file(file);
  if (!open) return;  // reading it reports the failure
  synced_devices_ ? (*open)->sync_file_system(*synced_devices_) : (*open)->sync();
  file.synced = true;
}

/// Whether the user has yet to be told about this topic of the file.
bool FileLoader::is_first(const TrackedFile& file, std::string_view topic) {
  if (memory_.told.size() >= kToldMax) memory_.told.clear();
  return memory_.told
      .insert(fmt::format("{} {} {}", file.version.id.inode, file.version.id.birth, topic))
      .second;
}

void FileLoader::report_once(const TrackedFile& file, std::string_view topic,
                             const Diagnostic& diagnostic) {
  if (is_first(file, topic)) reporter_.report(diagnostic);
}

/// Reports what is wrong with one file or folder. The others are loaded, and the command fails at
/// its end.
Result<void> FileLoader::set_aside(const Error& why, const TrackedFile* file) {
  memory_.failure = why.code;
  if (!is_first(file != nullptr ? *file : TrackedFile(), why.message())) return {};
  return tracker_.account().skip_file(
      {Level::kWarning, why.summary(), why.hints},
      {"to load the other files before this is fixed, run the command without --strict"});
}

/// The one rule for --settle, --complete, -w and deliveries.
SettleStatus FileLoader::judge(const TrackedFile& file, const OpenFile& open) {
  const SettleStatus finish =
      judge_finish(open, file.version, file.last_change, options_.settle_ms.value_or(0));
  // Its sender may have deleted it, and only then closed it, since the look.
  if (finish.finished() && options_.follow && !file.gone())
    if (const auto now = version_of(file.path); !now || now->id != file.version.id)
      return {SettleStatus::State::kRecent, kWriterPollMs, finish.writers_unseen};
  if (!finish.writers_unseen || (options_.deliveries && !options_.settle_given)) return finish;
  constexpr const char* kWhoCanSee = "only its owner and root can see that, on a local file system";
  if (options_.settle_given && options_.settle_ms > 0) {
    if (is_first(TrackedFile(), "writers"))
      tracker_.advice().give(
          "writers",
          fmt::format(
              "cannot see whether '{}' is open for writing; time alone decides that it is finished",
              file.path),
          {kWhoCanSee});
  } else if (finish.finished() && file.last_change.until_idle(kRecentChangeMs) > 0 &&
             is_first(file, "recent")) {
    tracker_.advice().give("recent",
                           fmt::format("'{}' counts as finished, although it has changed in the "
                                       "last minute and may be open for writing",
                                       file.path),
                           {kWhoCanSee, "--settle with more than 0s waits for it"});
  }
  return finish;
}

void FileLoader::look_again(TrackedFile& file, std::int64_t in_ms) {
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
  look_again(file, finish.state == SettleStatus::State::kRecent ? finish.wait_ms : poll_ms);
}

/// Whether an error of a file lets the others go on.
bool FileLoader::is_its_own(const Error& error) {
  return (error.code == Errc::kInvalid || error.code == Errc::kTooLarge ||
          error.code == Errc::kIo) &&
         !producer_.failed();
}

/// Stores what the file has gained. Errc::kDeleted if it changed since the look.
Result<FileLoader::Next> FileLoader::read_growing(TrackedFile& f) {
  if (reads_finished()) {
    TRY_ASSIGN(const bool ready, is_deliverable(f));
    if (!ready) return Next::kOn;
  }
  const bool had_no_record = f.stored.bytes == 0 || f.doubt == KeepReason::kHeaderOnly;
  has_record_ = false;
  const auto next = read(f);
  const bool moved = !next && next.error().code == Errc::kDeleted;
  // Text that is not stored may still be corrected.
  const bool ahead = numbers_ != nullptr && numbers_->is_ahead(f.source);
  if (!ahead && f.stored.bytes < f.head.bytes && !moved) f.head = f.stored;
  if (!next && next.error().code == Errc::kCancelled && is_held(f) && !ahead) return Next::kOn;
  if (next || !is_its_own(next.error())) return next;
  // The remedy may be another header or separator, so the next attempt reads the header again.
  if (options_.framing.mode == FramingOptions::Mode::kCsv && had_no_record && !has_record_ &&
      !ahead && options_.framing.on_bad != FramingOptions::OnBad::kSkip) {
    f.rewind();
    f.rewound = false;
    f.head = {};
  }
  if (is_withdrawn(f)) {
    f.progress = Progress::kAbandoned;
    dirty_ = true;
    TRY(tracker_.lose(next.error().summary() +
                      "; no argument matches that file any more, so the rest of it is not loaded"));
    return Next::kOn;
  }
  const bool alone = options_.names_one_file();
  if (tracker_.account().strict() ||
      (options_.framing.on_bad != FramingOptions::OnBad::kSkip && (!options_.follow || alone)))
    return next;
  f.progress = Progress::kRefused;
  TRY(set_aside(next.error(), &f));
  return Next::kOn;
}

/// Whether a delivery may be read now. If not, sees to it that it is looked at again.
Result<bool> FileLoader::is_deliverable(TrackedFile& f) {
  // What its owner has deleted, or renamed so that no argument matches it, is withdrawn.
  if (f.gone() || (f.scope != TrackedFile::Scope::kNamed && f.path != f.home &&
                   !FileDisposal::applies_to(f) && !is_rotation_anywhere(f.path, f.home))) {
    if (!f.gone()) f.progress = Progress::kAbandoned;
    const bool has_text = f.version.size > 0 && !f.done();
    if (has_text && f.gone())
      TRY(tracker_.lose(
          fmt::format("'{}' was deleted before it was stored, and is not loaded", f.home)));
    if (has_text && !f.gone())
      reporter_.warning(fmt::format(
          "'{}' was renamed to '{}' before it was stored, and is not loaded", f.home, f.path));
    f.open.reset();
    dirty_ = true;
    return false;
  }
  if (const auto rejected = memory_.rejected.find(f.version.id);
      rejected != memory_.rejected.end()) {
    if (rejected->second.has_same_text(f.version)) {
      f.refuse_delivery();
      tracker_.sketch_refused(f);
      touch(f);
      // The next bad file would make the command read the earlier ones yet again.
      if (dirty_) TRY(checkpoint(Save::kNow));
      if (memory_.stop && memory_.stop->first == f.version.id) return fail(memory_.stop->second);
      return false;
    }
    memory_.judge.doubted.erase(rejected->second);
    memory_.rejected.erase(rejected);
  }
  TRY_ASSIGN(const auto open, open_file(f));
  const SettleStatus finish = judge(f, *open);
  if (finish.writers_unseen && !options_.settle_given && options_.deliveries) {
    f.progress = Progress::kRefused;
    TRY(set_aside(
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
  if (finish.finished()) return true;
  const TextChecksum lead = f.lead;
  tracker_.sample_unfinished(f, *open);
  if (f.lead != lead) sync_source(f);  // its rotation is recognized by that text
  await_finish(f, finish);
  dirty_ = true;  // when it was first seen
  if (!options_.follow)
    report_once(
        f, "held",
        {Level::kRoutine,
         fmt::format("'{}' is not loaded yet, because it is still being written or has not settled",
                     f.path)});
  return false;
}

Result<std::vector<TrackedFile*>> FileLoader::look_at_all() {
  const std::int64_t began = steady_ms();
  if (notes_) notes_->take_doubts(tracker_.files());  // before their sources may be reused
  if (notes_) notes_->touch_all();
  TRY_ASSIGN(std::vector<TrackedFile*> files, tracker_.look());
  watch_.looked(began);
  if (seen_) TRY(seen_->review(tracker_));
  judge_.note_look(tracker_.files(), files);
  for (const Error& error : tracker_.take_unreadable())
    TRY(set_aside(error));
  if (disposal_) TRY(disposal_->prepare(files));
  if (options_.follow) keep_recent_open();
  rotating_ = false;
  for (TrackedFile& f : tracker_.files()) {
    if (std::exchange(f.rewound, false) && ((f.gone() && !f.open) || !f.wanted()))
      TRY(tracker_.lose(
          fmt::format("the target may lack records of '{}', which is {} and so is not stored again",
                      f.path, f.gone() ? "gone" : "not among the arguments")));
    const bool idle = f.done() || f.progress == Progress::kAbandoned;
    if (f.place == TrackedFile::Place::kRotated && f.open && idle && tracker_.is_closed(f, *f.open))
      f.open.reset();
    rotating_ = rotating_ || (f.rotated() && f.open);
    if (skipped_ && !looked_) skipped_->insert(f.source);
    if (numbers_ == nullptr) continue;
    numbers_->add(f.source);
    if (f.gone() && !f.open) numbers_->abandon(f.source);
  }
  for (const std::int32_t source : tracker_.take_added()) {
    if (numbers_ == nullptr) continue;
    numbers_->abandon(source);
    // A program's progress refers to the sources of the last checkpoint.
    if (options_.deliveries && producer_.resume_file()->options.has_program) unsaved_start_ = true;
  }
  looked_ = true;
  return files;
}

/// The files that may need work, in the order to read them.
Result<std::vector<TrackedFile*>> FileLoader::look(const Written& written) {
  if (written && !rotating_)
    if (auto grown = tracker_.look_at(*written)) return std::move(*grown);
  if (options_.follow && steady_ms() < watch_.rested_ms() && !taker_.pause(watch_.rested_ms(), -1))
    return std::vector<TrackedFile*>();
  return look_at_all();
}

/// Whether it is a rotation whose last record is held back, and is about to be looked at again.
bool FileLoader::is_ending_rotation(const TrackedFile& f) const {
  if (f.progress != Progress::kHeldBack || skipped_) return false;
  const bool joins = framer_.joins_lines() || options_.pipes_records;
  if (!f.rotated() && (!joins || tracker_.log_of(f) == f.path)) return false;
  return options_.follow ? f.due_ms <= steady_ms() + kRecordIdleMs
                         : last_pass_ == LastPass::kNeeded;
}

/// For the successor of such a rotation. The wait has a limit, since the rotation may keep growing.
bool FileLoader::waits_for_rotation(TrackedFile& f, std::int64_t now_ms) {
  if (f.wait_ends_ms == 0) {
    f.wait_ends_ms = steady_ms() + kRecordIdleMs + kLookRestMs;
    if (options_.follow) timers_.emplace(f.wait_ends_ms, f.path);
  }
  return now_ms < f.wait_ends_ms;
}

/// Of the files that are about to be read. A delivery gets its own when its turn comes.
Result<void> FileLoader::take_fingerprints(const std::vector<TrackedFile*>& files,
                                           std::int64_t now_ms) {
  bytes_total_ = bytes_done_;
  const auto needs_sync = [&](const TrackedFile* f) { return has_text(*f, now_ms) && !f->synced; };
  synced_devices_.reset();
  if (std::ranges::count_if(files, needs_sync) >= kSyncTogetherFiles) synced_devices_.emplace();
  for (TrackedFile* f : files) {
    if (f->progress == Progress::kWaiting && f->due_ms <= now_ms)
      if (const auto open = open_file(*f)) await_finish(*f, judge(*f, **open));
    if (!has_text(*f, now_ms)) continue;
    touch(*f);
    bytes_total_ += f->version.size;
    if (options_.deliveries) continue;
    TRY_ASSIGN(const bool changed, fingerprint(*f));
    unsaved_start_ = plan_cut(*f) || changed || unsaved_start_;
  }
  return {};
}

bool FileLoader::follows_unfinished_rotation(const TrackedFile& f,
                                             const TrackedFile& previous) const {
  return previous.finishing && previous.progress == Progress::kUnread && !previous.gone() &&
         tracker_.log_of(previous) == tracker_.log_of(f) && !is_older_generation(f, previous);
}

/// Gives each file that has text a turn, in the order of its log.
Result<FileLoader::Next> FileLoader::read_files(const std::vector<TrackedFile*>& files,
                                                std::int64_t now_ms) {
  std::set<std::string_view> behind;  // the logs with a backlog
  std::set<std::string_view> ending;  // the logs with a rotation whose last record is held back
  const TrackedFile* previous = nullptr;
  for (TrackedFile* f : files) {
    if (previous != nullptr && is_ending_rotation(*previous)) {
      ending.insert(tracker_.log_of(*previous));
      rotating_ = true;
    }
    if (previous != nullptr && follows_unfinished_rotation(*f, *previous)) {
      rotating_ = true;  // a look at only one of them would lose their order
      continue;
    }
    previous = f;
    if (!has_text(*f, now_ms) || (skipped_ && !skipped_->contains(f->source)) ||
        behind.contains(tracker_.log_of(*f)))
      continue;
    if (ending.contains(tracker_.log_of(*f)) && waits_for_rotation(*f, now_ms)) continue;
    if (options_.deliveries && skipped_) TRY(fingerprint(*f));
    const auto next = options_.deliveries && !skipped_ ? deliver(*f) : read_growing(*f);
    touch(*f);
    if (next == Next::kBacklog) {
      behind.insert(tracker_.log_of(*f));
    } else {
      f->wait_ends_ms = 0;
      if (next != Next::kOn) return next;
    }
    if (skipped_) skipped_->erase(f->source);
  }
  return behind.empty() ? Next::kOn : Next::kBacklog;
}

/// Errc::kDeleted if a file changed since the look.
Result<FileLoader::Next> FileLoader::read_all(const Written& written) {
  TRY_ASSIGN(std::vector<TrackedFile*> files, look(written));
  TRY(hold_back_failed(files));
  if (last_pass_ == LastPass::kNeeded) last_pass_ = LastPass::kNotNeeded;
  const std::int64_t now_ms = steady_ms();
  TRY(take_fingerprints(files, now_ms));
  if (std::exchange(sampled_late_, false) && !skipped_ && ++late_looks_ <= kLateLooksMax)
    return Next::kLookAgain;
  late_looks_ = 0;
  // A file leaves `seen_` only once a checkpoint has it.
  if (!skipped_ && (std::exchange(unsaved_start_, false) || (seen_ && seen_->changed()))) {
    TRY(checkpoint(Save::kNow));
    if (seen_) TRY(seen_->save());
  }
  TRY_ASSIGN(const Next next, read_files(files, now_ms));
  if (next != Next::kOn && next != Next::kBacklog) return next;
  if (memory_.stop) return fail(memory_.stop->second);
  if (std::exchange(skipped_, std::nullopt)) return Next::kLookAgain;
  if (next == Next::kOn && disposal_) TRY(dispose(files));
  return next;
}

/// If not, sees to it that it is looked at again.
Result<bool> FileLoader::is_finished(TrackedFile& f) {
  TRY_ASSIGN(const auto open, open_file(f));
  const SettleStatus finish = judge(f, *open);
  if (finish.finished()) return true;
  await_finish(f, finish);
  if (!options_.follow)
    report_once(f, "held",
                {Level::kRoutine,
                 fmt::format("--after: '{}' stays until a run finds it finished", f.path)});
  return false;
}

/// For a file that is all stored. If it stays, says why, or sees to it that it is looked at again.
Result<bool> FileLoader::may_leave(TrackedFile& f) {
  auto review = judge_.review(f, std::bind_front(&TextSink::retention_risk, &taker_));
  f.doubt = review.doubt;
  if (review.has_changed) touch(f);
  const auto stays = [&](const Diagnostic& why) -> Result<bool> {
    if (const auto kept = FileDisposal::keep(f); !kept && kept.error().code != Errc::kDeleted)
      TRY(set_aside(kept.error(), &f));
    if (!why.text.empty()) report_once(f, why.text, why);
    return false;
  };
  const auto because = [&](std::string_view why, const std::string& hint) {
    return Diagnostic{
        Level::kWarning, fmt::format("--after: '{}' stays, because {}", f.path, why), {hint}};
  };
  if (!FileDisposal::applies_to(f)) return stays({});
  weigh_results(f, false);
  if (f.lacks_data) {  // so far
    TRY_ASSIGN(const bool finished, is_finished(f));
    if (!finished) return false;
    weigh_results(f, true);
  }
  if (!judge_.missing_proof(f).empty())
    return stays(judge_.explain_stay(f, std::move(review.remedies)));
  if (tracker_.has_named_copy(f))
    return stays(because("its compressed or rotated copy would then be loaded as a new file",
                         "remove the copy"));
  TRY_ASSIGN(const bool finished, is_finished(f));
  if (!finished) return false;
  TRY_ASSIGN(const auto open, open_file(f));
  const std::string_view why = FileDisposal::protection(f, *open);
  return why.empty() ? true : stays(because(why, "leave it out with --exclude"));
}

/// --after
Result<void> FileLoader::dispose(const std::vector<TrackedFile*>& files) {
  for (const auto& [f, doubt] : judge_.review_backlog(files)) {
    f->doubt = doubt;
    touch(*f);
    dirty_ = true;
  }
  std::vector<TrackedFile*> leaving;
  const std::int64_t now = steady_ms();
  for (TrackedFile* f : files) {
    if (!f->done() || f->gone() || f->due_ms > now) continue;
    TRY_ASSIGN(const bool leaves, may_leave(*f));
    if (leaves) leaving.push_back(f);
  }
  if (leaving.empty()) return {};
  for (TrackedFile* f : leaving)
    f->progress = Progress::kLeaving;
  notes_->touch_all();
  TRY(checkpoint(Save::kNow));
  notes_->take_doubts(tracker_.files());  // a program has only now finished with them
  for (TrackedFile* f : leaving) {
    if (!judge_.missing_proof(*f).empty()) {
      TRY(may_leave(*f));
      continue;
    }
    const std::string path = f->path;
    auto done = check_encoding(*f);
    if (done) done = disposal_->dispose_of(*f, tracker_.decoding(*f));
    if (!done && done.error().code == Errc::kCancelled) return done;
    if (!done && done.error().code != Errc::kDeleted) {
      TRY(set_aside(done.error(), f));
      f->due_ms = TrackedFile::kNever;
    }
    if (const KeepReason doubt = f->hardest_doubt();
        done && f->gone() && doubt != KeepReason::kNone)
      reporter_.warning(fmt::format("--after: moved '{}' to '{}', although {}", path,
                                    options_.after.value_or(""), row_of(doubt).reason));
  }
  TRY(disposal_->sync());
  const auto has_left = [](const TrackedFile& f) {
    return f.gone() && !f.open && f.progress == Progress::kLeaving;
  };
  for (const TrackedFile& f : tracker_.files())
    if (has_left(f) && f.has_records) removed_.add(f.as_removed());
  notes_->set_removed(removed_);
  tracker_.forget(has_left);
  notes_->touch_all();
  dirty_ = true;
  return {};
}

/// Until a file may have changed. False to stop.
bool FileLoader::wait(Written& written) {
  const std::int64_t now = steady_ms();
  std::int64_t until = watch_.due_ms();
  if (!timers_.empty()) until = std::min(until, timers_.begin()->first);
  if (dirty_ && notes_) until = std::min(until, now + checkpoint_wait_ms(true));
  if (job_pulse::is_watched()) job_pulse::set_refused_file(find_refused_file());
  if (!dirty_) taker_.note_working();
  if (!dirty_ || !notes_) taker_.note_caught_up();
  const std::int64_t look_ms = pass_ms_ + std::min(kLookRestMs, policy_.interval_ms());
  if (!taker_.pause(std::max({now + 1, look_ms, rested_ms_}), -1) ||
      !taker_.pause(std::max<std::int64_t>(until, 1), watch_.fd()))
    return false;
  written = watch_.take_written();
  const auto later = timers_.upper_bound(steady_ms());
  for (auto due = timers_.begin(); due != later && written; ++due)
    written->insert(std::move(due->second));
  timers_.erase(timers_.begin(), later);
  return true;
}

Result<void> FileLoader::load() {
  for (Written written;;) {
    pass_ms_ = steady_ms();
    const auto next = read_all(std::exchange(written, std::nullopt));
    if (!next && (next.error().code != Errc::kDeleted || producer_.failed() || in_delivery()))
      return fail(next.error());
    if (next == Next::kStop) return {};
    TRY(checkpoint_if_due(next == Next::kOn && options_.follow));
    if (next != Next::kOn) {
      if (!taker_.pause(steady_ms() + 1, -1)) return {};
    } else if (options_.follow) {
      memory_.judge.counted_run = false;  // all waiting files are loaded, as at the end of a run
      if (!wait(written)) return {};
    } else if (std::exchange(last_pass_, LastPass::kBegun) != LastPass::kNeeded ||
               !taker_.pause(steady_ms() + kRecordIdleMs, -1)) {
      if (!memory_.failure) return {};
      return fail(*memory_.failure, options_.after
                                        ? "not every file could be loaded and disposed of"
                                        : "not every file could be loaded");
    }
  }
}

Result<void> FileLoader::check_settings(const OptionSignature& settings) {
  for (const TrackedFile& f : tracker_.files()) {
    numbers_->add(f.source);
    if (f.stored.bytes > 0 && !notes_->has_same_framing())
      return fail(
          Errc::kConflict,
          fmt::format(
              "'{}' belongs to a job with other framing options: {}", *options_.resume,
              notes_->changes(settings.framing, "check -D, -0, -w, -J, -F, --input and --pipe")),
          {"use the same options, or another --resume file to load everything again"});
    if (numbers_->is_ahead(f.source) && !notes_->has_same_records())
      return fail(
          Errc::kConflict,
          fmt::format("the job with '{}' was interrupted, and had other options: {}", f.path,
                      notes_->changes(settings.records,
                                      "check parsing, filters, keys, partitions and dead letters")),
          {"finish it with the same options"});
  }
  const auto begun = [](const TrackedFile& f) { return f.stored.bytes > 0; };
  if (std::ranges::any_of(tracker_.files(), begun) && !notes_->has_same_contents())
    reporter_.event(
        fmt::format("the last run with '{}' had other options: {}", *options_.resume,
                    notes_->changes(settings.contents,
                                    "check columns, keys, schemas, timestamps and headers")),
        {"the new ones apply only to new records"});
  return {};
}

Result<void> FileLoader::run(const OptionSignature& settings, RecordNumbers* numbers) {
  numbers_ = numbers;
  if (numbers_ == nullptr) return load();
  notes_.emplace(producer_.resume_file()->input().notes, settings, tracker_.times());
  TRY(check_settings(settings));
  notes_->set_removed(removed_);
  if (options_.reads_times) keep_job_zone(taker_.log_times().zone, *options_.resume, reporter_);
  tracker_.evidence().earlier_encodings = notes_->earlier_encodings();
  // Marks the run as unfinished before its first record.
  unsaved_start_ = true;
  auto loaded = load();
  // This waits for the results, so that the last checkpoint has their times.
  if (options_.times_results && !producer_.failed() && !in_delivery()) (void)checkpoint(Save::kNow);
  notes_->touch_all();
  if (!producer_.failed() && !in_delivery())
    (void)checkpoint(Save::kLast);  // finish() has its error
  return producer_.failed() ? Result<void>() : loaded;
}

}  // namespace spool
