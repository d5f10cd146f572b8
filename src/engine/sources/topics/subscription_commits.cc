/// The part of Subscription that commits offsets, to the group or to --offsets-file.

#include <algorithm>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "base/clock.h"
#include "engine/options/field_notice.h"
#include "engine/sources/topics/subscription.h"
#include "group/partition_metadata.h"
#include "io/posix_fs.h"

namespace spool {

bool Subscription::has_own_commit(const ConsumedPartition& p) {
  const auto metadata = committed_metadata(p);
  // A reset keeps the note that consume has committed, and writes none of its own.
  return !metadata || !CommitNote::parse(*metadata).text().empty();
}

void Subscription::consume_skipped(ConsumedPartition& p) {
  if (!group_.commits() || !p.caught_up || p.position() <= p.start) return;
  if (group_.commit != CommitRule::kReported) {
    committer_.mark_skipped(p.id, p.position());
  } else if (!p.in_flight()) {
    committer_.done(p.id, p.position());
  }
}

StageMark Subscription::stage_mark() {
  const std::lock_guard guard(mutex_);
  return stage_mark_;
}

void Subscription::set_stage_mark(StageMark mark) {
  const std::lock_guard guard(mutex_);
  stage_mark_ = std::move(mark);
}

Result<void> Subscription::mark_opened(const TopicInfo& topic) {
  const std::lock_guard guard(mutex_);
  const std::string id = StageMark::short_id(topic.id);
  if (has_other_id(stage_mark_.outputs, topic.name, id)) return fail(topic_deleted(topic.name));
  if (stage_mark_.outputs.contains(topic.name) && !id.empty()) stage_mark_.outputs[topic.name] = id;
  return {};
}

void Subscription::mark_routed(const std::string& topic) {
  const std::lock_guard guard(mutex_);
  if (const auto* pattern = group_.pattern_for(topic)) stage_mark_.add_matching(topic, *pattern);
}

Result<void> Subscription::commit(const std::vector<LaneCommit>& commits, Producer* transaction,
                                  const std::string& metadata) {
  PartitionOffsets offsets;
  Consumer::CommitTarget target{transaction};
  CommitNote note{group_.targets(), group_.dead_letter, group_.state, SystemClock().now()};
  if (group_.to) note.tables = group_.tables;
  note.stage = stage_hash;
  note.key_mismatch = key_mismatch;
  if (notice != nullptr) note.expressions = notice->hash_to_save();
  note.job = {.period = options_.period, .avro_ids = options_.schema_ids->text()};
  note.has_program = group_.has_command() || group_.has_store();
  if (group_.aggregate) {
    // The first transaction saves the state. Before that, only the chosen starts are committed.
    const std::lock_guard guard(mutex_);
    const bool only_starts =
        transaction == nullptr && std::ranges::none_of(commits, [&](auto c) {
          return with_commit_.contains(by_id_[static_cast<std::size_t>(c.lane)]);
        });
    note.aggregate = only_starts ? CommitNote::Aggregate::kStarting : CommitNote::Aggregate::kSaved;
  }
  target.metadata = stage_mark().added_to(note.text(metadata));
  if (observer != nullptr && !observer->word().empty()) target.metadata += " " + observer->word();
  {
    const std::lock_guard guard(mutex_);
    for (const LaneCommit& c : commits)
      offsets[by_id_[static_cast<std::size_t>(c.lane)]] = c.next;
    const std::size_t common_bytes = target.metadata.size();
    for (const auto& [at, offset] : offsets) {
      std::string own;
      if (const auto first = first_offsets_[at])
        own = fmt::format("{}{}", kFirstWord, first->value());
      if (observer != nullptr) {
        const std::string word =
            observer->partition_word(at, common_bytes + own.size(), transaction != nullptr);
        own += own.empty() || word.empty() ? word : " " + word;
      }
      if (!own.empty()) target.metadata += partition_label(at) + own;
    }
    if (group_.offsets_file)
      target.store = [this, ids = topic_ids_, note](const PartitionOffsets& changes) {
        OffsetWitnesses witnesses;
        for (const auto& [at, offset] : changes)
          witnesses[at] = consumer_.witness(at, offset);
        return update_offsets_file(posix_fs(), *group_.offsets_file, changes, ids, witnesses, note);
      };
  }
  if (group_.offsets_file && group_.name) {
    TRY_ASSIGN(const std::string file, name_of_file(posix_fs(), *group_.offsets_file));
    target.store_lock = "offsets-file " + file;
  }
  while (!offsets.empty()) {
    if (move_recorder) move_recorder->will_commit(offsets, consumer_.warned_of_foreign_group());
    auto done = consumer_.commit(offsets, target);
    if (done) in_outage_ = false;
    if (done) remember_commits(offsets);
    if (done && move_recorder) move_recorder->committed(offsets);
    if (done && observer != nullptr) observer->committed(offsets);
    if (!done && transaction == nullptr && outlasts(done.error()))
      return fail(Errc::kRebalancing, done.error().context);
    if (done || done.error().code != Errc::kDeleted || transaction != nullptr) return done;
    const auto deleted = consumer_.deleted_topics(false);
    if (std::erase_if(offsets, [&](const auto& o) { return deleted.contains(o.first.topic); }) == 0)
      return done;
  }
  return {};
}

}  // namespace spool
