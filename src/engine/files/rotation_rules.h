#pragma once
/// What names and times alone say about whether one file may continue another. Equal text is never
/// enough: daily exports, and logs of a job that repeats itself, begin alike.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/files/file_identity.h"

namespace spool {

/// Nanoseconds since 1970; nullopt if the file system or an older release has not recorded it.
using FileTime = std::optional<std::int64_t>;
[[nodiscard]] FileTime birth_of(const FileVersion& version);
[[nodiscard]] FileTime ctime_of(const FileVersion& version);

enum class TimeOrder : std::uint8_t { kBefore, kSame, kAfter, kUnknown };
enum class TimePrecision : std::uint8_t {
  kExact,
  kCopied,  ///< a compressor may have kept only the seconds of `b` in `a`
};
/// Every rule of identity compares times through this.
[[nodiscard]] TimeOrder compare_times(FileTime a, FileTime b,
                                      TimePrecision precision = TimePrecision::kExact);
// Shorthands for it. An unknown order makes each of them false.
[[nodiscard]] bool is_before(FileTime a, FileTime b);
[[nodiscard]] bool is_no_later(FileTime a, FileTime b);
// By mtime; the last two with TimePrecision::kCopied.
[[nodiscard]] bool is_older(const FileVersion& a, const FileVersion& b);
[[nodiscard]] bool is_older_copy(const FileVersion& copy, const FileVersion& original);
[[nodiscard]] bool has_same_time(const FileVersion& copy, const FileVersion& original);
/// Whether `found` was last written before `original` was made, and so is no copy of it. That does
/// not show if a sender has set the original's time.
[[nodiscard]] bool predates(const FoundFile& found, const FoundFile& original);

// After copytruncate, logrotate gives a packed file the mtime that the log had when the rotation
// began. Only its birth shows that it was made later.
/// Whether the times say so for a log that was truncated.
[[nodiscard]] bool is_packed_log(const FoundFile& found, const TrackedFile& log);
/// The same for the plain copy of a log at `path`.
[[nodiscard]] bool is_packed_rotation(const FoundFile& found, std::string_view path,
                                      const FileVersion& copy, const ActivePathIndex& homes,
                                      const FileSnapshot& snapshot);
/// With the mtime of `other`.
[[nodiscard]] FoundFile dated_as(FoundFile found, const FileVersion& other);

/// A tracked file that has lost its identity.
struct LostFile {
  const TrackedFile* file = nullptr;
  // After a move of the job, these are in the new folder.
  std::string home;
  std::string path;
  /// When the next file of its home was last written; its own rotation is older.
  std::optional<std::int64_t> succeeded_ns = {};
  /// The number that the previous file of its home has now; its own rotation has one less.
  std::optional<int> predecessor_number = {};

  /// A writer may append to a rotated file until it reopens its log, so the file's own mtime need
  /// not identify its packed copy. These take the other files of its home, oldest first. `now` is
  /// where rule 1 has found that file, or null.
  void note_predecessor(const TrackedFile& earlier, const FoundFile* now);
  void note_successor(const TrackedFile& later, const FoundFile* now);

  /// Whether it was last seen at its home, packed or not, or as a backup of that.
  [[nodiscard]] bool was_at_home() const;
};

/// Reason::kNone if `found` cannot continue it. Never Reason::kShortCopy or Reason::kBackup.
/// `was_archive`: the user has unpacked `found` from a file that spool had refused.
[[nodiscard]] TrackedVerdict::Reason kinship(const LostFile& lost, const FoundFile& found,
                                             bool was_archive = false);
/// Whether the name is that of a rotation of `home`, with the suffix or the extension last.
[[nodiscard]] bool is_rotation_name(std::string_view path, std::string_view home);
/// The same in any folder, where compression alone does not count.
[[nodiscard]] bool is_rotation_anywhere(std::string_view path, std::string_view home);
/// A rotator begins with such numbers, and compresses a rotation before it exceeds them.
inline constexpr int kFirstRotationsMax = 9;
/// The name without its number, if it has one of those and is not compressed; otherwise empty.
[[nodiscard]] std::string base_of_first_rotation(std::string_view path);
/// Whether `path` names such a rotation compressed and with a higher number, as `app.log.2.gz` does
/// for `app.log.1`.
[[nodiscard]] bool is_renumbered_archive(std::string_view path, std::string_view rotation);
/// For FileSnapshot::logs. Of several logs with that name the nearest counts, if there is one.
[[nodiscard]] std::map<std::string, std::string, std::less<>> propose_logs(
    const std::vector<TrackedFile>& tracked, const FileSnapshot& snapshot);
/// Puts new files in the order to read them: by mtime, but the dated rotations of a log by date.
void sort_generations(std::vector<const FoundFile*>& files, const FileSnapshot& snapshot);
/// The same order for two tracked files of one log.
[[nodiscard]] bool is_older_generation(const TrackedFile& a, const TrackedFile& b);

/// Without birth times a FileId has the device number, which a remount may change. Gives each such
/// file the number under which its inode is found, if its folder is on that device now.
void update_devices(std::vector<TrackedFile>& files, const FileSnapshot& snapshot);

/// Finds where the homes of dormant files are now, if the job was moved or restored. The name and
/// every folder that a wildcard matched must be the same.
class RelocatedFiles {
 public:
  /// Borrows both.
  RelocatedFiles(const std::vector<TrackedFile>& files, const FileSnapshot& snapshot);
  /// Null unless exactly one fits.
  [[nodiscard]] const FoundFile* find(const TrackedFile& file) const;

 private:
  struct Namesakes {
    std::vector<const FoundFile*> named;
    std::string_view tracked_home;
    bool several_tracked = false;
  };
  std::map<std::string_view, Namesakes> by_name_;
};

/// Whether it is named as a compressed file that spool cannot unpack.
[[nodiscard]] bool is_archive_name(std::string_view path);
/// Such a file that `file` may have been unpacked from. Null if there is none.
[[nodiscard]] const FoundFile* find_archive(const FoundFile& file, const FileSnapshot& snapshot);
/// What the user has unpacked from a file that spool could not load, such as `a.log` for
/// `a.log.xz`. Null if there is none.
[[nodiscard]] const FoundFile* find_unpacked(const TrackedFile& archive,
                                             const FileSnapshot& snapshot);

}  // namespace spool
