// Configs of topics, groups and brokers: DescribeConfigs, AlterConfigs, IncrementalAlterConfigs,
// ListConfigResources.

#include <algorithm>
#include <array>
#include <charconv>
#include <set>

#include <fmt/format.h>

#include "broker/config/group_configs.h"
#include "broker/config/security_configs.h"
#include "broker/handlers/handlers.h"
#include "broker/listeners.h"
#include "broker/replication/replica_status.h"
#include "broker/security/access.h"
#include "broker/security/security_service.h"
#include "broker/tier/tier_service.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

enum class Operation : std::int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

struct Op {
  std::string name;
  Operation operation = Operation::kSet;
  std::optional<std::string> value;
};

struct Resource : AdminStatus {
  std::int8_t type = 0;
  std::string name;
  std::vector<Op> ops;
  bool whole = false;  ///< what is not named goes back to its default
};

std::vector<std::string> split(std::string_view list) {
  std::vector<std::string> out;
  while (!list.empty()) {
    const std::size_t comma = std::min(list.find(','), list.size());
    std::string_view entry = list.substr(0, comma);
    list.remove_prefix(std::min(comma + 1, list.size()));
    while (entry.starts_with(' '))
      entry.remove_prefix(1);
    while (entry.ends_with(' '))
      entry.remove_suffix(1);
    if (!entry.empty()) out.emplace_back(entry);
  }
  return out;
}

std::string join(const std::vector<std::string>& entries) {
  std::string out;
  for (const std::string& e : entries)
    out += (out.empty() ? "" : ",") + e;
  return out;
}

/// A list with the entries of `change` added, where they are not in it, or taken away.
std::string change_list(std::string_view list, std::string_view change, Operation operation) {
  std::vector<std::string> entries = split(list);
  for (const std::string& e : split(change)) {
    const auto at = std::ranges::find(entries, e);
    if (operation == Operation::kAppend && at == entries.end()) entries.push_back(e);
    if (operation == Operation::kSubtract && at != entries.end()) entries.erase(at);
  }
  return join(entries);
}

/// Resources other than topics and groups belong to the cluster.
ErrorCode config_denial(const Context& context, right::Op operation, std::int8_t type,
                        std::string_view name) {
  if (type == kafka::kTopicResource) return denial(context, {operation, right::Type::kTopic}, name);
  if (type == kafka::kGroupResource) return denial(context, {operation, right::Type::kGroup}, name);
  return denial(context, {operation, right::Type::kCluster});
}

/// What holds for any resource, before it is looked for.
void check(Resource& r) {
  std::set<std::string_view> seen;
  for (const Op& op : r.ops) {
    if (!seen.insert(op.name).second)
      return r.refuse(ErrorCode::kInvalidRequest,
                      fmt::format("config '{}' appears twice in the request", op.name));
    if (op.operation < Operation::kSet || op.operation > Operation::kSubtract)
      return r.refuse(ErrorCode::kInvalidRequest,
                      fmt::format("config '{}': unknown operation {}", op.name,
                                  static_cast<int>(op.operation)));
    if (!op.value && op.operation != Operation::kDelete)
      return r.refuse(ErrorCode::kInvalidRequest, fmt::format("config '{}' has no value", op.name));
  }
}

void alter_topic(const Context& context, Resource& r, bool validate_only) {
  const TopicPtr topic = context.broker.topics().find(r.name);
  if (!topic) return r.refuse(ErrorCode::kUnknownTopicOrPartition, "the topic does not exist");
  const TopicInfo now = context.broker.topics().effective(topic->info);
  TopicChange change;
  std::set<std::string_view> named;
  for (const Op& op : r.ops) {
    named.insert(op.name);
    if (op.operation == Operation::kSet) {
      change.set.emplace_back(op.name, *op.value);
    } else if (op.operation == Operation::kDelete) {
      change.erase.push_back(op.name);
    } else {
      const TopicConfigDef* def = find_topic_config(op.name);
      if (def != nullptr && def->type != ConfigType::kList)
        return r.refuse(
            ErrorCode::kInvalidConfig,
            fmt::format("cannot append to or subtract from config '{}': it is not a list",
                        op.name));
      change.set.emplace_back(
          op.name, change_list(now.config.text(op.name).value_or(""), *op.value, op.operation));
    }
  }
  if (r.whole)
    for (const auto& [name, value] : topic->info.config.values())
      if (!named.contains(name)) change.erase.push_back(name);
  Result<void> done;
  if (validate_only) {
    if (auto tried = context.broker.store().alter_topic(r.name, change, true); !tried)
      done = fail(tried.error());
  } else if (auto changed = context.broker.metadata().alter_topic(r.name, change, {}); !changed) {
    done = fail(changed.error());
  } else {
    TopicConfig set;
    for (const auto& [name, value] : change.set)
      set.keep(name, value);
    for (const std::string& warning :
         no_effect_warnings(set, *changed && (*changed)->info.config.remote_storage()))
      context.broker.log(fmt::format("topic '{}': {}", r.name, warning));
  }
  if (done) return;
  const Errc code = done.error().code;
  r.refuse(code == Errc::kUsage      ? ErrorCode::kInvalidConfig
           : code == Errc::kConflict ? ErrorCode::kPolicyViolation
                                     : kafka::error_code_of(done.error()),
           done.error().message());
}

