#include "engine/rebuild/rebuild_plan.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/deletion/broker_defaults.h"
#include "backend/deletion/record_counter.h"
#include "base/clock.h"
#include "base/shell_words.h"
#include "engine/rebuild/fresh_start.h"
#include "engine/rebuild/record_search.h"

namespace spool {
namespace {

/// Says why the stage may have side effects that no refusal stops. The text is empty otherwise.
std::string_view side_effect_of(const PipelineStage& stage) {
  if (!stage.has_target()) return stage.is_foreign ? "belongs to another application" : "";
  if (!stage.note.store.empty()) return {};
  if (stage.note.has_program) return "runs a program";
  // A stage that a rebuild has left without a mark has not run since.
  const bool is_unmarked = stage.mark.inputs.empty() && !stage.mark.first;
  return is_unmarked ? "last ran under an older spool, perhaps with a program" : "";
}

class RebuildPlanner {
 public:
  RebuildPlanner(Backend& backend, Admin& admin, Pipeline& pipeline, const RebuildOptions& options)
      : backend_(backend), admin_(admin), pipeline_(pipeline), options_(options) {}

  Result<RebuildPlan> plan() {
    for (const std::string& name : pipeline_.order | std::views::reverse)
      TRY(plan_topic(name));
    for (const PipelineStage& stage : pipeline_.stages)
      TRY(plan_stage(stage));
    // The command that has begun a rebuild has accepted its warnings.
    if (!plan_.doubts.empty() && !options_.accepts_doubts && !pipeline_.is_begun())
      obstacles_.insert(
          "the new results may differ as the warnings say, which only --force accepts");
    if (!obstacles_.empty())
      plan_.refusal = Error{.code = Errc::kConflict,
                            .context = fmt::to_string(fmt::join(obstacles_, "; ")),
                            .hints = {naming_hint()}};
    return std::move(plan_);
  }

 private:
  void doubt(const std::string& text, std::string hint = {}) {
    plan_.doubts[text] = std::move(hint);
  }

  /// A topic that cannot be searched proves nothing, so this only says that the check is missing.
  Result<void> note_unsearched(const std::string& topic, const Error& error) const {
    if (error.code == Errc::kCancelled) return fail(error);
    options_.reporter.report(Level::kEvent,
                             error.at(fmt::format("the records of '{}' are not checked", topic)));
    return {};
  }

  std::string naming_hint() const {
    if (unnamed_.empty()) return {};
    std::set<std::string> groups = unnamed_;
    groups.insert_range(pipeline_.named);
    return "to repeat their work, plan again; run: " + joint_rebuild_command(groups, options_.keep);
  }

  Result<void> plan_topic(const std::string& name) {
    TRY_ASSIGN(const TopicSnapshot* const topic, pipeline_.topic(name));
    for (const PipelineStage& writer : pipeline_.stages)
      if (writer.note.targets.contains(name) && !writer.is_blocked &&
          (topic == nullptr || has_other_id(writer.mark.outputs, name, topic->short_id())))
        doubt(fmt::format("target '{}' was deleted, so unknown readers may store results twice",
                          name),
              restore_hint(name));
    plan_.rows.push_back({"empty", name});
    if (topic == nullptr) return {};
    RecordCount records;
    for (const auto& [p, log] : topic->logs) {
      TRY_ASSIGN(const RecordCount count, counter_.count(topic->info, p, log.start, log.end));
      records += count;
    }
    plan_.rows.back().records = records.value;
    if (topic->has_had_records()) {
      TRY(check_replaceable(*topic));
      TRY(check_producers(topic->info));
    }
    return check_retention(*topic);
  }

  /// Finds what would stop the copy, the deletion or the creation of the topic.
  Result<void> check_replaceable(const TopicSnapshot& topic) {
    const TopicInfo& info = topic.info;
    if (!info.config_known)
      obstacles_.insert(fmt::format("the configs of '{}' are hidden", info.name));
    if (const auto may = admin_.delete_topic(info, true); !may)
      obstacles_.insert(may.error().summary());
    // A broker checks the right to create a topic before it finds that the topic exists.
    const TopicCreation again = topic.creation();
    if (const auto may =
            admin_.create_topic(again.name, again.partitions, again.replicas, again.config, true);
        !may && may.error().code != Errc::kExists)
      obstacles_.insert(
          fmt::format("'{}' could not be created again: {}", info.name, may.error().summary()));
    if (options_.keep.empty()) return {};
    // The copy would lack or hide the records after an open transaction.
    TRY_ASSIGN(const auto open, admin_.list_transactions(info, info.partitions, false));
    if (open && !open->empty())
      obstacles_.insert(fmt::format("'{}' has an open transaction; see 'topics abort'", info.name));
    return {};
  }

