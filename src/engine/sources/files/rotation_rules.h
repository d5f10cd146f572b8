#pragma once
/// Judges by names and times alone whether one input file of `spool produce` may be the rotation or
/// the copy of another. decide_identities() compares the text of two files only if these rules
/// relate them. Equal text is never enough, because daily exports begin alike, as do the logs of a
/// job that repeats itself. Nothing here reads a file's content.
///
/// A log's active path is where it is written, such as app.log, and its generations are the files
/// that have been there in turn. With copytruncate, logrotate copies the log and then empties it,
/// instead of renaming it. A file is named if an argument matches it, tracked if an earlier scan
/// has recorded it, and found if this scan's listing (the `snapshot`) has it.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/sources/files/file_identity.h"

namespace spool {

/// A time in nanoseconds since 1970; nullopt if the file system or an older release has not
/// recorded it.
using FileTime = std::optional<std::int64_t>;
[[nodiscard]] FileTime birth_of(const FileVersion& version);
[[nodiscard]] FileTime ctime_of(const FileVersion& version);

enum class TimeOrder : std::uint8_t { kBefore, kSame, kAfter, kUnknown };
enum class TimePrecision : std::uint8_t {
  kExact,
  /// The first time also equals the second if it is the second without its fraction of a second. A
  /// compressor may copy an mtime in that way.
  kCopied,
};
/// Returns where `a` lies relative to `b`, or kUnknown if either is nullopt. The rules of identity
/// compare times through this.
[[nodiscard]] TimeOrder compare_times(FileTime a, FileTime b,
                                      TimePrecision precision = TimePrecision::kExact);
// These are shorthands for it. An unknown order makes each of them false.
[[nodiscard]] bool is_before(FileTime a, FileTime b);
[[nodiscard]] bool is_no_later(FileTime a, FileTime b);
// These three compare the first argument's mtime with the second's. The last two allow for a copied
// mtime that has lost its fraction of a second.
[[nodiscard]] bool is_older(const FileVersion& a, const FileVersion& b);
[[nodiscard]] bool is_older_copy(const FileVersion& copy, const FileVersion& original);
[[nodiscard]] bool has_same_time(const FileVersion& copy, const FileVersion& original);
/// Returns whether `found` was last written before `original` was created, and so is no copy of it.
/// Returns false if the original's mtime precedes its birth, because then a sender has set it.
[[nodiscard]] bool predates(const FoundFile& found, const FoundFile& original);

/// Returns whether `found` may be the compressed copy of the truncated `log`, although its mtime is
/// older. After copytruncate, logrotate gives that copy the mtime that the log had when the
/// rotation began, and only its birth time shows that it was made later.
[[nodiscard]] bool is_compressed_log(const FoundFile& found, const TrackedFile& log);
/// Returns whether `found` may have been compressed from the uncompressed rotation at `path`,
/// although the mtime of `found` is older, as in is_compressed_log(). `copy` is that rotation's
/// version.
[[nodiscard]] bool is_compressed_rotation(const FoundFile& found, std::string_view path,
                                          const FileVersion& copy,
                                          const ActivePathIndex& active_paths,
                                          const FileSnapshot& snapshot);
/// Returns `found` with the mtime of `other`, so that the rules can be applied to a file whose own
/// mtime is misleading.
[[nodiscard]] FoundFile dated_as(FoundFile found, const FileVersion& other);

/// A tracked file whose inode is gone or no longer has the stored text, with the facts by which its
/// rotation is recognized.
struct LostFile {
  const TrackedFile* file = nullptr;
  // These two are normally the file's. After a move of the job, they are in the new folder.
  std::string active_path;
  std::string path;
  /// The mtime of the log's next generation that has text. This file's rotation is older.
  std::optional<std::int64_t> succeeded_ns = {};
  /// The rotation number that the log's previous generation has now. This file's is one less.
  std::optional<int> predecessor_number = {};
  /// The file is gone, and records of a later generation are stored. If its text returns to the
  /// active path, as when an export changes back, it is newer than those records.
  bool is_superseded = false;

  /// These set the three members above. Call them for the log's other tracked files, oldest first.
  /// `now` is where this scan has found that other file by its inode, or null.
  /// The neighbours are needed because the lost file's own mtime may have changed: a writer may
  /// append to a rotated file until it reopens its log.
  void remember_predecessor(const TrackedFile& earlier, const FoundFile* now);
  void remember_successor(const TrackedFile& later, const FoundFile* now);

