#include "engine/rebuild/stage_rules.h"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "backend/deleted_groups.h"
#include "base/shell_words.h"
#include "engine/rebuild/fresh_start.h"
#include "engine/rebuild/waiting.h"

namespace spool {
namespace {

bool is_copied(const StageMark& mark, const std::string& group) {
  return !mark.group.empty() && mark.group != StageMark::hash_of(group);
}

/// Whether the stage has got beyond where it began.
bool has_read_records(const GroupRecord& group, const std::string& input) {
  return std::ranges::any_of(commits_in(group, input), [](const auto& entry) {
    const OffsetValue& commit = entry.second;
    return commit.offset > StageMark::parse(commit.metadata).first.value_or(Offset(0));
  });
}

/// A twin has run on the input with the same targets and options.
bool is_twin(const Result<GroupView>& other, const std::string& input, const CommitNote& note) {
  const CommitNote its = other ? CommitNote::newest(other->record, input) : CommitNote();
  return !note.stage.empty() && its.stage == note.stage && its.targets == note.targets;
}

/// Returns a target of the stage that would get results twice after a move, and that `among`
/// covers unless it is empty.
Result<std::optional<std::string>> doubled_target(Admin& admin, const GroupRecord& stage,
                                                  const OffsetsAfter& after,
                                                  const std::set<std::string>& among = {}) {
  std::map<std::string, std::map<PartitionId, LogRange>> repeated;
  for (const auto& [at, commit] : stage.offsets)
    if (after.contains(at) && !CommitNote::parse(commit.metadata).targets.empty())
      repeated[at.topic][at.partition] = {
          after.at(at).value_or(Offset(0)),
          StageMark::parse(commit.metadata).reached.value_or(commit.offset)};
  for (const auto& [input, ranges] : repeated) {
    if (!topic_may_have_records(admin, input, ranges)) continue;
    TRY_ASSIGN(const auto names, written_targets(admin, stage, input));
    for (const std::string& name : names) {
      if (!among.empty() && !any_target_covers(among, name)) continue;
      if (!topic_may_have_records(admin, name)) continue;
      TRY_ASSIGN(const TopicInfo found, admin.find_topic(name));
      std::vector<TopicInfo> one{found};
      admin.load_ids_and_replicas(one);
      TRY(admin.load_config(one[0]));
      // The results replace the rows of a compacted topic, unless they depend on a state.
      if (!has_other_id(newest_mark(stage, input).outputs, name, StageMark::short_id(one[0].id)) &&
          (CommitNote::newest(stage, input).state || !one[0].config.compacts()))
        return name;
    }
  }
  return std::nullopt;
}

class RunRules {
 public:
  RunRules(Admin& admin, Consumer& consumer, const StageRun& run)
      : admin_(admin), consumer_(consumer), run_(run) {}

  Result<StageMark> check() {
    mark_.group = StageMark::hash_of(group_);
    mark_.selection = run_.selection;
    if (run_.note.state) TRY(add_id(mark_.outputs, *run_.note.state));
    for (const std::string& name : run_.note.targets)
      if (!is_target_pattern(name)) TRY(add_id(mark_.outputs, name));
    for (std::string_view previous; const auto& [input, partition] : run_.partitions) {
      if (std::exchange(previous, input) == input) continue;
      TRY(add_id(mark_.inputs, input));
      if (!run_.note.targets.empty()) TRY(check_input(input));
    }
    for (const auto& [at, commit] : run_.record.offsets)
      mark_.inputs.merge(StageMark::parse(commit.metadata).inputs);
    TRY(check_lookups());
    return mark_;
  }

 private:
  Result<void> add_id(StageMark::Topics& topics, const std::string& name) {
    const auto& known = run_.known_topics;
    const auto info = known.contains(name) ? known.at(name) : consumer_.find_topic(name);
    if (!info && info.error().code != Errc::kNotFound) return fail(info.error());
    if (!info) missing_.insert(name);
    topics[name] = info ? StageMark::short_id(info->id) : "";
    return {};
  }

