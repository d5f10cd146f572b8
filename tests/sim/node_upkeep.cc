// What a simulated node does in place of Upkeep and Scrubber: trims, compaction and repairs.

#include "cluster.h"
#include "log/checkpoint.h"
#include "log/compaction/compact.h"
#include "log/inventory.h"
#include "store/gaps.h"

namespace spool::sim {

using cluster::Controller;
using cluster::Health;

void Node::delete_records(Offset start) {
  world_.trace("node {} is asked to trim to offset {}", id_, start.value());
  cluster_.history().allow_trim(start);
  const cluster::StartVote order{id_, key_, start, 0, replica_->bounds().epoch.value()};
  cluster_.ask_controller(id_, [order](Controller& c) { return c.vote_start(order); });
}

void Node::compact() {
  if (!is_replica() || !replica_->may_be_cleaned()) return;
  const auto done = run_cleaner();
  if (!succeeded(done) && broker::is_damage(done.error())) scrub();
}

Result<void> Node::run_cleaner() {
  const Offset purged = cluster::agreed_purge(image_, key_);
  const CompactRules rules{
      .delete_retention_ms = cluster_.topic().delete_retention_ms,
      .min_dirty_ratio = 0,
      .purge_below = replica_->begin_purge(cluster::has_replica_catching_up(image_, key_)),
      .high_watermark = replica_->agreed()};
  TRY_ASSIGN(const CompactPlan plan, plan_compaction(store_->env(), place(), rules));
  if (const auto& bases = plan.files.segments;
      !bases.empty() && bases.back() < purged && purged <= plan.log_end)
    return replica_->end_segment();
  if (!plan.due(rules)) return {};
  TRY_ASSIGN(topic_, allow_gaps(*store_, topic_));
  replica_->configure(place(), topic_.config);
  const auto done = spool::compact(store_->env(), place(), rules, {.when_due = true});
  replica_->look_again();
  TRY(done);
  world_.count("compactions");
  world_.trace("node {} has compacted from {} to {}, and purged below {}", id_,
               plan.dirty_from.value(), done->reached.value(), rules.purge_below->value());
  if (done->passes > 0) replica_->compacted_to(done->reached, plan.dirty_from);
  const cluster::StartVote vote{id_, key_, done->purge_wanted};
  if (vote.start > purged && vote.start <= replica_->agreed())
    cluster_.ask_controller(id_, [vote](Controller& c) { return c.vote_purge(vote); });
  return {};
}

bool Node::scrub() {
  if (!is_replica() || !succeeded(replica_->open_if_written())) return false;
  std::string buffer;
  Offset next = replica_->begin_scrub();
  const auto files = list_partition(machine_.disk, kPartitionDir).value_or(PartitionFiles());
  while (next < replica_->log_end()) {
    const auto intact = replica_->read_verified(next, kOffsetMax, buffer);
    if (succeeded(intact)) {
      next = intact->bytes > 0 ? intact->end : kOffsetMax;
      continue;
    }
    if (!broker::is_damage(intact.error())) return false;
    damage_.insert(next);
    const auto segment = std::ranges::upper_bound(files.segments, next);
    next = segment == files.segments.end() ? kOffsetMax : *segment;
  }
  if (damage_.empty() && !files.segments.empty())
    succeeded(replica_->scrub_indexes(world_.pick(files.segments)));
  return damage_.empty();
}

bool Node::is_readable(Offset offset) {
  std::string buffer;
  const auto intact = replica_->read_verified(offset, kOffsetMax, buffer);
  return (intact || !broker::is_damage(intact.error())) &&
         !(replica_->has_lost_start() && offset <= replica_->bounds().local_start);
}

void Node::repair() {
  if (!is_replica()) return damage_.clear();
  const Health published = cluster::replica_health(image_, key_, id_);
  const auto report = [&](Health health) {
    const cluster::HealthReport news{id_, key_, health};
    if (health != published)
      cluster_.ask_controller(id_, [news](Controller& c) { return c.report_health(news); });
  };
  for (const Offset offset : std::exchange(damage_, {})) {
    if (is_readable(offset)) continue;
    report(Health::kDamaged);
    damage_.insert(offset);
    world_.trace("node {} repairs offset {}", id_, offset.value());
    if (succeeded(replica_->refetch(offset, [this](Offset from) { return ask_replicas(from); })))
      world_.count("repairs");
  }
  if (published != Health::kIntact && scrub()) report(Health::kIntact);
}

Result<std::string> Node::ask_replicas(Offset offset) {
  const cluster::PartitionState& state = *current_state();
  std::vector<NodeId> others = state.replicas;
  std::erase(others, id_);
  std::ranges::stable_partition(others,
                                [&](NodeId id) { return cluster::contains(state.isr, id); });
  bool all_lack_it = true;
  for (const NodeId other : others) {
    Result<std::string> batches = fail(Errc::kUnreachable, "no answer");
    if (!image_.node(other)->fenced && cluster_.connected(id_, other) &&
        cluster_.connected(other, id_))
      batches = cluster_.machine(other).node->read_for_repair(offset);
    if (!cluster_.machine(other).running()) batches = fail(Errc::kUnreachable, "no answer");
    world_.trace("node {} asks node {} for offset {}: {}", id_, other, offset.value(),
                 batches ? "sent" : batches.error().message());
    if (batches) return batches;
    all_lack_it = all_lack_it && batches.error().code == Errc::kCorrupt;
  }
  return fail(all_lack_it ? Errc::kCorrupt : Errc::kUnreachable, "no replica sends the records");
}

Result<std::string> Node::read_for_repair(Offset offset) {
  const auto later = fail(Errc::kUnreachable, "not yet");
  const auto never = fail(Errc::kCorrupt, "it lacks the records");
  if (!is_replica() || !replica_->open_if_written()) return later;
  if (const Offset purged = cluster::agreed_purge(image_, key_); offset < purged) {
    const auto cleaned = checkpoint_offset(store_->env(), kCleanerCheckpoint, place());
    replica_->look_again();
    if (!cleaned || *cleaned < purged) return later;
  }
  std::string batches;
  const auto intact = replica_->read_verified(offset, replica_->agreed(), batches);
  const bool damaged = !intact && broker::is_damage(intact.error());
  if (damaged) damage_.insert(offset);
  if (!intact) return damaged || intact.error().code == Errc::kOutOfRange ? never : later;
  if (batches.empty()) return offset >= replica_->log_end() ? never : later;
  const Offset first = BatchHeader::decode(as_bytes(batches).data()).base_offset;
  if (replica_->may_hide_records(offset, first)) return never;
  return batches;
}

}  // namespace spool::sim
