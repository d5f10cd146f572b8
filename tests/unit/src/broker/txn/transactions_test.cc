#include "broker/txn/transactions.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace spool::broker {
namespace {

using kafka::ErrorCode;
using namespace std::chrono_literals;

constexpr std::int32_t kTimeoutMs = 60000;

TopicPartition at(std::string topic, std::int32_t partition) {
  return {std::move(topic), PartitionId(partition)};
}

/// A coordinator whose disk does at once what it is told, unless it is held.
class Coordinator {
 public:
  Transactions transactions{TxnConfig()};
  std::map<std::string, TxnRecord> log;
  std::vector<WriteMarkers> markers;
  std::vector<AdmitProducer> admitted;
  std::vector<TxnAction> held;
  bool hold_stores = false;
  bool hold_markers = false;
  bool disk_fails = false;
  int ids_left = 1000;
  std::int64_t last_id = 0;
  TxnTime now{1'000'000};

  /// The reply, if there is one by now.
  std::optional<TxnReply> ask(TxnEvent event) {
    const TxnToken token = ++last_token_;
    std::visit([&](auto& e) { e.token = token; }, event);
    if (auto* const init = std::get_if<TxnInit>(&event); init && transactions.needs_id(*init))
      init->fresh_id = fresh_id();
    if (auto* const end = std::get_if<TxnEnd>(&event); end && end->producer.epoch == 32766)
      end->fresh_id = fresh_id();
    TxnActions out;
    transactions.take(std::move(event), now, out);
    act(std::move(out));
    return reply(token);
  }
  std::optional<TxnReply> reply(TxnToken token) {
    const auto it = replies_.find(token);
    return it == replies_.end() ? std::nullopt : std::optional(it->second);
  }
  [[nodiscard]] TxnToken last_token() const { return last_token_; }

  TxnReply init(std::optional<TxnProducer> known = {}, std::int32_t timeout_ms = kTimeoutMs) {
    return ask(TxnInit{0, "t", timeout_ms, known})
        .value_or(TxnReply{0, ErrorCode::kRequestTimedOut, {}, {}});
  }
  ErrorCode add(TxnProducer producer, std::vector<TopicPartition> partitions, bool verify = false) {
    const auto r = ask(TxnAdd{0, "t", producer, std::move(partitions), verify});
    if (!r) return ErrorCode::kRequestTimedOut;
    return r->missing.empty() ? r->error : ErrorCode::kTransactionAbortable;
  }
  TxnReply end(TxnProducer producer, bool commit, bool raises = true) {
    return ask(TxnEnd{0, "t", producer, commit, raises})
        .value_or(TxnReply{0, ErrorCode::kRequestTimedOut, {}, {}});
  }
  void pass(std::chrono::milliseconds time) {
    now += time;
    TxnActions out;
    transactions.on_time(now, out);
    act(std::move(out));
  }
  void release() {
    hold_stores = hold_markers = false;
    act(std::exchange(held, {}));
  }
  void act(TxnActions actions) {
    transactions.check();
    for (TxnAction& action : actions) {
      TxnActions out;
      if (auto* r = std::get_if<TxnReply>(&action)) {
        EXPECT_TRUE(replies_.emplace(r->token, *r).second) << "answered twice";
      } else if (auto* s = std::get_if<StoreTxn>(&action)) {
        if (hold_stores) {
          held.push_back(std::move(action));
          continue;
        }
        if (!disk_fails && s->value) log[s->id] = *s->value;
        if (!disk_fails && !s->value) log.erase(s->id);
        if (s->ticket != 0) transactions.stored(s->ticket, !disk_fails, now, out);
      } else if (auto* m = std::get_if<WriteMarkers>(&action)) {
        if (hold_markers) {
          held.push_back(std::move(action));
          continue;
        }
        markers.push_back(*m);
        if (!disk_fails) transactions.written(m->ticket, out);
        transactions.marked(m->ticket, !disk_fails, now, out);
      } else {
        admitted.push_back(std::get<AdmitProducer>(action));
      }
      act(std::move(out));
    }
    transactions.check();
  }
  TxnState state() { return transactions.find("t")->state; }

