#include "nemesis.h"

namespace spool::sim {

using enum Fault;

namespace {

/// These may happen at any time.
constexpr std::array kAnyTime{kOutage,     kFreeze,       kMove,       kExpire,
                              kFence,      kOtherWriter,  kTrimTarget, kCompactTarget,
                              kTrimSource, kCompactSource};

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
  network->on_request = [this] {
    for (++requests_; at_request_.contains(requests_);)
      strike(at_request_.extract(requests_).mapped());
  };
}

void Nemesis::strike_between_runs() {
  if (wants(kPowerCut, 60)) world_.cut_power();
  world_.pass(world_.pick<std::int64_t>(1, world_.chance(80) ? 300 : 100 * kSecond));
  for (const Fault fault : kAnyTime)
    if (wants(fault, fault == kOutage ? 10 : 40)) strike(fault);
  for (const Fault fault : {kTruncateTarget, kTruncateSource, kReplaceFile, kRestoreState})
    if (wants(fault, 40)) strike(fault);
  // An empty file is no older state, but the start of a new job.
  if (auto state = world_.disk.content(kStateFile).value_or(""); !state.empty())
    backups_.push_back(std::move(state));
}

World::Fate Nemesis::arm(std::int64_t ms) {
  requests_ = 0;
  for (const Fault fault : kAnyTime)
    for (int i = 0; i < 2 && wants(fault, 40); ++i) {
      if (network_ != nullptr && world_.chance(70)) {
        at_request_.emplace(world_.pick(1, 40), fault);
        continue;
      }
      world_.after(world_.pick<std::int64_t>(0, ms), [this, fault, round = round_] {
        if (round == round_) strike(fault);
      });
    }
  if (network_ != nullptr) {
    if (wants(kTruncateTarget, 40)) at_request_.emplace(world_.pick(1, 40), kTruncateTarget);
    network_->disturb(world_.pick(0, 4));
  }
  const auto some_step = [&] { return world_.pick(1, world_.chance(70) ? 80 : 250); };
  World::Fate fate;
  if (wants(kKill, 75) || wants(kPowerCut, 50)) fate.kill_at = some_step();
  if (wants(kStall, 50)) fate.stall_at = some_step();
  return fate;
}

void Nemesis::disarm() {
  ++round_;
  at_request_.clear();
  if (network_ != nullptr) network_->disturb(0);
}

void Nemesis::strike(Fault fault) {
  const int partition = world_.pick(0, plan_.target_partitions - 1);
  const auto note = [&] { world_.inject(fault, std::to_string(partition)); };
  switch (fault) {
    case kOutage:
      return network_->begin_outage();
    case kFreeze:
      return network_->freeze();
    case kMove:
      if (world_.chance(40)) return cluster_->coordinator.move();
      note();
      return cluster_->topic.elect(partition);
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
    default:
      return source_.suffer(fault, world_.pick(0, plan_.streams - 1));
  }
}

/// With the keys of the source, so that compaction removes copied records.
void Nemesis::write_as_another(int partition) {
  world_.inject(kOtherWriter, std::to_string(partition));
  std::vector<Record> records(world_.pick<std::size_t>(1, 20));
  for (Record& record : records)
    record = {ledger_.random_key(), std::string(Ledger::kForeign)};
  const std::int64_t producer_id = world_.chance(40) ? ++producers_ : -1;
  target_.append(partition, make_batch(records, world_.now(), 0, producer_id));
  // Unless the target may have to be read, no progress depends on the transaction's end.
  const bool may_be_read = plan_.faults.any(kExpire, kFence, kDelay, kRepeat, kRestoreState);
  if (producer_id < 0 || (!may_be_read && world_.chance(50))) return;
  world_.after(world_.pick<std::int64_t>(1, 20 * kSecond), [this, partition, producer_id] {
    target_.append(partition, make_marker(producer_id, 0, world_.chance(50), world_.now()));
  });
}

void Nemesis::restore_state() {
  if (backups_.empty()) return;
  const std::size_t backup = world_.pick<std::size_t>(0, backups_.size() - 1);
  if (backups_[backup] == world_.disk.content(kStateFile)) return;
  world_.inject(kRestoreState, std::to_string(backup));
  const auto file = must(world_.disk.open(kStateFile, OpenMode::kReplace, 0644));
  must(file->write_at(as_bytes(backups_[backup]), 0));
  must(file->sync());
  must(world_.disk.sync_dir(kRoot));
}

}  // namespace spool::sim
