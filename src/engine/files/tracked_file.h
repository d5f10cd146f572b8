#pragma once
/// What produce knows of one input file, and its line in the state file of --resume.

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/files/file_text.h"
#include "engine/files/line_hashes.h"
#include "engine/files/settle_status.h"
#include "format/field_evidence.h"
#include "format/framing.h"
#include "runtime/keep_reason.h"
#include "runtime/removed_files.h"

namespace spool {

/// The numbers of its enums are saved.
struct TrackedFile {
  static constexpr std::size_t kLeadBytes = 256;
  static constexpr std::size_t kHeadBytes = std::size_t{64} << 10;
  static constexpr std::int64_t kNever = INT64_MAX;

  enum class Place : std::uint8_t {
    kHome = 0,
    kRotated = 1,   ///< it is not at its home, or its origin is a link that leads elsewhere now
    kReplaced = 2,  ///< the file at its home is too short so far to be compared with it
    kGone = 3,
  };
  enum class Progress : std::uint8_t {
    kUnread = 0,     ///< this version may have text that is not stored
    kStored = 1,     ///< all of this version is
    kLeaving = 2,    ///< and --after is disposing of it; it is forgotten once it is gone
    kAbandoned = 3,  ///< it is bad, and was renamed so that no argument matches it
    // These are saved as kUnread.
    kHeldBack = 4,  ///< its last record is unfinished
    kRefused = 5,   ///< this version has an error, and the user was told
    kWaiting = 6,   ///< it may continue the file that it replaced, once it is long enough
  };
  /// How much of the stored text was compared with this version.
  enum class Checked : std::uint8_t { kAllText = 0, kSamples = 1 };
  enum class Scope : std::uint8_t {
    kDormant,   ///< the command line does not cover it
    kFollowed,  ///< it covers a name that the file had
    kNamed,     ///< it covers the present name
  };

  std::int32_t source = 0;  ///< for ResumingProducer
  Place place = Place::kHome;
  Progress progress = Progress::kUnread;
  Checked checked = Checked::kAllText;
  KeepReason doubt = KeepReason::kNone;
  bool lacks_data = false;  ///< KeepReason::kNoData
  std::string name;         ///< as the user gave it
  std::string origin;       ///< its absolute form
  std::string home;         ///< where that name led; rotation moves the file away from there
  std::string path;         ///< where it was last seen
  FileVersion version;      ///< as it was last seen; no id once its content was overwritten
  LastChange last_change;
  /// Rotated files of its home that are older than this predate the job, and are not loaded.
  std::int64_t since_ns = 0;

  TextChecksum stored;  ///< of all the text that has become records; its size is the position
  /// Of the first line, up to kLeadBytes. Of a longer start while a delivery is not begun().
  TextChecksum lead;
  TextChecksum head;    ///< of up to kHeadBytes at the start; saved before the first record is sent
  TextChecksum tail;    ///< of the last bytes of `stored`
  TextChecksum copied;  ///< of a rotated copy, all of which was compared with this file
  /// The bytes of `stored` that are in a record, in a whole dead letter, or framing.
  std::int64_t accounted = 0;
  Framer::Mark mark;
  LineHashes sketch;  ///< while nothing is stored; it is saved in place of the number of `mark`
  std::string dialect;
  /// Where a record was ended by a pause or a rotation, and not by the text. It is saved before
  /// that record is sent, so that a rerun ends it at the same place.
  std::int64_t cut = 0;

  // Not saved.
  std::shared_ptr<OpenFile> open;  ///< with -f, so that it can be finished wherever it is moved
  std::optional<std::string> encoding;  ///< an earlier one of the job, in which all of it is stored
  std::shared_ptr<FieldEvidence> evidence;  ///< once this attempt reads it with --where or --jq
  bool fits_encoding = false;  ///< its stored text is known to be the same in the command's
  Scope scope = Scope::kDormant;
  /// A delivery that was refused under a matching name. It is saved as Progress::kAbandoned, which
  /// ends when an argument matches the file.
  bool refused = false;
  bool has_records = false;  ///< by this run's reading; otherwise any stored text counts
  bool finishing = false;    ///< it was not read, but should soon be finished
  bool rewound = false;      ///< until the next look
  bool synced = false;       ///< this version is durable, or cannot be made so
  /// By the steady clock: until then, a follower has nothing to do for this version.
  std::int64_t due_ms = 0;
  /// By the steady clock: when it stops waiting for the last record of its rotation; 0 if it is not
  /// waiting.
  std::int64_t wait_ends_ms = 0;

  [[nodiscard]] static TextChecksum lead_of(std::string_view start);
  [[nodiscard]] bool wanted() const { return scope != Scope::kDormant; }
  [[nodiscard]] bool rotated() const { return place != Place::kHome; }
  [[nodiscard]] bool gone() const { return place == Place::kGone; }
  [[nodiscard]] bool done() const {
    return progress == Progress::kStored || progress == Progress::kLeaving;
  }
  /// Whether records of it may be in the target.
  [[nodiscard]] bool begun() const { return head.bytes > 0 || stored.bytes > 0; }
  /// Whether `now` may have other text than `version`. A rename or a chmod is no change.
  [[nodiscard]] bool is_changed(const FileVersion& now, const std::string& now_path) const;
  /// Takes the version and the path that a look has found.
  void observe(const FileVersion& now, const std::string& now_path);
  void cast_doubt(KeepReason why) { doubt = harder(doubt, why); }
  [[nodiscard]] KeepReason hardest_doubt() const {
    return lacks_data ? harder(doubt, KeepReason::kNoData) : doubt;
  }
  void refuse_delivery() {
    progress = Progress::kRefused;
    refused = scope == Scope::kNamed;
  }
  [[nodiscard]] bool is_set_aside() const {
    return progress == Progress::kAbandoned || (refused && !done());
  }
  [[nodiscard]] RemovedFiles::File as_removed() const {
    return {TextChecksum::of(origin).crc, stored.bytes, stored.crc};
  }
  /// Forgets what was stored, but not how the text begins.
  void rewind();
  void check_invariants() const;

  [[nodiscard]] std::string note() const;
  /// `old_proof`: whether, with this command's options, the verdict of an older release that all
  /// records are stored is a proof.
  [[nodiscard]] static std::optional<TrackedFile> from_note(const std::string& note,
                                                            bool old_proof);
};

/// Finds tracked files by their homes. Borrows them.
class ActivePathIndex {
 public:
  explicit ActivePathIndex(const std::vector<TrackedFile>& files) : files_(files) { update(); }
  /// After the files or their homes have changed.
  void update();
  /// Their places in the vector, in ascending order.
  [[nodiscard]] std::span<const std::uint32_t> with(std::string_view home) const;

 private:
  const std::vector<TrackedFile>& files_;
  std::vector<std::uint32_t> order_;
};

}  // namespace spool
