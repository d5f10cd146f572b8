#pragma once
/// `replay --groups`: commits offsets on the target that correspond to the groups' offsets on the
/// source, so that their consumers can continue there. OffsetSyncStore calls it for a
/// record-by-record copy, whose offsets OffsetTranslator maps. VerbatimRun calls it with unchanged
/// offsets.
///
/// A group's offset on the target is normally only raised. It is lowered only if a replay committed
/// it, if it is beyond the log end, or if it is left from before this copy began. It is not raised
/// past unread records that were in the target before the copy.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/admin.h"
#include "backend/backend.h"
#include "engine/replay/offset_translator.h"
#include "engine/replay/replay_options.h"
#include "engine/replay/source_snapshot.h"

namespace spool {

/// This class is for one thread. It borrows the backends, the options and the file.
class GroupOffsetSync {
 public:
  /// Connects to both sides. `selects` applies the replay's filters. `file` may be null; it
  /// remembers which advice was given, so that a rerun does not repeat it.
  [[nodiscard]] static Result<std::unique_ptr<GroupOffsetSync>> open(
      Backend& from, Backend& to, const ReplayOptions& options, const ConsumerOptions& reading,
      OffsetTranslator::Selects selects, ResumeFile* file);
  /// This holds the offsets that a replay committed on the target, by group and partition. They
  /// tell its commits from those of consumers, and the caller saves them between runs.
  using Notes = std::map<std::string, std::string>;
  /// Commits the counterparts of the source's `offsets`, each limited to CopiedPartition::done, and
  /// records them in `notes`. It skips an offset that is unchanged since the last call. A group
  /// with members on the target is reported and left alone for at least 2 seconds, which is no
  /// error. Returns whether it committed anything.
  [[nodiscard]] Result<bool> move(const GroupOffsets& offsets,
                                  const std::vector<CopiedPartition>& copies, Notes& notes);
  [[nodiscard]] Admin& source() { return *source_; }

 private:
  /// This holds what was last translated for a group and a source partition.
  struct Moved {
    Offset source{-1};  ///< This is the source offset; -1 before the first translation.
    /// This is the last exact translation, from which the next one counts.
    std::optional<OffsetPair> found;
  };
  struct Group {
    std::map<TopicPartition, Moved> moved;
    bool active = false;        ///< The group had members on the target at the last try.
    std::int64_t retry_ms = 0;  ///< The group is skipped until this time.
  };
  /// This is a source offset that has changed, with the metadata for its commit.
  struct Due {
    const CopiedPartition* copy = nullptr;
    Offset offset;
    std::string metadata;
  };

  GroupOffsetSync(const ReplayOptions& options, Reporter reporter, ResumeFile* file)
      : options_(options), reporter_(std::move(reporter)), file_(file) {}
  [[nodiscard]] Result<bool> commit(const std::string& name, Group& group,
                                    const std::vector<Due>& due, Notes& notes);
  [[nodiscard]] Result<bool> replaces(const std::string& name, const CopiedPartition& copy,
                                      Offset present, OffsetTranslator::Translation translated,
                                      bool ours, bool first);

  const ReplayOptions& options_;
  const Reporter reporter_;
  ResumeFile* const file_;
  std::unique_ptr<Admin> source_;
  std::unique_ptr<Admin> target_;
  std::unique_ptr<Consumer> source_reader_;
  std::unique_ptr<Consumer> target_reader_;
  std::optional<OffsetTranslator> translator_;
  std::map<std::string, Group> groups_;
};

/// Returns an Errc::kNotFound error for each group of --groups that has no offsets in these topics
/// of the source. With -f it reports such groups as events instead, and returns none.
[[nodiscard]] Result<std::vector<Error>> missing_groups(Backend& source,
                                                        const std::vector<TopicInfo>& topics,
                                                        const ReplayOptions& options,
                                                        const ConsumerOptions& reading);

}  // namespace spool
