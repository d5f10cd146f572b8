#include "client/config/delivery.h"

#include "client/config/java_config.h"
#include "client/config/property_roles.h"

namespace spool::remote {

void configure_delivery(const std::string& transactional_id, const std::optional<std::string>& acks,
                        ClientOptions& client) {
  auto& forced = client.overrides;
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

}  // namespace spool::remote
