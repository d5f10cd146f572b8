#include "broker/security/security_service.h"

#include <utility>

#include "broker/broker.h"
#include "broker/replication/cluster_node.h"
#include "broker/security/replicated_security.h"
#include "security/acl_index.h"
#include "security/state_file.h"

namespace spool::broker {

AdminStatus security_failure(const Error& error) {
  const bool invalid = error.code == Errc::kInvalid || error.code == Errc::kTooLarge;
  return {invalid ? kafka::ErrorCode::kInvalidRequest : kafka::ErrorCode::kKafkaStorageError,
          error.message()};
}

Result<void> SecurityService::load() {
  quota_meters_ = std::make_unique<security::QuotaMeters>(
      broker_.settings().number("quota.window.num"),
      broker_.settings().number("quota.window.size.seconds") * 1000);
  const LogEnv& env = broker_.store().env();
  TRY_ASSIGN(security::State stored, security::read_state(env));
  if (!stored.secret().empty()) security::mark_secured(env);
  publish(std::make_shared<const security::State>(std::move(stored)));
  return {};
}

bool SecurityService::ready() const {
  return broker_.cluster() == nullptr || broker_.cluster()->security().ready();
}

security::StatePtr SecurityService::last_state() const {
  const std::lock_guard guard(mutex_);
  return state_;
}

void SecurityService::publish(security::StatePtr state) {
  if (!broker_.options().security.authorizer && !state->acls().empty() &&
      last_state()->acls().empty())
    broker_.log(
        "ACLs are stored but not enforced, because this broker has no authorizer; start it with "
        "--sasl or --tls-client-ca, or set authorizer.class.name");
  const std::lock_guard guard(mutex_);
  state_.swap(state);
  has_quotas_ = !state_->quotas().empty();
  ++generation_;
}

bool SecurityService::unrestricted(std::string_view principal) const {
  const security::SecurityConfig& config = broker_.options().security;
  return !config.authorizer || config.super_users.contains(principal);
}

bool SecurityService::authorize(std::string_view principal, std::string_view host,
                                security::Operation operation, security::ResourceType type,
                                std::string_view name) const {
  const bool fallback = broker_.options().security.allow_everyone_if_no_acl;
  return unrestricted(principal) ||
         last_state()->acl_index().allows({principal, host, operation, type, fallback}, name);
}

bool SecurityService::authorize_any(std::string_view principal, std::string_view host,
                                    security::Operation operation,
                                    security::ResourceType type) const {
  const bool fallback = broker_.options().security.allow_everyone_if_no_acl;
  return unrestricted(principal) ||
         last_state()->acl_index().allows_any({principal, host, operation, type, fallback});
}

AdminStatus SecurityService::change(const security::Edit& edit) {
  if (ClusterNode* const node = broker_.cluster()) return node->security().change(edit);
  const std::lock_guard guard(change_mutex_);
  const security::StatePtr before = last_state();
  auto after = security::store_changes(broker_.store().env(), *before, edit(*before));
  if (!after) return security_failure(after.error());
  publish(std::make_shared<const security::State>(*std::move(after)));
  return {};
}

}  // namespace spool::broker
