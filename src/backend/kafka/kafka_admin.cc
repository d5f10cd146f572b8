/// Admin for a Kafka cluster. The cluster validates topic configs.

#include <algorithm>
#include <cctype>

#include <fmt/format.h>

#include "backend/admin.h"
#include "backend/commit_note.h"
#include "backend/kafka/first_records.h"
#include "backend/kafka/kafka_backend.h"
#include "backend/kafka/offset_retainer.h"
#include "base/percent_encoding.h"
#include "client/cluster/alter_configs.h"
#include "client/cluster/consumer_groups.h"
#include "client/cluster/open_transactions.h"
#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "client/cluster_status.h"
#include "client/rdkafka/admin.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

/// librdkafka asks for the metadata of one topic or of all, which may be megabytes.
constexpr std::size_t kTopicsOneByOneMax = 4;
/// librdkafka's cost for a ListOffsets response grows with the square of its partitions.
constexpr std::size_t kListedPartitionsMax = 2000;
/// librdkafka sends four requests for each group; the native client needs connections of its own.
constexpr std::size_t kGroupsOneByOneMax = 8;

class KafkaAdmin final : public Admin {
 public:
  KafkaAdmin(KafkaBackend& backend, remote::Client& client)
      : backend_(backend), client_(client), requests_(client) {}

  Features features() const override { return {.coordinated = true}; }
  PlaceName place() const override { return backend_.options().place(); }

  Result<ClusterDescription> describe_cluster() override {
    if (const auto session = remote::Session::create(backend_.options(), std::nullopt);
        session && backend_.capabilities().native())
      if (const auto broker = (*session)->any_server()) TRY(client::require_quorum(**broker));
    TRY_ASSIGN(const auto metadata, client_.metadata(std::nullopt));
    ClusterDescription out;
    out.id = client_.cluster_id();
    out.controller = client_.controller();
    for (const remote::Node& node : metadata.nodes)
      out.nodes[node.id] = fmt::format("{}:{}", node.host, node.port);
    for (const remote::TopicMeta& topic : metadata.topics)
      out.topics.push_back(topic_info(topic));
    return out;
  }

  Result<TopicInfo> find_topic(const std::string& name) override {
    TRY(check_topic_name(name));
    auto found = client_.metadata(name);
    if (!found) backend_.suggest_topic(found.error(), name, [this] { return list_topics(); });
    TRY_ASSIGN(const auto metadata, std::move(found));
    nodes_ = metadata.nodes;
    return topic_info(metadata.topics.front());
  }

  Result<std::vector<TopicInfo>> list_topics() override {
    TRY_ASSIGN(const auto metadata, client_.metadata(std::nullopt));
    nodes_ = metadata.nodes;
    std::vector<TopicInfo> out;
    for (const remote::TopicMeta& topic : metadata.topics)
      out.push_back(topic_info(topic));
    return out;
  }

  std::vector<Result<TopicInfo>> find_topics(const std::vector<std::string>& names) override {
    if (names.size() <= kTopicsOneByOneMax) return Admin::find_topics(names);
    auto all = list_topics();
    if (const auto reached = all ? client_.reach_advertised() : fail(all.error()); !reached)
      return {names.size(), fail(reached.error())};
    std::vector<Result<TopicInfo>> out;
    for (const std::string& name : names) {
      const auto at = std::ranges::lower_bound(*all, name, {}, &TopicInfo::name);
      // Only a request by name tells a missing topic from a forbidden one.
      out.push_back(at != all->end() && at->name == name ? *at : find_topic(name));
    }
    return out;
  }

  std::map<TopicPartition, std::int64_t> replica_sizes() override {
    std::map<TopicPartition, std::int64_t> out;
    if (!backend_.native_or_warn("sizes are not available", Level::kRoutine)) return out;
    auto channel = open_channel(backend_.options().reach_ms);
    if (!channel) return out;
    kafka::DescribeLogDirsRequest request;
    request.topics.reset();  // all of them
    for (const auto& node : nodes_) {
      const auto reply = channel->call<kafka::DescribeLogDirsResponse>(
          request, [](const auto&) { return Result<void>(); }, node.id);
      if (!reply) continue;
      for (const auto& dir : reply->results)
        for (const auto& topic : dir.topics)
          for (const auto& p : topic.partitions) {
            std::int64_t& size = out[{std::string(topic.name), PartitionId(p.partition_index)}];
            size = std::max(size, p.partition_size);
          }
    }
    return out;
  }

