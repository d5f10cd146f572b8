#include "engine/files/disk_inspector.h"

#include <algorithm>

#include "backend/signals.h"
#include "base/clock.h"
#include "engine/files/file_names.h"

namespace spool {
namespace {

/// Of a grown file with more than this stored, only the start and the end of that text are checked:
/// at the start of a run, and later.
constexpr std::int64_t kFirstCheckBytesMax = std::int64_t{64} << 20;
constexpr std::int64_t kLaterCheckBytesMax = std::int64_t{16} << 20;
/// The pace of those later checks: 4 MB a second, which is well under a hundredth of a core.
constexpr std::int64_t kCheckedBytesPerMs = 4096;
/// A file that has stopped growing may be checked this far ahead of that pace, so that a busy one
/// cannot take all of the budget.
constexpr std::int64_t kCheckAheadMs = 2 * kLaterCheckBytesMax / kCheckedBytesPerMs;
constexpr std::size_t kComparedPieceBytes = std::size_t{128} << 10;
/// While a file is being packed, so much of it is compared. All of it is once that is done.
constexpr std::int64_t kPackingComparedBytes = std::int64_t{1} << 20;
constexpr std::int64_t kPackedMagicBytes = 4;
constexpr std::size_t kComparedCopiesMax = 10'000;

/// As FileText::read(), but text that cannot be unpacked has ended.
Result<std::size_t> read_intact(FileText& text, Buffer& out, std::size_t bytes) {
  const auto got = text.read(out, bytes);
  return !got && got.error().code == Errc::kInvalid ? Result<std::size_t>(0) : got;
}

}  // namespace

FileText::Decoding DiskInspector::decoding(const std::string& path, bool at_home,
                                           const std::optional<std::string>& encoding) const {
  FileText::Decoding out = decoding_;
  out.unpack = out.unpack || (!at_home && !whole_ && unpacked_name(path) != path);
  if (!encoding) return out;
  out.text.encoding = *encoding;
  out.index = nullptr;
  return out;
}

void DiskInspector::end_look() {
  first_look_ = false;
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
  const bool at_home =
      decoding_.unpack || file.path == file.home || !homes_.with(file.path).empty();
  return FileText::open(open, decoding(file.path, at_home, encoding));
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

Result<std::optional<FileInspector::EarlierEncoding>> DiskInspector::earlier_encoding(
    const FoundFile& file, const TrackedFile& known) {
  if (known.stored.bytes == 0) return std::nullopt;
  for (const std::string& name : earlier_encodings) {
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
  if (first_look_) return bytes <= kFirstCheckBytesMax;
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
  // Until its first bytes are written, only its name tells that it will be packed.
  if (copy.version.size < kPackedMagicBytes && unpacked_name(copy.path) != copy.path) return Copy{};
  const bool packing = ours.packed() && copy_file->writers() == OpenFile::Writers::kSome;

  std::optional<Copy> result(Copy{});
  if (before != nullptr && before->result && before->result->text.bytes <= unchanged &&
      ours.plain() && (before->copy == copy.version || before->copy.size < copy.version.size)) {
    result->text = before->result->text;
    TRY(ours.skip_to(result->text.bytes));
    TRY(theirs.skip_to(result->text.bytes));
  }
  Buffer piece;
  Buffer other;
  while (result && !(packing && result->text.bytes >= kPackingComparedBytes)) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    piece.clear();
    other.clear();
    TRY_ASSIGN(const std::size_t got, read_intact(ours, piece, kComparedPieceBytes));
    for (std::size_t more = 1; more > 0 && other.size() < std::max<std::size_t>(got, 1);) {
      TRY_ASSIGN(more, read_intact(theirs, other, std::max<std::size_t>(got, 1) - other.size()));
    }
    result->whole = other.empty();
    result->sealed = got == 0 && ours.packed() && !packing && ours.end();
    if (got == 0) break;
    result->text.extend(piece.text());
    if (piece.text() != other.text()) result.reset();
  }
  // A truncation of the original makes its copy look like another file.
  TRY_ASSIGN(const FileVersion now, original_file->version());
  if (!result && now.size < original.version.size)
    return fail(Errc::kDeleted, "truncated meanwhile");
  if (copies_.size() >= kComparedCopiesMax) copies_.clear();
  if (!packing) copies_[key] = {copy.version, original.version, result};
  return result;
}

Result<bool> DiskInspector::is_being_written(const FoundFile& file) {
  TRY_ASSIGN(const auto opened, open(file));
  return opened->writers() == OpenFile::Writers::kSome || opened->version() != file.version;
}

Result<bool> DiskInspector::may_be_written(const FoundFile& file) {
  constexpr std::int64_t kPackingMs = 60'000;
  TRY_ASSIGN(const auto opened, open(file));
  const std::int64_t idle_ms = SystemClock().now().value() - file.version.modified_ns / 1'000'000;
  // A delivery that repeats a file must be reported, however soon it is seen.
  if (!settle_ms_ && idle_ms < kPackingMs && opened->writers() == OpenFile::Writers::kUnknown)
    return true;
  return is_being_written(file);
}

Result<bool> DiskInspector::is_settling(const FoundFile& file, const TrackedFile* known) {
  if (!settle_ms_) return false;
  TRY_ASSIGN(const auto opened, open(file));
  const bool unchanged = known != nullptr && !known->is_changed(file.version, file.path);
  return !judge_finish(*opened, file.version,
                       unchanged ? known->last_change : LastChange::of(file.version), *settle_ms_)
              .finished();
}

}  // namespace spool
