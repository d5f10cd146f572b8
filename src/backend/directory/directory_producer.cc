/// The Producer of a directory: a Batcher that appends, or that hands its batches to a transaction.

#include <deque>
#include <map>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/directory/batcher.h"
#include "backend/directory/directory_backend.h"
#include "backend/directory/folder_identity.h"
#include "backend/directory/replay_writer.h"
#include "backend/directory/server_options.h"
#include "backend/directory/transaction.h"
#include "backend/key_sample.h"
#include "backend/served_defaults.h"
#include "base/clock.h"
#include "group/offsets_ahead.h"
#include "store/catalogue_watch.h"

namespace spool {
namespace {

/// A transaction of this size finds its pages in the buffer of the previous one. New pages can cost
/// more than all other work of a stage.
constexpr std::size_t kTransactionBytes = std::size_t{16} << 20;
/// Each partition adds so much, because it costs each commit two syncs.
constexpr std::size_t kTransactionBytesPerPartition = std::size_t{512} << 10;

class DirectoryTopicProducer final : public TopicProducer {
 public:
  DirectoryTopicProducer(const TopicInfo& info, const ProducerOptions& options, Batcher& batcher,
                         Batcher::Topic& batches)
      : TopicProducer(info, options), batcher_(batcher), batches_(batches) {}

  Codec codec_for(const ProducerRecord& /*record*/) const override {
    return options_.codec.value_or(info_.config.compression_type().value_or(Codec::kNone));
  }
  bool write(PartitionId partition, const ProducerRecord& r) override {
    const bool added = batcher_.add(batches_, partition, r.timestamp, r.key, r.value, r.headers);
    if (batcher_.take_batch_done()) rotate();
    return added;
  }
  std::optional<BatchBuilder::Taken> write_delimited(PartitionId partition,
                                                     std::optional<TimestampMs> timestamp,
                                                     std::string_view text, char delimiter,
                                                     std::size_t value_max,
                                                     const RecordOrigin& /*first*/) override {
    const auto taken = batcher_.add_delimited(
        batches_, partition, timestamp.value_or(SystemClock().now()), text, delimiter, value_max);
    if (batcher_.take_batch_done()) rotate();
    return taken;
  }
  void write_bulk(const BulkRun& run) override {
    if (options_.on_stored || options_.transactional || options_.fsync == Fsync::kRecord) return;
    if (!batcher_.begin_alone()) return;
    Batcher::Hand first(batcher_, batches_);
    Batcher::Hand second(batcher_, batches_);
    run(first, second);
    batcher_.end_alone();
  }
  void add_partitions(const TopicInfo& now) { Batcher::add_partitions(batches_, now.partitions); }
  void configure(const Batcher::TopicOptions& o) { batcher_.configure(batches_, info_, o); }
  std::int64_t sent() override { return Batcher::added(batches_); }
  std::int64_t acknowledged() override { return batcher_.acknowledged(batches_); }

 private:
  Batcher& batcher_;
  Batcher::Topic& batches_;
};

class DirectoryProducer final : public Producer {
 public:
  DirectoryProducer(Store& store, const ProducerOptions& options)
      : Producer(options), store_(store), appenders_(store), batcher_(appenders_, batching()) {
    if (options.transactional)
      transaction_.emplace(store, server_options(), options.fsync != Fsync::kNever);
  }

  int wake_fd() const override { return batcher_.wake_fd(); }
  void poll() override { batcher_.clear_wake(); }
  bool flush() override { return batcher_.flush_if_idle(); }
  bool failed() override { return batcher_.failed(); }
  Result<void> finish() override {
    if (!finished_) finished_ = batcher_.finish();
    return *finished_;
  }
  std::string_view doubt() const override {
    if (!transaction_ || !transaction_->in_doubt()) return {};
    return "the broker did not confirm the commit: either all records are stored or none";
  }

  std::size_t transaction_bytes_max() const override {
    std::size_t bytes = kTransactionBytes;
    for (const DirectoryTopicProducer& topic : open_)
      bytes += topic.partition_count() * kTransactionBytesPerPartition;
    return bytes;
  }
  Result<void> commit_transaction(const TransactionOffsets* offsets) override {
    TRY(drain());
    transaction_->before_decision = nullptr;
    if (offsets == nullptr) return transaction_->commit();
    TRY(check_targets());
    // Again, because the first write to a topic creates its folder.
    transaction_->before_decision = [this](const auto&, const auto&) { return check_targets(); };
    return offsets->commit_local(*transaction_);
  }
  void discard() override {
    if (drain()) transaction_->drop();  // otherwise every later commit fails
  }
  Result<bool> settle() override { return transaction_->settle(); }
  Result<void> abort_transaction() override {
    TRY(drain());
    return transaction_->abort();
  }
  Result<void> close() override {
    const auto closed = appenders_.close_all();
    return transaction_ ? transaction_->close() : closed;
  }

 private:
  /// A restore replaces all folders of a topic, so one is enough to notice it.
  struct TargetFolder {
    PartitionPlace place;
    FolderIdentity identity;
  };

