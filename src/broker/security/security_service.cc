#include "broker/security/security_service.h"

#include <algorithm>
#include <utility>

#include "broker/broker.h"
#include "broker/replication/cluster_node.h"
#include "broker/security/replicated_security.h"
#include "security/acl_index.h"
#include "security/protection.h"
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
  const security::SecurityConfig& config = broker_.options().security;
  const bool follows_acls =
      !config.authorizer && !config.authorizer_named && all_listeners_authenticate();
  enforces_acls_ = config.authorizer || (follows_acls && !stored.acls().empty());
  if (!config.authorizer_named)
    TRY(security::check_protection(env, {enforces_acls_, all_listeners_authenticate()}));
  if (!enforces_acls_ && !config.super_users.empty())
    return fail(
        Errc::kUsage,
        "broker config 'super.users' needs an authorizer: every client would have full access",
        {"give --sasl or --tls-client-ca, or set authorizer.class.name"});
  if (!enforces_acls_ && config.configs.contains("allow.everyone.if.no.acl.found"))
    broker_.log(
        "allow.everyone.if.no.acl.found has no effect without authorizer.class.name: every client "
        "has full access");
  publish(std::make_shared<const security::State>(std::move(stored)));
  awaits_acls_ = follows_acls && !enforces_acls_ && broker_.cluster() != nullptr;
  if (awaits_acls_) enforces_acls_ = true;
  return {};
}

bool SecurityService::all_listeners_authenticate() const {
  const auto& all = broker_.options().listeners;
  return !all.empty() && std::ranges::all_of(all, &security::ListenerConfig::authenticates);
}

Result<void> SecurityService::record_protection() {
  auto done = security::record_protection(
      broker_.store().env(), {enforces_acls_ && !awaits_acls_, all_listeners_authenticate()});
  if (done || done.error().code != Errc::kNoSpace) return done;
  // Clients may delete what fills the disk.
  broker_.log(done.error().message());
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
  if (awaits_acls_.exchange(false)) {
    enforces_acls_ = !state->acls().empty();
    if (const auto done = record_protection(); !done) broker_.log(done.error().message());
  }
  if (!enforces_acls_ && !state->acls().empty() && last_state()->acls().empty())
    broker_.log(
        "ACLs are stored but not enforced, because this broker has no authorizer; start it with "
        "--sasl or --tls-client-ca, or set authorizer.class.name");
  const std::lock_guard guard(mutex_);
  state_.swap(state);
  has_quotas_ = !state_->quotas().empty();
  ++generation_;
  std::erase_if(watches_, [this](const auto& entry) {
    const bool is_deleted = !state_->users().contains(entry.second.user);
    if (is_deleted) entry.second.revoke();
    return is_deleted;
  });
}

void SecurityService::watch_user(const void* login, std::string user,
                                 std::function<void()> revoke) {
  const std::lock_guard guard(mutex_);
  // The login may have been checked against an earlier state.
  if (!state_->users().contains(user)) return revoke();
  watches_[login] = {std::move(user), std::move(revoke)};
}

void SecurityService::unwatch_user(const void* login) {
  const std::lock_guard guard(mutex_);
  watches_.erase(login);
}

bool SecurityService::unrestricted(std::string_view principal) const {
  return !enforces_acls_ || broker_.options().security.super_users.contains(principal);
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
