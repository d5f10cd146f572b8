#pragma once
/// Records which target offsets the records of one source partition got, so that `replay --groups`
/// can translate a group's offset. OffsetSyncStore keeps the ranges in the resume file, and
/// OffsetTranslator reads them. They are recorded even without --groups, which is often added only
/// for the last run of a migration.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace spool {

/// This is one position in both logs: the records from `source` on are copied from `target` on.
struct OffsetPair {
  Offset source;
  Offset target;
};

/// This class is a list of ranges in log order. Each range begins where the previous one ends. For
/// example, if a filter selects 40 records of the source offsets [0, 100) and they are stored at
/// [500, 540), the range has `begin` {0, 500}, `end` {100, 540} and `records` 40.
class OffsetRanges {
 public:
  /// This says that the records copied from [begin.source, end.source) are among the target offsets
  /// [begin.target, end.target). Either interval may be empty.
  struct Range {
    OffsetPair begin;
    OffsetPair end;
    std::int64_t records = 0;  ///< This counts the copied records; -1 means unknown.
    /// Some of its target offsets may hold aborted records, repeated ones, or another writer's.
    bool shared = false;
    /// This is a checksum of the options that selected the records, such as --grep
    /// (ReplayOptions::filter). 0 means several filters, or an unknown one.
    std::uint32_t filter = 0;

    /// Returns whether every source offset was copied.
    [[nodiscard]] bool whole() const { return end.source - begin.source == records; }
    /// Returns whether every target offset has a copied record.
    [[nodiscard]] bool dense() const { return end.target - begin.target == records; }
  };

  explicit OffsetRanges(OffsetPair begin) : begin_(begin) {}
  /// Describes a copy of which only the two ends are known, as one shared range.
  OffsetRanges(OffsetPair begin, OffsetPair end, std::uint32_t filter);

  [[nodiscard]] OffsetPair begin() const { return begin_; }
  [[nodiscard]] OffsetPair end() const { return ranges_.empty() ? begin_ : ranges_.back().end; }
  [[nodiscard]] const std::vector<Range>& ranges() const { return ranges_; }

  /// Extends the list by `records` records that were stored at consecutive target offsets from
  /// `base` on. They were selected from the source offsets [end().source, source_end). Neighbouring
  /// ranges that both map offsets one to one are merged.
  ///
  /// Normally `base` equals end().target. Otherwise:
  /// - If `base` is higher, the gap becomes a shared range. A gap of one offset is not shared if
  ///   `after_marker` says that the replay's own transaction marker is there.
  /// - If `base` is lower and `source_end` is not new, the call repeats an earlier one and is
  ///   ignored.
  /// - If `base` is lower and `source_end` is new, the target has lost records. All earlier ranges
  ///   are forgotten.
  void add(Offset source_end, Offset base, std::int64_t records, std::uint32_t filter,
           bool after_marker);
  /// Records that nothing is left to copy below this source offset.
  void skip_to(Offset source, std::uint32_t filter);
  /// Merges neighbours until at most `ranges_max` remain, which makes translation less exact. It
  /// prefers pairs that are short and old, and merges a shared range with an unshared one last.
  void shrink(std::size_t ranges_max);

  /// Returns the ranges as one line for the resume file.
  [[nodiscard]] std::string text() const;
  /// Reads what text() returned. Returns nullopt if the text is malformed.
  [[nodiscard]] static std::optional<OffsetRanges> parse(std::string_view text);

 private:
  void append(const Range& range);

  OffsetPair begin_;
  std::vector<Range> ranges_;
};

}  // namespace spool