void answer_replicas(const Context& context) {
  kafka::DescribeConfigsResponse out;
  auto& row = out.results.emplace_back();
  row.resource_type = kafka::kReplicasResource;
  const auto replicas = describe_synced_replicas(context.broker);
  if (!replicas) {
    const std::string why = replicas.error().message();
    row.error_code = ErrorCode::kReplicaNotAvailable;
    row.error_message = why;
    return context.reply(out);
  }
  for (const auto& [name, value] : *replicas) {
    row.configs.emplace_back().name = name;
    row.configs.back().value = value;
  }
  context.reply(out);
}

void alter_group(Broker& broker, Resource& r, bool validate_only) {
  if (r.name.empty()) return r.refuse(ErrorCode::kInvalidRequest, "the group id is empty");
  cluster::ConfigUpdates wanted;
  if (r.whole)
    for (const GroupConfigDef& def : kGroupConfigDefs)
      wanted.emplace(def.name, std::nullopt);
  for (const Op& op : r.ops) {
    if (op.operation > Operation::kDelete)
      return r.refuse(
          ErrorCode::kInvalidConfig,
          fmt::format("cannot append to or subtract from config '{}': it is not a list", op.name));
    wanted[op.name] = op.operation == Operation::kSet ? op.value : std::nullopt;
  }
  const auto updates = group_config_updates(broker.settings(), r.name, wanted);
  if (!updates) return r.refuse(ErrorCode::kInvalidConfig, updates.error().message());
  static_cast<AdminStatus&>(r) =
      broker.metadata().alter_broker_configs(cluster::kGroupConfigs, *updates, validate_only);
}

/// Which brokers a resource means: an empty name is all of them. Nothing: another one.
std::optional<bool> all_brokers(const Context& context, std::string_view name) {
  if (name.empty()) return true;
  if (name == std::to_string(context.broker.options().node_id)) return false;
  return std::nullopt;
}

/// The value that appending to or subtracting from a list config of `node` starts from.
std::string current_list(Broker& broker, NodeId node, const std::string& name) {
  if (const auto value = cluster::broker_configs(*broker.metadata().image(), node)[name])
    return *value;
  for (const ConfigSynonym& synonym : broker.settings().synonyms(name))
    if (synonym.source != ConfigSource::kThisBroker || node == broker.options().node_id)
      return synonym.value;
  return {};
}

/// Validates the operations on a broker resource. `reloads` gets the listeners whose
/// certificates are to be reloaded.
Result<cluster::ConfigUpdates> broker_updates(Broker& broker, NodeId node, const Resource& r,
                                              std::set<std::string>& reloads) {
  cluster::ConfigUpdates out;
  if (r.whole)
    for (const BrokerConfigDef& def : broker_config_defs())
      if (def.dynamic) out.emplace(def.name, std::nullopt);
  for (const Op& op : r.ops) {
    const BrokerConfigDef* def = find_broker_config(op.name);
    if (op.operation == Operation::kDelete) {
      if (def != nullptr) out.emplace(op.name, std::nullopt);
      continue;
    }
    TRY_ASSIGN(const std::string listener,
               listener_to_reload(broker.options().listeners, op.name, *op.value));
    if (!listener.empty() && op.operation == Operation::kSet) {
      if (node != broker.options().node_id)
        return fail(
            Errc::kUsage,
            fmt::format(
                "broker config '{}' must be set for one broker, in a request to that broker",
                op.name));
      reloads.insert(listener);
      continue;
    }
    if (is_idle_broker_config(op.name)) continue;
    std::string value = *op.value;
    if (op.operation != Operation::kSet) {
      if (def != nullptr && def->type != ConfigType::kList)
        return fail(Errc::kUsage,
                    fmt::format("cannot append to or subtract from config '{}': it is not a list",
                                op.name));
      value = change_list(current_list(broker, node, op.name), value, op.operation);
    }
    TRY(validate_dynamic_config(op.name, value));
    out.insert_or_assign(op.name, std::move(value));
  }
  return out;
}

