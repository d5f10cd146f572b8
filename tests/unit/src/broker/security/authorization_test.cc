// Walks the dispatch table, in every version, as clients with and without rights.

#include <algorithm>
#include <filesystem>
#include <map>
#include <mutex>
#include <set>

#include "broker/security/security_service.h"
#include "support/api_cases.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class AuthorizationThreads : public LogTest {
 protected:
  using Acl = security::Acl;
  using Op = security::Operation;
  using Type = security::ResourceType;
  using Codes = std::set<std::int64_t>;
  static constexpr int kTopicDenied = 29, kGroupDenied = 30, kClusterDenied = 31, kTxnDenied = 53;

  void SetUp() override {
    process_ = new_process();
    broker::BrokerOptions options;
    options.loops = 1;
    security::ListenerConfig& listener = options.listeners.emplace_back();
    listener.address = {"127.0.0.1", 0};
    listener.mechanisms.push_back({"PLAIN"});
    listener.plain_users = {{"admin", "password"}, {"bob", "password"}};
    listener.failed_authentication_delay_ms = 0;
    options.security.authorizer = true;
    options.security.super_users = {"User:admin"};
    options.configs = {{"group.initial.rebalance.delay.ms", "0"},
                       {"group.min.session.timeout.ms", "1"},
                       {"auto.create.topics.enable", "true"}};
    options.log = [this](broker::LogLevel, const std::string& line) {
      const std::lock_guard guard(log_mutex_);
      log_.push_back(line);
    };
    broker_ = std::make_unique<broker::Broker>(*process_->store, std::move(options));
    must(broker_->start());
    admin_ = connect("admin");
    bob_ = connect("bob");
    populate();
  }

  /// Leaves a topic with records, an open transaction, a group, an ACL, a user and a quota.
  void populate() {
    create_topic();
    absent_.producer = real_.producer =
        *numbers(ask(*admin_, "InitProducerId"), "producer_id").begin();
    BatchBuilder builder;
    builder.add_value(kStart, "value");
    const MutableBytes batch = must(builder.seal(Codec::kNone, nullptr));
    absent_.batch = real_.batch = as_text(batch);
    batch[22] |= std::byte{batch_attribute::kTransactional};  // the attributes' low byte
    set_producer(batch, real_.producer, 0, 0);
    absent_.transactional_batch = real_.transactional_batch = as_text(batch);
    for (const char* name : {"Produce", "Produce transactional", "OffsetCommit", "CreateAcls",
                             "AlterUserScramCredentials", "AlterClientQuotas"})
      EXPECT_EQ(errors(ask(*admin_, name)), Codes{}) << name;
  }

  void create_topic() {
    ask(*admin_, "CreateTopics existing");
    real_.id = *broker_->topics().find(real_.topic)->info.id;
  }

  /// An empty user does not log in.
  std::unique_ptr<client::Connection> connect(const std::string& user) {
    client::Connection::Options options;
    if (!user.empty()) options.login = {"PLAIN", user, "password"};
    return must(client::Connection::open(broker_->addresses().front(), options));
  }

  /// The response to a case in its newest version.
  std::string ask(client::Connection& connection, std::string_view name) {
    const auto found = std::ranges::find(cases_.all(), name, &ApiCase::name);
    return must(found->call(connection, found->versions.last)).response;
  }

  void walk(const std::function<void(const ApiCase&, std::int16_t)>& visit) {
    for (const ApiCase& c : cases_.all())
      for (std::int16_t version = c.versions.first; version <= c.versions.last; ++version) {
        SCOPED_TRACE(fmt::format("{} v{}", c.name, version));
        visit(c, version);
      }
  }

  /// Replaces Bob's rights.
  void grant(std::vector<Acl> rights) {
    for (Acl& acl : rights)
      acl.principal = "User:bob";
    const auto state = broker_->security().last_state();
    broker_->security().publish(std::make_shared<const security::State>(
        state->with({.delete_acls = state->acls({.principal = "User:bob"}),
                     .create_acls = std::move(rights)})));
  }
  static Acl every(Type type, Op op) { return {.type = type, .name = "*", .operation = op}; }

  /// What an administrator sees, and the size of every log.
  std::map<std::string, std::string> snapshot() {
    grant({});
    std::map<std::string, std::string> out;
    for (const char* name :
         {"Metadata all", "Fetch", "DescribeConfigs topic", "DescribeConfigs broker", "ListGroups",
          "DescribeGroups", "OffsetFetch all", "ListTransactions", "DescribeTransactions",
          "DescribeProducers", "DescribeAcls", "DescribeClientQuotas",
          "DescribeUserScramCredentials"})
      out[name] = ask(*admin_, name);
    for (const auto& file : std::filesystem::recursive_directory_iterator(root))
      if (file.path().extension() == ".log" && file.file_size() > 0)
        out[file.path()] = std::to_string(file.file_size());
    return out;
  }

  static bool contains(const std::string& text, std::string_view part) {
    return text.find(part) != std::string::npos;
  }
  static std::string replaced(std::string text, std::string_view from, std::string_view to) {
    for (std::size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size())
      text.replace(at, from.size(), to);
    return text;
  }
  static Codes numbers(const std::string& json, std::string_view field) {
    const std::string key = fmt::format("\"{}\":", field);
    Codes out;
    for (std::size_t at = 0; (at = json.find(key, at)) != std::string::npos; at += key.size())
      out.insert(std::stoll(json.substr(at + key.size(), 20)));
    return out;
  }
  static Codes errors(const std::string& json) {
    Codes out = numbers(json, "error_code");
    out.merge(numbers(json, "partition_error_code"));
    out.erase(0);
    return out;
  }
  static Codes expected_errors(const ApiCase& c, Type lacking) {
    if (c.denial == ApiCase::Denial::kOmission) return {};
    if (lacking == Type::kTopic || c.key == kafka::ApiKey::kFetch) return {kTopicDenied};
    if (lacking == Type::kGroup) return {kGroupDenied};
    return {lacking == Type::kCluster ? kClusterDenied : kTxnDenied};
  }

  /// The response names no resource that the request did not name.
  void expect_no_leak(const ApiCase::Exchange& exchange) const {
    for (const std::string& name :
         {real_.topic, real_.id.text(), real_.group, real_.txn, real_.user, root})
      EXPECT_TRUE(contains(exchange.request, name) || !contains(exchange.response, name))
          << exchange.response;
  }

  kafka::FetchRequest fetch_request() const {
    kafka::FetchRequest request;
    request.topics = {{real_.id, real_.topic, {}}};
    request.topics[0].partitions.emplace_back().partition_max_bytes = 1000;
    return request;
  }
  static void expect_denied(const kafka::FetchResponse& response) {
    const auto& partition = response.responses.at(0).partitions.at(0);
    EXPECT_EQ(partition.error_code, kafka::ErrorCode::kTopicAuthorizationFailed);
    EXPECT_EQ(partition.high_watermark, -1);
    EXPECT_TRUE(std::get<Bytes>(partition.records).empty());
  }

  ApiTargets real_{"secret"};
  ApiTargets absent_{"absent"};
  const ApiCases cases_{real_};
  std::mutex log_mutex_;
  std::vector<std::string> log_;
  std::unique_ptr<Process> process_;
  std::unique_ptr<broker::Broker> broker_;
  std::unique_ptr<client::Connection> admin_, bob_;
};

