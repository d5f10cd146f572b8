#pragma once
/// Our own connections to a cluster, for what librdkafka does not do, or does slowly. They reach it
/// as the same properties say: with TLS, and with a login by a password or a token.

#include <memory>
#include <string_view>

#include "client/config/client_options.h"
#include "client/config/property_roles.h"
#include "client/connection.h"

namespace spool::remote {

/// Errc::kUsage names the property that librdkafka would heed and our connections cannot, or the
/// file that one names and that does not read; the text begins with `what`, which is then not done.
/// Of the options it is settings and give_up that count.
[[nodiscard]] Result<client::Connection::Options> own_connections(const ClientOptions& options,
                                                                  std::string_view what);

/// The names of the properties for `role`, or for every connection, that only librdkafka honours,
/// separated by commas: those that select it, or else those that do not.
[[nodiscard]] std::string librdkafka_only_properties(
    const Settings& settings, PropertyRole role, NativeSupport support = NativeSupport::kMissing);
/// Whether librdkafka needs the native client to connect: for a token, a route, an inline
/// certificate chain, a truststore without a root, IANA cipher names or a minimum TLS version.
[[nodiscard]] bool needs_native_connections(const Settings& settings);

[[nodiscard]] bool is_bootstrap(const Settings& settings, const net::Address& address);
/// Of the property connect.to. Errc::kUsage.
[[nodiscard]] Result<std::vector<client::Route>> read_routes(const Settings& settings);

/// Errc::kUsage names a TLS property or a SASL mechanism that neither client can use.
[[nodiscard]] Result<void> check_security(const Settings& settings);
/// The first security property that the native client cannot honour.
[[nodiscard]] std::optional<std::string> unsupported_security(const Settings& settings);
/// Whether the properties ask for a login by SCRAM, and for nothing that our connections do not
/// know.
[[nodiscard]] bool logs_in_by_scram(const Settings& settings);

/// Whether a property is about who is let in, and who is trusted.
[[nodiscard]] bool is_of_security(std::string_view name);

/// As connect_first(), with the settings' servers and then `others`.
[[nodiscard]] Result<std::unique_ptr<client::Connection>> connect_any(
    const Settings& settings, const client::Connection::Options& options,
    const std::vector<net::Address>& others = {});

}  // namespace spool::remote