void alter_broker(const Context& context, Resource& r, bool validate_only) {
  NodeId node = cluster::kNobody;
  std::from_chars(r.name.data(), r.name.data() + r.name.size(), node);
  if (!r.name.empty() && (node < 0 || r.name != std::to_string(node)))
    return r.refuse(ErrorCode::kInvalidRequest,
                    fmt::format("'{}' is not a broker id; use a node id, or an empty name for all "
                                "brokers",
                                r.name));
  MetadataStore& metadata = context.broker.metadata();
  if (metadata.sole_broker() && !all_brokers(context, r.name).has_value())
    return r.refuse(
        ErrorCode::kInvalidRequest,
        fmt::format("this is broker {}, not '{}'", context.broker.options().node_id, r.name));
  std::set<std::string> reloads;
  const auto updates = broker_updates(context.broker, node, r, reloads);
  if (!updates) return r.refuse(ErrorCode::kInvalidConfig, updates.error().message());
  if (!validate_only)
    for (const std::string& listener : reloads)
      if (const auto done = context.broker.listeners().reload_certificates(listener); !done)
        return r.refuse(ErrorCode::kInvalidConfig, done.error().message());
  if (!reloads.empty() && updates->empty()) return;
  static_cast<AdminStatus&>(r) = metadata.alter_broker_configs(node, *updates, validate_only);
  if (validate_only || r.error != ErrorCode::kNone) return;
  for (const Op& op : r.ops) {
    const std::string_view reason =
        is_idle_broker_config(op.name) ? "the change is not stored" : no_effect_reason(op.name);
    if (op.operation != Operation::kDelete && !reason.empty())
      context.broker.log(
          fmt::format("changing broker config '{}' has no effect in spool: {}", op.name, reason));
  }
}

template <class Response>
void alter_all(const Context& context, std::vector<Resource> resources, bool validate_only) {
  Response out;
  for (Resource& r : resources) {
    if (r.error == ErrorCode::kNone) check(r);
    if (r.error == ErrorCode::kNone && r.type == kafka::kTopicResource) {
      alter_topic(context, r, validate_only);
    } else if (r.error == ErrorCode::kNone && r.type == kafka::kBrokerResource) {
      alter_broker(context, r, validate_only);
    } else if (r.error == ErrorCode::kNone && r.type == kafka::kGroupResource) {
      alter_group(context.broker, r, validate_only);
    } else if (r.error == ErrorCode::kNone && r.type == kafka::kTierResource && !validate_only &&
               context.broker.is_local(*context.connection)) {
      r.message = context.broker.tier().answer_command(r.name);
    } else if (r.error == ErrorCode::kNone) {
      r.refuse(ErrorCode::kInvalidRequest, "only topic, group and broker configs can be altered");
    }
    typename Response::Resource row;
    row.error_code = r.error;
    row.error_message.reset();
    if (r.error != ErrorCode::kNone || r.type == kafka::kTierResource)
      row.error_message = r.message;
    row.resource_type = r.type;
    row.resource_name = r.name;
    out.responses.push_back(std::move(row));
  }
  context.reply(out);
}

template <class Response, class Request, class Read>
void alter(const Context& context, const Request& request, bool whole, Read read) {
  std::vector<Resource> resources;
  std::set<std::pair<std::int8_t, std::string_view>> seen;
  for (const auto& asked : request.resources) {
    Resource r;
    r.type = asked.resource_type;
    r.name = asked.resource_name;
    r.whole = whole;
    for (const auto& c : asked.configs)
      r.ops.push_back(read(c));
    const ErrorCode denied = config_denial(context, right::Op::kAlterConfigs, r.type, r.name);
    if (denied != ErrorCode::kNone) {
      r.refuse(denied, std::string(kDeniedMessage));
    } else if (!seen.insert({asked.resource_type, asked.resource_name}).second) {
      r.refuse(ErrorCode::kInvalidRequest, "the resource appears twice in the request");
    }
    resources.push_back(std::move(r));
  }
  context.broker.metadata().run(
      [context, resources = std::move(resources), only = request.validate_only] {
        alter_all<Response>(context, resources, only);
      });
}

using Described = kafka::DescribeConfigsResponse::Config;

