/// Replays into a cluster. With --resume, each checkpoint commits a transaction.

#include <thread>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "backend/kafka/cluster_book.h"
#include "backend/kafka/kafka_producer.h"
#include "backend/replay_target.h"
#include "io/posix_fs.h"
#include "rdkafka/reader.h"

namespace spool {
namespace {

constexpr std::chrono::milliseconds kReplayRetryPause{20};
constexpr int kReplayTickMs = 100;
/// Replay does not flush librdkafka, because waiting for it would disturb the pace.
constexpr std::string_view kReplayLingerMs = "5";

class ClusterTarget final : public ReplayTarget, private TransactionalTarget {
 public:
  ClusterTarget(KafkaBackend& backend, const ProducerOptions& options)
      : backend_(backend), producer_(backend, options) {
    producer_.config().client.presets.emplace_back("linger.ms", kReplayLingerMs);
  }

  Result<TopicInfo> find_topic(const std::string& name) override {
    return producer_.find_topic(name);
  }
  Result<TopicInfo> create_topic(const std::string& name, std::int32_t partitions,
                                 const TopicConfig& config) override {
    return producer_.create(name, partitions, config);
  }
  Result<std::unique_ptr<ReplayBook>> open_book(const std::string& path, ResumeKind kind) override;
  std::size_t add_topic(TopicInfo info) override {
    topics_.push_back(std::move(info));
    return topics_.size() - 1;
  }
  const TopicInfo& topic(std::size_t number) const override { return topics_[number]; }
  Result<void> add(std::size_t number, PartitionId partition,
                   const OutgoingRecord& record) override;
  Result<void> flush() override;
  bool may_sync() override { return true; }
  Result<void> sync_beside(Then then) override;
  Result<void> sync_now(Then then) override;
  Result<void> close() override;
  std::int64_t unsynced_bytes() const override { return unsynced_bytes_; }
  std::int64_t bytes() const override { return bytes_; }

 private:
  Result<void> open_writers();
  Result<void> begin(std::size_t number, PartitionId partition);
  Result<void> fence();
  Result<void> save_last_commit();
  Result<void> note_failure(Result<void> done);
  Result<void> all_acknowledged();
  Result<void> store(const Then& then);
  Result<bool> was_committed(const ReplayProgress::End& record);
  Result<std::vector<ReplayProgress::End>> open_ends() override;
  std::int64_t added() const override { return added_; }

