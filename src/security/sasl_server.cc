#include "security/sasl_server.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/encoding.h"

namespace spool::security {

namespace {

constexpr std::string_view kBase36 = "0123456789abcdefghijklmnopqrstuvwxyz";
constexpr std::size_t kSaslFieldsMax = 64;

/// Empty if there are more than kSaslFieldsMax fields.
std::vector<std::string_view> sasl_fields(std::string_view token, char separator) {
  std::vector<std::string_view> fields;
  while (fields.size() < kSaslFieldsMax) {
    const std::size_t end = token.find(separator);
    fields.push_back(token.substr(0, end));
    if (end == std::string_view::npos) return fields;
    token.remove_prefix(end + 1);
  }
  return {};
}

/// Empty unless `field` is `name=VALUE`.
std::string_view scram_attribute(std::string_view field, char name) {
  return field.size() > 2 && field[0] == name && field[1] == '=' ? field.substr(2) : "";
}

/// Unknown extensions are ignored, except for mandatory ones and Kafka's delegation tokens.
bool is_ignorable_extension(std::string_view field) {
  const std::size_t equals = field.find('=');
  if (equals == 0 || equals == std::string_view::npos || field.starts_with("m=")) return false;
  return !field.starts_with("tokenauth=") || field == "tokenauth=false";
}

/// Kafka's Java tools make a salt by printing 130 random bits in base 36.
bool is_java_salt(std::string_view salt) {
  return salt.size() >= 22 && salt.size() <= 26 &&
         salt.find_first_not_of(kBase36) == std::string_view::npos;
}

std::string java_salt(std::string_view random) {
  std::vector<unsigned char> digits(random.begin(), random.begin() + 17);  // base 256
  digits[0] &= 3;
  std::string out;
  while (std::any_of(digits.begin(), digits.end(), [](unsigned char d) { return d != 0; })) {
    std::size_t rest = 0;
    for (unsigned char& digit : digits) {
      rest = rest << 8 | digit;
      digit = static_cast<unsigned char>(rest / kBase36.size());
      rest %= kBase36.size();
    }
    out += kBase36[rest];
  }
  return {out.rbegin(), out.rend()};
}

/// A verifier that no password matches. It is stable for a name, and has the iteration count and
/// the form of salt of some real user, because the client sees both.
ScramVerifier decoy_verifier(const ScramCrypto& crypto, const State& state, std::string_view user) {
  using Form = std::pair<std::int32_t, std::size_t>;  // iterations; salt bytes, or 0 for Java's
  std::set<Form> forms;
  for (const auto& entry : state.users()) {
    const auto found = entry.second.find(crypto.mechanism());
    if (found == entry.second.end()) continue;
    const ScramVerifier& real = found->second;
    forms.insert({real.iterations, is_java_salt(real.salt) ? 0 : real.salt.size()});
  }
  // Rendezvous hashing: a new form changes the choice for as few names as possible.
  const std::string key = crypto.hmac(state.secret(), user);
  std::pair<std::string, Form> best{"", {kScramIterationsMin, kScramSaltBytes}};
  for (const Form& form : forms)
    best = std::max(best, {crypto.hmac(key, fmt::format("{} {}", form.first, form.second)), form});
  const auto [iterations, salt_bytes] = best.second;
  std::string salt = crypto.hmac(key, best.first);
  while (salt.size() < salt_bytes)
    salt += crypto.hmac(key, salt);
  const std::string no_key(crypto.hash_bytes(), '\0');
  return {salt_bytes == 0 ? java_salt(salt) : salt.substr(0, salt_bytes), no_key, no_key,
          iterations};
}

ScramVerifier verifier_or_decoy(const ScramCrypto& crypto, const State& state,
                                std::string_view user) {
  const ScramVerifier decoy = decoy_verifier(crypto, state, user);  // always, to take equal time
  const ScramVerifier* const real = state.verifier(user, crypto.mechanism());
  return real != nullptr ? *real : decoy;
}

class PlainServer final : public SaslServer {
 public:
  explicit PlainServer(const Passwords* passwords) : passwords_(passwords) {}

 private:
  Result<std::string> step(std::string_view token, const State& state) override {
    const auto fields = sasl_fields(token, '\0');
    if (fields.size() != 3 || fields[1].empty() || fields[2].empty())
      return fail(Errc::kDenied, "malformed PLAIN message");
    TRY(claim(fields[1], fields[0]));
    TRY_ASSIGN(const bool verified,
               passwords_ != nullptr ? is_configured(fields[2]) : is_stored(fields[2], state));
    TRY(conclude(verified));
    return std::string();
  }

  /// Compares hashes, so that the time does not reveal the password's length.
  Result<bool> is_configured(std::string_view password) const {
    TRY_ASSIGN(const ScramCrypto crypto, ScramCrypto::load(ScramMechanism::kSha512));
    const auto found = passwords_->find(user());
    const bool known = found != passwords_->end();
    const std::string_view expected = known ? found->second : std::string_view();
    return crypto.equal(crypto.hash(password), crypto.hash(expected)) && known;
  }

