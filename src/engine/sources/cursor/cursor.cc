#include "engine/sources/cursor/cursor.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <xxhash.h>

#include "base/text_file.h"
#include "format/escapes.h"

namespace spool {
namespace {

constexpr std::size_t kTiesMax = 100'000;
/// Linux passes no variable of more than 128 KiB.
constexpr std::size_t kCursorBytesMax = std::size_t{64} << 10;
/// Fewer known records are more likely the end of the data than a full page.
constexpr std::int64_t kStalledPageMin = 10;
/// A day is more than any time zone is ahead of UTC.
constexpr std::int64_t kFutureCursorMs = std::int64_t{24} * 3600 * 1000;
constexpr const char* kOrderHint =
    "the command must print the records after $SPOOL_CURSOR, oldest first";
constexpr const char* kUnreadableHint =
    "correct those records, raise --max-record-bytes if they are too large, or pass them with "
    "--set-cursor VALUE";
constexpr const char* kStrictCursorHint =
    "make the command print only later values, with > instead of >=";
constexpr const char* kUniqueHint =
    "use a unique cursor, such as a field that joins a time and an id";

std::string quoted_word(std::string_view text) {
  std::string out = "'";
  append_note_text(text, out);
  return out;
}

bool take_word(std::string_view& note, std::string& out) {
  const auto text = unescape(take_field(note));
  if (!text || !text->starts_with('\'')) return false;
  out = text->substr(1);
  return true;
}

/// The note has each record's text, the number of its results, and those.
bool parse_results_note(std::string_view note, SavedResults& out) {
  if (note == "many") out.reset();
  while (out && !note.empty()) {
    RecordResults& record = out->emplace_back();
    std::size_t count = 0;
    if (!number(take_field(note), record.text) || !number(take_field(note), count)) return false;
    for (; count > 0; --count)
      if (!number(take_field(note), record.results.emplace_back())) return false;
  }
  return true;
}

std::string results_note(const std::vector<RecordResults>& records) {
  std::string out = "results";
  for (const auto& [text, results] : records)
    out += fmt::format(" {} {}{}{}", text, results.size(), results.empty() ? "" : " ",
                       fmt::join(results, " "));
  return out;
}

bool parse_cursor_note(std::string_view note, SavedCursor& out) {
  if (note.starts_with(kResendNote)) {
    out = {out.path};
    return true;
  }
  const std::string_view kind = take_field(note);
  if (kind == kCursorNote)
    return take_word(note, out.path) && take_word(note, out.value) && take_word(note, out.first) &&
           number(note, out.longest);
  if (kind == "results") return parse_results_note(note, out.results);
  if (kind == "tied-page") return out.accepts_tied_page = true;
  if (note == "many") out.ties.reset();
  while (out.ties && !note.empty())
    if (!number(take_field(note), out.ties->emplace_back())) return false;
  return kind == "ties";
}

std::optional<long double> decimal_of(const std::string& text) {
  if (text.empty() || text.find_first_not_of("0123456789+-.eE") != std::string::npos)
    return std::nullopt;
  char* end = nullptr;
  const long double value = std::strtold(text.c_str(), &end);
  return *end == '\0' ? std::optional(value) : std::nullopt;
}

/// Returns whether both are numbers and `a` is lower. It is exact for integers of any length.
bool is_lower_number(const std::string& a, const std::string& b) {
  const auto is_whole = [](const std::string& text) {
    return !text.empty() && text.front() != '0' && std::ranges::all_of(text, is_digit);
  };
  if (is_whole(a) && is_whole(b)) return a.size() != b.size() ? a.size() < b.size() : a < b;
  const auto lower = decimal_of(a);
  return lower && lower < decimal_of(b);
}

/// Parses an ISO 8601 time. One without a zone counts as UTC, in which the clocks never change.
std::optional<TimestampMs> iso_time_of(const std::string& text, CivilTimeParser& civil) {
  constexpr std::size_t kDateBytes = 10;
  if (text.size() < kDateBytes || text[4] != '-') return std::nullopt;
  const bool has_zone = text.find_first_of("Zz+-UuG", kDateBytes) != std::string::npos;
  return has_zone ? civil.parse(text) : civil.parse(text + " Z");
}

/// Returns the time at the start of a value such as "2026-01-31 10:00:00+00/17".
std::optional<TimestampMs> leading_time_of(const std::string& text, CivilTimeParser& civil) {
  std::size_t end = std::string_view("2026-01-31").size();
  if (text.size() > end + 3 && text[end + 3] == ':')
    end = text.find_first_not_of("0123456789:.", end + 1);
  if (end < text.size() && text.find(':') < end && (text[end] == '+' || text[end] == '-'))
    end = text.find_first_not_of("0123456789:", end + 1);
  return iso_time_of(text.substr(0, end), civil);
}

/// Returns the digits of the fraction of a second, without final zeros.
std::string_view fraction_of(std::string_view time) {
  const std::size_t dot = time.find('.');
  if (dot == std::string_view::npos) return {};
  time.remove_prefix(dot + 1);
  time = time.substr(0, time.find_first_not_of("0123456789"));
  return time.substr(0, time.find_last_not_of('0') + 1);
}

}  // namespace

Result<SavedCursor> SavedCursor::of(const ResumeFile& file) {
  SavedCursor out;
  for (const std::string& note : file.input().notes)
    if (!parse_cursor_note(note, out))
      return fail(Errc::kConflict,
                  fmt::format("'{}' belongs to a job without --cursor-from", file.options.path),
                  {"give each job a --resume file of its own"});
  return out;
}

InputProgress::Notes SavedCursor::notes() const {
  InputProgress::Notes out{fmt::format("{} {} {} {} {}", kCursorNote, quoted_word(path),
                                       quoted_word(value), quoted_word(first), longest)};
  if (!ties) out.push_back("ties many");
  if (ties && !ties->empty()) out.push_back(fmt::format("ties {}", fmt::join(*ties, " ")));
  if (!results) out.push_back("results many");
  if (results && !results->empty()) out.push_back(results_note(*results));
  if (accepts_tied_page) out.push_back("tied-page");
  return out;
}

CursorRun::CursorRun(SavedCursor saved, const JsonQuery& query, bool has_cells,
                     const JsonQuery* program)
    : query_(query),
      program_(program),
      has_cells_(has_cells),
      saved_(std::move(saved)),
      current_(saved_),
      time_(iso_time_of(saved_.value, civil_)),
      leading_time_(time_ ? time_ : leading_time_of(saved_.value, civil_)) {
  if (saved_.ties) unrepeated_ties_ = {saved_.ties->begin(), saved_.ties->end()};
}

Unexpected CursorRun::refusal(const std::string& what, Hints hints) const {
  return fail(Errc::kInvalid, fmt::format("--cursor-from {}: {}", saved_.path, what),
              std::move(hints));
}

bool CursorRun::goes_back(bool is_number) {
  const auto before = std::exchange(time_, iso_time_of(next_value_, civil_));
  if (time_ && before)
    return time_ == before ? fraction_of(next_value_) < fraction_of(current_.value)
                           : time_ < before;
  return (is_number || has_cells_) && is_lower_number(next_value_, current_.value);
}

/// `leading_time_` must be that of `value`.
bool CursorRun::is_token(const std::string& value) const {
  return !leading_time_ && value.find_first_not_of("0123456789.-") != std::string::npos;
}

/// Remembers the first fall of a text value, for a warning. Text may have an order of its own, so a
/// fall is no reason to refuse the run.
void CursorRun::check_for_fall() {
  const auto before =
      std::exchange(leading_time_, time_ ? time_ : leading_time_of(next_value_, civil_));
  if (is_token(next_value_)) has_tokens_ = true;
  if (records_with_value_ == 1 || has_tokens_ || !fall_.empty()) return;
  if (leading_time_ ? leading_time_ < before : is_lower_number(next_value_, current_.value))
    fall_ = fmt::format("from {} to {}", in_quotes(current_.value), in_quotes(next_value_));
}

void CursorRun::warn_after_commit(const Reporter& reporter, TimestampMs now, Warned& warned) const {
  if (!fall_.empty() && !has_tokens_ && !std::exchange(warned.of_fall, true))
    reporter.warning(fmt::format("--cursor-from {}: the cursor fell {} within one run, so records "
                                 "may be repeated or missed",
                                 saved_.path, fall_),
                     {kOrderHint});
  if (leading_time_ && leading_time_->value() - now.value() > kFutureCursorMs &&
      !std::exchange(warned.of_future, true))
    reporter.warning(
        fmt::format("--cursor-from {}: the cursor {} is more than a day in the future, so new "
                    "records with earlier times are missed",
                    saved_.path, in_quotes(current_.value)),
        {"make the command leave out future times, and go back with --set-cursor VALUE"});
}

Result<void> CursorRun::advance(bool is_number) {
  if (next_value_.size() > kCursorBytesMax || next_value_.find('\0') != std::string::npos)
    return refusal("the value has a NUL byte or more than 64 KiB, so no variable can hold it", {});
  if (goes_back(is_number) || next_value_ == saved_.value || next_value_ == saved_.first)
    return refusal(
        fmt::format("the cursor goes back from {} to {}", in_quotes(current_.value),
                    in_quotes(next_value_)),
        {kOrderHint, "to go back on purpose, run once with --set-cursor VALUE and no command"});
  if (!is_number) check_for_fall();
  if (moves_++ == 0) {
    current_.first = next_value_;
    unrepeated_ties_.clear();
  }
  current_.value = next_value_;
  if (!current_.ties) current_.ties.emplace();
  current_.ties->clear();
  current_.results.emplace();
  current_.accepts_tied_page = false;
  return {};
}

Result<bool> CursorRun::admit_unparsed(std::string_view text) {
  if (has_cut_page_) {
    last_input_ = {};
    return false;
  }
  return admit_text(text, /*has_value=*/false, has_moved());
}

Unexpected CursorRun::too_many_ties(Hints hints) const {
  return refusal(
      fmt::format("more than 100,000 records were stored at {}, so spool cannot tell which are new",
                  in_quotes(saved_.value)),
      std::move(hints));
}

void CursorRun::add_tie(std::uint64_t hash) {
  if (current_.ties && current_.ties->size() >= kTiesMax) current_.ties.reset();
  if (current_.ties) current_.ties->push_back(hash);
}

Result<bool> CursorRun::admit_text(std::string_view text, bool has_value, bool follows_move) {
  if (!saved_.ties && !has_moved()) return too_many_ties({kStrictCursorHint, kUniqueHint});
  const std::uint64_t hash = XXH3_64bits(text.data(), text.size());
  last_input_ = {hash, has_value, follows_move, moves_};
  if (!unrepeated_ties_.empty() && unrepeated_ties_.extract(hash)) {
    // A page's records precede its token, so those just admitted were already stored with it.
    if (selected_valueless_ && records_with_value_ > 0 && hash == saved_.ties->front())
      return refusal(
          fmt::format("the page that ended with {} has come again", in_quotes(saved_.value)),
          {kOrderHint});
    ++known_records_;
    return false;
  }
  if (!saved_.results && !follows_move)
    return too_many_ties(
        {"make the pages smaller, and choose where to go on with --set-cursor VALUE"});
  ++new_records_;
  add_tie(hash);
  return true;
}

/// Moves the cursor to `next_value_`, which comes from so many `records`.
Result<void> CursorRun::take_value(bool is_number, bool has_saved_value, std::int64_t records) {
  if (records_with_value_++ == 0) repeats_value_ = has_saved_value;
  if (next_value_ != current_.value) TRY(advance(is_number));
  records_with_value_ += records - 1;
  if (has_several_values()) current_.longest = std::max(current_.longest, records_with_value_);
  return {};
}

/// Removes the items that have `next_value_`, and sets that to the value of the others. Returns
/// false, and changes nothing, unless the others still move the cursor.
bool CursorRun::cut_page(WrappedPage& page) {
  std::vector<std::string_view> others;
  for (const auto& [text, value] : page.items)
    if (value != next_value_) others.push_back(text);
  std::string earlier;
  if (!query_.extract_optional({page.with_items(others)}, earlier) || earlier == current_.value ||
      std::ranges::count(page.items, earlier, &WrappedPage::Item::value) == 0 || earlier.empty())
    return false;
  std::erase_if(page.items, [&](const auto& item) { return item.value == next_value_; });
  next_value_ = std::move(earlier);
  return true;
}

/// Leaves out the items that are saved ties, and makes ties of the new ones at the page's value.
Result<bool> CursorRun::admit_page(std::string_view json, WrappedPage page, bool is_number) {
  const std::size_t size = page.items.size();
  has_cut_page_ = cuts_pages && cut_page(page);
  has_mixed_page_ = has_mixed_page_ || has_cut_page_;
  std::vector<std::string_view> new_items;
  std::vector<std::uint64_t> new_ties;
  bool has_saved_value = false;
  // A value of --set-cursor belongs to no stored item.
  std::string_view previous = current_.first.empty() ? "" : std::string_view(current_.value);
  for (const auto& [text, value] : page.items) {
    has_saved_value = has_saved_value || (!value.empty() && value == saved_.value);
    has_mixed_page_ = has_mixed_page_ || (!value.empty() && value != next_value_);
    const bool is_tie = !value.empty() && std::exchange(previous, value) == value;
    const std::uint64_t hash = XXH3_64bits(text.data(), text.size());
    if (unrepeated_ties_.extract(hash)) continue;
    shares_value_ = shares_value_ || is_tie;
    new_items.push_back(text);
    if (value == next_value_) new_ties.push_back(hash);
  }
  if (has_saved_value && !saved_.ties) return too_many_ties({kStrictCursorHint, kUniqueHint});
  const bool follows_move = has_moved();
  TRY(take_value(is_number, has_saved_value, static_cast<std::int64_t>(size)));
  if (new_items.empty()) {
    last_input_ = {};
    ++known_records_;
    return false;
  }
  TRY_ASSIGN(const bool is_new, admit_text(json, /*has_value=*/true, follows_move));
  if (!is_new) return false;
  for (const std::uint64_t hash : new_ties)
    add_tie(hash);
  if (new_items.size() < size) trimmed_page_ = page.with_items(new_items);
  return true;
}

Result<bool> CursorRun::admit(std::string_view json, std::optional<Error>& bad) {
  trimmed_page_.reset();
  if (has_cut_page_) return admit_unparsed(json);
  const auto is_number = query_.extract_optional({json}, next_value_);
  if (!is_number) bad = is_number.error();
  if (!is_number || next_value_.empty()) {
    has_field_ = has_field_ || (is_number && query_.finds_field(json));
    return admit_unparsed(json);
  }
  has_field_ = true;
  if (program_ != nullptr)
    if (auto page = WrappedPage::find(json, next_value_, query_, *program_))
      return admit_page(json, std::move(*page), **is_number);
  const bool stays = next_value_ == current_.value;
  // A record that only has the saved value is no proof of ties: a last page may repeat its token.
  const bool is_tie = stays && records_with_value_ > 0;
  const bool follows_move = has_moved();
  TRY(take_value(**is_number, stays, 1));
  TRY_ASSIGN(const bool is_new, admit_text(json, /*has_value=*/true, follows_move));
  shares_value_ = shares_value_ || (is_tie && new_records_ > 0);
  return is_new;
}

void CursorRun::take_results(const RefetchedResults& results) {
  current_.results = results.state(moves_);
  if (current_.ties && !has_moved()) results.forget_replaced(*current_.ties);
}

void CursorRun::on_cut(const CursorRun& page) {
  is_cut_ = true;
  current_.longest = page.current_.longest;
  fall_ = page.fall_;
  has_tokens_ = page.has_tokens_;
}

Result<void> CursorRun::check(bool has_ended) const {
  // A value that an earlier run has found proves the path, so a stream need not wait for the next.
  if (new_records_ == 0 || has_field_ || (!has_ended && !saved_.first.empty())) return {};
  if (has_bad_) return refusal("no record that could be read has that field", {kUnreadableHint});
  return refusal("no record of the command has that field",
                 {"make the command print it; where a record has no value, it can be null"});
}

bool CursorRun::is_tied_page() const {
  return !is_cut_ && !has_several_values() && (!current_.accepts_tied_page || new_records_ > 0);
}

bool CursorRun::is_as_long_as_longest() const {
  return records_with_value_ >= kStalledPageMin && records_with_value_ == saved_.longest;
}

bool CursorRun::needs_probe() const {
  // A token names a page, so a command may well print it in each record.
  const bool has_page_tokens = saved_.longest == 0 && is_token(current_.value);
  return is_tied_page() && records_with_value_ > 1 && records_with_value_ >= saved_.longest &&
         !is_as_long_as_longest() && !has_page_tokens;
}

Result<void> CursorRun::check_page(bool accepts, PageProbe& probe, const Reporter& reporter) {
  if (needs_probe()) {
    if (probe.records > records_with_value_) return {};
    if (probe.records < records_with_value_ || !probe.has_several_values) {
      if (records_with_value_ >= kStalledPageMin && !std::exchange(probe.has_warned, true))
        reporter.warning(
            fmt::format("--cursor-from {}: all {} records of a page are at {}; if that "
                        "is a full page, others with that value may be missed",
                        saved_.path, records_with_value_, in_quotes(current_.value)),
            {"make the pages larger", kUniqueHint});
      return {};
    }
  } else if (!is_tied_page() || !is_as_long_as_longest()) {
    return {};
  }
  const std::string what = fmt::format(
      "all {} records of a full page are at {}, so others with that value may be missed",
      records_with_value_, in_quotes(current_.value));
  if (!accepts)
    return refusal(what, {"make the pages larger", kUniqueHint,
                          "or run once with --skip-doubtful to accept the page"});
  current_.accepts_tied_page = true;
  reporter.warning(fmt::format("--cursor-from {}: {}", saved_.path, what));
  return {};
}

void CursorRun::warn_before_commit(ResumeFile& file, bool has_ended, bool follows_cut) {
  using Kind = SavedFact::Kind;
  if (!job_had_ties_) job_had_ties_ = file.remembers({Kind::kCursorTies});
  if (shares_value_) file.remember({Kind::kCursorTies});
  const bool skipped_saved_value =
      has_moved() && !repeats_value_ && !saved_.first.empty() && !follows_cut;
  if (*job_had_ties_ && skipped_saved_value && file.remember({Kind::kWarnedOfTies}))
    file.reporter().warning(
        fmt::format("--cursor-from {}: records share values, but the command did not repeat those "
                    "at {}, so it may skip some",
                    saved_.path, in_quotes(saved_.value)),
        {"compare with >= instead of >, and spool drops the known records", kUniqueHint});
  if (has_ended && has_bad_ && records() == 0)
    file.reporter().warning(
        fmt::format(
            "--cursor-from {}: the cursor stays at {}, because all records of the run were skipped",
            saved_.path, in_quotes(saved_.value)),
        {kUnreadableHint});
  const bool may_be_full_page =
      is_as_long_as_longest() || (saved_.accepts_tied_page && records_with_value_ > 1);
  if (has_ended && new_records_ == 0 && may_be_full_page)
    file.reporter().warning(fmt::format("--cursor-from {}: all {} records are known and at {}; if "
                                        "that is a full page, the job cannot get past it",
                                        saved_.path, records_with_value_, in_quotes(saved_.value)),
                            {"make the pages larger", kUniqueHint});
}

}  // namespace spool