  void load_ids_and_replicas(std::vector<TopicInfo>& topics) override {
    if (topics.empty() || !backend_.native_or_warn("topic ids are not available", Level::kRoutine))
      return;
    const auto& options = backend_.options();
    const auto done = load_ids(topics);
    if (!done)
      options.reporter.report(Level::kEvent, done.error().at("topic ids are not available"));
  }

  Result<void> load_config(TopicInfo& topic) override {
    return keep_configs(requests_.topic_configs(topic.name), topic);
  }

  std::vector<Result<TopicDescription>> describe_topics(std::vector<TopicInfo>& topics) override {
    if (topics.size() > 1)
      if (auto all = describe_together(topics)) return std::move(*all);
    return Admin::describe_topics(topics);  // finds the topics that fail
  }

  Result<void> create_topic(const std::string& name, std::int32_t partitions, std::int32_t replicas,
                            TopicConfig config, bool validate_only) override {
    return as_usage(
        requests_.create_topic({name, partitions, replicas, config.values()}, validate_only));
  }

  std::vector<Result<void>> create_topics(const std::vector<std::string>& names,
                                          std::int32_t partitions, std::int32_t replicas,
                                          const TopicConfig& config, bool validate_only) override {
    auto out = Admin::create_topics(names, partitions, replicas, config, validate_only);
    // Making sure that a topic exists needs no right to create it.
    for (std::size_t i = 0; i < names.size(); ++i)
      if (!out[i] && out[i].error().code == Errc::kDenied && find_topic(names[i]))
        out[i] = fail(Errc::kExists, fmt::format("topic '{}' already exists", names[i]));
    return out;
  }

  Result<TopicInfo> alter_topic(TopicInfo topic, const TopicChange& change,
                                bool validate_only) override {
    // Both requests are validated first, so that a rejection changes nothing.
    TRY(as_usage(send_change(topic, change, true)));
    TRY(validate_only ? load_config(topic) : as_usage(send_change(topic, change, false)));
    for (const auto& [name, value] : change.set)
      topic.config.keep(name, value);
    for (const std::string& name : change.erase)
      topic.config.erase(name);
    for (auto p = static_cast<std::int32_t>(topic.partitions.size()); p < change.partitions; ++p)
      topic.partitions.emplace_back(p);
    return topic;
  }

  Result<void> delete_topic(const TopicInfo& topic, bool validate_only) override {
    if (validate_only) return {};
    auto done = requests_.delete_topic(topic.name);
    if (!done && done.error().code == Errc::kNotFound) done.error().code = Errc::kDeleted;
    return done;
  }

  Result<PerPartition<PartitionDescription>> describe_partitions(const TopicInfo& topic,
                                                                 const Partitions& partitions,
                                                                 bool) override {
    TRY_ASSIGN(auto logs, describe_logs({{&topic, partitions}}));
    return std::move(logs.front());
  }

  std::vector<Result<PerPartition<LogRange>>> log_ranges_of(
      const std::vector<Selection>& topics) override {
    const auto logs = describe_logs(topics);
    if (!logs && topics.size() == 1) return {fail(logs.error())};
    if (!logs) return Admin::log_ranges_of(topics);  // finds the topics that fail
    std::vector<Result<PerPartition<LogRange>>> out;
    out.reserve(topics.size());
    for (std::size_t i = 0; i < topics.size(); ++i)
      out.emplace_back(ranges_of(*topics[i].topic, (*logs)[i]));
    return out;
  }

  Result<std::map<TopicPartition, Offset>> offsets_for_time(const TopicInfo& topic,
                                                            const Partitions& partitions,
                                                            TimestampMs time) override {
    return offsets_for_time_of({{&topic, partitions}}, time);
  }

  Result<std::map<TopicPartition, Offset>> offsets_for_time_of(const std::vector<Selection>& topics,
                                                               TimestampMs time) override {
    std::vector<TopicPartition> wanted;
    for (const auto& [topic, partitions] : topics)
      for (const PartitionId p : partitions)
        wanted.push_back({topic->name, p});
    return remote::with_retries(backend_.options(), [&] {
      return backend_.list_offsets(wanted, std::max<std::int64_t>(time.value(), 0), false);
    });
  }

