#pragma once
/// Finds what a rebuild reaches: the targets and states of the named groups, then every stage that
/// reads, looks up or writes one of those topics, and so on. It includes a dead-letter topic that
/// only these stages write.

#include <list>

#include "engine/rebuild/stage_commits.h"
#include "engine/rebuild/topic_creation.h"

namespace spool {

/// A group as the reader of one topic.
struct PipelineStage {
  const GroupView* group;
  std::string input;
  CommitNote note;
  StageMark mark;
  std::set<std::string> written = {};  ///< These are its targets, state and own dead letters.
  bool is_blocked = false;             ///< A killed rebuild of a named group has begun with it.
  std::optional<TopicCreation> creation = {};  ///< That rebuild has saved this in its commits.
  bool is_foreign = true;  ///< No commit is spool's, so spool cannot refuse its runs.

  [[nodiscard]] const std::string& name() const { return group->name; }
  [[nodiscard]] auto commits() const { return commits_in(group->record, input); }
  [[nodiscard]] bool has_target() const { return !note.targets.empty() || !note.store.empty(); }
  /// Whether the rebuild makes it wait for a reset.
  [[nodiscard]] bool is_to_hold() const { return !has_target() && !is_foreign; }
};

/// A topic at one moment, with its ID, configs and replicas as far as they are available.
struct TopicSnapshot {
  TopicInfo info;
  std::map<PartitionId, LogRange> logs = {};

  /// Errc::kNotFound.
  [[nodiscard]] static Result<TopicSnapshot> take(Admin& admin, const std::string& name);
  [[nodiscard]] std::string short_id() const { return StageMark::short_id(info.id); }
  [[nodiscard]] bool has_had_records() const;
  /// Returns its layout, without readers.
  [[nodiscard]] TopicCreation creation() const;
  /// Returns the first offset that a commit's job has read in this topic, if the commit knows that.
  [[nodiscard]] std::optional<Offset> first_offset(std::string_view metadata) const;
};

/// For one thread. It cannot be copied, because its stages point to its groups.
class Pipeline {
 public:
  Pipeline(Admin& admin, std::vector<std::string> groups)
      : named(std::move(groups)), admin_(admin) {}
  Pipeline(const Pipeline&) = delete;
  Pipeline& operator=(const Pipeline&) = delete;

  /// Fills the members below. Fails if a named group is unknown or has no target.
  [[nodiscard]] Result<void> find();
  /// Returns the topic as of the first call, or null if it does not exist.
  [[nodiscard]] Result<const TopicSnapshot*> topic(const std::string& name);

  [[nodiscard]] bool is_named(const std::string& group) const;
  /// Whether a killed rebuild has begun with these stages.
  [[nodiscard]] bool is_begun() const;
  /// Whether `reader` returns dead letters to an input. Its target must not be emptied for that.
  [[nodiscard]] bool is_redrive(const PipelineStage& reader) const;
  /// Returns a group that writes the topic and does not restart, or null.
  [[nodiscard]] const GroupView* other_writer(const std::string& topic) const;

  const std::vector<std::string> named;
  std::list<PipelineStage> stages;  ///< These restart, or are held. The first stages come first.
  std::list<PipelineStage> others;
  std::set<std::string> emptied;
  /// These emptied topics have had records. A killed rebuild may have emptied the others already.
  std::set<std::string> used;
  /// The emptied topics in the order of their deletion. A topic follows all that its readers write,
  /// because its deletion removes the commits that name those.
  std::vector<std::string> order;
  std::set<std::string> obstacles;  ///< These are cycles, and groups that cannot be described.

 private:
  [[nodiscard]] Result<PipelineStage> read_stage(const GroupView& group, const std::string& input);
  [[nodiscard]] bool belongs(const PipelineStage& stage) const;
  [[nodiscard]] Result<void> add_written_topics();
  [[nodiscard]] Result<void> check_named_groups() const;
  void add_to_order(const std::string& name, std::set<std::string> path);

  Admin& admin_;
  Admin::Groups groups_;
  std::map<std::string, std::optional<TopicSnapshot>> topics_;
};

}  // namespace spool
