#pragma once
/// `replay --groups`: commits on the target the offsets that correspond to those on the source.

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

/// For one thread. Borrows the backends and the options.
class GroupOffsetSync {
 public:
  [[nodiscard]] static Result<std::unique_ptr<GroupOffsetSync>> open(
      Backend& from, Backend& to, const ReplayOptions& options, const ConsumerOptions& reading,
      OffsetTranslator::Selects selects, ResumeFile* file);
  /// The offsets that were committed on the target, which tells them from those of its consumers.
  using Notes = std::map<std::string, std::string>;
  /// Does nothing on the target for a group whose position and copy have not changed. True if it
  /// has changed the notes.
  [[nodiscard]] Result<bool> move(const GroupOffsets& offsets,
                                  const std::vector<CopiedPartition>& copies, Notes& notes);
  [[nodiscard]] Admin& source() { return *source_; }

 private:
  /// What was last translated for a partition.
  struct Moved {
    Offset source{-1};
    std::optional<OffsetPair> found;
  };
  struct Group {
    std::map<TopicPartition, Moved> moved;
    bool active = false;  ///< on the target, at the last look
    std::int64_t retry_ms = 0;
  };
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
                                      Offset present, OffsetTranslator::Place place, bool ours,
                                      bool first);

  const ReplayOptions& options_;
  const Reporter reporter_;
  ResumeFile* const file_;  ///< may be null
  std::unique_ptr<Admin> source_;
  std::unique_ptr<Admin> target_;
  std::unique_ptr<Consumer> source_reader_;
  std::unique_ptr<Consumer> target_reader_;
  std::optional<OffsetTranslator> translator_;
  std::map<std::string, Group> groups_;
};

/// Errc::kNotFound for each group without offsets in these topics; with -f only an event.
[[nodiscard]] Result<std::vector<Error>> missing_groups(Backend& source,
                                                        const std::vector<TopicInfo>& topics,
                                                        const ReplayOptions& options,
                                                        const ConsumerOptions& reading);

}  // namespace spool
