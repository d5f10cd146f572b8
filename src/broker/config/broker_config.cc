#include "broker/config/broker_config.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "broker/config/address_limits.h"
#include "security/config_defs.h"

namespace spool::broker {

namespace {

using ConfigUse = BrokerConfigUse;
constexpr std::int64_t kIntMax = std::numeric_limits<std::int32_t>::max();
constexpr std::int64_t kHour = 3'600'000;
/// A monotonic clock counts nanoseconds.
constexpr std::int64_t kCentury = kHour * 24 * 365 * 100;

// Names, types and bounds are Kafka's; so are the defaults, where the manual does not say
// otherwise.
constexpr std::array kServerDefs = std::to_array<BrokerConfigDef>({
    {.name = "auto.create.topics.enable", .type = ConfigType::kBoolean, .preset = "true"},
    {.name = "broker.rack"},
    {.name = "connections.max.idle.ms", .type = ConfigType::kLong, .preset = "600000", .min = 1},
    {.name = "default.replication.factor",
     .type = ConfigType::kInt,
     .preset = "1",
     .use = ConfigUse::kFixed},
    {.name = "delete.topic.enable", .type = ConfigType::kBoolean, .preset = "true"},
    {.name = "fetch.max.bytes",
     .type = ConfigType::kInt,
     .preset = "57671680",
     .min = 1024,
     .max = kIntMax},
    {.name = "follower.replication.throttled.rate",
     .type = ConfigType::kLong,
     .preset = "9223372036854775807",
     .dynamic = true},
    {.name = "group.consumer.assignors",
     .type = ConfigType::kList,
     .preset = "uniform,range",
     .choices = "uniform, range"},
    {.name = "group.consumer.heartbeat.interval.ms",
     .type = ConfigType::kInt,
     .preset = "5000",
     .min = 1,
     .max = kIntMax},
    {.name = "group.consumer.max.heartbeat.interval.ms",
     .type = ConfigType::kInt,
     .preset = "15000",
     .min = 1,
     .max = kIntMax},
    {.name = "group.consumer.max.session.timeout.ms",
     .type = ConfigType::kInt,
     .preset = "60000",
     .min = 1,
     .max = kIntMax},
    {.name = "group.consumer.max.size",
     .type = ConfigType::kInt,
     .preset = "2147483647",
     .min = 1,
     .max = kIntMax},
    {.name = "group.consumer.migration.policy",
     .preset = "bidirectional",
     .choices = "bidirectional, upgrade, downgrade, disabled"},
    {.name = "group.consumer.min.heartbeat.interval.ms",
     .type = ConfigType::kInt,
     .preset = "5000",
     .min = 1,
     .max = kIntMax},
    {.name = "group.consumer.min.session.timeout.ms",
     .type = ConfigType::kInt,
     .preset = "45000",
     .min = 1,
     .max = kIntMax},
    {.name = "group.consumer.regex.refresh.interval.ms",
     .type = ConfigType::kInt,
     .preset = "600000",
     .min = 10000,
     .max = kIntMax},
    {.name = "group.consumer.session.timeout.ms",
     .type = ConfigType::kInt,
     .preset = "45000",
     .min = 1,
     .max = kIntMax},
    {.name = "group.coordinator.rebalance.protocols",
     .type = ConfigType::kList,
     .preset = "classic,consumer"},
    {.name = "group.initial.rebalance.delay.ms",
     .type = ConfigType::kInt,
     .preset = "0",
     .min = 0,
     .max = kIntMax},
    {.name = "group.max.session.timeout.ms",
     .type = ConfigType::kInt,
     .preset = "1800000",
     .min = 1,
     .max = kIntMax},
    {.name = "group.max.size",
     .type = ConfigType::kInt,
     .preset = "2147483647",
     .min = 1,
     .max = kIntMax},
    {.name = "group.min.session.timeout.ms",
     .type = ConfigType::kInt,
     .preset = "6000",
     .min = 1,
     .max = kIntMax},
    {.name = "leader.replication.throttled.rate",
     .type = ConfigType::kLong,
     .preset = "9223372036854775807",
     .dynamic = true},
    {.name = "log.cleaner.backoff.ms",
     .type = ConfigType::kLong,
     .preset = "15000",
     .dynamic = true,
     .min = 0},
    {.name = "log.cleaner.dedupe.buffer.size",
     .type = ConfigType::kLong,
     .preset = "16777216",
     .dynamic = true,
     .min = 1 << 20},
    {.name = "log.cleaner.enable", .type = ConfigType::kBoolean, .preset = "true"},
    {.name = "log.cleaner.io.max.bytes.per.second",
     .type = ConfigType::kDouble,
     .preset = "67108864",
     .dynamic = true,
     .min = 65536},
    {.name = "log.retention.check.interval.ms",
     .type = ConfigType::kLong,
     .preset = "300000",
     .min = 1,
     .max = kCentury},
    {.name = "log.scrub.bytes.per.second",
     .type = ConfigType::kLong,
     .preset = "8388608",
     .dynamic = true,
     .min = 0},
    {.name = "log.scrub.interval.ms",
     .type = ConfigType::kLong,
     .preset = "10000",
     .min = 1,
     .max = kCentury},
    {.name = "log.stall.timeout.ms",
     .type = ConfigType::kLong,
     .preset = "10000",
     .min = 1000,
     .max = kCentury},
    {.name = "max.connections",
     .type = ConfigType::kInt,
     .preset = "10000",
     .dynamic = true,
     .min = 0,
     .max = kIntMax},
    {.name = "max.connections.per.ip",
     .type = ConfigType::kInt,
     .preset = "2147483647",
     .dynamic = true,
     .min = 0,
     .max = kIntMax},
    {.name = "max.connections.per.ip.overrides", .preset = "", .dynamic = true},
    {.name = "num.partitions", .type = ConfigType::kInt, .preset = "1", .min = 1, .max = 100'000},
    {.name = "offset.metadata.max.bytes",
     .type = ConfigType::kInt,
     .preset = "4096",
     .min = 0,
     .max = 32'767},
    {.name = "offsets.retention.check.interval.ms",
     .type = ConfigType::kLong,
     .preset = "600000",
     .min = 1,
     .max = kCentury},
    {.name = "offsets.retention.minutes",
     .type = ConfigType::kInt,
     .preset = "2147483647",
     .min = 1,
     .max = kIntMax},
    {.name = "offsets.topic.num.partitions",
     .type = ConfigType::kInt,
     .preset = "1",
     .use = ConfigUse::kFixed},
    {.name = "offsets.topic.replication.factor",
     .type = ConfigType::kInt,
     .preset = "1",
     .use = ConfigUse::kFixed},
    {.name = "quota.window.num",
     .type = ConfigType::kInt,
     .preset = "11",
     .min = 1,
     .max = 1000000},
    {.name = "quota.window.size.seconds",
     .type = ConfigType::kInt,
     .preset = "1",
     .min = 1,
     .max = kIntMax},
    {.name = "socket.request.max.bytes",
     .type = ConfigType::kInt,
     .preset = "104857600",
     .min = 1024,
     .max = std::int64_t{1} << 30},
    {.name = "transaction.max.timeout.ms",
     .type = ConfigType::kInt,
     .preset = "900000",
     .min = 1,
     .max = kIntMax},
    {.name = "transaction.state.log.min.isr",
     .type = ConfigType::kInt,
     .preset = "1",
     .use = ConfigUse::kFixed},
    {.name = "transaction.state.log.num.partitions",
     .type = ConfigType::kInt,
     .preset = "1",
     .use = ConfigUse::kFixed},
    {.name = "transaction.state.log.replication.factor",
     .type = ConfigType::kInt,
     .preset = "1",
     .use = ConfigUse::kFixed},
    {.name = "transactional.id.expiration.ms",
     .type = ConfigType::kInt,
     .preset = "604800000",
     .min = 1,
     .max = kIntMax},
    // Longer units of what topics have in milliseconds.
    {.name = "log.retention.hours",
     .type = ConfigType::kInt,
     .preset = "-1",
     .use = ConfigUse::kTopic,
     .topic = "retention.ms",
     .unit = kHour,
     .min = -1,
     .max = kIntMax},
    {.name = "log.retention.minutes",
     .type = ConfigType::kInt,
     .use = ConfigUse::kTopic,
     .topic = "retention.ms",
     .unit = kHour / 60,
     .min = -1,
     .max = kIntMax},
    {.name = "log.roll.hours",
     .type = ConfigType::kInt,
     .preset = "168",
     .use = ConfigUse::kTopic,
     .topic = "segment.ms",
     .unit = kHour,
     .min = 1,
     .max = kIntMax},
    {.name = "log.roll.jitter.hours",
     .type = ConfigType::kInt,
     .preset = "0",
     .use = ConfigUse::kTopic,
     .topic = "segment.jitter.ms",
     .unit = kHour,
     .min = 0,
     .max = kIntMax},
});

/// Topic configs whose broker config has no default of its own: that of longer units holds.
constexpr std::array<std::string_view, 4> kNoPreset{"log.flush.interval.ms", "log.retention.ms",
                                                    "log.roll.jitter.ms", "log.roll.ms"};

std::vector<BrokerConfigDef> make_defs() {
  std::vector<BrokerConfigDef> out(kServerDefs.begin(), kServerDefs.end());
  for (const TopicConfigDef& t : topic_config_defs()) {
    if (t.broker_name.empty()) continue;
    BrokerConfigDef def;
    def.name = t.broker_name;
    def.type = t.type;
    if (std::ranges::find(kNoPreset, t.broker_name) == kNoPreset.end()) def.preset = t.preset;
    def.use = ConfigUse::kTopic;
    def.dynamic = true;
    def.topic = t.name;
    out.push_back(def);
  }
  std::ranges::sort(out, {}, &BrokerConfigDef::name);
  return out;
}

/// Names, and beginnings that end with a dot.
constexpr std::array kIdle = std::to_array<std::string_view>({
    "add.partitions.to.txn.",
    "alter.log.dirs.replication.quota.",
    "auto.leader.rebalance.enable",
    "background.threads",
    "broker.heartbeat.interval.ms",
    "broker.rack",
    "broker.session.timeout.ms",
    "controlled.shutdown.",
    "controller.",
    "delete.records.purgatory.purge.interval.requests",
    "fetch.purgatory.purge.interval.requests",
    "group.consumer.assignment.interval.ms",
    "group.consumer.max.assignment.interval.ms",
    "group.consumer.min.assignment.interval.ms",
    "group.coordinator.",
    "initial.broker.registration.timeout.ms",
    "inter.broker.listener.name",
    "inter.broker.protocol.version",
    "kafka.metrics.",
    "leader.imbalance.",
    "log.cleaner.io.buffer.load.factor",
    "log.cleaner.io.buffer.size",
    "log.cleaner.threads",
    "log.dir.failure.timeout.ms",
    "log.flush.offset.checkpoint.interval.ms",
    "log.flush.scheduler.interval.ms",
    "log.flush.start.offset.checkpoint.interval.ms",
    "max.incremental.fetch.session.cache.slots",
    "metadata.log.",
    "metadata.max.",
    "metric.reporters",
    "metrics.",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.alter.log.dirs.threads",
    "num.replica.fetchers",
    "offsets.commit.timeout.ms",
    "offsets.load.buffer.size",
    "offsets.topic.segment.bytes",
    "process.roles",
    "producer.purgatory.purge.interval.requests",
    "queued.max.request.bytes",
    "queued.max.requests",
    "replica.",
    "replication.quota.",
    "request.timeout.ms",
    "server.max.startup.time.ms",
    "share.coordinator.",
    "socket.connection.setup.",
    "socket.listen.backlog.size",
    "socket.receive.buffer.bytes",
    "socket.send.buffer.bytes",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms",
    "transaction.remove.expired.transaction.cleanup.interval.ms",
    "transaction.state.log.load.buffer.size",
    "transaction.state.log.segment.bytes",
    "zookeeper.",
});

Unexpected refuse(const BrokerConfigDef& def, std::string_view value, std::string_view reason) {
  return fail(Errc::kUsage, fmt::format("broker config '{}': '{}' {}", def.name, value, reason));
}

template <class Number>
std::optional<Number> parse(std::string_view text) {
  Number out{};
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), out);
  if (problem != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return out;
}

Result<void> validate_number(const BrokerConfigDef& def, std::string_view value) {
  if (def.type == ConfigType::kDouble) {
    const auto n = parse<double>(value);
    if (!n || !std::isfinite(*n)) return refuse(def, value, "is not a number");
    if (*n < static_cast<double>(def.min)) return refuse(def, value, "is too small");
    return {};
  }
  const auto n = parse<std::int64_t>(value);
  if (!n) return refuse(def, value, "is not an integer");
  if (*n >= def.min && *n <= def.max) return {};
  if (def.max == std::numeric_limits<std::int64_t>::max())
    return refuse(def, value, fmt::format("is less than {}", def.min));
  return refuse(def, value, fmt::format("is not between {} and {}", def.min, def.max));
}

Result<void> validate_text_config(const BrokerConfigDef& def, std::string_view value) {
  if (def.name == "max.connections.per.ip.overrides" && !parse_address_limits(value))
    return refuse(def, value, "is not a list of IP_ADDRESS:COUNT");
  if (def.choices.empty()) return {};
  const auto choices = config_entries(def.choices);
  const auto entries = config_entries(value);
  const bool list = def.type == ConfigType::kList;
  const auto known = [&](const std::string& e) { return std::ranges::count(choices, e) > 0; };
  if (!entries.empty() && (list || entries.size() == 1) && std::ranges::all_of(entries, known))
    return {};
  return refuse(def, value, fmt::format("is not {} of {}", list ? "a list" : "one", def.choices));
}

}  // namespace

std::vector<std::string> config_entries(std::string_view value) {
  std::vector<std::string> out;
  for (std::string_view entry : security::split_config(value)) {
    if (entry == "org.apache.kafka.coordinator.group.assignor.UniformAssignor") entry = "uniform";
    if (entry == "org.apache.kafka.coordinator.group.assignor.RangeAssignor") entry = "range";
    for (char& c : out.emplace_back(entry))
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return out;
}

std::span<const BrokerConfigDef> broker_config_defs() {
  static const std::vector<BrokerConfigDef> defs = make_defs();
  return defs;
}

const BrokerConfigDef* find_broker_config(std::string_view name) {
  const auto defs = broker_config_defs();
  const auto at = std::ranges::lower_bound(defs, name, {}, &BrokerConfigDef::name);
  return at != defs.end() && at->name == name ? &*at : nullptr;
}

std::span<const std::string_view> idle_broker_configs() {
  return kIdle;
}

bool is_idle_broker_config(std::string_view name) {
  return std::ranges::any_of(kIdle, [&](std::string_view idle) {
    return idle.ends_with('.') ? name.starts_with(idle) : name == idle;
  });
}

Result<void> validate_broker_config(const BrokerConfigDef& def, std::string_view value) {
  if (def.use == ConfigUse::kFixed) {
    if (value == def.preset) return {};
    return refuse(def, value,
                  fmt::format("is not supported; the value is fixed at {}", def.preset));
  }
  if (!def.topic.empty() && def.unit == 1) {
    if (const auto valid = validate_topic_config(def.topic, value); !valid)
      return fail(Errc::kUsage,
                  fmt::format("broker config '{}': {}", def.name, valid.error().message()));
    return {};
  }
  if (def.type == ConfigType::kString || def.type == ConfigType::kList)
    return validate_text_config(def, value);
  if (def.type != ConfigType::kBoolean) return validate_number(def, value);
  if (value == "true" || value == "false") return {};
  return refuse(def, value, "is neither true nor false");
}

std::vector<std::string_view> broker_config_names(std::string_view name) {
  if (name == "log.retention.ms") return {name, "log.retention.minutes", "log.retention.hours"};
  if (name == "log.retention.minutes") return {name, "log.retention.hours"};
  if (name == "log.roll.ms") return {name, "log.roll.hours"};
  if (name == "log.roll.jitter.ms") return {name, "log.roll.jitter.hours"};
  return {name};
}

}  // namespace spool::broker
