#pragma once
/// Commits consumer groups' offsets on the target for `replay --groups`, so that their consumers
/// can continue there. In a record-by-record copy the records get new offsets, so OffsetTranslator
/// first translates each group's offset. In a verbatim copy the offsets stay the same. The callers
/// are OffsetSyncStore and VerbatimRun.
///
/// A group may already have an offset on the target. That offset is normally only raised. It is
/// left alone if the group has yet to read records that the target had before the copy. It may be
/// lowered in three cases:
/// - A replay committed it, rather than a consumer.
/// - It is beyond the log end.
/// - It is left from before this copy began.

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
  /// Connects to the source (`from`) and the target (`to`). `reading` holds the options of the
  /// replay's consumer. `selects` says whether a record passes the replay's filters. `file` is the
  /// resume file, or null; it keeps a rerun from repeating advice that the user was given.
  [[nodiscard]] static Result<std::unique_ptr<GroupOffsetSync>> open(
      Backend& from, Backend& to, const ReplayOptions& options, const ConsumerOptions& reading,
      OffsetTranslator::Selects selects, ResumeFile* file);
  /// This holds the offsets that a replay committed on the target, by group and partition. They
  /// distinguish a replay's commits from a consumer's. The caller saves them between runs.
  using Notes = std::map<std::string, std::string>;
  /// Translates the source's `offsets`, commits the results on the target, and records them in
  /// `notes`. Returns whether anything was committed.
  ///
  /// `copies` says how far each partition is copied, and no group is moved beyond that point. An
  /// offset that is unchanged since the last call is skipped.
  ///
  /// A group with members on the target is reported and skipped, which is no error. Calls in the
  /// next 2 seconds skip that group too.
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
/// of the source. With --follow it only tells the user of such groups, and returns an empty list.
[[nodiscard]] Result<std::vector<Error>> missing_groups(Backend& source,
                                                        const std::vector<TopicInfo>& topics,
                                                        const ReplayOptions& options,
                                                        const ConsumerOptions& reading);

}  // namespace spool
