#include "engine/sources/files/tracked_file.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <numeric>
#include <sstream>

#include <fmt/format.h>

#include "backend/resume/checkpoint.h"
#include "backend/resume/resume_file.h"
#include "base/check.h"
#include "format/escapes.h"

namespace spool {
namespace {

using Place = TrackedFile::Place;
using Progress = TrackedFile::Progress;

/// The part of a file's progress that outlasts a run. The resume file has these numbers.
enum class SavedProgress : std::uint8_t { kUnread = 0, kStored = 1, kLeaving = 2, kSetAside = 3 };
/// What each SavedProgress is read as. FileTracker takes a kAbandoned atomic file for a refused one
/// if an argument still matches it.
constexpr std::array kRestoredProgress{Progress::kUnread, Progress::kStored, Progress::kLeaving,
                                       Progress::kAbandoned};

SavedProgress saved_progress(const TrackedFile& f) {
  if (f.progress == Progress::kStored) return SavedProgress::kStored;
  if (f.progress == Progress::kLeaving) return SavedProgress::kLeaving;
  return f.is_refused_or_abandoned() ? SavedProgress::kSetAside : SavedProgress::kUnread;
}

/// A note begins with one of these words. Older releases wrote the second.
constexpr std::string_view kInputNote = "input";
constexpr std::string_view kOldInputNote = "file";

/// Calls `visit` for each field that both kinds of note begin with. They differ in `first` and
/// `second`, which stand between the others.
void each_common_field(auto& f, auto& first, auto& second, auto visit) {
  const auto all = [&](auto&... fields) { (visit(fields), ...); };
  all(f.source, f.name, f.absolute_name, f.active_path, f.path, f.version.id.inode,
      f.version.id.birth, f.version.size, f.version.modified_ns, f.since_ns, first, second);
  for (auto* checksum : {&f.stored, &f.lead, &f.head, &f.tail})
    all(checksum->bytes, checksum->crc);
  all(f.stored.bytes > 0 ? f.parser_position.number : f.line_hashes.bits, f.parser_position.context,
      f.dialect, f.forced_end);
}

/// The fields of a note that are not members of TrackedFile.
struct SavedOutcome {
  /// Releases up to 0.10 also saved 3 to 15, as further reasons to keep the file.
  enum class Text : std::uint8_t { kRecords = 0, kOnlyHeader = 1, kSkippedRecords = 2, kLast = 15 };
  std::int64_t bytes_in_records = 0;  ///< Those releases subtracted the text that they left out.
  Text text = Text::kRecords;

  static SavedOutcome of(const TrackedFile& f) {
    return {f.stored.bytes, f.has_skipped_records                  ? Text::kSkippedRecords
                            : f.stored.bytes > 0 && !f.has_records ? Text::kOnlyHeader
                                                                   : Text::kRecords};
  }
  void apply(TrackedFile& f) const {
    f.has_records = f.stored.bytes > 0 && text != Text::kOnlyHeader;
    f.has_skipped_records = text == Text::kSkippedRecords;
    f.is_partial = f.is_partial || text > Text::kOnlyHeader || bytes_in_records < f.stored.bytes;
  }
};

void each_later_field(auto& f, auto& outcome, auto visit) {
  const auto all = [&](auto&... fields) { (visit(fields), ...); };
  all(f.version.changed_ns, f.version.attributes, f.last_change.stamped_ms, f.last_change.seen_ms,
      f.checked, f.copied.bytes, f.copied.crc, outcome.bytes_in_records, outcome.text);
}

/// Writes the fields of a note, separated by blanks. A text starts with a quote, and has \xNN for
/// awkward bytes; `=` repeats the text before it.
struct NoteWriter {
  std::string out{kInputNote};
  std::string_view last = {};

  void operator()(const std::string& text) {
    const bool same = std::exchange(last, text) == text;
    out += same ? " =" : " '";
    if (!same) append_note_text(text, out);
  }
  template <class Number>
  void operator()(const Number& n) {
    out += ' ';
    out += fmt::format_int(static_cast<std::uint64_t>(n)).c_str();
  }
};

/// Reads what NoteWriter writes. `good` stays false after the first malformed field.
struct NoteReader {
  std::istringstream in;
  bool good = true;
  std::string last = {};

