#pragma once
/// Kafka's ssl.principal.mapping.rules: from a certificate's subject to a user name.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool::security {

/// Immutable and cheap to copy. Default-constructed, it is DEFAULT: the name is the subject.
class PrincipalRules {
 public:
  /// Reads a comma-separated list of `RULE:pattern/replacement/[LU]` and `DEFAULT`.
  [[nodiscard]] static Result<PrincipalRules> parse(std::string_view text);

  /// The name, without "User:", by the first rule that matches. Errc::kDenied if none does.
  [[nodiscard]] Result<std::string> map(std::string_view subject) const;

 private:
  struct Rule;
  std::vector<std::shared_ptr<const Rule>> rules_;
  bool has_default_ = true;
};

}  // namespace spool::security
