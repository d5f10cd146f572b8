#pragma once
/// Decides what -o and --from mean for a consumer whose offsets outlast the run, in a group, an
/// offsets file or the store of --offsets-from. They only say where a first run starts, so the same
/// command can run again without repeating or skipping records. The Subscription applies these
/// rules before it joins the group. ReplaySources applies them to the positions of a resume file.
///
/// A closed range has a fixed start and end in -o, as in `-o 100:200`. A period is the pair of
/// times that --from and --until, or --during, give to such a consumer. It is saved with the
/// offsets.

#include <optional>
#include <string>

#include "backend/partition_reader.h"
#include "backend/resume/resume_file.h"
#include "engine/options/consume_options.h"
#include "format/pattern.h"

namespace spool {

/// Returns what keeps the offsets, for messages: "group 'g'", or a file's name in quotes.
[[nodiscard]] std::string offsets_holder(const JobOptions& group);

/// Decides where the start that the options give applies, from the offsets before the run:
/// - In a topic without offsets, it applies to every partition. The topics that --include matches
///   count as one topic.
/// - In other topics, it applies only to a partition without an offset that -p or `-o P=` names.
/// - The start of a period applies to each partition without an offset, because the records before
///   it would be filtered out anyway.
/// - The start of a closed range always applies, for check_closed_range().
class StartRule {
 public:
  enum class Command : std::uint8_t { kConsume, kReplay };

  /// Borrows `options` and `saved`.
  StartRule(const ConsumeOptions& options, const PartitionOffsets& saved,
            Command command = Command::kConsume);

  /// Returns whether the options give consume a start for the partition, and that start applies.
  [[nodiscard]] bool applies_to(const TopicPartition& at) const;
  /// Returns whether a partition without an offset has appeared since the job began, so that it is
  /// read from its log start. For replay, the first two rules differ: every topic has begun with
  /// the job unless the command names it, and with --follow no partition has a start of its own.
  [[nodiscard]] bool is_added(const TopicPartition& at) const;

 private:
  [[nodiscard]] bool has_begun(const std::string& topic) const;

  const ConsumeOptions& options_;
  const PartitionOffsets& saved_;
  const bool is_replay_;
  std::optional<Regex> include_;  ///< This is set only if a matching topic has offsets.
};

/// Fails with Errc::kConflict if the partition's offset in `saved` lies outside the closed range of
/// `reader`, which resolve_ranges() must have set. The end counts as inside, so that a finished job
/// can run again. If there is no saved offset, warns if the start of the range was deleted.
[[nodiscard]] Result<void> check_closed_range(const ConsumeOptions& options,
                                              const PartitionOffsets& saved,
                                              const PartitionReader& reader,
                                              const Reporter& reporter);

/// Fails with Errc::kConflict if the period of this run does not match `saved`, the job that has
/// committed the offsets in `topic`. A run that commits nothing passes.
[[nodiscard]] Result<void> check_period(const ConsumeOptions& options, const std::string& topic,
                                        const JobDefinition& saved);
/// Does the same for the job of a resume file. A file without positions passes.
[[nodiscard]] Result<void> check_period(const ConsumeOptions& options, const ResumeFile& file);

/// Tells a user at a terminal that the run continues at its offsets, despite -o or --from.
void report_ignored_start(const JobOptions& group, const Reporter& reporter);

}  // namespace spool
