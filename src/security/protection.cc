#include "security/protection.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"
#include "log/place.h"
#include "security/config_defs.h"

namespace spool::security {
namespace {

Result<Protection> read_protection(const LogEnv& env) {
  const std::string path = join_path(env.root, kProtectionFile);
  Protection out;
  const auto text = read_file(env.fs, path);
  if (!text && text.error().code == Errc::kNotFound) return out;
  if (!text) return fail(text.error());
  TRY_ASSIGN(std::string_view body, version_1_body(*text, "protection", path));
  while (!body.empty()) {
    const std::string_view line = next_line(body);
    if (line == "authorizer") out.authorizer = true;
    if (line == "authentication") out.authentication = true;
  }
  return out;
}

}  // namespace

Result<void> check_protection(const LogEnv& env, Protection now) {
  const std::string confirm =
      fmt::format("to serve it as it is configured now, add -c authorizer.class.name={}",
                  now.authorizer ? parse_config_name("authorizer.class.name").def->choices : "");
  const auto last = read_protection(env);
  if (!last) return fail(last.error().with_hint(confirm));
  const bool lacks_authorizer = last->authorizer && !now.authorizer;
  const bool lacks_authentication = last->authentication && !now.authentication;
  if (!lacks_authorizer && !lacks_authentication) return {};
  return fail(Errc::kConflict,
              fmt::format("'{}' was last served with {}{}{}, which this broker would lack",
                          env.root, lacks_authorizer ? "an authorizer" : "",
                          lacks_authorizer && lacks_authentication ? " and " : "",
                          lacks_authentication ? "authentication on every listener" : ""),
              {"give the security options again, such as --sasl, --tls-client-ca or --properties",
               confirm});
}

Result<void> record_protection(const LogEnv& env, Protection now) {
  if (const auto last = read_protection(env); last && *last == now) return {};
  const std::string text =
      fmt::format("spool protection 1\n{}{}", now.authorizer ? "authorizer\n" : "",
                  now.authentication ? "authentication\n" : "");
  return replace_file(env.fs, join_path(env.root, kProtectionFile), with_checksum(text),
                      env.file_mode, Durability::kNamed);
}

}  // namespace spool::security
