#include "broker/group/consumer_group.h"

#include <algorithm>
#include <memory>
#include <type_traits>

#include "base/check.h"

namespace spool::broker {

using kafka::ErrorCode;
using std::chrono::milliseconds;

namespace {

constexpr milliseconds kGroupWriteBackoff{1000};
/// The first version of OffsetCommit that carries a member epoch.
constexpr std::int16_t kMemberEpochCommitVersion = 9;

}  // namespace

ConsumerGroup::ConsumerGroup(std::string id, const ConsumerGroupValue& value, GroupTurn& turn)
    : id_(std::move(id)),
      config_(turn.lookups.config(id_)),
      epoch_(std::max(value.epoch, 0)),
      target_stale_(value.assignment_epoch != value.epoch) {
  for (const auto& [member_id, from] : value.members) {
    Member& member = members_[member_id];
    static_cast<ConsumerMemberValue&>(member) = from;
    member.commit_epoch = from.current.epoch;
    std::optional<std::string>& instance = member.metadata.instance_id;
    if (instance && !statics_.try_emplace(*instance, member_id).second) instance.reset();
    count_owner(member.current, 1);
    arm_session(turn, member);
    if (!member.current.revoking.empty()) arm_rebalance(turn, member);
  }
  for (const auto& [regex, topics] : value.regexes)
    regexes_[regex].topics = topics;
}

ErrorCode ConsumerGroup::check_member(std::string_view member_id,
                                      const std::optional<std::string>& instance_id) const {
  if (!instance_id)
    return members_.contains(member_id) ? ErrorCode::kNone : ErrorCode::kUnknownMemberId;
  const auto found = statics_.find(*instance_id);
  if (found == statics_.end()) return ErrorCode::kUnknownMemberId;
  return found->second == member_id ? ErrorCode::kNone : ErrorCode::kFencedInstanceId;
}

bool ConsumerGroup::has_room(std::string_view member_id,
                             const std::optional<std::string>& instance_id) const {
  return members_.size() < config_.max_size || members_.contains(member_id) ||
         (instance_id && statics_.contains(*instance_id));
}

ConsumerGroup::Member& ConsumerGroup::enroll(const std::string& member_id,
                                             const std::optional<std::string>& instance_id) {
  const auto [it, added] = members_.try_emplace(member_id);
  Member& member = it->second;
  if (!added) return member;
  dirty_ = true;
  if (instance_id && statics_.contains(*instance_id)) {
    const auto previous = members_.find(statics_[*instance_id]);
    member = std::move(previous->second);
    member.current.epoch = 0;
    members_.erase(previous);
  } else {
    member.metadata.instance_id = instance_id;
    target_stale_ = true;
  }
  if (instance_id) statics_[*instance_id] = member_id;
  return member;
}

void ConsumerGroup::set_metadata(Member& member, ConsumerMemberMetadata metadata) {
  const ConsumerMemberMetadata& old = member.metadata;
  if (metadata == old) return;
  if (metadata.topics != old.topics || metadata.regex != old.regex) target_stale_ = true;
  const std::string old_assignor = assignor();
  member.metadata = std::move(metadata);
  if (assignor() != old_assignor) target_stale_ = true;
  dirty_ = true;
}

ConsumerGroup::Members::iterator ConsumerGroup::drop(Members::iterator it) {
  count_owner(it->second.current, -1);
  if (const auto& instance = it->second.metadata.instance_id) statics_.erase(*instance);
  target_stale_ = true;
  return members_.erase(it);
}

LeaveReply ConsumerGroup::leave(GroupTurn& turn, const LeaveEvent& event) {
  LeaveReply reply;
  for (const auto& [member_id, instance_id] : event.members) {
    const bool by_instance = member_id.empty() && instance_id && statics_.contains(*instance_id);
    const std::string id = by_instance ? statics_[*instance_id] : member_id;
    const ErrorCode error = check_member(id, instance_id);
    if (error == ErrorCode::kNone) drop(members_.find(id));
    reply.members.push_back({member_id, instance_id, error});
  }
  update_target(turn);
  flush(turn);
  return reply;
}

GroupTime ConsumerGroup::arm(GroupTime at) {
  if (!wake_at_ || at < *wake_at_) wake_at_ = at;
  return at;
}

void ConsumerGroup::arm_session(const GroupTurn& turn, Member& member) {
  milliseconds timeout = config_.session_timeout;
  if (const auto& classic = member.metadata.classic)
    timeout = std::clamp(milliseconds(classic->session_timeout_ms), turn.config.min_session_timeout,
                         turn.config.max_session_timeout);
  member.session_deadline = arm(turn.now + timeout);
}

void ConsumerGroup::arm_rebalance(const GroupTurn& turn, Member& member) {
  member.rebalance_deadline = arm(turn.now + milliseconds(member.metadata.rebalance_timeout_ms));
}

void ConsumerGroup::on_time(GroupTurn& turn) {
  wake_at_.reset();
  for (auto it = members_.begin(); it != members_.end();) {
    const GroupTime deadline = std::min(it->second.session_deadline,
                                        it->second.rebalance_deadline.value_or(GroupTime::max()));
    if (deadline <= turn.now) {
      it = drop(it);
    } else {
      arm(deadline);
      ++it;
    }
  }
  update_target(turn);
  flush(turn);
}

void ConsumerGroup::respond(GroupTurn& turn, Reply reply) {
  held_.push_back(std::move(reply));
  flush(turn);
}

void ConsumerGroup::flush(GroupTurn& turn) {
  if (dirty_ && !writing_) {
    dirty_ = false;
    writing_ = ++turn.last_ticket;
    turn.out.emplace_back(
        StoreConsumerGroup{*writing_, id_, std::make_shared<ConsumerGroupValue>(value())});
  }
  if (!dirty_) covered_ = held_.size();
  if (!writing_) release_covered(turn);
}

void ConsumerGroup::release_covered(GroupTurn& turn) {
  const auto end = held_.begin() + static_cast<std::ptrdiff_t>(std::exchange(covered_, 0));
  for (auto it = held_.begin(); it != end; ++it)
    std::visit([&](auto& reply) { turn.out.emplace_back(std::move(reply)); }, *it);
  held_.erase(held_.begin(), end);
}

void ConsumerGroup::stored(GroupTurn& turn, StoreTicket ticket, bool ok) {
  if (writing_ != ticket) return;
  writing_.reset();
  if (ok) {
    release_covered(turn);
    return flush(turn);
  }
  dirty_ = true;
  answer_all(turn, ErrorCode::kCoordinatorNotAvailable);
  arm(turn.now + kGroupWriteBackoff);
}

void ConsumerGroup::answer_all(GroupTurn& turn, ErrorCode error) {
  const auto send_error = [&](const auto& reply) {
    std::remove_cvref_t<decltype(reply)> failure;
    failure.token = reply.token;
    failure.error = error;
    turn.out.emplace_back(std::move(failure));
  };
  for (const Reply& held : held_)
    std::visit(send_error, held);
  held_.clear();
  covered_ = 0;
  for (auto& [id, member] : members_)
    member.resend_assignment = true;
}

ErrorCode ConsumerGroup::admit_commit(const GroupCaller& caller, std::int16_t version,
                                      bool transactional) const {
  const bool anonymous = caller.member_id.empty() && !caller.instance_id;
  if (caller.generation < 0 && (empty() || (transactional && anonymous))) return ErrorCode::kNone;
  const auto found = members_.find(caller.member_id);
  if (found == members_.end()) return ErrorCode::kUnknownMemberId;
  const Member& member = found->second;
  const bool knows_epochs = !member.metadata.classic && !transactional;
  if (knows_epochs && version < kMemberEpochCommitVersion) return ErrorCode::kUnsupportedVersion;
  // A commit can race with the heartbeat that advances the epoch.
  const std::int32_t newest = member.current.epoch;
  if (caller.generation <= newest && caller.generation >= std::min(member.commit_epoch, newest))
    return ErrorCode::kNone;
  return knows_epochs ? ErrorCode::kStaleMemberEpoch : ErrorCode::kIllegalGeneration;
}

ErrorCode ConsumerGroup::admit_fetch(const GroupCaller& caller) const {
  if (caller.member_id.empty() && caller.generation < 0) return ErrorCode::kNone;
  const auto found = members_.find(caller.member_id);
  if (found == members_.end()) return ErrorCode::kUnknownMemberId;
  if (caller.generation == found->second.current.epoch) return ErrorCode::kNone;
  return found->second.metadata.classic ? ErrorCode::kIllegalGeneration
                                        : ErrorCode::kStaleMemberEpoch;
}

GroupState ConsumerGroup::state() const {
  if (empty()) return GroupState::kEmpty;
  for (const auto& [id, member] : members_)
    if (!reconciled(member)) return GroupState::kReconciling;
  return GroupState::kStable;
}

ConsumerGroupValue ConsumerGroup::value() const {
  ConsumerGroupValue out;
  out.epoch = out.assignment_epoch = epoch_;
  out.members.insert(members_.begin(), members_.end());
  for (const auto& [text, regex] : regexes_)
    out.regexes.emplace(text, regex.topics);
  return out;
}

GroupDescription ConsumerGroup::describe() const {
  GroupDescription out;
  out.state = state();
  out.protocol_type = protocol_type();
  out.consumer_topics = subscribed_topics();
  return out;
}

ConsumerGroupDescription ConsumerGroup::describe_consumer(const GroupLookups& lookups) const {
  ConsumerGroupDescription out{state(), assignor(), value(), {}};
  for (const auto& [name, topic] : look_up_topics(lookups))
    out.topic_names.emplace(topic.id, name);
  return out;
}

void ConsumerGroup::check() const {
  CHECK(held_.empty() || writing_);
  CHECK(!dirty_ || writing_ || wake_at_);
  decltype(owners_) owners;
  decltype(statics_) statics;
  for (const auto& [id, member] : members_) {
    CHECK(wake_at_ && *wake_at_ <= member.session_deadline);
    CHECK(!member.rebalance_deadline || wake_at_ <= member.rebalance_deadline);
    CHECK(!reconciled(member) || member.current.assigned == member.target);
    if (member.metadata.instance_id) statics.emplace(*member.metadata.instance_id, id);
    for (const PartitionsById* set : {&member.current.assigned, &member.current.revoking})
      for (const auto& [topic, partitions] : *set)
        for (const std::int32_t partition : partitions)
          ++owners[{topic, partition}];
  }
  CHECK(owners == owners_);
  CHECK(statics == statics_);
}

}  // namespace spool::broker
