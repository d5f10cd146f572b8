#pragma once
/// Decides, for `spool produce --resume` and `-f`, which of the files on disk were already read and
/// which are new, so that a rotation neither loses nor repeats records. FileTracker calls
/// decide_identities() in each scan, and applies the verdicts, which say what became of each file.
/// The decision changes nothing, and reads files only through FileInspector.
///
/// A file's identity is its inode and birth time. A file is named if an argument matches it, and
/// tracked if an earlier scan has recorded it. Its stored text is the part that is already loaded.
/// The rules apply in this order:
///
/// 1. A file with a known identity is the same file, whatever its name, if it still has the stored
///    text.
/// 2. A tracked file that rule 1 does not find is lost. Reading continues in a file that has all of
///    the stored text and a related name. The candidates, in order, are:
///    - a compressed, decompressed or rotated copy;
///    - a new file under the old name, or under that name in the folder to which the job was moved,
///      unless another file's records were stored from that name in between;
///    - an editor's backup;
///    - any named file with the log's stem (`app` for app.log), if the log has a newer file.
/// 3. A compressed, decompressed or rotated copy of a file that still exists is skipped, since the
///    copy takes a while to make.
/// 4. Any other file is new, if it is named or is a rotation that was made since the job began.
///
/// Atomic files are mostly uploads, so rules 2 and 3 are stricter for them (delivery_rules.h). A
/// file that is not named then counts as a rotation only once a tracked file of that name has been
/// rotated.
///
/// An unclear file counts as new, and the user is told, because duplicate records can be removed.

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/sources/files/file_finder.h"

namespace spool {

/// Reads what the decision needs to know about the content of files. DiskInspector implements it,
/// and tests fake it. Text is content after decompression and conversion to UTF-8. Errc::kDeleted
/// from any function means that the file has changed since the snapshot, so the scan starts over.
class FileInspector {
 public:
  virtual ~FileInspector() = default;

  /// Returns up to `bytes` at the start of the text. The result is valid until the next call.
  [[nodiscard]] virtual Result<std::string_view> start(const FoundFile& file,
                                                       std::int64_t bytes) = 0;

  /// How a file's text relates to a known text. With kEqual it is that text, and with kLonger it
  /// begins with it.
  struct Comparison {
    enum class Kind : std::uint8_t { kDiffers, kShorter, kEqual, kLonger };
    Kind kind = Kind::kDiffers;  ///< kShorter says nothing about the content.
    TextChecksum tail = {};      ///< The last bytes of the known text, if begins_with_it().

    [[nodiscard]] bool begins_with_it() const {
      return kind == Kind::kEqual || kind == Kind::kLonger;
    }
  };
  /// Compares the first `text.bytes` of the file's text, all of which it reads, with that checksum.
  [[nodiscard]] virtual Result<Comparison> compare(const FoundFile& file, TextChecksum text) = 0;
  struct EarlierEncoding {
    std::string name;
    bool has_more = false;  ///< More text follows the stored text.
  };
  /// Returns an --encoding of an earlier run in which the file begins with the stored text of
  /// `known`, if there is one.
  [[nodiscard]] virtual Result<std::optional<EarlierEncoding>> earlier_encoding(
      const FoundFile& /*file*/, const TrackedFile& /*known*/) {
    return std::nullopt;
  }
  /// Returns whether the bytes of the text that end at position `end` match `tail`.
  [[nodiscard]] virtual Result<bool> has_tail(const FoundFile& file, std::int64_t end,
                                              TextChecksum tail) = 0;
  enum class Activity : std::uint8_t { kGrown, kUnchanged };
  /// Returns whether there is time now to compare() `bytes` of the file. `activity` says why the
  /// check is wanted: the file has grown, or it is unchanged but only its two ends were compared. A
  /// true answer uses up some of the budget.
  [[nodiscard]] virtual bool affords_check(const FoundFile& file, std::int64_t bytes,
                                           Activity activity) = 0;

  struct Copy {
    TextChecksum text;             ///< The text of the copy that was compared.
    bool has_all_text = false;     ///< The original has no more text than that.
    bool compressor_done = false;  ///< The copy is compressed, and its compressor has finished.
  };
  /// Describes `copy`, or returns nullopt unless `original` begins with all of its text. The caller
  /// knows that the first `unchanged` bytes of `original` are as in any earlier call.
  [[nodiscard]] virtual Result<std::optional<Copy>> as_copy(const FoundFile& copy,
                                                            const FoundFile& original,
                                                            std::int64_t unchanged) = 0;

