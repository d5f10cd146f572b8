#include "security/acl_index.h"

#include <algorithm>

namespace spool::security {

namespace {

constexpr std::uint32_t operation_bits(Operation operation) {
  return operation == Operation::kAll ? ~0U : 1U << static_cast<unsigned>(operation);
}

/// Only an ALLOW implies another operation.
constexpr std::uint32_t implied_bits(Operation operation) {
  switch (operation) {
    case Operation::kRead:
    case Operation::kWrite:
    case Operation::kDelete:
    case Operation::kAlter:
      return operation_bits(Operation::kDescribe);
    case Operation::kAlterConfigs:
      return operation_bits(Operation::kDescribeConfigs);
    default:
      return 0;
  }
}

}  // namespace

bool AclIndex::Rights::permits(Operation operation) const {
  return (allowed & ~denied & operation_bits(operation)) == operation_bits(operation);
}

void AclIndex::Patterns::add(const Acl& acl) {
  const std::uint32_t bits = operation_bits(acl.operation);
  const Rights added = acl.permission == Permission::kAllow
                           ? Rights{bits | implied_bits(acl.operation), 0}
                           : Rights{0, bits};
  total.add(added);
  if (acl.pattern == PatternType::kPrefixed) {
    prefixes[acl.name].add(added);
    prefix_lengths.insert(acl.name.size());
  } else {
    (acl.name == "*" ? wildcard : literals[acl.name]).add(added);
  }
}

AclIndex::Rights AclIndex::Patterns::match(std::string_view name, PatternType as) const {
  Rights out = wildcard;
  if (as == PatternType::kLiteral)
    if (const auto at = literals.find(name); at != literals.end()) out.add(at->second);
  for (const std::size_t length : prefix_lengths) {
    if (length > name.size()) break;
    if (const auto at = prefixes.find(name.substr(0, length)); at != prefixes.end())
      out.add(at->second);
  }
  return out;
}

AclIndex::AclIndex(std::set<Acl> acls) : acls_(std::move(acls)) {
  for (const Acl& acl : acls_) {
    const std::string_view host = *hosts_.insert(canonical_host(acl.host)).first;
    by_principal_[acl.principal][{acl.type, host}].add(acl);
    by_type_[acl.type].add(acl);
  }
}

AclIndex::Applicable AclIndex::applicable(const Access& access) const {
  Applicable out{};
  std::size_t count = 0;
  for (const std::string_view principal : {access.principal, std::string_view("User:*")}) {
    const auto own = by_principal_.find(principal);
    if (own == by_principal_.end()) continue;
    for (const std::string_view host : {access.host, std::string_view("*")})
      if (const auto at = own->second.find({access.type, host}); at != own->second.end())
        out[count++] = &at->second;
  }
  return out;
}

AclIndex::Rights AclIndex::rights(const Applicable& all, std::string_view name, PatternType as) {
  Rights out;
  for (const Patterns* patterns : all)
    if (patterns != nullptr) out.add(patterns->match(name, as));
  return out;
}

bool AclIndex::allows(const Access& access, std::string_view name) const {
  const Rights own = rights(applicable(access), name, PatternType::kLiteral);
  if (!own.empty() || !access.allow_if_no_acl) return own.permits(access.operation);
  const auto all = by_type_.find(access.type);
  return all == by_type_.end() || all->second.match(name, PatternType::kLiteral).empty();
}

bool AclIndex::allows_any(const Access& access) const {
  // Only wildcards match the empty name, so it stands for the names that no ACL mentions.
  if (allows(access, "")) return true;
  const Applicable all = applicable(access);
  const auto any_permits = [&](const auto& by_name, PatternType as) {
    return std::ranges::any_of(by_name, [&](const auto& entry) {
      return entry.second.permits(access.operation) &&
             rights(all, entry.first, as).permits(access.operation);
    });
  };
  return std::ranges::any_of(all, [&](const Patterns* patterns) {
    return patterns != nullptr &&
           (patterns->total.allowed & operation_bits(access.operation)) != 0 &&
           (any_permits(patterns->literals, PatternType::kLiteral) ||
            any_permits(patterns->prefixes, PatternType::kPrefixed));
  });
}

}  // namespace spool::security