 private:
  std::optional<std::int64_t> fresh_id() {
    return ids_left-- > 0 ? std::optional(++last_id) : std::nullopt;
  }
  TxnToken last_token_ = 0;
  std::map<TxnToken, TxnReply> replies_;
};

TEST(Transactions, CommitRaisesTheEpochAndTellsIt) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  EXPECT_EQ(p, (TxnProducer{1, 0}));
  EXPECT_EQ(c.add(p, {at("a", 0), at("b", 1)}), ErrorCode::kNone);
  ASSERT_EQ(c.admitted.size(), 1U);
  EXPECT_EQ(c.admitted[0].producer, p);
  EXPECT_EQ(c.admitted[0].partitions.size(), 2U);
  EXPECT_EQ(c.log.at("t").state, TxnState::kOngoing);
  const TxnReply ended = c.end(p, true);
  EXPECT_EQ(ended.error, ErrorCode::kNone);
  EXPECT_EQ(ended.producer, (TxnProducer{1, 1}));
  ASSERT_EQ(c.markers.size(), 1U);
  EXPECT_TRUE(c.markers[0].commit);
  EXPECT_EQ(c.markers[0].producer, ended.producer);
  EXPECT_EQ(c.markers[0].partitions.size(), 2U);
  EXPECT_EQ(c.log.at("t").state, TxnState::kCompleteCommit);
  EXPECT_TRUE(c.log.at("t").partitions.empty());
  // What is late of the first transaction belongs to none.
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kProducerFenced);
  EXPECT_EQ(c.end(p, false).error, ErrorCode::kInvalidTxnState);
  // The reply may have been lost.
  EXPECT_EQ(c.end(p, true).producer, ended.producer);
  EXPECT_EQ(c.markers.size(), 1U);
}

TEST(Transactions, OlderClientsKeepTheirEpoch) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  EXPECT_EQ(c.add(p, {at("a", 0)}, true), ErrorCode::kTransactionAbortable);
  EXPECT_EQ(c.end(p, true, false).error, ErrorCode::kInvalidTxnState);
  for (const bool commit : {true, false}) {
    EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
    EXPECT_EQ(c.add(p, {at("a", 0)}, true), ErrorCode::kNone);
    EXPECT_EQ(c.end(p, commit, false).error, ErrorCode::kNone);
    EXPECT_EQ(c.end(p, commit, false).error, ErrorCode::kNone);
    EXPECT_EQ(c.end(p, !commit, false).error, ErrorCode::kInvalidTxnState);
    EXPECT_EQ(c.markers.back().producer, p);
    EXPECT_EQ(c.markers.back().commit, commit);
  }
  EXPECT_EQ(c.markers.size(), 2U);
}

TEST(Transactions, OldRequestEndsWhatANewClientBegan) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
  EXPECT_EQ(c.end(p, true, false).error, ErrorCode::kNone);
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
  EXPECT_EQ(c.end(p, true, true).error, ErrorCode::kNone);
  // It was committed, whatever the version that asks again.
  EXPECT_EQ(c.end(p, true, false).error, ErrorCode::kNone);
  EXPECT_EQ(c.end(p, false, false).error, ErrorCode::kInvalidTxnState);
}

TEST(Transactions, NothingInItCanBeAbortedOnly) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  EXPECT_EQ(c.end(p, true).error, ErrorCode::kInvalidTxnState);
  const TxnReply ended = c.end(p, false);
  EXPECT_EQ(ended.error, ErrorCode::kNone);
  EXPECT_EQ(ended.producer, (TxnProducer{1, 1}));
  EXPECT_EQ(c.end(p, false).producer, ended.producer);
}

