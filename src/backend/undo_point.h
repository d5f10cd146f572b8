#pragma once
/// A group's undo point: its offsets from before the last change that moved them, plain runs of
/// consume apart. It is synced and has a file of its own, so a bare --undo never depends on the
/// group's MoveHistory, to which runs append without a sync.
///
/// A change writes the offsets that it is about to replace to `FILE.new`, and renames that over the
/// undo file once they have moved. So neither a change that moves nothing nor one that fails costs
/// the earlier point. If the outcome is unknown, as after a kill, `FILE.new` stays, and counts if
/// the group's offsets differ from it.
///
/// `spool.undo.lock` in the same folder has two lock bytes for each group: one excludes other
/// writers, and the other is shared by the consumers that contribute to `FILE.new`.

#include <memory>
#include <optional>
#include <string>

#include "backend/admin.h"
#include "base/reporter.h"

namespace spool {

inline constexpr const char* kUndoPlaceHint =
    "-b sees only the moves that this account has made on this machine; moves without -b are "
    "recorded in the log directory";

class UndoPoint {
 public:
  UndoPoint(Admin& admin, std::string group) : admin_(admin), group_(std::move(group)) {}

  struct Recorded {
    OffsetsBefore offsets;
    TimestampMs time;
  };
  /// Errc::kNotFound if the group has none.
  [[nodiscard]] Result<Recorded> read();

  enum class Change : std::uint8_t {
    kReset,
    /// A consumer's chosen start. Members that run at the same time build one undo point, in which
    /// the first offset recorded for a partition stays.
    kStart,
  };
  /// Call before the offsets move; durable on return. Repeatable with Change::kStart.
  [[nodiscard]] Result<void> prepare(const OffsetsBefore& before, Change change);
  /// Call once the outcome is known. Does nothing unless prepare() has succeeded.
  [[nodiscard]] Result<void> finish(bool moved);

 private:
  [[nodiscard]] Result<void> open_lock();
  [[nodiscard]] Result<void> write_pending(const OffsetsBefore& before);
  [[nodiscard]] Result<bool> differs_from_group(const OffsetsBefore& offsets);
  [[nodiscard]] Result<void> settle(bool moved);

  Admin& admin_;
  const std::string group_;
  Change change_ = Change::kReset;
  std::optional<UndoFile> file_;
  std::unique_ptr<File> lock_;
  std::int64_t writer_byte_ = 0;  ///< the next byte is the shared one
  OffsetsBefore prepared_;
};

/// The command that gives the group these offsets again, and none where it had none.
[[nodiscard]] std::string reset_back_hint(const std::string& group, const OffsetsBefore& before);
/// For a change that goes ahead although prepare() failed: gives the command that reverses it.
/// Silent if the group had no offsets to lose.
void report_unrecorded_undo(const Reporter& reporter, Level level, const std::string& group,
                            const OffsetsBefore& before, const Error& error);

}  // namespace spool
