#pragma once
/// The coordinator of transactions with what it lacks: a clock, and the topic `__transaction_state`
/// (protocol/messages/txn_log.h), which is made when the first transactional id comes.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/txn/transactions.h"
#include "net/loop.h"
#include "record/builder.h"

namespace spool::broker {

using kafka::kTransactionTopic;

/// Thread-safe, but for begin().
class TxnService {
 public:
  TxnService(Broker& broker, const TxnConfig& config);

  /// Takes up what is stored, and ends what was being ended. Timers run in `loop`, which does not
  /// run yet.
  [[nodiscard]] Result<void> begin(net::Loop& loop);

  /// As GroupService::serve().
  [[nodiscard]] bool serve(bool here);
  void begin_elsewhere(net::Loop& loop);
  [[nodiscard]] kafka::ErrorCode here() const;

  /// Called once, from any thread, perhaps within take().
  using Answer = std::function<void(const TxnReply& reply)>;
  /// The token of the event is given here.
  void take(TxnEvent event, Answer answer);
  /// As take(). These two may wait for other nodes: for the topic, and for a new producer id.
  void init(TxnInit event, Answer answer);
  void end(TxnEnd event, Answer answer);

  /// Runs `look` with the coordinator held.
  void look(const std::function<void(const Transactions& transactions, TxnTime now)>& look);

 private:
  using Turn = std::function<void(Transactions& transactions, TxnTime now, TxnActions& out)>;
  using Later = std::vector<std::function<void()>>;
  void turn(const Turn& turn);
  void act(TxnAction& action, Later& later);
  void store(const StoreTxn& action);
  void admit(const AdmitProducer& action);
  void mark(const WriteMarkers& action);
  void arm();
  void wait_for_deadline();
  [[nodiscard]] TxnTime now() const;
  [[nodiscard]] std::shared_ptr<Partition> log_of(const std::string& id);
  [[nodiscard]] Result<void> load(const Topic& topic, PartitionId partition);
  [[nodiscard]] Result<void> make_log();
  [[nodiscard]] std::optional<std::int64_t> fresh_id();

  Broker& broker_;
  std::atomic<kafka::ErrorCode> here_{kafka::ErrorCode::kNone};
  net::Loop* loop_ = nullptr;
  std::optional<net::Loop::TimerId> timer_;  ///< in the loop's thread
  TxnTime began_at_{0};                      ///< by the wall clock
  std::int64_t began_steady_ms_ = 0;
  /// Guards all below; taken before that of a partition. Loops wait for it: who holds it waits for
  /// no other node.
  std::mutex mutex_;
  Transactions transactions_;
  std::optional<TxnTime> armed_;
  TxnToken last_token_ = 0;
  std::map<TxnToken, Answer> answers_;
  BatchBuilder builder_;
};

}  // namespace spool::broker