  Result<void> check_producers(const TopicInfo& topic) {
    const auto found = search_.has_plain_records(topic);
    if (!found) return note_unsearched(topic.name, found.error());
    if (*found)
      doubt(fmt::format("'{}' has records that no stage wrote, and that no run computes again",
                        topic.name),
            "after the rebuild, produce them again; the directory of --keep has them");
    return {};
  }

  /// Returns the time of the oldest record in the inputs that are not emptied.
  Result<TimestampMs> oldest_input() {
    if (oldest_input_) return *oldest_input_;
    oldest_input_ = SystemClock().now();
    std::set<std::string> seen = pipeline_.emptied;
    for (const PipelineStage& stage : pipeline_.stages) {
      TRY_ASSIGN(const TopicSnapshot* const input, pipeline_.topic(stage.input));
      if (input == nullptr || !seen.insert(stage.input).second) continue;
      const auto oldest = search_.oldest_time(input->info);
      if (!oldest) TRY(note_unsearched(stage.input, oldest.error()));
      if (oldest && *oldest) oldest_input_ = std::min(*oldest_input_, **oldest);
    }
    return *oldest_input_;
  }

  /// Results that come all at once may expire before the later stages have read them.
  Result<void> check_retention(const TopicSnapshot& topic) {
    const std::string& name = topic.info.name;
    TopicConfig config = topic.info.config;
    TRY_ASSIGN(const auto defaults, broker_topic_defaults(backend_, name));
    config.inherit(defaults.value_or(TopicConfig()));
    if (!config.deletes()) return {};
    const auto doubt_limit = [&](std::string_view key, std::int64_t limit) {
      doubt(fmt::format("'{}' has {}={}, so later stages may miss old results", name, key, limit));
    };
    // Only a log that has lost its start shows that the results exceed a size.
    const auto is_trimmed = [](const auto& log) { return log.second.start > Offset(0); };
    if (config.retention_bytes() >= 0 && std::ranges::any_of(topic.logs, is_trimmed))
      doubt_limit("retention.bytes", config.retention_bytes());
    if (!config.is_set_or_inherited("retention.ms") || config.retention_ms() < 0) return {};
    TRY_ASSIGN(const TimestampMs oldest, oldest_input());
    if (SystemClock().now() - oldest > config.retention_ms())
      doubt_limit("retention.ms", config.retention_ms());
    return {};
  }

  Result<void> plan_stage(const PipelineStage& stage) {
    const std::string& group = stage.name();
    std::string note = "reads " + stage.input;
    if (!pipeline_.emptied.contains(stage.input)) {
      TRY_ASSIGN(const bool knows_start, check_outside_input(stage));
      if (!knows_start) note += " from its log start, because the commits lack a first offset";
    }
    for (const std::string& table : stage.note.tables)
      note += "; looks up today's " + table;
    if (!stage.note.store.empty())
      note += fmt::format("; fills {}, which you must then empty", stage.note.store);
    if (stage.is_to_hold()) note += "; has no target, and is refused until you reset it";
    if (const std::string_view effect = side_effect_of(stage); !effect.empty()) {
      note += fmt::format("; {}, and gets all records again", effect);
      if (!pipeline_.is_named(group) && !stage.is_blocked && unnamed_.insert(group).second)
        obstacles_.insert(fmt::format("group '{}' {}, and is not named", group, effect));
    }
    if (stage.group->active())
      obstacles_.insert(fmt::format("group '{}' has members, which must stop first", group));
    plan_.rows.push_back({stage.is_to_hold() ? "hold" : "restart", group, std::nullopt, note});
    check_shared_store(stage);
    check_dead_letters(stage);
    return check_deleted_inputs(stage);
  }

  Result<bool> is_compacted(const std::string& name) {
    TRY_ASSIGN(const TopicSnapshot* const topic, pipeline_.topic(name));
    return topic != nullptr && may_be_compacted(backend_, topic->info);
  }

