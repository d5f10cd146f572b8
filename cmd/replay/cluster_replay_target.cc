#include <algorithm>
#include <thread>

#include <fmt/format.h>

#include "groups/cluster_ends.h"
#include "record/builder.h"
#include "remote/admin.h"
#include "remote/reader.h"
#include "replay/cluster_replay.h"

namespace spool {

namespace {

/// After a signal the cluster's answers are waited for so long.
constexpr std::int64_t kAckGraceMs = 5000;
/// A topic that was just made may not be known to every server yet.
constexpr std::int64_t kNewTopicMs = 10'000;
constexpr std::chrono::milliseconds kNewTopicTick{20};
constexpr int kReplayTickMs = 100;
/// A record waits so long for others: its time has come, and nobody pushes it.
constexpr std::int64_t kLingerMs = 5;

}  // namespace

ClusterTarget::~ClusterTarget() = default;

Result<std::unique_ptr<ClusterTarget>> ClusterTarget::open(const ClusterCommon& cluster, Fs& fs) {
  std::unique_ptr<ClusterTarget> target(new ClusterTarget(cluster, fs));
  TRY_ASSIGN(target->asking_, open_asking_client(cluster));
  return target;
}

Result<TopicInfo> ClusterTarget::find_topic(const std::string& name) {
  TRY_ASSIGN(const remote::Metadata metadata, asking_->metadata(name));
  TopicInfo out = topic_info(metadata.topics.front());
  const auto configs = remote::Admin(*asking_).topic_configs(name);
  if (!configs && configs.error().code != Errc::kDenied) return fail(configs.error());
  // Not only what was set for the topic: the limit counts wherever it comes from.
  if (configs)
    for (const auto& [key, config] : *configs)
      (void)out.config.set(key, config.value);  // some are not known here
  return out;
}

Result<TopicInfo> ClusterTarget::create_topic(const std::string& name, std::int32_t partitions,
                                              const TopicConfig& config) {
  TRY(remote::Admin(*asking_).create_topic({name, partitions, -1, config.values()}, false));
  for (const std::int64_t begin = steady_ms();;) {
    auto found = find_topic(name);
    const bool there = found && static_cast<std::int32_t>(found->partitions.size()) == partitions &&
                       std::all_of(found->replicas.begin(), found->replicas.end(),
                                   [](const auto& replica) { return replica.second.leader >= 0; });
    const bool wait = steady_ms() - begin < kNewTopicMs && pending_signal() == 0;
    if (there || !wait || (!found && found.error().code != Errc::kNotFound)) return found;
    std::this_thread::sleep_for(kNewTopicTick);
  }
}

std::size_t ClusterTarget::add_topic(TopicInfo topic) {
  Topic& t = topics_.emplace_back();
  t.record_bytes_max = static_cast<std::size_t>(
      topic.config.max_message_bytes().value_or(remote::Producer::kMessageBytesMax));
  t.info = std::move(topic);
  return topics_.size() - 1;
}

/// When all topics are known.
Result<void> ClusterTarget::open_producer() {
  remote::Producer::Options o;
  o.client = cluster_.client();
  o.client.give_up = [] { return ms_since_signal() >= kAckGraceMs; };
  std::size_t least = remote::Producer::kBatchBytesMax;
  for (const Topic& t : topics_) {
    o.message_bytes_max = std::max(o.message_bytes_max, t.record_bytes_max);
    least = std::min(least, t.record_bytes_max);
  }
  o.batch_bytes = std::max<std::size_t>(least, 1);
  o.client.presets.emplace_back("linger.ms", std::to_string(kLingerMs));
  if (book_ != nullptr) {
    o.transactional_id = book_->transactional_id();
    o.report = true;
    o.on_delivered = [this](const remote::Delivered* d) {
      if (d != nullptr && !acknowledged_ && d->offset >= Offset(0))
        acknowledged_ = {std::string(d->topic), d->partition, d->offset};
    };
  }
  TRY_ASSIGN(producer_, remote::Producer::open(std::move(o)));
  for (Topic& t : topics_) {
    TRY_ASSIGN(t.topic, producer_->add_topic(t.info.name,
                                             static_cast<std::int32_t>(t.info.partitions.size())));
  }
  if (book_ == nullptr) return {};
  transactions_.emplace(*producer_);
  return transactions_->init();
}

/// Before a record.
Result<void> ClusterTarget::begin() {
  if (!producer_) TRY(open_producer());
  if (!transactions_ || open_) return {};
  TRY(transactions_->begin());
  open_ = true;
  acknowledged_.reset();
  return {};
}

Result<void> ClusterTarget::add(std::size_t number, PartitionId partition,
                                const OutgoingRecord& record) {
  const std::size_t bytes = size_of(record);
  if (bytes > topics_[number].record_bytes_max)
    return fail(
        Errc::kTooLarge,
        fmt::format("a record of {} bytes does not fit into max.message.bytes of topic '{}'",
                    bytes - kRecordOverhead, topics_[number].info.name));
  TRY(begin());
  if (!producer_->add(*topics_[number].topic, partition, record.timestamp, record.key, record.value,
                      record.headers)) {
    // A signal is no failure, and what was added before is still waited for.
    if (!producer_->failed()) return fail(Errc::kCancelled, "cancelled");
    return producer_->finish([] { return true; });
  }
  ++added_;
  bytes_ += static_cast<std::int64_t>(bytes);
  if (transactions_) unsynced_bytes_ += static_cast<std::int64_t>(bytes);
  return {};
}

Result<void> ClusterTarget::flush() {
  if (failed_) return fail(*failed_);
  if (!producer_) return {};
  producer_->poll();
  return producer_->failed() ? producer_->finish([] { return true; }) : Result<void>();
}

Result<void> ClusterTarget::all_acknowledged() {
  std::int64_t moved_ms = steady_ms();
  std::int64_t before = producer_->under_way();
  bool timed_out = false;
  const auto& patience = cluster_.common.timeout_ms;
  auto done = producer_->finish([&] {
    const std::int64_t now = steady_ms();
    const std::int64_t left = producer_->under_way();
    if (std::exchange(before, left) != left) moved_ms = now;
    timed_out = patience && now - moved_ms >= *patience;
    return timed_out || ms_since_signal() >= kAckGraceMs;
  });
  if (done) return done;
  std::int64_t refused = 0;
  for (const auto& [name, topic] : producer_->topics())
    refused += topic->refused;
  const std::string count =
      transactions_ ? std::string("the open transaction is aborted")
                    : fmt::format("{} of {} records were acknowledged", added_ - refused, added_);
  return fail(timed_out                               ? Errc::kTimeout
              : done.error().code == Errc::kCancelled ? Errc::kUnreachable
                                                      : done.error().code,
              fmt::format("{}; {}", done.error().message(), count));
}

Result<void> ClusterTarget::sync_beside(Then then) {
  return transactions_ || then ? sync_now(std::move(then)) : flush();
}

/// The first failure is the last word: nobody knows then what is stored, so that nothing may be
/// noted any more.
Result<void> ClusterTarget::sync_now(Then then) {
  if (failed_) return fail(*failed_);
  auto done = store(then);
  if (!done) failed_ = done.error();
  return done;
}

/// Ends the transaction, where there is one.
Result<void> ClusterTarget::store(const Then& then) {
  unsynced_bytes_ = 0;
  Result<void> done;
  if (producer_) done = all_acknowledged();
  if (done && then) done = then();
  if (!open_) return done;
  open_ = false;
  // Without `then` nobody knows how far this run is.
  if (!done || !then) {
    const auto aborted = transactions_->abort();  // else the cluster does it, after a while
    return done ? aborted : done;
  }
  // From here on the file says how to find out whether it was committed.
  TRY(transactions_->commit());
  book_->settle(true);
  unsaved_ = true;
  return {};
}

Result<void> ClusterTarget::close() {
  return std::exchange(unsaved_, false) ? book_->save() : Result<void>();
}

/// For the book, when all is acknowledged.
Result<std::optional<ReplayProgress::End>> ClusterTarget::open_record() {
  if (!open_) return std::optional<ReplayProgress::End>();
  if (acknowledged_) return acknowledged_;
  return fail(Errc::kUnreachable,
              "the cluster has not said where it stored the last records: their transaction is "
              "aborted, and the next run brings them");
}

/// Whether a record is there for those who read committed ones.
Result<bool> ClusterTarget::was_committed(const ReplayProgress::End& record) {
  remote::Reader::Options o;
  o.client = cluster_.client();
  TRY_ASSIGN(const auto reader, remote::Reader::open(std::move(o)));
  const TopicPartition at{record.topic, record.partition};
  TRY(reader->start(at, record.offset, 0, true));
  for (;;) {
    if (reader->client().gives_up()) return fail(Errc::kCancelled, "cancelled");
    const auto message = reader->next_of(at, kReplayTickMs);
    if (message == nullptr) continue;
    const Offset offset(message->offset);
    switch (remote::arrival_of(*message)) {
      case remote::Arrival::kRecord:
        return offset == record.offset;
      case remote::Arrival::kEnd:
        // An end before it is that of what is stable: a transaction of somebody else is open.
        if (offset > record.offset) return false;
        break;
      case remote::Arrival::kGone: {
        TRY_ASSIGN(const auto starts, asking_->list_offsets({{at, remote::kAtStart}}));
        if (starts.at(at) > record.offset)
          return fail(
              Errc::kConflict,
              fmt::format("offset {} of {} is gone, by which a resumed replay knows where it "
                          "was: remove the file to begin anew",
                          record.offset.value(),
                          at.topic + "-" + std::to_string(at.partition.value())));
        // A server that has just begun may say so of what it does not know to be stable yet.
        reader->stop(at);
        std::this_thread::sleep_for(kNewTopicTick);
        TRY(reader->start(at, record.offset, 0, true));
        break;
      }
      case remote::Arrival::kProblem:
        return fail(remote::problem_of(reader->client().rd(), *message));
    }
  }
}

/// Sees that nothing of an earlier run is open, and what became of the last transaction.
Result<void> ClusterTarget::finish_earlier_run(ClusterBook& book) {
  remote::Producer::Options o;
  o.client = cluster_.client();
  o.transactional_id = book.transactional_id();
  TRY_ASSIGN(const auto producer, remote::Producer::open(std::move(o)));
  TRY(remote::Transactions(*producer).init());
  if (!book.open_transaction()) return {};
  TRY_ASSIGN(const bool committed, was_committed(book.open_transaction()->record));
  book.settle(committed);
  return {};
}

Result<std::unique_ptr<ReplayBook>> ClusterTarget::open_book(const std::string& path) {
  TRY_ASSIGN(auto book, ClusterBook::open(fs_, path, *this));
  if (book->loaded()) TRY(finish_earlier_run(*book));
  book_ = book.get();
  return book;
}

}  // namespace spool
