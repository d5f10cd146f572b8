#include "files/file_loader.h"

#include <algorithm>
#include <sys/resource.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "files/file_disposal.h"
#include "files/file_names.h"
#include "files/input.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

using Save = Producer::Save;

constexpr std::int64_t kCheckpointMs = 500;
/// A checkpoint copies the notes of all files, so with many they are further apart.
constexpr std::int64_t kFilesPerCheckpointMs = 25;
/// From the start of one reading to the next: at least, and while a record waits for a timeout.
constexpr std::int64_t kLookRestMs = 10;
constexpr std::int64_t kLookTimedMs = 200;
/// A follower turns to the other files after so much text, or more where a look takes long.
constexpr std::int64_t kTurnBytes = std::int64_t{16} << 20;
/// At most so many files stay open, and at most this fraction of the limit on descriptors.
constexpr rlim_t kOpenFilesMax = 4096;
constexpr rlim_t kOpenFilesShare = 8;
constexpr std::string_view kSettingsNote = "options ";

/// Makes the next look check the file's content, even if its size and time are the same.
tl::unexpected<Error> changed_since_look(TrackedFile& file) {
  file.version.modified_ns = 0;
  return fail(Errc::kDeleted, "changed since the look");
}

std::string_view last_bytes(std::string_view text) {
  return text.substr(text.size() - std::min(text.size(), FileText::kTailBytes));
}

}  // namespace

FileLoader::FileLoader(const FileOptions& options, FileTracker::Options tracking,
                       std::vector<TrackedFile> files, Framer& framer, TextTaker& taker,
                       Producer& producer)
    : options_(options),
      quiet_(tracking.quiet),
      say_(tracking.say),
      tracker_(std::move(tracking), std::move(files)),
      framer_(framer),
      taker_(taker),
      producer_(producer),
      watch_(tracker_.finder(), options.follow) {}

Result<std::unique_ptr<FileLoader>> FileLoader::open(const FileOptions& options,
                                                     FileTracker::Options tracking, Framer& framer,
                                                     TextTaker& taker, Producer& producer,
                                                     const Handles& handles) {
  const ResumeFile* const resume = producer.resume_file();
  const std::vector<std::string> none;
  const auto& notes = resume != nullptr ? resume->next.notes : none;
  std::vector<TrackedFile> files;
  files.reserve(notes.size());
  for (const std::string& note : notes) {
    if (note.starts_with(kSettingsNote)) continue;
    auto file = TrackedFile::from_note(note);
    if (!file)
      return fail(Errc::kConflict,
                  fmt::format("'{}' was written by a newer spool, or is damaged", tracking.state));
    if (const auto open = handles.find(file->source); open != handles.end())
      if (const auto version = open->second->version(); version && version->id == file->version.id)
        file->open = open->second;
    files.push_back(std::move(*file));
  }
  std::unique_ptr<FileLoader> out(
      new FileLoader(options, std::move(tracking), std::move(files), framer, taker, producer));
  out->skipping_ = options.skip_existing && notes.empty();
  TRY(out->tracker_.check());
  return out;
}

FileLoader::Handles FileLoader::handles() {
  Handles out;
  for (const TrackedFile& f : tracker_.files())
    if (f.open) out[f.source] = f.open;
  return out;
}

void FileLoader::notice(TrackedFile& file, const std::string& text) const {
  if (!std::exchange(file.noticed, true) && !quiet_) say_(text);
}

Result<void> FileLoader::checkpoint(Save save) {
  if (numbers_ == nullptr || skipping_) return {};
  ResumeFile& file = *producer_.resume_file();
  std::vector<std::string>& notes = file.next.notes;
  const std::vector<TrackedFile>& files = tracker_.files();
  bool changed = notes.size() != files.size() + 1;
  notes.resize(files.size() + 1);
  notes.front() = settings_note_;
  const auto update = [&](const TrackedFile& f) {
    std::string& note = notes[static_cast<std::size_t>(&f - files.data()) + 1];
    const std::string before = std::exchange(note, f.note());
    changed = changed || note != before;
  };
  if (!touched_) std::ranges::for_each(files, update);
  if (touched_) std::ranges::for_each(*touched_, [&](const TrackedFile* f) { update(*f); });
  touched_.emplace();
  dirty_ = false;
  if (save != Save::kBeside || changed) {
    file.ended = save == Save::kLast;
    const std::int64_t before = file.state.done.count;
    TRY(producer_.checkpoint(save));
    if (file.state.done.count > before) taker_.note_working();
  }
  checkpointed_ms_ = steady_ms();
  checkpoint_ms_ = checkpointed_ms_ + kCheckpointMs;
  return {};
}

