#include "engine/files/file_validator.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/check.h"
#include "engine/files/file_disposal.h"
#include "engine/files/file_names.h"

namespace spool {
namespace {

/// After this many runs with one header, a job expects some of its names in every file.
constexpr std::int64_t kRunsToExpectColumns = 3;

std::uint32_t header_of_dialect(std::string_view dialect) {
  return HeaderCheck::checksum(dialect.substr(dialect.find('\n') + 1));
}

Error refusal_for(Diagnostic what) {
  return {.code = Errc::kInvalid, .context = std::move(what.text), .hints = std::move(what.hints)};
}

/// Returns the keep reason that the conditions in a review add up to.
KeepReason keep_reason_of_review(const SavedValidation::Review& review, KeepReason saved) {
  if (review.skip_lines) return KeepReason::kGuessedForm;
  if (review.bytes && saved == KeepReason::kOversized) return KeepReason::kOversized;
  if (review.oldest_ms) return KeepReason::kExpired;
  return review.header ? KeepReason::kHeaderOnly : KeepReason::kNone;
}

}  // namespace

FileValidator::FileValidator(const FileOptions& options, bool strict, SavedValidation saved,
                             const std::vector<TrackedFile>& files, RestartState& restart_state,
                             RerunHint rerun_hint)
    : options_(options),
      strict_(strict),
      saved_(std::move(saved)),
      restart_state_(restart_state),
      rerun_hint_(std::move(rerun_hint)) {
  // An older release has saved headers only with their files.
  if (options_.atomic_files && saved_.usual_headers().empty())
    for (const TrackedFile& f : files)
      if (f.keep_reason == KeepReason::kNone && !f.dialect.empty())
        saved_.add_usual_header(header_of_dialect(f.dialect));
  for (const auto& [version, keep_reason] : restart_state_.refused)
    saved_.set_review(version, {.refused_for = static_cast<int>(keep_reason)});
}

void FileValidator::on_scan(const std::vector<TrackedFile>& all,
                            const std::vector<TrackedFile*>& found) {
  saved_.keep_only(all);
  // This run's --skip-lines may confirm the header of a file that is stored already.
  for (const TrackedFile* f : found) {
    if (f->keep_reason != KeepReason::kGuessedForm || f->dialect.empty() ||
        !FileDisposal::applies_to(*f))
      continue;
    const SavedValidation::Review review = saved_.review(f->version);
    if (!review.header && review.skip_lines && confirms_header(*f, *review.skip_lines))
      saved_.confirm_header(header_of_dialect(f->dialect));
  }
}

std::string FileValidator::move_hint(const TrackedFile& f) const {
  return "to release it without deleting it, " + rerun_hint_(f, {{"after", "move=kept"}});
}

std::string FileValidator::skip_lines_hint(const TrackedFile& f, std::int64_t lines) const {
  return rerun_hint_(f, {{"skip-lines", std::to_string(lines)}});
}

KeepReason FileValidator::on_parsed(const TrackedFile& f, const TextParser::ParseProgress& parsed) {
  KeepReason keep_reason =
      parsed.has_header ? stricter(f.keep_reason, KeepReason::kHeaderOnly) : f.keep_reason;
  if (parsed.has_record && keep_reason == KeepReason::kHeaderOnly) keep_reason = KeepReason::kNone;
  keep_reason = stricter(keep_reason, parsed.keep_reason);
  if (options_.after && parsed.has_header) restart_state_.header_only.insert(f.version.id);
  if (keep_reason != KeepReason::kHeaderOnly) restart_state_.header_only.erase(f.version.id);
  return keep_reason;
}

void FileValidator::add_problem(Verdict& v, const TrackedFile& f, KeepReason keep_reason,
                                Diagnostic what, bool is_atomic) {
  if (is_atomic && (options_.after || strict_)) {
    current_.refused_for = keep_reason;
    what.hints.push_back("to store it as it is, " +
                         rerun_hint_(f, {{"after", std::nullopt}, {"strict", std::nullopt}}));
    v.refusal = refusal_for(std::move(what));
    return;
  }
  // The producer warns of old records, and the reader of its guesses.
  const bool is_warned =
      keep_reason == KeepReason::kExpired || v.keep_reason == keep_reason ||
      (keep_reason == KeepReason::kGuessedForm && current_.header_check.is_guess());
  if (!is_warned) v.messages.push_back({what.text, {Level::kWarning, what.text}});
  if (saved_.review(f.version).refused_for != static_cast<int>(keep_reason))
    v.keep_reason = stricter(v.keep_reason, keep_reason);
}

FileValidator::Verdict FileValidator::on_problem(const TrackedFile& f, KeepReason keep_reason,
                                                 const Diagnostic& what, bool is_atomic) {
  Verdict out{f.keep_reason};
  add_problem(out, f, keep_reason, what, is_atomic);
  return out;
}

void FileValidator::begin(const TrackedFile& f) {
  const FramingOptions& framing = options_.framing;
  const bool is_table = options_.pipes_table ||
                        (framing.mode == FramingOptions::Mode::kCsv && framing.csv.has_header);
  current_ = {
      .is_begun = true,
      .header_check = HeaderCheck(saved_.usual_headers(), saved_.confirmed_headers(), is_table),
      .is_appended = f.stored.bytes > 0};
}

std::int64_t FileValidator::lines_above_header() const {
  return current_.header_check.header_line() - 1 +
         (options_.piped ? options_.framing.skip_lines : 0);
}

bool FileValidator::expects_columns() const {
  return saved_.expected_columns.runs >= kRunsToExpectColumns && !restart_state_.run_is_counted;
}

/// A --skip-lines that the job always has says nothing about a file, unless only that is named.
bool FileValidator::confirms_header(const TrackedFile& f, std::int64_t lines_above) const {
  if (!options_.skip_lines_given || options_.framing.skip_lines != lines_above) return false;
  return !expects_columns() || saved_.expected_columns.skip_lines != lines_above ||
         (options_.files.size() == 1 && base_name(options_.files[0]) == base_name(f.path));
}

bool FileValidator::lacks_expected_columns(const TrackedFile& f) const {
  const auto& names = current_.header_check.names();
  const bool has_only_other_names =
      !names.empty() &&
      std::ranges::find_first_of(names, saved_.expected_columns.names) == names.end();
  return expects_columns() && has_only_other_names && !current_.header_check.mistake() &&
         !confirms_header(f, lines_above_header());
}

/// Remembers the header under which the rows of this file are stored.
void FileValidator::learn_header(const TrackedFile& f, std::uint32_t header) {
  // With a mistake, the user has chosen to store the file as it is.
  if (current_.header_check.mistake() || confirms_header(f, lines_above_header()))
    saved_.confirm_header(header);
  else if (current_.header_check.suspect() || current_.header_check.is_like_row())
    return;
  saved_.add_usual_header(header);
  SavedValidation::ExpectedColumns& expected_columns = saved_.expected_columns;
  if (saved_.usual_headers().size() == 1 && !current_.header_check.names().empty() &&
      expected_columns.runs < kRunsToExpectColumns &&
      !std::exchange(restart_state_.run_is_counted, true))
    expected_columns = {expected_columns.runs + 1,
                        options_.skip_lines_given ? options_.framing.skip_lines : -1,
                        current_.header_check.names()};
}

void FileValidator::report_unexpected_columns(const TrackedFile& f, Verdict& v) const {
  const std::int64_t above = lines_above_header();
  Diagnostic what{Level::kWarning,
                  fmt::format("'{}' line {}: the header has none of the job's usual column names",
                              f.path, above + 1)};
  // --after gives the same hint.
  if (current_.header_check.has_rows() && (strict_ || !options_.after))
    what.hints = {"if this line is the header, " + skip_lines_hint(f, above)};
  if (strict_) {
    v.refusal = refusal_for(std::move(what));
  } else {
    v.messages.push_back({"foreign", std::move(what)});
  }
}

void FileValidator::validate_header(const TrackedFile& f, Verdict& v) {
  if (lacks_expected_columns(f)) return report_unexpected_columns(f, v);
  if (const auto line = current_.header_check.suspect())
    v.messages.push_back(
        {"suspect",
         {Level::kWarning, fmt::format("{}'{}' line {}: storing this row as data, although it may "
                                       "be the header below a title",
                                       options_.piped ? "the output for " : "", f.path, *line)}});
  if (current_.header_check.is_like_row())
    v.messages.push_back(
        {"headless",
         {Level::kWarning,
          fmt::format("'{}': the line that is used as the header looks like the row below it",
                      f.path),
          {"a file without a header needs --no-header and --columns"}}});
  const auto mistake = current_.header_check.mistake();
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
  add_problem(v, f, KeepReason::kGuessedForm, std::move(what), true);
}

/// Refuses a new file whose records have given no result, if an expression seems to be mistyped and
/// --after would delete the file.
void FileValidator::validate_expressions(const TrackedFile& f, Verdict& v) {
  const KeepReason keep_reason =
      v.keep_reason == KeepReason::kNone && f.lacks_data ? KeepReason::kNoData : v.keep_reason;
  if (!options_.after || moves_files()) return;
  if (keep_reason != KeepReason::kMistypedFilter && keep_reason != KeepReason::kNoData) return;
  current_.refused_for = KeepReason::kMistypedFilter;
  v.refusal = refusal_for(
      {.text = fmt::format("--after: '{}' stays, because {}", f.path, row_of(keep_reason).reason),
       .hints = {keep_reason == KeepReason::kNoData
                     ? "check the names of the fields; write ? after one that is optional"
                     : "check the name of the column; give it a type with --columns, or compare "
                       "(.field | tonumber)",
                 R"(if there is a capture(), drop what it cannot match with select(test("...")))",
                 move_hint(f)}});
}

/// Adds the keep reasons that refuse nothing, and that a later run may clear.
void FileValidator::add_clearable_reasons(const TrackedFile& f, const LoadStats& stats,
                                          bool lacks_columns, Verdict& v) {
  const bool is_clear =
      v.keep_reason == KeepReason::kNone || v.keep_reason == KeepReason::kHeaderOnly;
  SavedValidation::Review review;
  if (const auto header = current_.header_check.header();
      header && v.keep_reason == KeepReason::kHeaderOnly)
    review.header = *header;
  if (lacks_columns || (current_.header_check.is_guess() && !current_.header_check.mistake())) {
    v.keep_reason = stricter(v.keep_reason, KeepReason::kGuessedForm);
    review.skip_lines = unless_negative(lines_above_header());
  }
  if (stats.oldest_ms >= 0 && !stats.expiry) {
    v.keep_reason = stricter(v.keep_reason, KeepReason::kExpired);
    review.oldest_ms = stats.oldest_ms;
  }
  if (stats.bytes > stats.bytes_max) {
    v.keep_reason = stricter(v.keep_reason, KeepReason::kOversized);
    review.bytes = stats.bytes;
  }
  if (options_.after && stats.bytes >= 0) restart_state_.backlog[f.version] = stats;
  review.deleted = unless_negative(stats.deleted);
  if (v.keep_reason != KeepReason::kNone)
    saved_.set_review(f.version, is_clear ? review : SavedValidation::Review());
}

FileValidator::Verdict FileValidator::end(const TrackedFile& f, const LoadStats& stats,
                                          bool has_record) {
  CHECK(current_.is_begun);
  Verdict v{f.keep_reason};
  validate_header(f, v);
  if (!v.refusal && stats.expiry)
    add_problem(
        v, f, KeepReason::kExpired,
        {.text = fmt::format("'{}': {}", f.path, stats.expiry->text), .hints = stats.expiry->hints},
        true);
  if (!v.refusal && stats.records == 0 && has_record && !current_.is_appended)
    validate_expressions(f, v);
  if (v.refusal) return v;
  const auto header = current_.header_check.header();
  const bool output_has_only_header = options_.piped && header && !current_.header_check.has_rows();
  const bool input_has_one_line =
      !current_.is_appended && f.parser_position.number <= options_.framing.skip_lines + 1;
  // That line is the header, so the command has dropped no row.
  if (output_has_only_header && input_has_one_line) {
    has_record = false;
    v.keep_reason = stricter(v.keep_reason, KeepReason::kHeaderOnly);
    if (options_.after) restart_state_.header_only.insert(f.version.id);
  }
  const bool lacks_columns = lacks_expected_columns(f);
  const bool is_accepted = !current_.header_check.mistake() || v.keep_reason == KeepReason::kNone;
  if (header && has_record && !lacks_columns && is_accepted) learn_header(f, *header);
  add_clearable_reasons(f, stats, lacks_columns, v);
  return v;
}

FileValidator::Refusal FileValidator::refuse(const TrackedFile& f, Error why) {
  CHECK(current_.is_begun);
  // The hint names only this file, because these options would rename the columns of others too.
  if (const auto& r = current_.header_check.renaming;
      r && !why.hints.empty() && options_.framing.on_bad != FramingOptions::OnBad::kSkip) {
    LoadAdvisor::OptionChanges changes{
        {"skip-lines", std::to_string(r->skip_lines)}, {"no-header", ""}, {"columns", r->columns}};
    if (!r->separator.empty()) changes["separator"] = r->separator;
    why.hints.front() = fmt::format("if line {} is the header, {}", r->skip_lines,
                                    rerun_hint_(f, std::move(changes)));
  }
  // The wrong header explains a bad row, and storing the file as it is would not help.
  if (const auto mistake = current_.header_check.mistake();
      current_.refused_for == KeepReason::kNone && mistake && !options_.piped)
    why.hints = {fmt::format("if line {} is the header, {}", mistake->line,
                             skip_lines_hint(f, mistake->line - 1))};
  if (current_.refused_for == KeepReason::kMistypedFilter) return {std::move(why), false};
  if (current_.refused_for != KeepReason::kNone) {
    restart_state_.refused[f.version] = current_.refused_for;
    saved_.set_review(f.version, {.refused_for = static_cast<int>(current_.refused_for)});
  }
  return {{.code = why.code,
           .context =
               fmt::format("{}; {} '{}' is stored", why.summary(),
                           current_.is_appended ? "none of the new text of" : "nothing of", f.path),
           .hints = why.hints}};
}

std::vector<std::pair<TrackedFile*, KeepReason>> FileValidator::review_backlog(
    const std::vector<TrackedFile*>& files) {
  const auto backlog = std::exchange(restart_state_.backlog, {});
  std::vector<std::pair<TrackedFile*, KeepReason>> out;
  std::int64_t bytes = 0;
  for (std::size_t i = files.size(); i-- > 0;) {
    const TrackedFile& f = *files[i];
    const auto stored = backlog.find(f.version);
    if (stored == backlog.end() || !f.all_stored()) continue;
    const LoadStats& stats = stored->second;
    bytes += stats.bytes;
    if (bytes <= stats.bytes_max) continue;
    SavedValidation::Review review = saved_.review(f.version);
    if (f.keep_reason == KeepReason::kNone) review = {.deleted = unless_negative(stats.deleted)};
    review.bytes = bytes;
    saved_.set_review(f.version, review);
    out.emplace_back(files[i], stricter(f.keep_reason, KeepReason::kOversized));
  }
  return out;
}

FileValidator::Review FileValidator::review(const TrackedFile& f,
                                            const RetentionRisk& retention_risk) {
  if (!options_.atomic_files || f.keep_reason == KeepReason::kNone) return {f.keep_reason};
  SavedValidation::Review review = saved_.review(f.version);
  if (f.keep_reason == KeepReason::kHeaderOnly && !review.header && !f.dialect.empty())
    review.header = header_of_dialect(f.dialect);
  if (f.keep_reason != keep_reason_of_review(review, f.keep_reason) ||
      (review.header && std::ranges::count(saved_.usual_headers(), *review.header) == 0))
    return {f.keep_reason};
  if (review.skip_lines && !confirms_header(f, *review.skip_lines) &&
      std::ranges::count(saved_.confirmed_headers(), header_of_dialect(f.dialect)) == 0)
    return {f.keep_reason,
            false,
            {fmt::format("its rows are stored; if line {} is its header, {}",
                         *review.skip_lines + 1, skip_lines_hint(f, *review.skip_lines))}};
  AtomicFileSink::Risk risk = retention_risk({.oldest_ms = review.oldest_ms.value_or(-1),
                                              .deleted = review.deleted.value_or(-1),
                                              .bytes = review.bytes.value_or(-1)});
  review.skip_lines.reset();
  saved_.set_review(f.version, review);
  return {risk.keep_reason, true, std::move(risk.remedies)};
}

std::string_view FileValidator::missing_proof(const TrackedFile& f) const {
  return FileDisposal::missing_proof(f, moves_files());
}

Diagnostic FileValidator::explain_stay(const TrackedFile& f, Hints remedies) {
  const KeepReasonRow& row = row_of(f.overall_keep_reason());
  Diagnostic out{row.level,
                 fmt::format("--after: '{}' stays, because {}", f.path, missing_proof(f)),
                 std::move(remedies)};
  if (row.keep_reason == KeepReason::kHeaderOnly &&
      restart_state_.header_only.erase(f.version.id) > 0)
    out.level = Level::kEvent;
  if (!out.hints.empty()) return out;
  // The job does not read this file again, so a corrected expression would not release it.
  out.hints.push_back(
      allows_move(row.keep_reason)
          ? move_hint(f)
          : "once the topic has all that you need of the file, move or delete it yourself");
  return out;
}

}  // namespace spool