  /// A failure always tries both mechanisms, whichever the user has.
  Result<bool> is_stored(std::string_view password, const State& state) const {
    for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
      TRY_ASSIGN(const ScramCrypto crypto, ScramCrypto::load(mechanism));
      const ScramVerifier stored = verifier_or_decoy(crypto, state, user());
      const std::string salted = crypto.salted_password(password, stored.salt, stored.iterations);
      const ScramVerifier given = crypto.verifier(salted, stored.salt, stored.iterations);
      if (crypto.equal(given.stored_key, stored.stored_key)) return true;
    }
    return false;
  }

  const Passwords* const passwords_;
};

class ScramServer final : public SaslServer {
 public:
  ScramServer(ScramMechanism mechanism, std::string nonce)
      : mechanism_(mechanism), nonce_(std::move(nonce)) {}

 private:
  Result<std::string> step(std::string_view token, const State& state) override {
    TRY_ASSIGN(const ScramCrypto crypto, ScramCrypto::load(mechanism_));
    if (token.find('\0') != std::string_view::npos) return malformed();
    return transcript_.empty() ? challenge(crypto, token, state) : check_proof(crypto, token);
  }

  static Result<std::string> malformed() { return fail(Errc::kDenied, "malformed SCRAM message"); }

  /// `token` is n,[a=NAME],n=NAME,r=NONCE[,EXTENSION...]
  Result<std::string> challenge(const ScramCrypto& crypto, std::string_view token,
                                const State& state) {
    const auto fields = sasl_fields(token, ',');
    if (fields.size() < 4) return malformed();
    // "y": the client supports channel binding, and has seen that the server does not.
    if (fields[0] != "n" && fields[0] != "y")
      return fail(Errc::kDenied, "SCRAM channel binding is not supported");
    const auto name = unescape_scram_name(scram_attribute(fields[2], 'n'));
    const auto acts_as =
        fields[1].empty() ? name : unescape_scram_name(scram_attribute(fields[1], 'a'));
    client_nonce_ = scram_attribute(fields[3], 'r');
    if (!name || !acts_as || client_nonce_.empty() ||
        std::any_of(client_nonce_.begin(), client_nonce_.end(),
                    [](char c) { return c < '!' || c > '~'; }))
      return malformed();
    TRY(claim(*name, *acts_as));
    if (!std::all_of(fields.begin() + 4, fields.end(), is_ignorable_extension))
      return fail(Errc::kDenied, "unsupported SCRAM extension");

    verifier_ = verifier_or_decoy(crypto, state, user());
    nonce_ = client_nonce_ + (nonce_.empty() ? crypto.new_nonce() : nonce_);
    std::string response =
        fmt::format("r={},s={},i={}", nonce_, to_base64(verifier_.salt), verifier_.iterations);
    const std::size_t header_bytes = fields[0].size() + fields[1].size() + 2;
    binding_ = to_base64(token.substr(0, header_bytes));
    transcript_ = fmt::format("{},{},", token.substr(header_bytes), response);
    return response;
  }

  /// `token` is c=BINDING,r=NONCE[,EXTENSION...],p=PROOF
  Result<std::string> check_proof(const ScramCrypto& crypto, std::string_view token) {
    const auto fields = sasl_fields(token, ',');
    if (fields.size() < 3) return malformed();
    const auto proof = from_base64(scram_attribute(fields.back(), 'p'));
    if (!proof || scram_attribute(fields[0], 'c') != binding_ ||
        !std::all_of(fields.begin() + 2, fields.end() - 1, is_ignorable_extension))
      return malformed();
    // librdkafka before 2.6.1 sends its own part twice.
    const std::string_view nonce = scram_attribute(fields[1], 'r');
    if (nonce != nonce_ && nonce != client_nonce_ + nonce_)
      return fail(Errc::kDenied, "the SCRAM nonce does not match");
    transcript_ += token.substr(0, token.rfind(','));
    TRY(conclude(crypto.verify(verifier_, transcript_, *proof)));
    return "v=" + to_base64(crypto.hmac(verifier_.server_key, transcript_));
  }

  const ScramMechanism mechanism_;
  std::string nonce_;
  std::string client_nonce_;
  std::string binding_;
  std::string transcript_;
  ScramVerifier verifier_;
};

}  // namespace

Result<std::string> SaslServer::evaluate(std::string_view token, const State& state) {
  if (complete_ || failed_) return fail(Errc::kDenied, "the SASL exchange has ended");
  auto response = step(token, state);
  failed_ = !response;
  return response;
}

Result<void> SaslServer::claim(std::string_view name, std::string_view authorization_id) {
  user_ = name;
  if (authorization_id.empty() || authorization_id == name) return {};
  return fail(Errc::kDenied, "the authorization id differs from the user name");
}

Result<void> SaslServer::conclude(bool verified) {
  if (!verified) return fail(Errc::kDenied, "unknown user or wrong password");
  complete_ = true;
  return {};
}

std::unique_ptr<SaslServer> plain_server(const Passwords* passwords) {
  return std::make_unique<PlainServer>(passwords);
}

std::unique_ptr<SaslServer> scram_server(ScramMechanism mechanism, std::string nonce) {
  return std::make_unique<ScramServer>(mechanism, std::move(nonce));
}

}  // namespace spool::security
