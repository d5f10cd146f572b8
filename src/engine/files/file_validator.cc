#include "engine/files/file_validator.h"

#include <algorithm>

#include <fmt/format.h>

#include "engine/files/file_disposal.h"
#include "engine/files/file_names.h"

namespace spool {
namespace {

/// After so many runs with one header, a job expects some of its names in every file.
constexpr std::int64_t kRoutineRuns = 3;

std::uint32_t header_of_dialect(std::string_view dialect) {
  return HeaderCheck::checksum(dialect.substr(dialect.find('\n') + 1));
}

Error refusal_for(Diagnostic what) {
  return {.code = Errc::kInvalid, .context = std::move(what.text), .hints = std::move(what.hints)};
}

/// The doubt that the causes in a review add up to.
KeepReason doubt_of_review(const SavedValidation::Review& review, KeepReason saved) {
  if (review.skip_lines >= 0) return KeepReason::kGuessedForm;
  if (review.bytes >= 0 && saved == KeepReason::kOversized) return KeepReason::kOversized;
  if (review.oldest_ms >= 0) return KeepReason::kExpired;
  return review.header >= 0 ? KeepReason::kHeaderOnly : KeepReason::kNone;
}

}  // namespace

FileValidator::FileValidator(const FileOptions& options, bool strict, SavedValidation notes,
                             const std::vector<TrackedFile>& files, RestartState& memory,
                             RerunHint rerun_hint)
    : options_(options),
      strict_(strict),
      notes_(std::move(notes)),
      memory_(memory),
      rerun_hint_(std::move(rerun_hint)) {
  // An older release has noted headers only with their files.
  if (options_.deliveries && notes_.usual_headers().empty())
    for (const TrackedFile& f : files)
      if (f.doubt == KeepReason::kNone && !f.dialect.empty())
        notes_.add_usual_header(header_of_dialect(f.dialect));
  for (const auto& [version, doubt] : memory_.doubted)
    notes_.set_review(version, {.refused_for = static_cast<int>(doubt)});
}

void FileValidator::note_look(const std::vector<TrackedFile>& all,
                              const std::vector<TrackedFile*>& found) {
  notes_.keep_only(all);
  // This run's --skip-lines may confirm the header of a file that is stored already.
  for (const TrackedFile* f : found) {
    if (f->doubt != KeepReason::kGuessedForm || f->dialect.empty() || !FileDisposal::applies_to(*f))
      continue;
    const SavedValidation::Review review = notes_.review(f->version);
    if (review.header < 0 && confirms_header(*f, review.skip_lines))
      notes_.confirm_header(header_of_dialect(f->dialect));
  }
}

std::string FileValidator::move_hint(const TrackedFile& f) const {
  return "to release it without deleting it, " + rerun_hint_(f, {{"after", "move=kept"}});
}

std::string FileValidator::skip_lines_hint(const TrackedFile& f, std::int64_t lines) const {
  return rerun_hint_(f, {{"skip-lines", std::to_string(lines)}});
}

KeepReason FileValidator::advance(const TrackedFile& f, const TextSink::ParseProgress& taken) {
  KeepReason doubt = taken.has_header ? harder(f.doubt, KeepReason::kHeaderOnly) : f.doubt;
  if (taken.has_record && doubt == KeepReason::kHeaderOnly) doubt = KeepReason::kNone;
  doubt = harder(doubt, taken.doubt);
  if (options_.after && taken.has_header) memory_.header_only.insert(f.version.id);
  if (doubt != KeepReason::kHeaderOnly) memory_.header_only.erase(f.version.id);
  return doubt;
}

void FileValidator::raise_in(Verdict& v, const TrackedFile& f, KeepReason doubt, Diagnostic what,
                             bool in_delivery) {
  if (in_delivery && (options_.after || strict_)) {
    refused_for_ = doubt;
    what.hints.push_back("to store it as it is, " +
                         rerun_hint_(f, {{"after", std::nullopt}, {"strict", std::nullopt}}));
    v.refusal = refusal_for(std::move(what));
    return;
  }
  // The producer warns of old records, and the reader of its guesses.
  const bool is_told = doubt == KeepReason::kExpired || v.doubt == doubt ||
                       (doubt == KeepReason::kGuessedForm && header_check_.is_guess());
  if (!is_told) v.messages.push_back({what.text, {Level::kWarning, what.text}});
  if (notes_.review(f.version).refused_for != static_cast<int>(doubt))
    v.doubt = harder(v.doubt, doubt);
}

FileValidator::Verdict FileValidator::raise(const TrackedFile& f, KeepReason doubt,
                                            const Diagnostic& what, bool in_delivery) {
  Verdict out{f.doubt};
  raise_in(out, f, doubt, what, in_delivery);
  return out;
}

void FileValidator::begin(const TrackedFile& f) {
  const FramingOptions& framing = options_.framing;
  header_check_ = HeaderCheck(notes_.usual_headers(), notes_.confirmed_headers(),
                              options_.pipes_table || (framing.mode == FramingOptions::Mode::kCsv &&
                                                       framing.csv.has_header));
  is_appended_ = f.stored.bytes > 0;
  refused_for_ = KeepReason::kNone;
}

std::int64_t FileValidator::lines_above_header() const {
  return header_check_.header_line() - 1 + (options_.piped ? options_.framing.skip_lines : 0);
}

bool FileValidator::has_routine() const {
  return notes_.routine.runs >= kRoutineRuns && !memory_.counted_run;
}

/// A --skip-lines that the job always has says nothing about a file, unless only that is named.
bool FileValidator::confirms_header(const TrackedFile& f, std::int64_t lines_above) const {
  if (!options_.skip_lines_given || options_.framing.skip_lines != lines_above) return false;
  return !has_routine() || notes_.routine.skip_lines != lines_above ||
         (options_.files.size() == 1 && base_name(options_.files[0]) == base_name(f.path));
}

bool FileValidator::has_foreign_header(const TrackedFile& f) const {
  const auto& names = header_check_.names();
  return has_routine() && !names.empty() && !header_check_.mistake() &&
         std::ranges::find_first_of(names, notes_.routine.names) == names.end() &&
         !confirms_header(f, lines_above_header());
}

/// Notes the header under which the rows of this delivery are stored.
void FileValidator::learn_header(const TrackedFile& f, std::uint32_t header) {
  // With a mistake, the user has chosen to store the file as it is.
  if (header_check_.mistake() || confirms_header(f, lines_above_header()))
    notes_.confirm_header(header);
  else if (header_check_.suspect() || header_check_.is_like_row())
    return;
  notes_.add_usual_header(header);
  SavedValidation::ExpectedColumns& routine = notes_.routine;
  if (notes_.usual_headers().size() == 1 && !header_check_.names().empty() &&
      routine.runs < kRoutineRuns && !std::exchange(memory_.counted_run, true))
    routine = {routine.runs + 1, options_.skip_lines_given ? options_.framing.skip_lines : -1,
               header_check_.names()};
}

void FileValidator::judge_foreign_header(const TrackedFile& f, Verdict& v) const {
  const std::int64_t above = lines_above_header();
  Diagnostic what{Level::kWarning,
                  fmt::format("'{}' line {}: the header has none of the job's usual column names",
                              f.path, above + 1)};
  // --after gives the same hint.
  if (header_check_.has_rows() && (strict_ || !options_.after))
    what.hints = {"if this line is the header, " + skip_lines_hint(f, above)};
  if (strict_) {
    v.refusal = refusal_for(std::move(what));
  } else {
    v.messages.push_back({"foreign", std::move(what)});
  }
}

void FileValidator::judge_header(const TrackedFile& f, Verdict& v) {
  if (has_foreign_header(f)) return judge_foreign_header(f, v);
  if (const auto line = header_check_.suspect())
    v.messages.push_back(
        {"suspect",
         {Level::kWarning, fmt::format("{}'{}' line {}: storing this row as data, although it may "
                                       "be the header below a title",
                                       options_.piped ? "the output for " : "", f.path, *line)}});
  if (header_check_.is_like_row())
    v.messages.push_back(
        {"headless",
         {Level::kWarning,
          fmt::format("'{}': the line that is used as the header looks like the row below it",
                      f.path),
          {"a file without a header needs --no-header and --columns"}}});
  const auto mistake = header_check_.mistake();
  if (!mistake) return;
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
                            skip_lines_hint(f, above))};
  raise_in(v, f, KeepReason::kGuessedForm, std::move(what), true);
}

