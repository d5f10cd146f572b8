#include "backend/resuming_producer.h"

#include <fmt/format.h>

#include "backend/admin.h"
#include "base/clock.h"

namespace spool {
namespace {

/// So many records of a source share a seed of the partitioner, and a partition if they lack keys.
constexpr std::int64_t kSeedRun = 4096;
constexpr std::int64_t kCheckpointBytes = std::int64_t{32} << 20;
constexpr std::string_view kFilesTopic = "file";

}  // namespace

class ResumingProducer::Topic final : public TopicProducer {
 public:
  Topic(ResumingProducer& owner, TopicInfo info)
      : TopicProducer(std::move(info), owner.options_), owner_(owner) {}

  void select(Source& source) {
    source_ = &source;
    producer_id_ = owner_.book_->producer_id(source.number);
    found_ = owner_.book_->found(source.number).value_or(Offset(-1));
    seed();
    for (std::int64_t i = 0; i < source.next.value() % kSeedRun; ++i)
      (void)partition_for(std::nullopt);  // round robin and random depend on the calls before
  }

  bool send(PartitionId partition, const ProducerRecord& r) override {
    const Offset at = source_->next;
    const bool stored =
        at <= found_ && owner_.book_->has(source_->number, info_.name, partition, at);
    advance(1);
    return stored || owner_.note(owner_.target_->add(
                         0, partition,
                         {r.timestamp, r.key, r.value, r.headers, Codec::kNone, producer_id_, at}));
  }

  std::optional<BatchBuilder::Taken> send_delimited(std::optional<TimestampMs> timestamp,
                                                    std::string_view text, char delimiter,
                                                    std::size_t value_max) override {
    if (source_->next <= found_ || !owner_.directory_) return BatchBuilder::Taken{};
    if (partition_count() > 1 && !options_.partition) text = rest_of_run(text, delimiter);
    OutgoingRecord first;
    first.timestamp = timestamp.value_or(SystemClock().now());
    first.producer_id = producer_id_;
    first.source_offset = source_->next;
    const auto taken = owner_.target_->add_delimited(0, partition_for(std::nullopt), first, text,
                                                     delimiter, value_max);
    if (!taken) {
      owner_.note(fail(taken.error()));
      return std::nullopt;
    }
    advance(taken->records);
    return *taken;
  }

  std::int64_t sent() override { return owner_.sent_; }
  std::int64_t acknowledged() override { return owner_.status_ ? owner_.sent_ : 0; }

 private:
  void seed() {
    reseed((std::uint64_t{source_->number} << 40) +
           static_cast<std::uint64_t>(source_->next.value() / kSeedRun));
  }
  void advance(std::int64_t records) {
    source_->next = source_->next + records;
    owner_.sent_ += records;
    if (source_->next.value() % kSeedRun == 0) seed();
  }
  [[nodiscard]] std::string_view rest_of_run(std::string_view text, char delimiter) const {
    std::size_t end = 0;
    for (std::int64_t n = source_->next.value() % kSeedRun; n < kSeedRun; ++n) {
      end = text.find(delimiter, end) + 1;
      if (end == 0) return text;
    }
    return text.substr(0, end);
  }

