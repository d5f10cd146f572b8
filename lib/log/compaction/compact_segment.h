#pragma once
/// Writes one segment out of several, without what compaction drops: `BASE.log.cleaned` with its
/// indexes, all synced. BASE is that of the first one. A single segment that would stay as it is is
/// only read.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/buffer.h"
#include "log/compaction/compact_filter.h"
#include "log/place.h"
#include "log/segment_indexes.h"

namespace spool {

/// A segment and the file that it was when it was read.
struct CompactSource {
  Offset base;
  FileStat log;
};

inline constexpr const char* kCleanedEnding = ".cleaned";

/// Not thread-safe; for one group of segments.
class SegmentCompaction {
 public:
  /// `read` is told of each batch's bytes. All are borrowed.
  SegmentCompaction(const LogEnv& env, const PartitionPlace& place, CompactFilter& filter,
                    const std::function<void(std::int64_t bytes)>& read)
      : env_(env), place_(place), filter_(filter), read_(read) {}
  /// What nobody has taken goes: on a full disk it would keep it full.
  ~SegmentCompaction();
  SegmentCompaction(const SegmentCompaction&) = delete;
  SegmentCompaction& operator=(const SegmentCompaction&) = delete;

  /// Reads the sources, writes the new segment; gives whether there is one. Needs byte `compact`.
  /// Errc::kCorrupt for a segment that does not read to its end.
  [[nodiscard]] Result<bool> run(std::span<const CompactSource> sources);
  [[nodiscard]] std::int64_t bytes_out() const { return size_; }
  /// The files are the caller's from now on.
  void hand_over() { ours_ = false; }

 private:
  [[nodiscard]] Result<void> take(const CompactSource& source);
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<void> copy_front(const std::shared_ptr<File>& source, std::int64_t upto);
  [[nodiscard]] Result<void> write(Bytes batch);
  [[nodiscard]] Result<void> flush();
  [[nodiscard]] Result<void> finish();
  [[nodiscard]] Unexpected damaged(Offset base, std::int64_t at, const std::string& what) const;

  const LogEnv& env_;
  const PartitionPlace& place_;
  CompactFilter& filter_;
  const std::function<void(std::int64_t)>& read_;
  Offset base_;
  std::shared_ptr<File> out_;  ///< unset as long as nothing is different
  bool ours_ = false;          ///< there are files, and nobody has taken them
  std::optional<SegmentIndexes> indexes_;
  Buffer buffer_;
  std::int64_t written_ = 0;
  std::int64_t size_ = 0;
};

}  // namespace spool
