#include "broker/group/group_service.h"

#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/uuid.h"
#include "kafka/messages/groups.h"

namespace spool::broker {

using kafka::ErrorCode;

GroupService::GroupService(Broker& broker, const GroupConfig& config)
    : broker_(broker), groups_(config, [] { return Uuid::random().text(); }) {}

GroupTime GroupService::now() const {
  return std::chrono::duration_cast<GroupTime>(std::chrono::steady_clock::now().time_since_epoch());
}

namespace {

/// As whose host members are stored that came by a UNIX socket.
constexpr std::string_view kHere = "/local";

/// Processes of this host work on without a server, and join this one anew: the group must not wait
/// for who they were.
LeaveEvent without_those_here(const std::string& name, GroupValue& group) {
  LeaveEvent gone;
  gone.group_id = name;
  for (const GroupMemberValue& m : group.members)
    if (m.client_host == kHere) gone.members.push_back({m.member_id, std::nullopt});
  if (gone.members.size() == group.members.size()) {
    group.members.clear();
    gone.members.clear();
  }
  return gone;
}

void load(Groups& groups, const std::string& name, std::optional<GroupValue> value, GroupTime now,
          GroupActions& out) {
  if (!value) return groups.load(name, nullptr, now, out);
  const LeaveEvent gone = without_those_here(name, *value);
  groups.load(name, &*value, now, out);
  if (!gone.members.empty()) (void)groups.leave(gone, now, out);
}

}  // namespace

Result<void> GroupService::begin(net::Loop& loop, std::set<std::string> read_here) {
  loop_ = &loop;
  read_here_ = std::move(read_here);
  TRY_ASSIGN(auto stored, broker_.offsets().groups());
  GroupActions actions;
  for (auto& [name, record] : stored)
    load(groups_, name, record.classic, now(), actions);
  act(actions);
  arm();
  return {};
}

void GroupService::begin_elsewhere(net::Loop& loop) {
  loop_ = &loop;
  here_ = ErrorCode::kNotCoordinator;
}

ErrorCode GroupService::here() const {
  return here_ == ErrorCode::kNone && !broker_.leads(kOffsetsTopic) ? ErrorCode::kNotCoordinator
                                                                    : here_.load();
}

bool GroupService::serve(bool here) {
  here_ = here ? ErrorCode::kCoordinatorLoadInProgress : ErrorCode::kNotCoordinator;
  run([](Groups& groups, GroupTime at, GroupActions& out) { groups.unload(at, out); });
  broker_.offsets().read_again();
  if (!here) return true;
  auto stored = broker_.offsets().groups();
  if (!stored) {
    broker_.log("cannot load consumer groups: " + stored.error().message());
    return false;
  }
  run([this, stored = std::move(*stored)](Groups& groups, GroupTime at, GroupActions& out) {
    for (const auto& [name, record] : stored)
      load(groups, name, record.classic, at, out);
    groups.serve();
    here_ = ErrorCode::kNone;
  });
  return true;
}

void GroupService::end() {
  ends_ = true;
  run([](Groups& groups, GroupTime at, GroupActions& out) { groups.answer_all(at, out); });
}

void GroupService::stop() {
  writer_.stop();
}

void GroupService::run(Turn t) {
  if (loop_->here()) return turn(t);
  loop_->post([this, t = std::move(t)] { turn(t); });
}

void GroupService::turn(const Turn& t) {
  GroupActions actions;
  t(groups_, now(), actions);
  act(actions);
  arm();
}

void GroupService::act(GroupActions& actions) {
  for (GroupAction& action : actions) {
    if (const auto* join = std::get_if<JoinReply>(&action)) {
      reply(*join);
    } else if (const auto* sync = std::get_if<SyncReply>(&action)) {
      reply(*sync);
    } else {
      store(std::get<StoreGroup>(action));
    }
  }
}

void GroupService::arm() {
  if (timer_) loop_->cancel(*timer_);
  timer_.reset();
  const auto deadline = groups_.next_deadline();
  if (!deadline) return;
  timer_ = loop_->after((*deadline - now()).count(), [this] {
    timer_.reset();
    turn([](Groups& groups, GroupTime at, GroupActions& out) { groups.on_time(at, out); });
  });
}

void GroupService::store(const StoreGroup& action) {
  writer_.run([this, action] {
    const auto stored = broker_.offsets().put_group(action.group_id, action.value);
    if (!stored)
      broker_.log(fmt::format("cannot store the metadata of group '{}': {}", action.group_id,
                              stored.error().message()));
    run([ticket = action.ticket, ok = stored.has_value()](Groups& groups, GroupTime at,
                                                          GroupActions& out) {
      groups.stored(ticket, ok, at, out);
    });
  });
}

/// What cannot be read counts as there: whoever deletes it then is told why he cannot.
void GroupService::take_up(const std::string& name) {
  auto stored = broker_.offsets().group(name);
  run([name, stored = std::move(stored)](Groups& groups, GroupTime at, GroupActions& out) {
    if (stored && !*stored) return groups.drop_stored(name);
    const bool has_value = stored && (*stored)->classic;
    groups.load(name, has_value ? &*(*stored)->classic : nullptr, at, out);
  });
}

GroupToken GroupService::park(const Context& context, std::string joins) {
  const std::lock_guard guard(mutex_);
  parked_.emplace(++last_token_, Parked{context, std::move(joins)});
  return last_token_;
}

std::optional<GroupService::Parked> GroupService::take(GroupToken token) {
  const std::lock_guard guard(mutex_);
  const auto at = parked_.find(token);
  if (at == parked_.end()) return std::nullopt;
  std::optional<Parked> out(std::move(at->second));
  parked_.erase(at);
  return out;
}

void GroupService::forget(const net::Connection* connection) {
  std::vector<GroupToken> tokens;
  std::optional<Seat> seat;
  {
    const std::lock_guard guard(mutex_);
    for (const auto& [token, parked] : parked_)
      if (parked.context.connection.get() == connection) tokens.push_back(token);
    for (const GroupToken t : tokens)
      parked_.erase(t);
    if (const auto sat = seats_.extract(connection); !sat.empty()) seat = sat.mapped();
  }
  if (seat && !ends_)
    run([seat](Groups& groups, GroupTime at, GroupActions& out) {
      (void)groups.leave({seat->group, {{seat->member_id, std::nullopt}}}, at, out);
    });
  if (tokens.empty()) return;
  run([tokens](Groups& groups, GroupTime, GroupActions&) {
    for (const GroupToken t : tokens)
      groups.forget(t);
  });
}

bool GroupService::must_raise(const std::string& group) {
  const std::lock_guard guard(mutex_);
  return read_here_.erase(group) > 0;
}

void GroupService::reply(const JoinReply& r) {
  const auto parked = take(r.token);
  if (!parked) return;
  const Context* const context = &parked->context;
  if (r.error == ErrorCode::kNone && context->broker.is_local(*context->connection)) {
    const std::lock_guard guard(mutex_);
    seats_[context->connection.get()] = {parked->joins, r.member_id};
  }
  kafka::JoinGroupResponse out;
  out.error_code = r.error;
  out.generation_id = r.generation;
  out.protocol_type = r.protocol_type;
  out.protocol_name = r.protocol;
  if (!r.protocol && context->header.api_version < 7) out.protocol_name = std::string_view();
  out.leader = r.leader;
  out.skip_assignment = r.skip_assignment;
  out.member_id = r.member_id;
  for (const JoinReply::Member& m : r.members)
    out.members.push_back({m.member_id, m.instance_id, as_bytes(m.metadata)});
  context->reply(out);
  context->connection->loop().post([c = context->connection] { c->release(); });
}

void GroupService::reply(const SyncReply& r) {
  const auto parked = take(r.token);
  if (!parked) return;
  const Context* const context = &parked->context;
  kafka::SyncGroupResponse out;
  out.error_code = r.error;
  out.protocol_type = r.protocol_type;
  out.protocol_name = r.protocol;
  out.assignment = as_bytes(r.assignment);
  context->reply(out);
}

}  // namespace spool::broker
