/// How FileLoader reads one file, and decides where its last record ends.

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "engine/sources/files/file_loader.h"
#include "engine/sources/files/input.h"
#include "format/json_check.h"

namespace spool {
namespace {

/// With -f, this is how often to check a rotated file with an unfinished record, or a new file that
/// may be about to replace another one.
constexpr std::int64_t kRecheckFileMs = 200;
/// With -f, the other files get their turn after this much text, and as much again for each
/// kTurnScanMs that a scan takes.
constexpr std::int64_t kTurnBytes = std::int64_t{16} << 20;
constexpr std::int64_t kTurnScanMs = 10;
/// A file that has changed within this time may still be arriving, even if no writer is seen.
constexpr std::int64_t kArrivingMs = 60'000;
/// A writer that cannot be seen is assumed to have left after a day without a change.
constexpr std::int64_t kUnseenWriterMs = 86'400'000;

/// Makes the next scan check the file's content, even if its size and time are the same.
Unexpected changed_since_scan(TrackedFile& file) {
  file.version.modified_ns = 0;
  return fail(Errc::kDeleted, "changed since the look");
}

std::string_view last_bytes(std::string_view text) {
  return text.substr(text.size() - std::min(text.size(), FileText::kTailBytes));
}

/// Returns whether `next` continues a record within which `stored` ends.
bool splits_record(const FramingOptions& framing, std::string_view stored, std::string_view next) {
  using Mode = FramingOptions::Mode;
  if (framing.mode != Mode::kDelimiter)
    return framing.mode == Mode::kFormat && framing.format.ends_with("\\n") &&
           !stored.ends_with('\n');
  return !stored.ends_with(framing.delimiter) && !next.starts_with(framing.delimiter);
}

/// Returns whether the value of `line` is a whole JSON object, which more text could only spoil.
bool is_whole_object(const FramingOptions& framing, std::string_view line) {
  if (const auto& d = framing.key_delimiter; d && line.find(*d) != line.npos)
    line.remove_prefix(line.find(*d) + d->size());
  if (line.starts_with(kUtf8Bom)) line.remove_prefix(kUtf8Bom.size());
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  return line.starts_with('{') && !json_error_position(line);
}

/// Returns the size of the LF or CRLF at the start of `text`.
std::size_t leading_newline_bytes(std::string_view text) {
  if (text.starts_with("\r\n")) return 2;
  return text.starts_with('\n') ? 1 : 0;
}

}  // namespace

Result<bool> FileLoader::fingerprint(TrackedFile& file) {
  sync_source(file);  // The next checkpoint describes this version.
  if (file.stored.bytes > 0 || file.progress == Progress::kHeldBack) return false;
  TRY(match_stored_encoding(file));
  TRY_ASSIGN(const auto open, open_file(file));
  TRY_ASSIGN(FileText text, FileText::open(*open, tracker_.decoding(file), file.version.size));
  TRY_ASSIGN(const std::string start, text.start(TrackedFile::kHeadBytes));
  // After copytruncate, the copy has to be read first.
  const FileVersion now = file.begun() ? file.version : open->version().value_or(file.version);
  const bool shrunk = now.size < file.version.size;
  fingerprinted_late_ = fingerprinted_late_ || (!start.empty() && !now.has_same_text(file.version));
  if (shrunk || !file.head.begins(start)) return changed_since_scan(file);
  Buffer magic;
  if (!text.plain() && !text.compressed()) TRY(open->read(0, TrackedFile::kLeadBytes, magic));
  if (const auto format = archive_format_of(magic.empty() ? start : magic.text());
      !format.empty() && decompresses_)
    if (const auto why = archive_refusal(file, format)) {
      file.progress = Progress::kRefused;
      if (options_.atomic_files) file.refuse_atomic_file();
      TRY(skip_file(*why, &file));
      return false;
    }
  if (!options_.atomic_files && tracker_.may_be_draft(file, start)) {
    check_again(file, kRecheckFileMs);
    return false;
  }
  if (!start.empty() && !file.begun()) advisor_.inspect(file.path, start);
  file.lead = TrackedFile::lead_of(start);
  file.head = TextChecksum::of(start);
  if (!options_.atomic_files && !whole_) file.line_hashes = LineHashes::of(start);
  return true;
}

std::optional<char> FileLoader::last_byte(TrackedFile& f, const OpenFile& open) {
  const auto text = FileText::open(open, tracker_.decoding(f));
  Buffer last;
  if (f.version.size == 0 || !text || !text->plain() ||
      open.read(f.version.size - 1, 1, last) != 1U)
    return std::nullopt;
  return last.text().back();
}

bool FileLoader::plan_cut(TrackedFile& f) {
  if (numbers_ == nullptr || f.progress == Progress::kRefused || numbers_->is_ahead(f.source))
    return false;
  if (f.forced_end > f.stored.bytes) f.forced_end = 0;
  const bool settles = options_.settle_ms || reads_tables_;
  const bool time_ends_records = settles || framer_.joins_lines();
  const bool has_new_text = f.version.size > f.stored.bytes;
  if (!time_ends_records || !has_new_text || whole_ || options_.piped) return false;
  const auto open = open_file(f);
  const std::optional<char> last = open ? last_byte(f, **open) : std::nullopt;
  if (!last) return false;
  const bool ended = last == options_.framing.delimiter.back();
  if (ended ? !framer_.joins_lines() || f.last_change.until_idle(kRecordIdleMs) > 0
            : !settles || f.gone() || !settle_status(f, **open).finished())
    return false;
  f.forced_end = f.version.size;
  return true;
}

void FileLoader::advance(Reading& r, const TextParser::ParseProgress& parsed) {
  const auto consume = [&](std::string_view text) {
    r.consumed.extend(text);
    r.recent = last_bytes(r.recent + std::string(last_bytes(text)));
  };
  TrackedFile& f = r.file;
  f.has_records = f.has_records || parsed.has_record;
  f.is_partial = f.is_partial || parsed.has_skipped_title;
  consume(buffer_.text().substr(0, parsed.boundary));
  if (parsed.position) {
    touch(f);
    if (f.stored != r.consumed) f.hold = TrackedFile::Hold::kNone;
    f.stored = r.consumed;
    f.tail = TextChecksum::of(r.recent);
    f.parser_position = *parsed.position;
    if (!options_.piped) f.dialect = framer_.dialect();
    if (f.stored.bytes <= std::int64_t{TrackedFile::kHeadBytes} && f.stored.bytes > f.head.bytes)
      f.head = f.stored;
    dirty_ = true;
  }
  consume(buffer_.text().substr(parsed.boundary, parsed.used - parsed.boundary));
  buffer_.consume_front(parsed.used);
}

Result<bool> FileLoader::parse_buffer(Reading& r, std::size_t bytes, bool eof) {
  buffer_.make_room(JsonRecordParser::kPadding);
  for (;;) {
    framer_.invalid = r.text.invalid_in(buffer_.text());
    TextParser::ParseProgress parsed;
    auto more = parser_.parse(buffer_.text().substr(0, bytes), eof, parsed);
    advance(r, parsed);
    if (!more || !*more) return more;
    // The wait for the next record must not keep a transaction open.
    const bool waits_long = parsed.has_more && numbers_ != nullptr && options_.rate.value_or(1) < 1;
    TRY((parsed.needs_checkpoint || waits_long) && !in_atomic_load()
            ? checkpoint(Producer::Save::kNow)
            : checkpoint_if_due());
    if (!parsed.has_more) return true;
    bytes -= parsed.used;
  }
}

/// Appends `got` bytes of text to the buffer. Fails with Errc::kDeleted if the file was truncated,
/// because those bytes may then belong to its new content.
Result<void> FileLoader::read_more(Reading& r, std::size_t& got) {
  std::size_t bytes =
      options_.rate ? Input::kRatedReadBytes : std::max(Input::kReadBytes, buffer_.size() / 2);
  if (r.file.forced_end > r.file.stored.bytes)
    bytes = std::min(bytes, static_cast<std::size_t>(r.file.forced_end - r.text.position()));
  const std::int64_t before = r.text.file_position();
  TRY_ASSIGN(got, r.text.read(buffer_, bytes));
  bytes_done_ += r.text.file_position() - before;
  if (!r.text.plain()) return {};
  Buffer again;
  TRY(r.open.read(r.guard_at, static_cast<std::size_t>(r.guard.bytes), again));
  if (TextChecksum::of(again.text()) != r.guard ||
      (got == 0 && bytes > 0 && r.text.position() < r.file.version.size))
    return fail(Errc::kDeleted, "truncated");
  if (got == 0) return {};
  r.guard = TextChecksum::of(last_bytes(buffer_.text()));
  r.guard_at = r.text.position() - r.guard.bytes;
  return {};
}

Result<FileLoader::Next> FileLoader::await_compressed_rest(Reading& r, const Error& truncated) {
  TrackedFile& f = r.file;
  if (reads_finished()) return fail(truncated);
  const SettleStatus finish =
      check_settle_status(r.open, f.version, f.last_change, options_.settle_ms.value_or(0));
  const bool arriving = !finish.finished() || (finish.writers_unseen && !options_.settle_given &&
                                               f.last_change.until_idle(kArrivingMs) > 0);
  if (!arriving && !options_.follow) return fail(truncated);
  f.progress = Progress::kHeldBack;
  f.hold = arriving ? TrackedFile::Hold::kUnsettled : TrackedFile::Hold::kNone;
  dirty_ = true;
  if (!arriving) {
    report_once(f, "truncated",
                {Level::kWarning, fmt::format("{}; waiting for the rest", truncated.summary())});
    f.due_ms = TrackedFile::kNever;
  } else if (options_.follow) {
    // Each check decompresses it again, so this one serves only to report a sender that gave up.
    check_again(f, std::max(finish.wait_ms, kArrivingMs));
  } else {
    report_once(f, "held",
                {Level::kRoutine,
                 fmt::format("'{}' is still arriving; a later run loads the rest", f.path)});
  }
  return Next::kContinue;
}

Result<FileLoader::Next> FileLoader::finish_text(Reading& r) {
  TrackedFile& f = r.file;
  if (in_atomic_load() && !r.open.version().value_or(f.version).has_same_text(f.version))
    return changed_since_scan(f);
  if (const auto ended = r.text.end(); !ended) return await_compressed_rest(r, ended.error());
  const bool has_unended_row = ends_rows_by_age() && has_tail(r) && !f.gone() &&
                               (reads_tables_ || is_whole_object(options_.framing, buffer_.text()));
  const TextEnding end{
      .follow = options_.follow,
      .settles = options_.settle_ms || has_unended_row,
      .whole = whole_,
      .immutable = reads_finished() || r.text.compressed(),
      .resumed = f.forced_end > f.stored.bytes && f.forced_end == r.text.position(),
      .has_tail = has_tail(r),
      .deleted = f.gone()};
  std::optional<SettleStatus> finish;
  if (needs_finish_check(end)) {
    if (has_unended_row && !wait_until_idle(f)) return Next::kStop;
    finish = settle_status(f, r.open);
  }
  TextState state = decide_text_state(end, finish && finish->finished());
  if (state == TextState::kAbandoned) {
    f.open.reset();
    TRY(tracker_.report_skipped_text(
        fmt::format("'{}' was deleted before it was finished; the unfinished {}-byte record at its "
                    "end is not loaded",
                    f.path, r.text.position() - f.stored.bytes)));
    return Next::kContinue;
  }
  if (state == TextState::kCheckRotation)
    state = tracker_.is_closed(f, r.open) ? TextState::kClosed : TextState::kOpen;
  if (state != TextState::kOpen && r.text.holds_back()) {
    r.text.set_finished();
    std::size_t got = 0;
    TRY(read_more(r, got));
  }
  return load_tail(r, end, state, finish);
}

/// Loads as much of the tail as plan_tail() allows.
Result<FileLoader::Next> FileLoader::load_tail(Reading& r, const TextEnding& end, TextState state,
                                               const std::optional<SettleStatus>& finish) {
  TrackedFile& f = r.file;
  const bool joins = framer_.joins_lines() || options_.pipes_records;
  const std::size_t lines = joins ? buffer_.text().rfind('\n') + 1 : 0;
  if (options_.pipes_records && lines > 0 && state == TextState::kOpen && !end.resumed) {
    // Another pass would give the last record a run of its own.
    if (!wait_until_idle(f)) return Next::kStop;
    // The record may have gone on while the command was reading.
    if (r.open.version().value_or(f.version).size > f.version.size) return Next::kContinue;
  }
  const bool idle = is_skipping() || f.last_change.until_idle(kRecordIdleMs) == 0;
  const TailPlan plan = plan_tail(end, state, {buffer_.size(), lines, !framer_.at_record(), idle});
  if (plan.action != TailPlan::Action::kLeave) {
    if (plan.action == TailPlan::Action::kSaveAndLoad) {
      f.forced_end = r.consumed.bytes + static_cast<std::int64_t>(plan.bytes);
      touch(f);
      // A checkpoint would end the run of --pipe. A rerun notices if the line has changed.
      if (!options_.piped) TRY(checkpoint(Producer::Save::kNow));
    }
    const auto more = parse_buffer(r, plan.bytes, true);
    if (!more) f.forced_end = 0;
    TRY(more);
    if (!*more) return Next::kStop;
    if (end.resumed && !in_atomic_load() && !(r.text.plain() && f.forced_end == f.version.size))
      return Next::kRescan;
  }
  return update_progress(r, state, finish, !idle && lines > 0);
}

/// Marks the file as stored, or holds back what remains of its tail.
Result<FileLoader::Next> FileLoader::update_progress(Reading& r, TextState state,
                                                     const std::optional<SettleStatus>& finish,
                                                     bool ends_by_pause) {
  TrackedFile& f = r.file;
  // Of the records that a program has processed, only the last can be compared.
  if (ResumeFile* const file = producer_.resume_file();
      numbers_ != nullptr && file->options.has_program && numbers_->is_ahead(f.source))
    TRY(file->decide(
        fmt::format(
            "'{}' has fewer records than an interrupted run processed, so its last ones may be new",
            f.path),
        "", "leave them out, which may lose them"));
  if (numbers_ != nullptr) numbers_->abandon(f.source);
  if (state != TextState::kOpen && f.rotated()) f.open.reset();
  dirty_ = true;
  if (!has_tail(r) && (state == TextState::kComplete || !whole_)) {
    if (!f.all_stored() && removed_.contains(f.as_removed()))
      report_once(
          f, "again",
          {Level::kWarning,
           fmt::format("'{}' has the same name and text as a file that --after has removed; "
                       "its records are stored again",
                       f.path),
           {"a sender that retries, or a sync that keeps its source, delivers files again"}});
    if (!f.all_stored()) f.progress = Progress::kStored;
    f.hold = TrackedFile::Hold::kNone;
    if (f.gone() && f.open && options_.settle_ms && tracker_.is_closed(f, r.open)) f.open.reset();
  } else {
    hold_back(r, finish, ends_by_pause);
  }
  return Next::kContinue;
}

void FileLoader::hold_back(Reading& r, const std::optional<SettleStatus>& finish,
                           bool ends_by_pause) {
  TrackedFile& f = r.file;
  f.progress = Progress::kHeldBack;
  f.hold = finish ? TrackedFile::Hold::kUnsettled : TrackedFile::Hold::kUnfinishedLine;
  // With -f, a writer gets a moment to finish its line before anything is reported.
  const std::int64_t idle_in_ms = f.last_change.until_idle(kRecordIdleMs);
  if (options_.follow && f.rotated())
    return check_again(f, ends_by_pause ? std::min(idle_in_ms, kRecheckFileMs) : kRecheckFileMs);
  if (options_.follow && idle_in_ms > 0 && (ends_by_pause || !finish))
    return check_again(f, idle_in_ms);
  const bool needs_settle = finish && finish->writers_unseen && ends_rows_by_age();
  if (options_.follow && finish && !needs_settle) return await_finish(f, *finish);
  if (!options_.follow && last_pass_ != LastPass::kBegun && (ends_by_pause || f.rotated())) {
    last_pass_ = LastPass::kNeeded;
    return;
  }
  if (options_.follow) f.due_ms = TrackedFile::kNever;
  if (!finish) return report_held_back(r);
  if (needs_settle)
    return report_once(
        f, "stalled",
        {Level::kWarning,
         fmt::format("'{}': the last row has no newline and is held back, because spool cannot see "
                     "whether the file is still being written",
                     f.path),
         {"--settle DUR stores it once the file has not changed for DUR"}});
  report_once(f, "held",
              {Level::kRoutine, fmt::format("'{}': the {}-byte tail is held back, because the file "
                                            "is still being written or has not settled",
                                            f.path, r.text.position() - f.stored.bytes)});
}

/// Reports a tail that is held back without --settle. A live log often ends within a line, which
/// only needs advice. In a file that its writer has left, the line would wait forever.
void FileLoader::report_held_back(Reading& r) {
  TrackedFile& f = r.file;
  const std::string text = fmt::format(
      "'{}': an unfinished {}-byte record at the end is held back until it is complete or the file "
      "is rotated",
      f.path, r.text.position() - f.stored.bytes);
  const Hints hints{options_.follow ? "--settle DUR stores it once the file is finished"
                                    : "use --complete if the file is finished"};
  const OpenFile::Writers writers = r.open.writers();
  if (writers != OpenFile::Writers::kSome) {
    const std::int64_t wait_ms = f.last_change.until_idle(
        writers == OpenFile::Writers::kUnknown ? kUnseenWriterMs : kArrivingMs);
    if (wait_ms == 0) return report_once(f, "stalled", {Level::kWarning, text, hints});
    check_again(f, wait_ms);
  }
  if (is_first_report(f, "held")) tracker_.advice().give("held", text, hints);
}

Result<TextParser::Purpose> FileLoader::purpose_of(const TrackedFile& f, const OpenFile& open) {
  using Purpose = TextParser::Purpose;
  if (is_skipping()) return Purpose::kSkip;
  if (is_blocked(f)) return Purpose::kCatchUp;
  if (!options_.pipes_archives) return Purpose::kLoad;
  TRY_ASSIGN(FileText text, FileText::open(open, tracker_.decoding(f), f.version.size));
  TRY_ASSIGN(const std::string start, text.start(TrackedFile::kLeadBytes));
  if (archive_format_of(start).empty()) return Purpose::kLoad;
  if (options_.framing.skip_lines > 0 || !options_.encoding.empty())
    tracker_.advice().give(
        "archive",
        fmt::format("'{}' goes to the command whole, without --skip-lines or --encoding", f.path));
  return Purpose::kArchive;
}

/// Positions count converted text, so a file can go on in another encoding only if that gives the
/// same stored text.
Result<void> FileLoader::match_stored_encoding(TrackedFile& f) {
  DiskInspector& inspector = tracker_.inspector();
  f.earlier_encoding.reset();
  f.fits_encoding = f.fits_encoding || !f.begun();
  if (f.fits_encoding || f.gone()) return {};
  const FoundFile found{.path = f.path, .version = f.version, .active_path = f.active_path};
  TRY_ASSIGN(const auto others, inspector.encodings_to_try(found, f));
  f.fits_encoding = others.empty();
  if (f.fits_encoding) return {};
  // A run that was killed before its first checkpoint has saved only the head.
  const TextChecksum known = f.stored.bytes > 0 ? f.stored : f.head;
  TRY_ASSIGN(const auto now, inspector.compare(found, known));
  f.fits_encoding = now.begins_with_it();
  if (f.fits_encoding) {
    f.head = std::min(f.head, known);  // The text after that may read differently now.
    return {};
  }
  TRY_ASSIGN(const auto earlier, inspector.earlier_encoding(found, f));
  if (earlier) f.earlier_encoding = earlier->name;
  if (!earlier || !earlier->has_more) return {};
  const auto old = earlier->name.empty() ? std::nullopt : f.earlier_encoding;
  return fail(
      Errc::kConflict,
      fmt::format("'{}' was begun {}, and the new encoding would change its stored text", f.path,
                  old ? "with --encoding " + *old : "without --encoding"),
      {"to finish that file with the old encoding, " + advisor_.rerun_hint(f, {{"encoding", old}}),
       "undo any other edit of the command for that run, and add --complete if the last line has "
       "no newline",
       "for a log that still grows, keep the old command until the log is rotated"});
}

Result<FileLoader::Next> FileLoader::read_text(TrackedFile& f) {
  TRY(match_stored_encoding(f));
  TRY_ASSIGN(const auto open, open_file(f));
  sync_source(f);
  TRY_ASSIGN(FileText text, FileText::open(*open, tracker_.decoding(f), f.version.size));
  if (f.stored.bytes == 0) text_index_.files.erase(f.version.id);
  TRY_ASSIGN(std::string recent, text.skip_to(f.stored.bytes));
  bytes_done_ += text.file_position();
  if (TextChecksum::of(recent) != f.tail) {
    text_index_.files.erase(f.version.id);
    if (!f.gone()) return changed_since_scan(f);
    f.open.reset();
    return Next::kContinue;
  }
  if (in_atomic_load()) text.set_finished();
  const TextChecksum guard = f.stored.bytes > 0 ? f.tail : f.head;
  Reading r{
      f, *open, std::move(text), f.stored, std::move(recent), f.stored.bytes - f.tail.bytes, guard};
  buffer_.clear();
  if (f.progress == Progress::kHeldBack) f.progress = Progress::kUnread;
  const bool blank = r.recent.find_first_not_of('\0') == std::string::npos;
  const TrackedFile* const before = blank ? tracker_.predecessor(f) : nullptr;
  framer_.csv().inherited =
      before != nullptr && before->path != f.active_path ? before->dialect : "";
  // After copytruncate, a writer without O_APPEND goes on at its old position and leaves a hole.
  // A rotation must give the same records after it is compressed.
  bool in_hole = before != nullptr && (!r.text.compressed() || f.rotated()) && decompresses_;
  TRY_ASSIGN(const TextParser::Purpose purpose, purpose_of(f, *open));
  mark_if_partial(f);
  parser_.begin_file(f, purpose);
  if (options_.piped) pipe_runs_.begin_run(f.dialect.empty() ? framer_.csv().inherited : f.dialect);
  // Reaching the position in a compressed file again costs as much as the turn.
  const std::int64_t turn_end =
      f.stored.bytes + std::max(kTurnBytes * (1 + watch_.scan_ms() / kTurnScanMs),
                                r.text.plain() ? 0 : f.stored.bytes);
  // The end of the file, and not a delimiter, may have ended the last stored record.
  bool was_ended = f.stored.bytes > 0 && !reads_tables_ &&
                   (f.forced_end == f.stored.bytes || reads_finished() || r.text.compressed());
  const bool is_within_row =
      reads_tables_ && !r.recent.ends_with('\n') && !r.recent.ends_with('\r');
  if (f.stored.bytes > 0)
    framer_.resume(is_within_row ? within_csv_row(f.parser_position) : f.parser_position,
                   f.dialect);
  if (numbers_ != nullptr) numbers_->select(f.source);
  for (;;) {
    std::size_t got = 0;
    TRY(read_more(r, got));
    if (got == 0) return finish_text(r);
    if (in_hole) {
      const std::size_t zeros = std::min(buffer_.text().find_first_not_of('\0'), buffer_.size());
      advance(r, {.used = zeros, .boundary = zeros, .position = framer_.mark()});
      in_hole = buffer_.empty();
    }
    // A newline that comes late belongs to the stored line, and is no empty one.
    if (const std::size_t newline = leading_newline_bytes(buffer_.text());
        was_ended && newline > 0 && options_.parses_json_lines && !r.recent.ends_with('\n')) {
      advance(r, {.used = newline, .boundary = newline, .position = framer_.mark()});
      was_ended = false;
    }
    if (std::exchange(was_ended, false) && purpose != TextParser::Purpose::kArchive &&
        splits_record(options_.framing, r.recent, buffer_.text())) {
      f.is_partial = true;
      report_once(f, "grew",
                  {Level::kWarning,
                   fmt::format("'{}' grew after its unfinished last record was stored; the "
                               "rest becomes another record",
                               f.path)});
    }
    TRY_ASSIGN(const bool more, parse_buffer(r, buffer_.size(), false));
    if (!more) return Next::kStop;
    advisor_.show_progress(bytes_done_, bytes_total_);
    const bool takes_turns =
        options_.follow && !is_skipping() && !in_atomic_load() && !options_.piped;
    const bool is_between_records = f.stored == r.consumed;
    if (takes_turns && f.stored.bytes >= turn_end && is_between_records) return Next::kBacklog;
  }
}

Result<FileLoader::Next> FileLoader::read(TrackedFile& f) {
  const std::int64_t before = f.stored.bytes;
  const std::int64_t skipped_before = tracker_.counters().totals().skipped;
  auto next = read_text(f);
  if (tracker_.counters().totals().skipped > skipped_before) f.has_skipped_records = true;
  if (!options_.piped || next == Next::kStop || (!next && in_atomic_load())) return next;
  // What was read of a file before it was truncated is all that there will be.
  const bool whole = next || next.error().code == Errc::kDeleted;
  if (whole && f.stored.bytes > before) {
    rest_until_ms_ = pass_began_ms_ + options_.rest_ms;
    touch(f);
    // This checkpoint waits for the command, and is saved with its output.
    if (!in_atomic_load()) TRY(checkpoint(Producer::Save::kBeside));
  }
  const bool goes_on = pipe_runs_.end_run(whole ? Result<void>() : fail(next.error()), f.dialect);
  return goes_on || !whole ? next : Next::kStop;
}

}  // namespace spool