/// For a new file whose records have given no result.
void FileValidator::judge_expressions(const TrackedFile& f, Verdict& v) {
  const KeepReason doubt =
      v.doubt == KeepReason::kNone && f.lacks_data ? KeepReason::kNoData : v.doubt;
  if (!options_.after || moves_files()) return;
  if (doubt != KeepReason::kMistypedFilter && doubt != KeepReason::kNoData) return;
  refused_for_ = KeepReason::kMistypedFilter;
  v.refusal = refusal_for(
      {.text = fmt::format("--after: '{}' stays, because {}", f.path, row_of(doubt).reason),
       .hints = {doubt == KeepReason::kNoData
                     ? "check the names of the fields; write ? after one that is optional"
                     : "check the name of the column; give it a type with --columns, or compare "
                       "(.field | tonumber)",
                 R"(if there is a capture(), drop what it cannot match with select(test("...")))",
                 move_hint(f)}});
}

/// These doubts only keep the file, and a later run may clear them.
void FileValidator::add_clearable_doubts(const TrackedFile& f, const LoadStats& yield,
                                         bool is_foreign, Verdict& v) {
  const bool is_clear = v.doubt == KeepReason::kNone || v.doubt == KeepReason::kHeaderOnly;
  SavedValidation::Review review;
  if (const auto header = header_check_.header(); header && v.doubt == KeepReason::kHeaderOnly)
    review.header = *header;
  if (is_foreign || (header_check_.is_guess() && !header_check_.mistake())) {
    v.doubt = harder(v.doubt, KeepReason::kGuessedForm);
    review.skip_lines = lines_above_header();
  }
  if (yield.oldest_ms >= 0 && !yield.expiry) {
    v.doubt = harder(v.doubt, KeepReason::kExpired);
    review.oldest_ms = yield.oldest_ms;
  }
  if (yield.bytes > yield.bytes_max) {
    v.doubt = harder(v.doubt, KeepReason::kOversized);
    review.bytes = yield.bytes;
  }
  if (options_.after && yield.bytes >= 0) memory_.backlog[f.version] = yield;
  review.deleted = yield.deleted;
  if (v.doubt != KeepReason::kNone)
    notes_.set_review(f.version, is_clear ? review : SavedValidation::Review());
}

