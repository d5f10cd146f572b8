#pragma once
/// The users, ACLs and quotas of a directory or a cluster.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "security/state.h"

namespace spool {

class Backend;

/// For one thread. Every change is idempotent, so it can be repeated after a failure.
class SecurityAdmin {
 public:
  /// The iteration count of each of a user's credentials.
  using Credentials = std::map<security::ScramMechanism, std::int32_t>;
  using Users = std::map<std::string, Credentials>;
  using Acls = std::vector<security::Acl>;
  using QuotaChanges = std::vector<security::Changes::Quota>;

  virtual ~SecurityAdmin() = default;

  [[nodiscard]] virtual Result<Users> users() = 0;
  /// Replaces all credentials of the user; an empty `wanted` deletes the user.
  [[nodiscard]] virtual Result<void> set_user(const std::string& user, const std::string& password,
                                              const Credentials& wanted) = 0;

  // Errc::kUnsupported if a cluster has no authorizer.
  [[nodiscard]] virtual Result<Acls> acls() = 0;
  [[nodiscard]] virtual Result<void> create_acls(const Acls& list) = 0;
  [[nodiscard]] virtual Result<void> delete_acls(const Acls& list) = 0;

  [[nodiscard]] virtual Result<security::State::Quotas> quotas() = 0;
  /// There must be at least one change, and all must be for the same entity.
  [[nodiscard]] virtual Result<void> alter_quotas(const QuotaChanges& changes) = 0;
};

/// The backend must outlive the result.
[[nodiscard]] Result<std::unique_ptr<SecurityAdmin>> open_security_admin(Backend& backend);

}  // namespace spool
