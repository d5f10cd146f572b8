#include "engine/rebuild/rebuild_steps.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/offset_ownership.h"
#include "backend/planned_move.h"
#include "backend/signals.h"
#include "base/clock.h"
#include "base/percent_encoding.h"
#include "base/text_file.h"
#include "engine/rebuild/record_search.h"

namespace spool {
namespace {

/// The brokers of a cluster may take this long to learn of a deletion or a creation.
constexpr int kPropagationMs = 30'000;
constexpr int kPropagationPollMs = 100;

/// Repeats `attempt` while it fails with one of the `codes`, for at most kPropagationMs.
template <class Attempt>
std::invoke_result_t<Attempt> until_propagated(std::initializer_list<Errc> codes, Attempt attempt) {
  for (const std::int64_t until = steady_ms() + kPropagationMs;;) {
    auto done = attempt();
    if (done || !std::ranges::contains(codes, done.error().code) || steady_ms() >= until)
      return done;
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    wait_for({}, kPropagationPollMs);
  }
}

class RebuildSteps {
 public:
  RebuildSteps(Backend& backend, Admin& admin, Pipeline& pipeline, const RebuildOptions& options)
      : backend_(backend), admin_(admin), pipeline_(pipeline), options_(options) {}

  Result<void> run(const std::function<Result<void>()>& keep_topics) {
    std::map<std::string, DirLocks::ByteLock> locks;
    for (const PipelineStage& stage : pipeline_.stages)
      locks.try_emplace(stage.name());
    for (auto& [name, lock] : locks) {
      TRY_ASSIGN(lock, admin_.lock_idle_group(name));
    }
    TRY(find_held_times());
    TRY(find_creations());
    TRY(keep_topics());
    TRY(check_none_has_run());
    TRY(block_all());
    // The topic that a killed rebuild has deleted goes first, because the next one would replace
    // its saved layout.
    std::vector<std::string> order = pipeline_.order;
    std::ranges::stable_partition(order,
                                  [&](auto& name) { return !pipeline_.used.contains(name); });
    for (const std::string& name : order)
      if (creations_.contains(name)) TRY(recreate(creations_.at(name)));
    // The first stages go last, so that nothing is stored until the later ones are ready.
    for (const PipelineStage& stage : pipeline_.stages | std::views::reverse)
      TRY(restart(stage));
    return {};
  }

 private:
  /// Returns the time from which a held reader still needs the records of the refilled topic. That
  /// is just after the last record that it has read, unless it has left an older one unread.
  Result<std::int64_t> held_time(RecordSearch& search, const PipelineStage& stage) {
    TRY_ASSIGN(const TopicSnapshot* const topic, pipeline_.topic(stage.input));
    if (topic == nullptr) return 0;
    std::int64_t after_read = 0;
    std::int64_t first_unread = INT64_MAX;
    for (const auto& [p, log] : topic->logs) {
      const auto commit = stage.group->record.offsets.find({stage.input, p});
      const bool has_commit = commit != stage.group->record.offsets.end();
      // The reader has been held since an earlier rebuild.
      if (std::int64_t ms = 0;
          has_commit && number(metadata_value(commit->second.metadata, kHeldWord), ms))
        return ms;
      const Offset offset = has_commit ? commit->second.offset : log.start;
      TRY_ASSIGN(const auto times, search.times_around(topic->info, p, offset));
      if (times.last_before) after_read = std::max(after_read, times.last_before->value() + 1);
      if (times.first_from) first_unread = std::min(first_unread, times.first_from->value());
    }
    return std::min(after_read, first_unread);
  }

  Result<void> find_held_times() {
    RecordSearch search(backend_);
    for (const PipelineStage& stage : pipeline_.stages) {
      if (!stage.is_to_hold()) continue;
      TRY_ASSIGN(held_times_[&stage], held_time(search, stage));
    }
    return {};
  }

  /// Returns the metadata that ends the rebuild for a stage.
  std::string final_metadata(const PipelineStage& stage, CommitNote note,
                             const StageMark& mark) const {
    // Another application may be unable to decode spool's words.
    if (stage.is_foreign) return {};
    if (!note.time) note.time = SystemClock().now();
    if (stage.is_to_hold())
      return fmt::format("{} {}{}", note.text(), kHeldWord, held_times_.at(&stage));
    if (note.aggregate) note.aggregate = CommitNote::Aggregate::kStarting;
    note.key_mismatch = KeyMismatch::kNone;
    return fmt::format("{} {}1", mark.added_to(note.text()), kRestartWord);
  }

  /// The same for the reader of a new topic, in few words, because one commit holds all readers.
  std::string brief_final_metadata(const PipelineStage& stage) const {
    CommitNote note = stage.note;
    note.expressions = note.stage = {};
    return final_metadata(stage, std::move(note), {.reached = Offset(0), .first = Offset(0)});
  }

