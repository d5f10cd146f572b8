/// How FileLoader judges a delivery before its commit, and rolls back one that is bad or doubtful.

#include <algorithm>

#include <fmt/format.h>

#include "files/file_loader.h"
#include "files/file_names.h"

namespace spool {
namespace {

/// After so many runs with one header, a job expects some of its names in every file.
constexpr std::int64_t kRoutineRuns = 3;

std::uint32_t header_of_dialect(std::string_view dialect) {
  return HeaderCheck::checksum(dialect.substr(dialect.find('\n') + 1));
}

}  // namespace

/// An older release has noted headers only with their files.
void FileLoader::recall_headers() {
  if (!delivery_notes_.usual_headers().empty()) return;
  for (const TrackedFile& f : tracker_.files())
    if (f.doubt == Doubt::kNone && !f.dialect.empty())
      delivery_notes_.add_usual_header(header_of_dialect(f.dialect));
}

/// Fails if the delivery is to be rolled back; the hints of `what` are for that case. Otherwise
/// warns, and keeps the file from --after unless this run confirms it.
Result<void> FileLoader::raise_doubt(TrackedFile& f, Doubt doubt, Diagnostic what) {
  if (in_delivery_ && refuses_doubts()) {
    refused_for_ = doubt;
    what.hints.push_back("to store it as it is, " +
                         taker_.rerun_hint(f, {{"after", std::nullopt}, {"strict", std::nullopt}}));
    return fail(Errc::kInvalid, std::move(what.text), std::move(what.hints));
  }
  // The producer warns of old records, and the reader of its guesses.
  const bool is_told = doubt == Doubt::kExpired || f.doubt == doubt ||
                       (doubt == Doubt::kGuessedForm && header_check_.is_guess());
  if (!is_told) report_once(f, what.text, {Level::kWarning, what.text});
  if (delivery_notes_.review(f.version).refused_for != static_cast<int>(doubt)) f.cast_doubt(doubt);
  return {};
}

Result<void> FileLoader::doubt_encoding(Reading& r) {
  if (r.doubted_encoding || (!in_delivery_ && r.file.doubt == Doubt::kEncoding)) return {};
  TRY_ASSIGN(const std::string doubt, r.text.doubt());
  if (doubt.empty()) return {};
  r.doubted_encoding = true;
  Diagnostic what{.text = fmt::format("'{}' {}", r.file.path, doubt)};
  // Another encoding could change the text that is stored already.
  if (r.text.looks_like_utf8() && in_delivery_ && !is_appended_)
    what.hints = {"if it is UTF-8, " + taker_.rerun_hint(r.file, {{"encoding", "UTF-8"}})};
  return raise_doubt(r.file, Doubt::kEncoding, std::move(what));
}

std::int64_t FileLoader::lines_above_header() const {
  return header_check_.header_line() - 1 + (options_.piped ? options_.framing.skip_lines : 0);
}

bool FileLoader::has_routine() const {
  return delivery_notes_.routine.runs >= kRoutineRuns && !memory_.counted_run;
}

/// A --skip-lines that the job always has says nothing about a file, unless only that is named.
bool FileLoader::confirms_header(const TrackedFile& f, std::int64_t lines_above) const {
  if (!options_.skip_lines_given || options_.framing.skip_lines != lines_above) return false;
  return !has_routine() || delivery_notes_.routine.skip_lines != lines_above ||
         (options_.files.size() == 1 && base_name(options_.files[0]) == base_name(f.path));
}

bool FileLoader::has_foreign_header(const TrackedFile& f) const {
  const auto& names = header_check_.names();
  return has_routine() && !names.empty() && !header_check_.mistake() &&
         std::ranges::find_first_of(names, delivery_notes_.routine.names) == names.end() &&
         !confirms_header(f, lines_above_header());
}

/// Notes the header under which the rows of this delivery are stored.
void FileLoader::learn_header(const TrackedFile& f, std::uint32_t header) {
  // With a mistake, the user has chosen to store the file as it is.
  if (header_check_.mistake() || confirms_header(f, lines_above_header()))
    delivery_notes_.confirm_header(header);
  else if (header_check_.suspect() || header_check_.is_like_row())
    return;
  delivery_notes_.add_usual_header(header);
  DeliveryNotes::Routine& routine = delivery_notes_.routine;
  if (delivery_notes_.usual_headers().size() == 1 && !header_check_.names().empty() &&
      routine.runs < kRoutineRuns && !std::exchange(memory_.counted_run, true))
    routine = {routine.runs + 1, options_.skip_lines_given ? options_.framing.skip_lines : -1,
               header_check_.names()};
}

void FileLoader::confirm_stored_header(TrackedFile& f) {
  if (f.doubt != Doubt::kGuessedForm || f.dialect.empty() || !FileDisposal::applies_to(f)) return;
  const DeliveryNotes::Review review = delivery_notes_.review(f.version);
  if (review.header < 0 && confirms_header(f, review.skip_lines))
    delivery_notes_.confirm_header(header_of_dialect(f.dialect));
}

Result<void> FileLoader::judge_header(TrackedFile& f) {
  if (has_foreign_header(f)) {
    const std::int64_t above = lines_above_header();
    Diagnostic what{Level::kWarning,
                    fmt::format("'{}' line {}: the header has none of the job's usual column names",
                                f.path, above + 1)};
    if (header_check_.has_rows())
      what.hints = {"if this line is the header, " +
                    taker_.rerun_hint(f, {{"skip-lines", std::to_string(above)}})};
    if (tracker_.account().strict()) return fail(Errc::kInvalid, what.text, what.hints);
    if (disposal_) what.hints.clear();  // --after gives the same hint
    report_once(f, "foreign", what);
    return {};
  }
  if (const auto line = header_check_.suspect())
    report_once(
        f, "suspect",
        {Level::kWarning, fmt::format("{}'{}' line {}: storing this row as data, although it may "
                                      "be the header below a title",
                                      options_.piped ? "the output for " : "", f.path, *line)});
  if (header_check_.is_like_row())
    report_once(
        f, "headless",
        {Level::kWarning,
         fmt::format("'{}': the line that is used as the header looks like the row below it",
                     f.path),
         {"a file without a header needs --no-header and --columns"}});
  const auto mistake = header_check_.mistake();
  if (!mistake) return {};
  const bool in_output = options_.piped && !mistake->is_skipped;
  Diagnostic what{.text = fmt::format(
                      "{}'{}' line {}: {}", in_output ? "the output for " : "", f.path,
                      mistake->line,
                      mistake->is_skipped
                          ? "--skip-lines skips this line, which is the job's usual header"
                          : "this looks like the header, but a title above it is taken for that")};
  const std::int64_t above = mistake->line - 1 + (in_output ? options_.framing.skip_lines : 0);
  what.hints = {fmt::format("if this line is the header{}, {}",
                            in_output ? " and the title is in the file" : "",
                            taker_.rerun_hint(f, {{"skip-lines", std::to_string(above)}}))};
  return raise_doubt(f, Doubt::kGuessedForm, std::move(what));
}

/// After all of its text is read. An error rolls it back.
Result<void> FileLoader::judge_delivery(TrackedFile& f) {
  TRY_ASSIGN(const TextTaker::Yield yield, taker_.end_delivery());
  notes_->take_doubts(tracker_.files());
  doubt_expressions(false);
  TRY(judge_header(f));
  if (yield.expiry)
    TRY(raise_doubt(f, Doubt::kExpired,
                    {.text = fmt::format("'{}': {}", f.path, yield.expiry->text),
                     .hints = yield.expiry->hints}));
  // It stays unread, so that a corrected filter gets it.
  if (disposal_ && f.doubt == Doubt::kMistypedFilter && yield.records == 0 && has_record_ &&
      !is_appended_) {
    refused_for_ = f.doubt;
    return fail(
        Errc::kInvalid,
        fmt::format("--after: '{}' stays, because {}", f.path, FileDisposal::missing_proof(f)),
        {"check the name of the column; give it a type with --columns, or compare (.field | "
         "tonumber)",
         R"(to drop what capture() cannot match, put select(test("...")) before it)"});
  }
  const auto header = header_check_.header();
  // It was not the command that dropped the only line.
  if (options_.piped && header && !header_check_.has_rows() && !is_appended_ &&
      f.mark.number <= options_.framing.skip_lines + 1) {
    has_record_ = false;
    f.cast_doubt(Doubt::kHeaderOnly);
    if (disposal_) memory_.header_only.insert(f.version.id);
  }
  const bool is_mistaken = header_check_.mistake().has_value();
  const bool is_foreign = has_foreign_header(f);
  if (header && has_record_ && !is_foreign && (!is_mistaken || f.doubt == Doubt::kNone))
    learn_header(f, *header);

  // These doubts only keep the file, and a later run may clear them.
  const bool is_clear = f.doubt == Doubt::kNone || f.doubt == Doubt::kHeaderOnly;
  DeliveryNotes::Review review;
  if (f.doubt == Doubt::kHeaderOnly && header) review.header = *header;
  if (is_foreign || (header_check_.is_guess() && !is_mistaken)) {
    f.cast_doubt(Doubt::kGuessedForm);
    review.skip_lines = lines_above_header();
  }
  if (yield.oldest_ms >= 0 && !yield.expiry) {
    f.cast_doubt(Doubt::kExpired);
    review.oldest_ms = yield.oldest_ms;
  }
  if (yield.bytes > yield.bytes_max) {
    f.cast_doubt(Doubt::kOversized);
    review.bytes = yield.bytes;
  }
  if (disposal_ && yield.bytes >= 0) memory_.backlog[f.version] = yield;
  review.deleted = yield.deleted;
  if (f.doubt != Doubt::kNone)
    delivery_notes_.set_review(f.version, is_clear ? review : DeliveryNotes::Review());
  return {};
}

/// Keeps the deliveries that the later ones of the same pass may push out of the topic.
void FileLoader::judge_backlog(const std::vector<TrackedFile*>& files) {
  const auto backlog = std::exchange(memory_.backlog, {});
  std::int64_t bytes = 0;
  for (std::size_t i = files.size(); i-- > 0;) {
    TrackedFile& f = *files[i];
    const auto stored = backlog.find(f.version);
    if (stored == backlog.end() || !f.done()) continue;
    const TextTaker::Yield& yield = stored->second;
    bytes += yield.bytes;
    if (bytes <= yield.bytes_max) continue;
    DeliveryNotes::Review review = delivery_notes_.review(f.version);
    if (f.doubt == Doubt::kNone) review = {.deleted = yield.deleted};
    review.bytes = bytes;
    f.cast_doubt(Doubt::kOversized);
    delivery_notes_.set_review(f.version, review);
    touch(f);
    dirty_ = true;
  }
}

/// Clears the doubt about a stored delivery if its cause has ended. Otherwise returns any remedy.
Hints FileLoader::review_doubt(TrackedFile& f) {
  if (!options_.deliveries || f.doubt == Doubt::kNone) return {};
  DeliveryNotes::Review review = delivery_notes_.review(f.version);
  if (f.doubt == Doubt::kHeaderOnly && review.header < 0 && !f.dialect.empty())
    review.header = header_of_dialect(f.dialect);
  const Doubt reviewed = review.skip_lines >= 0                              ? Doubt::kGuessedForm
                         : review.bytes >= 0 && f.doubt == Doubt::kOversized ? Doubt::kOversized
                         : review.oldest_ms >= 0                             ? Doubt::kExpired
                         : review.header >= 0                                ? Doubt::kHeaderOnly
                                                                             : Doubt::kNone;
  if (f.doubt != reviewed) return {};
  if (review.header >= 0 && std::ranges::count(delivery_notes_.usual_headers(), review.header) == 0)
    return {};
  if (review.skip_lines >= 0 && !confirms_header(f, review.skip_lines) &&
      std::ranges::count(delivery_notes_.confirmed_headers(), header_of_dialect(f.dialect)) == 0)
    return {fmt::format("its rows are stored; if line {} is its header, {}", review.skip_lines + 1,
                        taker_.rerun_hint(f, {{"skip-lines", std::to_string(review.skip_lines)}}))};
  TextTaker::Risk risk = taker_.retention_risk(
      {.oldest_ms = review.oldest_ms, .deleted = review.deleted, .bytes = review.bytes});
  f.doubt = risk.doubt;
  review.skip_lines = -1;
  delivery_notes_.set_review(f.version, review);
  touch(f);
  return std::move(risk.remedies);
}

/// Reports a delivery that is rolled back. This command does not read that version again.
void FileLoader::refuse(const TrackedFile& f, const Error& why) {
  memory_.rejected[f.version.id] = f.version;
  const Error told{
      .code = why.code,
      .context = fmt::format("{}; {} '{}' is stored", why.summary(),
                             is_appended_ ? "none of the new text of" : "nothing of", f.path),
      .hints = why.hints};
  if (refused_for_ == Doubt::kMistypedFilter) return reporter_.report(Level::kWarning, why);
  // Only another attempt can save the refusal.
  if (const auto goes_on = set_aside(told, &f); !goes_on)
    memory_.stop = {f.version.id, goes_on.error()};
  if (refused_for_ == Doubt::kNone) return;
  memory_.doubted[f.version] = refused_for_;
  delivery_notes_.set_review(f.version, {.refused_for = static_cast<int>(refused_for_)});
}

Result<FileLoader::Next> FileLoader::deliver(TrackedFile& f) {
  TRY_ASSIGN(const bool ready, is_deliverable(f));
  if (!ready) return Next::kOn;
  const TrackedFile before = f;
  TRY(fingerprint(f));
  if (f.progress == Progress::kRefused) return Next::kOn;
  const FramingOptions& framing = options_.framing;
  header_check_ = HeaderCheck(delivery_notes_.usual_headers(), delivery_notes_.confirmed_headers(),
                              options_.pipes_table || (framing.mode == FramingOptions::Mode::kCsv &&
                                                       framing.csv.has_header));
  is_appended_ = f.stored.bytes > 0;
  refused_for_ = Doubt::kNone;
  has_record_ = false;
  in_delivery_ = true;
  taker_.begin_delivery(f, !memory_.rejected.empty());
  Result<Next> next = read(f);
  const auto commit = [&]() -> Result<Next> {
    TRY(judge_delivery(f));
    if (!numbers_->deferred.release()) return Next::kStop;
    in_delivery_ = false;
    touch(f);
    // A program's failure must belong to one file.
    TRY(producer_.resume_file()->options.has_program ? checkpoint(Producer::Save::kNow)
                                                     : checkpoint_if_due());
    return Next::kOn;
  };
  if (next == Next::kOn && f.done() && (next = commit()) == Next::kOn) return next;
  in_delivery_ = true;  // for good, unless it is rolled back here
  std::optional<Error> why = taker_.program_failure();
  if (!why && !next && is_its_own(next.error())) why = next.error();
  // Added to the job's own command, these options would rename the columns of other files too.
  if (const auto& r = header_check_.renaming;
      r && why && !why->hints.empty() && options_.framing.on_bad != FramingOptions::OnBad::kSkip) {
    TextTaker::OptionChanges changes{
        {"skip-lines", std::to_string(r->skip_lines)}, {"no-header", ""}, {"columns", r->columns}};
    if (!r->separator.empty()) changes["separator"] = r->separator;
    why->hints.front() = fmt::format("if line {} is the header, {}", r->skip_lines,
                                     taker_.rerun_hint(f, std::move(changes)));
  }
  // The wrong header explains a bad row, and storing the file as it is would not help.
  if (const auto mistake = header_check_.mistake();
      why && refused_for_ == Doubt::kNone && mistake && !options_.piped)
    why->hints = {
        fmt::format("if line {} is the header, {}", mistake->line,
                    taker_.rerun_hint(f, {{"skip-lines", std::to_string(mistake->line - 1)}}))};
  const bool changed = !next && next.error().code == Errc::kDeleted && !producer_.failed();
  if (why) refuse(f, *why);
  if (why && !memory_.stop && taker_.roll_back(f)) {
    notes_->take_doubts(tracker_.files());
    f = before;
    f.refuse_delivery();
    tracker_.sketch_refused(f);
    touch(f);
    in_delivery_ = false;
    dirty_ = true;
    TRY(checkpoint_if_due());
    return Next::kOn;
  }
  producer_.discard();
  if (!why && !changed) return next ? Result<Next>(Next::kStop) : next;
  dropped_ = f.source;
  return Next::kStop;
}

}  // namespace spool
