#include "engine/sources/files/file_checkpoint.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "format/escapes.h"
#include "format/values.h"

namespace spool {
namespace {

constexpr std::string_view kOptionsNote = "options ";
constexpr std::string_view kTimesNote = "began ";
/// Releases up to 0.10 wrote this late note for a file of which a program had dropped text.
constexpr std::string_view kPartialNote = "doubt ";
constexpr std::string_view kDialectNote = "dialect ";
constexpr std::string_view kFolderField = "folder=";
constexpr std::string_view kEncodingField = "encoding=";
constexpr std::string_view kPartialMarksWord = " marks-partial";
constexpr std::size_t kNotesBeforeFiles = 2;

/// Returns the two numbers after the first word.
std::optional<std::pair<std::int64_t, std::int64_t>> numbers_of_note(std::string_view note) {
  std::pair<std::int64_t, std::int64_t> out;
  (void)take_field(note);
  if (!number(take_field(note), out.first) || !number(note, out.second)) return std::nullopt;
  return out;
}

std::vector<std::uint32_t> folders_of_note(std::string_view note) {
  std::vector<std::uint32_t> out;
  for (const std::string_view field : split(note, ' '))
    if (std::int64_t sum = 0;
        field.starts_with(kFolderField) && number(field.substr(kFolderField.size()), sum))
      out.push_back(static_cast<std::uint32_t>(sum));
  return out;
}

bool is_late_note(std::string_view note) {
  return note.starts_with(kPartialNote) || note.starts_with(kDialectNote) ||
         note.starts_with(kResendNote);
}

/// Returns the file that the note changes, or null if it is malformed or its file is forgotten.
TrackedFile* apply_late_note(std::string_view note, std::vector<TrackedFile>& files) {
  const bool is_partial = note.starts_with(kPartialNote);
  const bool is_resend = note.starts_with(kResendNote);
  std::int32_t source = 0;
  (void)take_field(note);
  if (!number(take_field(note), source)) return nullptr;
  const auto file = std::ranges::find(files, source, &TrackedFile::source);
  if (file == files.end()) return nullptr;
  if (is_partial) file->is_partial = true;
  if (is_resend) file->rewind();
  if (!is_partial && !is_resend) file->dialect = unescape(note).value_or("");
  return &*file;
}

std::string framing_note(const std::string& framing) {
  return fmt::format("{}{:08x} ", kOptionsNote, TextChecksum::of(framing).crc);
}

std::string job_framing_note(const InputProgress::Notes& saved, const OptionSignature& signature) {
  const std::string usual = framing_note(signature.usual_framing);
  return !saved.empty() && saved.front().starts_with(usual) ? usual
                                                            : framing_note(signature.framing.text);
}

std::string option_word(std::string_view name, const std::string& text) {
  return fmt::format(" --{}={:08x}", name, TextChecksum::of(text).crc);
}

std::string escaped_word(std::string_view text) {
  std::string out;
  for (const char c : text)
    out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return out;
}

}  // namespace

std::optional<FileCheckpoint::Saved> FileCheckpoint::parse(const InputProgress::Notes& notes) {
  Saved out;
  out.files.reserve(notes.size());
  for (const std::string& note : notes) {
    if (note.starts_with(kTimesNote)) {
      const auto numbers = numbers_of_note(note);
      if (!numbers) return std::nullopt;
      out.times = {numbers->first, numbers->second};
    } else if (is_late_note(note)) {
      if (apply_late_note(note, out.files) == nullptr && note.starts_with(kResendNote))
        out.misses_files = true;
    } else if (note.starts_with(kOptionsNote)) {
      for (const std::string_view word : split(note, ' ')) {
        out.log_times.parse_word(word);
        out.removed.parse_word(word);
      }
      out.used_folders = folders_of_note(note);
    } else {
      auto file = TrackedFile::from_note(note);
      if (!file) return std::nullopt;
      out.files.push_back(std::move(*file));
    }
  }
  // Older releases saved no times, but their files show when they were scanned.
  if (!out.times && !out.files.empty())
    out.times = {std::ranges::min_element(out.files, {}, &TrackedFile::since_ns)->since_ns,
                 std::ranges::max_element(out.files, {}, [](const auto& f) {
                   return f.version.modified_ns;
                 })->version.modified_ns};
  return out;
}

std::string FileCheckpoint::dialect_note(std::int32_t source, const std::string& dialect) {
  return fmt::format("{}{} {}", kDialectNote, source, escaped_word(dialect));
}

FileCheckpoint::FileCheckpoint(InputProgress::Notes& notes, const OptionSignature& signature,
                               FileTracker::Times times)
    : notes_(notes),
      framing_(job_framing_note(notes, signature)),
      earlier_framing_(framing_note(signature.earlier_framing)),
      records_(fmt::format("{}{:08x}", framing_, TextChecksum::of(signature.records.text).crc)),
      stopping_records_(
          fmt::format("{}{:08x}", framing_, TextChecksum::of(signature.stopping_records).crc)),
      guessing_records_(
          fmt::format("{}{:08x}", framing_, TextChecksum::of(signature.guessing_records).crc)),
      contents_(fmt::format(" {:08x}", TextChecksum::of(signature.contents.text).crc)),
      times_(fmt::format("{}{} {}", kTimesNote, times.job_ns, times.run_ns)) {
  for (const auto* group : {&signature.framing, &signature.records, &signature.contents})
    for (const auto& [name, text] : group->options)
      if (const std::string word = option_word(name, text);
          !text.empty() && given_.find(word) == std::string::npos)
        given_ += word;
  if (!notes.empty()) {
    for (const std::string_view word : split(notes.front(), ' '))
      if (word.starts_with(kEncodingField))
        earlier_encodings_.insert(unescape(word.substr(kEncodingField.size())).value_or(""));
    // An older release did not save the encoding, and the usual change is to add one.
    if (earlier_encodings_.empty() && !has_same_records()) earlier_encodings_.emplace();
  }
  earlier_encodings_.insert(signature.encoding);
  for (const std::string& encoding : earlier_encodings_)
    given_ += fmt::format(" {}{}", kEncodingField, escaped_word(encoding));
  earlier_encodings_.erase(signature.encoding);
}

/// Releases up to 0.10 did not mark the files that they read under a lossy option. Their last run
/// is known to have had none only if this run has the same options, and has none. They also kept a
/// file without rows.
void FileCheckpoint::infer_partial(std::vector<TrackedFile>& files, bool may_be_lossy) const {
  if (notes_.front().find(kPartialMarksWord) != std::string::npos) return;
  const bool was_lossy = may_be_lossy || !has_same_records();
  for (TrackedFile& f : files)
    f.is_partial =
        f.is_partial || (was_lossy && f.begun()) || (f.stored.bytes > 0 && !f.has_records);
}

std::string FileCheckpoint::changes(const OptionSignature::Group& group,
                                    std::string_view unknown) const {
  const auto has = [&](std::string_view word) {
    return notes_.front().find(word) != std::string::npos;
  };
  std::string out;
  for (const auto& [name, text] : group.options) {
    const bool was_given = has(fmt::format(" --{}=", name));
    if (text.empty() ? !was_given : has(option_word(name, text))) continue;
    out += fmt::format("{}--{} was {}", out.empty() ? "" : ", ", name,
                       text.empty() ? "removed"
                       : was_given  ? "changed"
                                    : "added");
  }
  return out.empty() || !has(kEncodingField) ? std::string(unknown) : out;
}

void FileCheckpoint::set_used_folders(const std::vector<std::uint32_t>& sums) {
  used_folders_.clear();
  for (const std::uint32_t sum : sums)
    used_folders_ += fmt::format(" {}{}", kFolderField, sum);
}

void FileCheckpoint::apply_late_notes(std::vector<TrackedFile>& files) {
  std::size_t late = notes_.size();
  while (late > 0 && is_late_note(notes_[late - 1]))
    --late;
  for (std::size_t i = late; i < notes_.size(); ++i)
    if (const TrackedFile* const file = apply_late_note(notes_[i], files)) touch(*file);
  notes_.resize(late);
}

bool FileCheckpoint::update(std::vector<TrackedFile>& files) {
  apply_late_notes(files);
  bool changed = notes_.size() != files.size() + kNotesBeforeFiles;
  notes_.resize(files.size() + kNotesBeforeFiles);
  notes_.set(0, records_ + std::string(kPartialMarksWord) + used_folders_ + log_times_ + removed_ +
                    given_ + contents_);
  notes_.set(1, times_);
  const auto write = [&](const TrackedFile& f) {
    const std::size_t place = static_cast<std::size_t>(&f - files.data()) + kNotesBeforeFiles;
    changed = notes_.set(place, f.note()) || changed;
  };
  if (!touched_) std::ranges::for_each(files, write);
  if (touched_) std::ranges::for_each(*touched_, [&](const TrackedFile* f) { write(*f); });
  touched_.emplace();
  return changed;
}

}  // namespace spool