TEST(Transactions, AnotherProducerAbortsAndFences) {
  Coordinator c;
  const TxnProducer old = c.init().producer;
  EXPECT_EQ(c.add(old, {at("a", 0)}), ErrorCode::kNone);
  const TxnReply fresh = c.init();
  EXPECT_EQ(fresh.error, ErrorCode::kNone);
  EXPECT_EQ(fresh.producer.id, old.id);
  EXPECT_GT(fresh.producer.epoch, old.epoch);
  ASSERT_EQ(c.markers.size(), 1U);
  EXPECT_FALSE(c.markers[0].commit);
  EXPECT_GT(c.markers[0].producer.epoch, old.epoch);
  EXPECT_EQ(c.add(old, {at("a", 0)}), ErrorCode::kProducerFenced);
  EXPECT_EQ(c.end(old, true).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(c.end(old, false).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(c.init(old).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(c.add(fresh.producer, {at("a", 0)}), ErrorCode::kNone);
  // A fenced one that asks for a new epoch takes nobody's transaction away.
  EXPECT_EQ(c.init(old).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(c.state(), TxnState::kOngoing);
}

TEST(Transactions, ProducerThatIsKnownGetsTheNextEpochOnce) {
  Coordinator c;
  const TxnProducer first = c.init().producer;
  const TxnProducer second = c.init(first).producer;
  EXPECT_EQ(second, (TxnProducer{1, 1}));
  EXPECT_EQ(c.init(first).producer, second);
  EXPECT_EQ(c.add(second, {at("a", 0)}), ErrorCode::kNone);
  const TxnReply third = c.init(second);
  EXPECT_EQ(third.error, ErrorCode::kNone);
  EXPECT_EQ(c.markers.size(), 1U);
  EXPECT_EQ(c.init(second).producer, third.producer);
}

/// A coordinator that has loaded `record`, as after a restart.
void load(Coordinator& c, const TxnRecord& record) {
  TxnActions out;
  c.transactions.load("t", record, c.now, out);
  c.act(std::move(out));
}

TxnRecord idle_record(const Coordinator& c, std::int16_t epoch) {
  TxnRecord r;
  r.producer = {77, epoch};
  r.timeout_ms = kTimeoutMs;
  r.updated = c.now;
  return r;
}

TEST(Transactions, ProducerThatMissedItsEndResponseGoesOn) {
  for (const std::int16_t epoch : {std::int16_t{3}, kafka::kTxnEpochMax})
    for (const bool commit : {true, false}) {
      Coordinator c;
      load(c, idle_record(c, epoch));
      const TxnProducer stale{77, epoch};
      EXPECT_EQ(c.add(stale, {at("a", 0)}), ErrorCode::kNone);
      const TxnProducer next = c.end(stale, commit).producer;
      Coordinator restarted;
      load(restarted, c.log.at("t"));
      for (Coordinator* const each : {&c, &restarted}) {
        EXPECT_EQ(each->init(stale).producer, next);
        EXPECT_EQ(each->init(stale).producer, next);
        EXPECT_EQ(each->add(next, {at("a", 0)}), ErrorCode::kNone);
        EXPECT_EQ(each->init(stale).error, ErrorCode::kProducerFenced);
        EXPECT_EQ(each->state(), TxnState::kOngoing);
      }
    }
}

TEST(Transactions, ProducerThatMissedItsInitResponseGoesOnAfterARestart) {
  for (const std::int16_t epoch : {std::int16_t{3}, kafka::kTxnEpochMax}) {
    Coordinator c;
    load(c, idle_record(c, epoch));
    const TxnProducer stale{77, epoch};
    const TxnProducer next = c.init(stale).producer;
    EXPECT_EQ(c.log.at("t").client_version, 1);
    Coordinator restarted;
    load(restarted, c.log.at("t"));
    EXPECT_EQ(restarted.init(stale).producer, next);
    EXPECT_EQ(restarted.add(next, {at("a", 0)}), ErrorCode::kNone);
    EXPECT_EQ(restarted.init(stale).error, ErrorCode::kProducerFenced);

    // A successor's epoch is not for the producer that it has replaced.
    (void)c.init();
    Coordinator replaced;
    load(replaced, c.log.at("t"));
    EXPECT_EQ(replaced.init(next).error, ErrorCode::kProducerFenced);
  }
}

TEST(Transactions, ReplacedProducerStaysFenced) {
  for (const std::int16_t epoch : {std::int16_t{3}, kafka::kTxnEpochMax})
    for (const std::string_view state : {"idle", "open", "ended"}) {
      SCOPED_TRACE(std::string(state) + " at epoch " + std::to_string(epoch));
      Coordinator c;
      load(c, idle_record(c, epoch));
      const TxnProducer old{77, epoch};
      if (state != "idle") (void)c.add(old, {at("a", 0)});
      if (state == "ended") (void)c.end(old, true);
      const TxnProducer successor = c.init().producer;
      EXPECT_EQ(c.init(old).error, ErrorCode::kProducerFenced);
      EXPECT_EQ(c.add(successor, {at("a", 0)}), ErrorCode::kNone);
      EXPECT_EQ(c.init(old).error, ErrorCode::kProducerFenced);
      EXPECT_EQ(c.end(successor, true).error, ErrorCode::kNone);
      EXPECT_EQ(c.init(old).error, ErrorCode::kProducerFenced);
    }
}

TEST(Transactions, InitThatRotatesTheIdCanBeRetried) {
  Coordinator c;
  load(c, idle_record(c, kafka::kTxnEpochMax));
  for (int attempt = 0; attempt < 2; ++attempt)
    EXPECT_EQ(c.init(TxnProducer{77, kafka::kTxnEpochMax}).producer, (TxnProducer{1, 0}));
}

TEST(Transactions, TimeOutAborts) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
  c.pass(59999ms);
  EXPECT_EQ(c.state(), TxnState::kOngoing);
  c.pass(1ms);
  EXPECT_EQ(c.state(), TxnState::kCompleteAbort);
  ASSERT_EQ(c.markers.size(), 1U);
  EXPECT_FALSE(c.markers[0].commit);
  EXPECT_EQ(c.end(p, true).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(c.end(p, false, false).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(c.init({}, 900001).error, ErrorCode::kInvalidTransactionTimeout);
  EXPECT_EQ(c.init({}, 0).error, ErrorCode::kInvalidTransactionTimeout);
}

TEST(Transactions, ProducerAbortsAndContinuesAfterATimeout) {
  for (const std::int16_t epoch : {std::int16_t{3}, kafka::kTxnEpochMax}) {
    Coordinator c;
    load(c, idle_record(c, epoch));
    const TxnProducer slow{77, epoch};
    EXPECT_EQ(c.add(slow, {at("a", 0)}), ErrorCode::kNone);
    c.pass(60s);
    Coordinator restarted;
    load(restarted, c.log.at("t"));
    for (Coordinator* const each : {&c, &restarted}) {
      EXPECT_EQ(each->end(slow, true).error, ErrorCode::kProducerFenced);
      const TxnProducer next = each->end(slow, false).producer;
      EXPECT_EQ(next, (epoch == 3 ? TxnProducer{77, 4} : TxnProducer{each->last_id, 0}));
      EXPECT_EQ(each->end(slow, false).producer, next);  // The reply may have been lost.
      EXPECT_NE(each->end(slow, true).error, ErrorCode::kNone);
      EXPECT_EQ(each->end(next, true).error, ErrorCode::kInvalidTxnState);
      EXPECT_EQ(each->add(next, {at("a", 0)}), ErrorCode::kNone);
      EXPECT_NE(each->end(slow, false).error, ErrorCode::kNone);
      EXPECT_EQ(each->end(next, true).error, ErrorCode::kNone);
    }
  }
}

TEST(Transactions, ReplacedProducerCannotAbortAfterATimeout) {
  for (const bool timed_out : {true, false}) {
    Coordinator c;
    const TxnProducer old = c.init().producer;
    if (timed_out) (void)c.add(old, {at("a", 0)});
    c.pass(60s);
    const TxnProducer successor = c.init().producer;
    EXPECT_EQ(c.end(old, false).error, ErrorCode::kProducerFenced);
    // An older client's abort keeps the epoch, which may be the one after the replaced producer's.
    EXPECT_EQ(c.add(successor, {at("a", 0)}), ErrorCode::kNone);
    EXPECT_EQ(c.end(successor, false, false).error, ErrorCode::kNone);
    EXPECT_EQ(c.end(old, false).error, ErrorCode::kProducerFenced);
    EXPECT_EQ(c.add(successor, {at("a", 0)}), ErrorCode::kNone);
    c.pass(60s);
    EXPECT_EQ(c.end(old, false).error, ErrorCode::kProducerFenced);
  }
}

TEST(Transactions, WhatComesMeanwhileWaits) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
  c.hold_markers = true;
  // Decided, and no reader can see it yet.
  EXPECT_FALSE(c.ask(TxnEnd{0, "t", p, true, true}).has_value());
  const TxnToken end = c.last_token();
  EXPECT_FALSE(c.ask(TxnAdd{0, "t", {1, 1}, {at("a", 0)}, false}).has_value());
  const TxnToken add = c.last_token();
  EXPECT_EQ(c.log.at("t").state, TxnState::kPrepareCommit);
  c.release();
  EXPECT_EQ(c.reply(end)->producer, (TxnProducer{1, 1}));
  EXPECT_EQ(c.reply(add)->error, ErrorCode::kNone);
  EXPECT_EQ(c.state(), TxnState::kOngoing);
}

TEST(Transactions, WhatADiskRefusesHasNotHappened) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  c.disk_fails = true;
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(c.init().error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(c.transactions.find("t")->producer, p);
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_TRUE(c.admitted.empty());
  c.disk_fails = false;
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
  c.disk_fails = true;
  EXPECT_EQ(c.end(p, true).error, ErrorCode::kCoordinatorNotAvailable);
  c.pass(60s);
  EXPECT_EQ(c.state(), TxnState::kOngoing);
  EXPECT_EQ(c.transactions.find("t")->producer, p);
  c.disk_fails = false;
  c.pass(1s);
  EXPECT_EQ(c.state(), TxnState::kCompleteAbort);
  EXPECT_EQ(c.ask(TxnInit{0, "other", kTimeoutMs, {}})->error, ErrorCode::kNone);
  c.ids_left = 0;
  EXPECT_EQ(c.ask(TxnInit{0, "third", kTimeoutMs, {}})->error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(c.transactions.find("third"), nullptr);
}

TEST(Transactions, MarkersAreWrittenUntilTheyAreThere) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
  c.hold_markers = true;
  EXPECT_FALSE(c.ask(TxnEnd{0, "t", p, true, true}).has_value());
  const TxnToken end = c.last_token();
  c.disk_fails = true;
  c.release();
  EXPECT_EQ(c.reply(end)->error, ErrorCode::kConcurrentTransactions);
  EXPECT_EQ(c.add({1, 1}, {at("a", 0)}), ErrorCode::kConcurrentTransactions);
  c.disk_fails = false;
  c.pass(1s);
  EXPECT_EQ(c.markers.size(), 2U);
  EXPECT_EQ(c.state(), TxnState::kCompleteCommit);
  EXPECT_EQ(c.end(p, true).producer, (TxnProducer{1, 1}));
  EXPECT_EQ(c.add({1, 1}, {at("a", 0)}), ErrorCode::kNone);
}

TEST(Transactions, WhatWasDecidedIsDoneAfterARestart) {
  Coordinator before;
  const TxnProducer p = before.init().producer;
  EXPECT_EQ(before.add(p, {at("a", 0)}), ErrorCode::kNone);
  const TxnRecord ongoing = before.log.at("t");
  before.hold_markers = true;
  EXPECT_FALSE(before.ask(TxnEnd{0, "t", p, true, true}).has_value());
  Coordinator after;
  TxnActions out;
  after.transactions.load("t", before.log.at("t"), after.now, out);
  after.transactions.load("u", ongoing, after.now, out);
  after.act(std::move(out));
  ASSERT_EQ(after.markers.size(), 1U);
  EXPECT_TRUE(after.markers[0].commit);
  EXPECT_EQ(after.end(p, true).producer, (TxnProducer{1, 1}));
  EXPECT_EQ(after.transactions.find("u")->state, TxnState::kOngoing);
  after.pass(60s);
  EXPECT_EQ(after.transactions.find("u")->state, TxnState::kCompleteAbort);
}

/// Another node coordinates for a while, and markers from before are still under way.
TEST(Transactions, AnOldMarkerEndsNothingOfTheNextTerm) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
  const TxnRecord ongoing = c.log.at("t");
  c.hold_markers = true;
  EXPECT_FALSE(c.ask(TxnEnd{0, "t", p, true, true}).has_value());
  const TxnTicket old = std::get<WriteMarkers>(c.held.at(0)).ticket;
  c.held.clear();
  c.transactions.unload();
  c.transactions.check();
  EXPECT_EQ(c.transactions.find("t"), nullptr);
  EXPECT_EQ(c.transactions.next_deadline(), std::nullopt);

  TxnActions out;
  c.transactions.load("u", ongoing, c.now, out);
  c.act(std::exchange(out, {}));
  EXPECT_FALSE(c.ask(TxnEnd{0, "u", p, true, true}).has_value());
  const TxnToken end = c.last_token();
  for (TxnTicket ticket = 1; ticket <= old; ++ticket) {
    c.transactions.written(ticket, out);
    c.transactions.marked(ticket, true, c.now, out);
  }
  EXPECT_TRUE(out.empty());
  EXPECT_EQ(c.transactions.find("u")->state, TxnState::kPrepareCommit);
  c.release();
  EXPECT_EQ(c.reply(end)->error, ErrorCode::kNone);
  EXPECT_EQ(c.transactions.find("u")->state, TxnState::kCompleteCommit);
}

TEST(Transactions, ProducerWithoutEpochsLeftGetsAnotherId) {
  Coordinator c;
  TxnRecord r;
  r.producer = {77, 32766};
  r.timeout_ms = kTimeoutMs;
  r.updated = c.now;
  TxnActions out;
  c.transactions.load("t", r, c.now, out);
  EXPECT_EQ(c.add(r.producer, {at("a", 0)}), ErrorCode::kNone);
  const TxnReply ended = c.end(r.producer, true);
  EXPECT_EQ(ended.producer, (TxnProducer{1, 0}));
  EXPECT_EQ(c.markers.back().producer, (TxnProducer{77, 32767}));
  EXPECT_EQ(c.end(r.producer, true).producer, ended.producer);
  EXPECT_EQ(c.add(ended.producer, {at("a", 0)}), ErrorCode::kNone);
  Coordinator d;
  out.clear();
  d.transactions.load("t", r, d.now, out);
  EXPECT_EQ(d.init().producer, (TxnProducer{1, 0}));
}

TEST(Transactions, IdsThatNobodyUsesAreForgotten) {
  Coordinator c;
  const TxnProducer p = c.init().producer;
  c.pass(167h);
  EXPECT_EQ(c.add(p, {at("a", 0)}), ErrorCode::kNone);
  EXPECT_EQ(c.end(p, true).error, ErrorCode::kNone);
  c.pass(168h - 1ms);
  EXPECT_NE(c.transactions.find("t"), nullptr);
  c.hold_stores = true;
  c.pass(1ms);
  EXPECT_FALSE(c.ask(TxnInit{0, "t", kTimeoutMs, {}}).has_value());
  const TxnToken init = c.last_token();
  c.release();
  EXPECT_EQ(c.reply(init)->producer, (TxnProducer{2, 0}));
  EXPECT_EQ(c.end(p, true).error, ErrorCode::kInvalidProducerIdMapping);
  EXPECT_EQ(c.ask(TxnEnd{0, "", p, true, true})->error, ErrorCode::kInvalidRequest);
}

}  // namespace
}  // namespace spool::broker