TEST_F(AuthorizationThreads, EveryServedVersionHasACase) {
  for (const broker::Served& served : broker::served_apis()) {
    const wire::Api& api = kafka::api_of(served.key);
    EXPECT_EQ(bob_->version_of(served.key), api.versions.last) << api.name;
    for (std::int16_t version = api.versions.first; version <= api.versions.last; ++version) {
      const auto covers = [&](const ApiCase& c) {
        return c.key == served.key && c.versions.has(version);
      };
      EXPECT_TRUE(std::ranges::any_of(cases_.all(), covers))
          << "add " << api.name << " v" << version << " to api_cases.h";
    }
  }
}

TEST_F(AuthorizationThreads, NothingIsServedBeforeLogin) {
  const auto before = snapshot();
  walk([&](const ApiCase& c, std::int16_t version) {
    const auto exchange = c.call(*connect(""), version);
    if (!exchange) {
      EXPECT_EQ(exchange.error().code, Errc::kUnreachable);
      return;
    }
    EXPECT_TRUE(c.name == "ApiVersions" || c.name.starts_with("Sasl")) << exchange->response;
    expect_no_leak(*exchange);
  });
  EXPECT_EQ(snapshot(), before);
}

TEST_F(AuthorizationThreads, WithoutRightsNothingChangesOrLeaks) {
  const auto before = snapshot();
  const std::uint64_t generation = broker_->security().generation();
  const ApiCases on_absent(absent_);
  walk([&](const ApiCase& c, std::int16_t version) {
    if (c.rights.empty()) {
      if (const auto open = c.call(*connect("bob"), version)) expect_no_leak(*open);
      return;
    }
    const std::uint64_t denials = broker_->security().denials();
    const auto exchange = must(c.call(*bob_, version));
    EXPECT_EQ(errors(exchange.response), expected_errors(c, c.rights[0].type));
    const bool filtered =
        c.denial == ApiCase::Denial::kOmission && c.rights[0].type != Type::kCluster;
    EXPECT_EQ(broker_->security().denials() - denials, filtered ? 0U : 1U);
    expect_no_leak(exchange);
    // The answer is the same if nothing exists, except that an unknown topic id is reported.
    const auto twin = std::ranges::find(on_absent.all(), c.name, &ApiCase::name);
    const std::string other = must(twin->call(*bob_, version)).response;
    if (errors(other) == Codes{static_cast<int>(kafka::ErrorCode::kUnknownTopicId)}) return;
    EXPECT_EQ(replaced(replaced(other, "absent", "secret"), absent_.id.text(), real_.id.text()),
              exchange.response);
  });
  EXPECT_EQ(broker_->security().generation(), generation);
  EXPECT_EQ(snapshot(), before);
}

