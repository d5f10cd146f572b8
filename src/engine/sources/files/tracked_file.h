#pragma once
/// What `spool produce --resume` or `-f` knows about one input file: where it is, how much of it is
/// stored, and checksums by which it is recognized after a rename, a rotation or a rewrite.
/// FileTracker updates it in each scan for input files, and FileLoader as it reads. With --resume,
/// each TrackedFile is one note (a line) of the resume file.
///
/// A file's text is its content after decompression and conversion to UTF-8, and positions count
/// bytes of the text. An atomic file is one that --resume --transaction stores whole or not at all.

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/sources/files/file_text.h"
#include "engine/sources/files/line_hashes.h"
#include "engine/sources/files/settle_status.h"
#include "format/framing.h"
#include "runtime/removed_files.h"

namespace spool {

/// A file is recognized by its inode and by checksums of four parts of its text: `lead` (the first
/// line), `head` (the first 64 KiB), `stored` (all that is loaded) and `tail` (the end of
/// `stored`).
///
/// The resume file saves Place, Checked and Hold as numbers, so their values must not change.
struct TrackedFile {
  static constexpr std::size_t kLeadBytes = 256;
  static constexpr std::size_t kHeadBytes = std::size_t{64} << 10;
  static constexpr std::int64_t kNever = INT64_MAX;

  /// Where the file is, compared with `active_path`.
  enum class Place : std::uint8_t {
    kActivePath = 0,
    kRotated = 1,   ///< It has left `active_path`, or `name` is a link that now leads elsewhere.
    kReplaced = 2,  ///< Another file took its path, and is still too short to compare with it.
    kGone = 3,      ///< It was deleted or overwritten, or moved where no scan finds it.
  };
  /// How far the loading of `version` has come. The resume file tells only four cases apart:
  /// unread, stored, leaving, and refused or abandoned. The last case is read back as kAbandoned.
  enum class Progress : std::uint8_t {
    kUnread,     ///< It may have text that is not stored.
    kStored,     ///< All of it is stored.
    kLeaving,    ///< It is stored, and --after is removing it. It is forgotten once gone.
    kAbandoned,  ///< The user has withdrawn it, as by a rename, so the rest is not loaded.
    kHeldBack,   ///< Its last record is unfinished.
    kRefused,    ///< It has an error, which was reported to the user.
    kWaiting,    ///< It is too short so far to tell whether it continues the file it replaced.
  };
  /// How much of the stored text was compared with `version`: all of it, or at most `head` and
  /// `tail`.
  enum class Checked : std::uint8_t { kAllText = 0, kHeadAndTail = 1 };
  /// Why the last reading has left text after `stored`. That decides what it means if the file
  /// then vanishes or is replaced.
  enum class Hold : std::uint8_t {
    kNone = 0,
    kUnsettled = 1,       ///< The file was still being written, so its sender may withdraw it.
    kUnfinishedLine = 2,  ///< The last record has no end, and no option finishes the file.
    kBadRecord = 3,       ///< The next record is bad, or the user's program has failed on it.
  };
  /// Whether the file arguments of this run match the file.
  enum class Scope : std::uint8_t {
    kDormant,   ///< They do not, so it is only remembered.
    kFollowed,  ///< They match an earlier name of the file, or a copy of the file.
    kNamed,     ///< They match its present name.
  };

  std::int32_t source = 0;  ///< The file's ID within the job. A forgotten file's ID may be reused.
  Place place = Place::kActivePath;
  Progress progress = Progress::kUnread;
  Checked checked = Checked::kAllText;
  Hold hold = Hold::kNone;
  /// The topic may lack some of the stored text, as after a run with a filter, so --after never
  /// deletes the file.
  bool is_partial = false;
  bool has_records = false;  ///< The stored text has a record, and not only a table's header.
  /// A bad record of the file was skipped, so the user may replace the file by a corrected one.
  bool has_skipped_records = false;
  std::string name;           ///< The name as the user gave it, or as a glob matched it.
  std::string absolute_name;  ///< `name` made absolute, with links unresolved.
  /// The real path that `name` led to. For a rotation such as app.log.1, it is the path of app.log.
  std::string active_path;
  std::string path;     ///< Where the file was last seen.
  FileVersion version;  ///< The file as last seen. The id is cleared if it was overwritten.
  LastChange last_change;
  /// Rotations of `active_path` that are older than this time predate the job, and are not loaded.
  std::int64_t since_ns = 0;

