/// `spool groups` and `spool reset-offsets` on a cluster.

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "cli/cluster.h"
#include "groups/cluster_ends.h"
#include "groups/group_change.h"
#include "groups/groups.h"
#include "remote/admin.h"
#include "remote/topic_watch.h"
#include "reset_offsets/reset_plan.h"
#include "topics/topics_actions.h"

namespace spool {

namespace {

using Offsets = std::map<TopicPartition, Offset>;

/// The groups of a cluster.
class ClusterGroupsBook final : public GroupSource, public ResetSource {
 public:
  explicit ClusterGroupsBook(remote::Client& client) : client_(client), admin_(client) {}

  Result<std::map<std::string, GroupView>> view_all() override {
    std::map<std::string, GroupView> out;
    TRY_ASSIGN(const auto names, admin_.list_groups());
    for (const std::string& name : names) {
      TRY_ASSIGN(auto group, view(name));
      if (group) out[name] = std::move(*group);
    }
    return out;
  }
  Result<std::optional<GroupView>> view(const std::string& name) override;
  std::unique_ptr<LogEnds> ends() override { return std::make_unique<ClusterEnds>(client_); }

  Result<std::optional<Offsets>> committed(const std::string& group) override {
    TRY_ASSIGN(auto offsets, admin_.group_offsets(group));
    if (!offsets.empty()) return std::optional(std::move(offsets));
    TRY_ASSIGN(const auto described, admin_.describe_group(group));
    if (described.state == "Dead") return std::optional<Offsets>();
    return std::optional(std::move(offsets));
  }
  Result<OffsetsBefore> undo(const std::string& /*group*/) override {
    return fail(Errc::kUnsupported, "a cluster does not remember what a reset replaced");
  }
  [[nodiscard]] remote::Admin& admin() { return admin_; }

  /// Sets offsets, or removes them, and reads them back. Errc::kConflict, naming them, while the
  /// group has members.
  [[nodiscard]] Result<void> change(const std::string& group,
                                    const std::map<TopicPartition, std::optional<Offset>>& changes);