TEST_F(AuthorizationThreads, EachRightIsNecessary) {
  const auto before = snapshot();
  walk([&](const ApiCase& c, std::int16_t version) {
    for (Acl lacking : c.rights) {
      // Every other operation on the resource is allowed.
      std::vector<Acl> rights = c.rights;
      rights.push_back(every(lacking.type, Op::kAll));
      lacking.permission = security::Permission::kDeny;
      rights.push_back(lacking);
      if (c.key == kafka::ApiKey::kWriteTxnMarkers) {
        lacking.operation = Op::kClusterAction;
        rights.push_back(lacking);
      }
      grant(rights);
      const auto exchange = must(c.call(*bob_, version));
      EXPECT_EQ(errors(exchange.response), expected_errors(c, lacking.type));
      if (c.name != "DeleteTopics by id") expect_no_leak(exchange);  // Describe reveals the name
    }
  });
  EXPECT_EQ(snapshot(), before);
}

TEST_F(AuthorizationThreads, TheMinimalRightsSuffice) {
  walk([&](const ApiCase& c, std::int16_t version) {
    if (c.rights.empty()) return;
    create_topic();
    if (c.key == kafka::ApiKey::kListGroups || c.key == kafka::ApiKey::kOffsetDelete)
      ask(*admin_, "OffsetCommit");
    grant(c.rights);
    const std::string response = must(c.call(*bob_, version)).response;
    for (const int code : {kTopicDenied, kGroupDenied, kClusterDenied, kTxnDenied})
      EXPECT_FALSE(errors(response).contains(code)) << response;
    EXPECT_TRUE(c.denial == ApiCase::Denial::kError || contains(response, "secret")) << response;
  });
  EXPECT_EQ(broker_->security().denials(), 0U);
}

TEST_F(AuthorizationThreads, AlternativeRightsSuffice) {
  const std::vector<std::pair<std::string, Acl>> alternatives = {
      {"InitProducerId idempotent", every(Type::kTopic, Op::kWrite)},
      {"OffsetForLeaderEpoch", every(Type::kCluster, Op::kClusterAction)},
      {"WriteTxnMarkers", every(Type::kCluster, Op::kClusterAction)},
      {"CreateTopics", every(Type::kCluster, Op::kCreate)},
      {"DeleteTopics", every(Type::kCluster, Op::kAll)}};
  grant({every(Type::kCluster, Op::kDescribe)});
  EXPECT_TRUE(contains(ask(*bob_, "ListGroups"), real_.group));
  for (const auto& [name, acl] : alternatives) {
    grant({acl});
    EXPECT_EQ(errors(ask(*bob_, name)), Codes{}) << name;
  }
}

TEST_F(AuthorizationThreads, DetailsNeedTheirOwnRights) {
  grant({every(Type::kGroup, Op::kRead), every(Type::kTransactionalId, Op::kDescribe),
         every(Type::kTopic, Op::kCreate)});
  EXPECT_FALSE(contains(ask(*bob_, "OffsetFetch all"), real_.id.text()));
  EXPECT_TRUE(contains(ask(*admin_, "OffsetFetch all"), real_.id.text()));
  EXPECT_FALSE(contains(ask(*bob_, "DescribeTransactions"), real_.topic));
  EXPECT_TRUE(contains(ask(*admin_, "DescribeTransactions"), real_.topic));
  const std::string created = ask(*bob_, "CreateTopics");
  EXPECT_EQ(numbers(created, "topic_config_error_code"), Codes{kTopicDenied});
  EXPECT_FALSE(contains(created, "retention.ms"));
}

TEST_F(AuthorizationThreads, ReportsAuthorizedOperations) {
  grant({every(Type::kGroup, Op::kRead), every(Type::kTopic, Op::kWrite),
         every(Type::kCluster, Op::kCreate)});
  const auto expect = [&](const char* name, const char* field, int of_bob, int of_admin) {
    EXPECT_EQ(numbers(ask(*bob_, name), field), Codes{of_bob}) << name;
    EXPECT_EQ(numbers(ask(*admin_, name), field), Codes{of_admin}) << name;
  };
  expect("Metadata", "topic_authorized_operations", 16 + 256, 3576);
  expect("DescribeTopicPartitions", "topic_authorized_operations", 16 + 256, 3576);
  expect("DescribeGroups", "authorized_operations", 8 + 256, 3400);
  expect("DescribeCluster", "cluster_authorized_operations", 0, 8096);
}

