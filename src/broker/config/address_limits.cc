#include "broker/config/address_limits.h"

#include <arpa/inet.h>
#include <charconv>

#include "security/config_defs.h"

namespace spool::broker {

namespace {

/// The address before the last colon, in binary. IPv4 is mapped, as a dual-stack listener sees it.
std::optional<std::string> address_key(std::string_view entry) {
  std::string host(entry.substr(0, entry.rfind(':')));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  host = host.substr(0, host.find('%'));
  if (host.find(':') == std::string::npos && host.find('.') != std::string::npos)
    host = std::string("::ffff:").append(host);
  std::string out(sizeof(in6_addr), '\0');
  if (::inet_pton(AF_INET6, host.c_str(), out.data()) != 1) return std::nullopt;
  return out;
}

}  // namespace

std::optional<std::map<std::string, std::int32_t>> parse_address_limits(std::string_view text) {
  std::map<std::string, std::int32_t> out;
  for (const std::string_view entry : security::split_config(text)) {
    const auto key = address_key(entry);
    const char* const end = entry.data() + entry.size();
    std::int32_t count = -1;
    if (!key || std::from_chars(entry.data() + (entry.rfind(':') + 1), end, count).ptr != end ||
        count < 0)
      return std::nullopt;
    out[*key] = count;
  }
  return out;
}

bool AddressLimits::acquire(const Settings& settings, std::string_view peer) {
  const auto key = address_key(peer);
  if (!key) return true;
  const auto overrides = parse_address_limits(settings.value("max.connections.per.ip.overrides"));
  const std::int64_t limit = overrides && overrides->contains(*key)
                                 ? overrides->at(*key)
                                 : settings.number("max.connections.per.ip");
  const std::lock_guard guard(mutex_);
  if (limit == 0 || counts_[*key] >= limit) return false;
  ++counts_[*key];
  return true;
}

void AddressLimits::release(std::string_view peer) {
  const std::lock_guard guard(mutex_);
  const auto at = counts_.find(address_key(peer).value_or(""));
  if (at != counts_.end() && --at->second == 0) counts_.erase(at);
}

}  // namespace spool::broker
