#include "group.h"

namespace spool::sim {

using kafka::ErrorCode;

ErrorCode Group::commit(const Identity& sender, const Commits& offsets,
                        std::optional<std::int64_t> producer_id) {
  // Kafka cannot fence a transaction that names no member, as before KIP-447.
  if (!producer_id || sender.generation >= 0 || !sender.member_id.empty()) {
    if (sender.member_id.empty() || sender.member_id != member_.member_id) {
      world_.reach("commit refused: unknown member");
      return ErrorCode::kUnknownMemberId;
    }
    if (sender.generation != member_.generation) {
      world_.reach("commit refused: illegal generation");
      return ErrorCode::kIllegalGeneration;
    }
  }
  Commits& stored = producer_id ? pending_[*producer_id] : committed_;
  for (const auto& [partition, given] : offsets)
    stored[partition] = {given.offset, given.metadata, ++positions_};
  return ErrorCode::kNone;
}

void Group::write_marker(std::int64_t producer_id, bool commit) {
  world_.trace("the group has a marker of producer {}, commit: {}", producer_id, commit);
  const auto ended = pending_.extract(producer_id);
  if (!ended || !commit) return;
  for (const auto& [partition, offset] : ended.mapped())
    if (offset.position > committed_[partition].position) committed_[partition] = offset;
}

bool Group::is_stable(int partition) const {
  return std::ranges::none_of(pending_,
                              [&](const auto& open) { return open.second.contains(partition); });
}

void Group::after_heartbeat(std::function<void()> event) {
  world_.after(world_.pick<std::int64_t>(0, world_.chance(50) ? 30 : 3 * kSecond),
               [this, event = std::move(event), change = ++changes_] {
                 if (change == changes_) event();
               });
}

void Group::join() {
  view_.state = View::State::kJoining;
  after_heartbeat([this] { complete_join(); });
}

void Group::disconnect() {
  ++changes_;
  view_ = {};
}

void Group::complete_join() {
  if (node() < 0) return join();
  ++member_.generation;
  if (view_.identity.member_id.empty() || member_.member_id.empty())
    member_.member_id = fmt::format("member-{}", member_.generation);
  view_ = {View::State::kAssigned, member_, {}};
  rival_partitions_.clear();
  for (int partition = 0; partition < source_.size(); ++partition)
    (has_rival_ && world_.chance(50) ? rival_partitions_ : view_.partitions).insert(partition);
  world_.trace("generation {}: the command has {} partitions", member_.generation,
               view_.partitions.size());
  process_as_rival();
}

void Group::request_rejoin() {
  if (view_.state != View::State::kAssigned || member_.member_id.empty()) return;
  // A cooperative member rejoins in the background, and keeps its partitions meanwhile.
  if (world_.chance(40)) ++member_.generation;
  after_heartbeat([this] {
    world_.trace("the command's partitions are revoked");
    view_.state = View::State::kRevoked;
    view_.identity = member_;
  });
}

void Group::rebalance() {
  world_.inject(Fault::kRebalance);
  add_rival();
  request_rejoin();
}

void Group::evict() {
  if (view_.state == View::State::kJoining) return;
  world_.inject(Fault::kEvict);
  member_ = {member_.generation + 1, ""};
  add_rival();
  for (int partition = 0; partition < source_.size(); ++partition)
    rival_partitions_.insert(partition);
  process_as_rival();
  if (view_.state == View::State::kAbsent) return;
  after_heartbeat([this] {
    world_.trace("the command's partitions are lost");
    view_.state = View::State::kLost;
    view_.identity.member_id.clear();
  });
}

void Group::add_rival() {
  if (!std::exchange(has_rival_, true)) run_rival(world_.pick(1, 5));
}

void Group::run_rival(int rounds) {
  world_.after(world_.pick<std::int64_t>(1, 2 * kSecond), [this, rounds] {
    process_as_rival();
    if (rounds > 1) return run_rival(rounds - 1);
    world_.trace("the rival leaves");
    has_rival_ = false;
    rival_partitions_.clear();
    request_rejoin();
  });
}

/// Commits a few records of each partition whose offset it can fetch.
void Group::process_as_rival() {
  for (const int partition : rival_partitions_) {
    if (node() < 0 || !is_stable(partition)) continue;
    int left = world_.pick(0, 3);
    for (const Record& record : source_.readable(partition)) {
      if (committed_.contains(partition) && record.offset < committed_[partition].offset) continue;
      if (left-- == 0) break;
      world_.trace("the rival commits in-{} offset {}", partition, record.offset.value());
      committed_[partition] = {record.offset + 1, "", ++positions_};
      on_rival_commit(record);
    }
  }
}

}  // namespace spool::sim