  /// Returns whether the file was last seen under the log's own name, such as app.log, app.log.gz
  /// or the backup app.log~, and not as a rotation.
  [[nodiscard]] bool was_at_active_path() const;
};

/// Returns how `found` may relate to `lost` so that reading can continue in it: as a compressed
/// copy, a rotation, or a new file at the active path (kNewcomer). Otherwise returns Reason::kNone.
/// Pass `was_archive` if the user has decompressed `found` from a format that spool cannot read.
[[nodiscard]] TrackedVerdict::Reason continuation_reason(const LostFile& lost,
                                                         const FoundFile& found,
                                                         bool was_archive = false);
/// Returns whether `path` is named as a rotation of the log, as app.log.1 and app.1.log are.
[[nodiscard]] bool is_rotation_name(std::string_view path, std::string_view active_path);
/// Does the same for any folder: old/app.log.1 counts for app.log, but old/app.log.gz does not.
[[nodiscard]] bool is_rotation_anywhere(std::string_view path, std::string_view active_path);
/// The highest number that a first, uncompressed rotation is assumed to have, as in app.log.9.
inline constexpr int kFirstRotationsMax = 9;
/// Returns `app.log` for `app.log.1`. Returns "" if the path is compressed, has no rotation number,
/// or has one above kFirstRotationsMax.
[[nodiscard]] std::string base_of_first_rotation(std::string_view path);
/// Returns whether `path` names `rotation` compressed and with a higher number, as `app.log.2.gz`
/// does for `app.log.1`. That is only true if `rotation` has a base_of_first_rotation().
[[nodiscard]] bool is_renumbered_archive(std::string_view path, std::string_view rotation);
/// Maps named files such as old/app.log.1 and app.1.log to the active path of their log, for
/// FileSnapshot::logs. If several folders have a log of that name, the most similar path wins.
/// After a tie, the file gets no entry.
[[nodiscard]] std::map<std::string, std::string, std::less<>> propose_logs(
    const std::vector<TrackedFile>& tracked, const FileSnapshot& snapshot);
/// Puts found files in the order to read them: rotations before active logs, and each by mtime.
/// Among themselves, the dated rotations of one log go by the date in their names.
void sort_generations(std::vector<const FoundFile*>& files, const FileSnapshot& snapshot);
/// Returns whether `a` precedes `b` in their log: by the dates in their names, or else by mtime.
[[nodiscard]] bool is_older_generation(const TrackedFile& a, const TrackedFile& b);

/// Repairs the IDs of tracked files after a remount. Without birth times a FileId includes the
/// device number, which a remount may change. A file gets the new number if its inode is found on
/// the device that now has its folder.
void update_devices(std::vector<TrackedFile>& files, const FileSnapshot& snapshot);

/// Finds where tracked files that no argument covers are now, if the job was moved or restored to
/// another folder. The base name, and every folder that a wildcard matched, must be the same.
class RelocatedFiles {
 public:
  /// It borrows both arguments.
  RelocatedFiles(const std::vector<TrackedFile>& files, const FileSnapshot& snapshot);
  /// Returns the named file that now stands for the active path of `file`, such as /new/in/a.log
  /// for /old/in/a.log. `file` must be one of `files`. Of several candidates, it takes the one
  /// whose path ends in the most folders of the old path. Returns null if none fits or two tie.
  [[nodiscard]] const FoundFile* find(const TrackedFile& file) const;

 private:
  /// The files that share one base name.
  struct Namesakes {
    /// The named files, except those at the active path of a tracked file that an argument covers.
    std::vector<const FoundFile*> named;
    std::string_view tracked_path;  ///< The active path of the first tracked one.
    bool several_tracked = false;   ///< Tracked ones are in more than one folder.
  };
  std::map<std::string_view, Namesakes> by_name_;
};

/// Returns whether the name ends in `.xz`, `.bz2` or `.lz4`, which spool cannot decompress.
[[nodiscard]] bool is_archive_name(std::string_view path);
/// Returns the .xz, .bz2 or .lz4 file that `file` may have been decompressed from, or null.
[[nodiscard]] const FoundFile* find_archive(const FoundFile& file, const FileSnapshot& snapshot);
/// Returns the file that the user has decompressed from `archive`, such as `a.log` for `a.log.xz`.
/// Returns null unless the two have the same mtime and nothing of `archive` is stored.
[[nodiscard]] const FoundFile* find_decompressed(const TrackedFile& archive,
                                                 const FileSnapshot& snapshot);

}  // namespace spool