  Result<void> find_creations() {
    for (const PipelineStage& stage : pipeline_.stages)
      if (stage.creation) creations_.try_emplace(stage.creation->name, *stage.creation);
    for (const std::string& name : pipeline_.used) {
      TRY_ASSIGN(const TopicSnapshot* const topic, pipeline_.topic(name));
      TopicCreation& creation = creations_.try_emplace(name, topic->creation()).first->second;
      for (const PipelineStage& reader : pipeline_.stages)
        if (reader.input == name) creation.readers[reader.name()] = brief_final_metadata(reader);
    }
    return {};
  }

  /// A cluster has no lock that keeps a group idle.
  Result<void> check_none_has_run() {
    for (const PipelineStage& stage : pipeline_.stages) {
      TRY_ASSIGN(const GroupRecord now, admin_.offsets_or_none(stage.name()));
      if (restorable_offsets(now.offsets) != restorable_offsets(stage.group->record.offsets))
        return fail(Errc::kConflict,
                    fmt::format("group '{}' has just run: nothing was changed", stage.name()));
    }
    return {};
  }

  /// Each stage saves the longest value that it will need, and the longest of all goes first. So a
  /// broker that limits the size of metadata stops the rebuild before anything has changed.
  Result<void> block_all() {
    std::vector<std::pair<const PipelineStage*, std::string>> blocks;
    for (const PipelineStage& stage : pipeline_.stages) {
      if (!stage.has_target() || stage.is_blocked) continue;
      std::string& longest = blocks.emplace_back(&stage, "").second;
      for (const std::string& name : stage.written)
        if (creations_.contains(name) && creations_.at(name).text().size() > longest.size())
          longest = creations_.at(name).text();
    }
    std::ranges::stable_sort(blocks, std::greater(), [](auto& b) { return b.second.size(); });
    for (const auto& [stage, creation] : blocks)
      TRY(block(*stage, creation));
    return {};
  }

  /// `creation` is the value of kCreateWord.
  Result<void> block(const PipelineStage& stage, const std::string& creation) {
    std::vector<std::string> groups;
    for (const std::string& group : pipeline_.named)
      groups.push_back(percent_encode(group));
    const std::string words =
        fmt::format(" {}{} {}{} {}{}", kRebuildWord, fmt::join(groups, ","), kKeepWord,
                    percent_encode(options_.keep), kCreateWord, creation);
    OffsetUpdate update{.changes = {}, .topics = {}, .reset = true};
    OffsetUpdate as_before = update;
    StageMark mark = stage.mark;
    for (const auto& [at, commit] : stage.commits()) {
      mark.first = StageMark::parse(commit.metadata).first;
      update.changes.push_back({at, commit.offset, mark.added_to(stage.note.text()) + words});
      as_before.changes.push_back({at, commit.offset, commit.metadata});
    }
    TRY(admin_.alter_offsets(stage.name(), update));
    TRY_ASSIGN(const GroupRecord saved, admin_.offsets_or_none(stage.name()));
    const auto is_saved = [](const auto& commit) {
      return !metadata_value(commit.second.metadata, kRebuildWord).empty();
    };
    if (std::ranges::all_of(commits_in(saved, stage.input), is_saved)) return {};
    TRY(admin_.alter_offsets(stage.name(), as_before));
    return fail(Errc::kUnsupported,
                fmt::format("the broker does not keep {} bytes of metadata in a commit of group "
                            "'{}', which the rebuild needs",
                            update.changes.front().metadata.size(), stage.name()),
                {"raise the broker's offset.metadata.max.bytes"});
  }

  /// Fails if the topic has records that came after the plan, and that the copy may lack.
  Result<void> delete_unchanged(const TopicSnapshot& topic) {
    TRY_ASSIGN(const TopicSnapshot now, TopicSnapshot::take(admin_, topic.info.name));
    const auto end_of = [](const auto& log) { return log.second.end; };
    if (std::ranges::equal(now.logs, topic.logs, {}, end_of, end_of))
      return admin_.delete_topic(topic.info, false);
    return fail(Errc::kConflict,
                fmt::format("topic '{}' has got new records, so the rebuild is unfinished",
                            topic.info.name),
                {"stop its producer, and run this command again"});
  }

  /// A coordinator removes the offsets of a deleted topic a little later, and would then also
  /// remove new ones. A broker that keeps them only costs the wait.
  Result<void> await_removed_offsets(const TopicCreation& creation) {
    const auto removed = until_propagated({Errc::kExists}, [&]() -> Result<void> {
      for (const std::string& group : std::views::keys(creation.readers)) {
        TRY_ASSIGN(const GroupRecord now, admin_.offsets_or_none(group));
        if (!commits_in(now, creation.name).empty()) return fail(Errc::kExists, "offsets remain");
      }
      return {};
    });
    return removed || removed.error().code == Errc::kExists ? Result<void>() : removed;
  }

