// DescribeUserScramCredentials and AlterUserScramCredentials, and SASL requests outside a login.
// Session handles those within one.

#include <map>
#include <string>

#include <fmt/format.h>

#include "broker/handlers/handlers.h"
#include "broker/security/security_service.h"
#include "security/scram.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

constexpr std::size_t kScramSaltBytesMax = 1024;
constexpr std::string_view kNoSuchCredential = "the user has no such SCRAM credential";
constexpr std::string_view kRepeatedUser = "a user may appear only once in a request";

struct CredentialUpdate : AdminStatus {
  security::Changes::Credential credential;
};
using CredentialUpdates = std::map<std::string, CredentialUpdate>;  ///< by user

/// Returns nullptr if the user's update is refused. As in Kafka, the first error stands.
CredentialUpdate* add_credential_update(CredentialUpdates& updates, std::string_view user,
                                        std::int8_t mechanism) {
  const auto [entry, added] = updates.try_emplace(std::string(user));
  CredentialUpdate& update = entry->second;
  if (update.error != ErrorCode::kNone) return nullptr;
  if (!added) {
    update.refuse(ErrorCode::kDuplicateResource, std::string(kRepeatedUser));
  } else if (user.empty()) {
    update.refuse(ErrorCode::kUnacceptableCredential, "the user name must not be empty");
  } else if (mechanism != kafka::kScramSha256 && mechanism != kafka::kScramSha512) {
    update.refuse(ErrorCode::kUnsupportedSaslMechanism, "unknown SCRAM mechanism");
  } else {
    update.credential = {entry->first, static_cast<security::ScramMechanism>(mechanism)};
    return &update;
  }
  return nullptr;
}

void set_verifier(CredentialUpdate& update,
                  const kafka::AlterUserScramCredentialsRequest::Upsertion& upsertion) {
  using security::kScramIterationsMax;
  using security::kScramIterationsMin;
  if (upsertion.iterations < kScramIterationsMin || upsertion.iterations > kScramIterationsMax)
    return update.refuse(ErrorCode::kUnacceptableCredential,
                         fmt::format("the iteration count must be from {} to {}",
                                     kScramIterationsMin, kScramIterationsMax));
  if (upsertion.salt.empty() || upsertion.salt.size() > kScramSaltBytesMax)
    return update.refuse(ErrorCode::kUnacceptableCredential,
                         fmt::format("the salt must have 1 to {} bytes", kScramSaltBytesMax));
  if (upsertion.salted_password.empty())
    return update.refuse(ErrorCode::kUnacceptableCredential,
                         "the salted password must not be empty");
  const auto crypto = security::ScramCrypto::load(update.credential.mechanism);
  if (!crypto) return update.refuse(ErrorCode::kUnknownServerError, crypto.error().message());
  update.credential.verifier = crypto->verifier(as_text(upsertion.salted_password),
                                                as_text(upsertion.salt), upsertion.iterations);
}

void apply_credential_updates(const Context& context, const CredentialUpdates& requested) {
  CredentialUpdates updates = requested;
  const AdminStatus stored = context.broker.security().change([&](const security::State& state) {
    updates = requested;
    security::Changes changes;
    for (auto& [user, update] : updates) {
      if (update.error != ErrorCode::kNone) continue;
      const auto& credential = update.credential;
      if (credential.verifier || state.verifier(user, credential.mechanism) != nullptr) {
        changes.credentials.push_back(credential);
      } else {
        update.refuse(ErrorCode::kResourceNotFound, std::string(kNoSuchCredential));
      }
    }
    return changes;
  });
  kafka::AlterUserScramCredentialsResponse out;
  for (const auto& [user, update] : updates) {
    const AdminStatus& status = update.error == ErrorCode::kNone ? stored : update;
    out.results.push_back({user, status.error, status.message});
    if (status.error == ErrorCode::kNone) out.results.back().error_message.reset();
  }
  context.reply(out);
}

}  // namespace

void handle(const Context& context, const kafka::SaslHandshakeRequest&) {
  kafka::SaslHandshakeResponse out;
  out.error_code = ErrorCode::kIllegalSaslState;
  context.reply(out);
}

void handle(const Context& context, const kafka::SaslAuthenticateRequest&) {
  kafka::SaslAuthenticateResponse out;
  out.error_code = ErrorCode::kIllegalSaslState;
  out.error_message = "this listener does not use SASL, or the client has already logged in";
  context.reply(out);
}

void handle(const Context& context, const kafka::DescribeUserScramCredentialsRequest& request) {
  const security::StatePtr state = context.broker.security().last_state();
  std::map<std::string_view, std::size_t> mentions;
  if (request.users)
    for (const auto& user : *request.users)
      ++mentions[user.name];
  if (mentions.empty())
    for (const auto& user : state->users())
      ++mentions[user.first];
  kafka::DescribeUserScramCredentialsResponse out;
  out.error_message.reset();
  for (const auto& [user, count] : mentions) {
    const auto found = state->users().find(user);
    if (count > 1) {
      out.results.push_back({user, ErrorCode::kDuplicateResource, kRepeatedUser, {}});
    } else if (found == state->users().end()) {
      out.results.push_back({user, ErrorCode::kResourceNotFound, kNoSuchCredential, {}});
    } else {
      out.results.push_back({user, ErrorCode::kNone, std::nullopt, {}});
      for (const auto& [mechanism, verifier] : found->second)
        out.results.back().credential_infos.push_back(
            {static_cast<std::int8_t>(mechanism), verifier.iterations});
    }
  }
  context.reply(out);
}

void handle(const Context& context, const kafka::AlterUserScramCredentialsRequest& request) {
  CredentialUpdates updates;
  for (const auto& deletion : request.deletions)
    add_credential_update(updates, deletion.name, deletion.mechanism);
  for (const auto& upsertion : request.upsertions)
    if (auto* const update = add_credential_update(updates, upsertion.name, upsertion.mechanism))
      set_verifier(*update, upsertion);
  context.broker.metadata().run(
      [context, updates = std::move(updates)] { apply_credential_updates(context, updates); });
}

}  // namespace spool::broker