  Result<void> check_input(const std::string& input) {
    for (const auto& [at, commit] : commits_in(run_.record, input))
      TRY(check_not_rebuilding(group_, commit.metadata));
    if (commits_in(run_.record, input).empty()) {
      TRY(check_twins(input, false));
      return check_deleted(input);
    }
    const std::string metadata = metadata_of_last_run(run_.record, input);
    const StageMark mark = StageMark::parse(metadata);
    // `replay --groups` has copied this commit from another cluster.
    if (has_other_id(mark.inputs, input, mark_.inputs.at(input))) return {};
    TRY(check_unchanged(input, CommitNote::parse(metadata), mark));
    TRY(check_former_targets(input));
    return is_copied(mark, group_) ? check_twins(input, true) : Result<void>();
  }

  /// Only the first run after a rebuild waits for the writers of its lookups.
  Result<void> check_lookups() {
    const auto has_run = [&](const auto& commit) {
      return run_.partitions.contains(commit.first) && !is_restart(commit.second.metadata);
    };
    const auto& own = run_.record.offsets;
    if (run_.note.tables.empty() || own.empty() || std::ranges::any_of(own, has_run)) return {};
    auto checked = check_lookups_refilled(admin_, run_.other_groups, group_, run_.note.tables);
    if (checked) return {};
    return fail(checked.error().with_hint(accept_hint("to go on anyway", group_)));
  }

  std::string reset_command(std::string_view how) const {
    return spool_command(fmt::format("reset-offsets -g {} {}", shell_word(group_), how));
  }

  /// Compares the run with the last one.
  Result<void> check_unchanged(const std::string& input, const CommitNote& last,
                               const StageMark& mark) {
    const std::string accept = accept_hint("to go on anyway", group_);
    if (last.lacks_target())
      return fail(Errc::kConflict,
                  fmt::format("group '{}' last ran without --to, so '{}' lacks the results for the "
                              "records that it read then",
                              group_, *run_.note.targets.begin()),
                  {"if the group has never had a target, plan the way back; run: " +
                       reset_command("-t " + input + " --to-earliest"),
                   "to find those runs, and undo them, run: " +
                       spool_command("groups history " + shell_word(group_)),
                   accept});
    // A new target name is allowed. A rebuild would not help there, but empty the old target.
    const bool has_same_target = std::ranges::any_of(
        last.targets, [&](const std::string& name) { return run_.note.targets.contains(name); });
    const auto refuse = [&](const std::string& why, const std::string& first_hint = {}) {
      const std::string afresh =
          has_same_target ? rebuild_hint(group_) : fresh_start_hint(admin_, group_, run_.note);
      return fail(Errc::kConflict, fmt::format("group '{}' {}", group_, why),
                  {first_hint, afresh, accept});
    };
    // The stage of $state checks its state itself.
    for (const auto& [name, id] : mark_.outputs)
      if ((last.targets.contains(name) || (name == last.state && !last.aggregate)) &&
          (missing_.contains(name) || has_other_id(mark.outputs, name, id)))
        return refuse(fmt::format("has stored its {} in '{}', which was deleted since",
                                  name == last.state ? "state" : "results", name),
                      restore_hint(name));
    if (last.targets.empty() || run_.note.state == last.state) return {};
    return refuse(last.state
                      ? fmt::format("keeps its state in '{}', unlike this command", *last.state)
                      : "has run without a state, which would lack the earlier records");
  }