  void operator()(std::string& field) {
    good = good && in >> field;
    const auto text = unescape(field);
    good = good && text && (text == "=" || text->starts_with('\''));
    if (good && text != "=") last = text->substr(1);
    field = last;
  }
  template <class Number>
  void operator()(Number& field) {
    std::uint64_t n = 0;
    good = good && in >> n;
    field = static_cast<Number>(n);
    good = good && static_cast<std::uint64_t>(field) == n;
    if constexpr (std::is_signed_v<Number>) good = good && field >= 0;
  }
  bool ended() { return (in >> std::ws).eof(); }
};

/// An old note says whether the file is gone and whether it is done, and may end in a fate, which
/// is 2 if the file was being disposed of. It does not prove that all of the text is stored.
void read_old_note(NoteReader& reader, TrackedFile& out) {
  bool gone = false;
  bool done = false;
  each_common_field(out, gone, done, std::ref(reader));
  int fate = 0;
  if (!reader.ended()) reader(fate);
  reader.good = reader.good && fate <= 2;
  out.place = gone                          ? Place::kGone
              : out.path == out.active_path ? Place::kActivePath
                                            : Place::kRotated;
  out.progress = fate == 2 ? Progress::kLeaving : done ? Progress::kStored : Progress::kUnread;
  out.has_records = out.stored.bytes > 0;
  out.is_partial = fate == 1 || out.stored.bytes > 0;
}

}  // namespace

TextChecksum TrackedFile::lead_of(std::string_view start) {
  return TextChecksum::of(start.substr(0, std::min(start.find('\n'), kLeadBytes - 1) + 1));
}

bool TrackedFile::is_changed(const FileVersion& now, const std::string& now_path) const {
  if (!now.has_same_text(version)) return true;
  // A writer may keep both size and time, as one does that allocates the file first.
  return version.changed_ns != 0 && now.changed_ns != version.changed_ns && now_path == path &&
         now.attributes == version.attributes;
}

void TrackedFile::observe(const FileVersion& now, const std::string& now_path) {
  // If all its text is stored, the scan has compared that.
  const bool changed = is_changed(now, now_path) && !(all_stored() && now.has_same_text(version));
  if (changed || last_change.seen_ms == 0) last_change = LastChange::of(now);
  if (changed && progress != Progress::kAbandoned) progress = Progress::kUnread;
  if (now_path != path && progress == Progress::kRefused) progress = Progress::kUnread;
  if (changed || now_path != path) due_ms = 0;
  if (changed) refused = synced = false;
  version = now;
  path = now_path;
}

void TrackedFile::rewind() {
  stored = tail = {};
  forced_end = 0;
  parser_position = {};
  dialect.clear();
  is_partial = has_records = has_skipped_records = false;
  progress = Progress::kUnread;
  hold = Hold::kNone;
  rewound = true;
}

void TrackedFile::check_invariants() const {
  CHECK(tail.bytes <= stored.bytes);
  CHECK(place != Place::kActivePath || path == active_path);
  CHECK(progress != Progress::kWaiting || !begun());
  CHECK(scope != Scope::kNamed || (place != Place::kGone && place != Place::kReplaced));
}

std::string TrackedFile::note() const {
  NoteWriter writer;
  const SavedProgress saved = saved_progress(*this);
  each_common_field(*this, place, saved, std::ref(writer));
  const SavedOutcome outcome = SavedOutcome::of(*this);
  each_later_field(*this, outcome, std::ref(writer));
  if (is_partial || hold != Hold::kNone) writer(is_partial);
  if (hold != Hold::kNone) writer(hold);
  writer.out.shrink_to_fit();
  return std::move(writer.out);
}

std::optional<TrackedFile> TrackedFile::from_note(const std::string& note) {
  NoteReader reader{std::istringstream(note)};
  std::string kind;
  reader.in >> kind;
  TrackedFile out;
  if (kind == kOldInputNote) {
    read_old_note(reader, out);
  } else if (kind == kInputNote) {
    SavedProgress saved{};
    each_common_field(out, out.place, saved, std::ref(reader));
    if (saved > SavedProgress::kSetAside) return std::nullopt;
    out.progress = kRestoredProgress.at(static_cast<std::size_t>(saved));
    SavedOutcome outcome;
    each_later_field(out, outcome, std::ref(reader));
    if (outcome.text > SavedOutcome::Text::kLast || outcome.bytes_in_records > out.stored.bytes)
      return std::nullopt;
    if (!reader.ended()) reader(out.is_partial);
    if (!reader.ended()) reader(out.hold);
    outcome.apply(out);
  } else {
    return std::nullopt;
  }
  const bool in_range = out.source <= kSourceIdBits && out.place <= Place::kGone &&
                        out.checked <= Checked::kHeadAndTail && out.hold <= Hold::kBadRecord;
  const bool consistent = out.tail.bytes <= out.stored.bytes &&
                          (out.place != Place::kActivePath || out.path == out.active_path);
  if (!reader.good || !reader.ended() || !in_range || !consistent) return std::nullopt;
  return out;
}

void ActivePathIndex::update() {
  order_.resize(files_.size());
  std::iota(order_.begin(), order_.end(), 0);
  std::ranges::stable_sort(
      order_, {}, [&](std::uint32_t i) { return std::string_view(files_[i].active_path); });
}

std::span<const std::uint32_t> ActivePathIndex::with(std::string_view active_path) const {
  return std::ranges::equal_range(order_, active_path, {}, [&](std::uint32_t i) {
    return std::string_view(files_[i].active_path);
  });
}

}  // namespace spool
