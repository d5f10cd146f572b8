#pragma once
/// `spool.history.HASH`, beside a group's undo point: the moves that spool has made of the group.
/// After the line `spool history 1`, entries are appended, one on a line:
///
///   CRC N move TIME UID KIND COMMAND BEFORE..   move N begins; KIND is `point` or `plain`
///   CRC N join BEFORE..                         further partitions join it
///   CRC N own | foreign                         whose offsets a reset, copy or undo has set
///   CRC N end [TOPIC PARTITION OFFSET]..        where it has left them; `-`: without an offset
///
/// BEFORE is a row of undo_file.h, and the CRC-32C covers the rest of the line. A damaged line
/// costs only its own entry. Each call locks the file, so any number of processes may append.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "group/undo_file.h"
#include "io/atomic_file.h"

namespace spool {

/// nullopt: the partition has no offset.
using OffsetsAfter = std::map<TopicPartition, std::optional<Offset>>;

/// Whether a partition that both have ends elsewhere than it began.
[[nodiscard]] bool has_moved(const OffsetsBefore& before, const OffsetsAfter& after);

/// Whether offsets belong to consumers of spool or to another application. It is unknown for a run
/// of consume, whose commit notes tell, and for the moves of spool 0.9.0.
enum class OffsetOwner : std::uint8_t { kUnknown, kSpool, kForeign };

struct Move {
  std::int64_t number = 0;
  TimestampMs time{0};
  std::uint32_t user_id = 0;
  bool sets_undo_point = false;
  std::string command;  ///< without the arguments that can hold secrets
  OffsetsBefore before;
  OffsetsAfter after = {};  ///< lacks the partitions whose outcome is unknown, as after a kill
  OffsetOwner owner = OffsetOwner::kUnknown;  ///< of the offsets in `after`
};

class MoveHistory {
 public:
  /// At twice either limit, the file is cut to the newest moves that both limits allow.
  static constexpr std::int64_t kBytesKept = std::int64_t{1} << 20;
  static constexpr std::size_t kMovesKept = 1000;

  explicit MoveHistory(UndoFile undo_point);

  struct Contents {
    std::vector<Move> moves;  ///< oldest first, without those that ended where they began
    std::size_t damaged_lines = 0;
  };
  /// Empty if there is no file. Errc::kUnsupported for a newer version.
  [[nodiscard]] Result<Contents> read() const;

  /// Records a move of this user at this time, and returns its number. Only one that sets the undo
  /// point is synced.
  [[nodiscard]] Result<std::int64_t> begin(const std::string& command, const OffsetsBefore& before,
                                           bool sets_undo_point) const;
  [[nodiscard]] Result<void> join(std::int64_t number, const OffsetsBefore& before) const;
  [[nodiscard]] Result<void> set_owner(std::int64_t number, OffsetOwner owner) const;
  [[nodiscard]] Result<void> end(std::int64_t number, const OffsetsAfter& after) const;

  [[nodiscard]] const std::string& path() const { return file_.path; }

 private:
  [[nodiscard]] Result<std::unique_ptr<File>> open_locked(OpenMode how) const;
  [[nodiscard]] Result<void> append(std::int64_t number, const std::string& entry) const;
  [[nodiscard]] Result<void> cut(File& file) const;

  UndoFile file_;  ///< with the history's path
};

}  // namespace spool
