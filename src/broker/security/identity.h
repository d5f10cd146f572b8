#pragma once
/// The client behind a request, as ACLs and quotas see it.

#include <string>
#include <string_view>

namespace spool::broker {

struct Identity {
  std::string principal;  ///< "User:alice"; "User:ANONYMOUS" without a login or a certificate
  std::string host;       ///< the client's IP address, without port or brackets
  bool trusted = false;   ///< connected through spool.sock, which file permissions govern

  /// The principal without its type.
  [[nodiscard]] std::string_view user() const {
    return std::string_view(principal).substr(principal.find(':') + 1);
  }
};

}  // namespace spool::broker
