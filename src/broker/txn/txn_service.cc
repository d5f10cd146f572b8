#include "broker/txn/txn_service.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "broker/metadata/topics.h"
#include "broker/txn/markers.h"
#include "broker/txn/remote_txns.h"
#include "log/record_stream.h"
#include "protocol/messages/txn_log.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

}  // namespace

TxnService::TxnService(Broker& broker, const TxnConfig& config)
    : broker_(broker), transactions_(config) {}

TxnTime TxnService::now() const {
  return began_at_ + TxnTime(steady_ms() - began_steady_ms_);
}

void TxnService::begin_elsewhere(net::Loop& loop) {
  loop_ = &loop;
  began_at_ = TxnTime(broker_.store().env().clock.now().value());
  began_steady_ms_ = steady_ms();
  here_ = ErrorCode::kNotCoordinator;
}

ErrorCode TxnService::here() const {
  return here_ == ErrorCode::kNone && !broker_.leads(kTransactionTopic) ? ErrorCode::kNotCoordinator
                                                                        : here_.load();
}

bool TxnService::serve(bool here) {
  here_ = here ? ErrorCode::kCoordinatorLoadInProgress : ErrorCode::kNotCoordinator;
  std::map<TxnToken, Answer> answers;
  {
    const std::lock_guard guard(mutex_);
    transactions_.unload();
    answers.swap(answers_);
  }
  TxnReply moved;
  moved.error = ErrorCode::kNotCoordinator;
  for (const auto& [token, answer] : answers)
    answer(moved);
  if (!here) return true;
  const TopicPtr topic = broker_.topics().find(kTransactionTopic);
  if (!topic) return false;
  if (const auto loaded = load(*topic, PartitionId(0)); !loaded) {
    broker_.log("cannot load the transaction state: " + loaded.error().message());
    return false;
  }
  here_ = ErrorCode::kNone;
  return true;
}

Result<void> TxnService::begin(net::Loop& loop) {
  begin_elsewhere(loop);
  here_ = ErrorCode::kNone;
  const TopicPtr topic = broker_.topics().find(kTransactionTopic);
  if (!topic) return {};
  for (const PartitionId p : topic->info.partitions)
    TRY(load(*topic, p));
  return {};
}

Result<void> TxnService::load(const Topic& topic, PartitionId number) {
  const auto partition = topic.partition(number.value());
  TRY(partition->open());
  std::map<std::string, std::string> newest;
  const LogEnv& env = broker_.store().env();
  const PartitionPlace place = partition->place();
  RecordStream stream(env, place, partition->bounds().start,
                      RecordStream::Options{.read_committed = false});
  for (;;) {
    const auto step = stream.next();
    if (!step && step.error().code == Errc::kCorrupt) {
      broker_.log(step.error().message() + "; the state of some transactions may be lost",
                  LogLevel::kLoss);
      stream.skip_damage();
      continue;
    }
    if (!step) return fail(step.error());
    if (*step == RecordStream::Step::kEnd) break;
    const RecordView& r = stream.record();
    if (!r.key) continue;
    if (r.value) {
      newest[std::string(*r.key)] = *r.value;
    } else {
      newest.erase(std::string(*r.key));
    }
  }
  turn([&](Transactions& transactions, TxnTime at, TxnActions& out) {
    for (const auto& [raw, text] : newest) {
      const auto key = kafka::read_transaction_key(as_bytes(raw));
      auto record = kafka::decode_transaction(text);
      if (key && record) {
        transactions.load(std::string(key->transactional_id), std::move(*record), at, out);
      } else {
        broker_.log(
            fmt::format("{}: {}", place.name(), (key ? record.error() : key.error()).message()));
      }
    }
  });
  return {};
}

Result<void> TxnService::make_log() {
  if (broker_.topics().find(kTransactionTopic)) return {};
  TopicConfig config;
  TRY(config.set("cleanup.policy", "compact"));
  TRY(config.set("segment.bytes", kafka::kTransactionSegmentBytes));
  auto made = broker_.metadata().create_topic(std::string(kTransactionTopic), 1, config);
  if (!made && made.error().code != Errc::kExists) return fail(made.error());
  return {};
}

std::shared_ptr<Partition> TxnService::log_of(const std::string& id) {
  const TopicPtr topic = broker_.topics().find(kTransactionTopic);
  if (!topic || topic->partitions.empty()) return nullptr;
  // The same rule as for groups.
  const auto count = static_cast<std::int32_t>(topic->partitions.size());
  return topic->partition(offsets_partition(id, count).value());
}

void TxnService::init(TxnInit event, Answer answer) {
  auto ready = make_log();
  const auto partition = ready ? log_of(event.id) : nullptr;
  if (partition) ready = partition->open();
  if (!ready) {
    broker_.log(ready.error().message());
    TxnReply reply;
    reply.error = ErrorCode::kCoordinatorNotAvailable;
    return answer(reply);
  }
  bool needs_id = false;
  look([&](const Transactions& t, TxnTime) { needs_id = t.needs_id(event); });
  if (needs_id) event.fresh_id = fresh_id();
  take(std::move(event), std::move(answer));
}

void TxnService::end(TxnEnd event, Answer answer) {
  if (!event.raises_epoch || event.producer.epoch < kafka::kTxnEpochMax)
    return take(std::move(event), std::move(answer));
  broker_.metadata().run([this, event = std::move(event), answer = std::move(answer)]() mutable {
    event.fresh_id = fresh_id();
    take(std::move(event), std::move(answer));
  });
}

std::optional<std::int64_t> TxnService::fresh_id() {
  const auto id = broker_.metadata().next_producer_id();
  if (id) return *id;
  broker_.log(id.error().message());
  return std::nullopt;
}

