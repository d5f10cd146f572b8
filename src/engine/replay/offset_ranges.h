#pragma once
/// Which offsets of the target the copy of a partition got, for `replay --groups`. They are
/// recorded even without that option, which is often added only for the last run of a migration.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace spool {

/// A source offset and the target offset at which the same records follow.
struct OffsetPair {
  Offset source;
  Offset target;
};

/// Adjacent ranges, in the order of both logs. Old ones are merged, so that their number is
/// bounded.
class OffsetRanges {
 public:
  struct Range {
    OffsetPair begin;
    OffsetPair end;
    std::int64_t records = 0;  ///< that were copied; -1: unknown
    /// Some of its target offsets went to aborted records, or to other writers.
    bool shared = false;
    std::uint32_t filter = 0;  ///< identifies the options that selected the records; 0: several

    /// Whether every source offset was copied.
    [[nodiscard]] bool whole() const { return end.source - begin.source == records; }
    /// Whether every target offset has a copied record.
    [[nodiscard]] bool dense() const { return end.target - begin.target == records; }
  };

  explicit OffsetRanges(OffsetPair begin) : begin_(begin) {}
  /// A copy of which only the two ends are known.
  OffsetRanges(OffsetPair begin, OffsetPair end, std::uint32_t filter);

  [[nodiscard]] OffsetPair begin() const { return begin_; }
  [[nodiscard]] OffsetPair end() const { return ranges_.empty() ? begin_ : ranges_.back().end; }
  [[nodiscard]] const std::vector<Range>& ranges() const { return ranges_; }

  /// The selected records below `source_end` that were not copied yet are at `base` and on.
  /// `after_marker`: one offset since the last call is the marker of our own transaction.
  void add(Offset source_end, Offset base, std::int64_t records, std::uint32_t filter,
           bool after_marker);
  /// Nothing below this source offset is left to copy.
  void skip_to(Offset source, std::uint32_t filter);
  /// Merges ranges, so that the newer ones stay the shorter.
  void shrink(std::size_t ranges_max);

  /// One line.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<OffsetRanges> parse(std::string_view text);

 private:
  void append(const Range& range);

  OffsetPair begin_;
  std::vector<Range> ranges_;
};

}  // namespace spool
