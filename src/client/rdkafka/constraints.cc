#include "client/rdkafka/constraints.h"

#include <algorithm>

#include "base/text_file.h"
#include "client/config/property_roles.h"

namespace spool::remote {
namespace {

/// A numeric property with librdkafka's default. An invalid value stays, for librdkafka to report.
struct NumericProperty {
  Settings& settings;
  const char* name;
  std::int64_t unset;

  [[nodiscard]] bool is_set() const { return settings.find(name) != nullptr; }
  [[nodiscard]] std::int64_t value() const {
    return number_property(settings, name).value_or(unset);
  }
  void raise_to(std::int64_t least) const { change(std::max(value(), least)); }
  void lower_to(std::int64_t most) const { change(std::min(value(), most)); }
  void change(std::int64_t to) const {
    if (to != value() && (!is_set() || number_property(settings, name)))
      settings.set(name, std::to_string(to));
  }
};

void fit_reconnects(Settings& settings) {
  const NumericProperty first{settings, "reconnect.backoff.ms", 100};
  const NumericProperty longest{settings, "reconnect.backoff.max.ms", 10'000};
  first.lower_to(longest.value());
}

void fit_session(Settings& settings, int rdkafka_version) {
  // With the consumer protocol the broker sets the session timeout, and 2.10 refuses the property.
  constexpr int kRefusesSessionTimeout = 0x020a0000;
  if (uses_consumer_protocol(settings, rdkafka_version) &&
      rdkafka_version >= kRefusesSessionTimeout)
    return;
  const NumericProperty poll{settings, "max.poll.interval.ms", 300'000};
  const NumericProperty session{settings, "session.timeout.ms", 45'000};
  if (!session.is_set()) session.lower_to(poll.value());
  poll.raise_to(session.value());
}

}  // namespace

void fit_defaults(const Settings& user, Properties& defaults) {
  const auto given = [&](std::string_view name, std::int64_t otherwise) {
    const std::string* const text = user.find(name);
    std::int32_t value = 0;
    return text != nullptr && number(*text, value) && value > 0 ? value : otherwise;
  };
  constexpr std::int64_t kResponseOverhead = 512;
  for (auto& [name, text] : defaults) {
    std::int64_t n = 0;
    if (!number(text, n)) continue;
    if (name == "fetch.max.bytes")
      n = std::max(std::min(n, given("receive.message.max.bytes", INT32_MAX) - kResponseOverhead),
                   given("message.max.bytes", 0));
    if (name == "reconnect.backoff.max.ms") n = std::max(n, given("reconnect.backoff.ms", 0));
    if (name == "linger.ms") n = std::min(n, given("message.timeout.ms", INT32_MAX) / 4);
    if (name == "transaction.timeout.ms") n = std::max(n, given("message.timeout.ms", 0));
    text = std::to_string(n);
  }
}

bool uses_consumer_protocol(const Settings& settings, int rdkafka_version) {
  constexpr int kHasConsumerProtocol = 0x02040000;
  const std::string* const protocol = settings.find("group.protocol");
  return protocol != nullptr && lower(*protocol) == "consumer" &&
         rdkafka_version >= kHasConsumerProtocol;
}

void fit_consumer(Settings& settings, int rdkafka_version) {
  constexpr std::int64_t kLeastMessageBytes = 1000;
  fit_reconnects(settings);
  fit_session(settings, rdkafka_version);
  const NumericProperty response{settings, "fetch.max.bytes", 52'428'800};
  const NumericProperty message{settings, "message.max.bytes", 1'000'000};
  response.raise_to(kLeastMessageBytes);
  if (response.is_set()) message.lower_to(response.value());
}

void fit_producer(Settings& settings) {
  fit_reconnects(settings);
  const NumericProperty linger{settings, "linger.ms", 5};
  const NumericProperty delivery{settings, "message.timeout.ms", 300'000};
  if (settings.find("transactional.id") != nullptr) {
    const NumericProperty transaction{settings, "transaction.timeout.ms", 60'000};
    if (delivery.is_set()) delivery.lower_to(transaction.value());
    if (linger.value() >= transaction.value()) linger.change(transaction.value() / 4);
  } else if (!delivery.is_set() && linger.value() >= delivery.value()) {
    delivery.change(linger.value() + delivery.value());
  }
}

}  // namespace spool::remote