TEST_F(AuthorizationThreads, RevocationReachesAFetchSession) {
  for (const std::int16_t version : {std::int16_t{12}, client::kNewest}) {
    kafka::FetchRequest request = fetch_request();
    const auto next = [&](client::Connection& connection) {
      ++request.session_epoch;
      must(connection.send(request, version));
      return must(connection.receive<kafka::FetchResponse>());
    };
    grant({every(Type::kTopic, Op::kRead)});
    request.session_id = next(*bob_).session_id;
    request.topics.clear();
    grant({});
    expect_denied(next(*bob_));
    grant({every(Type::kTopic, Op::kRead)});
    EXPECT_EQ(next(*bob_).responses.at(0).partitions.at(0).high_watermark, 2);
    EXPECT_EQ(next(*admin_).error_code, kafka::ErrorCode::kFetchSessionIdNotFound);
  }
}

TEST_F(AuthorizationThreads, RevocationReachesAWaitingFetch) {
  grant({every(Type::kTopic, Op::kRead)});
  kafka::FetchRequest request = fetch_request();
  request.topics[0].partitions[0].fetch_offset = 2;
  request.min_bytes = 1;
  request.max_wait_ms = 600'000;
  must(bob_->send(request));
  // The one loop reads the fetch no later than in the turn in which it reads the first of these.
  ask(*admin_, "Metadata");
  ask(*admin_, "Metadata");
  grant({});
  ask(*admin_, "Produce");
  expect_denied(must(bob_->receive<kafka::FetchResponse>()));
}

TEST_F(AuthorizationThreads, ATransactionalBatchNeedsItsId) {
  grant({every(Type::kTopic, Op::kAll), every(Type::kTransactionalId, Op::kAll)});
  kafka::ProduceRequest request;
  request.acks = 1;
  request.topic_data = {{real_.id, real_.topic, {{0, as_bytes(real_.transactional_batch)}}}};
  EXPECT_EQ(errors(wire::dump(must(bob_->call<kafka::ProduceResponse>(request)), 9)),
            Codes{kTxnDenied});
  request.acks = 0;  // then only a disconnect can report the denial
  EXPECT_FALSE(bob_->call<kafka::ProduceResponse>(request));
}

TEST_F(AuthorizationThreads, NoRightOpensInternalTopicsToWrites) {
  real_.topic = "__consumer_offsets";
  real_.id = *broker_->topics().find(real_.topic)->info.id;
  EXPECT_EQ(errors(ask(*bob_, "Fetch")), Codes{kTopicDenied});
  for (const char* name : {"Produce", "AddPartitionsToTxn", "DeleteRecords", "DeleteTopics"})
    EXPECT_NE(errors(ask(*admin_, name)), Codes{}) << name;
}

TEST_F(AuthorizationThreads, APatternIsNotCompiledForAClientWithoutRights) {
  kafka::ListTransactionsRequest request;
  request.transactional_id_pattern = "[";
  const auto error = [&] {
    return must(bob_->call<kafka::ListTransactionsResponse>(request)).error_code;
  };
  EXPECT_EQ(error(), kafka::ErrorCode::kNone);
  grant({every(Type::kTransactionalId, Op::kDescribe)});
  EXPECT_EQ(error(), kafka::ErrorCode::kInvalidRegularExpression);
}

TEST_F(AuthorizationThreads, TheLocalSocketNeedsNoRights) {
  const auto local = must(client::Connection::open({root + "/spool.sock", 0, true}, {}));
  for (const char* name : {"Produce", "Fetch", "CreateAcls", "DeleteTopics"})
    EXPECT_EQ(errors(ask(*local, name)), Codes{}) << name;
}

TEST_F(AuthorizationThreads, DenialsAreLoggedEscapedAndRateLimited) {
  kafka::DescribeGroupsRequest request;
  request.groups = {"a\nb", "a\nb"};
  std::vector<std::string> names(1000);
  for (std::size_t i = 0; i < names.size(); ++i)
    request.groups.emplace_back(names[i] = std::to_string(i) + std::string(1000, 'x'));
  must(bob_->call<kafka::DescribeGroupsResponse>(request));
  EXPECT_EQ(broker_->security().denials(), 1002U);
  const std::lock_guard guard(log_mutex_);
  EXPECT_EQ(
      std::ranges::count(
          log_, "denied DESCRIBE on GROUP 'a\\x0ab' to User:bob from 127.0.0.1 (DescribeGroups)"),
      1);
  EXPECT_LT(log_.size(), 300U);
  for (const std::string& line : log_)
    EXPECT_LT(line.size(), 500U);
}

}  // namespace
}  // namespace spool::test
