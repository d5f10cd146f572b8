/// How FileLoader loads an atomic file, and rolls back a bad one.

#include <fmt/format.h>

#include "engine/sources/files/file_loader.h"

namespace spool {

/// Lets the records be committed once all text of the file is read. The caller rolls the file back
/// after an error.
Result<FileLoader::Next> FileLoader::commit_atomic_file(TrackedFile& f) {
  TRY(atomic_sink_.end_atomic_file());
  notes_->apply_late_notes(tracker_.files());
  if (!numbers_->deferred.release()) return Next::kStop;
  atomic_load_ = AtomicLoadState::kNone;
  touch(f);
  // The first bad file restarts the command, which reads the other files of its transaction again.
  // That must not repeat a program's side effects, or its reports of bad records. Later bad files
  // are rolled back alone.
  const RecordCounters::Totals counts = tracker_.counters().totals();
  const bool can_repeat = options_.only_jq && counts.skipped == committed_counts_.skipped &&
                          counts.dead_lettered == committed_counts_.dead_lettered;
  const bool commits_alone = producer_.resume_file()->options.has_program &&
                             (!can_repeat || !restart_state_.rolled_back.empty());
  TRY(commits_alone ? checkpoint(Producer::Save::kNow) : checkpoint_if_due());
  return Next::kContinue;
}

/// Reports a file that is rolled back. This command does not read that version again.
/// `f` is the file as it was before this reading.
void FileLoader::refuse(const TrackedFile& f, const Error& why) {
  restart_state_.rolled_back[f.version.id] = f.version;
  const Error refusal{
      .code = why.code,
      .context = fmt::format("{}; {} '{}' is stored", why.summary(),
                             f.stored.bytes > 0 ? "none of the new text of" : "nothing of", f.path),
      .hints = why.hints};
  // Only another attempt can save the refusal.
  if (const auto goes_on = skip_file(refusal, &f); !goes_on)
    restart_state_.stop = {f.version.id, goes_on.error()};
}

/// Subtracts the earlier files of the transaction from the record counters, because the restart
/// counts them again. `counts` are the totals after those files.
void FileLoader::uncount_repeated(const RecordCounters::Totals& counts) {
  RecordCounters& counters = tracker_.counters();
  const std::int64_t dropped = committed_counts_.dropped - counts.dropped;
  counters.drop(dropped);
  counters.process(committed_counts_.processed - counts.processed + dropped, 0);
  counters.filter(committed_counts_.filtered - counts.filtered - dropped);
}

Result<FileLoader::Next> FileLoader::load_atomically(TrackedFile& f) {
  // The last row of a table must be a second old, unless it has a newline.
  if (reads_tables_ && !options_.settle_given)
    if (const auto open = open_file(f); open && last_byte(f, **open).value_or('\n') != '\n')
      if (!wait_until_idle(f)) return Next::kStop;
  TRY_ASSIGN(const bool ready, is_ready_to_load(f));
  if (!ready) return Next::kContinue;
  const TrackedFile before = f;
  const RecordCounters::Totals counts_before = tracker_.counters().totals();
  TRY(fingerprint(f));
  if (f.progress == Progress::kRefused) return Next::kContinue;
  atomic_load_ = AtomicLoadState::kReading;
  atomic_source_ = f.source;
  atomic_sink_.begin_atomic_file(f, !restart_state_.rolled_back.empty());
  Result<Next> next = read(f);
  if (next == Next::kContinue && f.all_stored() &&
      (next = commit_atomic_file(f)) == Next::kContinue)
    return next;
  atomic_load_ = AtomicLoadState::kAbandoned;
  std::optional<Error> why = atomic_sink_.program_failure();
  if (!why && !next && is_file_error(next.error())) why = next.error();
  const bool changed = !next && next.error().code == Errc::kDeleted && !producer_.failed();
  if (why) refuse(before, *why);
  if (why && !restart_state_.stop && atomic_sink_.roll_back(f)) {
    notes_->apply_late_notes(tracker_.files());
    f = before;
    f.refuse_atomic_file();
    tracker_.remember_refused_lines(f);
    touch(f);
    atomic_load_ = AtomicLoadState::kNone;
    dirty_ = true;
    TRY(checkpoint_if_due());
    return Next::kContinue;
  }
  producer_.discard();
  if (!why && !changed) return next ? Result<Next>(Next::kStop) : next;
  atomic_load_ = AtomicLoadState::kRestarting;
  uncount_repeated(counts_before);
  return Next::kStop;
}

}  // namespace spool
