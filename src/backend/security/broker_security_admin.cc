#include "backend/security/broker_security_admin.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "protocol/errors.h"
#include "protocol/messages/acls.h"
#include "protocol/messages/quotas.h"
#include "protocol/messages/sasl.h"
#include "security/scram.h"

namespace spool {
namespace {

/// Kafka's controller limits the number of records that one request may write.
constexpr std::size_t kAclsPerRequest = 1000;

/// What a request is for, and the operation on the cluster that it requires.
struct AdminTask {
  std::string what;
  std::string_view operation;

  /// `part` has an error code and a message.
  [[nodiscard]] Result<void> check(const auto& part) const {
    const kafka::ErrorCode code = part.error_code;
    if (code == kafka::ErrorCode::kNone) return {};
    if (code == kafka::ErrorCode::kSecurityDisabled)
      return fail(Errc::kUnsupported,
                  fmt::format("cannot {}: the broker does not enforce ACLs", what),
                  {"start it with --sasl, --tls-client-ca or authorizer.class.name"});
    std::string message(part.error_message.value_or(""));
    if (code == kafka::ErrorCode::kClusterAuthorizationFailed)
      message = fmt::format("not authorized: this needs {} on the cluster", operation);
    return fail(kafka::error_of(code, "cannot " + what, message));
  }

  [[nodiscard]] Result<void> check_each(const auto& parts, std::size_t expected) const {
    for (const auto& part : parts)
      TRY(check(part));
    if (parts.size() == expected) return {};
    return fail(Errc::kIo, fmt::format("cannot {}: the broker's reply is incomplete", what));
  }
};

/// The creations or exact filters for one request; both have the same fields.
template <class Entry>
std::vector<Entry> acl_entries(const SecurityAdmin::Acls& acls, std::size_t from) {
  const auto code = [](auto value) { return static_cast<std::int8_t>(value); };
  std::vector<Entry> out;
  for (std::size_t i = from; i < std::min(from + kAclsPerRequest, acls.size()); ++i) {
    const security::Acl& a = acls[i];
    out.push_back({code(a.type), a.name, code(a.pattern), a.principal, a.host, code(a.operation),
                   code(a.permission)});
  }
  return out;
}

class BrokerSecurityAdmin final : public SecurityAdmin {
 public:
  explicit BrokerSecurityAdmin(remote::AdminChannel channel) : channel_(std::move(channel)) {}

  Result<Users> users() override {
    const AdminTask task{"list users", "DESCRIBE"};
    // Empty and null both mean all users, but Kafka sends no reply when it denies a null list.
    const kafka::DescribeUserScramCredentialsRequest request{};
    TRY_ASSIGN(const auto reply,
               describe<kafka::DescribeUserScramCredentialsResponse>(request, task));
    Users out;
    for (const auto& result : reply.results) {
      TRY(task.check(result));
      for (const auto& info : result.credential_infos)
        out[std::string(result.user)][security::ScramMechanism{info.mechanism}] = info.iterations;
    }
    return out;
  }

  Result<void> set_user(const std::string& user, const std::string& password,
                        const Credentials& wanted) override {
    // A request may name a user only once. Write before deleting, so that a failure in between
    // cannot lock the user out.
    auto first = security::ScramMechanism::kSha256;
    auto second = security::ScramMechanism::kSha512;
    if (!wanted.contains(first)) std::swap(first, second);
    // Deleting the last credential closes the user's connections, and this may be one of them.
    if (wanted.empty()) {
      TRY_ASSIGN(Users present, users());
      if (!present[user].contains(second)) std::swap(first, second);
    }
    TRY(set_credential(user, password, wanted, first));
    auto done = set_credential(user, password, wanted, second);
    if (!done)
      done.error().context.insert(
          0, "only one SCRAM mechanism was updated, so an old password may still work: ");
    return done;
  }

  Result<Acls> acls() override {
    constexpr auto kAnyValue = static_cast<std::int8_t>(security::Operation::kAny);
    const kafka::DescribeAclsRequest request{kAnyValue,    std::nullopt, kAnyValue, std::nullopt,
                                             std::nullopt, kAnyValue,    kAnyValue};
    const AdminTask task{"list ACLs", "DESCRIBE"};
    TRY_ASSIGN(const auto reply, describe<kafka::DescribeAclsResponse>(request, task));
    Acls out;
    for (const auto& r : reply.resources)
      for (const auto& a : r.acls)
        out.push_back({security::ResourceType{r.resource_type}, std::string(r.resource_name),
                       security::PatternType{r.pattern_type}, std::string(a.principal),
                       std::string(a.host), security::Operation{a.operation},
                       security::Permission{a.permission_type}});
    return out;
  }

