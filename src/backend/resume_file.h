#pragma once
/// What `replay --resume FILE` and `produce --resume FILE` remember. Text:
///
///   spool replay 2
///   source TOPIC ID PARTITION PRODUCER OFFSET     all below OFFSET is in the target
///   target TOPIC ID keep|hash PARTITIONS          by which rule records found their partition
///   end TOPIC PARTITION OFFSET                    of the target, when OFFSETs above held
///   count N                                       records replayed, but for those behind ends
///   note TEXT                                     of the command's own, valid with those OFFSETs
///   xxh3 HEX
///
/// Where the target is a cluster, an end follows the last record that was stored, and there are
///
///   transactions ID                               the transactional id of all runs
///   open TOPIC PARTITION OFFSET N                 a record of the last transaction: N are in,
///   then TOPIC PARTITION OFFSET                   and all below OFFSET of this source,
///   then-end TOPIC PARTITION OFFSET               and this replaces an end,
///   then-note TEXT                                and these replace the notes
///
/// The last 4 are written before that transaction is committed: whether it was is seen by whether
/// the record is there for those who read committed ones.
///
/// Version 1 of replay's file has no notes, and no ends for a cluster.
/// The first line of produce's file is `spool produce 1`. Its sources are files, which are numbered
/// as partitions, and an OFFSET counts the records of a file.
///
/// An ID is `-` where a topic has none, or it was not known. Replaced as a whole, and only when all
/// that it speaks of is on disk. What a run appended after that is found in the target itself: each
/// of its batches holds records of one source partition only, and its header says which, by the
/// producer id, and up to which offset, by the last sequence, which is that offset modulo 2^31. So
/// nothing has to happen at the same time as an append, and other writers may append between.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/fs.h"

namespace spool {

enum class ResumeKind : std::uint8_t { kReplay, kProduce };

struct ReplayProgress {
  struct Source {
    std::string topic;
    std::optional<Uuid> id;
    PartitionId partition;
    std::int64_t producer_id = -1;
    Offset next;
  };
  struct Target {
    std::string topic;
    std::optional<Uuid> id;
    bool keep = false;
    std::int32_t partitions = 0;
  };
  struct End {
    std::string topic;
    PartitionId partition;
    Offset offset;
  };
  /// A transaction that was about to be committed.
  struct Open {
    End record;              ///< one of its records
    std::int64_t count = 0;  ///< as ReplayProgress::count, if it was committed
    std::vector<End> next;   ///< of sources
    std::vector<std::string> notes = {};
    std::vector<End> ends = {};
  };
  ResumeKind kind = ResumeKind::kReplay;
  std::vector<Source> sources;
  std::vector<Target> targets;
  std::vector<End> ends;
  std::int64_t count = 0;
  std::string transactional_id;  ///< empty: the target is a directory
  std::optional<Open> open;
  std::vector<std::string> notes;   ///< lines of printable ASCII
  bool accepts_new_topics = false;  ///< not saved; see ReplayBook

  /// Whether the run that wrote this was killed, or failed.
  [[nodiscard]] bool unfinished() const;
  /// "replay" or "load", for messages.
  [[nodiscard]] std::string_view job() const {
    return kind == ResumeKind::kReplay ? "replay" : "load";
  }
  [[nodiscard]] Source* source(std::string_view topic, PartitionId partition);
  [[nodiscard]] Target* target(std::string_view topic);
  [[nodiscard]] End* end(std::string_view topic, PartitionId partition);
};

/// Whether a topic may be the one that was noted, as far as both ids are known. One that is known
/// now is noted.
[[nodiscard]] bool is_noted(std::optional<Uuid>& noted, const std::optional<Uuid>& id);

/// nullopt when the file is missing or empty. Errc::kConflict for any other file.
[[nodiscard]] Result<std::optional<ReplayProgress>> load_progress(
    Fs& fs, const std::string& path, ResumeKind kind = ResumeKind::kReplay);
/// Durable on return.
[[nodiscard]] Result<void> save_progress(Fs& fs, const std::string& path,
                                         const ReplayProgress& progress);

[[nodiscard]] std::string format_progress(const ReplayProgress& progress);
[[nodiscard]] Result<ReplayProgress> parse_progress(std::string_view text, const std::string& path,
                                                    ResumeKind kind = ResumeKind::kReplay);

/// The last sequence of a batch whose last record had this offset; and the way back, to the one
/// that is nearest to `near`: it must be less than 2^30 away.
[[nodiscard]] std::int32_t sequence_of(Offset offset);
[[nodiscard]] Offset offset_of(std::int32_t sequence, Offset near);
inline constexpr std::int64_t kSequenceReach = std::int64_t{1} << 30;

}  // namespace spool
