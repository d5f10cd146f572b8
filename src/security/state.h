#pragma once
/// Users, ACLs and quotas as an immutable snapshot, and updates to them.

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "security/acl.h"

namespace spool::security {

/// The values are those of Kafka's protocol.
enum class ScramMechanism : std::int8_t { kSha256 = 1, kSha512 = 2 };

/// The strings hold raw bytes.
struct ScramVerifier {
  std::string salt = {};
  std::string stored_key = {};
  std::string server_key = {};
  std::int32_t iterations = 0;

  bool operator==(const ScramVerifier&) const = default;
};

/// In both members, nullopt means that the entity lacks the component, and "" means <default>.
struct QuotaEntity {
  std::optional<std::string> user = {};
  std::optional<std::string> client_id = {};

  auto operator<=>(const QuotaEntity&) const = default;
};

/// Updates that are applied in order, all or none. Deleting an absent item is no error.
struct Changes {
  struct Credential {
    std::string user;
    ScramMechanism mechanism = ScramMechanism::kSha256;
    std::optional<ScramVerifier> verifier = {};  ///< nullopt deletes
  };
  struct Quota {
    QuotaEntity entity;
    std::string key;                   ///< such as "producer_byte_rate"
    std::optional<double> value = {};  ///< nullopt deletes
  };
  std::vector<Credential> credentials = {};
  std::vector<Acl> delete_acls = {};
  std::vector<Acl> create_acls = {};
  std::vector<Quota> quotas = {};
};

class AclIndex;

/// Thread-safe.
class State {
 public:
  using Users = std::map<std::string, std::map<ScramMechanism, ScramVerifier>, std::less<>>;
  using Quotas = std::map<QuotaEntity, std::map<std::string, double, std::less<>>>;

  State();
  [[nodiscard]] State with(const Changes& changes) const;

  [[nodiscard]] const Users& users() const { return users_; }
  /// nullptr if there is none.
  [[nodiscard]] const ScramVerifier* verifier(std::string_view user,
                                              ScramMechanism mechanism) const;
  [[nodiscard]] const std::set<Acl>& acls() const;
  [[nodiscard]] std::vector<Acl> acls(const AclFilter& filter) const;
  [[nodiscard]] const AclIndex& acl_index() const { return *acls_; }
  [[nodiscard]] const Quotas& quotas() const { return quotas_; }

  /// Random bytes that are stored with the first change and are the same on all nodes; empty until
  /// then. Salts for unknown users are derived from them, so they are as stable as real salts.
  [[nodiscard]] const std::string& secret() const { return secret_; }
  void set_secret(std::string secret) { secret_.swap(secret); }

 private:
  Users users_;
  std::shared_ptr<const AclIndex> acls_;
  Quotas quotas_;
  std::string secret_;
};

using StatePtr = std::shared_ptr<const State>;
/// Computes changes from the latest state. It is called again after a concurrent change.
using Edit = std::function<Changes(const State&)>;

}  // namespace spool::security
