#pragma once
/// Where batches lie in the files of a partition, for whoever sends them as they are, or reads only
/// their headers. Nothing is decoded.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "log/appender.h"
#include "log/epochs.h"
#include "log/place.h"
#include "log/segment.h"

namespace spool {

/// The bounds that the batches of one segment must respect.
struct SegmentLimits {
  std::int64_t bytes = 0;  ///< readable size
  Offset end;              ///< base offset of the next segment, or the readable end of the log
  bool dense = false;      ///< offsets have no gaps
};

/// Bytes of a .log; the file stays open as long as somebody holds this, also when it is unlinked.
struct Slice {
  std::shared_ptr<File> file;
  std::int64_t position = 0;
  std::int64_t bytes = 0;
  Offset segment;  ///< whose file it is
  SegmentLimits limits = {};
  std::int64_t checked_bytes = 0;  ///< size of the first batch, which Slices::find() validated
  Offset checked_end = {};         ///< the offset after that batch
};

/// How much of `slice` may be sent: everything before the first batch with a corrupt header, and at
/// least the first batch. The CRC does not cover the base offset, so a client cannot check it.
/// Walks the batch headers; needs no lock. `end` gets the offset after the last complete batch.
[[nodiscard]] std::int64_t sendable_bytes(const Slice& slice, Offset* end = nullptr);

/// What intact_batches() checks, besides that offsets ascend.
struct BatchRules {
  bool crc = true;
  bool dense = false;
  /// The CRC does not cover the leader epoch. Batches before the first entry may have any.
  std::span<const EpochStart> epochs = {};
};
struct IntactBatches {
  std::int64_t bytes = 0;
  Offset end;  ///< the offset after the last one
};
/// The intact batches at the start of `bytes`, which were read for offset `from`.
[[nodiscard]] IntactBatches intact_batches(Bytes bytes, Offset from, const BatchRules& rules);
/// Reads those of a slice that is not empty. Errc::kCorrupt if the first one is damaged.
[[nodiscard]] Result<IntactBatches> read_intact(const Slice& slice, Offset from, BatchRules rules,
                                                std::string& out);

/// Not thread-safe. For the process that has the directory alone, and knows where the log ends.
class Slices {
 public:
  Slices(const LogEnv& env, const PartitionPlace& place) : env_(env), place_(place) {}

  /// From the batch that holds `offset`, or else the next one, up to `bytes_max` within one
  /// segment, and not behind `end`. The last batch of it may be cut off; the first one is whole:
  /// where it is longer than `bytes_max`, there is nothing, or all of it with `whole_first`.
  /// Nothing at the end. Errc::kNotFound when the segment is gone, Errc::kCorrupt when the header
  /// of the first batch is corrupt. Use sendable_bytes() to validate the others. Offsets that are
  /// missing between two segments are skipped; with `strict` they are Errc::kCorrupt, unless the
  /// topic may have gaps.
  [[nodiscard]] Result<Slice> find(Offset offset, std::int64_t bytes_max, bool whole_first,
                                   const Appender::End& end, bool strict = false);

  /// After retention, a trim or a compaction: files are not what they were. Closes all.
  void forget();
  [[nodiscard]] bool has_files() const { return !open_.empty(); }

 private:
  struct Open {
    std::shared_ptr<File> file;
    std::int64_t size = 0;  ///< of a segment that takes no more
    std::uint64_t used = 0;
    /// Where the latest reads up to the log end stopped, newest first. Followers and tailing
    /// consumers continue there, which saves a search of the index.
    std::array<Appender::End, 4> ends = {};
  };
  [[nodiscard]] Result<Slice> search(Offset offset, std::int64_t bytes_max, bool whole_first,
                                     const Appender::End& end, bool strict);
  [[nodiscard]] Result<void> list(const Appender::End& end);
  [[nodiscard]] Result<Open*> segment(Offset base);
  /// A position where a batch begins that is not after `offset`.
  [[nodiscard]] Result<std::int64_t> hint(Offset base, const Open& open, Offset offset);

  const LogEnv& env_;
  const PartitionPlace& place_;
  std::vector<Offset> bases_;
  std::map<Offset, Open> open_;  ///< a few of them
  std::uint64_t uses_ = 0;
  bool swapping_ = false;      ///< listed during a compaction swap, when segments may overlap
  bool gaps_allowed_ = false;  ///< overrides an outdated place_.dense
};

}  // namespace spool