FileValidator::Verdict FileValidator::end(const TrackedFile& f, const LoadStats& yield,
                                          bool has_record) {
  Verdict v{f.doubt};
  judge_header(f, v);
  if (!v.refusal && yield.expiry)
    raise_in(
        v, f, KeepReason::kExpired,
        {.text = fmt::format("'{}': {}", f.path, yield.expiry->text), .hints = yield.expiry->hints},
        true);
  if (!v.refusal && yield.records == 0 && has_record && !is_appended_) judge_expressions(f, v);
  if (v.refusal) return v;
  const auto header = header_check_.header();
  // It was not the command that dropped the only line.
  if (options_.piped && header && !header_check_.has_rows() && !is_appended_ &&
      f.mark.number <= options_.framing.skip_lines + 1) {
    has_record = false;
    v.doubt = harder(v.doubt, KeepReason::kHeaderOnly);
    if (options_.after) memory_.header_only.insert(f.version.id);
  }
  const bool is_foreign = has_foreign_header(f);
  if (header && has_record && !is_foreign &&
      (!header_check_.mistake() || v.doubt == KeepReason::kNone))
    learn_header(f, *header);
  add_clearable_doubts(f, yield, is_foreign, v);
  return v;
}

FileValidator::Refusal FileValidator::refuse(const TrackedFile& f, Error why) {
  // Added to the job's own command, these options would rename the columns of other files too.
  if (const auto& r = header_check_.renaming;
      r && !why.hints.empty() && options_.framing.on_bad != FramingOptions::OnBad::kSkip) {
    TextSink::OptionChanges changes{
        {"skip-lines", std::to_string(r->skip_lines)}, {"no-header", ""}, {"columns", r->columns}};
    if (!r->separator.empty()) changes["separator"] = r->separator;
    why.hints.front() = fmt::format("if line {} is the header, {}", r->skip_lines,
                                    rerun_hint_(f, std::move(changes)));
  }
  // The wrong header explains a bad row, and storing the file as it is would not help.
  if (const auto mistake = header_check_.mistake();
      refused_for_ == KeepReason::kNone && mistake && !options_.piped)
    why.hints = {fmt::format("if line {} is the header, {}", mistake->line,
                             skip_lines_hint(f, mistake->line - 1))};
  if (refused_for_ == KeepReason::kMistypedFilter) return {std::move(why), false};
  if (refused_for_ != KeepReason::kNone) {
    memory_.doubted[f.version] = refused_for_;
    notes_.set_review(f.version, {.refused_for = static_cast<int>(refused_for_)});
  }
  return {{.code = why.code,
           .context = fmt::format("{}; {} '{}' is stored", why.summary(),
                                  is_appended_ ? "none of the new text of" : "nothing of", f.path),
           .hints = why.hints}};
}

