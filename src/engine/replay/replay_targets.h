#pragma once
/// The topics that a replay writes. A missing one is created like its sources, and each gets the
/// rule that chooses a record's partition.

#include <map>
#include <memory>
#include <string>

#include "backend/admin.h"
#include "engine/replay/replay_sources.h"
#include "runtime/engine_context.h"

namespace spool {

/// For one thread. Borrows everything.
class ReplayTargets {
 public:
  ReplayTargets(Backend& backend, Producer& producer, ReplaySources& sources,
                const ReplayOptions& options, const EngineContext& common)
      : backend_(backend),
        producer_(producer),
        file_(producer.resume_file()),
        sources_(sources),
        topics_(sources.from().topics),
        options_(options),
        common_(common) {}

  /// Sets the target and the rule of each source.
  [[nodiscard]] Result<void> open();
  [[nodiscard]] Result<void> open_partitions(ReplayWriter& writer);
  /// For a verbatim copy: makes it keep all that its source keeps.
  [[nodiscard]] Result<TopicInfo> lift_limits(const TopicInfo& source, TopicInfo copy);
  [[nodiscard]] bool must_reopen();

  [[nodiscard]] Backend& backend() const { return backend_; }
  [[nodiscard]] Producer& producer() const { return producer_; }
  [[nodiscard]] std::size_t size() const { return rules_.size(); }
  /// Whether several topics go into one.
  [[nodiscard]] bool merges_topics() const { return rules_.size() < topics_.size(); }
  [[nodiscard]] bool repartitions() const {
    return std::ranges::any_of(rules_, [](const auto& rule) { return !rule.second.keep; });
  }

 private:
  [[nodiscard]] Result<TopicInfo> find_or_create(const std::string& name);
  [[nodiscard]] Result<TopicInfo> grow(TopicInfo topic, std::int32_t partitions);
  void advise_of_retention();
  [[nodiscard]] Result<PartitionRule> rule_for(const TopicInfo& target);
  [[nodiscard]] PartitionerKind key_hash();
  [[nodiscard]] Result<void> count_losses(
      const std::map<TopicPartition, TargetProgress::End>& saved);

  Backend& backend_;
  Producer& producer_;
  ResumeFile* const file_;  ///< null without --resume
  ReplaySources& sources_;
  const std::vector<TopicInfo>& topics_;  ///< of the sources
  const ReplayOptions& options_;
  const EngineContext& common_;
  std::map<std::string, PartitionRule> rules_;  ///< by target topic; addresses stay
  std::unique_ptr<Admin> admin_;                ///< once it is needed
};

}  // namespace spool
