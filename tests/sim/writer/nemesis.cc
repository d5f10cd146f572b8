#include "nemesis.h"

namespace spool::sim {

using enum Fault;

namespace {

/// These may happen at any time.
constexpr std::array kAnyTime{kOutage,     kFreeze,        kMove,       kExpire,
                              kFence,      kOtherWriter,   kTrimTarget, kCompactTarget,
                              kTrimSource, kCompactSource, kEmptyReply, kThrottle,
                              kGrowSource, kGrowTarget,    kRebalance,  kEvict};
constexpr int kPartitionsMax = 5;

}  // namespace

Nemesis::Nemesis(World& world, const Plan& plan, Ledger& ledger, Source& source, Topic& target,
                 Cluster* cluster, Network* network)
    : world_(world),
      plan_(plan),
      ledger_(ledger),
      source_(source),
      target_(target),
      cluster_(cluster),
      network_(network) {
  for (const Fault lasting : {kWriteOnly, kRefuse})
    if (plan.faults.contains(lasting)) world.inject(lasting);
  if (network == nullptr) return;
  network->on_request = [this](const std::string& request) {
    if (uncommitted_losses_ > 0) lose_uncommitted(request);
    if (!in_transaction_.empty()) strike_transaction(request);
    for (++requests_; at_request_.contains(requests_);)
      strike(at_request_.extract(requests_).mapped());
  };
}

void Nemesis::strike_between_runs() {
  const std::size_t records = ledger_.size();
  if (wants(kPowerCut, 60)) world_.cut_power();
  if (!plan_.is_cluster_stage() && wants(kSkipMarker, 30)) restart_replicas();
  world_.pass(world_.pick<std::int64_t>(1, world_.chance(80) ? 300 : 100 * kSecond));
  for (const Fault fault : kAnyTime)
    if (wants(fault, fault == kOutage ? 10 : 40)) strike(fault);
  for (const Fault fault : {kTruncateTarget, kTruncateSource, kReplaceFile, kRestoreState})
    if (wants(fault, 40)) strike(fault);
  // An empty file is no older state, but the start of a new job.
  if (auto state = world_.disk.content(kStateFile).value_or(""); !state.empty())
    backups_.push_back({std::move(state), records});
}

World::Fate Nemesis::arm(std::int64_t ms) {
  requests_ = 0;
  const auto maybe_twice = [&](Fault fault) {
    for (int i = 0; i < 2 && wants(fault, 40); ++i) {
      if (network_ != nullptr && world_.chance(70)) {
        at_request_.emplace(world_.pick(1, plan_.source_cluster ? 70 : 40), fault);
        continue;
      }
      world_.after(world_.pick<std::int64_t>(0, ms), [this, fault, round = round_] {
        if (round == round_) strike(fault);
      });
    }
  };
  std::ranges::for_each(kAnyTime, maybe_twice);
  if (plan_.source_cluster) maybe_twice(kTruncateSource);
  if (wants(kLoseUncommitted, 80)) uncommitted_losses_ = world_.pick(1, 2);
  if (network_ != nullptr) {
    if (wants(kTruncateTarget, 40)) at_request_.emplace(world_.pick(1, 40), kTruncateTarget);
    network_->disturb(world_.pick(0, 4));
  }
  const auto some_step = [&] { return world_.pick(1, world_.chance(70) ? 80 : 250); };
  World::Fate fate;
  if (wants(kKill, 75) || wants(kPowerCut, 50)) fate.kill_at = some_step();
  if (wants(kStall, 50)) fate.stall_at = some_step();
  if (wants(kDiskError, 50)) fate.fail_at = some_step();
  for (const Fault fault : {kRebalance, kEvict, kSkipMarker, kSkipMarker})
    if (wants(fault, 50)) in_transaction_.push_back(fault);
  if (plan_.is_cluster_stage() &&
      (std::ranges::count(in_transaction_, kSkipMarker) > 0 || cluster_->is_recovering())) {
    // Known limits: a kill during a repair, or of a stage whose ID no later run inherits.
    fate.kill_at = 0;
  }
  return fate;
}

void Nemesis::disarm() {
  ++round_;
  at_request_.clear();
  in_transaction_.clear();
  uncommitted_losses_ = 0;
  if (network_ != nullptr) network_->disturb(0);
}

void Nemesis::strike(Fault fault) {
  const int partition = world_.pick(0, target_.size() - 1);
  const auto note = [&] { world_.inject(fault, std::to_string(partition)); };
  const auto burst = [&] { return world_.pick(1, world_.chance(85) ? 12 : 100); };
  switch (fault) {
    case kOutage:
      return network_->begin_outage();
    case kFreeze:
      return network_->freeze();
    case kMove:
      if (world_.chance(40)) return cluster_->coordinator.move();
      if (cluster_->group && world_.chance(40)) {
        world_.inject(kMove, "of the group's coordinator");
        return cluster_->group->log.elect(0);
      }
      return move_leader(partition);
    case kExpire:
      return cluster_->coordinator.expire();
    case kFence:
      return cluster_->coordinator.fence();
    case kOtherWriter:
      return write_as_another(partition);
    case kTrimTarget:
      note();
      return target_.trim(partition);
    case kCompactTarget:
      note();
      return target_.compact(partition);
    case kTruncateTarget:
      if (!target_.truncate(partition)) return;
      note();
      ++truncations_;
      if (world_.chance(50)) write_as_another(partition);
      return;
    case kRestoreState:
      return restore_state();
    case kEmptyReply:
      cluster_->empty_replies = burst();
      return;
    case kThrottle:
      cluster_->throttled_replies = burst();
      return;
    case kRebalance:
      return cluster_->group->rebalance();
    case kEvict:
      return cluster_->group->evict();
    case kSkipMarker:
      return restart_replicas();
    case kGrowTarget:
      return grow_target();
    case kGrowSource:
      if (source_.streams() == kPartitionsMax) return;
      // To add a partition to a cluster, replay would need librdkafka.
      if (!plan_.hashed && target_.size() == source_.streams()) grow_target();
      [[fallthrough]];
    default:
      return source_.suffer(fault, world_.pick(0, source_.streams() - 1));
  }
}

void Nemesis::move_leader(int target_partition) {
  const bool of_source = plan_.source_cluster && (!plan_.cluster || world_.chance(70));
  ClusterTopic& topic = of_source ? *cluster_->source : cluster_->target;
  const int partition = of_source ? world_.pick(0, topic.size() - 1) : target_partition;
  world_.inject(kMove, fmt::format("of {}-{}", topic.name, partition));
  topic.elect(partition);
}

void Nemesis::strike_transaction(const std::string& request) {
  using enum kafka::ApiKey;
  const kafka::ApiKey key = key_of(request);
  const bool writes = key == kInitProducerId || key == kProduce || key == kTxnOffsetCommit;
  std::erase_if(in_transaction_, [&](Fault fault) {
    if (!world_.chance(key == kEndTxn ? 40 : writes ? 15 : 0)) return false;
    strike(fault);
    return true;
  });
}

/// Of some partitions of the target, and of the group's offsets. Some restarts outlast a
/// transaction's timeout.
void Nemesis::restart_replicas() {
  if (cluster_->is_recovering()) return;  // a known limit: a second outage during the repair
  const std::int64_t ms = world_.pick<std::int64_t>(1, (world_.chance(70) ? 8 : 90) * kSecond);
  for (int partition = 0; partition < target_.size(); ++partition)
    if (world_.chance(60)) cluster_->target.restart(partition, ms);
  if (cluster_->group && world_.chance(40)) cluster_->group->log.restart(0, ms);
  // A service manager restarts some static members during the outage.
  if (plan_.static_member && ms % 3 == 0 && cluster_->is_recovering())
    world_.after(ms / 2, [this, round = round_] {
      if (round == round_) world_.kill();
    });
}

void Nemesis::grow_target() {
  if (target_.size() == kPartitionsMax) return;
  world_.inject(kGrowTarget);
  target_.add_partition();
}

/// Strikes before a broker answers `request`. No checkpoint can be pending then, and the producer
/// has yet to learn where the partition ends. So, unlike kTruncateTarget, this excuses nothing.
void Nemesis::lose_uncommitted(const std::string& request) {
  for (const int partition : Cluster::target_partitions_in(request)) {
    const kafka::TxnRecord* const txn = cluster_->coordinator.find();
    if (txn == nullptr || txn->state != kafka::TxnState::kOngoing || !world_.chance(40)) continue;
    const ClusterTopic::Partition& log = cluster_->target.at(partition);
    const Offset acknowledged = log.end;
    if (!cluster_->target.lose_uncommitted(partition, txn->producer.id, txn->producer.epoch))
      continue;
    world_.inject(kLoseUncommitted, std::to_string(partition));
    --uncommitted_losses_;
    if (world_.chance(20)) return;
    const auto count = static_cast<std::size_t>(acknowledged - log.end + world_.pick(0, 3));
    return target_.append(partition, make_batch(foreign_records(count), world_.now(), 0));
  }
}

/// With the keys of the source, so that compaction removes copied records.
std::vector<Record> Nemesis::foreign_records(std::size_t count) {
  std::vector<Record> out(count);
  for (Record& record : out)
    record = {ledger_.random_key(), std::string(Ledger::kForeign)};
  return out;
}

void Nemesis::write_as_another(int partition) {
  world_.inject(kOtherWriter, std::to_string(partition));
  const std::vector<Record> records = foreign_records(world_.pick<std::size_t>(1, 20));
  const std::int64_t producer_id = world_.chance(40) ? ++producers_ : -1;
  target_.append(partition, make_batch(records, world_.now(), 0, producer_id));
  // Unless the target may have to be read, no progress depends on the transaction's end.
  const bool may_be_read = plan_.faults.any(kExpire, kFence, kDelay, kRepeat, kRestoreState) ||
                           (plan_.short_timeout && plan_.faults.contains(kLose));
  if (producer_id < 0 || (!may_be_read && world_.chance(50))) return;
  world_.after(world_.pick<std::int64_t>(1, 20 * kSecond), [this, partition, producer_id] {
    target_.append(partition, make_marker(producer_id, 0, world_.chance(50), world_.now()));
  });
}

bool Nemesis::has_open_transaction() const {
  if (!plan_.cluster) return false;
  for (int partition = 0; partition < target_.size(); ++partition)
    for (const auto& [producer_id, first] : cluster_->target.at(partition).open)
      if (producer_id > kOtherProducers) return true;
  return false;
}

void Nemesis::restore_state() {
  if (backups_.empty()) return;
  const std::size_t backup = world_.pick<std::size_t>(0, backups_.size() - 1);
  if (backups_[backup].state == world_.disk.content(kStateFile)) return;
  world_.inject(kRestoreState, std::to_string(backup));
  const auto file = must(world_.disk.open(kStateFile, OpenMode::kReplace, 0644));
  must(file->write_at(as_bytes(backups_[backup].state), 0));
  must(file->sync());
  must(world_.disk.sync_dir(kRoot));
  source_.note_restored_state(backups_[backup].records);
}

}  // namespace spool::sim
