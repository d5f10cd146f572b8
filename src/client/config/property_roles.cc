#include "client/config/property_roles.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool::remote {
namespace {

/// The values that librdkafka accepts: a range of integers, some words, or else any text.
struct PropertyValues {
  std::int64_t least = 0;
  std::int64_t most = -1;
  std::string_view words = {};  ///< in lower case, each between spaces
  bool is_list = false;         ///< of words, separated by commas

  [[nodiscard]] bool is_range() const { return least <= most; }
  [[nodiscard]] bool has(std::string_view value) const {
    if (std::int64_t n = 0; is_range()) return number(value, n) && n >= least && n <= most;
    if (!is_list) return words.empty() || has_word(value);
    while (!value.empty()) {
      const std::string_view item = value.substr(0, value.find_first_of(", "));
      if (!item.empty() && !has_word(item)) return false;
      value.remove_prefix(std::min(item.size() + 1, value.size()));
    }
    return true;
  }
  [[nodiscard]] bool has_word(std::string_view word) const {
    return word.find(' ') == std::string_view::npos &&
           words.find(fmt::format(" {} ", lower(word))) != std::string::npos;
  }
};

constexpr PropertyValues one_of(std::string_view words) {
  return {.words = words};
}

constexpr PropertyValues list_of(std::string_view words) {
  return {.words = words, .is_list = true};
}

constexpr PropertyValues kAnyText;
constexpr PropertyValues kBoolean = one_of(" true false t f 1 0 ");
constexpr PropertyValues kJavaInt{0, INT32_MAX};
constexpr PropertyValues kJavaLong{0, INT64_MAX};
constexpr PropertyValues kJavaPositive{1, INT32_MAX};
constexpr std::string_view kEmptyWord = "  ";

constexpr PropertyUse kNativeConnect{PropertyRole::kConnect, NativeSupport::kHonoured};
constexpr PropertyUse kNativeProduce{PropertyRole::kProduce, NativeSupport::kHonoured};
constexpr PropertyUse kNativeFetch{PropertyRole::kFetch, NativeSupport::kHonoured};
constexpr PropertyUse kUnneededConnect{PropertyRole::kConnect, NativeSupport::kUnneeded};
constexpr PropertyUse kUnneededProduce{PropertyRole::kProduce, NativeSupport::kUnneeded};
constexpr PropertyUse kUnneededFetch{PropertyRole::kFetch, NativeSupport::kUnneeded};
constexpr PropertyUse kMembership{PropertyRole::kGroup, NativeSupport::kMissing};

struct PropertyRow {
  std::string_view name;
  PropertyUse use;
  PropertyValues values;
  PropertyValues java = {};        ///< Java's range, where it is wider
  std::string_view defaults = {};  ///< the words that do not select librdkafka
};

constexpr PropertyRow needs_librdkafka(std::string_view name, PropertyRole role,
                                       PropertyValues values, std::string_view defaults) {
  return {name, {role, NativeSupport::kMissing}, values, {}, defaults};
}

/// The first row that has the name and the value applies.
constexpr auto kPropertyRows = std::to_array<PropertyRow>({
    {"client.id", kNativeConnect, kAnyText},
    {"connections.max.idle.ms", kNativeConnect, {0, INT32_MAX}, {INT64_MIN, INT64_MAX}},
    {"message.max.bytes", kNativeConnect, {1000, 1'000'000'000}, kJavaInt},
    {"metadata.max.age.ms", kNativeConnect, {1, 86'400'000}, kJavaLong},
    {"request.timeout.ms", kNativeConnect, {1, 900'000}, kJavaInt},
    {"socket.connection.setup.timeout.ms", kNativeConnect, {1000, INT32_MAX}, kJavaLong},
    {"socket.keepalive.enable", kNativeConnect, kBoolean},
    {"socket.timeout.ms", kNativeConnect, {10, 300'000}},

    {"acks", kNativeProduce, one_of(" all -1 1 ")},
    {"batch.size", kNativeProduce, {1, INT32_MAX}, kJavaInt},
    {"compression.gzip.level", kNativeProduce, {-1, 9}},
    {"compression.level", kNativeProduce, {-1, 12}},
    {"compression.lz4.level", kNativeProduce, {1, 17}},
    {"compression.type", kNativeProduce, one_of(" none gzip snappy lz4 zstd ")},
    {"compression.zstd.level", kNativeProduce, {-131'072, 22}},
    {"enable.idempotence", kNativeProduce, kBoolean},
    {"linger.ms", kNativeProduce, {0, 900'000}, kJavaLong},
    {"max.in.flight.requests.per.connection", kNativeProduce, {1, 1'000'000}, kJavaPositive},
    {"message.timeout.ms", kNativeProduce, {0, INT32_MAX}},
    {"partitioner", kNativeProduce, kAnyText},
    {"retries", kNativeProduce, {0, INT32_MAX}},
    {"retry.backoff.max.ms", kNativeProduce, {1, 300'000}, kJavaLong},
    {"retry.backoff.ms", kNativeProduce, {1, 300'000}, kJavaLong},
    {"transaction.timeout.ms", kNativeProduce, {1000, INT32_MAX}, kJavaPositive},
    {"transactional.id", kNativeProduce, kAnyText},

    {"auto.offset.reset", kNativeFetch, kAnyText},
    {"fetch.max.bytes", kNativeFetch, {0, 2'147'483'135}, kJavaInt},
    {"fetch.message.max.bytes", kNativeFetch, {1, 1'000'000'000}, kJavaInt},
    {"fetch.min.bytes", kNativeFetch, {1, 100'000'000}, kJavaInt},
    {"fetch.wait.max.ms", kNativeFetch, {0, 300'000}, kJavaInt},
    {"isolation.level", kNativeFetch, one_of(" read_committed read_uncommitted ")},

    // spool's guarantees decide these; see delivery.h.
    {"delivery.report.only.error", kNativeProduce, kBoolean},
    {"enable.gapless.guarantee", kNativeProduce, kBoolean},
    {"queuing.strategy", kNativeProduce, one_of(" fifo lifo ")},
    {"allow.auto.create.topics", kNativeFetch, kBoolean},
    {"check.crcs", kNativeFetch, kBoolean},
    {"enable.auto.commit", kNativeFetch, kBoolean},
    {"enable.auto.offset.store", kNativeFetch, kBoolean},
    {"enable.partition.eof", kNativeFetch, kBoolean},
    {"group.id", kNativeFetch, kAnyText},

    // Buffers and batches. The clients differ in more than speed, so tuning must not choose one.
    {"receive.message.max.bytes", kUnneededConnect, {1000, INT32_MAX}},
    {"socket.receive.buffer.bytes", kUnneededConnect, {0, 100'000'000}},
    {"socket.send.buffer.bytes", kUnneededConnect, {0, 100'000'000}},
    {"batch.num.messages", kUnneededProduce, {1, 1'000'000}},
    {"message.copy.max.bytes", kUnneededProduce, {0, 1'000'000'000}},
    {"queue.buffering.backpressure.threshold", kUnneededProduce, {1, 1'000'000}},
    {"queue.buffering.max.kbytes", kUnneededProduce, {1, INT32_MAX}},
    {"queue.buffering.max.messages", kUnneededProduce, {0, INT32_MAX}},
    {"fetch.queue.backoff.ms", kUnneededFetch, {0, 300'000}},
    {"queued.max.messages.kbytes", kUnneededFetch, {1, 2'097'151}},
    {"queued.min.messages", kUnneededFetch, {1, 10'000'000}},

    // Refreshing and reconnecting
    {"api.version.fallback.ms", kUnneededConnect, {0, 604'800'000}},
    {"broker.address.ttl", kUnneededConnect, {0, 86'400'000}},
    {"metadata.recovery.rebootstrap.trigger.ms", kUnneededConnect, {0, INT32_MAX}, kJavaLong},
    {"metadata.recovery.strategy", kUnneededConnect, one_of(" none rebootstrap ")},
    {"reconnect.backoff.jitter.ms", kUnneededConnect, {0, 3'600'000}},
    {"reconnect.backoff.max.ms", kUnneededConnect, {0, 3'600'000}, kJavaLong},
    {"reconnect.backoff.ms", kUnneededConnect, {0, 3'600'000}, kJavaLong},
    {"sasl.kerberos.min.time.before.relogin", kUnneededConnect, {0, 86'400'000}, kJavaLong},
    {"socket.max.fails", kUnneededConnect, {0, 1'000'000}},
    {"topic.metadata.propagation.max.ms", kUnneededConnect, {0, 3'600'000}},
    {"topic.metadata.refresh.fast.cnt", kUnneededConnect, {0, 1000}},
    {"topic.metadata.refresh.fast.interval.ms", kUnneededConnect, {1, 60'000}},
    {"topic.metadata.refresh.interval.ms", kUnneededConnect, {-1, 3'600'000}},
    {"topic.metadata.refresh.sparse", kUnneededConnect, kBoolean},

    // Logging and metrics
    {"client.software.name", kUnneededConnect, kAnyText},
    {"client.software.version", kUnneededConnect, kAnyText},
    {"debug", kUnneededConnect,
     list_of(" generic broker topic metadata feature queue msg protocol cgrp security fetch"
             " interceptor plugin consumer admin eos mock assignor conf telemetry all ")},
    {"enable.metrics.push", kUnneededConnect, kBoolean},
    {"log.connection.close", kUnneededConnect, kBoolean},
    {"log.queue", kUnneededConnect, kBoolean},
    {"log.thread.name", kUnneededConnect, kBoolean},
    {"log_level", kUnneededConnect, {0, 7}},
    {"statistics.interval.ms", kUnneededConnect, {0, 86'400'000}},

    // Obsolete, or for parts of librdkafka that spool does not use
    {"builtin.features", kUnneededConnect,
     list_of(" gzip snappy ssl sasl regex lz4 sasl_gssapi sasl_plain sasl_scram plugins zstd"
             " sasl_oauthbearer http oidc ")},
    {"enable.random.seed", kUnneededConnect, kBoolean},
    {"metadata.request.timeout.ms", kUnneededConnect, {10, 900'000}},
    {"socket.blocking.max.ms", kUnneededConnect, {1, 60'000}},
    {"produce.offset.report", kUnneededProduce, kBoolean},
    {"sticky.partitioning.linger.ms", kUnneededProduce, {0, 900'000}},
    {"auto.commit.interval.ms", kUnneededFetch, {0, 86'400'000}, kJavaInt},
    {"consume.callback.max.messages", kUnneededFetch, {0, 1'000'000}},
    {"offset.store.path", kUnneededFetch, kAnyText},
    {"offset.store.sync.interval.ms", kUnneededFetch, {-1, 86'400'000}},
    // False is librdkafka's default, and true is what the native client does.
    {"socket.nagle.disable", kUnneededConnect, kBoolean},
    // With TLS, unsupported_security() reports it.
    {"ssl.engine.location", kUnneededConnect, kAnyText},

    needs_librdkafka("api.version.request", PropertyRole::kConnect, kBoolean, " true t 1 "),
    needs_librdkafka("api.version.request.timeout.ms", PropertyRole::kConnect, {1, 300'000},
                     " 10000 "),
    needs_librdkafka("broker.address.family", PropertyRole::kConnect, one_of(" any v4 v6 "),
                     " any "),
    needs_librdkafka("broker.version.fallback", PropertyRole::kConnect, kAnyText,
                     " 0.10.0 0.10.0.0 "),
    needs_librdkafka("client.dns.lookup", PropertyRole::kConnect,
                     one_of(" use_all_dns_ips resolve_canonical_bootstrap_servers_only "),
                     " use_all_dns_ips "),
    needs_librdkafka("enabled_events", PropertyRole::kConnect, {0, INT32_MAX}, " 0 "),
    needs_librdkafka("internal.termination.signal", PropertyRole::kConnect, {0, 128}, " 0 "),
    needs_librdkafka("plugin.library.paths", PropertyRole::kConnect, kAnyText, kEmptyWord),
    needs_librdkafka("topic.blacklist", PropertyRole::kConnect, kAnyText, kEmptyWord),
    needs_librdkafka("acks", PropertyRole::kProduce, {0, 1000}, {}),
    needs_librdkafka("client.rack", PropertyRole::kFetch, kAnyText, kEmptyWord),
    needs_librdkafka("fetch.error.backoff.ms", PropertyRole::kFetch, {0, 300'000}, " 500 "),
    needs_librdkafka("offset.store.method", PropertyRole::kFetch, one_of(" none file broker "),
                     " broker "),

    {"coordinator.query.interval.ms", kMembership, {1, 3'600'000}},
    {"group.instance.id", kMembership, kAnyText},
    {"group.protocol", kMembership, one_of(" classic consumer ")},
    {"group.protocol.type", kMembership, kAnyText},
    {"group.remote.assignor", kMembership, kAnyText},
    {"heartbeat.interval.ms", kMembership, {1, 3'600'000}, kJavaInt},
    {"max.poll.interval.ms", kMembership, {1, 86'400'000}, kJavaPositive},
    {"partition.assignment.strategy", kMembership,
     list_of(" range roundrobin cooperative-sticky ")},
    {"session.timeout.ms", kMembership, {1, 3'600'000}, kJavaPositive},
});

const PropertyRow* find_row(std::string_view name) {
  const auto* const row = std::ranges::find(kPropertyRows, name, &PropertyRow::name);
  return row == kPropertyRows.end() ? nullptr : row;
}

const PropertyRow* find_row(std::string_view name, std::string_view value) {
  const auto* const row = std::ranges::find_if(
      kPropertyRows, [&](const PropertyRow& r) { return r.name == name && r.values.has(value); });
  return row == kPropertyRows.end() ? nullptr : row;
}

}  // namespace

PropertyUse property_use(std::string_view name, std::string_view value) {
  if (const PropertyRow* const row = find_row(name, value))
    return {row->use.role,
            one_of(row->defaults).has_word(value) ? NativeSupport::kUnneeded : row->use.native};
  const PropertyRow* const named = find_row(name);
  return named != nullptr && named->use.role == PropertyRole::kGroup ? named->use : PropertyUse{};
}

std::optional<std::string> expected_values(std::string_view name, std::string_view value) {
  const PropertyRow* const row = find_row(name);
  if (row == nullptr || find_row(name, value) != nullptr) return std::nullopt;
  const PropertyValues& values = row->values;
  if (values.is_range()) return fmt::format("a number from {} to {}", values.least, values.most);
  return fmt::format("{} of:{}", values.is_list ? "a list" : "one",
                     values.words.substr(0, values.words.size() - 1));
}

std::optional<std::string> invalid_value_warning(std::string_view name, std::string_view value) {
  const auto expected = expected_values(name, value);
  if (!expected) return std::nullopt;
  return fmt::format("property {} must be {}", name, *expected);
}

bool is_codec_level(std::string_view name) {
  return name == "compression.gzip.level" || name == "compression.lz4.level" ||
         name == "compression.zstd.level";
}

std::optional<std::int64_t> nearest_to_java_value(std::string_view name, std::int64_t value) {
  const PropertyRow* const row = find_row(name);
  if (row == nullptr || value < row->java.least || value > row->java.most) return std::nullopt;
  const std::int64_t nearest = std::clamp(value, row->values.least, row->values.most);
  return nearest == value ? std::nullopt : std::optional(nearest);
}

std::optional<std::int64_t> number_property(const Settings& settings, std::string_view name) {
  const std::string* const text = settings.find(name);
  std::int64_t value = 0;
  if (text == nullptr || find_row(name, *text) == nullptr || !number(*text, value))
    return std::nullopt;
  return value;
}

}  // namespace spool::remote