  Result<PerPartition<TrimResult>> delete_records(const TopicInfo& topic,
                                                  const std::map<PartitionId, Offset>& before,
                                                  TrimBelowStart below,
                                                  bool validate_only) override {
    Partitions partitions;
    for (const auto& [p, offset] : before)
      partitions.push_back(p);
    TRY_ASSIGN(const auto ranges, log_ranges(topic, partitions));
    std::map<TopicPartition, Offset> request;
    const auto plan = [&](PartitionId p, Offset target) -> Result<TrimResult> {
      TRY_ASSIGN(const LogRange log, ranges.at(p));
      if (target > log.end || (target < log.start && below == TrimBelowStart::kFails))
        return fail(
            Errc::kOutOfRange,
            fmt::format("{}-{}: offset {} is out of range: the log spans offsets {} to {}",
                        topic.name, p.value(), target.value(), log.start.value(), log.end.value()));
      if (target > log.start) request[{topic.name, p}] = target;
      return TrimResult{log.start, std::max(target, log.start), log.end};
    };
    PerPartition<TrimResult> out;
    for (const auto& [p, offset] : before)
      out.emplace(p, plan(p, offset));
    if (!validate_only && !request.empty()) TRY(requests_.delete_records(request));
    return out;
  }

  Result<std::optional<std::vector<OpenTransaction>>> list_transactions(
      const TopicInfo& topic, const Partitions& partitions, bool required) override {
    auto open =
        required ? describe_producers(topic, partitions) : unstable_producers(topic, partitions);
    if (open) return std::optional(std::move(*open));
    if (required) return fail(open.error());
    return std::nullopt;
  }

  void probe_first_records(std::span<Probe> probes) override { first_records_.probe(probes); }

  Result<void> abort_transaction(const OpenTransaction& transaction) override {
    backend_.limit_native(std::nullopt);
    TRY_ASSIGN(auto native, backend_.native_topic(transaction.at.topic));
    return remote::end_transaction(native, transaction);
  }

  Result<std::vector<std::string>> list_groups(bool) override {
    TRY_ASSIGN(const auto listed, group_states());
    std::vector<std::string> out;
    for (const auto& [name, state] : listed)
      out.push_back(name);
    return out;
  }

  Result<Groups> describe_groups(const GroupFilter& wanted) override {
    TRY_ASSIGN(auto listed, group_states());
    std::set<std::string> names;
    for (const auto& [name, state] : listed)
      if (wanted(name)) names.insert(name);
    return describe(names, std::move(listed));
  }

  Result<Groups> describe_named_groups(const std::set<std::string>& names) override {
    return describe(names, std::nullopt);
  }

  Result<std::optional<GroupView>> describe_group(const std::string& group) override {
    TRY_ASSIGN(auto found, describe_named_groups({group}));
    if (found.empty()) return std::nullopt;
    return std::move(found.begin()->second);
  }

  Result<GroupRecord> offsets_or_none(const std::string& group) override {
    return remote::only_result(requests_.group_offsets({group}));
  }

  Result<std::optional<GroupRecord>> fetch_offsets(const std::string& group) override {
    TRY_ASSIGN(const GroupRecord record, offsets_or_none(group));
    if (!record.offsets.empty()) return std::optional(record);
    TRY_ASSIGN(const auto described, remote::only_result(requests_.describe_groups({group})));
    return described.state == "Dead" ? std::nullopt : std::optional(record);
  }

  /// By cluster id, which is the same under every address of a cluster.
  Result<UndoFile> undo_file(const std::string& group) override {
    if (backend_.undo_dir().empty())
      return fail(Errc::kIo, "no state directory for undo points", {"set XDG_STATE_HOME or HOME"});
    TRY_ASSIGN(const std::string id, backend_.cluster_id());
    if (id.empty())
      return fail(Errc::kUnsupported, "the cluster reports no cluster id to keep undo points by");
    // The broker chooses the id, so it is escaped to be a single file name.
    const std::string folder = percent_encode(id, "-_");
    return UndoFile(log_dir_fs(), join_path(backend_.undo_dir(), folder), 0600, group);
  }

  Result<void> alter_offsets(const std::string& group, const OffsetUpdate& update) override {
    return alter_offsets_of({{group, update}}).at(group);
  }