  /// The length and CRC of all the text that is processed. Reading resumes at `stored.bytes`.
  TextChecksum stored;
  /// The checksum of the first line, up to kLeadBytes. For an atomic file whose loading has not
  /// begun, it may cover more than a line.
  TextChecksum lead;
  /// The checksum of the first text, up to kHeadBytes. Unless the file is atomic, it is saved
  /// before any record is sent.
  TextChecksum head;
  TextChecksum tail;  ///< The last bytes of `stored`, which are checked before reading resumes.
  /// The checksum of a copy of this file that a scan has verified. Logrotate's copytruncate makes
  /// such a copy before it empties the log.
  TextChecksum copied;
  /// The state of the record splitter at the end of `stored`, such as the line number.
  Framer::Mark parser_position;
  /// Hashes of early lines, which show whether a changed file was corrected or replaced. They are
  /// saved only while nothing is stored, in place of `parser_position.number`.
  LineHashes line_hashes;
  /// The CSV separator and header, which are needed to resume in the middle of the file. With
  /// --pipe, they are those of the command's output.
  std::string dialect;
  /// The position at which a record was ended without a delimiter, because the writer paused or the
  /// file was rotated; 0 if none. Except with --pipe, the position is saved before that record is
  /// sent, so that a rerun ends the record there too.
  std::int64_t forced_end = 0;

  // The remaining fields are not saved.
  /// -f holds the file open, to finish it wherever it is moved.
  std::shared_ptr<OpenFile> open;
  /// An earlier --encoding of the job, if the stored text matches only in that one.
  std::optional<std::string> earlier_encoding;
  bool fits_encoding = false;  ///< This run's --encoding is known to give the same stored text.
  Scope scope = Scope::kDormant;
  /// The file is atomic, and was refused while an argument matched it. Unlike kRefused, this
  /// survives a rename and the end of the run, so that a scan can tell that the user withdrew it.
  bool refused = false;
  /// The file is unread because it was still being written just now. The next file of its log waits
  /// for it, to keep the records in order.
  bool finishing = false;
  /// The last scan has found a file in its place that would repeat its records, and is not loaded.
  bool resaved = false;
  bool rewound = false;  ///< rewind() sets it, and FileLoader clears it after the next scan.
  bool synced = false;   ///< `version` was flushed to disk, or cannot be.
  /// The steady-clock time before which there is nothing to do for `version`, or kNever.
  std::int64_t due_ms = 0;
  /// The steady-clock time at which the file stops waiting for the last record of its rotated
  /// predecessor; 0 if it is not waiting.
  std::int64_t wait_ends_ms = 0;

  /// Returns the `lead` of a text that begins with `start`.
  [[nodiscard]] static TextChecksum lead_of(std::string_view start);
  [[nodiscard]] bool in_scope() const { return scope != Scope::kDormant; }
  /// Returns whether the file has left `active_path` in any way, so it is also true if gone().
  [[nodiscard]] bool rotated() const { return place != Place::kActivePath; }
  [[nodiscard]] bool gone() const { return place == Place::kGone; }
  [[nodiscard]] bool all_stored() const {
    return progress == Progress::kStored || progress == Progress::kLeaving;
  }
  /// Returns whether records of the file may be in the target.
  [[nodiscard]] bool begun() const { return head.bytes > 0 || stored.bytes > 0; }
  /// Returns whether `now` may have other text than `version`. A rename or a chmod is no change.
  [[nodiscard]] bool is_changed(const FileVersion& now, const std::string& now_path) const;
  /// Adopts the version and path that a scan has found. The file becomes kUnread if it has changed
  /// and is not abandoned, or if it was refused and has been renamed.
  void observe(const FileVersion& now, const std::string& now_path);
  /// Marks an atomic file as rolled back.
  void refuse_atomic_file() {
    progress = Progress::kRefused;
    hold = Hold::kBadRecord;
    refused = scope == Scope::kNamed;
  }
  /// Returns whether some of the file's records are stored, and a bad one has stopped the rest.
  [[nodiscard]] bool is_half_loaded() const { return hold == Hold::kBadRecord && has_records; }
  [[nodiscard]] bool is_refused_or_abandoned() const {
    return progress == Progress::kAbandoned || (refused && !all_stored());
  }
  /// Returns the entry by which the file is recognized if it arrives again after --after removed
  /// it.
  [[nodiscard]] RemovedFiles::File as_removed() const {
    return {TextChecksum::of(absolute_name).crc, stored.bytes, stored.crc};
  }
  /// Forgets what was stored, so that the file is read again. `lead` and `head` remain.
  void rewind();
  void check_invariants() const;

  /// Returns the file's line for the resume file.
  [[nodiscard]] std::string note() const;
  /// Parses a line from note(), or returns nullopt if it is malformed.
  [[nodiscard]] static std::optional<TrackedFile> from_note(const std::string& note);
};

/// Finds tracked files by `active_path`, which a log shares with its rotations. It borrows the
/// vector.
class ActivePathIndex {
 public:
  explicit ActivePathIndex(const std::vector<TrackedFile>& files) : files_(files) { update(); }
  /// Rebuilds the index. Call it after the vector or an `active_path` has changed.
  void update();
  /// Returns the indexes in the vector of the files with this active path, in ascending order.
  [[nodiscard]] std::span<const std::uint32_t> with(std::string_view active_path) const;

 private:
  const std::vector<TrackedFile>& files_;
  std::vector<std::uint32_t> order_;
};

}  // namespace spool
