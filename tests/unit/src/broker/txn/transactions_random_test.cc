// The coordinator of transactions under events in any order, with a disk that refuses, and
// restarts: what must hold whatever happens. Partitions are simulated by what was admitted to them
// and which markers they got.

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "broker/txn/transactions.h"

namespace spool::broker {
namespace {

using kafka::ErrorCode;
using namespace std::chrono_literals;

constexpr int kPartitions = 3;
constexpr TxnTime kTimeout = 10s;

/// Records are the numbers of transactions; a partition knows which are undecided.
struct Log {
  std::map<std::int64_t, std::int16_t> admitted;
  std::map<std::int64_t, std::vector<int>> open;  ///< by producer
  std::map<std::int64_t, TxnTime> open_since;
  std::vector<int> committed;
  std::vector<int> aborted;
};

class RandomTransactions {
 public:
  explicit RandomTransactions(unsigned seed) : rng_(seed) { start(); }

  void run(int events) {
    for (int i = 0; i < events && !::testing::Test::HasFailure(); ++i) {
      step();
      act();
      coordinator_->check();
      look();
    }
    finish();
  }
  int committed = 0;
  int aborted = 0;
  int restarts = 0;

 private:
  /// A producer as it sees itself; several may use one name.
  struct Client {
    std::string id;
    TxnProducer producer;
    TxnProducer last;     ///< the one before
    int transaction = 0;  ///< 0: none
    bool new_way = false;
    std::vector<int> wrote;  ///< partitions
    bool ending = false;
    bool commits = false;
  };
  struct Asked {
    std::size_t client = 0;
    enum Kind { kInit, kAdd, kEnd } kind = kInit;
    int partition = 0;
    int transaction = 0;
  };

  static Client client(std::string id, bool new_way) {
    Client c;
    c.id = std::move(id);
    c.new_way = new_way;
    return c;
  }
  int below(int n) { return std::uniform_int_distribution<int>(0, n - 1)(rng_); }

  void start() {
    TxnConfig config;
    config.retry_backoff = 500ms;
    coordinator_ = std::make_unique<Transactions>(config);
    for (const auto& [id, record] : on_disk_)
      coordinator_->load(id, record, now_, out_);
  }

  void step() {
    const auto at = static_cast<std::size_t>(below(static_cast<int>(clients_.size())));
    Client& c = clients_[at];
    switch (below(12)) {
      case 0:
        if (below(6) != 0) return;
        return begin_anew(at);
      case 1:
      case 2:
      case 3:
      case 4:
        if (c.producer.epoch < 0 || c.ending) return;
        return write(at, below(kPartitions));
      case 5:
      case 6:
        if (c.transaction == 0 && !c.ending) return;
        // Asked again, it asks the same.
        if (!c.ending) c.commits = below(3) != 0;
        c.ending = true;
        return ask(at, Asked::kEnd, TxnEnd{0, c.id, c.producer, c.commits, c.new_way});
      case 7:
      case 8:
      case 9:
        return finish_one();
      case 10:
        if (below(40) == 0) return restart();
        return;
      default:
        return pass(std::chrono::milliseconds(below(12) == 0 ? below(15000) : below(300)));
    }
  }

  void ask(std::size_t client, Asked::Kind kind, TxnEvent event, int partition = 0) {
    std::visit([&](auto& e) { e.token = ++last_token_; }, event);
    if (auto* const init = std::get_if<TxnInit>(&event)) init->fresh_id = ++last_producer_;
    asked_[last_token_] = {client, kind, partition, clients_[client].transaction};
    coordinator_->take(std::move(event), now_, out_);
  }

  /// Until it is answered the client does nothing else.
  void begin_anew(std::size_t at) {
    Client& c = clients_[at];
    c.transaction = 0;
    c.ending = false;
    if (c.producer.epoch >= 0) c.last = c.producer;
    c.producer = TxnProducer();
    ask(at, Asked::kInit,
        TxnInit{0, c.id, static_cast<std::int32_t>(kTimeout.count()),
                below(3) == 0 && c.last.epoch >= 0 ? std::optional(c.last) : std::nullopt});
  }

