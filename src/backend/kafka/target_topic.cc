#include "backend/kafka/target_topic.h"

#include <fmt/format.h>

#include "backend/deletion/broker_defaults.h"
#include "client/config/settings.h"
#include "client/rdkafka/admin.h"

namespace spool {
namespace {

/// Each config as `prefix` and NAME=VALUE.
std::string listed_configs(const TopicSpec& spec, std::string_view prefix) {
  std::string out;
  for (const auto& [key, value] : spec.config.values())
    out.append(prefix).append(shell_word(fmt::format("{}={}", key, value)));
  return out;
}

/// Such as "3 partitions, retention.ms=-1".
std::string describe_spec(const TopicSpec& spec) {
  return fmt::format("{} partition{}{}", spec.partitions, spec.partitions == 1 ? "" : "s",
                     listed_configs(spec, ", "));
}

void report_new_topic(KafkaBackend& backend, const ProducerOptions& options,
                      const std::string& name, const TopicSpec& spec) {
  options.reporter.routine(fmt::format("created topic '{}' on the cluster at {}, with {}", name,
                                       backend.options().settings.servers, describe_spec(spec)));
  if (options.expects_new_topic) return;
  if (!backend.auto_creates)
    backend.auto_creates =
        !remote::is_false(broker_config(backend, "auto.create.topics.enable").value_or("true"));
  if (*backend.auto_creates) return;
  options.reporter.warning(
      fmt::format("created topic '{}', although the cluster has auto.create.topics.enable=false",
                  name),
      {"with -X allow.auto.create.topics=false, spool creates no topics",
       "if the name is a mistake, run: " + options.command("topics delete " + shell_word(name))});
}

}  // namespace

Result<void> create_target_topic(KafkaBackend& backend, const ProducerOptions& options,
                                 const std::string& name, const TopicSpec& spec) {
  const std::string create =
      fmt::format("topics create {} -p {}", shell_word(name), spec.partitions);
  if (!backend.may_create_targets)
    return fail(
        Errc::kNotFound,
        backend.options().missing_topic(name).context + ", and allow.auto.create.topics is false",
        {"to create it, run: " + options.command(create + listed_configs(spec, " -c "))});
  TRY_ASSIGN(remote::Client* const client, backend.client());
  const TopicConfig::Values configs = spec.config.marked_values();
  auto made = remote::Admin(*client).create_topic({name, spec.partitions, -1, configs}, false);
  if (made && !backend.node) report_new_topic(backend, options, name, spec);
  if (made || !refuses_topic(made.error())) return made;
  // A config of the user's that the cluster rejects is a usage error, as it is for a directory.
  if (made.error().code == Errc::kInvalid && !configs.empty() &&
      options.copy == ProducerOptions::Copy::kNothing)
    made.error().code = Errc::kUsage;
  // Without compaction, retention would delete keys that are still current.
  TopicSpec least;
  if (spec.config.compacts()) least.config.keep("cleanup.policy", configs.at("cleanup.policy"));
  return fail(
      made.error()
          .with_hint("spool asked for " + describe_spec(spec))
          .with_hint(
              "to create it with the cluster's limits and retention, have a permitted user run: " +
              options.command(create + listed_configs(least, " -c "))));
}

}  // namespace spool