  ResumingProducer& owner_;
  Source* source_ = nullptr;
  std::int64_t producer_id_ = -1;
  Offset found_;
};

ResumingProducer::ResumingProducer(Backend& backend, const ProducerOptions& options,
                                   std::string path)
    : Producer(options),
      backend_(backend),
      path_(std::move(path)),
      directory_(backend.store() != nullptr),
      target_(backend.replay_target(options)) {}

ResumingProducer::~ResumingProducer() = default;

Result<std::unique_ptr<ResumingProducer>> ResumingProducer::open(Backend& backend,
                                                                 const ProducerOptions& options,
                                                                 const std::string& path) {
  std::unique_ptr<ResumingProducer> out(new ResumingProducer(backend, options, path));
  TRY_ASSIGN(out->book_, out->target_->open_book(path, ResumeKind::kProduce));
  out->interrupted_ = out->book_->progress().unfinished();
  return out;
}

Result<TopicInfo> ResumingProducer::find_topic(const std::string& name) {
  const auto& targets = book_->progress().targets;
  auto found = target_->find_topic(name);
  if (found || found.error().code != Errc::kNotFound || targets.empty()) return found;
  if (targets.front().topic != name)
    return fail(Errc::kConflict,
                fmt::format("'{}' belongs to a load into topic '{}', not '{}': use another file",
                            path_, targets.front().topic, name));
  return fail(Errc::kConflict,
              fmt::format("'{}' belongs to a load into topic '{}', which does not exist here: "
                          "check -d and -b, or remove the file to start over",
                          path_, name));
}

Result<TopicInfo> ResumingProducer::create_topic(const std::string& name) {
  TopicConfig config = options_.new_config;
  if (directory_ && !config.is_set("retention.ms")) TRY(config.set("retention.ms", "-1"));
  return target_->create_topic(name, options_.new_partitions, config);
}

Result<TopicProducer*> ResumingProducer::add_topic(const TopicInfo& topic) {
  std::vector<TopicInfo> identified{topic};
  if (!directory_) {
    TRY_ASSIGN(const auto admin, backend_.admin());
    admin->load_ids_and_replicas(identified);
  }
  TRY_ASSIGN(PartitionRule rule,
             book_->add_target(target_->add_topic(identified.front()), {false, topic.partitions}));
  TopicInfo info = topic;
  if (directory_) info.partitions = std::move(rule.partitions);
  topic_ = std::make_unique<Topic>(*this, std::move(info));
  return topic_.get();
}

Result<void> ResumingProducer::add_source(std::int32_t source) {
  if (sources_.contains(source)) return {};
  TopicInfo files;
  files.name = kFilesTopic;
  TRY_ASSIGN(const std::size_t number, book_->add_source(files, PartitionId(source), Offset(0)));
  const Offset next = book_->progress().sources[number].next;
  sources_[source] = {number, next, next};
  return {};
}

void ResumingProducer::select(std::int32_t source) {
  topic_->select(sources_.at(source));
}

bool ResumingProducer::is_ahead(std::int32_t source) const {
  const Source& s = sources_.at(source);
  return book_->found(s.number).value_or(Offset(-1)) >= s.next;
}

void ResumingProducer::abandon(std::int32_t source) {
  Source& s = sources_.at(source);
  s.next = std::max(s.next, book_->found(s.number).value_or(Offset(-1)) + 1);
}

bool ResumingProducer::note(const Result<void>& done) {
  if (status_ && !done) status_ = done;
  return status_.has_value();
}

bool ResumingProducer::flush() {
  if (status_) note(target_->flush());
  return true;
}

bool ResumingProducer::wants_checkpoint() {
  return target_->unsynced_bytes() >= kCheckpointBytes && target_->may_sync();
}

Result<void> ResumingProducer::checkpoint(std::vector<std::string> notes, Save save) {
  flush();
  if (!status_) return status_;
  ReplayBook::Positions next;
  for (auto& [id, source] : sources_)
    if (std::exchange(source.saved, source.next) != source.next)
      next.emplace_back(source.number, source.next);
  book_->set_notes(std::move(notes));
  auto then = book_->saving(next, save == Save::kLast);
  if (save == Save::kBeside && directory_) {
    note(target_->sync_beside(std::move(then)));
  } else {
    note(target_->sync_now(std::move(then)));
  }
  return status_;
}

std::string_view ResumingProducer::doubt() const {
  return status_ ? "" : "run the same command again to store the rest";
}

Result<void> ResumingProducer::commit_transaction(const TransactionOffsets* /*offsets*/) {
  return fail(Errc::kUsage, "--resume makes its own transactions");
}

Result<void> ResumingProducer::close() {
  // Waits for a checkpoint in the background, and aborts a transaction that none covers.
  (void)target_->sync_now({});
  return target_->close();
}

}  // namespace spool