  Result<void> check_twins(const std::string& input, bool is_copy) {
    const auto& targets = run_.note.targets;
    // A twin would have created the targets, so most new stages need no search.
    if (std::ranges::any_of(targets, [&](auto& t) { return missing_.contains(t); })) return {};
    const auto all = run_.other_groups();
    if (!all && all.error().code == Errc::kCancelled) return fail(all.error());
    if (!all &&
        std::ranges::any_of(targets, [&](auto& t) { return topic_may_have_records(admin_, t); }))
      run_.reporter.report(Level::kEvent,
                           all.error().at("cannot tell whether another group runs this stage"));
    if (!all) return {};
    for (const auto& [name, other] : **all) {
      if (!is_twin(other, input, run_.note) || is_copied(newest_mark(other->record, input), name))
        continue;
      OffsetsAfter starts;
      for (const auto& [at, commit] : commits_in(other->record, input))
        if (run_.partitions.contains(at)) starts[at] = std::nullopt;
      TRY_ASSIGN(const auto target, doubled_target(admin_, other->record, starts));
      // A new group may fill a target that has been emptied.
      if (starts.empty() || (!target && !is_copy && has_read_records(other->record, input)))
        continue;
      const std::string twin = shell_word(name);
      return fail(
          Errc::kConflict,
          fmt::format("group '{}' is {}, but group '{}' runs this stage on '{}' with the same "
                      "options, so '{}' would get results twice",
                      group_, is_copy ? "a copy" : "new", name, input,
                      target.value_or(*targets.begin())),
          {"if the name is a mistake, go on with -g " + twin,
           fmt::format("to rename the stage, run: {} && {}",
                       spool_command("groups copy " + twin + " " + shell_word(group_)),
                       spool_command("groups delete " + twin)),
           "if the two stages differ, run: " +
               reset_command("-t " + input +
                             (is_copy ? " --to-current -y" : " --to-earliest -y"))});
    }
    for (const auto& [name, other] : **all)
      if (other && !is_copy) warn_of_other_program(*other, input);
    return {};
  }

  /// A new group with a corrected program would add its results to the old ones. It warns once.
  void warn_of_other_program(const GroupView& other, const std::string& input) {
    const CommitNote its = CommitNote::newest(other.record, input);
    if (has_warned_ || its.stage == run_.note.stage || !has_read_records(other.record, input) ||
        newest_mark(other.record, input).selection != run_.selection)
      return;
    for (const std::string& target : its.targets)
      if (run_.note.targets.contains(target) && !is_target_pattern(target) &&
          topic_may_have_records(admin_, target) && !std::exchange(has_warned_, true))
        return run_.reporter.warning(
            fmt::format("group '{}' is new, but group '{}' has stored results for the same records "
                        "of '{}' in '{}', which may get results twice",
                        group_, other.name, input, target),
            {"to replace a program, keep its group, and use reset-offsets --rebuild"});
  }

  /// Returns the moves in the group's history, newest first. They hold its earlier commits.
  std::vector<Move> recent_moves() const {
    const auto file = admin_.undo_file(group_);
    if (!file) return {};
    auto moves = MoveHistory(*file).read().value_or(MoveHistory::Contents()).moves;
    std::ranges::reverse(moves);
    return moves;
  }

  /// Returns the commits that `move` has replaced in the run's partitions of `input`.
  GroupRecord commits_before(const Move& move, const std::string& input) const {
    GroupRecord record;
    for (const auto& [at, entry] : move.before) {
      if (at.topic != input || !run_.partitions.contains(at) || !entry.offset ||
          has_other_id(mark_.inputs, input, StageMark::short_id(entry.topic_id)))
        continue;
      record.offsets[at].offset = *entry.offset;
      record.offsets[at].metadata = entry.metadata.value_or("");
    }
    return record;
  }

  /// Returns the group's commits in `input` as they were when it last had one of the `targets`.
  GroupRecord last_commits_for(const std::set<std::string>& targets,
                               const std::string& input) const {
    GroupRecord record;
    for (const Move& move : recent_moves()) {
      const GroupRecord before = commits_before(move, input);
      for (const auto& [at, commit] : before.offsets)
        record.offsets[at].offset = commit.offset;
      for (const OffsetValue& named : before.offsets | std::views::values) {
        const CommitNote note = CommitNote::parse(named.metadata);
        if (std::ranges::none_of(note.targets, [&](auto& name) { return targets.contains(name); }))
          continue;
        // The move of a rebuild has only the offsets.
        for (OffsetValue& commit : record.offsets | std::views::values)
          commit.metadata = named.metadata;
        return record;
      }
    }
    return {};
  }

