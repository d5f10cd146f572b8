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

  [[nodiscard]] bool is_range() const { return least <= most; }
  [[nodiscard]] bool has(std::string_view value) const {
    if (std::int64_t n = 0; is_range()) return number(value, n) && n >= least && n <= most;
    return words.empty() || (value.find(' ') == std::string_view::npos &&
                             words.find(fmt::format(" {} ", lower(value))) != std::string::npos);
  }
};

constexpr PropertyValues one_of(std::string_view words) {
  return {.words = words};
}

constexpr PropertyValues kAnyText;
constexpr PropertyValues kBoolean = one_of(" true t 1 false f 0 ");
constexpr PropertyValues kOnlyFalse = one_of(" false f 0 ");
constexpr PropertyValues kOnlyTrue = one_of(" true t 1 ");

constexpr PropertyUse kNativeConnect{PropertyRole::kConnect, true};
constexpr PropertyUse kNativeProduce{PropertyRole::kProduce, true};
constexpr PropertyUse kNativeFetch{PropertyRole::kFetch, true};
constexpr PropertyUse kLibrdkafkaProduce{PropertyRole::kProduce, false};
constexpr PropertyUse kLibrdkafkaFetch{PropertyRole::kFetch, false};
constexpr PropertyUse kMembership{PropertyRole::kGroup, false};

struct PropertyRow {
  std::string_view name;
  PropertyUse use;
  PropertyValues values;
};

/// The first row that has the name and the value applies.
constexpr auto kPropertyRows = std::to_array<PropertyRow>({
    {"client.id", kNativeConnect, kAnyText},
    {"connections.max.idle.ms", kNativeConnect, {0, INT32_MAX}},
    {"message.max.bytes", kNativeConnect, {1000, 1'000'000'000}},
    {"metadata.max.age.ms", kNativeConnect, {1, 86'400'000}},
    {"request.timeout.ms", kNativeConnect, {1, 900'000}},
    {"socket.connection.setup.timeout.ms", kNativeConnect, {1000, INT32_MAX}},
    {"socket.keepalive.enable", kNativeConnect, kBoolean},
    {"socket.timeout.ms", kNativeConnect, {10, 300'000}},

    {"acks", kNativeProduce, one_of(" all -1 1 ")},
    {"batch.size", kNativeProduce, {1, INT32_MAX}},
    {"compression.level", kNativeProduce, {-1, 12}},
    {"compression.type", kNativeProduce, one_of(" none gzip snappy lz4 zstd ")},
    {"enable.idempotence", kNativeProduce, kBoolean},
    {"linger.ms", kNativeProduce, {0, 900'000}},
    {"max.in.flight.requests.per.connection", kNativeProduce, {1, 1'000'000}},
    {"message.timeout.ms", kNativeProduce, {0, INT32_MAX}},
    {"partitioner", kNativeProduce, kAnyText},
    {"retries", kNativeProduce, {0, INT32_MAX}},
    {"retry.backoff.ms", kNativeProduce, {1, 300'000}},
    {"transaction.timeout.ms", kNativeProduce, {1000, INT32_MAX}},
    {"transactional.id", kNativeProduce, kAnyText},

    {"acks", kLibrdkafkaProduce, {0, 1000}},
    {"batch.num.messages", kLibrdkafkaProduce, {1, 1'000'000}},
    {"delivery.report.only.error", kLibrdkafkaProduce, kBoolean},
    {"enable.gapless.guarantee", kLibrdkafkaProduce, kBoolean},
    {"queue.buffering.backpressure.threshold", kLibrdkafkaProduce, {1, 1'000'000}},
    {"queue.buffering.max.kbytes", kLibrdkafkaProduce, {1, INT32_MAX}},
    {"queue.buffering.max.messages", kLibrdkafkaProduce, {0, INT32_MAX}},
    {"queuing.strategy", kLibrdkafkaProduce, one_of(" fifo lifo ")},
    {"sticky.partitioning.linger.ms", kLibrdkafkaProduce, {0, 900'000}},

    {"auto.offset.reset", kNativeFetch, kAnyText},
    {"check.crcs", kNativeFetch, kOnlyTrue},
    {"enable.auto.commit", kNativeFetch, kOnlyFalse},
    {"fetch.max.bytes", kNativeFetch, {0, 2'147'483'135}},
    {"fetch.message.max.bytes", kNativeFetch, {1, 1'000'000'000}},
    {"fetch.min.bytes", kNativeFetch, {1, 100'000'000}},
    {"fetch.wait.max.ms", kNativeFetch, {0, 300'000}},
    {"isolation.level", kNativeFetch, one_of(" read_committed read_uncommitted ")},

    {"auto.commit.interval.ms", kLibrdkafkaFetch, {0, 86'400'000}},
    {"check.crcs", kLibrdkafkaFetch, kBoolean},
    {"client.rack", kLibrdkafkaFetch, kAnyText},
    {"enable.auto.commit", kLibrdkafkaFetch, kBoolean},
    {"enable.auto.offset.store", kLibrdkafkaFetch, kBoolean},
    {"enable.partition.eof", kLibrdkafkaFetch, kBoolean},
    {"fetch.error.backoff.ms", kLibrdkafkaFetch, {0, 300'000}},
    {"group.id", kLibrdkafkaFetch, kAnyText},
    {"queued.max.messages.kbytes", kLibrdkafkaFetch, {1, 2'097'151}},
    {"queued.min.messages", kLibrdkafkaFetch, {1, 10'000'000}},

    {"coordinator.query.interval.ms", kMembership, {1, 3'600'000}},
    {"group.instance.id", kMembership, kAnyText},
    {"group.protocol", kMembership, kAnyText},
    {"heartbeat.interval.ms", kMembership, kAnyText},
    {"max.poll.interval.ms", kMembership, kAnyText},
    {"partition.assignment.strategy", kMembership, kAnyText},
    {"session.timeout.ms", kMembership, kAnyText},
});

const PropertyRow* find_row(std::string_view name, std::string_view value) {
  const auto* const row = std::ranges::find_if(
      kPropertyRows, [&](const PropertyRow& r) { return r.name == name && r.values.has(value); });
  return row == kPropertyRows.end() ? nullptr : row;
}

}  // namespace

PropertyUse property_use(std::string_view name, std::string_view value) {
  const PropertyRow* const row = find_row(name, value);
  return row == nullptr ? PropertyUse{} : row->use;
}

std::optional<std::int64_t> number_property(const Settings& settings, std::string_view name) {
  const std::string* const text = settings.find(name);
  std::int64_t value = 0;
  if (text == nullptr || find_row(name, *text) == nullptr || !number(*text, value))
    return std::nullopt;
  return value;
}

}  // namespace spool::remote