  /// Returns the new topic, once all its partitions have leaders. `old` may be null.
  Result<TopicSnapshot> create(const TopicCreation& creation, const TopicSnapshot* old) {
    TRY(until_propagated({Errc::kExists}, [&] {
      return admin_.create_topic(creation.name, creation.partitions, creation.replicas,
                                 creation.config, false);
    }));
    return until_propagated({Errc::kNotFound, Errc::kUnreachable}, [&]() -> Result<TopicSnapshot> {
      auto now = TopicSnapshot::take(admin_, creation.name);
      if (now && old != nullptr && old->info.id && now->info.id == old->info.id)
        return fail(Errc::kNotFound,
                    fmt::format("a broker still has the deleted topic '{}'", creation.name));
      return now;
    });
  }

  /// A coordinator may not know a new topic yet.
  Result<void> commit(const std::string& group, const OffsetUpdate& update) {
    return until_propagated({Errc::kNotFound}, [&] { return admin_.alter_offsets(group, update); });
  }

  /// Prefers the writer that a killed rebuild has chosen, whose commits have the topic already.
  const PipelineStage& writer_of(const std::string& name) const {
    const PipelineStage* out = nullptr;
    for (const PipelineStage& stage : pipeline_.stages) {
      if (stage.creation && stage.creation->name == name) return stage;
      if (out == nullptr && stage.written.contains(name)) out = &stage;
    }
    return *out;
  }

  Result<void> recreate(const TopicCreation& creation) {
    TRY(block(writer_of(creation.name), creation.text()));
    TRY_ASSIGN(const TopicSnapshot* const old, pipeline_.topic(creation.name));
    if (old != nullptr) TRY(delete_unchanged(*old));
    TRY(await_removed_offsets(creation));
    TRY_ASSIGN(TopicSnapshot made, create(creation, old));
    for (const auto& [group, metadata] : creation.readers) {
      OffsetUpdate update{.changes = {}, .topics = {made.info}, .reset = true};
      for (const PartitionId p : made.info.partitions)
        update.changes.push_back({{creation.name, p}, Offset(0), metadata});
      TRY(commit(group, update));
    }
    new_topics_.emplace(creation.name, std::move(made));
    return {};
  }

  Result<void> restart(const PipelineStage& stage) {
    TRY_ASSIGN(const TopicSnapshot* input, pipeline_.topic(stage.input));
    if (new_topics_.contains(stage.input)) input = &new_topics_.at(stage.input);
    if (input == nullptr) return {};
    // A table or folder may still know a copied group by the name of its original.
    StageMark mark{stage.note.store.empty() ? StageMark::hash_of(stage.name()) : stage.mark.group,
                   {{stage.input, input->short_id()}}};
    mark.selection = stage.mark.selection;
    const bool is_emptied = pipeline_.emptied.contains(stage.input);
    const auto& commits = stage.group->record.offsets;
    OffsetUpdate update{.changes = {}, .topics = {input->info}, .reset = true};
    OffsetsBefore before;
    OffsetsAfter after;
    for (const auto& [p, log] : input->logs) {
      const TopicPartition at{stage.input, p};
      if (!is_emptied && !commits.contains(at)) continue;
      const auto first = is_emptied ? std::nullopt : input->first_offset(commits.at(at).metadata);
      after[at] = mark.reached = mark.first = std::max(first.value_or(Offset(0)), log.start);
      before[at] = {committed_offset(stage.group->record, at), input->info.id};
      update.changes.push_back({at, after[at], final_metadata(stage, stage.note, mark)});
    }
    PlannedMove move(admin_, stage.name(), kRebuildCommand, options_.reporter);
    TRY(move.prepare(before, after, OffsetOwner::kUnknown, PlannedMove::Point::kOptional));
    auto done = commit(stage.name(), update);
    move.finish(done);
    return done;
  }

  Backend& backend_;
  Admin& admin_;
  Pipeline& pipeline_;
  const RebuildOptions& options_;
  std::map<const PipelineStage*, std::int64_t> held_times_;  ///< These are for kHeldWord.
  std::map<std::string, TopicCreation> creations_;
  std::map<std::string, TopicSnapshot> new_topics_;
};

}  // namespace

Result<void> execute_rebuild(Backend& backend, Admin& admin, Pipeline& pipeline,
                             const RebuildOptions& options,
                             const std::function<Result<void>()>& keep_topics) {
  return RebuildSteps(backend, admin, pipeline, options).run(keep_topics);
}

}  // namespace spool
