// The target assignment of a consumer group, and how members converge on it.

#include <algorithm>
#include <limits>
#include <set>

#include "broker/group/assignors.h"
#include "broker/group/consumer_group.h"

namespace spool::broker {

namespace {

/// Bounds the cost of topic lookups in a group with many members.
constexpr std::chrono::milliseconds kGroupTopicsRefresh{100};

/// A member that does not report its partitions may still own any of them.
bool may_own_any(const std::optional<PartitionsById>& owned, const PartitionsById& set) {
  return any_partition(set, [&](const Uuid& topic, std::int32_t partition) {
    return !owned || includes_partition(*owned, topic, partition);
  });
}

}  // namespace

TopicNameSet ConsumerGroup::subscribed_topics() const {
  TopicNameSet names;
  for (const auto& [id, member] : members_)
    names.insert(member.metadata.topics.begin(), member.metadata.topics.end());
  for (const auto& [text, regex] : regexes_)
    names.insert(regex.topics.begin(), regex.topics.end());
  return names;
}

ConsumerGroup::TopicMap ConsumerGroup::look_up_topics(const GroupLookups& lookups) const {
  TopicMap topics;
  for (const std::string& name : subscribed_topics())
    if (const auto topic = lookups.topic(name)) topics.emplace(name, *topic);
  return topics;
}

/// The assignor that most members ask for; the configured order breaks ties.
std::string ConsumerGroup::assignor() const {
  const auto best = std::ranges::max_element(config_.assignors, {}, [&](const std::string& name) {
    return std::ranges::count_if(
        members_, [&](const auto& entry) { return entry.second.metadata.assignor == name; });
  });
  return best == config_.assignors.end() ? "uniform" : *best;
}

void ConsumerGroup::update_target(const GroupTurn& turn) {
  if (!target_stale_ && turn.now < topics_refresh_at_) return;
  topics_refresh_at_ = turn.now + kGroupTopicsRefresh;
  std::set<std::string_view> used;
  for (const auto& [id, member] : members_)
    used.insert(member.metadata.regex);
  std::erase_if(regexes_, [&](const auto& entry) { return !used.contains(entry.first); });
  TopicMap topics = look_up_topics(turn.lookups);
  if (!target_stale_ && topics_ == topics) return;
  // After a load, an unchanged target shows that the topics are unchanged: no rebalance.
  const bool changed = compute_target(topics);
  topics_ = std::move(topics);
  if (!changed && !target_stale_) return;
  epoch_ = epoch_ == std::numeric_limits<std::int32_t>::max() ? 1 : epoch_ + 1;
  target_stale_ = false;
  dirty_ = true;
}

bool ConsumerGroup::compute_target(const TopicMap& topics) {
  // Ordering static members by instance id keeps their ranges across restarts.
  std::vector<Member*> order;
  order.reserve(members_.size());
  for (const auto& [instance, id] : statics_)
    order.push_back(&members_.at(id));
  for (auto& [id, member] : members_)
    if (!member.metadata.instance_id) order.push_back(&member);

  std::map<std::string_view, std::vector<std::size_t>> subscribers;
  std::vector<PartitionsById> previous(order.size());
  for (std::size_t i = 0; i < order.size(); ++i) {
    const ConsumerMemberMetadata& metadata = order[i]->metadata;
    previous[i] = std::move(order[i]->target);
    for (const std::string& name : metadata.topics)
      subscribers[name].push_back(i);
    if (const auto regex = regexes_.find(metadata.regex); regex != regexes_.end())
      for (const std::string& name : regex->second.topics)
        if (!metadata.topics.contains(name)) subscribers[name].push_back(i);
  }
  std::vector<AssignorTopic> input;
  input.reserve(topics.size());
  for (const auto& [name, topic] : topics)
    input.push_back({topic, std::move(subscribers[name])});

  std::vector<PartitionsById> targets =
      assignor() == "range" ? assign_range(input, order.size()) : assign_uniform(input, previous);
  const bool changed = targets != previous;
  for (std::size_t i = 0; i < order.size(); ++i)
    order[i]->target = std::move(targets[i]);
  return changed;
}

/// A client that is still applying an assignment reports its previous one. So a report without a
/// partition that the member never acknowledged does not prove its release. The client may also
/// have skipped that assignment and never report again, so the report counts after a delay.
std::optional<PartitionsById> ConsumerGroup::trusted_report(const GroupTurn& turn, Member& member,
                                                            const ConsumerHeartbeatEvent& event) {
  constexpr std::int32_t kDelayMs = 5000;
  if (const auto& owned = event.owned) {
    const ConsumerMemberAssignment& current = member.current;
    const auto unacknowledged = [&](const Uuid& topic, std::int32_t partition) {
      return !includes_partition(*owned, topic, partition) &&
             !includes_partition(member.reported, topic, partition);
    };
    const auto leaves_unacknowledged = [&](const Uuid& topic, std::int32_t partition) {
      return !includes_partition(member.target, topic, partition) &&
             unacknowledged(topic, partition);
    };
    const bool up_to_date =
        event.member_epoch == 0 || (!owned->empty() && *owned == current.assigned);
    if (up_to_date || !(any_partition(current.revoking, unacknowledged) ||
                        any_partition(current.assigned, leaves_unacknowledged))) {
      member.trust_report_at.reset();
    } else if (!member.trust_report_at) {
      member.trust_report_at =
          turn.now + GroupTime(std::min(kDelayMs, member.metadata.rebalance_timeout_ms / 4));
    }
    member.reported = *owned;
    member.has_reported = true;
    if (!member.trust_report_at) return owned;
  }
  if (!member.trust_report_at || turn.now < *member.trust_report_at) return std::nullopt;
  member.trust_report_at.reset();
  // The delay says nothing about the current assignment, which may have arrived just now.
  PartitionsById may_own = member.reported;
  for (const auto& [topic, partitions] : member.current.assigned)
    may_own[topic].insert(partitions.begin(), partitions.end());
  return may_own;
}

void ConsumerGroup::reconcile(const GroupTurn& turn, Member& member, std::int32_t known_epoch,
                              const std::optional<PartitionsById>& owned) {
  if (reconciled(member) || may_own_any(owned, member.current.revoking)) return;
  const ConsumerMemberAssignment& current = member.current;
  ConsumerMemberAssignment next;
  next.previous_epoch = known_epoch;
  for (const auto& [topic, partitions] : current.assigned)
    for (const std::int32_t partition : partitions) {
      const bool keeps = includes_partition(member.target, topic, partition);
      (keeps ? next.assigned : next.revoking)[topic].insert(partition);
    }
  // A client reports only changes. If it has missed the current assignment, it would see none in
  // the next, and never confirm the revocation. So it must acknowledge the current one first.
  if (may_own_any(owned, next.revoking) && !member.trust_report_at && !member.metadata.classic &&
      member.has_reported && next.assigned == member.reported) {
    if (!member.rebalance_deadline) arm_rebalance(turn, member);
    return;
  }
  if (current.epoch <= 0 || !current.revoking.empty() || !next.revoking.empty())
    member.commit_epoch = epoch_;

  if (may_own_any(owned, next.revoking)) {
    next.epoch = current.epoch;
    next.state = ConsumerMemberState::kUnrevoked;
    arm_rebalance(turn, member);
    return set_current(member, std::move(next));
  }
  next.epoch = epoch_;
  next.revoking.clear();
  member.rebalance_deadline.reset();
  for (const auto& [topic, partitions] : member.target)
    for (const std::int32_t partition : partitions)
      if (available(member, topic, partition)) next.assigned[topic].insert(partition);
  if (next.assigned != member.target) next.state = ConsumerMemberState::kUnreleased;
  set_current(member, std::move(next));
}

bool ConsumerGroup::available(const Member& member, const Uuid& topic,
                              std::int32_t partition) const {
  const auto owners = owners_.find({topic, partition});
  return owners == owners_.end() || includes_partition(member.current.assigned, topic, partition) ||
         (owners->second == 1 && includes_partition(member.current.revoking, topic, partition));
}

void ConsumerGroup::set_current(Member& member, ConsumerMemberAssignment current) {
  if (current == member.current) return;
  if (current.assigned != member.current.assigned) member.resend_assignment = true;
  count_owner(current, 1);
  count_owner(member.current, -1);
  member.current = std::move(current);
  dirty_ = true;
}

void ConsumerGroup::count_owner(const ConsumerMemberAssignment& current, int delta) {
  for (const PartitionsById* set : {&current.assigned, &current.revoking})
    for (const auto& [topic, partitions] : *set)
      for (const std::int32_t partition : partitions) {
        const auto it = owners_.try_emplace({topic, partition}).first;
        it->second += delta;
        if (it->second == 0) owners_.erase(it);
      }
}

}  // namespace spool::broker
