#pragma once
/// What the file of `produce --resume` and `replay --resume` holds; spool-formats(5) has its
/// syntax.
///
/// A checkpoint says how far each source is in the target, and names what it saw at both ends, so
/// that a later run can tell whether either has lost records. The sources of produce are files:
/// they are numbered as partitions, and an offset counts their records.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backend/resume/saved_fact.h"
#include "backend/resume/shared_list.h"
#include "base/result.h"
#include "base/uuid.h"
#include "group/offset_store.h"
#include "record/record_checksum.h"

namespace spool {

enum class ResumeKind : std::uint8_t { kReplay, kProduce };

/// A record that a log had.
struct Witness {
  Offset offset;
  /// Its record_checksum() or source_checksum(), or the producer id that marks its batch.
  std::uint64_t value = 0;
  bool operator==(const Witness&) const = default;
};

/// A note of produce. The number of a file follows, which is to be read again from its start.
inline constexpr std::string_view kResendNote = "resend ";
/// The first word in the notes of a job with --cursor-from.
inline constexpr std::string_view kCursorNote = "cursor";
/// Appends any text as part of one word of a note, with escapes that unescape() reads.
void append_note_text(std::string_view text, std::string& note);

/// The command's half of a checkpoint.
struct InputProgress {
  struct Source {
    TopicPartition at;
    std::optional<Uuid> id;
    std::int64_t producer_id = 0;  ///< marks its batches in a directory
    Offset next;                   ///< everything below is in the target
    std::optional<Witness> last = {};
    bool is_results = false;  ///< it numbers a program's results in a directory, and has no topic
    bool operator==(const Source&) const = default;
  };
  /// Sealed results of which the target has only a part.
  struct Held {
    std::int64_t stored = 0;  ///< entries of the results file
    std::uint32_t seal = 0;   ///< identifies the contents of that file
  };
  /// Of a run with --exec that has not ended at a checkpoint.
  struct Program {
    /// By the place in `sources`: the last record whose results are stored, if `next` is below it.
    std::map<std::int32_t, Witness> processed;
    std::map<TopicPartition, std::string> marks;  ///< as a group's offsets have metadata
    std::optional<Held> held;
  };
  using Notes = SharedList<std::string>;

  SharedList<Source> sources;
  std::optional<Program> program;
  Notes notes;  ///< the command's own; lines of printable ASCII
  /// The run has done all that it was asked for, so the next one may choose partitions anew.
  /// The file shows this only through TargetProgress::unfinished().
  bool ended = false;

  [[nodiscard]] const Source& source(std::int32_t number) const {
    return sources[static_cast<std::size_t>(number)];
  }
  /// The place in `sources` of the one that numbers results, or -1.
  [[nodiscard]] std::int32_t results_source() const;
};

/// The Producer's half of a checkpoint.
struct TargetProgress {
  struct Target {
    std::optional<Uuid> id;
    bool keep = false;            ///< records keep the partition of their source
    std::int32_t partitions = 0;  ///< that an unfinished run chose from; else 0
  };
  /// Of a partition of the target. Whatever a run stored beyond it is not in this checkpoint.
  struct End {
    Offset offset;
    std::optional<Witness> last = {};
    Epoch leader_epoch{-1};  ///< of a broker whose log reached `offset`
    bool operator==(const End&) const = default;
  };
  std::map<std::string, Target> targets;
  std::map<TopicPartition, End> ends;
  /// On a cluster: the ends of an interrupted run in a directory, until a checkpoint has passed
  /// the records that this run stored beyond them.
  std::map<TopicPartition, Offset> unsaved;
  std::int64_t count = 0;  ///< records that all runs stored below the ends

  /// Whether the run that saved this was killed, or failed.
  [[nodiscard]] bool unfinished() const;
  /// Lets the next run choose partitions anew.
  void finish();
};

struct ResumePoint {
  InputProgress input;
  TargetProgress target;
};

struct ResumeState {
  ResumeKind kind = ResumeKind::kReplay;
  bool legacy = false;  ///< read from a version that has none of the witnesses and ids
  ResumePoint done;
  std::set<std::string> advised;  ///< as read; see ResumeFile::advise_once()
  std::set<SavedFact> facts;      ///< as read; see ResumeFile::remember()

  // For a directory.
  std::int64_t next_producer_id = 0;  ///< of a new source

  // For a cluster.
  std::string transactional_id;

  // For a cluster, and for the transactions of produce in a directory.
  std::int64_t producer_id = -1;  ///< with the next, who sent `pending` or the last transaction
  std::int16_t producer_epoch = -1;
  /// How many transactions were committed, if each has an epoch of its own.
  std::optional<std::int64_t> commits;
  /// Replaces `done` if the transaction was committed. It is saved before the commit is sent.
  std::optional<ResumePoint> pending;
};

/// How a checkpoint that another resume file has saved compares with a job that is about to start.
enum class JobOverlap : std::uint8_t {
  kOtherInput,
  kSameInput,    ///< it has stored some of that job's input
  kSameOptions,  ///< and had that job's options, apart from the program
};

/// "replay" or "load", for messages.
[[nodiscard]] std::string_view job_of(ResumeKind kind);
/// Whether a topic may be the one that was noted, as far as both ids are known. One that is known
/// now is noted.
[[nodiscard]] bool is_noted(std::optional<Uuid>& noted, const std::optional<Uuid>& id);

/// With its checksum. With a `base`, the text is an update: it is to be appended to a file that
/// begins with that checkpoint, and refers to the sources and notes that are the same there.
[[nodiscard]] std::string format_resume_state(const ResumeState& state,
                                              const InputProgress* base = nullptr,
                                              std::set<std::string> advised = {},
                                              const std::set<SavedFact>& facts = {});
/// Errc::kConflict for any other text.
[[nodiscard]] Result<ResumeState> parse_resume_state(std::string_view text, const std::string& path,
                                                     ResumeKind kind);

}  // namespace spool
