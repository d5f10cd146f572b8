#include "broker/group/groups.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "broker/group/consumer_group.h"

namespace spool::broker {

using kafka::ErrorCode;
using std::chrono::milliseconds;

namespace {

bool same_word(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return std::ranges::equal(a, b, [&](char x, char y) { return lower(x) == lower(y); });
}

bool has_word(std::span<const std::string> words, std::string_view word) {
  return words.empty() ||
         std::ranges::any_of(words, [&](const std::string& w) { return same_word(w, word); });
}

bool is_name(std::string_view group_id) {
  return !group_id.empty() && group_id.size() <= kClassicStringMax;
}

/// Of protocols with one name the first counts.
void drop_repeated(std::vector<GroupProtocol>& protocols) {
  std::set<std::string, std::less<>> seen;
  std::erase_if(protocols, [&](const GroupProtocol& p) { return !seen.insert(p.name).second; });
}

void refuse(GroupActions& out, const JoinEvent& event, ErrorCode error) {
  JoinReply reply;
  reply.token = event.token;
  reply.error = error;
  reply.member_id = event.member_id;
  out.emplace_back(std::move(reply));
}

/// Calls `call` with the group of an entry, whichever type it has.
auto visit_group(auto& entry, const auto& call) {
  return entry.consumer ? call(*entry.consumer) : call(entry.group);
}

std::optional<GroupTime> group_wake_at(const auto& entry) {
  return entry.consumer ? entry.consumer->wake_at() : entry.group.wake_at();
}

/// An empty consumer group keeps its type until a classic member joins.
void try_downgrade(auto& entry, GroupTurn& turn, bool classic_joins) {
  if (!entry.consumer || (entry.consumer->empty() && !classic_joins)) return;
  std::optional<Group> classic = entry.consumer->downgrade(turn);
  if (!classic) return;
  entry.group = std::move(*classic);
  entry.consumer.reset();
}

}  // namespace

Groups::Groups(const GroupConfig& config, std::function<std::string()> new_uuid,
               GroupLookups lookups)
    : config_(config), new_uuid_(std::move(new_uuid)), lookups_(std::move(lookups)) {}

GroupTurn Groups::turn(GroupTime now, GroupActions& out) {
  return {config_, new_uuid_, lookups_, last_ticket_, now, out};
}

void Groups::wait(GroupToken token, const std::string& group_id) {
  const bool is_new = waiting_.emplace(token, group_id).second;
  CHECK(is_new);
}

void Groups::drop_unawaited(GroupActions& out, std::size_t from) {
  const auto unawaited = [this](const GroupAction& action) {
    if (const auto* join = std::get_if<JoinReply>(&action)) return waiting_.erase(join->token) == 0;
    if (const auto* sync = std::get_if<SyncReply>(&action)) return waiting_.erase(sync->token) == 0;
    if (const auto* beat = std::get_if<ConsumerHeartbeatReply>(&action))
      return waiting_.erase(beat->token) == 0;
    return false;
  };
  const auto first = out.begin() + static_cast<std::ptrdiff_t>(from);
  out.erase(std::remove_if(first, out.end(), unawaited), out.end());
}

void Groups::settle(Map::iterator it, GroupActions& out, std::size_t from) {
  drop_unawaited(out, from);
  for (std::size_t i = from; i < out.size(); ++i) {
    if (const auto* store = std::get_if<StoreGroup>(&out[i]))
      storing_.emplace(store->ticket, it->first);
    if (const auto* store = std::get_if<StoreConsumerGroup>(&out[i]))
      storing_.emplace(store->ticket, it->first);
  }
  Entry& entry = it->second;
  const std::optional<GroupTime> wake_at = group_wake_at(entry);
  const bool gone = !entry.consumer && entry.group.disposable();
  if (entry.wake_at && (gone || wake_at != entry.wake_at))
    wakes_.erase({*entry.wake_at, it->first});
  if (gone) {
    groups_.erase(it);
    return;
  }
  if (wake_at && wake_at != entry.wake_at) wakes_.emplace(*wake_at, it->first);
  entry.wake_at = wake_at;
}

void Groups::load(std::string_view group_id, const GroupValue* value, GroupTime now,
                  GroupActions& out) {
  if (const auto there = groups_.find(group_id); there != groups_.end())
    return there->second.group.keep(true);
  const std::size_t from = out.size();
  std::string id(group_id);
  GroupTurn t = turn(now, out);
  Group group = value != nullptr ? Group(id, *value, t) : Group(id);
  group.keep(true);
  const auto it = groups_.emplace(std::move(id), Entry{std::move(group), std::nullopt}).first;
  settle(it, out, from);
}

void Groups::load_consumer(std::string_view group_id, const ConsumerGroupValue& value,
                           GroupTime now, GroupActions& out) {
  if (groups_.contains(group_id)) return load(group_id, nullptr, now, out);
  const std::size_t from = out.size();
  const std::string id(group_id);
  GroupTurn t = turn(now, out);
  const auto it = groups_.emplace(id, Entry{Group(id), std::nullopt}).first;
  it->second.consumer = std::make_shared<ConsumerGroup>(id, value, t);
  try_downgrade(it->second, t, false);
  settle(it, out, from);
}

void Groups::answer_all(GroupTime now, GroupActions& out) {
  const std::size_t from = out.size();
  GroupTurn t = turn(now, out);
  for (auto& [id, entry] : groups_)
    visit_group(entry, [&](auto& group) { group.answer_all(t, ErrorCode::kNotCoordinator); });
  drop_unawaited(out, from);
  waiting_.clear();
}

void Groups::unload(GroupTime now, GroupActions& out) {
  answer_all(now, out);
  groups_.clear();
  wakes_.clear();
  storing_.clear();
  served_ = false;
}

void Groups::consumer_heartbeat(const ConsumerHeartbeatEvent& event, GroupTime now,
                                GroupActions& out) {
  const auto reject = [&](const HeartbeatError& why) { out.emplace_back(why.reply(event.token)); };
  const std::string& id = event.group_id;
  ConsumerGroupConfig config = lookups_.config(id);
  if (const auto error = validate_heartbeat(event, config)) return reject(*error);
  if (!served_) return reject({ErrorCode::kNotCoordinator, "This broker is not the coordinator."});
  auto it = groups_.find(id);
  if (it == groups_.end()) {
    if (event.member_epoch != 0)
      return reject({ErrorCode::kGroupIdNotFound, "The group does not exist."});
    it = groups_.emplace(id, Entry{Group(id), std::nullopt}).first;
  }
  Entry& entry = it->second;
  const std::size_t from = out.size();
  GroupTurn t = turn(now, out);
  if (!entry.consumer) {
    // The member expired and the group was downgraded. This error makes the client rejoin.
    if (event.member_epoch != 0)
      return reject({ErrorCode::kUnknownMemberId, "The member is not in the group."});
    const auto upgraded = ConsumerGroup::upgrade(t, entry.group, event);
    if (const auto* error = std::get_if<HeartbeatError>(&upgraded)) return reject(*error);
    entry.group.answer_all(t, ErrorCode::kRebalanceInProgress);
    entry.group = Group(id);
    entry.consumer = std::make_shared<ConsumerGroup>(id, std::get<ConsumerGroupValue>(upgraded), t);
  }
  wait(event.token, id);
  entry.consumer->consumer_heartbeat(t, event, std::move(config));
  settle(it, out, from);
}

void Groups::join(JoinEvent event, GroupTime now, GroupActions& out) {
  if (!is_name(event.group_id)) return refuse(out, event, ErrorCode::kInvalidGroupId);
  const milliseconds session(event.session_timeout_ms);
  if (session < config_.min_session_timeout || session > config_.max_session_timeout)
    return refuse(out, event, ErrorCode::kInvalidSessionTimeout);
  auto it = groups_.find(event.group_id);
  if (it == groups_.end()) {
    if (!event.member_id.empty() || !served_)
      return refuse(out, event, missing(ErrorCode::kUnknownMemberId));
    it = groups_.emplace(event.group_id, Entry{Group(event.group_id), std::nullopt}).first;
  }
  drop_repeated(event.protocols);
  const std::size_t from = out.size();
  wait(event.token, it->first);
  GroupTurn t = turn(now, out);
  try_downgrade(it->second, t, event.member_id.empty());
  visit_group(it->second, [&](auto& group) { group.join(t, std::move(event)); });
  settle(it, out, from);
}

void Groups::sync(SyncEvent event, GroupTime now, GroupActions& out) {
  const auto it = groups_.find(event.group_id);
  if (it == groups_.end()) {
    SyncReply reply;
    reply.token = event.token;
    reply.error =
        event.group_id.empty() ? ErrorCode::kInvalidGroupId : missing(ErrorCode::kUnknownMemberId);
    out.emplace_back(std::move(reply));
    return;
  }
  const std::size_t from = out.size();
  wait(event.token, it->first);
  GroupTurn t = turn(now, out);
  visit_group(it->second, [&](auto& group) { group.sync(t, std::move(event)); });
  settle(it, out, from);
}

ErrorCode Groups::heartbeat(const GroupCaller& caller, GroupTime now) {
  if (caller.group_id.empty()) return ErrorCode::kInvalidGroupId;
  const auto it = groups_.find(caller.group_id);
  if (it == groups_.end()) return missing(ErrorCode::kUnknownMemberId);
  GroupActions none;
  GroupTurn t = turn(now, none);
  const ErrorCode error =
      visit_group(it->second, [&](auto& group) { return group.heartbeat(t, caller); });
  settle(it, none, 0);
  return error;
}

LeaveReply Groups::leave(const LeaveEvent& event, GroupTime now, GroupActions& out) {
  LeaveReply reply;
  if (event.group_id.empty()) {
    reply.error = ErrorCode::kInvalidGroupId;
    return reply;
  }
  const auto it = groups_.find(event.group_id);
  if (it == groups_.end()) {
    reply.error = missing(ErrorCode::kNone);
    for (const LeaveEvent::Member& who : event.members)
      reply.members.push_back({who.member_id, who.instance_id, ErrorCode::kUnknownMemberId});
    return reply;
  }
  const std::size_t from = out.size();
  GroupTurn t = turn(now, out);
  reply = visit_group(it->second, [&](auto& group) { return group.leave(t, event); });
  settle(it, out, from);
  return reply;
}

ErrorCode Groups::admit(const GroupCaller& caller, std::int16_t version, bool transactional,
                        GroupTime now) {
  const ErrorCode if_missing =
      version >= 9 ? ErrorCode::kGroupIdNotFound : ErrorCode::kIllegalGeneration;
  if (!is_name(caller.group_id)) return ErrorCode::kInvalidGroupId;
  const auto it = groups_.find(caller.group_id);
  if (it == groups_.end()) return missing(caller.generation >= 0 ? if_missing : ErrorCode::kNone);
  if (it->second.consumer) return it->second.consumer->admit_commit(caller, version, transactional);
  GroupActions none;
  GroupTurn t = turn(now, none);
  const ErrorCode error = it->second.group.admit_commit(t, caller, transactional);
  settle(it, none, 0);
  return error;
}

ErrorCode Groups::admit_commit(const GroupCaller& caller, std::int16_t version, GroupTime now) {
  return admit(caller, version, false, now);
}

ErrorCode Groups::admit_txn_commit(const GroupCaller& caller, GroupTime now) {
  return admit(caller, 0, true, now);
}

ErrorCode Groups::admit_fetch(const GroupCaller& caller) const {
  const auto it = groups_.find(caller.group_id);
  if (it == groups_.end()) return missing(ErrorCode::kNone);
  return it->second.consumer ? it->second.consumer->admit_fetch(caller) : ErrorCode::kNone;
}

void Groups::stored(StoreTicket ticket, bool ok, GroupTime now, GroupActions& out) {
  const auto node = storing_.extract(ticket);
  if (node.empty()) return;
  const auto it = groups_.find(node.mapped());
  if (it == groups_.end()) return;
  const std::size_t from = out.size();
  GroupTurn t = turn(now, out);
  visit_group(it->second, [&](auto& group) { group.stored(t, ticket, ok); });
  try_downgrade(it->second, t, false);
  settle(it, out, from);
}

void Groups::forget(GroupToken token) {
  waiting_.erase(token);
}

std::optional<GroupTime> Groups::next_deadline() const {
  if (wakes_.empty()) return std::nullopt;
  return wakes_.begin()->first;
}

void Groups::on_time(GroupTime now, GroupActions& out) {
  // What is due now, once: a group may ask to be woken at once again.
  std::vector<std::string> due;
  for (const auto& [at, id] : wakes_) {
    if (at > now) break;
    due.push_back(id);
  }
  for (const std::string& id : due) {
    const auto it = groups_.find(id);
    const std::size_t from = out.size();
    GroupTurn t = turn(now, out);
    visit_group(it->second, [&](auto& group) { group.on_time(t); });
    settle(it, out, from);
  }
}

std::optional<GroupDescription> Groups::describe(std::string_view group_id) const {
  const auto it = groups_.find(group_id);
  if (it == groups_.end()) return std::nullopt;
  return visit_group(it->second, [&](auto& group) { return group.describe(); });
}

std::optional<TopicNameSet> Groups::subscribed_topics(std::string_view group_id) const {
  const auto it = groups_.find(group_id);
  if (it == groups_.end()) return TopicNameSet();
  const Entry& entry = it->second;
  return entry.consumer ? entry.consumer->describe().consumer_topics
                        : entry.group.subscribed_topics();
}

std::optional<ConsumerGroupDescription> Groups::describe_consumer(std::string_view group_id) const {
  const auto it = groups_.find(group_id);
  if (it == groups_.end() || !it->second.consumer) return std::nullopt;
  return it->second.consumer->describe_consumer(lookups_);
}

std::vector<GroupListing> Groups::list(std::span<const std::string> states,
                                       std::span<const std::string> types) const {
  std::vector<GroupListing> found;
  for (const auto& [id, entry] : groups_) {
    GroupListing row{id, entry.group.protocol_type(), entry.group.state()};
    if (entry.consumer)
      row = {id, ConsumerGroup::protocol_type(), entry.consumer->state(), kConsumerGroupType};
    if (has_word(types, row.type) && has_word(states, group_state_name(row.state)))
      found.push_back(std::move(row));
  }
  return found;
}

ErrorCode Groups::remove(std::string_view group_id) {
  const auto it = groups_.find(group_id);
  if (it == groups_.end()) return missing(ErrorCode::kGroupIdNotFound);
  if (it->second.group.state() != GroupState::kEmpty) return ErrorCode::kNonEmptyGroup;
  const auto& consumer = it->second.consumer;
  if (consumer && (!consumer->empty() || consumer->holds_replies()))
    return ErrorCode::kNonEmptyGroup;
  if (it->second.wake_at) wakes_.erase({*it->second.wake_at, it->first});
  groups_.erase(it);
  return ErrorCode::kNone;
}

void Groups::drop_stored(std::string_view group_id) {
  const auto it = groups_.find(group_id);
  if (it == groups_.end()) return;
  it->second.group.keep(false);
  GroupActions none;
  settle(it, none, 0);
}

void Groups::check() const {
  std::size_t wakes = 0;
  for (const auto& [id, entry] : groups_) {
    visit_group(entry, [&](auto& group) { group.check(); });
    CHECK(entry.wake_at == group_wake_at(entry));
    if (!entry.wake_at) continue;
    ++wakes;
    CHECK(wakes_.contains({*entry.wake_at, id}));
  }
  CHECK(wakes == wakes_.size());
  for (const auto& [token, id] : waiting_)
    CHECK(groups_.contains(id));
}

}  // namespace spool::broker
