#include "security/acl.h"

#include <arpa/inet.h>
#include <array>
#include <initializer_list>

#include <fmt/format.h>

#include "base/printable.h"

namespace spool::security {

namespace {

/// The longest string that every version of DescribeAcls can return.
constexpr std::size_t kAclTextBytesMax = 32'767;

template <class Enum>
std::string_view enum_name(Enum value, std::initializer_list<std::string_view> from_one) {
  const auto index = static_cast<std::size_t>(value) - 1;
  return index < from_one.size() ? from_one.begin()[index] : "UNKNOWN";
}

template <class Enum>
Result<void> check_enum(Enum value, std::string_view field, bool filter) {
  const std::string_view name = name_of(value);
  if (name == "UNKNOWN")
    return fail(Errc::kInvalid, fmt::format("unknown {} {}", field, static_cast<int>(value)));
  if (!filter && (name == "ANY" || name == "MATCH"))
    return fail(Errc::kInvalid, fmt::format("the {} {} is valid only in filters", field, name));
  return {};
}

template <class Binding>
Result<void> check_enums(const Binding& binding, bool filter) {
  TRY(check_enum(binding.type, "resource type", filter));
  TRY(check_enum(binding.pattern, "pattern type", filter));
  TRY(check_enum(binding.operation, "operation", filter));
  return check_enum(binding.permission, "permission type", filter);
}

}  // namespace

std::string_view name_of(ResourceType type) {
  return enum_name(
      type, {"ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"});
}

std::string_view name_of(PatternType pattern) {
  return enum_name(pattern, {"ANY", "MATCH", "LITERAL", "PREFIXED"});
}

std::string_view name_of(Permission permission) {
  return enum_name(permission, {"ANY", "DENY", "ALLOW"});
}

std::string_view name_of(Operation operation) {
  return enum_name(operation,
                   {"ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE",
                    "CLUSTER_ACTION", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE",
                    "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT"});
}

bool AclFilter::matches(const Acl& acl) const {
  if (type != ResourceType::kAny && type != acl.type) return false;
  if (operation != Operation::kAny && operation != acl.operation) return false;
  if (permission != Permission::kAny && permission != acl.permission) return false;
  if (principal && *principal != acl.principal) return false;
  // Every spelling of an address grants access, so every spelling must revoke it.
  if (host && *host != acl.host && canonical_host(*host) != canonical_host(acl.host)) return false;
  if (pattern != PatternType::kMatch)
    return (pattern == PatternType::kAny || pattern == acl.pattern) && (!name || *name == acl.name);
  if (!name) return true;
  if (acl.pattern == PatternType::kPrefixed) return name->starts_with(acl.name);
  return *name == acl.name || acl.name == "*";
}

Result<void> validate(const Acl& acl) {
  TRY(check_enums(acl, false));
  for (const std::string* text : {&acl.name, &acl.principal, &acl.host})
    if (text->size() > kAclTextBytesMax)
      return fail(
          Errc::kInvalid,
          fmt::format("the resource name, principal and host may each have {} bytes at most",
                      kAclTextBytesMax));
  if (acl.name.empty()) return fail(Errc::kInvalid, "the resource name must not be empty");
  if (acl.type == ResourceType::kCluster && acl.name != kClusterResource)
    return fail(Errc::kInvalid,
                fmt::format("the cluster resource must be named '{}'", kClusterResource));
  if (acl.principal.find(':') == std::string::npos)
    return fail(Errc::kInvalid,
                fmt::format("invalid principal '{}': expected TYPE:NAME, such as User:alice",
                            printable(acl.principal.substr(0, 200))));
  return {};
}

Result<void> validate(const AclFilter& filter) {
  return check_enums(filter, true);
}

std::string canonical_host(std::string_view host) {
  if (host.find(':') == std::string_view::npos) return std::string(host);
  std::string_view bare = host;
  if (bare.starts_with('[') && bare.ends_with(']')) bare = bare.substr(1, bare.size() - 2);
  const std::string without_zone(bare.substr(0, bare.find('%')));
  in6_addr address{};
  if (without_zone.find('\0') != std::string::npos ||
      ::inet_pton(AF_INET6, without_zone.c_str(), &address) != 1)
    return std::string(host);
  std::array<char, INET6_ADDRSTRLEN> buffer{};
  ::inet_ntop(AF_INET6, &address, buffer.data(), INET6_ADDRSTRLEN);
  std::string_view text = buffer.data();
  constexpr std::string_view kMapped = "::ffff:";
  if (text.starts_with(kMapped) && text.find('.') != std::string_view::npos)
    text.remove_prefix(kMapped.size());
  return std::string(text);
}

}  // namespace spool::security