std::vector<std::pair<TrackedFile*, KeepReason>> FileValidator::review_backlog(
    const std::vector<TrackedFile*>& files) {
  const auto backlog = std::exchange(memory_.backlog, {});
  std::vector<std::pair<TrackedFile*, KeepReason>> out;
  std::int64_t bytes = 0;
  for (std::size_t i = files.size(); i-- > 0;) {
    const TrackedFile& f = *files[i];
    const auto stored = backlog.find(f.version);
    if (stored == backlog.end() || !f.done()) continue;
    const LoadStats& yield = stored->second;
    bytes += yield.bytes;
    if (bytes <= yield.bytes_max) continue;
    SavedValidation::Review review = notes_.review(f.version);
    if (f.doubt == KeepReason::kNone) review = {.deleted = yield.deleted};
    review.bytes = bytes;
    notes_.set_review(f.version, review);
    out.emplace_back(files[i], harder(f.doubt, KeepReason::kOversized));
  }
  return out;
}

FileValidator::Review FileValidator::review(const TrackedFile& f,
                                            const RetentionRisk& retention_risk) {
  if (!options_.deliveries || f.doubt == KeepReason::kNone) return {f.doubt};
  SavedValidation::Review review = notes_.review(f.version);
  if (f.doubt == KeepReason::kHeaderOnly && review.header < 0 && !f.dialect.empty())
    review.header = header_of_dialect(f.dialect);
  if (f.doubt != doubt_of_review(review, f.doubt) ||
      (review.header >= 0 && std::ranges::count(notes_.usual_headers(), review.header) == 0))
    return {f.doubt};
  if (review.skip_lines >= 0 && !confirms_header(f, review.skip_lines) &&
      std::ranges::count(notes_.confirmed_headers(), header_of_dialect(f.dialect)) == 0)
    return {f.doubt,
            false,
            {fmt::format("its rows are stored; if line {} is its header, {}", review.skip_lines + 1,
                         skip_lines_hint(f, review.skip_lines))}};
  TextSink::Risk risk = retention_risk(
      {.oldest_ms = review.oldest_ms, .deleted = review.deleted, .bytes = review.bytes});
  review.skip_lines = -1;
  notes_.set_review(f.version, review);
  return {risk.doubt, true, std::move(risk.remedies)};
}

std::string_view FileValidator::missing_proof(const TrackedFile& f) const {
  return FileDisposal::missing_proof(f, moves_files());
}

Diagnostic FileValidator::explain_stay(const TrackedFile& f, Hints remedies) {
  const KeepReasonRow& row = row_of(f.hardest_doubt());
  Diagnostic out{row.level,
                 fmt::format("--after: '{}' stays, because {}", f.path, missing_proof(f)),
                 std::move(remedies)};
  if (row.doubt == KeepReason::kHeaderOnly && memory_.header_only.erase(f.version.id) > 0)
    out.level = Level::kEvent;
  if (!out.hints.empty()) return out;
  // The job does not read this file again, so a corrected expression would not release it.
  out.hints.push_back(
      allows_move(row.doubt)
          ? move_hint(f)
          : "once the topic has all that you need of the file, move or delete it yourself");
  return out;
}

}  // namespace spool
