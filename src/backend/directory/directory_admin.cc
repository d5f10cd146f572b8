#include "backend/directory/directory_admin.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/directory/directory_backend.h"
#include "backend/directory/keep_up.h"
#include "backend/directory/local_server.h"
#include "backend/directory/open_transactions.h"
#include "backend/directory/server_options.h"
#include "backend/directory/tier_admin.h"
#include "backend/new_topic.h"
#include "client/cluster_status.h"
#include "log/cluster_member.h"
#include "log/lookup.h"
#include "protocol/messages/metadata.h"
#include "replication/quorum/vote_file.h"
#include "store/log_dir.h"
#include "store/tier_file.h"

namespace spool {
namespace {

/// Replaces the nodes, controller and topics with the broker's metadata, if a broker is running.
Result<void> read_broker_metadata(const LogEnv& env, ClusterDescription& out) {
  TRY_ASSIGN(const auto server, client::connect_local(env.fs, env.root, server_options()));
  if (!server) return {};
  TRY(client::require_quorum(*server));
  kafka::MetadataRequest all;
  all.topics.reset();
  TRY_ASSIGN(const auto reply, server->call<kafka::MetadataResponse>(all));
  for (const auto& broker : reply.brokers)
    out.nodes[broker.node_id] = fmt::format("{}:{}", broker.host, broker.port);
  out.controller = reply.controller_id;
  out.topics.clear();
  for (const auto& topic : reply.topics) {
    TopicInfo& info = out.topics.emplace_back();
    info.name = topic.name.value_or("");
    for (const auto& p : topic.partitions)
      info.replicas[info.partitions.emplace_back(p.partition_index)] = {
          p.replica_nodes, p.isr_nodes, p.leader_id, Epoch(p.leader_epoch)};
  }
  return {};
}

bool has_objects(Store& store, const TopicInfo& topic) {
  return topic.ours && topic.config.uses_store() &&
         store.env().fs.stat(join_path(store.root(), kTierFile));
}

/// Deletes the objects of records that are no longer part of the log.
Result<void> delete_objects(Store& store, const PartitionPlace& place) {
  const auto done = TierAdmin(store).offload(place, TierAdmin::Kind::kCleanUp);
  if (done) return {};
  return fail(done.error().code,
              fmt::format("{}: the records are deleted, but their objects remain until the next "
                          "offload: {}",
                          place.name(), done.error().summary()),
              done.error().hints);
}

}  // namespace

Result<std::unique_ptr<Admin>> DirectoryBackend::admin() {
  return std::make_unique<DirectoryAdmin>(*store_);
}

DirectoryAdmin::DirectoryAdmin(Store& store)
    : store_(store), offsets_(store), data_(store.env()), changes_(store, server_options()) {}

Result<void> DirectoryAdmin::check_location() {
  return check_log_dir(store_.env().fs, store_.root());
}

Result<ClusterDescription> DirectoryAdmin::describe_cluster() {
  const LogEnv& env = store_.env();
  ClusterDescription out;
  out.kind = ClusterDescription::Kind::kSpool;
  out.directory = env.root;
  TRY_ASSIGN(out.topics, list_topics());
  if (out.topics.empty()) TRY(check_location());
  TRY_ASSIGN(out.owner, owner_of(env));
  TRY_ASSIGN(const auto member, quorum::read_promise(env.fs, env.root));
  if (member) {
    out.kind = ClusterDescription::Kind::kMember;
    out.id = member->cluster_id;
    out.node = std::to_string(member->node);
    TRY(read_broker_metadata(env, out));
  } else if (env.fs.stat(join_path(env.root, "spool.node"))) {
    return fail(Errc::kUnreachable,
                fmt::format("the node of '{}' has not joined its cluster", env.root));
  } else if (const auto properties = read_file(env.fs, join_path(env.root, "meta.properties"))) {
    out.kind = ClusterDescription::Kind::kKafka;
    out.id = property(*properties, "cluster.id");
    out.node = property(*properties, "node.id");
    if (out.node.empty()) out.node = property(*properties, "broker.id");
  }
  return out;
}

void DirectoryAdmin::load_ids_and_replicas(std::vector<TopicInfo>& topics) {
  const LogEnv& env = store_.env();
  // On a cluster node, only the running broker knows the replicas.
  const auto member = quorum::read_promise(env.fs, env.root);
  const bool standalone = member && !*member;
  ClusterDescription cluster;
  std::map<std::string_view, const TopicInfo*> by_name;
  if (!standalone && read_broker_metadata(env, cluster))
    for (const TopicInfo& topic : cluster.topics)
      by_name[topic.name] = &topic;
  for (TopicInfo& topic : topics) {
    if (!topic.id && !topic.partitions.empty())
      if (const auto id = read_topic_id(env.fs, store_.place(topic, topic.partitions.front()).dir))
        topic.id = *id;
    if (by_name.contains(topic.name)) topic.replicas = by_name[topic.name]->replicas;
    if (standalone)
      for (const PartitionId p : topic.partitions)
        topic.replicas.try_emplace(p, MetadataPartition{{0}, {0}, 0, Epoch(0)});
  }
}

Result<void> DirectoryAdmin::create_topic(const std::string& name, std::int32_t partitions,
                                          std::int32_t replicas, TopicConfig config,
                                          bool validate_only) {
  const bool needs_cluster = replicas != 1 && replicas != -1;
  if (needs_cluster && !is_cluster_node(store_.env()))
    return fail(Errc::kUsage, "a directory holds only one replica");
  TRY(check_tier_change(store_.env(), {}, config));
  if (validate_only) {
    TRY(store_.may_create(name));
    const auto validate = [&](client::Connection& node) {
      return client::TopicChanges::ask_create(node, name, partitions, replicas, config, true);
    };
    if (needs_cluster) TRY(ask(validate));
    return {};
  }
  config = local_topic_config(name, {.config = std::move(config)});
  return creation_outcome(name, changes_.create(name, partitions, replicas, config));
}

std::vector<Result<void>> DirectoryAdmin::create_topics(const std::vector<std::string>& names,
                                                        std::int32_t partitions,
                                                        std::int32_t replicas,
                                                        const TopicConfig& config,
                                                        bool validate_only) {
  const auto config_of = [&](const std::string& name) {
    return local_topic_config(name, {.config = config});
  };
  const auto is_like_first = [&](const std::string& name) {
    return config_of(name) == config_of(names.front());
  };
  if (!validate_only && names.size() > 1 && (replicas == 1 || replicas == -1) &&
      std::ranges::all_of(names, is_like_first))
    if (const auto made = store_.create_topics(names, partitions, config_of(names.front()))) {
      std::vector<Result<void>> out;
      for (std::size_t i = 0; i < names.size(); ++i)
        out.push_back(creation_outcome(names[i], (*made)[i]));
      return out;
    }
  return Admin::create_topics(names, partitions, replicas, config, validate_only);
}

Result<void> DirectoryAdmin::creation_outcome(const std::string& name,
                                              const Result<TopicInfo>& made) {
  if (made) return {};
  Error error = made.error();
  // The name collides with something that is not this topic.
  if (error.code == Errc::kExists && !store_.find_topic(name)) error.code = Errc::kConflict;
  return fail(error);
}

Result<TopicInfo> DirectoryAdmin::alter_topic(TopicInfo topic, const TopicChange& change,
                                              bool validate_only) {
  if (validate_only) return store_.alter_topic(topic.name, change, true);
  TRY_ASSIGN(const TopicInfo after, changes_.alter(topic.name, change));
  return free_space(topic, after);
}

std::vector<Result<TopicInfo>> DirectoryAdmin::alter_topics(const std::vector<TopicInfo>& topics,
                                                            const TopicChange& change,
                                                            bool validate_only) {
  std::vector<std::string> names;
  for (const TopicInfo& topic : topics)
    names.push_back(topic.name);
  if (!validate_only && names.size() > 1)
    if (auto altered = store_.alter_topics(names, change)) {
      for (std::size_t i = 0; Result<TopicInfo>& after : *altered)
        if (const TopicInfo& before = topics[i++]; after) after = free_space(before, *after);
      return std::move(*altered);
    }
  return Admin::alter_topics(topics, change, validate_only);
}

/// Deletes at once what an altered topic no longer keeps by its size, or in a tier.
Result<TopicInfo> DirectoryAdmin::free_space(const TopicInfo& before, const TopicInfo& after) {
  if (before.config.remote_storage() && !after.config.remote_storage())
    for (const PartitionId p : after.partitions)
      TRY(delete_objects(store_, store_.place(after, p)));
  if (!alter_applies_size(before.config, after.config)) return after;
  for (const PartitionId p : after.partitions) {
    const auto freed = apply_retention(store_.env(), without_age_limit(store_.place(after, p)),
                                       RetentionReach::kCutBySize);
    if (freed) continue;
    if (freed.error().code == Errc::kServed) break;  // the broker applies it
    return fail(freed.error().code,
                fmt::format("topic '{}' is altered, but its space is not freed: {}", after.name,
                            freed.error().summary()),
                freed.error().hints);
  }
  return after;
}

Result<void> DirectoryAdmin::delete_topic(const TopicInfo& topic, bool validate_only) {
  if (validate_only) return store_.may_delete(topic);
  TRY(changes_.remove(topic));
  return has_objects(store_, topic) ? TierAdmin(store_).purge() : Result<void>();
}

std::vector<Result<void>> DirectoryAdmin::delete_topics(const std::vector<TopicInfo>& topics) {
  if (topics.size() > 1)
    if (auto deleted = store_.delete_topics(topics)) {
      for (std::size_t i = 0; Result<void>& done : *deleted)
        if (has_objects(store_, topics[i++]) && done) done = TierAdmin(store_).purge();
      return std::move(*deleted);
    }
  return Admin::delete_topics(topics);
}

Result<PerPartition<PartitionDescription>> DirectoryAdmin::describe_partitions(
    const TopicInfo& topic, const Partitions& partitions, bool with_sizes) {
  const auto describe = [&](const PartitionPlace& place) -> Result<PartitionDescription> {
    TRY_ASSIGN(const PartitionView view, view_partition(store_.env(), place));
    PartitionDescription log{LogRange{view.log_start, view.log_end},
                             std::ssize(view.files.segments)};
    if (with_sizes) log.bytes = partition_bytes(store_.env(), place, view);
    log.local_start = std::max(view.local_start, view.log_start);
    if (view.remote) log.remote_bytes = view.remote->bytes();
    return log;
  };
  PerPartition<PartitionDescription> out;
  for (const PartitionId p : partitions)
    out.emplace(p, describe(store_.place(topic, p)));
  return out;
}

Result<std::map<TopicPartition, Offset>> DirectoryAdmin::offsets_for_time(
    const TopicInfo& topic, const Partitions& partitions, TimestampMs time) {
  std::map<TopicPartition, Offset> out;
  for (const PartitionId p : partitions) {
    const PartitionPlace place = store_.place(topic, p);
    TRY_ASSIGN(const PartitionView view, view_partition(store_.env(), place));
    TRY_ASSIGN(const Offset found, offset_for_time(store_.env(), place, view, time));
    out[{topic.name, p}] = found;
  }
  return out;
}

Result<PerPartition<TrimResult>> DirectoryAdmin::delete_records(
    const TopicInfo& topic, const std::map<PartitionId, Offset>& before, TrimBelowStart below,
    bool validate_only) {
  // A broker deletes whole segments only.
  const bool served = client::is_served(store_.env().fs, store_.root()).value_or(false);
  const auto plan = served ? plan_trim : plan_deletion;
  PerPartition<TrimResult> out;
  for (const auto& [p, offset] : before) {
    const PartitionPlace place = store_.place(topic, p);
    auto trimmed = validate_only ? plan(store_.env(), place, offset, below)
                                 : changes_.trim(place, offset, below);
    if (trimmed && !validate_only && has_objects(store_, topic))
      if (const auto deleted = delete_objects(store_, place); !deleted)
        trimmed = fail(deleted.error());
    out.emplace(p, std::move(trimmed));
  }
  return out;
}

Result<std::optional<std::vector<OpenTransaction>>> DirectoryAdmin::list_transactions(
    const TopicInfo& topic, const Partitions& partitions, bool required) {
  if (required) transactions_.reset();
  std::vector<OpenTransaction> out;
  for (const PartitionId p : partitions) {
    TRY_ASSIGN(const auto open,
               client::open_transactions(store_, store_.place(topic, p), transactions_, required));
    out.insert(out.end(), open.begin(), open.end());
  }
  return std::optional(std::move(out));
}

void DirectoryAdmin::probe_first_records(std::span<Probe> probes) {
  const auto time_of = [this](const Probe& probe) -> Result<std::optional<TimestampMs>> {
    const PartitionPlace place = store_.place(*probe.topic, probe.partition);
    RecordStream stream(store_.env(), place, probe.range.start, {});
    TRY_ASSIGN(const auto step, stream.next());
    const bool found = step == RecordStream::Step::kRecord;
    if ((found ? stream.record().offset : stream.position()) >= probe.range.end)
      return std::nullopt;
    if (found) return stream.record().timestamp;
    if (step != RecordStream::Step::kUndecided) return kNoTimestamp;
    const BatchHeader& open = stream.batch();
    return open.append_time() ? open.max_timestamp : open.base_timestamp;
  };
  for (Probe& probe : probes)
    probe.time = time_of(probe);
}

Result<void> DirectoryAdmin::abort_transaction(const OpenTransaction& transaction) {
  return client::end_transaction(store_, transaction, server_options());
}

}  // namespace spool
