#include "client/cluster/native_transactions.h"

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "kafka/messages/coordinator.h"
#include "kafka/messages/producers.h"
#include "kafka/messages/txn.h"

namespace spool::remote {
namespace {

// Later versions are for brokers, or raise the epoch with each transaction.
constexpr std::int16_t kAddPartitionsVersion = 3;
constexpr std::int16_t kEndTxnVersion = 3;
constexpr std::int64_t kCoordinatorPauseMaxMs = 500;

Error transaction_error(kafka::ErrorCode code, const std::string& what, const std::string& id) {
  const bool of_id = code == kafka::ErrorCode::kTransactionalIdAuthorizationFailed;
  Error error = kafka::error_of(code, of_id ? fmt::format("{} as '{}'", what, id) : what);
  if (kafka::is_retriable(code) || code == kafka::ErrorCode::kConcurrentTransactions)
    error.code = Errc::kUnreachable;
  return error;
}

}  // namespace

Result<std::unique_ptr<client::Connection>> connect_to_coordinator(
    const Settings& settings, const client::Connection::Options& connecting,
    const std::string& id) {
  TRY_ASSIGN(const auto any, connect_any(settings, connecting));
  kafka::FindCoordinatorRequest find;
  find.key = id;
  find.key_type = kafka::kTransactionKey;
  find.coordinator_keys.push_back(id);
  TRY_ASSIGN(const auto found, any->call<kafka::FindCoordinatorResponse>(find));
  const auto connect = [&](const auto& node) -> Result<std::unique_ptr<client::Connection>> {
    if (node.error_code != kafka::ErrorCode::kNone)
      return fail(transaction_error(node.error_code, "cannot initialize transactions", id));
    return client::Connection::open({std::string(node.host), static_cast<std::uint16_t>(node.port)},
                                    connecting);
  };
  return found.coordinators.empty() ? connect(found) : connect(found.coordinators.front());
}

Result<std::unique_ptr<NativeTransactions>> NativeTransactions::open(ClientOptions client,
                                                                     std::string id) {
  TRY_ASSIGN(auto connecting, own_connections(client, "transactions are written"));
  // From here on a lost connection is retried.
  if (const auto any = connect_any(client.settings, connecting); !any)
    return fail(any.error().code, fmt::format("cannot reach the cluster at '{}': {}",
                                              client.settings.servers, any.error().message()));
  std::unique_ptr<NativeTransactions> out(
      new NativeTransactions(std::move(client), std::move(connecting), std::move(id)));
  TRY(out->init());
  return out;
}

Result<void> NativeTransactions::ask_coordinator(const std::string& what, const Ask& ask) {
  const auto once = [&]() -> Result<void> {
    if (!coordinator_) {
      TRY_ASSIGN(coordinator_, connect_to_coordinator(client_.settings, connecting_, id_));
    }
    const auto code = ask(*coordinator_);
    if (code && *code == kafka::ErrorCode::kNone) return {};
    // That one only says that the markers of the last transaction are still being written.
    if (!code || *code != kafka::ErrorCode::kConcurrentTransactions) coordinator_.reset();
    return fail(code ? transaction_error(*code, what, id_) : code.error());
  };
  const std::int64_t since = steady_ms();
  bool told = false;
  for (std::int64_t pause = 1;; pause = std::min(2 * pause, kCoordinatorPauseMaxMs)) {
    auto done = once();
    const std::int64_t waited = steady_ms() - since;
    if (done || done.error().code != Errc::kUnreachable || waited > client_.write_patience_ms)
      return done;
    if (waited > kTellAfterMs && !std::exchange(told, true))
      client_.tell_outage(done.error().message() + ", trying again");
    TRY(back_off(pause, client_.give_up));
  }
}

Result<void> NativeTransactions::init() {
  kafka::InitProducerIdRequest request;
  request.transactional_id = id_;
  request.transaction_timeout_ms = kTransactionTimeoutMs;
  return ask_coordinator(
      "cannot initialize transactions", [&](client::Connection& c) -> Result<kafka::ErrorCode> {
        TRY_ASSIGN(const auto told, c.call<kafka::InitProducerIdResponse>(request));
        producer_id_ = told.producer_id;
        epoch_ = told.producer_epoch;
        return told.error_code;
      });
}

LineProducer::Transaction NativeTransactions::for_producer() {
  return {id_, producer_id_, epoch_, [this] { return announce(); }};
}

/// One request names all partitions that got records since the last one.
Result<void> NativeTransactions::announce() {
  if (unannounced_.empty() || !announced_) return announced_;
  const auto topics = std::exchange(unannounced_, {});
  kafka::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = id_;
  request.v3_and_below_producer_id = producer_id_;
  request.v3_and_below_producer_epoch = epoch_;
  for (const auto& [name, partitions] : topics)
    request.v3_and_below_topics.push_back({name, partitions});
  std::string what = "cannot add to the transaction";
  return announced_ = ask_coordinator(what, [&](client::Connection& c) -> Result<kafka::ErrorCode> {
           TRY(c.send(request, kAddPartitionsVersion));
           TRY_ASSIGN(const auto told, c.receive<kafka::AddPartitionsToTxnResponse>());
           for (const auto& topic : told.results_by_topic_v3_and_below)
             for (const auto& p : topic.results_by_partition) {
               if (p.partition_error_code == kafka::ErrorCode::kNone ||
                   p.partition_error_code == kafka::ErrorCode::kOperationNotAttempted)
                 continue;
               what = fmt::format("{}-{}", topic.name, p.partition_index);
               return p.partition_error_code;
             }
           return kafka::ErrorCode::kNone;
         });
}

Result<void> NativeTransactions::commit() {
  kafka::EndTxnRequest request;
  request.transactional_id = id_;
  request.producer_id = producer_id_;
  request.producer_epoch = epoch_;
  request.committed = true;
  return ask_coordinator("cannot commit the transaction",
                         [&](client::Connection& c) -> Result<kafka::ErrorCode> {
                           TRY(c.send(request, kEndTxnVersion));
                           TRY_ASSIGN(const auto told, c.receive<kafka::EndTxnResponse>());
                           return told.error_code;
                         });
}

}  // namespace spool::remote
