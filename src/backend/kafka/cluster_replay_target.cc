/// Replays into a cluster. With --resume, each checkpoint commits a transaction.

#include <thread>

#include <fmt/format.h>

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
  Result<void> begin();
  Result<void> all_acknowledged();
  Result<void> store(const Then& then);
  Result<bool> was_committed(const ReplayProgress::End& record);
  Result<std::optional<ReplayProgress::End>> open_record() override;
  std::int64_t added() const override { return added_; }

  KafkaBackend& backend_;
  KafkaProducer producer_;
  std::vector<TopicInfo> topics_;
  std::vector<TopicProducer*> writers_;  ///< one for each topic, from the first record on
  ClusterBook* book_ = nullptr;          ///< with --resume; the replay owns it
  std::optional<remote::Transactions> transactions_;
  bool open_ = false;     ///< a transaction is open
  bool unsaved_ = false;  ///< the resume file does not record the last commit yet
  std::optional<ReplayProgress::End> acknowledged_;  ///< a record of the open transaction
  std::optional<Error> failed_;                      ///< of the first failed sync
  std::int64_t added_ = 0;
  std::int64_t bytes_ = 0;
  std::int64_t unsynced_bytes_ = 0;
};

/// With --resume, begins a transaction unless one is open.
Result<void> ClusterTarget::begin() {
  if (book_ == nullptr || open_) return {};
  if (!transactions_) TRY(transactions_.emplace(producer_.transactions()).init());
  TRY(transactions_->begin());
  open_ = true;
  acknowledged_.reset();
  return {};
}

Result<void> ClusterTarget::add(std::size_t number, PartitionId partition,
                                const OutgoingRecord& record) {
  while (writers_.size() < topics_.size()) {
    TRY_ASSIGN(TopicProducer* const writer, producer_.add_topic(topics_[writers_.size()]));
    writers_.push_back(writer);
  }
  const ProducerRecord contents = record.contents();
  if (contents.bytes() > writers_[number]->record_bytes_max())
    return fail(record_too_large(record, topics_[number].name));
  TRY(begin());
  if (!writers_[number]->send(partition, contents))
    return producer_.failed() ? producer_.finish() : fail(Errc::kCancelled, "cancelled");
  const auto size = static_cast<std::int64_t>(contents.bytes() + kRecordOverhead);
  ++added_;
  bytes_ += size;
  if (transactions_) unsynced_bytes_ += size;
  return {};
}

Result<void> ClusterTarget::flush() {
  if (failed_) return fail(*failed_);
  if (writers_.empty()) return {};
  // Retention may delete the record by which a later run would learn the last outcome.
  if (!open_) TRY(close());
  producer_.poll();
  producer_.flush_native();
  return producer_.failed() ? producer_.finish() : Result<void>();
}

Result<void> ClusterTarget::all_acknowledged() {
  const auto done = producer_.finish();
  if (done) return {};
  std::int64_t stored = 0;
  for (TopicProducer* const writer : writers_)
    stored += writer->acknowledged();
  const std::string count = transactions_
                                ? std::string("the open transaction is aborted")
                                : fmt::format("{} of {} records were acknowledged", stored, added_);
  return fail(done.error().code == Errc::kCancelled ? Errc::kUnreachable : done.error().code,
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
  if (!writers_.empty()) done = all_acknowledged();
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
  remote::Producer::Options& config = producer_.config();
  config.transactional_id = book->transactional_id();
  if (book->loaded()) {  // fences the previous run and ends its transaction
    TRY_ASSIGN(const auto fencing, remote::Producer::open(config));
    TRY(remote::Transactions(*fencing).init());
  }
  if (book->open_transaction()) {
    TRY_ASSIGN(const bool committed, was_committed(book->open_transaction()->record));
    book->settle(committed);
  }
  config.report = true;
  config.on_delivered = [this](const remote::Delivered* d) {
    if (d != nullptr && !acknowledged_ && d->offset >= Offset(0))
      acknowledged_ = {std::string(d->topic), d->partition, d->offset};
  };
  book_ = book.get();
  return book;
}

}  // namespace

std::unique_ptr<ReplayTarget> KafkaBackend::replay_target(const ProducerOptions& options) {
  return std::make_unique<ClusterTarget>(*this, options);
}

}  // namespace spool
