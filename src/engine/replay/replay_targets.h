#pragma once
/// Opens the topics that `replay` writes, and decides how records are assigned to their partitions.
/// ReplayAttempt owns it. A missing topic is created with the partitions and configs of its
/// sources.
///
/// By default a record keeps its partition number if the target has the same partitions as its
/// sources, and is otherwise assigned by the hash of its key. --partitions forces either rule, and
/// --verbatim always keeps the number. The resume file saves the rule for later runs.

#include <map>
#include <memory>
#include <string>

#include "backend/admin.h"
#include "backend/deletion/retention_guard.h"
#include "engine/replay/replay_sources.h"
#include "runtime/engine_context.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. Call open() first, once the sources are
/// open.
class ReplayTargets {
 public:
  ReplayTargets(Backend& backend, Producer& producer, ReplaySources& sources,
                const ReplayOptions& options, const EngineContext& engine)
      : backend_(backend),
        producer_(producer),
        file_(producer.resume_file()),
        sources_(sources),
        topics_(sources.from().topics),
        options_(options),
        engine_(engine) {}

  /// Refuses a job without a position that would outdate rows; see table_rules.h. `where` has the
  /// expressions of --where. Call it before open(), which creates the targets.
  [[nodiscard]] Result<void> check_tables(std::span<const JsonQuery> where);
  /// Finds or creates each target, and sets ReplaySource::target and ReplaySource::rule. If records
  /// have kept their partition numbers so far, a target gains the partitions that its source has
  /// gained. Fails with:
  /// - Errc::kNotFound if a record must keep a partition number that the target lacks;
  /// - Errc::kUsage if --groups is given and records would be assigned by hash.
  [[nodiscard]] Result<void> open();
  /// Opens the partitions of a target directory before a replay that keeps the records' timing
  /// (--speed), so that the syncs of opening do not delay the first records. Does nothing if there
  /// are more than 256 partitions.
  [[nodiscard]] Result<void> open_partitions(ReplayWriter& writer);
  /// Raises the retention and compaction limits of `copy`, a target of --verbatim, so that it keeps
  /// all that `source` keeps. Returns the updated topic. Call it before appending, because an
  /// append applies the copy's retention.
  [[nodiscard]] Result<TopicInfo> lift_limits(const TopicInfo& source, TopicInfo copy);
  /// Returns true, and sets SourceTopics::outdated, if a target has gained partitions that only a
  /// new attempt can use. Call it between records. In two cases it always returns false:
  /// - There is no resume file. This attempt then starts hashing to the new partitions itself.
  /// - --pipe is given without --follow, so one run of the user's command must get all records.
  [[nodiscard]] bool must_reopen();

  [[nodiscard]] Backend& backend() const { return backend_; }
  [[nodiscard]] Producer& producer() const { return producer_; }
  /// Returns the number of target topics.
  [[nodiscard]] std::size_t size() const { return rules_.size(); }
  /// Returns whether several source topics go into one target.
  [[nodiscard]] bool merges_topics() const { return rules_.size() < topics_.size(); }
  /// Returns whether any target assigns records by the hash of their keys.
  [[nodiscard]] bool repartitions() const {
    return std::ranges::any_of(rules_, [](const auto& rule) { return !rule.second.keep; });
  }

 private:
  [[nodiscard]] std::vector<TopicInfo> sources_of(const std::string& target) const;
  [[nodiscard]] Result<TopicSpec> spec_for(const std::string& target) const;
  [[nodiscard]] Result<TopicInfo> find_or_create(const std::string& name);
  [[nodiscard]] Result<TopicInfo> grow(TopicInfo topic, std::int32_t partitions);
  void advise_of_retention();
  [[nodiscard]] Result<PartitionRule> rule_for(const TopicInfo& target);
  [[nodiscard]] PartitionerKind key_hash(TopicProducer& target);
  [[nodiscard]] Result<void> count_losses(
      const std::map<TopicPartition, TargetProgress::End>& saved);

  Backend& backend_;
  Producer& producer_;
  ResumeFile* const file_;  ///< It is null if there is no resume file.
  ReplaySources& sources_;
  const std::vector<TopicInfo>& topics_;  ///< This holds the source topics.
  const ReplayOptions& options_;
  const EngineContext& engine_;
  /// It is keyed by target topic. The sources point into it.
  std::map<std::string, PartitionRule> rules_;
  std::map<std::string, SourceRetention> retentions_;  ///< The sources point into this one too.
  std::unique_ptr<Admin> admin_;                       ///< It is created when a target must grow.
};

}  // namespace spool
