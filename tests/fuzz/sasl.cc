// The input is one or two tokens, split at the first newline and sent to every SASL mechanism.

#include <string>

#include "base/check.h"
#include "fuzz/targets.h"
#include "security/sasl_server.h"

namespace spool::test {

namespace {

using security::ScramMechanism;

security::State state_with_one_user() {
  security::Changes changes;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const auto crypto = security::ScramCrypto::load(mechanism).value();
    changes.credentials.push_back(
        {"user", mechanism,
         crypto.verifier(crypto.salted_password("pencil", "salt", 1), "salt", 1)});
  }
  return security::State().with(changes);
}

bool completes_login(security::SaslServer& server, std::string_view tokens) {
  static const security::State kState = state_with_one_user();
  const std::size_t end = tokens.find('\n');
  const bool accepted = server.evaluate(tokens.substr(0, end), kState).has_value();
  if (end != std::string_view::npos) (void)server.evaluate(tokens.substr(end + 1), kState);
  CHECK(!server.complete() || (accepted && server.user() == "user"));
  return server.complete();
}

}  // namespace

void fuzz_sasl(std::string_view input) {
  using std::string_view_literals::operator""sv;
  const security::Passwords passwords{{"user", "pencil"}};
  const std::string_view first = input.substr(0, input.find('\n'));
  const bool valid = first == "\0user\0pencil"sv || first == "user\0user\0pencil"sv;
  CHECK(completes_login(*security::plain_server(&passwords), input) == valid);
  CHECK(completes_login(*security::plain_server(nullptr), input) == valid);
  // The corpus has one correct proof, and it fits no other messages.
  CHECK(completes_login(*security::scram_server(ScramMechanism::kSha256, "S"), input) ==
        (input == "n,,n=user,r=C\nc=biws,r=CS,p=9xIPeLdYCN+vHawEd7TUCJ7pj4LvQ3LPeBf9NiZtFfM="));
  CHECK(!completes_login(*security::scram_server(ScramMechanism::kSha512, "S"), input));
  CHECK(security::unescape_scram_name(security::escape_scram_name(input)).value_or("") == input);
}

}  // namespace spool::test
