#pragma once
/// Requests to the coordinator of one transactional id, each repeated until it is answered. They
/// use the protocol in which a commit keeps the epoch, so that it can be repeated at any time until
/// the next init().
///
/// Version 2 of the transaction protocol is not used: it is no faster, and hangs after a lost abort
/// marker.

#include <optional>
#include <set>
#include <string>

#include "client/cluster/group_membership.h"
#include "client/cluster/session.h"
#include "protocol/txn_record.h"

namespace spool::remote {

/// A broker aborts a transaction that stays open for longer.
inline constexpr std::int32_t kTransactionTimeoutMs = 60'000;

/// The error of either client for INVALID_TRANSACTION_TIMEOUT.
[[nodiscard]] Error refused_timeout(std::string_view subject);

/// For the session's thread.
class NativeTransactions {
 public:
  NativeTransactions(Session& session, std::string id) : session_(session), id_(std::move(id)) {}

  /// Aborts an open transaction, and takes a new epoch. With `last`, it fails with Errc::kFenced if
  /// another producer has taken one since (KIP-360).
  [[nodiscard]] Result<kafka::TxnProducer> init(std::int32_t timeout_ms,
                                                std::optional<kafka::TxnProducer> last = {});
  /// The same for an epoch that will have no transaction.
  [[nodiscard]] Result<kafka::TxnProducer> fence();
  [[nodiscard]] Result<void> add(const kafka::TxnProducer& producer,
                                 const std::set<TopicPartition>& partitions);
  [[nodiscard]] Result<void> add_group(const kafka::TxnProducer& producer,
                                       const std::string& group);
  /// After add_group(), and to the group's coordinator. Errc::kConflict if the group has
  /// rebalanced.
  [[nodiscard]] Result<void> commit_offsets(const kafka::TxnProducer& producer,
                                            const GroupCommit& commit);
  /// Also succeeds if the transaction has already ended that way. A failure proves no outcome.
  [[nodiscard]] Result<void> end(const kafka::TxnProducer& producer, bool commit);

  /// The id's latest epoch.
  struct Latest {
    kafka::TxnProducer producer;
    kafka::TxnState state = kafka::TxnState::kEmpty;
    std::int32_t timeout_ms = 0;  ///< that its init() asked for

    [[nodiscard]] bool committed() const {
      return state == kafka::TxnState::kPrepareCommit || state == kafka::TxnState::kCompleteCommit;
    }
    [[nodiscard]] bool aborted() const {
      return state == kafka::TxnState::kPrepareAbort || state == kafka::TxnState::kCompleteAbort;
    }
  };
  /// nullopt if the id has expired, or the broker does not tell (Kafka before 3.0).
  [[nodiscard]] Result<std::optional<Latest>> describe();
  /// Waits a few seconds at most until consumers can see the last commit. Where describe() does not
  /// tell, the caller has to make a request that the coordinator holds off until then.
  void wait_until_visible(const std::function<void()>& without_describe);

 private:
  template <class Response, class Request>
  [[nodiscard]] Result<Response> call(const Request& request, std::int16_t version_max,
                                      const auto& check, std::string_view group = {});

  Session& session_;
  const std::string id_;
};

}  // namespace spool::remote