/// As the protocol counts types.
std::int8_t type_code(ConfigType type) {
  switch (type) {
    case ConfigType::kBoolean:
      return 1;
    case ConfigType::kString:
      return 2;
    case ConfigType::kInt:
      return 3;
    case ConfigType::kLong:
      return 5;
    case ConfigType::kDouble:
      return 6;
    case ConfigType::kList:
      return 7;
  }
  return 0;
}

/// Fills a response, which borrows from it.
class Description {
 public:
  Description(const Context& context, const kafka::DescribeConfigsRequest& request)
      : broker_(context.broker),
        synonyms_(request.include_synonyms),
        texts_(request.include_documentation) {}

  void topic(const Topic& topic, const auto& wanted, std::vector<Described>& out) {
    const TopicInfo now = broker_.topics().effective(topic.info);
    for (const TopicConfigDef& def : topic_config_defs()) {
      if (!wanted(def.name)) continue;
      auto said = synonyms(def.broker_name);
      if (topic.info.config.is_set(def.name))
        said.insert(said.begin(), {def.name, topic.info.config.values().find(def.name)->second,
                                   ConfigSource::kTopic});
      std::optional<std::string_view> value = now.config.text(def.name);
      if (broker_.metadata().default_of(def.broker_name) &&
          said.front().source == ConfigSource::kDefault)
        value = said.front().value;
      add(def.name, def.type, value, false, said, out);
    }
  }

  void group(std::string_view id, const auto& wanted, std::vector<Described>& out) {
    const ConsumerTimeouts now = consumer_timeouts(broker_.settings(), id);
    for (const auto& [def, value] : {std::pair{kGroupHeartbeatInterval, now.heartbeat_ms},
                                     std::pair{kGroupSessionTimeout, now.session_ms}}) {
      if (!wanted(def.name)) continue;
      auto said = synonyms(def.preset);
      if (const auto own = broker_.settings().group_config(group_config_key(id, def.name)))
        said.insert(said.begin(), {def.name, *own, ConfigSource::kGroup});
      add(def.name, ConfigType::kInt, std::to_string(value), false, said, out);
      if (texts_) out.back().documentation = config_text(def.preset);
    }
  }

  void broker(const auto& wanted, std::vector<Described>& out) {
    for (const BrokerConfigDef& def : broker_config_defs()) {
      if (!wanted(def.name)) continue;
      const auto said = synonyms(def.name);
      std::optional<std::string_view> value;
      if (!said.empty()) value = said.front().value;
      add(def.name, def.type, value, !def.dynamic, said, out);
    }
    for (Described& row : describe_security_configs(
             broker_.options().security, broker_.security().enforces_acls(), synonyms_, texts_))
      if (wanted(row.name)) out.push_back(std::move(row));
  }

  /// Only what was changed for all brokers.
  void all_brokers(const auto& wanted, std::vector<Described>& out) {
    for (const auto& [name, value] : broker_.settings().changed(true)) {
      if (!wanted(name)) continue;
      const BrokerConfigDef* def = find_broker_config(name);
      if (def != nullptr)
        add(def->name, def->type, value, false, {{def->name, value, ConfigSource::kAllBrokers}},
            out);
    }
  }

 private:
  std::vector<ConfigSynonym> synonyms(std::string_view name) const {
    auto out = broker_.settings().synonyms(name);
    for (ConfigSynonym& s : out)
      if (s.source == ConfigSource::kDefault)
        s.value = broker_.metadata().default_of(s.name).value_or(s.value);
    return out;
  }

  void add(std::string_view name, ConfigType type, std::optional<std::string_view> value,
           bool read_only, const std::vector<ConfigSynonym>& said, std::vector<Described>& out) {
    Described c;
    c.name = name;
    c.value.reset();
    if (value) c.value = scratch_.keep(std::string(*value));
    c.read_only = read_only;
    c.config_source =
        static_cast<std::int8_t>(said.empty() ? ConfigSource::kDefault : said.front().source);
    c.config_type = type_code(type);
    if (synonyms_)
      for (const ConfigSynonym& s : said)
        c.synonyms.push_back({s.name, scratch_.keep(s.value), static_cast<std::int8_t>(s.source)});
    c.documentation.reset();
    if (texts_) c.documentation = config_text(name);
    out.push_back(std::move(c));
  }

  Broker& broker_;
  const bool synonyms_;
  const bool texts_;
  wire::Scratch scratch_;
};

std::optional<std::string> owned(const std::optional<std::string_view>& text) {
  if (!text) return std::nullopt;
  return std::string(*text);
}

}  // namespace

void handle(const Context& context, const kafka::AlterConfigsRequest& request) {
  alter<kafka::AlterConfigsResponse>(context, request, true, [](const auto& c) {
    return Op{std::string(c.name), Operation::kSet, owned(c.value)};
  });
}