  /// A rebuild empties only the last targets. Those may have been a mistake, so that the first run
  /// after it returns to a target which is still filled.
  Result<void> check_former_targets(const std::string& input) {
    OffsetsAfter starts;
    for (const auto& [at, commit] : commits_in(run_.record, input))
      if (is_restart(commit.metadata)) starts[at] = commit.offset;
    if (starts.empty()) return {};
    std::set<std::string> unemptied = run_.note.targets;
    for (const std::string& name : CommitNote::newest(run_.record, input).targets)
      unemptied.erase(name);
    if (unemptied.empty()) return {};
    const GroupRecord former = last_commits_for(unemptied, input);
    TRY_ASSIGN(const auto target, doubled_target(admin_, former, starts, unemptied));
    if (!target) return {};
    const std::string without_readers =
        "to compute them again, run: " + spool_command("topics delete " + *target);
    return fail(Errc::kConflict,
                fmt::format("group '{}' was rebuilt with another target, but '{}' still holds its "
                            "results, so they would be stored twice",
                            group_, *target),
                {copy_hint(*target),
                 fresh_start_hint(admin_, group_, {.targets = {*target}}, without_readers),
                 accept_hint("to go on anyway", group_)});
  }

  /// The history has the commits that a deletion has removed.
  Result<void> check_deleted(const std::string& input) {
    for (const Move& move : recent_moves()) {
      OffsetsAfter starts;
      for (const TopicPartition& at : move.before | std::views::keys)
        if (at.topic == input && run_.partitions.contains(at)) starts[at] = std::nullopt;
      if (starts.empty()) continue;
      const GroupRecord deleted = commits_before(move, input);
      // One name may serve for several ranges, as in the repair of skipped records.
      const bool is_other_range =
          run_.has_start && CommitNote::newest(deleted, input).stage != run_.note.stage;
      if (!move.command.starts_with(kDeleteGroupCommand) || is_other_range) return {};
      TRY_ASSIGN(const auto target, doubled_target(admin_, deleted, starts, run_.note.targets));
      if (!target) return {};
      // A state would count the records twice, so such a stage is rebuilt instead.
      const std::string again = run_.note.state
                                    ? "after that, and " + rebuild_hint(group_)
                                    : "to store the results again, run: " +
                                          reset_command("-t " + input + " --to-earliest -y");
      return fail(
          Errc::kConflict,
          fmt::format("group '{}' was deleted, but '{}' still holds its results, so they "
                      "would be stored twice",
                      group_, *target),
          {"to go on where it was, run: " + reset_command(fmt::format("--undo={} -y", move.number)),
           again});
    }
    return {};
  }

  Admin& admin_;
  Consumer& consumer_;
  const StageRun& run_;
  const std::string& group_ = run_.group;
  StageMark mark_;
  bool has_warned_ = false;        ///< See warn_of_other_program().
  std::set<std::string> missing_;  ///< These topics of `mark_` do not exist.
};

}  // namespace

Result<StageMark> check_stage_run(Admin& admin, Consumer& consumer, const StageRun& run) {
  return RunRules(admin, consumer, run).check();
}

Result<void> check_stage_move(Admin& admin, const std::string& group, const GroupRecord& record,
                              const OffsetsAfter& after, const std::string& way_on) {
  for (const auto& [at, commit] : record.offsets)
    TRY(check_not_rebuilding(group, commit.metadata));
  TRY_ASSIGN(const auto target, doubled_target(admin, record, after));
  if (!target) return {};
  return fail(Errc::kConflict,
              fmt::format("group '{}' would move back, but '{}' still holds its results, so they "
                          "would be stored twice",
                          group, *target),
              {rebuild_hint(group), way_on});
}

void report_deleted_stage(Admin& admin, const GroupSearch& other_groups, const std::string& group,
                          GroupRecord record, const OffsetsAfter& deleted,
                          const Reporter& reporter) {
  // Without its offsets, a stage with a state or a twin is refused under any name.
  std::erase_if(record.offsets, [&](const auto& commit) {
    const CommitNote note = CommitNote::parse(commit.second.metadata);
    if (note.targets.empty() || note.state) return true;
    const auto all = other_groups();
    return all && std::ranges::any_of(**all, [&](const auto& other) {
             return is_twin(other.second, commit.first.topic, note);
           });
  });
  if (const auto target = doubled_target(admin, record, deleted).value_or(std::nullopt))
    reporter.event(fmt::format("'{}' would get results twice if the stage of group '{}' ran again",
                               *target, group),
                   {"to plan the way back, run: " +
                    spool_command(fmt::format("reset-offsets -g {} --undo", shell_word(group)))});
}

}  // namespace spool