  void write(std::size_t at, int partition) {
    Client& c = clients_[at];
    if (c.transaction == 0) {
      c.transaction = ++last_transaction_;
      c.wrote.clear();
    }
    if (append(c.producer, c.transaction, partition)) {
      c.wrote.push_back(partition);
      return;
    }
    ask(at, Asked::kAdd, TxnAdd{0, c.id, c.producer, {{"t", PartitionId(partition)}}, false},
        partition);
  }

  bool append(TxnProducer producer, int transaction, int partition) {
    Log& log = logs_[static_cast<std::size_t>(partition)];
    const auto admitted = log.admitted.find(producer.id);
    if (admitted == log.admitted.end() || admitted->second != producer.epoch) return false;
    if (log.open[producer.id].empty()) log.open_since[producer.id] = now_;
    log.open[producer.id].push_back(transaction);
    return true;
  }

  void act() {
    while (!out_.empty()) {
      TxnActions actions = std::exchange(out_, {});
      for (TxnAction& action : actions) {
        if (const auto* reply = std::get_if<TxnReply>(&action)) {
          hear(*reply);
        } else if (const auto* admit = std::get_if<AdmitProducer>(&action)) {
          for (const TopicPartition& p : admit->partitions)
            logs_[static_cast<std::size_t>(p.partition.value())].admitted[admit->producer.id] =
                admit->producer.epoch;
        } else {
          jobs_.push_back(std::move(action));
        }
      }
    }
  }

  void hear(const TxnReply& reply) {
    const auto asked = asked_.find(reply.token);
    ASSERT_NE(asked, asked_.end()) << "answered twice, or never asked";
    const Asked a = asked->second;
    asked_.erase(asked);
    Client& c = clients_[a.client];
    if (a.kind == Asked::kInit) {
      if (reply.error != ErrorCode::kNone) return;
      ASSERT_GE(reply.producer.epoch, 0);
      c.producer = reply.producer;
      c.transaction = 0;
      c.ending = false;
      return;
    }
    if (a.transaction != c.transaction) return;  // the client has gone on
    if (a.kind == Asked::kAdd) {
      if (reply.error == ErrorCode::kNone && !c.ending) {
        if (append(c.producer, c.transaction, a.partition)) c.wrote.push_back(a.partition);
      }
      return;
    }
    if (reply.error == ErrorCode::kConcurrentTransactions ||
        reply.error == ErrorCode::kCoordinatorNotAvailable)
      return;  // it will ask again
    if (reply.error == ErrorCode::kNone && c.commits) promised_[c.transaction] = c.wrote;
    if (reply.error == ErrorCode::kNone) c.producer = reply.producer;
    if (reply.error == ErrorCode::kProducerFenced ||
        reply.error == ErrorCode::kInvalidProducerIdMapping)
      c.producer = TxnProducer();
    c.transaction = 0;
    c.ending = false;
  }

  /// The disk does the oldest thing that it was asked for; or any of them, but stores in order.
  void finish_one() {
    if (jobs_.empty()) return;
    auto job = jobs_.begin() + below(static_cast<int>(jobs_.size()));
    if (std::holds_alternative<StoreTxn>(*job))
      job = std::ranges::find_if(jobs_,
                                 [](const auto& j) { return std::holds_alternative<StoreTxn>(j); });
    const TxnAction action = std::move(*job);
    jobs_.erase(job);
    const bool ok = below(10) != 0 || healthy_;
    if (const auto* store = std::get_if<StoreTxn>(&action)) {
      if (ok) {
        if (store->value) {
          on_disk_[store->id] = *store->value;
        } else {
          on_disk_.erase(store->id);
        }
      }
      if (store->ticket != 0) coordinator_->stored(store->ticket, ok, now_, out_);
      return;
    }
    const auto& markers = std::get<WriteMarkers>(action);
    for (const TopicPartition& p : markers.partitions)
      if (ok || below(2) == 0) mark(logs_[static_cast<std::size_t>(p.partition.value())], markers);
    if (ok) coordinator_->written(markers.ticket, out_);
    coordinator_->marked(markers.ticket, ok, now_, out_);
  }