void TxnService::take(TxnEvent event, Answer answer) {
  TxnReply elsewhere;
  turn([&](Transactions& transactions, TxnTime at, TxnActions& out) {
    // With the mutex held: what is stored may be about to be loaded.
    elsewhere.error = here();
    if (elsewhere.error != ErrorCode::kNone) return;
    answers_.emplace(++last_token_, std::move(answer));
    std::visit([&](auto& e) { e.token = last_token_; }, event);
    transactions.take(std::move(event), at, out);
  });
  if (elsewhere.error == ErrorCode::kNone) return;
  if (const auto* const add = std::get_if<TxnAdd>(&event))
    return ask_coordinator(broker_, *add, std::move(answer));
  answer(elsewhere);
}

void TxnService::look(const std::function<void(const Transactions&, TxnTime)>& look) {
  const std::lock_guard guard(mutex_);
  look(transactions_, now());
}

/// What is stored and who is admitted keeps the order in which it was decided; the rest is done
/// with nothing held.
void TxnService::turn(const Turn& turn) {
  Later later;
  {
    const std::lock_guard guard(mutex_);
    TxnActions actions;
    turn(transactions_, now(), actions);
    for (TxnAction& action : actions)
      act(action, later);
    arm();
  }
  for (const auto& call : later)
    call();
}

void TxnService::act(TxnAction& action, Later& later) {
  if (auto* reply = std::get_if<TxnReply>(&action)) {
    auto node = answers_.extract(reply->token);
    if (node.empty()) return;
    later.emplace_back([answer = std::move(node.mapped()), r = std::move(*reply)] { answer(r); });
  } else if (const auto* stored = std::get_if<StoreTxn>(&action)) {
    store(*stored);
  } else if (const auto* admitted = std::get_if<AdmitProducer>(&action)) {
    admit(*admitted);
  } else {
    later.emplace_back([this, m = std::get<WriteMarkers>(std::move(action))] { mark(m); });
  }
}

void TxnService::store(const StoreTxn& action) {
  const auto tell = [this, ticket = action.ticket](bool ok) {
    if (ticket == 0) return;
    turn([&](Transactions& t, TxnTime at, TxnActions& out) { t.stored(ticket, ok, at, out); });
  };
  const auto partition = log_of(action.id);
  const auto appended = [&]() -> Appended {
    if (!partition)
      return refused(ErrorCode::kUnknownTopicOrPartition, "the topic no longer exists");
    const auto encoded =
        kafka::encode_transaction(action.id, action.value ? &*action.value : nullptr);
    if (!encoded) return refused(ErrorCode::kUnknownServerError, encoded.error().message());
    // It may be parked; rarely does this wait.
    if (!partition->takes_appends())
      if (const auto opened = partition->open(); !opened)
        return refused(ErrorCode::kKafkaStorageError, opened.error().message());
    builder_.reset();
    builder_.add(broker_.store().env().clock.now(), encoded->key, encoded->value);
    const auto batch = builder_.seal(Codec::kNone, nullptr);
    if (!batch) return refused(ErrorCode::kUnknownServerError, batch.error().message());
    return partition->append_own(*batch);
  }();
  if (appended.error == ErrorCode::kNone) {
    if (action.ticket != 0) partition->when_on_disk(appended.upto, tell);
    return;
  }
  broker_.log(fmt::format("cannot store the state of transactional id '{}': {}", action.id,
                          appended.message));
  broker_.workers().run([tell] { tell(false); });
}

void TxnService::admit(const AdmitProducer& action) {
  for (const TopicPartition& p : action.partitions) {
    if (p.topic == kOffsetsTopic) {
      // On another node, no marker would remove the entry.
      if (broker_.leads(kOffsetsTopic))
        broker_.offsets().admit(p.partition, action.producer.id, action.producer.epoch);
      continue;
    }
    const TopicPtr topic = broker_.topics().find(p.topic);
    const auto partition = topic ? topic->partition(p.partition.value()) : nullptr;
    if (partition) partition->admit(action.producer.id, action.producer.epoch);
  }
}

void TxnService::mark(const WriteMarkers& action) {
  const auto run = std::make_shared<MarkerRun>();
  run->marker.producer_id = action.producer.id;
  run->marker.producer_epoch = action.producer.epoch;
  run->marker.commit = action.commit;
  if (const TopicPtr topic = broker_.topics().find(kTransactionTopic))
    if (const auto partition = topic->partition(0))
      run->marker.coordinator_epoch = partition->bounds().epoch.value();
  run->at = action.partitions;
  write_markers(
      broker_, run,
      [this, ticket = action.ticket] {
        turn([&](Transactions& t, TxnTime, TxnActions& out) { t.written(ticket, out); });
      },
      [this, ticket = action.ticket](bool ok) {
        turn([&](Transactions& t, TxnTime at, TxnActions& out) { t.marked(ticket, ok, at, out); });
      });
}

/// A deadline that is later than the one before is looked for when that has come.
void TxnService::arm() {
  const auto deadline = transactions_.next_deadline();
  if (!deadline || (armed_ && *armed_ <= *deadline)) return;
  armed_ = deadline;
  loop_->post([this] { wait_for_deadline(); });
}

/// In the loop's thread.
void TxnService::wait_for_deadline() {
  std::optional<TxnTime> deadline;
  {
    const std::lock_guard guard(mutex_);
    armed_ = deadline = transactions_.next_deadline();
  }
  if (timer_) loop_->cancel(*timer_);
  timer_.reset();
  if (!deadline) return;
  timer_ = loop_->after(std::max<std::int64_t>((*deadline - now()).count(), 0), [this] {
    timer_.reset();
    turn([](Transactions& t, TxnTime at, TxnActions& out) { t.on_time(at, out); });
    wait_for_deadline();
  });
}

}  // namespace spool::broker
