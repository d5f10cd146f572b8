#include "produce/cluster_topic.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/clock.h"
#include "remote/admin.h"

namespace spool {

namespace {

constexpr std::int64_t kTopicKnownMs = 10'000;
constexpr int kTopicTickMs = 20;

}  // namespace

Result<TopicLimits> find_or_create(remote::Client& asking, const std::string& name,
                                   const ProduceOptions& options) {
  remote::Admin admin(asking);
  const auto configs = admin.topic_configs(name);
  TopicLimits out;
  if (configs) {
    if (const auto max = configs->find("max.message.bytes"); max != configs->end()) {
      TRY_ASSIGN(const std::int64_t bytes,
                 read_number("max.message.bytes", max->second.value, 0, INT32_MAX));
      out.message_bytes_max = static_cast<std::size_t>(bytes);
    }
    const auto policy = configs->find("cleanup.policy");
    out.needs_key =
        policy != configs->end() && policy->second.value.find("compact") != std::string::npos;
    return out;
  }
  // Who may write need not be allowed to see configs.
  if (configs.error().code == Errc::kDenied) return out;
  if (configs.error().code != Errc::kNotFound || !options.create) return fail(configs.error());
  if (options.partition && *options.partition >= PartitionId(options.new_partitions))
    return fail(
        Errc::kNotFound,
        fmt::format("topic '{}' does not exist, and would have no partition {} (--partitions "
                    "makes more than {})",
                    name, options.partition->value(), options.new_partitions));
  const remote::NewTopic topic{name, options.new_partitions, -1, options.new_config.values()};
  const auto made = admin.create_topic(topic, false);
  if (!made && made.error().code != Errc::kExists) return fail(made.error());
  out.made = true;
  if (const auto max = options.new_config.max_message_bytes())
    out.message_bytes_max = static_cast<std::size_t>(*max);
  out.needs_key = options.new_config.compacts();
  return out;
}

Result<std::int32_t> partition_count(remote::Client& client, const std::string& name, bool made,
                                     const std::function<bool(int ms)>& wait) {
  for (const std::int64_t begin = steady_ms();;) {
    const auto metadata = client.metadata(name);
    const bool patient = made && steady_ms() - begin < kTopicKnownMs;
    if (!metadata && (metadata.error().code != Errc::kNotFound || !patient))
      return fail(metadata.error());
    if (metadata) {
      const auto& partitions = metadata->topics.front().partitions;
      const bool led = !partitions.empty() &&
                       std::all_of(partitions.begin(), partitions.end(),
                                   [](const remote::PartitionMeta& p) { return p.leader >= 0; });
      if (led || !patient) return static_cast<std::int32_t>(partitions.size());
    }
    if (!wait(kTopicTickMs)) return fail(Errc::kCancelled, "cancelled");
  }
}

}  // namespace spool
