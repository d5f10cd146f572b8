// Groups of the classic protocol: JoinGroup, SyncGroup, Heartbeat, LeaveGroup, and what is told of
// groups: DescribeGroups, ListGroups, DeleteGroups.

#include <memory>

#include "broker/group/group_service.h"
#include "broker/handlers/handlers.h"
#include "broker/security/access.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

std::optional<std::string> copy(const std::optional<std::string_view>& text) {
  if (!text) return std::nullopt;
  return std::string(*text);
}

std::string copy(Bytes bytes) {
  return std::string(as_text(bytes));
}

/// Removes what is stored of groups that the coordinator has just forgotten; in the thread that
/// writes.
void remove(const Context& context, std::vector<std::pair<std::string, ErrorCode>> rows) {
  GroupService& service = context.broker.groups();
  for (auto& [name, error] : rows) {
    if (error != ErrorCode::kNone) continue;
    if (const auto gone = context.broker.offsets().remove(name); !gone) {
      error = kafka::error_code_of(gone.error());
      context.broker.log(gone.error().message());
    }
    service.take_up(name);
    // Else what was found here may have been nothing.
    if (const ErrorCode no = service.here(); no != ErrorCode::kNone) error = no;
  }
  service.run([context, rows = std::move(rows)](Groups&, GroupTime, GroupActions&) {
    kafka::DeleteGroupsResponse out;
    for (const auto& [name, error] : rows)
      out.results.push_back({name, error});
    context.reply(out);
  });
}

}  // namespace

void handle(const Context& context, const kafka::JoinGroupRequest& request) {
  JoinEvent event;
  event.group_id = request.group_id;
  event.member_id = request.member_id;
  event.instance_id = copy(request.group_instance_id);
  event.client_id = *context.client_id;
  event.client_host = member_host(*context.connection);
  event.protocol_type = request.protocol_type;
  for (const auto& p : request.protocols)
    event.protocols.push_back({std::string(p.name), copy(p.metadata)});
  event.session_timeout_ms = request.session_timeout_ms;
  event.rebalance_timeout_ms = request.rebalance_timeout_ms;
  event.takes_member_id = context.header.api_version >= 4;
  event.skips_assignment = context.header.api_version >= 9;
  // A local member that dies while it joins is removed when its connection closes, which must
  // therefore wait until the member has an ID.
  context.connection->hold();
  event.token = context.broker.groups().park(context, event.group_id);
  context.broker.groups().run(
      [event = std::move(event)](Groups& groups, GroupTime now, GroupActions& out) {
        groups.join(event, now, out);
      });
}

void handle(const Context& context, const kafka::SyncGroupRequest& request) {
  SyncEvent event;
  event.group_id = request.group_id;
  event.member_id = request.member_id;
  event.instance_id = copy(request.group_instance_id);
  event.generation = request.generation_id;
  event.protocol_type = copy(request.protocol_type);
  event.protocol = copy(request.protocol_name);
  for (const auto& a : request.assignments)
    event.assignments.push_back({std::string(a.member_id), copy(a.assignment)});
  event.token = context.broker.groups().park(context);
  context.broker.groups().run(
      [event = std::move(event)](Groups& groups, GroupTime now, GroupActions& out) {
        groups.sync(event, now, out);
      });
}

void handle(const Context& context, const kafka::HeartbeatRequest& request) {
  GroupCaller caller{std::string(request.group_id), std::string(request.member_id),
                     copy(request.group_instance_id), request.generation_id};
  context.broker.groups().run(
      [context, caller = std::move(caller)](Groups& groups, GroupTime now, GroupActions&) {
        kafka::HeartbeatResponse out;
        out.error_code = context.broker.groups().removed_members().check(
            context, caller, groups.heartbeat(caller, now));
        context.reply(out);
      });
}

