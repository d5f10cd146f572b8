#pragma once
/// The coordinator's side of transactions whose records LineProducers send. It speaks the protocol
/// without epoch bumps, which every broker since 0.11 knows.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/cluster/line_producer.h"

namespace spool::remote {

/// A broker aborts a transaction that stays open for longer.
inline constexpr std::int32_t kTransactionTimeoutMs = 60'000;

/// For one thread. A transaction begins with the first record after open() or commit(). After a
/// failure only abort() may follow.
class NativeTransactions {
 public:
  /// On return no transaction of this id is open, and an earlier producer can do nothing more.
  [[nodiscard]] static Result<std::unique_ptr<NativeTransactions>> open(ClientOptions client,
                                                                        std::string id);

  /// For each LineProducer, which this must outlive.
  [[nodiscard]] LineProducer::Transaction for_producer();
  /// Before a partition's first record of each transaction.
  void include(const std::string& topic, PartitionId partition) {
    unannounced_[topic].push_back(partition.value());
  }
  /// Every record must be acknowledged. If this fails, the transaction may still be committed.
  [[nodiscard]] Result<void> commit();
  /// By a new epoch, so that a batch that is still on its way cannot open a transaction for ever.
  [[nodiscard]] Result<void> abort() { return init(); }

 private:
  using Ask = std::function<Result<kafka::ErrorCode>(client::Connection&)>;

  NativeTransactions(ClientOptions client, client::Connection::Options connecting, std::string id)
      : client_(std::move(client)), connecting_(std::move(connecting)), id_(std::move(id)) {}
  [[nodiscard]] Result<void> init();
  [[nodiscard]] Result<void> announce();
  [[nodiscard]] Result<void> ask_coordinator(const std::string& what, const Ask& ask);

  const ClientOptions client_;
  const client::Connection::Options connecting_;
  const std::string id_;
  std::unique_ptr<client::Connection> coordinator_;
  std::int64_t producer_id_ = -1;
  std::int16_t epoch_ = -1;
  std::map<std::string, std::vector<std::int32_t>> unannounced_;
  /// After a failure no topic may send: that could leave a transaction open for ever.
  Result<void> announced_;
};

/// Errc::kUnreachable also while the id has no coordinator.
[[nodiscard]] Result<std::unique_ptr<client::Connection>> connect_to_coordinator(
    const Settings& settings, const client::Connection::Options& connecting, const std::string& id);

}  // namespace spool::remote
