#pragma once
/// What `spool serve users`, `acls` and `quotas` have in common.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backend/security_admin.h"
#include "cli/table.h"
#include "endpoint/endpoint.h"

namespace spool {

struct SecurityCall {
  const Args& args;
  Endpoint endpoint;
  std::string_view action;
  std::vector<std::string> words;  ///< after the action
  std::unique_ptr<Backend> backend = {};
  std::unique_ptr<SecurityAdmin> admin = {};

  /// Sets `admin`. Call it after checking the options, so that a usage error creates nothing.
  [[nodiscard]] Result<void> open();
  /// Prints in the format of --format and returns the exit status.
  [[nodiscard]] int print(Table table) const;
  /// Shows the rows and asks, unless --yes was given. Errc::kCancelled if the answer is no.
  [[nodiscard]] Result<void> confirm_delete(Table table, std::string_view what) const;
  /// The values of a repeatable option, each split at commas.
  [[nodiscard]] std::vector<std::string> comma_list(OptionName option) const;
};

/// Ignores case, '-' and '_': DescribeConfigs, describe-configs and DESCRIBE_CONFIGS are the same.
[[nodiscard]] bool same_keyword(std::string_view a, std::string_view b);

[[nodiscard]] Result<int> serve_users(SecurityCall& call);
[[nodiscard]] Result<int> serve_acls(SecurityCall& call);
[[nodiscard]] Result<int> serve_quotas(SecurityCall& call);

}  // namespace spool
