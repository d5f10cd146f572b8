#include "engine/sources/files/disk_inspector.h"

#include <algorithm>

#include "backend/signals.h"
#include "base/clock.h"
#include "engine/sources/files/file_names.h"

namespace spool {
namespace {

/// If a grown file has more than this stored, only the start and the end of that text are checked.
/// The first limit holds at the start of a run, and the second later.
constexpr std::int64_t kFirstCheckBytesMax = std::int64_t{64} << 20;
constexpr std::int64_t kLaterCheckBytesMax = std::int64_t{16} << 20;
/// The later checks read 4 MB a second, which is well under a hundredth of a core.
constexpr std::int64_t kCheckedBytesPerMs = 4096;
/// A file that has stopped growing may be checked this far ahead of that pace, so that a busy one
/// cannot take all of the budget.
constexpr std::int64_t kCheckAheadMs = 2 * kLaterCheckBytesMax / kCheckedBytesPerMs;
constexpr std::size_t kComparedPieceBytes = std::size_t{128} << 10;
/// Only so much of a file is compared while it is being compressed, and all of it afterwards.
constexpr std::int64_t kCompressingComparedBytes = std::int64_t{1} << 20;
constexpr std::int64_t kCompressedMagicBytes = 4;
constexpr std::size_t kComparedCopiesMax = 10'000;

/// Is like FileText::read(), but the text ends where it cannot be decompressed.
Result<std::size_t> read_intact(FileText& text, Buffer& out, std::size_t bytes) {
  const auto got = text.read(out, bytes);
  return !got && got.error().code == Errc::kInvalid ? Result<std::size_t>(0) : got;
}

}  // namespace

FileText::Decoding DiskInspector::decoding(const std::string& path, bool at_active_path,
                                           const std::optional<std::string>& encoding) const {
  FileText::Decoding out = decoding_;
  out.decompress =
      out.decompress || (!at_active_path && !whole_ && uncompressed_name(path) != path);
  if (!encoding) return out;
  out.text.encoding = *encoding;
  out.index = nullptr;
  return out;
}

void DiskInspector::end_scan() {
  first_scan_ = false;
  forget_file();
}

Result<std::shared_ptr<OpenFile>> DiskInspector::open(const FoundFile& file) {
  if (last_.open && last_.id == file.version.id) return last_.open;
  TRY_ASSIGN(auto opened, OpenFile::open(file.path, file.version.id));
  last_ = {file.version.id, std::move(opened), {}};
  return last_.open;
}

Result<FileText> DiskInspector::text_of(const OpenFile& open, const FoundFile& file,
                                        const std::optional<std::string>& encoding) const {
  const bool at_active_path = decoding_.decompress || file.path == file.active_path ||
                              !active_paths_.with(file.path).empty();
  return FileText::open(open, decoding(file.path, at_active_path, encoding));
}

Result<std::string_view> DiskInspector::start(const FoundFile& file, std::int64_t bytes) {
  TRY_ASSIGN(const auto opened, open(file));
  if (bytes > last_.asked) {
    TRY_ASSIGN(FileText text, text_of(*opened, file));
    TRY_ASSIGN(last_.start, text.start(static_cast<std::size_t>(bytes)));
    last_.asked = bytes;
  }
  return std::string_view(last_.start).substr(0, static_cast<std::size_t>(bytes));
}

Result<FileInspector::Comparison> DiskInspector::compare(const FoundFile& file,
                                                         TextChecksum wanted) {
  using Kind = Comparison::Kind;
  TRY_ASSIGN(const auto opened, open(file));
  TRY_ASSIGN(FileText text, text_of(*opened, file));
  if (text.plain() && file.version.size < wanted.bytes) return Comparison{Kind::kShorter};
  TextChecksum all;
  const auto tail = text.skip_to(wanted.bytes, &all);
  if (!tail && tail.error().code != Errc::kInvalid) return fail(tail.error());
  if (!tail || all.bytes < wanted.bytes) return Comparison{Kind::kShorter};
  if (all != wanted) return Comparison{Kind::kDiffers};
  Buffer more;
  return Comparison{text.read(more, 1).value_or(1) == 0 ? Kind::kEqual : Kind::kLonger,
                    TextChecksum::of(*tail)};
}

Result<std::set<std::string>> DiskInspector::encodings_to_try(const FoundFile& file,
                                                              const TrackedFile& known) {
  std::set<std::string> names;
  if (known.stored.bytes > 0) names = earlier_encodings;
  if (decoding_.text.marks != TextDecoder::Marks::kConverted || !decoding_.text.encoding.empty())
    return names;
  // Resume files do not say so if a release up to 0.10.0 recognized UTF-16 by its zero bytes.
  TRY_ASSIGN(const std::string_view first, start(file, 2));
  if (first.size() == 2 && (first[0] == '\0') != (first[1] == '\0'))
    names.insert(first[0] == '\0' ? "UTF-16BE" : "UTF-16LE");
  return names;
}

Result<std::optional<FileInspector::EarlierEncoding>> DiskInspector::earlier_encoding(
    const FoundFile& file, const TrackedFile& known) {
  if (!known.begun()) return std::nullopt;
  TRY_ASSIGN(const auto names, encodings_to_try(file, known));
  for (const std::string& name : names) {
    TRY_ASSIGN(const auto opened, open(file));
    TRY_ASSIGN(FileText text, text_of(*opened, file, name));
    TRY_ASSIGN(const std::string start, text.start(static_cast<std::size_t>(known.head.bytes)));
    if (!known.head.begins(start)) continue;
    TRY_ASSIGN(FileText again, text_of(*opened, file, name));
    TextChecksum all;
    if (const auto tail = again.skip_to(known.stored.bytes, &all);
        !tail && tail.error().code != Errc::kInvalid)
      return fail(tail.error());
    Buffer more;
    if (all == known.stored) return EarlierEncoding{name, again.read(more, 1).value_or(1) > 0};
  }
  return std::nullopt;
}

Result<bool> DiskInspector::has_tail(const FoundFile& file, std::int64_t end, TextChecksum tail) {
  TRY_ASSIGN(const auto opened, open(file));
  TRY_ASSIGN(FileText text, text_of(*opened, file));
  const auto found = text.skip_to(end);
  if (!found && found.error().code != Errc::kInvalid) return fail(found.error());
  return found && text.position() == end && TextChecksum::of(*found) == tail;
}

bool DiskInspector::affords_check(const FoundFile& file, std::int64_t bytes, Activity activity) {
  if (first_scan_) return bytes <= kFirstCheckBytesMax;
  const std::int64_t now = steady_ms();
  if (bytes > kLaterCheckBytesMax ||
      paid_until_ms_ > now + (activity == Activity::kGrown ? 0 : kCheckAheadMs))
    return false;
  const auto opened = open(file);
  if (!opened || (*opened)->writers() == OpenFile::Writers::kSome) return false;
  paid_until_ms_ = std::max(paid_until_ms_, now) + bytes / kCheckedBytesPerMs;
  return true;
}

Result<std::optional<FileInspector::Copy>> DiskInspector::as_copy(const FoundFile& copy,
                                                                  const FoundFile& original,
                                                                  std::int64_t unchanged) {
  const std::pair key(copy.version.id, original.version.id);
  const auto earlier = copies_.find(key);
  const ComparedCopy* const before = earlier != copies_.end() ? &earlier->second : nullptr;
  if (before != nullptr && before->copy == copy.version && before->original == original.version)
    return before->result;
  TRY_ASSIGN(const auto original_file, OpenFile::open(original.path, original.version.id));
  TRY_ASSIGN(const auto copy_file, open(copy));
  TRY_ASSIGN(FileText theirs, text_of(*original_file, original));
  TRY_ASSIGN(FileText ours, text_of(*copy_file, copy));
  // Until its first bytes are written, only its name tells that it will be compressed.
  if (copy.version.size < kCompressedMagicBytes && uncompressed_name(copy.path) != copy.path)
    return Copy{};
  const bool compressing = ours.compressed() && copy_file->writers() == OpenFile::Writers::kSome;

  std::optional<Copy> result(Copy{});
  const bool prefix_still_matches =
      before != nullptr && before->result && before->result->text.bytes <= unchanged;
  if (prefix_still_matches && ours.plain() &&
      (before->copy == copy.version || before->copy.size < copy.version.size)) {
    result->text = before->result->text;
    TRY(ours.skip_to(result->text.bytes));
    TRY(theirs.skip_to(result->text.bytes));
  }
  Buffer piece;
  Buffer other;
  while (result && !(compressing && result->text.bytes >= kCompressingComparedBytes)) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    piece.clear();
    other.clear();
    TRY_ASSIGN(const std::size_t got, read_intact(ours, piece, kComparedPieceBytes));
    for (std::size_t more = 1; more > 0 && other.size() < std::max<std::size_t>(got, 1);) {
      TRY_ASSIGN(more, read_intact(theirs, other, std::max<std::size_t>(got, 1) - other.size()));
    }
    result->has_all_text = other.empty();
    result->compressor_done = got == 0 && ours.compressed() && !compressing && ours.end();
    if (got == 0) break;
    result->text.extend(piece.text());
    if (piece.text() != other.text()) result.reset();
  }
  // A truncation of the original makes its copy look like another file.
  TRY_ASSIGN(const FileVersion now, original_file->version());
  if (!result && now.size < original.version.size)
    return fail(Errc::kDeleted, "truncated meanwhile");
  if (copies_.size() >= kComparedCopiesMax) copies_.clear();
  if (!compressing) copies_[key] = {copy.version, original.version, result};
  return result;
}

Result<bool> DiskInspector::is_being_written(const FoundFile& file) {
  TRY_ASSIGN(const auto opened, open(file));
  return opened->writers() == OpenFile::Writers::kSome || opened->version() != file.version;
}

Result<bool> DiskInspector::may_be_written(const FoundFile& file) {
  constexpr std::int64_t kCompressingMs = 60'000;
  TRY_ASSIGN(const auto opened, open(file));
  const std::int64_t idle_ms = SystemClock().now().value() - file.version.modified_ns / 1'000'000;
  // An upload that repeats a file must be reported, however soon it is seen.
  if (!settle_ms_ && idle_ms < kCompressingMs && opened->writers() == OpenFile::Writers::kUnknown)
    return true;
  return is_being_written(file);
}

Result<bool> DiskInspector::is_settling(const FoundFile& file, const TrackedFile* known) {
  if (!settle_ms_) return false;
  TRY_ASSIGN(const auto opened, open(file));
  const bool unchanged = known != nullptr && !known->is_changed(file.version, file.path);
  return !check_settle_status(*opened, file.version,
                              unchanged ? known->last_change : LastChange::of(file.version),
                              *settle_ms_)
              .finished();
}

}  // namespace spool
