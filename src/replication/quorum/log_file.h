#pragma once
/// `spool.quorum-log`: the entries behind a snapshot, and some before its end.
///
/// A head of 32 bytes, big-endian: u32 crc32c of the rest, u32 version 1, u64 index and u64 term of
/// the entry before the first one, u64 0. Then entries: u32 crc32c of the rest, u32 bytes of data,
/// u64 index, u64 term, u64 bytes of the file that were on disk when this entry was written, u8
/// type, 7 bytes 0, the data.
///
/// An entry counts with a valid checksum, an index for which there is one before it, and no lower
/// term than that one. It replaces what stood at its index, and all behind that: the file itself is
/// only cut at a torn end, since a power cut in the middle of that would look like damage. The
/// first entry that does not count ends the log: a write that a crash has torn. Unless a whole one
/// behind it says that its place was on disk already: then what was acknowledged would be forgotten
/// by cutting there.
///
/// Zeros behind the last entry are room for the next ones: on a full disk the nodes must still be
/// able to agree on what is to be deleted.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"
#include "io/atomic_file.h"
#include "io/fs.h"

namespace spool::quorum {

struct LogEntry {
  std::uint64_t term = 0;
  std::uint8_t type = 0;
  std::string_view data;
};

/// Not thread-safe. After an error nothing is known about what the disk holds: do not go on.
class LogFile {
 public:
  using OnEntry = std::function<void(std::uint64_t index, const LogEntry& entry)>;

  /// An empty one behind entry `index` of term `term`, in place of what there is. With kSynced the
  /// caller syncs the directory.
  [[nodiscard]] static Result<std::unique_ptr<LogFile>> create(
      Fs& fs, const std::string& dir, std::uint64_t index, std::uint64_t term,
      Durability durability = Durability::kNamed);
  /// Entry `index` of term `term` is the last one in the snapshot; 0 and 0 without one. A log that
  /// does not reach there, or has another entry there, is from before the snapshot was installed
  /// and begins anew. Errc::kCorrupt for damage, and when the log or entries between the snapshot
  /// and it are missing. `on_entry` gets what is left, in order; data is valid during the call.
  [[nodiscard]] static Result<std::unique_ptr<LogFile>> open(Fs& fs, const std::string& dir,
                                                             std::uint64_t index,
                                                             std::uint64_t term,
                                                             const OnEntry& on_entry);

  [[nodiscard]] std::uint64_t first() const { return before_ + 1; }
  [[nodiscard]] std::uint64_t next() const { return before_ + 1 + places_.size(); }

  /// Keeps entries for flush().
  void append(const LogEntry& entry);
  /// Writes and syncs what was appended.
  [[nodiscard]] Result<void> flush();
  /// Drops the entries from `index` on. They are gone for good with the next one that is on disk.
  void truncate(std::uint64_t index);
  /// A snapshot up to `index` is on disk: drops the entries before `keep`, at most index + 1. On a
  /// full disk they stay.
  [[nodiscard]] Result<void> drop_before(std::uint64_t keep);
  /// A snapshot from elsewhere was put on disk: nothing of this log is behind it.
  [[nodiscard]] Result<void> begin_after(std::uint64_t index, std::uint64_t term);

  static constexpr std::size_t kHeadBytes = 32;
  static constexpr std::size_t kEntryHeadBytes = 40;
  static constexpr std::int64_t kRoomBytes = std::int64_t{256} << 10;

 private:
  struct Place {
    std::int64_t at = 0;
    std::uint64_t term = 0;
  };
  LogFile(Fs& fs, std::string path) : fs_(fs), path_(std::move(path)) {}
  [[nodiscard]] Unexpected damage(const std::string& what) const;
  [[nodiscard]] Result<void> replace(std::uint64_t before, std::uint64_t term, Bytes entries,
                                     Durability durability = Durability::kNamed);
  [[nodiscard]] Result<void> load(Bytes content);
  [[nodiscard]] Result<void> check_tail(Bytes tail) const;
  [[nodiscard]] Result<void> make_room(std::int64_t end);
  [[nodiscard]] std::uint64_t term_of(std::uint64_t index) const;

  Fs& fs_;
  const std::string path_;
  std::unique_ptr<File> file_;
  std::uint64_t before_ = 0;  ///< index of the entry before the first one
  std::uint64_t before_term_ = 0;
  std::vector<Place> places_;
  std::int64_t end_ = 0;   ///< of what is on disk
  std::int64_t room_ = 0;  ///< where the zeros behind it end
  Buffer pending_;
};

}  // namespace spool::quorum
