/// Compares a file with the text that was stored from a tracked one.

#include "engine/sources/files/file_identity.h"

namespace spool {

Result<bool> holds_text(const FoundFile& found, const TrackedFile& file, bool exactly,
                        FileInspector& inspector) {
  TRY_ASSIGN(const std::string_view start, inspector.start(found, file.head.bytes));
  if (file.head.begins(start)) {
    if (file.stored.bytes == 0 || (file.stored == file.head && !exactly)) return true;
    TRY_ASSIGN(const auto compared, inspector.compare(found, file.stored));
    if (compared.begins_with_it())
      return !exactly || compared.kind == FileInspector::Comparison::Kind::kEqual;
  }
  TRY_ASSIGN(const auto earlier, inspector.earlier_encoding(found, file));
  return earlier && !(exactly && earlier->has_more);
}

Result<std::optional<TrackedFile::Checked>> check_in_place(const TrackedFile& file,
                                                           const FoundFile& found, bool whole,
                                                           FileInspector& inspector) {
  using Checked = TrackedFile::Checked;
  using Activity = FileInspector::Activity;
  if (!file.begun()) return Checked::kAllText;
  // Without a birth time, only the text tells a file that returns from a new one with its inode.
  const bool changed =
      file.is_changed(found.version, found.path) || (file.gone() && !found.version.id.has_birth());
  if (!changed && (file.checked == Checked::kAllText ||
                   !inspector.affords_check(found, file.stored.bytes, Activity::kUnchanged)))
    return file.checked;
  const bool grown = changed && !whole && found.version.size > file.version.size;
  if (grown && file.stored.bytes > file.head.bytes &&
      !inspector.affords_check(found, file.stored.bytes, Activity::kGrown)) {
    TRY_ASSIGN(const std::string_view start, inspector.start(found, file.head.bytes));
    TRY_ASSIGN(const bool same, file.head.begins(start)
                                    ? inspector.has_tail(found, file.stored.bytes, file.tail)
                                    : false);
    if (same) return Checked::kHeadAndTail;
  }
  TRY_ASSIGN(const bool same, holds_text(found, file, whole, inspector));
  return same ? std::optional(Checked::kAllText) : std::nullopt;
}

}  // namespace spool
