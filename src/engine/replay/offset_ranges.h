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

/// This is a source offset and the target offset at which the same records follow.
struct OffsetPair {
  Offset source;
  Offset target;
};

/// This class is a list of ranges in the order of both logs, each of which begins where the last
/// one ends.
class OffsetRanges {
 public:
  /// This says that the records copied from the source offsets [begin, end) are among the target
  /// offsets [begin, end). Either interval may be empty.
  struct Range {
    OffsetPair begin;
    OffsetPair end;
    std::int64_t records = 0;  ///< This counts the copied records; -1 means unknown.
    /// Some of its target offsets may hold aborted records, repeated ones, or another writer's.
    bool shared = false;
    /// This is the ReplayOptions::filter that selected the records; 0 means several or unknown.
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

  /// Records that the selected records from end().source up to `source_end` were stored at the
  /// `records` offsets from `base`. Neighbours that both map offsets one to one are merged.
  ///
  /// A gap before `base` becomes a shared range, unless it is one offset and `after_marker` says
  /// that the replay's own transaction marker is there. A `base` below end().target is a repeated
  /// report and is ignored, unless `source_end` is new. Then the target has lost records, and all
  /// earlier ranges are forgotten.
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
