#pragma once
/// A broker's users, ACLs and quotas, and its authorizer.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "broker/metadata/metadata_store.h"
#include "broker/security/denial_log.h"
#include "security/quotas.h"
#include "security/state.h"

namespace spool::broker {

/// The protocol error for a change that is invalid or cannot be stored.
[[nodiscard]] AdminStatus security_failure(const Error& error);

/// Thread-safe.
class SecurityService {
 public:
  explicit SecurityService(Broker& broker) : broker_(broker) {}

  /// Reads `spool.security`, and refuses a broker that is less protected than the last one. Called
  /// once the broker owns the directory, before it listens.
  [[nodiscard]] Result<void> load();
  /// Called once the listeners are open, so that a start that fails leaves no record.
  [[nodiscard]] Result<void> record_protection();

  /// Whether the broker has an authorizer. Lock-free.
  [[nodiscard]] bool enforces_acls() const { return enforces_acls_; }

  /// False on a cluster node whose state may be stale: it has not caught up, or is cut off. Logins
  /// and requests that need authorization must then wait or be disconnected, because clients treat
  /// authentication and authorization errors as fatal.
  [[nodiscard]] bool ready() const;
  /// nullptr unless ready().
  [[nodiscard]] security::StatePtr state() const { return ready() ? last_state() : nullptr; }
  /// Never nullptr. For quotas, and for a request that has already passed the ready() check.
  [[nodiscard]] security::StatePtr last_state() const;
  /// Increases with each new state. Lock-free, for caches.
  [[nodiscard]] std::uint64_t generation() const { return generation_; }

  /// Decides by last_state(), super.users and allow.everyone.if.no.acl.found; always true without
  /// an authorizer. `host` is a security::canonical_host(). Neither logs nor counts.
  [[nodiscard]] bool authorize(std::string_view principal, std::string_view host,
                               security::Operation operation, security::ResourceType type,
                               std::string_view name) const;
  /// Whether the operation is allowed on at least one resource of the type.
  [[nodiscard]] bool authorize_any(std::string_view principal, std::string_view host,
                                   security::Operation operation,
                                   security::ResourceType type) const;

  /// On success the change is durable and in force on this node. Blocks, so call it from a job of
  /// MetadataStore::run().
  [[nodiscard]] AdminStatus change(const security::Edit& edit);
  [[nodiscard]] AdminStatus change(const security::Changes& changes) {
    return change([&changes](const security::State&) { return changes; });
  }
  /// Puts a committed state in force.
  void publish(security::StatePtr state);

  /// Calls `revoke`, from any thread, once `user` has no stored credential; that may be at once. It
  /// must not block. `login` identifies the caller, and replaces its earlier registration.
  void watch_user(const void* login, std::string user, std::function<void()> revoke);
  /// On return, `revoke` is neither running nor called later.
  void unwatch_user(const void* login);

  [[nodiscard]] DenialLog& denial_log() { return denial_log_; }
  void count_denial() { ++denials_; }
  void count_failed_login() { ++failed_logins_; }
  [[nodiscard]] std::uint64_t denials() const { return denials_; }
  [[nodiscard]] std::uint64_t failed_logins() const { return failed_logins_; }

  /// Lock-free, so that requests pay nothing while there are no quotas.
  [[nodiscard]] bool has_quotas() const { return has_quotas_; }
  [[nodiscard]] security::QuotaMeters& quota_meters() { return *quota_meters_; }

 private:
  struct UserWatch {
    std::string user;
    std::function<void()> revoke;
  };

  [[nodiscard]] bool all_listeners_authenticate() const;
  [[nodiscard]] bool unrestricted(std::string_view principal) const;

  Broker& broker_;
  std::atomic<bool> enforces_acls_{false};
  /// A new node learns only from its cluster whether ACLs are stored, and assumes so until then.
  std::atomic<bool> awaits_acls_{false};
  std::mutex change_mutex_;   ///< serializes change()
  mutable std::mutex mutex_;  ///< guards state_ and watches_
  std::map<const void*, UserWatch> watches_;
  security::StatePtr state_ = std::make_shared<const security::State>();
  std::atomic<std::uint64_t> generation_{0};
  std::atomic<bool> has_quotas_{false};
  std::unique_ptr<security::QuotaMeters> quota_meters_;  ///< set by load()
  DenialLog denial_log_;
  std::atomic<std::uint64_t> denials_{0};
  std::atomic<std::uint64_t> failed_logins_{0};
};

}  // namespace spool::broker
