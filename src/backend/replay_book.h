#pragma once
/// What a replay with --resume knows of the runs before it, whatever it goes to.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backend/replay_resume.h"

namespace spool {

class ReplayWriter;

/// For the replay's thread, but for what saving() gives.
class ReplayBook {
 public:
  virtual ~ReplayBook() = default;

  /// As the file has it, and as later calls have changed it.
  [[nodiscard]] virtual const ReplayProgress& progress() const = 0;
  /// To be saved atomically with the positions of the next saving().
  virtual void set_notes(std::vector<std::string> notes) = 0;

  /// For --include: a target that the file lacks is added, and a source that was deleted and
  /// created again starts over.
  virtual void accept_new_topics() = 0;

  /// Where to go on with a source that an earlier run knew.
  [[nodiscard]] virtual std::optional<Offset> known(const std::string& topic,
                                                    PartitionId partition) = 0;
  /// The source's number for the calls below. Errc::kConflict when the file speaks of another topic
  /// of that name.
  [[nodiscard]] virtual Result<std::size_t> add_source(const TopicInfo& topic,
                                                       PartitionId partition, Offset start) = 0;
  /// For the target's topic of this number. The rule to go by: while a run is to be finished, the
  /// one that it began with.
  [[nodiscard]] virtual Result<PartitionRule> add_target(std::size_t number,
                                                         const PartitionRule& wanted) = 0;

  /// Whether a record is in this partition of the target already.
  [[nodiscard]] virtual bool has(std::size_t source, const std::string& target,
                                 PartitionId partition, Offset offset) const = 0;
  /// The last offset for which has() is true in any partition.
  [[nodiscard]] virtual std::optional<Offset> found(std::size_t source) const = 0;
  /// For OutgoingRecord.
  [[nodiscard]] virtual std::int64_t producer_id(std::size_t source) const = 0;
  /// Whether the file must be saved before this record of the source.
  [[nodiscard]] virtual bool must_save(std::size_t source, Offset offset) const = 0;
  /// Records replayed by all runs.
  [[nodiscard]] virtual std::int64_t count() const = 0;
  /// Of the target's topic, for who appends batches himself.
  virtual void note_appended(const std::string& target, PartitionId partition, Offset next_offset,
                             std::int64_t records) = 0;

  /// All below these offsets, by source number, was given to the target. What is to be done when
  /// the target says so. `ended`: the run ends by itself.
  using Positions = std::vector<std::pair<std::size_t, Offset>>;
  [[nodiscard]] virtual std::function<Result<void>()> saving(const Positions& next, bool ended) = 0;
};

/// For a target that is a directory; see resume_file.h. Waits while another replay uses the file.
[[nodiscard]] Result<std::unique_ptr<ReplayBook>> open_directory_book(Store& store,
                                                                      ReplayWriter& writer,
                                                                      const std::string& path,
                                                                      ResumeKind kind);

}  // namespace spool
