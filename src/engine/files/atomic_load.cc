/// How FileLoader has a delivery judged before its commit, and rolls back one that is bad or
/// doubtful.

#include <fmt/format.h>

#include "engine/files/file_loader.h"

namespace spool {

/// Fails if the delivery is to be rolled back.
Result<void> FileLoader::apply(TrackedFile& f, const FileValidator::Verdict& verdict) {
  f.doubt = verdict.doubt;
  for (const auto& [topic, diagnostic] : verdict.messages)
    report_once(f, topic, diagnostic);
  if (verdict.refusal) return fail(*verdict.refusal);
  return {};
}

Result<void> FileLoader::doubt_encoding(Reading& r) {
  if (r.doubted_encoding || (!in_delivery() && r.file.doubt == KeepReason::kEncoding)) return {};
  TRY_ASSIGN(const std::string doubt, r.text.doubt());
  if (doubt.empty()) return {};
  r.doubted_encoding = true;
  Diagnostic what{.text = fmt::format("'{}' {}", r.file.path, doubt)};
  // Another encoding could change the text that is stored already.
  if (r.text.looks_like_utf8() && in_delivery() && !judge_.is_appended())
    what.hints = {"if it is UTF-8, " + taker_.rerun_hint(r.file, {{"encoding", "UTF-8"}})};
  return apply(r.file, judge_.raise(r.file, KeepReason::kEncoding, what, in_delivery()));
}

/// After all of its text is read. An error rolls it back.
Result<FileLoader::Next> FileLoader::commit_delivery(TrackedFile& f) {
  TRY_ASSIGN(const TextSink::LoadStats yield, taker_.end_delivery());
  notes_->take_doubts(tracker_.files());
  weigh_results(f, true);
  TRY(apply(f, judge_.end(f, yield, has_record_)));
  if (!numbers_->deferred.release()) return Next::kStop;
  delivery_ = AtomicLoadState::kNone;
  touch(f);
  // The first bad file restarts the command, which reads the other files of its transaction again.
  // That must not repeat a program's side effects, or its reports of bad records. Later bad files
  // are rolled back alone.
  const RecordCounters::Totals counts = tracker_.account().totals();
  const bool can_repeat = options_.only_jq && counts.skipped == committed_counts_.skipped &&
                          counts.dead_lettered == committed_counts_.dead_lettered;
  const bool commits_alone =
      producer_.resume_file()->options.has_program && (!can_repeat || !memory_.rejected.empty());
  TRY(commits_alone ? checkpoint(Producer::Save::kNow) : checkpoint_if_due());
  return Next::kOn;
}

/// Reports a delivery that is rolled back. This command does not read that version again.
void FileLoader::refuse(const TrackedFile& f, const Error& why) {
  memory_.rejected[f.version.id] = f.version;
  const FileValidator::Refusal refusal = judge_.refuse(f, why);
  if (!refusal.is_failure) return reporter_.report(Level::kWarning, refusal.why);
  // Only another attempt can save the refusal.
  if (const auto goes_on = set_aside(refusal.why, &f); !goes_on)
    memory_.stop = {f.version.id, goes_on.error()};
}

/// The restart counts the earlier files of the transaction again. They had reached `counts`.
void FileLoader::uncount_repeated(const RecordCounters::Totals& counts) {
  RecordCounters& account = tracker_.account();
  const std::int64_t dropped = committed_counts_.dropped - counts.dropped;
  account.drop(dropped);
  account.process(committed_counts_.processed - counts.processed + dropped, 0);
  account.filter(committed_counts_.filtered - counts.filtered - dropped);
}

Result<FileLoader::Next> FileLoader::deliver(TrackedFile& f) {
  TRY_ASSIGN(const bool ready, is_deliverable(f));
  if (!ready) return Next::kOn;
  f.evidence.reset();  // a rollback must not leave what this delivery has shown
  const TrackedFile before = f;
  const RecordCounters::Totals counts_before = tracker_.account().totals();
  TRY(fingerprint(f));
  if (f.progress == Progress::kRefused) return Next::kOn;
  judge_.begin(f);
  has_record_ = false;
  delivery_ = AtomicLoadState::kReading;
  taker_.begin_delivery(f, !memory_.rejected.empty());
  Result<Next> next = read(f);
  if (next == Next::kOn && f.done() && (next = commit_delivery(f)) == Next::kOn) return next;
  delivery_ = AtomicLoadState::kAbandoned;
  std::optional<Error> why = taker_.program_failure();
  if (!why && !next && is_its_own(next.error())) why = next.error();
  const bool changed = !next && next.error().code == Errc::kDeleted && !producer_.failed();
  if (why) refuse(f, *why);
  if (why && !memory_.stop && taker_.roll_back(f)) {
    notes_->take_doubts(tracker_.files());
    f = before;
    f.refuse_delivery();
    tracker_.sketch_refused(f);
    touch(f);
    delivery_ = AtomicLoadState::kNone;
    dirty_ = true;
    TRY(checkpoint_if_due());
    return Next::kOn;
  }
  producer_.discard();
  if (!why && !changed) return next ? Result<Next>(Next::kStop) : next;
  dropped_ = f.source;
  uncount_repeated(counts_before);
  return Next::kStop;
}

}  // namespace spool