Result<void> FileLoader::checkpoint_if_due() {
  if (numbers_ == nullptr || !dirty_) return {};
  checkpoint_ms_ = std::max(
      checkpoint_ms_, checkpointed_ms_ + std::ssize(tracker_.files()) / kFilesPerCheckpointMs);
  if (steady_ms() < checkpoint_ms_ && !producer_.checkpoint_due(false)) return {};
  return checkpoint(Save::kBeside);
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
    if (f.wanted && !f.rotated()) files.push_back(&f);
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

/// Reports what is wrong with one file or folder. The others are loaded, and the command fails at
/// its end.
Result<void> FileLoader::set_aside(const Error& why) {
  set_aside_ = why.code;
  if (!told_.insert(why.message()).second) return {};
  return tracker_.account().skip_file(why.message(), true);
}

/// The one rule for --settle, --complete and -w.
bool FileLoader::is_finished(const TrackedFile& file, const OpenFile& open) {
  if (!file.idle_for(options_.settle_ms.value_or(0))) return false;
  const OpenFile::Writers writers = open.writers();
  if (writers == OpenFile::Writers::kUnknown && options_.settle_ms > 0 && !quiet_ &&
      !std::exchange(told_of_writers_, true))
    say_(
        fmt::format("cannot see whether '{}' is open for writing, which only its owner and root "
                    "can on a local file system; time alone decides that it is finished",
                    file.path));
  // A writer may have added more before it left.
  return writers != OpenFile::Writers::kSome &&
         open.version().value_or(file.version).size == file.version.size;
}

/// Notes how a file begins that has nothing stored yet. True if that must be saved.
Result<bool> FileLoader::fingerprint(TrackedFile& file) {
  if (file.stored.bytes > 0 || file.stalled) return false;
  TRY_ASSIGN(const auto open, open_file(file));
  TRY_ASSIGN(FileText text,
             FileText::open(*open, tracker_.decoding(file.path, file.path == file.home),
                            file.version.size));
  TRY_ASSIGN(const std::string start, text.start(TrackedFile::kHeadBytes));
  if (!file.head.begins(start)) return changed_since_look(file);
  if (const auto packing = packing_of(start);
      !packing.empty() && tracker_.decoding({}, true).unpack) {
    file.failed = true;
    TRY(set_aside({Errc::kInvalid, 0,
                   fmt::format("cannot load '{}', because {} files cannot be unpacked", file.path,
                               packing)}));
    return false;
  }
  if (tracker_.may_be_draft(file, start)) {
    timed_.insert(file.path);
    return false;
  }
  if (!start.empty() && !std::exchange(file.inspected, true)) taker_.inspect(file.path, start);
  file.lead = TrackedFile::lead_of(start);
  file.head = Sample::of(start);
  return true;
}

/// Notes where the end of a file will end a record, so that one checkpoint serves all such files.
/// True if that must be saved.
bool FileLoader::plan_cut(TrackedFile& f) {
  if (numbers_ == nullptr || f.failed || numbers_->is_ahead(f.source)) return false;
  if (f.cut > f.stored.bytes) f.cut = 0;
  if ((!options_.settle_ms && !framer_.joins_lines()) || f.version.size <= f.stored.bytes ||
      options_.framing.mode == FramingOptions::Mode::kWhole)
    return false;
  const auto open = open_file(f);
  if (!open) return false;
  const auto text = FileText::open(**open, tracker_.decoding(f.path, f.path == f.home));
  Buffer last;
  if (!text || !text->plain() || (*open)->read(f.version.size - 1, 1, last) != 1U) return false;
  const bool ended = last.text().back() == options_.framing.delimiter.back();
  if (ended ? !framer_.joins_lines() || !f.idle_for(kRecordIdleMs)
            : !options_.settle_ms || !is_finished(f, **open))
    return false;
  f.cut = f.version.size;
  return true;
}

/// Moves the file's position behind what was taken.
void FileLoader::advance(Reading& r, const TextTaker::Taken& taken) {
  const auto pass = [&](std::string_view text) {
    r.used.extend(text);
    r.recent = last_bytes(r.recent + std::string(last_bytes(text)));
  };
  pass(buffer_.text().substr(0, taken.settled));
  if (taken.settled > 0) {
    TrackedFile& f = r.file;
    if (touched_) touched_->insert(&f);
    f.stored = r.used;
    f.tail = Sample::of(r.recent);
    f.mark = taken.mark;
    f.dialect = framer_.dialect();
    if (f.stored.bytes <= std::int64_t{TrackedFile::kHeadBytes} && f.stored.bytes > f.head.bytes)
      f.head = f.stored;
    dirty_ = true;
  }
  pass(buffer_.text().substr(taken.settled, taken.used - taken.settled));
  buffer_.consume_front(taken.used);
}

/// Makes records of the first `bytes` of the buffer. False to stop.
Result<bool> FileLoader::take(Reading& r, std::size_t bytes, bool eof) {
  buffer_.make_room(JsonRecordParser::kPadding);
  for (;;) {
    TextTaker::Taken taken;
    auto more = taker_.take(buffer_.text().substr(0, bytes), eof, taken);
    if (taker_.take_lacking()) r.file.fate = TrackedFile::Fate::kLacking;
    advance(r, taken);
    if (!more || !*more) return more;
    TRY(checkpoint_if_due());
    if (!taken.partial) return true;
    bytes -= taken.used;
  }
}

/// Errc::kDeleted if the file was truncated, so that what was read may belong to its new content.
Result<void> FileLoader::read_more(Reading& r, std::size_t& got) {
  std::size_t bytes =
      options_.rate ? Input::kRatedReadBytes : std::max(Input::kReadBytes, buffer_.size() / 2);
  if (r.file.cut > r.file.stored.bytes)
    bytes = std::min(bytes, static_cast<std::size_t>(r.file.cut - r.text.position()));
  const std::int64_t before = r.text.file_position();
  TRY_ASSIGN(got, r.text.read(buffer_, bytes));
  bytes_done_ += r.text.file_position() - before;
  if (!r.text.plain()) return {};
  Buffer again;
  TRY(r.open.read(r.guard_at, static_cast<std::size_t>(r.guard.bytes), again));
  if (Sample::of(again.text()) != r.guard ||
      (got == 0 && bytes > 0 && r.text.position() < r.file.version.size))
    return fail(Errc::kDeleted, "truncated");
  if (got == 0) return {};
  r.guard = Sample::of(last_bytes(buffer_.text()));
  r.guard_at = r.text.position() - r.guard.bytes;
  return {};
}

/// Decides about the rest of the buffer, which is not a record unless the text ends here.
Result<FileLoader::Next> FileLoader::finish_text(Reading& r) {
  TrackedFile& f = r.file;
  if (const auto ended = r.text.end(); !ended) {
    if (!options_.follow) return fail(ended.error());
    notice(f, fmt::format("warning: {}; waiting for the rest", ended.error().message()));
    f.stalled = true;
    return Next::kOn;
  }
  const bool whole = options_.framing.mode == FramingOptions::Mode::kWhole;
  const bool complete = r.text.packed() || (whole && is_finished(f, r.open));
  const bool settles = options_.settle_ms && !whole && !buffer_.empty();
  const bool resumed = f.cut > f.stored.bytes && f.cut == r.text.position();
  const bool closed =
      complete ||
      (!resumed && !whole &&
       ((options_.settle_ms && (settles || !options_.follow) && is_finished(f, r.open)) ||
        tracker_.is_closed(f, r.open)));
  const std::size_t lines = framer_.joins_lines() ? buffer_.text().rfind('\n') + 1 : 0;
  const bool idle = f.skips || f.idle_for(kRecordIdleMs);
  if (closed || resumed || (idle && lines > 0)) {
    const std::size_t bytes = closed || resumed ? buffer_.size() : lines;
    if (!complete && !resumed && bytes > 0) {
      f.cut = r.used.bytes + static_cast<std::int64_t>(bytes);
      if (touched_) touched_->insert(&f);
      TRY(checkpoint(Save::kNow));
    }
    const auto more = take(r, bytes, true);
    if (!more) f.cut = 0;
    TRY(more);
    if (!*more) return Next::kStop;
    if (resumed && !(r.text.plain() && f.cut == f.version.size)) return Next::kLookAgain;
  }
  // Of the records that a program has processed, only the last can be compared.
  if (ResumeFile* const file = producer_.resume_file();
      numbers_ != nullptr && file->options.has_program && numbers_->is_ahead(f.source))
    TRY(file->decide(
        fmt::format(
            "'{}' has fewer records than an interrupted run processed, so its last ones may be new",
            f.path),
        "", "leave them out, which may lose them"));
  if (numbers_ != nullptr) numbers_->abandon(f.source);
  if (closed && f.rotated()) f.open.reset();
  f.done = buffer_.empty() && framer_.at_record() && (complete || !whole);
  const bool timed = !f.done && (f.rotated() || (settles && options_.follow) ||
                                 (!idle && (lines > 0 || options_.follow)));
  if (timed) timed_.insert(f.path);
  f.stalled = !f.done && !timed;
  dirty_ = true;
  if (!f.done && (last_pass_ || !timed) && (settles || whole))
    notice(f, fmt::format("'{}': the {}-byte tail is held back, because the file is still being "
                          "written or has not settled",
                          f.path, r.text.position() - f.stored.bytes));
  if (!f.done && (last_pass_ || !timed))
    notice(f, fmt::format("'{}': an unfinished {}-byte record at the end is held back "
                          "until it is complete or the file is rotated{}",
                          f.path, r.text.position() - f.stored.bytes,
                          options_.follow ? "; --settle DUR stores it once the file is finished"
                                          : "; use --complete if the file is finished"));
  return Next::kOn;
}

Result<FileLoader::Next> FileLoader::read(TrackedFile& f) {
  TRY_ASSIGN(const auto open, open_file(f));
  TRY_ASSIGN(FileText text,
             FileText::open(*open, tracker_.decoding(f.path, f.path == f.home), f.version.size));
  TRY_ASSIGN(std::string recent, text.skip_to(f.stored.bytes));
  bytes_done_ += text.file_position();
  if (Sample::of(recent) != f.tail) {
    if (!f.gone) return changed_since_look(f);
    f.open.reset();
    return Next::kOn;
  }
  const Sample guard = f.stored.bytes > 0 ? f.tail : f.head;
  Reading r{
      f, *open, std::move(text), f.stored, std::move(recent), f.stored.bytes - f.tail.bytes, guard};
  buffer_.clear();
  const bool blank = r.recent.find_first_not_of('\0') == std::string::npos;
  const TrackedFile* const before = blank ? tracker_.predecessor(f) : nullptr;
  framer_.csv().inherited = before != nullptr && before->path != f.home ? before->dialect : "";
  // After copytruncate, a writer without O_APPEND goes on at its old position and leaves a hole.
  bool in_hole = before != nullptr && r.text.plain() && tracker_.decoding({}, true).unpack;
  taker_.begin_file(f.path, f.name, f.skips);
  // Reaching the position in a compressed file again costs as much as the turn.
  const std::int64_t turn_end =
      f.stored.bytes + std::max(kTurnBytes * (1 + watch_.look_ms() / kLookRestMs),
                                r.text.plain() ? 0 : f.stored.bytes);
  if (f.stored.bytes > 0) framer_.resume(f.mark, f.dialect);
  if (numbers_ != nullptr) numbers_->select(f.source);
  for (;;) {
    std::size_t got = 0;
    TRY(read_more(r, got));
    if (got == 0) return finish_text(r);
    if (in_hole) {
      const std::size_t zeros = std::min(buffer_.text().find_first_not_of('\0'), buffer_.size());
      advance(r, {zeros, zeros, false, framer_.mark()});
      in_hole = buffer_.empty();
    }
    if (f.cut == f.stored.bytes && f.cut > 0 && !r.recent.ends_with('\n') && !framer_.transcodes())
      notice(f, fmt::format("warning: '{}' grew after its unfinished last record was stored; the "
                            "rest becomes another record",
                            f.path));
    TRY_ASSIGN(const bool more, take(r, buffer_.size(), false));
    if (!more) return Next::kStop;
    taker_.show_progress(bytes_done_, bytes_total_);
    if (options_.follow && !f.skips && f.stored.bytes >= turn_end && f.stored == r.used)
      return Next::kBacklog;
  }
}

Result<std::vector<TrackedFile*>> FileLoader::look_at_all() {
  const std::int64_t began = steady_ms();
  const bool first = tracker_.files().empty();
  touched_.reset();
  TRY_ASSIGN(std::vector<TrackedFile*> files, tracker_.look());
  watch_.looked(began);
  for (const Error& error : tracker_.take_unreadable())
    TRY(set_aside(error));
  if (!options_.after.value_or("").empty())
    for (const TrackedFile* f : files)
      TRY(prepare_destination(*options_.after, *f, tracker_.finder()));
  if (options_.follow) keep_recent_open();
  rotating_ = false;
  for (TrackedFile& f : tracker_.files()) {
    if (f.rotated() && f.open && f.done && tracker_.is_closed(f, *f.open) && !f.gone)
      f.open.reset();
    rotating_ = rotating_ || (f.rotated() && f.open);
    if (skipping_ && first) f.skips = true;
    if (numbers_ == nullptr) continue;
    numbers_->add(f.source);
    if (std::exchange(f.fresh, false) || (f.gone && !f.open)) numbers_->abandon(f.source);
  }
  return files;
}

/// The files to read, in that order.
Result<std::vector<TrackedFile*>> FileLoader::look(const Written& written) {
  if (written && !rotating_ && !options_.after)
    if (auto grown = tracker_.look_at(*written)) return std::move(*grown);
  if (options_.follow && steady_ms() < watch_.rested_ms() && !taker_.pause(watch_.rested_ms(), -1))
    return std::vector<TrackedFile*>();
  return look_at_all();
}

/// Whether an error of a file lets the others go on.
bool FileLoader::is_its_own(const Error& error) {
  const bool alone = options_.files.size() == 1 && !is_file_glob(options_.files.front());
  return (error.code == Errc::kInvalid || error.code == Errc::kTooLarge ||
          error.code == Errc::kIo) &&
         !producer_.failed() && !tracker_.account().strict() &&
         (options_.framing.on_bad == FramingOptions::OnBad::kSkip || (options_.follow && !alone));
}

/// Errc::kDeleted if a file changed since the look.
Result<FileLoader::Next> FileLoader::read_all(const Written& written) {
  TRY_ASSIGN(const std::vector<TrackedFile*> files, look(written));
  timed_.clear();
  bytes_total_ = bytes_done_;
  for (TrackedFile* f : files) {
    TRY_ASSIGN(const bool changed, fingerprint(*f));
    unsaved_start_ = plan_cut(*f) || changed || unsaved_start_;
    if (touched_) touched_->insert(f);
    bytes_total_ += f->version.size;
  }
  if (!skipping_ && std::exchange(unsaved_start_, false)) TRY(checkpoint(Save::kNow));
  std::set<std::string_view> behind;  // the homes of files with a backlog
  for (TrackedFile* f : files) {
    const bool draft = f->head.bytes == 0 && timed_.contains(f->path);
    if (draft || (f->stalled && !f->rotated()) || (f->done && !f->gone) || f->failed ||
        f->skips != skipping_ || behind.contains(f->home))
      continue;
    auto next = read(*f);
    if (touched_) touched_->insert(f);
    const bool moved = !next && next.error().code == Errc::kDeleted;
    // Text that is not stored may still be corrected.
    const bool ahead = numbers_ != nullptr && numbers_->is_ahead(f->source);
    if (!ahead && f->stored.bytes < f->head.bytes && !moved) f->head = f->stored;
    f->failed = !next && is_its_own(next.error());
    if (f->failed) TRY(set_aside(next.error()));
    if (next == Next::kBacklog) behind.insert(f->home);
    if (!f->failed && next != Next::kOn && next != Next::kBacklog) return next;
    f->skips = false;
  }
  if (std::exchange(skipping_, false)) {
    for (TrackedFile& f : tracker_.files())
      f.skips = false;
    return Next::kLookAgain;
  }
  return behind.empty() ? Next::kOn : Next::kBacklog;
}

/// --after
Result<void> FileLoader::dispose() {
  const std::string& folder = *options_.after;
  std::vector<TrackedFile*> leaving;
  for (TrackedFile& f : tracker_.files()) {
    if (!f.wanted || !f.done || f.gone || f.failed) continue;
    const auto open = open_file(f);
    if (const std::string_view why = reason_to_stay(f); !why.empty()) {
      notice(f, fmt::format("--after: '{}' stays, because {}", f.path, why));
    } else if (open && is_finished(f, **open)) {
      if (!folder.empty()) TRY(prepare_destination(folder, f, tracker_.finder()));
      f.fate = TrackedFile::Fate::kLeaving;
      leaving.push_back(&f);
    } else if (options_.follow) {
      timed_.insert(f.path);
    } else {
      notice(f, fmt::format("--after: '{}' stays until a run finds it finished", f.path));
    }
  }
  if (leaving.empty()) return {};
  touched_.reset();
  TRY(checkpoint(Save::kNow));
  std::set<std::string> folders;
  if (!folder.empty()) folders.insert(folder);
  for (TrackedFile* f : leaving) {
    folders.insert(folder_name(f->path));
    const auto done = dispose_of(*f, folder);
    f->failed = !done && done.error().code != Errc::kDeleted;
    if (f->failed) TRY(set_aside(done.error()));
  }
  for (const std::string& changed : folders)
    TRY(posix_fs().sync_dir(changed));
  tracker_.forget([](const TrackedFile& f) {
    return f.gone && !f.open && f.fate == TrackedFile::Fate::kLeaving;
  });
  touched_.reset();
  dirty_ = true;
  return {};
}

/// Until a file may have changed. False to stop.
bool FileLoader::wait(Written& written, std::int64_t began_ms) {
  const std::int64_t now = steady_ms();
  std::int64_t until = watch_.due_ms();
  if (!timed_.empty()) until = std::min(until, now + kLookTimedMs);
  if (dirty_ && numbers_ != nullptr) until = std::min(until, checkpoint_ms_);
  if (!dirty_) taker_.note_working();
  if (!taker_.pause(std::max(now + 1, began_ms + kLookRestMs), -1) ||
      !taker_.pause(until, watch_.fd()))
    return false;
  written = watch_.take_written();
  if (written) written->insert(timed_.begin(), timed_.end());
  return true;
}

Result<void> FileLoader::load() {
  for (Written written;;) {
    const std::int64_t began_ms = steady_ms();
    const auto next = read_all(std::exchange(written, std::nullopt));
    if (!next && (next.error().code != Errc::kDeleted || producer_.failed()))
      return fail(next.error());
    if (next == Next::kStop) return {};
    if (next == Next::kOn && options_.after) TRY(dispose());
    // A cluster shows records only once they are committed.
    if (next == Next::kOn && options_.follow && producer_.directory() == nullptr)
      checkpoint_ms_ = 0;
    TRY(checkpoint_if_due());
    if (next != Next::kOn) {
      if (!taker_.pause(steady_ms() + 1, -1)) return {};
    } else if (options_.follow) {
      if (!wait(written, began_ms)) return {};
    } else if (timed_.empty() || std::exchange(last_pass_, true) ||
               !taker_.pause(steady_ms() + kRecordIdleMs, -1)) {
      return set_aside_ ? fail(*set_aside_, options_.after
                                                ? "not every file could be loaded and disposed of"
                                                : "not every file could be loaded")
                        : Result<void>();
    }
  }
}

Result<void> FileLoader::run(const Settings& settings, RecordNumbers* numbers) {
  numbers_ = numbers;
  if (numbers_ == nullptr) return load();
  const std::string framing =
      fmt::format("{}{:08x} ", kSettingsNote, Sample::of(settings.framing).crc);
  const std::string contents = fmt::format(" {:08x}", Sample::of(settings.contents).crc);
  const std::string records = fmt::format("{}{:08x}", framing, Sample::of(settings.records).crc);
  settings_note_ = records + contents;
  const std::vector<std::string>& saved = producer_.resume_file()->next.notes;
  for (const TrackedFile& f : tracker_.files()) {
    numbers_->add(f.source);
    if (f.stored.bytes > 0 && !saved.front().starts_with(framing))
      return fail(Errc::kConflict,
                  fmt::format("'{}' belongs to a load with other framing options, such as --input: "
                              "use the same options, or another file to load everything again",
                              *options_.resume));
    if (numbers_->is_ahead(f.source) && !saved.front().starts_with(records))
      return fail(
          Errc::kConflict,
          fmt::format("the load of '{}' was interrupted, and had other options for "
                      "parsing, keys, partitions or dead letters; finish it with the same options",
                      f.path));
  }
  const auto begun = [](const TrackedFile& f) { return f.stored.bytes > 0; };
  if (!quiet_ && std::ranges::any_of(tracker_.files(), begun) && !saved.front().ends_with(contents))
    say_(
        fmt::format("warning: the last run with '{}' had other options for keys, schemas, "
                    "timestamps or --source-header; the new ones apply only to new records",
                    *options_.resume));
  // Marks the run as unfinished before its first record.
  unsaved_start_ = true;
  auto loaded = load();
  touched_.reset();
  if (!producer_.failed()) (void)checkpoint(Save::kLast);  // finish() has its error
  return producer_.failed() ? Result<void>() : loaded;
}

}  // namespace spool
