#pragma once
/// Decides which of the files on disk are the ones already read, and which are new. It changes
/// nothing, and reads only through FileInspector.
///
/// 1. A file with a known inode and birth time is the same file, whatever its name, if it still has
///    the stored text.
/// 2. A tracked file that has lost its identity continues in a file that has all of that text, and
///    whose name says that it is the same: in this order, a packed, unpacked or rotated copy, a
///    newcomer under the old name, or an editor's backup. After a move of the job, a restored copy
///    counts as having the old name. A log that has a successor may also continue in a named file
///    with its stem.
/// 3. A packed, unpacked or rotated copy of a file that still exists is passed over, since it takes
///    a while to make.
/// 4. Any other file is new, if an argument names it or it is a rotation since the job began.
///
/// For deliveries, a file that no argument names is a rotation only once a tracked file of that
/// name has been rotated. delivery_rules.h narrows rules 2 and 3 for them.
///
/// In doubt a file is new, with a reason that the user is told: a duplicate can be removed.

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/files/file_finder.h"

namespace spool {

/// What the files contain. Errc::kDeleted means that one has changed since the snapshot.
class FileInspector {
 public:
  virtual ~FileInspector() = default;

  /// Up to so many bytes at the start of the text. Valid until the next call.
  [[nodiscard]] virtual Result<std::string_view> start(const FoundFile& file,
                                                       std::int64_t bytes) = 0;

  struct Comparison {
    enum class Kind : std::uint8_t { kDiffers, kShorter, kEqual, kLonger };
    Kind kind = Kind::kDiffers;  ///< a shorter text is not compared
    TextChecksum tail = {};      ///< of the compared part

    [[nodiscard]] bool begins_with_it() const {
      return kind == Kind::kEqual || kind == Kind::kLonger;
    }
  };
  /// Reads all the bytes that `text` stands for.
  [[nodiscard]] virtual Result<Comparison> compare(const FoundFile& file, TextChecksum text) = 0;
  struct EarlierEncoding {
    std::string name;
    bool has_more = false;  ///< text follows what is stored
  };
  /// An earlier encoding of the job, in which the file begins with the stored text of `known`.
  [[nodiscard]] virtual Result<std::optional<EarlierEncoding>> earlier_encoding(
      const FoundFile& /*file*/, const TrackedFile& /*known*/) {
    return std::nullopt;
  }
  /// Whether the bytes before position `end` are those of `tail`.
  [[nodiscard]] virtual Result<bool> has_tail(const FoundFile& file, std::int64_t end,
                                              TextChecksum tail) = 0;
  enum class Activity : std::uint8_t { kGrown, kUnchanged };
  /// Whether there is time now to compare() so many bytes of a file whose samples were right.
  [[nodiscard]] virtual bool affords_check(const FoundFile& file, std::int64_t bytes,
                                           Activity activity) = 0;

  struct Copy {
    TextChecksum text;
    bool whole = false;   ///< the original has no more than that
    bool sealed = false;  ///< it is packed, and its packer has finished
  };
  /// nullopt unless `original` begins with all the text of `copy`. Its first `unchanged` bytes are
  /// known to be as in any earlier call.
  [[nodiscard]] virtual Result<std::optional<Copy>> as_copy(const FoundFile& copy,
                                                            const FoundFile& original,
                                                            std::int64_t unchanged) = 0;