  std::map<std::string, Result<void>> alter_offsets_of(
      const std::map<std::string, OffsetUpdate>& updates) override {
    std::map<std::string, std::vector<OffsetChange>> set;
    std::map<std::string, std::vector<TopicPartition>> deleted;
    std::map<std::string, Result<void>> out;
    for (const auto& [group, update] : updates) {
      if (update.force) {
        out[group] = fail(Errc::kUsage, "cannot fence the members of a cluster's group");
        continue;
      }
      for (const OffsetChange& change : update.changes) {
        if (change.offset) set[group].push_back(change);
        if (!change.offset) deleted[group].push_back(change.at);
      }
    }
    if (!set.empty()) out.merge(requests_.set_group_offsets(set));
    std::set<std::string> changed;
    for (const auto& [group, update] : updates) {
      Result<void>& done = out[group];
      if (!done && done.error().code == Errc::kTooLarge) {
        for (OffsetChange& change : set.at(group))
          change.metadata = essential_metadata(change.metadata);
        done = requests_.set_group_offsets({{group, set.at(group)}}).at(group);
      }
      if (done && deleted.contains(group))
        done = requests_.delete_group_offsets(group, deleted.at(group));
      if (done) changed.insert(group);
    }
    const auto stored = requests_.group_offsets(changed);
    for (const std::string& group : changed) {
      const Result<GroupRecord> record = stored ? stored->at(group) : fail(stored.error());
      out[group] =
          record ? verify_offsets(group, *record, updates.at(group).changes) : fail(record.error());
    }
    std::vector<client::RepeatedCommit> repeats;
    for (auto& [group, changes] : set)
      if (out.at(group)) repeats.push_back({{group}, std::move(changes)});
    retainer_.retain(std::move(repeats));
    return out;
  }

  Result<void> delete_group(const std::string& group) override {
    return requests_.delete_group(group);
  }

 private:
  /// A config or a count that the cluster rejects is an error in the caller's arguments.
  static Result<void> as_usage(Result<void> result) {
    if (!result && result.error().code == Errc::kInvalid) result.error().code = Errc::kUsage;
    return result;
  }

  /// librdkafka asks every listed broker, and waits for one that has just left.
  Result<std::map<std::string, std::string>> group_states() {
    if (!backend_.capabilities().native()) return requests_.list_groups();
    TRY(client_.reach());
    TRY(client_.reach_advertised());
    return remote::list_consumer_groups(backend_.options());
  }

  static std::optional<EffectiveConfigs> effective(const Result<remote::Configs>& configs) {
    if (!configs) return std::nullopt;
    EffectiveConfigs out;
    for (const auto& [name, config] : *configs)
      out[name] = {config.value, config_source_name(config.source)};
    return out;
  }

  Result<std::optional<EffectiveConfigs>> describe_configs(TopicInfo& topic) override {
    const auto configs = requests_.topic_configs(topic.name);
    TRY(keep_configs(configs, topic));
    return effective(configs);
  }

  static Result<void> keep_configs(const Result<remote::Configs>& configs, TopicInfo& topic) {
    if (!configs && remote::hides_configs(configs.error())) return {};
    TRY(configs);
    topic.config_known = true;
    for (const auto& [name, config] : *configs)
      if (config.of_topic) topic.config.keep(name, config.value);
    return {};
  }

  Result<remote::AdminChannel> open_channel(std::optional<std::int64_t> timeout_ms = {}) {
    TRY_ASSIGN(auto channel, remote::AdminChannel::to_cluster(backend_.options(), timeout_ms));
    channel.add_brokers(nodes_);
    return channel;
  }

  Result<void> load_ids(std::vector<TopicInfo>& topics) {
    TRY_ASSIGN(auto channel, open_channel(backend_.options().reach_ms));
    kafka::MetadataRequest request;
    request.allow_auto_topic_creation = false;
    for (const TopicInfo& topic : topics)
      request.topics->push_back({Uuid(), topic.name});
    TRY_ASSIGN(const auto reply, channel.call<kafka::MetadataResponse>(
                                     request, [](const auto&) { return Result<void>(); }));
    std::map<std::string_view, std::optional<Uuid>> ids;
    for (const auto& topic : reply.topics)
      if (topic.name && topic.topic_id != Uuid()) ids[*topic.name] = topic.topic_id;
    for (TopicInfo& topic : topics)
      topic.id = ids[topic.name];
    return {};
  }

  Result<void> send_change(const TopicInfo& topic, const TopicChange& change, bool validate_only) {
    if (!change.set.empty() || !change.erase.empty()) {
      TRY(backend_.require_native("changing topic configs"));
      TRY_ASSIGN(auto channel, open_channel());
      TRY(remote::alter_topic_configs(channel, topic.name, change.set, change.erase,
                                      validate_only));
    }
    if (!change.partitions || *change.partitions == std::ssize(topic.partitions)) return {};
    return requests_.grow_topic(topic.name, *change.partitions, validate_only);
  }

