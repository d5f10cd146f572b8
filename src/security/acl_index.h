#pragma once
/// Authorization by the rules of Kafka's StandardAuthorizer. ACLs are indexed by principal, host
/// and resource, so a decision takes a few lookups however many there are.

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "security/acl.h"

namespace spool::security {

struct Access {
  std::string_view principal;
  std::string_view host;  ///< a canonical_host()
  Operation operation = Operation::kUnknown;
  ResourceType type = ResourceType::kUnknown;
  bool allow_if_no_acl = false;  ///< for a resource that no ACL of any principal matches
};

/// Immutable.
class AclIndex {
 public:
  /// The ACLs must be valid.
  explicit AclIndex(std::set<Acl> acls);
  AclIndex(const AclIndex&) = delete;
  AclIndex& operator=(const AclIndex&) = delete;

  [[nodiscard]] const std::set<Acl>& acls() const { return acls_; }
  [[nodiscard]] bool allows(const Access& access, std::string_view name) const;
  /// Whether at least one resource of the type is allowed, existing or not.
  [[nodiscard]] bool allows_any(const Access& access) const;

 private:
  /// Bit masks of operations.
  struct Rights {
    std::uint32_t allowed = 0;
    std::uint32_t denied = 0;

    void add(Rights other) {
      allowed |= other.allowed;
      denied |= other.denied;
    }
    [[nodiscard]] bool empty() const { return (allowed | denied) == 0; }
    [[nodiscard]] bool permits(Operation operation) const;
  };
  struct Patterns {
    Rights wildcard;
    Rights total;  ///< of all patterns
    std::unordered_map<std::string_view, Rights> literals;
    std::unordered_map<std::string_view, Rights> prefixes;
    std::set<std::size_t> prefix_lengths;

    void add(const Acl& acl);
    /// With kPrefixed, the rights that hold for every name that starts with `name`.
    [[nodiscard]] Rights match(std::string_view name, PatternType as) const;
  };
  using ByTypeAndHost = std::map<std::pair<ResourceType, std::string_view>, Patterns>;
  /// The patterns of a principal and of User:*, each for one host and for all. Some may be null.
  using Applicable = std::array<const Patterns*, 4>;

  [[nodiscard]] Applicable applicable(const Access& access) const;
  [[nodiscard]] static Rights rights(const Applicable& all, std::string_view name, PatternType as);

  // The views point into acls_ and hosts_.
  std::set<Acl> acls_;
  std::set<std::string> hosts_;
  std::unordered_map<std::string_view, ByTypeAndHost> by_principal_;
  std::map<ResourceType, Patterns> by_type_;
};

}  // namespace spool::security