  void mark(Log& log, const WriteMarkers& markers) {
    log.admitted.erase(markers.producer.id);
    auto& open = log.open[markers.producer.id];
    auto& to = markers.commit ? log.committed : log.aborted;
    to.insert(to.end(), open.begin(), open.end());
    open.clear();
  }

  /// What was not stored yet is lost, and all admissions are.
  void restart() {
    ++restarts;
    jobs_.clear();
    out_.clear();
    asked_.clear();
    for (Log& log : logs_)
      log.admitted.clear();
    start();
  }

  void pass(TxnTime time) {
    const TxnTime end = now_ + time;
    int wakes = 0;
    while (coordinator_->next_deadline() && *coordinator_->next_deadline() <= end) {
      ASSERT_LT(++wakes, 2000) << "timers run on the spot";
      now_ = std::max(now_, *coordinator_->next_deadline());
      coordinator_->on_time(now_, out_);
      act();
    }
    now_ = end;
  }

  void look() {
    for (const Log& log : logs_)
      for (const auto& [producer, records] : log.open)
        for (const int r : records)
          ASSERT_EQ(r, records.front()) << "two transactions are ended by one marker";
  }

  void finish() {
    healthy_ = true;
    for (int i = 0; i < 50 && !::testing::Test::HasFailure(); ++i) {
      act();
      while (!jobs_.empty()) {
        finish_one();
        act();
      }
      pass(1s);
    }
    EXPECT_TRUE(asked_.empty()) << asked_.size() << " requests are never answered";
    std::map<int, int> fate;  ///< 1: committed, 2: aborted, 3: torn
    for (const Log& log : logs_) {
      for (const auto& [producer, records] : log.open)
        EXPECT_TRUE(records.empty()) << "a transaction hangs for longer than its time-out";
      for (const int t : log.committed)
        fate[t] |= 1;
      for (const int t : log.aborted)
        fate[t] |= 2;
    }
    for (const auto& [transaction, what] : fate) {
      EXPECT_NE(what, 3) << "transaction " << transaction << " is torn";
      if (what == 1) ++committed;
      if (what == 2) ++aborted;
    }
    for (const auto& [transaction, partitions] : promised_)
      for (const int p : partitions)
        EXPECT_EQ(std::ranges::count(logs_[static_cast<std::size_t>(p)].committed, transaction),
                  std::ranges::count(partitions, p))
            << "transaction " << transaction;
  }

  std::mt19937 rng_;
  std::vector<Client> clients_{client("x", true), client("x", true), client("y", true),
                               client("z", false)};
  std::unique_ptr<Transactions> coordinator_;
  std::vector<Log> logs_{kPartitions};
  std::map<std::string, TxnRecord> on_disk_;
  std::vector<TxnAction> jobs_;
  TxnActions out_;
  std::map<TxnToken, Asked> asked_;
  std::map<int, std::vector<int>> promised_;  ///< what was told to be committed, and where it is
  TxnTime now_{1'000'000};
  TxnToken last_token_ = 0;
  int last_transaction_ = 0;
  std::int64_t last_producer_ = 0;
  bool healthy_ = false;
};

TEST(TransactionsAtRandom, AllOrNothingAndNoneHangs) {
  int committed = 0;
  int aborted = 0;
  int restarts = 0;
  for (unsigned seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomTransactions events(seed);
    events.run(20000);
    committed += events.committed;
    aborted += events.aborted;
    restarts += events.restarts;
  }
  EXPECT_GT(committed, 1000);
  EXPECT_GT(aborted, 1000);
  EXPECT_GT(restarts, 100);
}

}  // namespace
}  // namespace spool::broker