 private:
  remote::Client& client_;
  remote::Admin admin_;
};

Result<std::optional<GroupView>> ClusterGroupsBook::view(const std::string& name) {
  TRY_ASSIGN(const auto described, admin_.describe_group(name));
  TRY_ASSIGN(const auto offsets, admin_.group_offsets(name));
  if (described.state == "Dead" && offsets.empty()) return std::optional<GroupView>();
  GroupView out;
  out.name = name;
  for (const auto& [at, offset] : offsets)
    out.record.offsets[at].offset = offset;
  for (const remote::GroupMember& m : described.members) {
    std::map<std::string, std::set<std::int32_t>> share;
    for (const TopicPartition& at : m.assigned)
      share[at.topic].insert(at.partition.value());
    if (share.empty()) share[""];  // what it reads is told when all have joined
    for (const auto& [topic, partitions] : share) {
      LiveMember row;
      row.member_id = m.id;
      row.record.group = name;
      row.record.client_id = m.client_id;
      row.record.host = m.host.starts_with('/') ? m.host.substr(1) : m.host;
      row.record.topic = topic;
      row.record.partition_count = static_cast<std::int32_t>(partitions.size());
      row.claimed = partitions;
      out.members.push_back(std::move(row));
    }
  }
  if (!out.members.empty()) out.told_state = described.state;
  return std::optional(std::move(out));
}

Result<void> ClusterGroupsBook::change(
    const std::string& group, const std::map<TopicPartition, std::optional<Offset>>& changes) {
  TRY_ASSIGN(const auto now, view(group));
  if (now && !now->members.empty())
    return fail(Errc::kConflict,
                fmt::format("group '{}' has living members ({}): nothing was changed", group,
                            member_names(now->members)));
  Offsets set;
  std::vector<TopicPartition> gone;
  for (const auto& [at, offset] : changes) {
    if (offset) set[at] = *offset;
    if (!offset && now && now->record.offsets.contains(at)) gone.push_back(at);
  }
  if (!set.empty()) TRY(admin_.set_group_offsets(group, set));
  if (!gone.empty()) TRY(admin_.delete_group_offsets(group, gone));
  TRY_ASSIGN(const auto after, admin_.group_offsets(group));
  for (const auto& [at, offset] : changes) {
    const auto found = after.find(at);
    const auto stored = found == after.end() ? std::nullopt : std::optional(found->second);
    if (stored != offset)
      return fail(Errc::kIo, fmt::format("{}-{}: group '{}' reads back as {} instead of {}",
                                         at.topic, at.partition.value(), group,
                                         stored ? std::to_string(stored->value()) : "nothing",
                                         offset ? std::to_string(offset->value()) : "nothing"));
  }
  return {};
}

Result<Offsets> chosen_offsets(ClusterGroupsBook& book, const std::string& group,
                               const std::vector<TopicChoice>& topics) {
  TRY_ASSIGN(auto offsets, book.committed(group));
  if (!offsets) return fail(Errc::kNotFound, fmt::format("group '{}' does not exist", group));
  TRY(keep_chosen(group, topics, *offsets));
  return std::move(*offsets);
}

int delete_all(ClusterGroupsBook& book, const std::vector<std::string>& names) {
  int result = status::kOk;
  for (const std::string& name : names) {
    const auto done = book.admin().delete_group(name);
    if (done) continue;
    const int failed = report_error(done.error());
    // One of several: the others are still deleted.
    result = names.size() == 1 ? failed : status::kFailure;
  }
  return result;
}

int delete_chosen(ClusterGroupsBook& book, const GroupsCommand& command) {
  const std::string& name = command.names.front();
  const auto offsets = chosen_offsets(book, name, command.topics);
  if (!offsets) return report_error(offsets.error());
  std::vector<TopicPartition> gone;
  for (const auto& [at, offset] : *offsets)
    gone.push_back(at);
  const auto done = book.admin().delete_group_offsets(name, gone);
  return done ? status::kOk : report_error(done.error());
}

int export_offsets(ClusterGroupsBook& book, const GroupsCommand& command) {
  const auto offsets = chosen_offsets(book, command.names.front(), command.topics);
  if (!offsets) return report_error(offsets.error());
  std::string out;
  for (const auto& [at, offset] : *offsets)
    out += fmt::format("{},{},{}\n", at.topic, at.partition.value(), offset.value());
  return print_out(out);
}

int copy_offsets(ClusterGroupsBook& book, const GroupsCommand& command) {
  if (command.names[0] == command.names[1])
    return usage_error(
        "groups",
        {Errc::kUsage, 0, fmt::format("group '{}' cannot be copied to itself", command.names[0])});
  const auto offsets = chosen_offsets(book, command.names[0], command.topics);
  if (!offsets) return report_error(offsets.error());
  std::map<TopicPartition, std::optional<Offset>> changes(offsets->begin(), offsets->end());
  const auto done = book.change(command.names[1], changes);
  return done ? status::kOk : report_error(done.error());
}

}  // namespace

int run_cluster_groups(const Args& args) {
  const auto cluster = read_cluster_common(args);
  if (!cluster) return usage_error("groups", cluster.error());
  const auto command = read_groups_command(args);
  if (!command) return usage_error("groups", command.error());
  install_signals();
  const auto client = open_asking_client(*cluster);
  if (!client) return report_error(client.error());
  ClusterGroupsBook book(**client);
  if (command->action == "list") return list_groups(book, args, *command);
  if (command->action == "describe") return describe_groups(book, args, *command, cluster->common);
  if (command->action == "delete") return delete_all(book, command->names);
  if (command->action == "delete-offsets") return delete_chosen(book, *command);
  if (command->action == "export") return export_offsets(book, *command);
  return copy_offsets(book, *command);
}

int run_cluster_reset_offsets(const Args& args) {
  const auto cluster = read_cluster_common(args);
  if (!cluster) return usage_error("reset-offsets", cluster.error());
  if (const auto refused = refuse_on_cluster(
          args, {{"force", "end the members first"},
                 {"undo", "keep what --to-current --export prints, and give it to --from-file"}});
      !refused)
    return usage_error("reset-offsets", refused.error());
  SystemClock clock;
  const auto options = read_reset_options(args, clock.now());
  if (!options) return usage_error("reset-offsets", options.error());
  install_signals();
  const auto client = open_asking_client(*cluster);
  if (!client) return report_error(client.error());
  ClusterGroupsBook book(**client);
  ClusterEnds ends(**client);
  remote::TopicWatch watch(cluster->client());  // librdkafka does not report topic IDs
  const auto each = [&](const FileOffsets& file, GroupPlan& plan) -> Result<void> {
    TopicIds ids;
    for (const auto& [topic, saved] : file.topic_ids) {
      if (const auto id = watch.add(topic)) ids.emplace(topic, *id);
      watch.remove(topic);
    }
    TRY_ASSIGN(plan.rows, plan_reset(book, ends, *options, plan.group, file, ids));
    if (options->export_csv) return {};
    if (!options->execute) {
      TRY_ASSIGN(const auto group, book.view(plan.group));
      if (group && !group->members.empty() && !cluster->common.quiet)
        say(fmt::format("group '{}' has living members ({}): --execute will refuse", plan.group,
                        member_names(group->members)));
      return {};
    }
    std::map<TopicPartition, std::optional<Offset>> changes;
    for (const ResetRow& r : plan.rows)
      if (!r.skipped) changes[r.at] = r.after;
    return changes.empty() ? Result<void>() : book.change(plan.group, changes);
  };
  return run_resets(*options, cluster->common, table_format(args.value("format").value_or("text")),
                    each);
}

}  // namespace spool