  /// Whether a process is seen to write it.
  [[nodiscard]] virtual Result<bool> is_being_written(const FoundFile& file) = 0;
  /// Also if its writers cannot be seen, and it has just changed.
  [[nodiscard]] virtual Result<bool> may_be_written(const FoundFile& file) {
    return is_being_written(file);
  }
  /// Whether --settle has yet to find it finished. `known` is its entry, if it has one.
  [[nodiscard]] virtual Result<bool> is_settling(const FoundFile& file,
                                                 const TrackedFile* known) = 0;
  /// Whether a follower has the file open, and it still has a name somewhere.
  [[nodiscard]] virtual bool exists_elsewhere(const TrackedFile& file) = 0;
};

struct IdentityRules {
  bool whole = false;  ///< each file is one record, so a grown file is a new one
  bool deliveries = false;
  bool finished = whole || deliveries;  ///< the files are written once, and so are no logs
  bool first_look = false;  ///< of this process, which has looked for the dormant files too
  /// When the job began; nullopt in its very first look, which leaves old rotations alone.
  std::optional<std::int64_t> since_ns = {};
  /// Files that may be rotations are reported if they were written after this.
  std::int64_t report_since_ns = 0;
};

struct TrackedVerdict {
  enum class Kind : std::uint8_t {
    kUnobserved,  ///< it is dormant, and was not looked for
    kSame,        ///< by its identity
    kContinued,
    kReplaced,  ///< by a file that cannot be compared yet
    kLost,
    // For an entry of which nothing is stored.
    kWaiting,  ///< it is such a replacement
    kDropped,  ///< its file has turned out to continue or copy another one
  };
  /// Why it continues there.
  enum class Reason : std::uint8_t { kNone, kPacked, kRotation, kShortCopy, kNewcomer, kBackup };
  enum class Loss : std::uint8_t { kNone, kVanished, kOverwritten };

  Kind kind = Kind::kUnobserved;
  Reason reason = Reason::kNone;
  Loss loss = Loss::kNone;  ///< of its identity
  TrackedFile::Checked checked = TrackedFile::Checked::kAllText;
  const FoundFile* at = nullptr;
  const FoundFile* restored_home = nullptr;  ///< after a move of the job
  TextChecksum copied = {};
  TextChecksum copied_tail = {};  ///< with Reason::kShortCopy
};

/// For a file that continues no other. Those that plainly do not matter get none.
struct FoundVerdict {
  enum class Kind : std::uint8_t { kNew, kWaiting, kPassed };
  enum class Reason : std::uint8_t {
    kNone,
    kBeginsAlike,   ///< new, but it begins like `other`
    kCopy,          ///< of `other`
    kSameText,      ///< a packed copy of `other`, unless it is a delivery that repeats it
    kOutgrownCopy,  ///< of `other`, unless that was truncated and repeats the text
    kBackup,        ///< it is named like an editor's backup of `other`
    kStranger,      ///< it is not named, but may be a rotation of `other`
    kSimilar,       ///< it is not named, and is only named like the delivery `other`
  };
  const FoundFile* file = nullptr;
  Kind kind = Kind::kNew;
  Reason reason = Reason::kNone;
  std::string other = {};
  // With kNew and kWaiting: at least one of these gives its name and home.
  const FoundFile* named = nullptr;
  const TrackedFile* relative = nullptr;  ///< the last one with that home
  bool tracked = false;                   ///< it has an entry already
};

/// Borrows the arguments of decide_identities().
struct Identities {
  std::vector<TrackedVerdict> tracked;  ///< in the order of the tracked files
  std::vector<FoundVerdict> found;      ///< oldest first
};

[[nodiscard]] Result<Identities> decide_identities(const std::vector<TrackedFile>& files,
                                                   const ActivePathIndex& homes,
                                                   const FileSnapshot& snapshot,
                                                   const IdentityRules& rules,
                                                   FileInspector& evidence);

/// Whether `found` begins with all that is known of the text of `file`, or `exactly` is that text.
[[nodiscard]] Result<bool> holds_text(const FoundFile& found, const TrackedFile& file, bool exactly,
                                      FileInspector& evidence);

/// Rule 1 alone, for a file with the identity of `file`. nullopt if it lacks the stored text.
[[nodiscard]] Result<std::optional<TrackedFile::Checked>> check_in_place(const TrackedFile& file,
                                                                         const FoundFile& found,
                                                                         bool whole,
                                                                         FileInspector& evidence);

}  // namespace spool