  Result<void> create_acls(const Acls& list) override {
    const AdminTask task{"create ACLs", "ALTER"};
    for (std::size_t i = 0; i < list.size(); i += kAclsPerRequest) {
      const kafka::CreateAclsRequest request{
          acl_entries<kafka::CreateAclsRequest::Creation>(list, i)};
      const auto check = [&](const auto& r) {
        return task.check_each(r.results, request.creations.size());
      };
      TRY(channel_.call<kafka::CreateAclsResponse>(request, check));
    }
    return {};
  }

  Result<void> delete_acls(const Acls& list) override {
    const AdminTask task{"delete ACLs", "ALTER"};
    for (std::size_t i = 0; i < list.size(); i += kAclsPerRequest) {
      const kafka::DeleteAclsRequest request{
          acl_entries<kafka::DeleteAclsRequest::Filter>(list, i)};
      const auto check = [&](const auto& r) -> Result<void> {
        for (const auto& result : r.filter_results)
          for (const auto& acl : result.matching_acls)
            TRY(task.check(acl));
        return task.check_each(r.filter_results, request.filters.size());
      };
      TRY(channel_.call<kafka::DeleteAclsResponse>(request, check));
    }
    return {};
  }

  Result<security::State::Quotas> quotas() override {
    const AdminTask task{"list quotas", "DESCRIBE_CONFIGS"};
    TRY_ASSIGN(const auto reply, describe<kafka::DescribeClientQuotasResponse>(
                                     kafka::DescribeClientQuotasRequest{}, task));
    security::State::Quotas out;
    if (!reply.entries) return out;
    for (const auto& entry : *reply.entries) {
      security::QuotaEntity entity;
      for (const kafka::QuotaEntity& part : entry.entity) {
        if (part.entity_type == "user") entity.user = part.entity_name.value_or("");
        if (part.entity_type == "client-id") entity.client_id = part.entity_name.value_or("");
      }
      for (const auto& quota : entry.values)
        out[entity][std::string(quota.key)] = quota.value;
    }
    if (out.erase(security::QuotaEntity{}) > 0)
      channel_.options().reporter.routine(
          "the cluster also has quotas by IP address, which spool does not show");
    return out;
  }

  Result<void> alter_quotas(const QuotaChanges& changes) override {
    kafka::AlterClientQuotasRequest request;
    auto& entry = request.entries.emplace_back();
    const auto add = [&](std::string_view type, const std::optional<std::string>& name) {
      if (!name) return;
      entry.entity.push_back({type, *name});
      if (name->empty()) entry.entity.back().entity_name.reset();
    };
    add("user", changes.front().entity.user);
    add("client-id", changes.front().entity.client_id);
    for (const auto& change : changes)
      entry.ops.push_back({change.key, change.value.value_or(0), !change.value});
    const AdminTask task{"alter quotas", "ALTER_CONFIGS"};
    const auto check = [&](const auto& r) { return task.check_each(r.entries, 1); };
    TRY(channel_.call<kafka::AlterClientQuotasResponse>(request, check));
    return {};
  }

 private:
  Result<void> set_credential(const std::string& user, const std::string& password,
                              const Credentials& wanted, security::ScramMechanism mechanism) {
    kafka::AlterUserScramCredentialsRequest request;
    std::string salt;
    std::string salted;
    const auto code = static_cast<std::int8_t>(mechanism);
    if (wanted.contains(mechanism)) {
      TRY_ASSIGN(const auto crypto, security::ScramCrypto::load(mechanism));
      salt = crypto.new_salt();
      salted = crypto.salted_password(password, salt, wanted.at(mechanism));
      request.upsertions.push_back(
          {user, code, wanted.at(mechanism), as_bytes(salt), as_bytes(salted)});
    } else {
      request.deletions.push_back({user, code});
    }
    const AdminTask task{fmt::format("change user '{}'", user), "ALTER"};
    const auto check = [&](const auto& r) -> Result<void> {
      if (!request.deletions.empty() && r.results.size() == 1 &&
          r.results.front().error_code == kafka::ErrorCode::kResourceNotFound)
        return {};
      return task.check_each(r.results, 1);
    };
    TRY(channel_.call<kafka::AlterUserScramCredentialsResponse>(request, check));
    return {};
  }

  template <class Response>
  Result<Response> describe(const auto& request, const AdminTask& task) {
    return channel_.call<Response>(request,
                                   [&](const Response& reply) { return task.check(reply); });
  }

  remote::AdminChannel channel_;
};

}  // namespace

std::unique_ptr<SecurityAdmin> broker_security_admin(remote::AdminChannel channel) {
  return std::make_unique<BrokerSecurityAdmin>(std::move(channel));
}

}  // namespace spool
