#include "groups/group_book.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fmt/format.h>

#include "cli/context.h"
#include "client/local_server.h"

namespace spool {

using kafka::ErrorCode;

namespace {

constexpr int kAttempts = 3;
/// As whose host a server tells members that came by the socket in the directory.
constexpr std::string_view kHere = "/local";

/// A process here has a record of its own, which says more.
bool is_known(const GroupView& group, const client::ToldMember& told) {
  return told.host == kHere &&
         std::any_of(group.members.begin(), group.members.end(), [&](const LiveMember& m) {
           return told.client_id == fmt::format("spool-{}", m.record.pid);
         });
}

void add_told(GroupView& group, const client::ToldGroup& told) {
  std::vector<LiveMember> more;
  for (const client::ToldMember& m : told.members) {
    if (is_known(group, m)) continue;
    LiveMember row;
    row.member_id = m.member_id;
    row.record.group = told.name;
    row.record.client_id = m.client_id;
    row.record.host = m.host.starts_with('/') ? m.host.substr(1) : m.host;
    if (m.share.empty()) more.push_back(row);  // what it reads is told when all have joined
    for (const auto& [topic, partitions] : m.share) {
      row.record.topic = topic;
      row.claimed = {partitions.begin(), partitions.end()};
      row.record.partition_count = static_cast<std::int32_t>(partitions.size());
      more.push_back(row);
    }
  }
  group.members.insert(group.members.end(), std::make_move_iterator(more.begin()),
                       std::make_move_iterator(more.end()));
  if (!told.members.empty()) group.told_state = told.state;
}

Result<void> check(ErrorCode code, const std::string& group) {
  if (code == ErrorCode::kNone) return {};
  if (code == ErrorCode::kUnknownMemberId || code == ErrorCode::kNonEmptyGroup ||
      code == ErrorCode::kGroupSubscribedToTopic)
    return fail(Errc::kConflict,
                fmt::format("group '{}' has just got members: nothing was changed", group));
  return fail(kafka::error_of(code, fmt::format("group '{}'", group)));
}

}  // namespace

Result<bool> GroupBook::ask(const std::function<Result<void>(client::Connection&)>& call) {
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
    if (done.error().code != Errc::kUnreachable || attempt == kAttempts) return fail(done.error());
    server_.reset();  // it has ended, or another one has come
  }
}

Result<bool> GroupBook::served() {
  return client::is_served(store_.env().fs, store_.root());
}

Result<std::vector<client::ToldGroup>> GroupBook::told(const std::string* name) {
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
  // Who may only read the directory still sees all that its files say.
  denied_ = asked.error().sys_errno == EACCES;
  if (!denied_) return fail(asked.error());
  store_.env().notice(asked.error().message() +
                      ": members that came over the network are not shown");
  return out;
}

Result<std::map<std::string, GroupView>> GroupBook::view_all() {
  TRY_ASSIGN(auto out, view_groups(store_, offsets_));
  TRY_ASSIGN(const auto groups, told(nullptr));
  for (const client::ToldGroup& t : groups) {
    if (t.members.empty() && !out.contains(t.name)) continue;
    GroupView& group = out[t.name];
    group.name = t.name;
    add_told(group, t);
  }
  return out;
}

Result<std::optional<GroupView>> GroupBook::view(const std::string& name) {
  TRY_ASSIGN(auto out, view_group(store_, offsets_, name));
  TRY_ASSIGN(const auto groups, told(&name));
  if (groups.empty() || groups.front().members.empty()) return out;
  if (!out) out = GroupView{name, {}, {}, {}};
  add_told(*out, groups.front());
  return out;
}

Result<bool> GroupBook::change_there(const std::string& name,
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
    TRY(check(written, name));
    TRY_ASSIGN(const ErrorCode removed, client::delete_offsets(server, name, changes));
    return check(removed, name);
  });
}

/// Servers come and go meanwhile: until one side says that it did it.
Result<void> GroupBook::by_owner(const std::function<Result<bool>()>& there,
                                 const std::function<Result<void>()>& here) {
  for (;;) {
    TRY_ASSIGN(const bool done, there());
    if (done) return {};
    auto changed = here();
    if (changed || changed.error().code != Errc::kServed) return changed;
  }
}

Result<void> GroupBook::change(const std::string& name, const std::vector<OffsetChange>& changes,
                               const Still& still) {
  return by_owner([&] { return change_there(name, changes); },
                  [&]() -> Result<void> {
                    TRY(offsets_.change(name, changes, false, still));
                    return {};
                  });
}

Result<void> GroupBook::force(const std::string& name, const std::vector<OffsetChange>& changes,
                              const Still& still) {
  return by_owner([&] { return force_there(name, changes); },
                  [&]() -> Result<void> {
                    TRY(offsets_.change(name, changes, true, still));
                    return {};
                  });
}

Result<bool> GroupBook::force_there(const std::string& name,
                                    const std::vector<OffsetChange>& changes) {
  TRY_ASSIGN(const bool is_served, served());
  if (!is_served) return false;
  TRY_ASSIGN(const auto here, live_members(store_.env(), name, {}));
  for (const LiveMember& m : here)
    if (m.record.is_static)
      return fail(Errc::kConflict,
                  fmt::format("group '{}': process {} reads with -p, which the server cannot take "
                              "out; end it first",
                              name, m.record.pid));
  for (int attempt = 1;; ++attempt) {
    TRY_ASSIGN(const bool removed, ask([&](client::Connection& server) -> Result<void> {
                 TRY_ASSIGN(const ErrorCode code, client::remove_members(server, name));
                 return check(code, name);
               }));
    if (!removed) return false;
    auto done = change_there(name, changes);
    // One of them may be back already.
    if (!done && done.error().code == Errc::kConflict && attempt < kAttempts) continue;
    return done;
  }
}

Result<void> GroupBook::remove(const std::string& name) {
  const auto there = [&] {
    return ask([&](client::Connection& server) -> Result<void> {
      TRY_ASSIGN(const ErrorCode code, client::delete_group(server, name));
      return check(code, name);
    });
  };
  return by_owner(there, [&] { return offsets_.remove(name); });
}

GroupBook::Still topics_stay(Store& store, const std::vector<TopicInfo>& topics) {
  std::vector<GroupBook::Still> asked;
  for (const TopicInfo& topic : topics)
    if (auto confirm = store.place(topic, PartitionId(0)).confirm)
      asked.push_back(std::move(confirm));
  return [asked = std::move(asked)]() -> Result<void> {
    for (const auto& confirm : asked)
      TRY(confirm());
    return {};
  };
}

Result<void> without_members(GroupBook& book, const std::string& name,
                             const std::vector<TopicChoice>& topics, bool force,
                             const std::function<Result<void>()>& change) {
  TRY_ASSIGN(const auto byte, book.store().env().locks.lock_byte(group_byte(name)));
  TRY_ASSIGN(auto group, book.view(name));
  if (group && !force) {
    std::erase_if(group->members, [&](const LiveMember& m) {
      return !topics.empty() && !m.record.topic.empty() &&
             std::none_of(topics.begin(), topics.end(),
                          [&](const auto& c) { return c.topic == m.record.topic; });
    });
    if (!group->members.empty())
      return fail(Errc::kConflict,
                  fmt::format("group '{}' has living members ({}): nothing was changed", name,
                              member_names(group->members)));
  }
  return change();
}

}  // namespace spool