  /// A group's offsets must not move on once the results that they stand for are gone.
  Result<void> check_target(const TopicInfo& topic) {
    if (!options_.commits_offsets) return {};
    for (const PartitionId partition : topic.partitions) {
      if (folders_.contains(topic.name)) break;
      PartitionPlace place = store_.place(topic, partition);
      if (::access(place.dir.c_str(), F_OK) == 0) folders_[topic.name].place = std::move(place);
    }
    const auto folder = folders_.find(topic.name);
    if (folder == folders_.end() ||
        folder->second.identity.check(store_.env(), folder->second.place))
      return {};
    return fail(
        Errc::kDeleted,
        fmt::format("topic '{}' was deleted and restored, and may lack earlier results",
                    topic.name),
        {"before the group runs again, move it back with the 'spool reset-offsets' command that "
         "the restore printed"});
  }

  Result<void> check_targets() {
    for (const DirectoryTopicProducer& topic : open_)
      TRY(check_target(topic.info()));
    return {};
  }

  Batcher::Options batching() {
    Batcher::Options o;
    o.batch_bytes = options_.batch_bytes.value_or(o.batch_bytes);
    o.fsync = options_.fsync.value_or(o.fsync);
    if (options_.transactional) {
      o.fsync = Fsync::kNever;  // the commit syncs
      o.hold = [this](const TopicInfo& topic, PartitionId partition, Bytes batch) {
        return transaction_->hold(topic, partition, batch);
      };
    }
    o.report = options_.on_stored != nullptr;
    o.report_contents = options_.report_contents;
    o.on_stored = [this](const StoredRecord* stored) {
      if (!options_.on_stored(stored)) batcher_.wake();
    };
    return o;
  }

  /// Waits until the transaction holds every record and the append thread is idle.
  Result<void> drain() {
    if (finished_) return *finished_;
    if (!batcher_.begin_alone()) {
      // A batch may have been dropped, so no commit may follow.
      if (finish()) finished_ = fail(Errc::kCancelled, "cancelled");
      return *finished_;
    }
    batcher_.end_alone();
    (void)batcher_.take_batch_done();  // these batches were not full
    return {};
  }

  Result<TopicInfo> find_topic(const std::string& name) override {
    return defaults_.merged(store_.find_topic(name));
  }

  Result<TopicInfo> create_topic(const std::string& name, const TopicSpec& spec) override {
    return defaults_.merged(create_target(store_, name, spec));
  }

  Batcher::TopicOptions topic_options(const TopicInfo& topic) const {
    Batcher::TopicOptions o;
    o.codec = options_.codec.value_or(topic.config.compression_type().value_or(Codec::kNone));
    o.level = options_.level;
    if (!o.level && o.codec != Codec::kNone) o.level = topic.config.compression_level(o.codec);
    if (const auto limit = topic.config.max_message_bytes())
      o.batch_bytes_max = static_cast<std::size_t>(*limit);
    o.flush = !options_.transactional && options_.fsync != Fsync::kRecord &&
              (topic.config.flush_messages() != INT64_MAX || topic.config.flush_ms() != INT64_MAX);
    return o;
  }

  bool configs_changed() override {
    return defaults_.changed() || catalogue_.changed(store_.env());
  }

  void reconfigure(TopicProducer& topic) override {
    if (!drain()) return;  // finish() has the error
    static_cast<DirectoryTopicProducer&>(topic).configure(topic_options(topic.info()));
    // Draining has cancelled any flush() that the caller waits for.
    (void)batcher_.flush_if_idle();
    if (!options_.commits_offsets) batcher_.wake();
  }

  Result<TopicProducer*> add_topic(const TopicInfo& topic) override {
    folders_.erase(topic.name);
    TRY(check_target(topic));
    for (const Diagnostic& warning : offsets_ahead_of_copy(store_, topic))
      options_.reporter.report(warning);
    Batcher::Topic& batches = batcher_.add_topic(topic, topic_options(topic));
    // Report an unwritable partition now rather than after a minute of typing.
    if (!options_.commits_offsets && (options_.partition || topic.partitions.size() == 1))
      batcher_.open(batches, options_.partition.value_or(topic.partitions.front()));
    return &open_.emplace_back(topic, options_, batcher_, batches);
  }

  std::int64_t metadata_age_ms() const override { return kDirectoryMetadataAgeMs; }

  Result<void> add_partitions(TopicProducer& topic, const TopicInfo& now) override {
    TRY(check_leads_all(store_, now));
    static_cast<DirectoryTopicProducer&>(topic).add_partitions(now);
    return {};
  }

  Store& store_;
  CatalogueWatch catalogue_;
  ServedDefaults defaults_{store_.env()};
  AppenderCache appenders_;
  std::optional<client::Transaction> transaction_;
  Batcher batcher_;  ///< its threads use the members above
  std::deque<DirectoryTopicProducer> open_;
  std::map<std::string, TargetFolder> folders_;  ///< by topic
  std::optional<Result<void>> finished_;
};

}  // namespace

Result<std::unique_ptr<Producer>> DirectoryBackend::producer(const ProducerOptions& given) {
  ProducerOptions options = given;
  options.has_crc32_keys = [this](const TopicInfo& topic) { return has_crc32_keys(*this, topic); };
  if (options.resume || options.copy != ProducerOptions::Copy::kNothing)
    return ReplayWriter::open(*store_, options);
  return std::make_unique<DirectoryProducer>(*store_, options);
}

}  // namespace spool
