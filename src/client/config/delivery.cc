#include "client/config/delivery.h"

#include <fmt/format.h>

#include "client/config/java_config.h"
#include "client/config/property_roles.h"

namespace spool::remote {

void configure_delivery(const std::string& transactional_id, const std::optional<std::string>& acks,
                        bool reports, ClientOptions& client) {
  auto& forced = client.overrides;
  forced.push_back({"queuing.strategy", "fifo", "records are stored in input order"});
  forced.push_back(
      {"delivery.report.only.error", reports ? "false" : "true", "--report controls reports"});
  const std::string in_flight = "max.in.flight.requests.per.connection";
  const bool no_retries = number_property(client.settings, "retries") == 0;
  const auto limit_in_flight = [&] {
    if (number_property(client.settings, in_flight) > 5)
      forced.push_back({in_flight, "5", "brokers keep records in order for at most 5 requests"});
  };
  client.presets.insert(client.presets.begin(), {{"acks", "all"}, {"enable.idempotence", "true"}});
  if (!configured_partitioner(client.settings))
    forced.push_back(
        {"partitioner", "", "spool has no such partitioner (see produce --partitioner)"});
  if (!transactional_id.empty()) {
    limit_in_flight();
    if (no_retries) forced.push_back({"retries", "", "transactions need retries"});
    // This is librdkafka's default; as a preset it grows with delivery.timeout.ms.
    client.presets.emplace(client.presets.begin(), "transaction.timeout.ms", "60000");
    forced.push_back({"transactional.id", transactional_id, "spool chooses its own"});
    forced.push_back({"acks", acks.value_or("all"), "transactions need acks=all"});
    forced.push_back({"enable.idempotence", "true", "transactions need idempotence"});
    return;
  }
  if (acks) forced.push_back({"acks", *acks});
  if (no_retries) client.presets.emplace_back("enable.idempotence", "false");
  const Settings chosen = resolve(client.presets, client.settings, forced).settings;
  const std::string chosen_acks = lower(*chosen.find("acks"));
  const bool all = chosen_acks == "all" || chosen_acks == "-1";
  if (!all) forced.push_back({"enable.idempotence", "false", "idempotence needs acks=all"});
  if (all && !is_false(*chosen.find("enable.idempotence"))) {
    limit_in_flight();
    forced.push_back(
        {"enable.gapless.guarantee", "true", "a refused batch is sent again in order"});
  } else if (chosen_acks != "0") {
    forced.push_back({in_flight, "1", "without idempotence a retry would reorder records"});
  }
}

std::optional<int> codec_level(std::optional<int> flag, const Settings& settings, Codec codec) {
  constexpr int kZlibDefault = 6;
  const auto level =
      number_property(settings, fmt::format("compression.{}.level", codec_name(codec)));
  if (flag || !level) return flag;
  return codec == Codec::kGzip && *level == -1 ? kZlibDefault : static_cast<int>(*level);
}

std::vector<Override> consumer_guarantees() {
  constexpr std::string_view kCommits =
      "offsets are committed only for delivered records (see --commit)";
  return {
      {"enable.partition.eof", "true", "spool must detect the end of a partition"},
      {"enable.auto.commit", "false", kCommits},
      {"enable.auto.offset.store", "false", kCommits},
      {"check.crcs", "true", "corrupt records are never delivered"},
  };
}

Override no_group() {
  return {"group.id", "", "only consume -g selects a consumer group"};
}

Override no_topic_creation() {
  return {"allow.auto.create.topics", "false", "looking up a topic must not create it"};
}

}  // namespace spool::remote