  /// Omits partitions without a leader. librdkafka shares its connections between all topics.
  Result<std::map<TopicPartition, Offset>> list_offsets(const std::vector<Selection>& topics,
                                                        std::int64_t when, bool stable = false) {
    std::vector<std::vector<std::pair<TopicPartition, std::int64_t>>> requests;
    for (const auto& [topic, partitions] : topics)
      for (const PartitionId p : partitions) {
        if (topic->replicas.at(p).leader < 0) continue;
        if (requests.empty() || requests.back().size() == kListedPartitionsMax)
          requests.emplace_back();
        requests.back().emplace_back(TopicPartition{topic->name, p}, when);
      }
    TRY_ASSIGN(remote::Client* const client, backend_.client(stable));
    TRY(remote::with_retries(backend_.options(), [&] { return client->reach(); }));
    std::map<TopicPartition, Offset> out;
    for (const auto& wanted : requests) {
      const auto ask = [&] { return client->list_offsets(wanted); };
      TRY_ASSIGN(auto found, remote::with_retries(backend_.options(), ask));
      out.merge(found);
    }
    return out;
  }

  Result<std::vector<PerPartition<PartitionDescription>>> describe_logs(
      const std::vector<Selection>& topics) {
    TRY_ASSIGN(const auto starts, list_offsets(topics, remote::kAtStart));
    TRY_ASSIGN(const auto ends, list_offsets(topics, remote::kAtEnd));
    std::vector<PerPartition<PartitionDescription>> out;
    for (const auto& [topic, partitions] : topics) {
      auto& logs = out.emplace_back();
      for (const PartitionId p : partitions) {
        PartitionDescription& log = *logs[p];
        if (const auto start = starts.find({topic->name, p}); start != starts.end())
          log.range = LogRange{start->second, std::max(start->second, ends.at(start->first))};
      }
    }
    return out;
  }

  Result<std::vector<Result<TopicDescription>>> describe_together(std::vector<TopicInfo>& topics) {
    std::set<std::string> names;
    std::vector<Selection> all;
    for (const TopicInfo& topic : topics) {
      names.insert(topic.name);
      all.push_back({&topic, topic.partitions});
    }
    TRY_ASSIGN(const auto configs, requests_.topic_configs(names));
    for (TopicInfo& topic : topics)
      TRY(keep_configs(configs.at(topic.name), topic));
    TRY_ASSIGN(auto logs, describe_logs(all));
    TRY_ASSIGN(const auto stable, list_offsets(all, remote::kAtEnd, true));
    std::vector<Result<TopicDescription>> out;
    for (std::size_t i = 0; i < topics.size(); ++i) {
      Partitions unstable;
      for (const auto& [p, log] : logs[i])
        if (log->range && stable.at({topics[i].name, p}) < log->range->end) unstable.push_back(p);
      TopicDescription& topic = *out.emplace_back();
      topic.partitions = std::move(logs[i]);
      topic.configs = effective(configs.at(topics[i].name));
      topic.transactions = unstable.empty() ? std::optional(std::vector<OpenTransaction>())
                                            : list_transactions(topics[i], unstable, false);
    }
    return out;
  }

  Result<std::vector<OpenTransaction>> describe_producers(
      const TopicInfo& topic, const Partitions& partitions,
      std::optional<std::int64_t> timeout_ms = {}) {
    TRY(backend_.require_native("listing and aborting transactions"));
    backend_.limit_native(timeout_ms);
    TRY_ASSIGN(auto native, backend_.native_topic(topic.name));
    return remote::open_transactions(native, partitions);
  }

  /// DescribeProducers needs the right to read, so it is sent only where a transaction is open.
  Result<std::vector<OpenTransaction>> unstable_producers(const TopicInfo& topic,
                                                          const Partitions& partitions) {
    TRY_ASSIGN(const auto ends, list_offsets({{&topic, partitions}}, remote::kAtEnd));
    TRY_ASSIGN(const auto stable, list_offsets({{&topic, partitions}}, remote::kAtEnd, true));
    Partitions unstable;
    for (const auto& [at, end] : ends)
      if (stable.at(at) < end) unstable.push_back(at.partition);
    if (unstable.empty()) return {};
    const bool native = backend_.native_or_warn("open transactions are not shown", Level::kEvent);
    auto open = describe_producers(topic, unstable, backend_.options().reach_ms);
    if (!open && native)
      backend_.options().reporter.report(Level::kEvent,
                                         open.error().at("open transactions are not shown"));
    return open;
  }