  /// Checks an input that is not emptied. Returns whether the commits know where the stage began.
  Result<bool> check_outside_input(const PipelineStage& stage) {
    TRY_ASSIGN(const TopicSnapshot* const input, pipeline_.topic(stage.input));
    bool knows_start = true;
    for (const auto& [at, commit] : stage.commits()) {
      if (input == nullptr || !input->logs.contains(at.partition)) continue;
      const auto first = input->first_offset(commit.metadata);
      if (!first) knows_start = false;
      if (first.value_or(Offset(0)) < std::min(input->logs.at(at.partition).start, commit.offset))
        doubt(fmt::format("input '{}' has lost records that group '{}' {} read", stage.input,
                          stage.name(), first ? "has" : "may have"));
    }
    // Only a compacted topic or a table with keys, without a state, has no use for the older
    // records of a key.
    bool keeps_history =
        stage.note.state || (!stage.note.store.empty() && !stage.note.has_keyed_store);
    for (const std::string& target : stage.written) {
      TRY_ASSIGN(const bool has_rows, is_compacted(target));
      if (target != stage.note.dead_letter && !has_rows) keeps_history = true;
    }
    TRY_ASSIGN(const bool loses_history, is_compacted(stage.input));
    if (keeps_history && loses_history)
      doubt(fmt::format("input '{}' is compacted, so group '{}' may lose history", stage.input,
                        stage.name()));
    return knows_start;
  }

  /// The mark also has the inputs in which the group no longer has offsets.
  Result<void> check_deleted_inputs(const PipelineStage& stage) {
    std::set<std::string> inputs = stage.note.tables;
    inputs.insert_range(std::views::keys(stage.mark.inputs));
    for (const std::string& input : inputs) {
      if (pipeline_.emptied.contains(input)) continue;
      TRY_ASSIGN(const TopicSnapshot* const topic, pipeline_.topic(input));
      if (topic == nullptr)
        doubt(fmt::format("input '{}' of group '{}' was deleted", input, stage.name()),
              restore_hint(input));
    }
    return {};
  }

  /// A table of the same name may be in another database, so its other jobs are only named.
  void check_shared_store(const PipelineStage& stage) {
    for (const PipelineStage& other : pipeline_.others)
      if (!stage.note.store.empty() && other.note.store == stage.note.store)
        doubt(fmt::format("group '{}' also fills {}, and would lose its results there",
                          other.name(), other.note.store),
              "to rebuild it too, add -g " + shell_word(other.name()));
  }

  void check_dead_letters(const PipelineStage& stage) {
    if (!stage.note.dead_letter || !stage.has_target()) return;
    const std::string& letters = *stage.note.dead_letter;
    if (const GroupView* const writer = pipeline_.other_writer(letters);
        writer != nullptr && !pipeline_.emptied.contains(letters) &&
        topic_may_have_records(admin_, letters))
      doubt(fmt::format("group '{}' also writes to '{}', so its dead letters stay and may repeat",
                        writer->name, letters));
    const auto has_read = [](const auto& commit) { return commit.second.offset > Offset(0); };
    for (const PipelineStage& reader : pipeline_.others) {
      if (!pipeline_.is_redrive(reader) ||
          std::ranges::none_of(commits_in(reader.group->record, letters), has_read))
        continue;
      for (const std::string& target : reader.written)
        if (!pipeline_.emptied.contains(target))
          doubt(fmt::format("group '{}' has redriven records into '{}', which may count twice",
                            reader.name(), target));
    }
  }

  Backend& backend_;
  Admin& admin_;
  Pipeline& pipeline_;
  const RebuildOptions& options_;
  RecordCounter counter_{backend_, CountEffort::kBounded};
  RecordSearch search_{backend_};
  RebuildPlan plan_;
  std::set<std::string> obstacles_ = pipeline_.obstacles;
  std::set<std::string> unnamed_;  ///< These groups may have side effects.
  std::optional<TimestampMs> oldest_input_;
};

}  // namespace

Result<RebuildPlan> plan_rebuild(Backend& backend, Admin& admin, Pipeline& pipeline,
                                 const RebuildOptions& options) {
  return RebuildPlanner(backend, admin, pipeline, options).plan();
}

}  // namespace spool