void handle(const Context& context, const kafka::LeaveGroupRequest& request) {
  LeaveEvent event;
  event.group_id = request.group_id;
  const bool one = context.header.api_version < 3;
  if (one) event.members.push_back({std::string(request.member_id), std::nullopt});
  for (const auto& m : request.members)
    event.members.push_back({std::string(m.member_id), copy(m.group_instance_id)});
  context.broker.groups().run([context, one, event = std::move(event)](
                                  Groups& groups, GroupTime now, GroupActions& out) {
    const LeaveReply left = groups.leave(event, now, out);
    for (const LeaveReply::Member& m : left.members)
      if (m.error == ErrorCode::kNone)
        context.broker.groups().removed_members().left(context, event.group_id, m.member_id, now);
    kafka::LeaveGroupResponse reply;
    reply.error_code = left.error;
    if (one && left.error == ErrorCode::kNone && !left.members.empty())
      reply.error_code = left.members.front().error;
    for (const LeaveReply::Member& m : left.members)
      reply.members.push_back({m.member_id, m.instance_id, m.error});
    context.reply(reply);
  });
}

void handle(const Context& context, const kafka::DescribeGroupsRequest& request) {
  std::vector<std::string> names(request.groups.begin(), request.groups.end());
  context.broker.groups().run(
      [context, names = std::move(names), operations = request.include_authorized_operations](
          Groups& groups, GroupTime, GroupActions&) {
        kafka::DescribeGroupsResponse out;
        std::vector<std::optional<GroupDescription>> keep;  // the response borrows from them
        keep.reserve(names.size());
        for (const std::string& name : names) {
          auto& row = out.groups.emplace_back();
          row.group_id = name;
          row.error_code = denial(context, right::kDescribeGroup, name);
          if (row.error_code != ErrorCode::kNone) continue;
          auto& found = keep.emplace_back(groups.describe(name));
          const bool is_consumer = found && found->consumer_topics;
          if (is_consumer) found.reset();
          row.group_state = group_state_name(found ? found->state : GroupState::kDead);
          if (!found && context.header.api_version >= 6) {
            row.error_code = ErrorCode::kGroupIdNotFound;
            row.error_message =
                is_consumer ? "the group is not a classic group" : "the group does not exist";
          }
          if (found) {
            row.protocol_type = found->protocol_type;
            row.protocol_data = found->protocol;
            for (const auto& m : found->members)
              row.members.push_back({m.member_id, m.instance_id, m.client_id, m.client_host,
                                     as_bytes(m.metadata), as_bytes(m.assignment)});
          }
          if (operations && row.error_code == ErrorCode::kNone)
            row.authorized_operations = authorized_operations(context, right::Type::kGroup, name);
        }
        context.reply(out);
      });
}

void handle(const Context& context, const kafka::ListGroupsRequest& request) {
  std::vector<std::string> states(request.states_filter.begin(), request.states_filter.end());
  std::vector<std::string> types(request.types_filter.begin(), request.types_filter.end());
  context.broker.groups().run([context, states = std::move(states), types = std::move(types)](
                                  Groups& groups, GroupTime, GroupActions&) {
    const auto found = groups.list(states, types);
    kafka::ListGroupsResponse out;
    const bool all = has_right(context, right::kDescribeCluster);
    for (const GroupListing& g : found)
      if (all || has_right(context, right::kDescribeGroup, g.group_id))
        out.groups.push_back({g.group_id, g.protocol_type, group_state_name(g.state), g.type});
    context.reply(out);
  });
}

void handle(const Context& context, const kafka::DeleteGroupsRequest& request) {
  std::vector<std::string> names(request.groups_names.begin(), request.groups_names.end());
  context.broker.groups().run(
      [context, names = std::move(names)](Groups& groups, GroupTime, GroupActions&) {
        std::vector<std::pair<std::string, ErrorCode>> rows;
        for (const std::string& name : names)
          rows.emplace_back(name, authorized(context, right::kDeleteGroup, name)
                                      ? groups.remove(name)
                                      : ErrorCode::kGroupAuthorizationFailed);
        context.broker.groups().write(
            [context, rows = std::move(rows)]() mutable { remove(context, std::move(rows)); });
      });
}

}  // namespace spool::broker
