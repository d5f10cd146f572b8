/// The consumer group operations of DirectoryAdmin.

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fmt/format.h>

#include "backend/directory/directory_admin.h"
#include "backend/directory/local_server.h"
#include "backend/signals.h"
#include "group/commit_witness.h"
#include "io/served_error.h"

namespace spool {

using kafka::ErrorCode;

namespace {

constexpr int kGroupAttempts = 3;

void add_broker_members(GroupView& group, const client::ToldGroup& described) {
  for (const client::ToldMember& member : described.members) {
    group.broker_state = described.state;
    // A local process has a membership record of its own, with more detail.
    const auto same = [&](const LiveMember& m) {
      return member.client_id == fmt::format("spool-{}", m.record.pid);
    };
    if (member.host == "/local" && std::ranges::any_of(group.members, same)) continue;
    std::map<std::string, std::set<std::int32_t>> assignment;
    for (const auto& [topic, partitions] : member.share)
      assignment[topic] = {partitions.begin(), partitions.end()};
    group.add_member(member.member_id, member.client_id, member.host, assignment);
  }
}

Result<void> check_group_change(ErrorCode code, const std::string& group) {
  if (code == ErrorCode::kNone) return {};
  if (code == ErrorCode::kUnknownMemberId || code == ErrorCode::kNonEmptyGroup ||
      code == ErrorCode::kGroupSubscribedToTopic)
    return fail(Errc::kConflict,
                fmt::format("a member just joined group '{}': nothing was changed", group));
  return fail(client::local_group_error(code, group));
}

}  // namespace

Result<bool> DirectoryAdmin::ask(const std::function<Result<void>(client::Connection&)>& call) {
  for (int attempt = 1;; ++attempt) {
    if (!server_) {
      client::Connection::Options options;
      options.give_up = [] { return pending_signal() != 0; };
      TRY_ASSIGN(server_,
                 client::connect_local(store_.env().fs, store_.root(), std::move(options)));
      if (!server_) return false;
    }
    auto done = call(*server_);
    if (done) return true;
    if (done.error().code != Errc::kUnreachable || attempt == kGroupAttempts)
      return fail(done.error());
    server_.reset();  // the broker has stopped or restarted
  }
}

Result<std::vector<client::ToldGroup>> DirectoryAdmin::broker_groups(const std::string* name) {
  std::vector<client::ToldGroup> out;
  if (denied_) return out;
  const auto asked = ask([&](client::Connection& server) -> Result<void> {
    std::vector<std::string> names;
    if (name != nullptr) {
      names.push_back(*name);
    } else {
      TRY_ASSIGN(names, client::list_groups(server));
    }
    TRY_ASSIGN(out, client::describe_groups(server, names));
    return {};
  });
  if (asked) return out;
  // A user with read-only access still sees what the files record.
  denied_ = asked.error().sys_errno == EACCES;
  if (!denied_) return fail(asked.error());
  store_.env().reporter.event(
      "members connected through the broker are not shown: " + asked.error().summary(),
      asked.error().hints);
  return out;
}

Result<std::map<std::string, GroupView>> DirectoryAdmin::all_groups(bool files_only) {
  std::map<std::string, GroupView> out;
  const auto group = [&](const std::string& name) -> GroupView& {
    return out.try_emplace(name, GroupView{name, {}, {}}).first->second;
  };
  TRY_ASSIGN(auto records, offsets_.groups());
  for (auto& [name, record] : records)
    group(name).record = std::move(record);
  TRY_ASSIGN(const auto members, live_members(store_.env(), std::nullopt, {}));
  for (const LiveMember& member : members)
    group(member.record.group).members.push_back(member);
  if (!files_only) {
    TRY_ASSIGN(const auto described, broker_groups(nullptr));
    for (const client::ToldGroup& each : described)
      add_broker_members(group(each.name), each);
  }
  std::erase_if(out,
                [](const auto& g) { return !g.second.active() && !has_begun(g.second.record); });
  return out;
}

Result<std::vector<std::string>> DirectoryAdmin::list_groups(bool quick) {
  TRY_ASSIGN(const auto groups, all_groups(quick));
  std::vector<std::string> out;
  for (const auto& [name, group] : groups)
    out.push_back(name);
  return out;
}

Result<Admin::Groups> DirectoryAdmin::describe_groups(const GroupFilter& wanted) {
  TRY_ASSIGN(auto groups, all_groups(false));
  Groups out;
  for (auto& [name, group] : groups)
    if (wanted(name)) out.emplace(name, std::move(group));
  return out;
}

Result<std::optional<GroupView>> DirectoryAdmin::describe_group(const std::string& name) {
  TRY_ASSIGN(const auto record, offsets_.group(name));
  GroupView out{name, record.value_or(GroupRecord()), {}};
  std::vector<std::string> topics;
  for (const auto& [at, value] : out.record.offsets)
    if (topics.empty() || topics.back() != at.topic) topics.push_back(at.topic);
  TRY_ASSIGN(out.members, members_.of(name, topics));
  TRY_ASSIGN(const auto described, broker_groups(&name));
  if (!described.empty()) add_broker_members(out, described.front());
  return out.active() || has_begun(out.record) ? std::optional(out) : std::nullopt;
}

Result<void> DirectoryAdmin::report_pending_offsets(std::vector<std::string> names) {
  if (names.empty()) {
    TRY_ASSIGN(const auto groups, offsets_.groups());
    for (const auto& [name, group] : groups)
      names.push_back(name);
  }
  for (const std::string& name : names) {
    TRY_ASSIGN(const auto open, offsets_.undecided(name));
    std::string where;
    for (const TopicPartition& at : open)
      where += fmt::format("{}{}-{}", where.empty() ? "" : ", ", at.topic, at.partition.value());
    if (!where.empty())
      store_.env().reporter.event(
          fmt::format("group '{}': an open transaction has pending offsets for {}", name, where));
  }
  return {};
}

Result<bool> DirectoryAdmin::alter_on_broker(const std::string& name,
                                             const std::vector<OffsetChange>& changes) {
  return ask([&](client::Connection& server) -> Result<void> {
    const auto id = [this](const std::string& topic) -> std::optional<Uuid> {
      const auto found = store_.find_topic(topic);
      return found ? found->id : std::nullopt;
    };
    TopicPartition at;
    TRY_ASSIGN(const ErrorCode written,
               client::commit_offsets(server, {name, -1, {}}, changes, id, &at));
    if (written == ErrorCode::kUnknownTopicOrPartition || written == ErrorCode::kUnknownTopicId)
      return fail(Errc::kNotFound, fmt::format("partition {} of topic '{}' does not exist",
                                               at.partition.value(), at.topic));
    TRY(check_group_change(written, name));
    TRY_ASSIGN(const ErrorCode removed, client::delete_offsets(server, name, changes));
    TRY(check_group_change(removed, name));
    // The change is made even if this fails.
    (void)client::retain_offsets(server, {{{name}, changes}});
    return {};
  });
}

/// A broker may start or stop at any time, so this alternates until one way succeeds.
Result<void> DirectoryAdmin::on_broker_or_files(const std::function<Result<bool>()>& on_broker,
                                                const std::function<Result<void>()>& on_files) {
  for (;;) {
    TRY_ASSIGN(const bool done, on_broker());
    if (done) return {};
    auto changed = on_files();
    if (changed || changed.error().code != Errc::kServed) return changed;
  }
}

Result<void> DirectoryAdmin::write_offsets(const std::string& name, const OffsetUpdate& update) {
  // An offset written after its topic's deletion would apply to the next topic of that name.
  const auto topics_exist = [&]() -> Result<void> {
    for (const TopicInfo& topic : update.topics)
      if (const auto confirm = store_.place(topic, PartitionId(0)).confirm) TRY(confirm());
    return {};
  };
  const auto on_broker = [&] {
    return update.force ? force_on_broker(name, update.changes)
                        : alter_on_broker(name, update.changes);
  };
  return on_broker_or_files(on_broker, [&]() -> Result<void> {
    std::vector<OffsetChange> changes = update.changes;
    CommitWitnesses witnesses;
    for (OffsetChange& c : changes) {
      const auto topic = std::ranges::find(update.topics, c.at.topic, &TopicInfo::name);
      if (!c.offset || topic == update.topics.end()) continue;
      c.metadata =
          with_witness(without_witness(c.metadata),
                       witnesses.of(store_.env(), store_.place(*topic, c.at.partition), *c.offset));
    }
    TRY(offsets_.change(name, changes, update.force, topics_exist));
    return {};
  });
}

Result<void> DirectoryAdmin::alter_offsets(const std::string& name, const OffsetUpdate& update) {
  if (!update.reset) return write_offsets(name, update);
  const LogEnv& env = store_.env();
  std::optional<GroupView> fenced;
  if (update.force) {
    TRY_ASSIGN(fenced, describe_group(name));
  }
  TRY_ASSIGN(const bool served, client::is_served(env.fs, env.root));
  std::optional<DirLocks::Operation> operation;
  if (!served) {  // a broker syncs the records below a commit by itself
    for (const OffsetChange& c : update.changes) {
      const auto topic = std::ranges::find(update.topics, c.at.topic, &TopicInfo::name);
      if (c.offset && topic != update.topics.end())
        TRY(data_.sync(store_.place(*topic, c.at.partition), *c.offset));
    }
    TRY_ASSIGN(operation, env.locks.begin());
  }
  TRY(write_offsets(name, update));
  TRY_ASSIGN(const auto stored, offsets_.group(name));  // as read back from the log
  TRY(verify_offsets(name, stored, update.changes));
  if (fenced && fenced->active())
    env.reporter.event(
        fmt::format("group '{}': {} {}", name, fenced->member_names(),
                    served ? "will rejoin at the new offsets"
                           : "can no longer commit; a suspended member keeps its partitions "
                             "until it resumes or exits"));
  return {};
}

Result<bool> DirectoryAdmin::force_on_broker(const std::string& name,
                                             const std::vector<OffsetChange>& changes) {
  TRY_ASSIGN(const bool is_served, client::is_served(store_.env().fs, store_.root()));
  if (!is_served) return false;
  TRY_ASSIGN(const auto here, members_.of(name, {}));
  for (const LiveMember& m : here)
    if (m.record.is_static)
      return fail(
          Errc::kConflict,
          fmt::format("{}, which cannot remove process {} from group '{}': it consumes with -p",
                      served_error(store_.env().fs, store_.root()).context, m.record.pid, name),
          {"stop that consumer, and run the command again"});
  for (int attempt = 1;; ++attempt) {
    TRY_ASSIGN(const bool removed, ask([&](client::Connection& server) -> Result<void> {
                 TRY_ASSIGN(const ErrorCode code, client::remove_members(server, name));
                 return check_group_change(code, name);
               }));
    if (!removed) return false;
    auto done = alter_on_broker(name, changes);
    // One of them may be back already.
    if (!done && done.error().code == Errc::kConflict && attempt < kGroupAttempts) continue;
    return done;
  }
}

Result<void> DirectoryAdmin::delete_group(const std::string& name) {
  TRY_ASSIGN(const auto record, offsets_.group(name));
  if (!record) return fail(unknown_group(name));
  const auto on_broker = [&] {
    return ask([&](client::Connection& server) -> Result<void> {
      TRY_ASSIGN(const ErrorCode code, client::delete_group(server, name));
      return check_group_change(code, name);
    });
  };
  return on_broker_or_files(on_broker, [&] { return offsets_.remove(name); });
}

}  // namespace spool