void handle(const Context& context, const kafka::IncrementalAlterConfigsRequest& request) {
  alter<kafka::IncrementalAlterConfigsResponse>(context, request, false, [](const auto& c) {
    return Op{std::string(c.name), static_cast<Operation>(c.config_operation), owned(c.value)};
  });
}

void handle(const Context& context, const kafka::DescribeConfigsRequest& request) {
  if (request.resources.size() == 1 &&
      request.resources[0].resource_type == kafka::kReplicasResource &&
      context.broker.cluster() != nullptr && context.broker.is_local(*context.connection))
    return context.broker.metadata().run([context] { answer_replicas(context); });
  kafka::DescribeConfigsResponse out;
  Description description(context, request);
  for (const auto& r : request.resources) {
    kafka::DescribeConfigsResponse::Result row;
    row.resource_type = r.resource_type;
    row.resource_name = r.resource_name;
    row.error_message.reset();
    const auto wanted = [&](std::string_view name) {
      return !r.configuration_keys || r.configuration_keys->empty() ||
             std::ranges::find(*r.configuration_keys, name) != r.configuration_keys->end();
    };
    const auto refuse = [&](ErrorCode code, std::string_view why) {
      row.error_code = code;
      row.error_message = why;
    };
    const auto all = all_brokers(context, r.resource_name);
    const ErrorCode denied =
        config_denial(context, right::Op::kDescribeConfigs, r.resource_type, r.resource_name);
    if (denied != ErrorCode::kNone) {
      refuse(denied, kDeniedMessage);
    } else if (r.resource_type == kafka::kTopicResource) {
      if (!check_topic_name(r.resource_name)) {
        refuse(ErrorCode::kInvalidTopic, "the topic name is invalid");
      } else if (const TopicPtr topic = context.broker.topics().find(r.resource_name)) {
        description.topic(*topic, wanted, row.configs);
      } else {
        refuse(ErrorCode::kUnknownTopicOrPartition, "the topic does not exist");
      }
    } else if (r.resource_type == kafka::kGroupResource && r.resource_name.empty()) {
      refuse(ErrorCode::kInvalidRequest, "the group id is empty");
    } else if (r.resource_type == kafka::kGroupResource) {
      description.group(r.resource_name, wanted, row.configs);
    } else if (r.resource_type == kafka::kBrokerResource && all) {
      *all ? description.all_brokers(wanted, row.configs) : description.broker(wanted, row.configs);
    } else if (r.resource_type == kafka::kBrokerResource) {
      refuse(ErrorCode::kInvalidRequest,
             "a broker describes only its own configs; send the request to the broker it names");
    } else if (r.resource_type != kafka::kBrokerLoggerResource &&
               r.resource_type != kafka::kClientMetricsResource) {
      // Of these there are none, which is what the client is told.
      refuse(ErrorCode::kInvalidRequest, "unknown resource type");
    }
    out.results.push_back(std::move(row));
  }
  context.reply(out);
}

void handle(const Context& context, const kafka::ListConfigResourcesRequest& request) {
  kafka::ListConfigResourcesResponse out;
  const auto topics = context.broker.topics().all();
  const std::string node = std::to_string(context.broker.options().node_id);
  const std::set<std::string> groups = configured_groups(context.broker.settings());
  const auto& types = request.resource_types;
  const auto wanted = [&](std::int8_t type) {
    return types.empty() || std::ranges::find(types, type) != types.end();
  };
  // Version 0 asks for subscriptions to clients' metrics only, of which there are none.
  if (context.header.api_version >= 1) {
    if (wanted(kafka::kTopicResource))
      for (const TopicPtr& t : topics)
        out.config_resources.push_back({t->info.name, kafka::kTopicResource});
    if (wanted(kafka::kBrokerResource))
      out.config_resources.push_back({node, kafka::kBrokerResource});
    if (wanted(kafka::kGroupResource))
      for (const std::string& group : groups)
        out.config_resources.push_back({group, kafka::kGroupResource});
    constexpr std::array kTypes{kafka::kTopicResource, kafka::kBrokerResource,
                                kafka::kBrokerLoggerResource, kafka::kClientMetricsResource,
                                kafka::kGroupResource};
    for (const std::int8_t t : types)
      if (std::ranges::find(kTypes, t) == kTypes.end())
        out.error_code = ErrorCode::kUnsupportedVersion;
  }
  if (out.error_code != ErrorCode::kNone) out.config_resources.clear();
  context.reply(out);
}

}  // namespace spool::broker