  /// `listed` has the states that ListGroups reports, if it was sent already.
  Result<Groups> describe(std::set<std::string> names,
                          std::optional<std::map<std::string, std::string>> listed) {
    Groups out;
    if (names.size() > kGroupsOneByOneMax && backend_.capabilities().native())
      for (auto& [name, group] : remote::fetch_groups(backend_.options(), names)) {
        names.erase(name);
        Result<GroupView>& view = out[name];
        if (!group) {
          view = fail(group.error());
          continue;
        }
        view = GroupView{name, std::move(group->record), {}};
        add_members(*view, group->described);
      }
    if (names.empty()) return out;
    TRY_ASSIGN(Groups rest, describe_one_by_one(names, std::move(listed)));
    out.merge(rest);
    return out;
  }

  Result<Groups> describe_one_by_one(const std::set<std::string>& names,
                                     std::optional<std::map<std::string, std::string>> listed) {
    TRY_ASSIGN(const auto described, requests_.describe_groups(names));
    std::set<std::string> permitted;
    for (const auto& [name, group] : described)
      if (group) permitted.insert(name);
    TRY_ASSIGN(auto records, requests_.group_offsets(permitted));
    Groups out;
    std::set<std::string> dead;
    for (const auto& [name, group] : described) {
      Result<GroupRecord> record = group ? std::move(records.at(name)) : fail(group.error());
      if (!record && record.error().code != Errc::kDenied) return fail(record.error());
      if (!record) {
        out.emplace(name, fail(record.error()));
        continue;
      }
      GroupView& view = *out.emplace(name, GroupView{name, std::move(*record), {}}).first->second;
      for (const remote::GroupMember& member : group->members) {
        std::map<std::string, std::set<std::int32_t>> assignment;
        for (const TopicPartition& at : member.assigned)
          assignment[at.topic].insert(at.partition.value());
        view.add_member(member.id, member.client_id, member.host, assignment);
        view.broker_state = group->state;
      }
      if (group->state == "Dead" && (!listed || listed->at(name) != "Empty")) dead.insert(name);
    }
    // DescribeGroups reports a group of the consumer protocol (KIP-848) as Dead. If its members
    // cannot be described, ListGroups has its real state.
    add_consumer_members(dead, out);
    if (!dead.empty() && !listed)
      listed = group_states().value_or(std::map<std::string, std::string>());
    for (const std::string& name : dead)
      if (const auto state = listed->find(name);
          state != listed->end() && state->second != "Empty" && state->second != "Dead")
        out.at(name)->broker_state = state->second;
    std::erase_if(out, [&](const auto& entry) {
      const auto& [name, group] = entry;
      return group && described.at(name)->state == "Dead" && !group->active() &&
             !has_begun(group->record);
    });
    return out;
  }

  /// Leaves in `names` the other types of group, those whose topics ACLs hide, and all without the
  /// native client.
  void add_consumer_members(std::set<std::string>& names, Groups& groups) {
    if (names.empty() || !backend_.capabilities().native()) return;
    const auto described = remote::describe_consumer_groups(backend_.options(), names);
    if (!described) return;
    for (const client::ToldGroup& told : *described)
      if (names.erase(told.name) > 0) add_members(*groups.at(told.name), told);
  }

  static void add_members(GroupView& group, const client::ToldGroup& told) {
    group.broker_state = told.members.empty() ? "" : told.state;
    for (const client::ToldMember& member : told.members) {
      std::map<std::string, std::set<std::int32_t>> assignment;
      for (const auto& [topic, partitions] : member.share)
        assignment[topic] = {partitions.begin(), partitions.end()};
      group.add_member(member.member_id, member.client_id, member.host, assignment);
    }
  }

  KafkaBackend& backend_;
  remote::Client& client_;
  remote::Admin requests_;
  std::vector<remote::Node> nodes_;  ///< as of the last topic lookup
  FirstRecords first_records_{backend_.options()};
  OffsetRetainer retainer_{backend_};
};

}  // namespace

Result<std::unique_ptr<Admin>> KafkaBackend::admin() {
  TRY_ASSIGN(remote::Client* const opened, client());
  return std::make_unique<KafkaAdmin>(*this, *opened);
}

}  // namespace spool
