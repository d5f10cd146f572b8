/// The SecurityAdmin of a directory, and the choice between it and a cluster's.

#include "backend/security_admin.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "backend/directory/dir_server.h"
#include "backend/directory/local_server.h"
#include "backend/directory/server_options.h"
#include "backend/kafka/kafka_backend.h"
#include "backend/security/broker_security_admin.h"
#include "protocol/messages/configs.h"
#include "protocol/messages/metadata.h"
#include "replication/quorum/vote_file.h"
#include "security/scram.h"
#include "security/state_file.h"
#include "store/store.h"

namespace spool {
namespace {

Result<bool> lacks_authorizer(client::Connection& broker) {
  TRY_ASSIGN(const auto metadata, broker.call<kafka::MetadataResponse>(kafka::MetadataRequest{}));
  // A broker describes only itself, and its id is not known here.
  for (const auto& node : metadata.brokers) {
    const std::string id = std::to_string(node.node_id);
    kafka::DescribeConfigsRequest request;
    request.resources.push_back({kafka::kBrokerResource, id, std::nullopt});
    TRY_ASSIGN(const auto reply, broker.call<kafka::DescribeConfigsResponse>(request));
    for (const auto& result : reply.results)
      if (result.error_code == kafka::ErrorCode::kNone)
        return std::ranges::none_of(result.configs, [](const auto& config) {
          return config.name == "authorizer.class.name" && !config.value.value_or("").empty();
        });
  }
  return false;
}

/// Uses the broker while one serves the directory, and the files otherwise.
class DirectorySecurityAdmin final : public SecurityAdmin {
 public:
  explicit DirectorySecurityAdmin(const LogEnv& env)
      : env_(env), broker_(broker_security_admin({[this] { return connect(); }, {}})) {}

  Result<Users> users() override {
    const auto offline = [&]() -> Result<Users> {
      TRY_ASSIGN(const security::State state, security::read_state(env_));
      Users out;
      for (const auto& [name, verifiers] : state.users())
        for (const auto& [mechanism, verifier] : verifiers)
          out[name][mechanism] = verifier.iterations;
      return out;
    };
    return route<Users>([&] { return broker_->users(); }, offline);
  }

  Result<void> set_user(const std::string& user, const std::string& password,
                        const Credentials& wanted) override {
    const auto offline = [&]() -> Result<void> {
      security::Changes changes;
      for (const auto m : {security::ScramMechanism::kSha256, security::ScramMechanism::kSha512}) {
        changes.credentials.push_back({user, m});
        if (!wanted.contains(m)) continue;
        TRY_ASSIGN(const auto crypto, security::ScramCrypto::load(m));
        const std::string salt = crypto.new_salt();
        changes.credentials.back().verifier = crypto.verifier(
            crypto.salted_password(password, salt, wanted.at(m)), salt, wanted.at(m));
      }
      return write(changes);
    };
    return route<void>([&] { return broker_->set_user(user, password, wanted); }, offline);
  }

  Result<Acls> acls() override {
    const auto offline = [&]() -> Result<Acls> {
      TRY_ASSIGN(const security::State state, security::read_state(env_));
      return state.acls(security::AclFilter{});
    };
    const auto served = [&] {
      auto listed = broker_->acls();
      if (listed && !listed->empty()) warn_if_unenforced();
      return listed;
    };
    return route<Acls>(served, offline);
  }

  Result<void> create_acls(const Acls& list) override {
    const auto offline = [&]() -> Result<void> {
      TRY(write({.create_acls = list}));
      env_.reporter.routine(
          "the broker will enforce ACLs only if every listener authenticates, or with "
          "authorizer.class.name");
      return {};
    };
    const auto served = [&] {
      auto created = broker_->create_acls(list);
      if (created) warn_if_unenforced();
      return created;
    };
    return route<void>(served, offline);
  }

  Result<void> delete_acls(const Acls& list) override {
    return route<void>([&] { return broker_->delete_acls(list); },
                       [&] { return write({.delete_acls = list}); });
  }

  Result<security::State::Quotas> quotas() override {
    const auto offline = [&]() -> Result<security::State::Quotas> {
      TRY_ASSIGN(const security::State state, security::read_state(env_));
      return state.quotas();
    };
    return route<security::State::Quotas>([&] { return broker_->quotas(); }, offline);
  }

  Result<void> alter_quotas(const QuotaChanges& changes) override {
    return route<void>([&] { return broker_->alter_quotas(changes); },
                       [&] { return write({.quotas = changes}); });
  }

 private:
  Result<std::unique_ptr<client::Connection>> connect() {
    auto connection = client::connect_local(env_.fs, env_.root, server_options());
    if (!connection || *connection) return connection;
    // The files of a cluster node cannot stand in for its broker, so wait for a restart.
    TRY_ASSIGN(const auto member, quorum::read_promise(env_.fs, env_.root));
    return fail(member ? Errc::kUnreachable : Errc::kServed, "the broker has stopped");
  }

  /// Over spool.sock, the ACL APIs work even without an authorizer.
  void warn_if_unenforced() {
    if (const auto broker = connect(); broker && lacks_authorizer(**broker).value_or(false))
      env_.reporter.advice(
          "ACLs are stored but not enforced",
          {"restart the broker with --sasl, --tls-client-ca or authorizer.class.name"});
  }

  Result<void> write(const security::Changes& changes) {
    return security::change_offline(env_, [&](const security::State&) { return changes; });
  }

  /// Errc::kServed from either side means that a broker has started or stopped meanwhile.
  template <class T>
  Result<T> route(const std::function<Result<T>()>& served,
                  const std::function<Result<T>()>& offline) {
    for (client::Turns turns(env_.root, env_.stop);;) {
      TRY_ASSIGN(const bool running, client::is_served(env_.fs, env_.root));
      auto result = running ? served() : offline();
      if (result || result.error().code != Errc::kServed) return result;
      TRY(turns.next(result.error()));
    }
  }

  const LogEnv& env_;
  const std::unique_ptr<SecurityAdmin> broker_;
};

}  // namespace

Result<std::unique_ptr<SecurityAdmin>> open_security_admin(Backend& backend) {
  if (Store* const store = backend.store())
    return std::make_unique<DirectorySecurityAdmin>(store->env());
  const auto& cluster = dynamic_cast<const KafkaBackend&>(backend);
  TRY(cluster.require_native("managing users, ACLs and quotas"));
  TRY_ASSIGN(auto channel,
             remote::AdminChannel::to_cluster(cluster.options(), cluster.idle_timeout_ms()));
  return broker_security_admin(std::move(channel));
}

}  // namespace spool