  KafkaBackend& backend_;
  /// With --resume one of these two coordinates, depending on the client that sends.
  std::unique_ptr<remote::NativeTransactions> native_;
  std::optional<remote::Transactions> transactions_;
  KafkaProducer producer_;
  std::vector<TopicInfo> topics_;
  std::vector<TopicProducer*> writers_;  ///< one for each topic, from the first record on
  ClusterBook* book_ = nullptr;          ///< with --resume; the replay owns it
  bool open_ = false;                    ///< a transaction is open
  bool unsaved_ = false;                 ///< the resume file does not record the last commit yet
  TimestampMs opened_;  ///< the last transaction; by a clock that runs during a suspend
  std::vector<std::vector<bool>> included_;  ///< in the open transaction, by topic and partition
  PartitionOffsets ends_;                    ///< of the open transaction's acknowledged records
  std::optional<Error> failed_;              ///< the first failure
  std::int64_t added_ = 0;
  std::int64_t bytes_ = 0;
  std::int64_t unsynced_bytes_ = 0;
};

/// Ends the transaction of an earlier run, and prevents its further ones.
Result<void> ClusterTarget::fence() {
  remote::Producer::Options config = producer_.config();
  config.transactional_id = book_->transactional_id();
  if (producer_.may_send_natively(0)) {
    config.client.write_patience_ms =
        backend_.idle_timeout_ms().value_or(config.client.write_patience_ms);
    TRY_ASSIGN(native_, remote::NativeTransactions::open(config.client, config.transactional_id));
    return {};
  }
  TRY_ASSIGN(const auto fencing, remote::Producer::open(config));
  return remote::Transactions(*fencing).init();
}

Result<void> ClusterTarget::open_writers() {
  if (book_ != nullptr && producer_.may_send_natively(topics_.size())) {
    if (!native_) TRY(fence());
    producer_.send_in(*native_);
  } else if (book_ != nullptr) {
    native_.reset();
    remote::Producer::Options& config = producer_.config();
    config.transactional_id = book_->transactional_id();
    config.report = true;
    config.on_delivered = [this](const remote::Delivered* d) {
      if (d != nullptr && d->offset >= Offset(0))
        ends_[{std::string(d->topic), d->partition}] = d->offset + 1;
    };
  }
  for (const TopicInfo& topic : topics_) {
    TRY_ASSIGN(TopicProducer* const writer, producer_.add_topic(topic));
    writers_.push_back(writer);
  }
  if (book_ == nullptr || native_) return {};
  return transactions_.emplace(producer_.transactions()).init();
}

/// With --resume, makes the partition part of a transaction.
Result<void> ClusterTarget::begin(std::size_t number, PartitionId partition) {
  if (!open_) {
    if (transactions_) TRY(transactions_->begin());
    open_ = true;
    opened_ = SystemClock().now();
    ends_.clear();
    included_.assign(topics_.size(), {});
  }
  std::vector<bool>& included = included_[number];
  const auto at = static_cast<std::size_t>(partition.value());
  if (at >= included.size()) included.resize(at + 1);
  if (native_ && !included[at]) native_->include(topics_[number].name, partition);
  included[at] = true;
  return {};
}

/// The first failure is the last word: nobody knows then what is stored, so that nothing may be
/// noted any more.
Result<void> ClusterTarget::note_failure(Result<void> done) {
  if (done) return done;
  Error& error = done.error();
  // A broker that has timed out the transaction or forgotten the producer takes a new one. Its
  // answer is the same if a second process has the transactional id, which is no outage.
  const bool expired = SystemClock().now() - opened_ >= remote::kTransactionTimeoutMs;
  if (backend_.options().on_outage && error.sys_errno == 0 &&
      (error.code == Errc::kIo || (error.code == Errc::kConflict && open_ && expired)))
    error.code = Errc::kUnreachable;
  failed_ = error;
  // Retention may delete the witness of the last commit before the outage is over.
  (void)save_last_commit();
  return done;
}

Result<void> ClusterTarget::add(std::size_t number, PartitionId partition,
                                const OutgoingRecord& record) {
  if (failed_) return fail(*failed_);
  if (writers_.empty()) TRY(note_failure(open_writers()));
  const ProducerRecord contents = record.contents();
  if (contents.bytes() > writers_[number]->record_bytes_max())
    return fail(record_too_large(record, topics_[number].name));
  if (book_ != nullptr)
    if (auto begun = begin(number, partition); !begun) return note_failure(std::move(begun));
  if (!writers_[number]->send(partition, contents)) {
    if (producer_.failed()) return book_ != nullptr ? sync_now({}) : producer_.finish();
    // The record may be in a batch all the same, so no checkpoint may follow.
    const Result<void> cancelled = fail(Errc::kCancelled, "cancelled");
    return book_ != nullptr ? note_failure(cancelled) : cancelled;
  }
  const auto size = static_cast<std::int64_t>(contents.bytes() + kRecordOverhead);
  ++added_;
  bytes_ += size;
  if (open_) unsynced_bytes_ += size;
  return {};
}

Result<void> ClusterTarget::flush() {
  if (failed_) return fail(*failed_);
  if (writers_.empty()) return {};
  // Retention may delete the record by which a later run would learn the last outcome.
  if (!open_) TRY(save_last_commit());
  producer_.poll();
  producer_.flush_native();
  if (!producer_.failed()) return {};
  return book_ != nullptr ? sync_now({}) : producer_.finish();
}

Result<void> ClusterTarget::all_acknowledged() {
  const auto done = producer_.finish();
  if (done) return {};
  std::int64_t stored = 0;
  for (TopicProducer* const writer : writers_)
    stored += writer->acknowledged();
  const std::string count = book_ != nullptr
                                ? std::string("the open transaction is aborted")
                                : fmt::format("{} of {} records were acknowledged", stored, added_);
  return fail(done.error().code == Errc::kCancelled ? Errc::kUnreachable : done.error().code,
              fmt::format("{}; {}", done.error().message(), count));
}

Result<void> ClusterTarget::sync_beside(Then then) {
  return open_ || then ? sync_now(std::move(then)) : flush();
}

Result<void> ClusterTarget::sync_now(Then then) {
  if (failed_) return fail(*failed_);
  auto done = note_failure(store(then));
  open_ = false;
  return done;
}

/// Ends the transaction, where there is one.
Result<void> ClusterTarget::store(const Then& then) {
  unsynced_bytes_ = 0;
  Result<void> done;
  if (!writers_.empty()) done = all_acknowledged();
  if (done && then) done = then();
  if (!open_) return done;
  // Without `then` nobody knows how far this run is.
  if (!done || !then) {
    // No checkpoint may count these records as stored.
    failed_ = Error{Errc::kConflict, 0, "the transaction was aborted"};
    // A forwarder's next attempt aborts it.
    if (!done && done.error().code == Errc::kUnreachable && backend_.options().on_outage)
      return done;
    const auto aborted = native_ ? native_->abort() : transactions_->abort();
    return done ? aborted : done;
  }
  // From here on the file says how to find out whether it was committed.
  TRY(native_ ? native_->commit() : transactions_->commit());
  book_->settle(true);
  unsaved_ = true;
  return {};
}

Result<void> ClusterTarget::close() {
  TRY(save_last_commit());
  if (added_ > 0 && book_ != nullptr && !failed_ && backend_.capabilities().native())
    remote::wait_until_shown(backend_.options(), book_->transactional_id());
  return {};
}

Result<void> ClusterTarget::save_last_commit() {
  return std::exchange(unsaved_, false) ? book_->save() : Result<void>();
}

/// For the book, when all is acknowledged.
Result<std::vector<ReplayProgress::End>> ClusterTarget::open_ends() {
  std::vector<ReplayProgress::End> out;
  if (!open_) return out;
  if (native_) ends_ = producer_.take_native_ends();
  for (const auto& [at, end] : ends_)
    out.push_back({at.topic, at.partition, end});
  if (!out.empty()) return out;
  return fail(Errc::kUnreachable,
              "the cluster did not report the offsets of the last records, so their transaction "
              "was aborted; run again to copy them");
}

/// Whether a record is there for those who read committed ones.
Result<bool> ClusterTarget::was_committed(const ReplayProgress::End& record) {
  remote::Reader::Options o;
  o.client = backend_.options();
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
        TRY_ASSIGN(const auto starts, backend_.list_offsets({at}, remote::kAtStart, false));
        if (starts.at(at) > record.offset)
          return fail(
              Errc::kConflict,
              fmt::format(
                  "cannot resume: offset {} of {} was deleted; remove the file to start over",
                  record.offset.value(), at.topic + "-" + std::to_string(at.partition.value())));
        // A server that has just begun may say so of what it does not know to be stable yet.
        reader->stop(at);
        std::this_thread::sleep_for(kReplayRetryPause);
        TRY(reader->start(at, record.offset, 0, true));
        break;
      }
      case remote::Arrival::kProblem:
        return fail(remote::problem_of(reader->client().rd(), *message));
    }
  }
}

Result<std::unique_ptr<ReplayBook>> ClusterTarget::open_book(const std::string& path,
                                                             ResumeKind kind) {
  TRY_ASSIGN(auto book, ClusterBook::open(posix_fs(), path, kind, *this));
  book_ = book.get();
  if (book->loaded()) TRY(fence());
  if (book->open_transaction()) {
    TRY_ASSIGN(const bool committed, was_committed(book->open_transaction()->record));
    book->settle(committed);
  }
  return book;
}

}  // namespace

std::unique_ptr<ReplayTarget> KafkaBackend::replay_target(const ProducerOptions& options) {
  return std::make_unique<ClusterTarget>(*this, options);
}

}  // namespace spool