  /// Returns whether a process is seen to have the file open for writing, or the file has changed
  /// since the snapshot.
  [[nodiscard]] virtual Result<bool> is_being_written(const FoundFile& file) = 0;
  /// Extends is_being_written(): the result may also be true for a file that changed recently and
  /// whose writers cannot be seen.
  [[nodiscard]] virtual Result<bool> may_be_written(const FoundFile& file) {
    return is_being_written(file);
  }
  /// Returns whether the file is still open for writing, or has changed within the time of
  /// --settle. `known` is the TrackedFile for it, or null if it is new.
  [[nodiscard]] virtual Result<bool> is_settling(const FoundFile& file,
                                                 const TrackedFile* known) = 0;
  /// Returns whether -f holds the file open, and it still has a name somewhere.
  [[nodiscard]] virtual bool exists_elsewhere(const TrackedFile& file) = 0;
};

/// The options and times on which the decision depends. Times are nanoseconds since 1970.
struct IdentityRules {
  bool whole = false;         ///< With --whole, a file is one record, so a grown file is a new one.
  bool atomic_files = false;  ///< --resume --transaction stores each file whole or not at all.
  /// The files are written once and then left alone, so they are not treated as growing logs.
  bool finished = whole || atomic_files;
  /// This is the first scan of the run, which also searches for the tracked files that no argument
  /// matches.
  bool first_scan = false;
  /// When the job began. It is nullopt in the very first scan of the job, which therefore loads no
  /// rotation that is not named.
  std::optional<std::int64_t> since_ns = {};
  /// Files that are not loaded but may be rotations are reported if they were written after this.
  std::int64_t report_since_ns = 0;
};

/// What has become of one tracked file.
struct TrackedVerdict {
  enum class Kind : std::uint8_t {
    kUnobserved,  ///< No argument covers it, and the scan did not search for it.
    kSame,        ///< Rule 1 has found it.
    kContinued,   ///< Rule 2 has found another file that continues it.
    kReplaced,    ///< A file that is still too short to compare has taken its path.
    kLost,        ///< No file has its text.
    // The last two are only for a tracked file of which no record can be in the target yet.
    kWaiting,  ///< It is the short file that has replaced another one.
    kDropped,  ///< It turned out to continue or copy another tracked file, so it is forgotten.
  };
  /// How the file in which reading continues relates to the tracked file:
  /// - kCompressed: it has the tracked file's last name, apart from any .gz or .zst.
  /// - kRotation: it is named as a rotation of the same log.
  /// - kShortCopy: copytruncate has made it, and it lacks the end of the stored text.
  /// - kNewcomer: it is a new file at the same active path.
  /// - kBackup: it is named as an editor's backup of the tracked file.
  enum class Reason : std::uint8_t {
    kNone,
    kCompressed,
    kRotation,
    kShortCopy,
    kNewcomer,
    kBackup
  };
  /// Why rule 1 failed: its identity was not found, or that file no longer has the stored text.
  enum class Loss : std::uint8_t { kNone, kVanished, kOverwritten };

  Kind kind = Kind::kUnobserved;
  Reason reason = Reason::kNone;  ///< It is set exactly with kContinued.
  Loss loss = Loss::kNone;
  /// Whether all of the stored text was compared, or only its two ends.
  TrackedFile::Checked checked = TrackedFile::Checked::kAllText;
  /// Where it is, with kSame, kContinued and kWaiting; else null.
  const FoundFile* at = nullptr;
  /// After a move of the job, the named file that now stands for its active path; else null.
  const FoundFile* restored_active_path = nullptr;
  /// The checksum of a verified copy of the file, as copytruncate makes it before it empties a log.
  TextChecksum copied = {};
  TextChecksum copied_tail = {};  ///< The last bytes of `copied`, with Reason::kShortCopy.
};

/// What to do with a file that continues no tracked one. A file that plainly does not matter gets
/// no verdict.
struct FoundVerdict {
  /// The file is loaded, waits until it is long enough to compare with the one it replaced, or is
  /// not loaded.
  enum class Kind : std::uint8_t { kNew, kWaiting, kSkipped };
  /// What the user is told about the file.
  enum class Reason : std::uint8_t {
    kNone,
    kBeginsAlike,  ///< It is new, but it begins like `other`.
    kCopy,         ///< It is a copy of `other`.
    kSameText,     ///< It is a compressed copy of `other`, or a new file with the same text.
    /// It seems to be a copy of `other`. But `other` may instead have been truncated, and then have
    /// got the same text again.
    kOutgrownCopy,
    kBackup,            ///< It is named like an editor's backup of `other`.
    kPossibleRotation,  ///< No argument matches it, but it may be a rotation of `other`.
    kSimilar,           ///< No argument matches it, and its name only resembles the atomic `other`.
  };
  const FoundFile* file = nullptr;
  Kind kind = Kind::kNew;
  Reason reason = Reason::kNone;
  std::string other = {};  ///< The path to which `reason` refers.
  // With kNew and kWaiting, at least one of the next two is set. The new TrackedFile takes its name
  // and active path from them.
  const FoundFile* named = nullptr;  ///< The file itself or its log, if an argument matches it.
  /// The latest tracked file of the same log that the arguments cover.
  const TrackedFile* relative = nullptr;
  /// The file is tracked already, but none of its records can be in the target yet.
  bool tracked = false;
};

/// The verdicts point into the arguments of decide_identities(), which must outlive them.
struct Identities {
  std::vector<TrackedVerdict> tracked;  ///< There is one for each tracked file, in their order.
  std::vector<FoundVerdict> found;      ///< The oldest file comes first.
};

/// Applies the rules at the top of this file to the tracked `files` and this scan's listing,
/// `snapshot`. `active_paths` is the index of `files`. No found file continues two tracked ones.
/// Fails only if `inspector` does.
[[nodiscard]] Result<Identities> decide_identities(const std::vector<TrackedFile>& files,
                                                   const ActivePathIndex& active_paths,
                                                   const FileSnapshot& snapshot,
                                                   const IdentityRules& rules,
                                                   FileInspector& inspector);

/// Returns whether `found` begins with the text that is known of `file`: its first bytes (`head`)
/// and its `stored` text. The encoding may be this run's or an earlier one of the job. With
/// `exactly`, no text may follow the stored text.
[[nodiscard]] Result<bool> holds_text(const FoundFile& found, const TrackedFile& file, bool exactly,
                                      FileInspector& inspector);

/// Applies rule 1 alone to `found`, which has the identity of `file`. Returns how much of the
/// stored text is verified, or nullopt if `found` no longer has that text. If the file has grown
/// and affords_check() is false, only the two ends of the stored text are compared. `whole` is
/// --whole.
[[nodiscard]] Result<std::optional<TrackedFile::Checked>> check_in_place(const TrackedFile& file,
                                                                         const FoundFile& found,
                                                                         bool whole,
                                                                         FileInspector& inspector);

}  // namespace spool
