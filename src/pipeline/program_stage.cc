#include "pipeline/program_stage.h"

#include <algorithm>
#include <sys/statvfs.h>

#include "base/check.h"

namespace spool {
namespace {

/// The caller waits while so much is not delivered to the program.
constexpr std::size_t kUndeliveredMax = std::size_t{256} << 10;
constexpr std::size_t kWindowMax = std::size_t{24} << 20;
/// A window is one transaction on a cluster, so it follows the pace of the link.
constexpr std::size_t kWindowMin = std::size_t{32} << 10;
constexpr std::size_t kWindowFirst = std::size_t{256} << 10;
constexpr std::int64_t kWindowCommitMs = 2000;

/// The results of a window wait in a file, which must not take the space that storing them needs.
std::size_t window_for_disk(const ResumeFile* file) {
  constexpr std::size_t kShareOfFreeSpace = 8;
  struct statvfs disk{};
  if (file == nullptr || ::statvfs(parent_path(file->options.path).c_str(), &disk) != 0)
    return kWindowMax;
  return std::clamp<std::size_t>(disk.f_bavail * disk.f_frsize / kShareOfFreeSpace, kWindowMin,
                                 kWindowMax);
}

}  // namespace

/// What `consume` has around its sink.
struct ProgramStage::Workers {
  Workers(Job given, InputQueue& queue, const Common& common)
      : job(std::move(given)),
        decoder(std::move(job.serdes), job.printer, false, *common.account),
        committer(CommitRule::kReported, delivery,
                  [this](const auto& commits) { return subscription.commit(commits); }),
        subscription(queue, job.options, committer),
        context{job.options, common, job.printer, output, delivery, committer, subscription} {}

  [[nodiscard]] bool readable(const ConsumedPartition& p) const {
    return p.owned() && !p.finished && p.fetcher->ready && sink->accepts(p);
  }
  /// False if the sink has refused a record; its finish() says why.
  [[nodiscard]] Result<bool> deliver(ConsumedPartition& p, const InputQueue::Lane& lane);

  Job job;
  RecordDecoder decoder;
  Output output{false};  ///< stays empty
  Delivery delivery{output};
  Committer committer;
  Subscription subscription;
  SinkContext context;
  std::unique_ptr<Sink> sink;
  std::optional<Error> undecodable;  ///< stops the input, so that the earlier records complete
};

Result<bool> ProgramStage::Workers::deliver(ConsumedPartition& p, const InputQueue::Lane& lane) {
  for (bool more = true; more && sink->accepts(p);) {
    TRY_ASSIGN(more, p.next());
    if (!more) break;
    const auto record = decoder.select(p, p.counted);
    std::optional<Error> bad;
    if (!record && job.options.group.dead_letter) bad = decoder.take_undecodable();
    if (!record && !bad) undecodable = record.error();
    if (lane.delivered_bad) {
      const auto& headers = *p.record().headers;
      const auto why = std::ranges::find(headers, "spool.dlq.error", &HeaderView::name);
      bad = Error{Errc::kInvalid, 0, std::string(why->value.value_or(""))};
    }
    if (undecodable || !(bad ? sink->reject(p, *bad) : sink->deliver(p, **record, false)))
      return false;
  }
  return true;
}

/// It takes any record, because the target's limits apply to the results.
class ProgramStage::Topic final : public TopicProducer {
 public:
  Topic(ProgramStage& stage, TopicInfo info, TopicProducer& target_topic)
      : TopicProducer(std::move(info), stage.options_), target(target_topic), stage_(stage) {}

  std::optional<Offset> stored_ahead(std::int32_t source,
                                     std::optional<PartitionId> /*partition*/) const override {
    return stage_.commits_->processed(source);
  }
  std::int64_t sent() override { return target.sent(); }
  std::int64_t acknowledged() override { return target.acknowledged(); }

  TopicProducer& target;
  bool takes_bad = false;

 private:
  bool write(PartitionId /*partition*/, const ProducerRecord& record) override {
    const bool added = stage_.add(record, takes_bad, stage_.line ? stage_.line() : 0);
    stage_.turned_away_ += added ? 0 : 1;
    return added;
  }
  std::optional<BatchBuilder::Taken> write_delimited(std::optional<TimestampMs> timestamp,
                                                     std::string_view text, char delimiter,
                                                     std::size_t value_max,
                                                     const RecordOrigin& first) override {
    ProducerRecord record{timestamp.value_or(SystemClock().now()), {}, {}, {}, first};
    const std::int64_t before = stage_.line();
    BatchBuilder::Taken taken;
    while (taken.bytes < kUndeliveredMax) {
      const std::size_t end = text.find(delimiter, taken.bytes);
      if (end == std::string_view::npos || end - taken.bytes > value_max) break;
      record.value = text.substr(taken.bytes, end - taken.bytes);
      if (!stage_.add(record, false, before + taken.records + 1))
        return taken.records > 0 ? std::optional(taken) : std::nullopt;
      record.origin.offset = first.offset + ++taken.records;
      taken.bytes = end + 1;
    }
    return taken;
  }

  ProgramStage& stage_;
};

ProgramStage::ProgramStage(std::unique_ptr<Producer> target, const ProducerOptions& writing,
                           Backend& backend, const Common& common)
    : Producer({}),
      target_(std::move(target)),
      holding_(writing),
      backend_(backend),
      common_(common),
      queue_({.notice = writing.notice}, std::bind_front(&ProgramStage::commit, this),
             [this](const TopicPartition& at) { return commits_->mark_of(at); }),
      window_bytes_(writing.resume && backend.store() == nullptr
                        ? kWindowFirst
                        : window_for_disk(target_->resume_file())) {
  holding_.notice = nullptr;  // the target gives the warnings
}

ProgramStage::~ProgramStage() = default;

Result<ProgramStage*> ProgramStage::insert(std::unique_ptr<Producer>& producer,
                                           const ProducerOptions& writing, Backend& backend,
                                           const Common& common) {
  auto* const out = new ProgramStage(std::move(producer), writing, backend, common);
  producer.reset(out);
  TRY_ASSIGN(out->commits_, StageCommits::open(*out->target_, out->queue_, backend.scratch_dir()));
  return out;
}

Result<TopicProducer*> ProgramStage::add_topic(const TopicInfo& topic) {
  CHECK(phase_ == Phase::kOpening);
  TRY_ASSIGN(TopicProducer* const target, target_->open_topic(topic));
  commits_->topics.push_back(target);
  TopicInfo info = topic;
  info.config = {};
  return open_.emplace_back(std::make_unique<Topic>(*this, std::move(info), *target)).get();
}

Result<void> ProgramStage::start(Job job) {
  CHECK(phase_ == Phase::kOpening);
  GroupOptions& group = job.options.group;
  group.to.reset();
  group.other_outputs.clear();
  for (const auto& topic : open_) {
    topic->takes_bad = job.dead_letters == nullptr && topic->name() == group.dead_letter;
    if (topic->takes_bad) continue;
    if (group.to) group.other_outputs.insert(topic->name());
    if (!group.to) group.to = topic->name();
  }
  if (!group.to) return {};  // no topic has matched yet, and another attempt follows once one has
  commits_->aside = job.dead_letters;
  if (commits_->aside != nullptr)
    commits_->topics.push_back(job.dead_letters->topics().begin()->second);
  TRY(note(commits_->start()));

  job.options.topics.clear();
  for (const Input& input : job.inputs) {
    const Offset start = input.source ? input.start : Offset(commits_->count_processed());
    InputQueue::Lane& lane = queue_.lanes[input.at] = {input.at, start, start};
    const auto number = static_cast<std::size_t>(input.source.value_or(0));
    by_source_.resize(std::max(by_source_.size(), number + 1));
    (input.source ? by_source_[number] : all_) = &lane;
    if (job.options.topics.empty() || job.options.topics.back() != input.at.topic)
      job.options.topics.push_back(input.at.topic);
  }
  job.upstream.results = [this] { return commits_->held.producer(holding_, commits_->topics); };
  workers_ = std::make_unique<Workers>(std::move(job), queue_, common_);
  Workers& w = *workers_;
  w.context.upstream = &w.job.upstream;
  commits_->lane_of = [this](int id) -> const InputQueue::Lane& {
    return queue_.lanes.at(workers_->subscription.find(id)->at());
  };
  w.sink = (w.job.options.group.stream ? make_stream_sink : make_exec_sink)(w.context, backend_);
  TRY(w.subscription.discover());
  for (ConsumedPartition& p : w.subscription.partitions())
    p.end = kNoLimit;
  TRY(w.subscription.start_assigned([&] { return w.sink->settle(); }));
  phase_ = Phase::kRunning;
  return {};
}

/// Keeps the target's first error.
const Result<void>& ProgramStage::note(const Result<void>& done) {
  if (target_status_) target_status_ = done;
  return target_status_;
}

Result<void> ProgramStage::commit(const PartitionOffsets& offsets,
                                  const Consumer::CommitTarget& target) {
  const std::size_t before = queue_.bytes();
  const std::int64_t began = steady_ms();
  if (target_status_ && workers_->job.before_commit) note(workers_->job.before_commit());
  // The sink must not deal with the target's error: the command restarts, or reports it.
  if (!target_status_ || !note(commits_->commit(offsets, target)))
    return fail(Errc::kCancelled, "the target has failed");
  flushed_ = target_->flush();
  const std::size_t bytes = before - queue_.bytes();
  const std::int64_t ms = std::max<std::int64_t>(steady_ms() - began, 1);
  if (resume_file() != nullptr && backend_.store() == nullptr &&
      (ms > kWindowCommitMs || 2 * bytes >= window_bytes_))
    window_bytes_ =
        std::clamp(bytes * kWindowCommitMs / static_cast<std::size_t>(ms), kWindowMin, kWindowMax);
  return {};
}

/// Gives the sink what it takes, and lets it work. Does not block.
void ProgramStage::step() {
  if (phase_ != Phase::kRunning || pending_signal() != 0) return;
  Workers& w = *workers_;
  auto& partitions = w.subscription.partitions();
  const auto advance = [&]() -> Result<bool> {
    TRY(w.subscription.poll());
    for (ConsumedPartition& p : partitions) {
      queue_.expects_more =
          flowing_ && !w.context.pressed &&
          (queue_.lanes.size() == 1 || queue_.undelivered_bytes() < kUndeliveredMax);
      if (!queue_.expects_more && !p.caught_up) p.fetcher->ready = true;
      if (!w.readable(p)) continue;
      TRY_ASSIGN(const bool goes_on, w.deliver(p, queue_.lanes.at(p.at())));
      if (!goes_on) return false;
    }
    TRY(w.sink->poll());
    return true;
  };
  Result<bool> going;
  do {
    going = advance();
  } while (going && *going && pending_signal() == 0 &&
           std::ranges::any_of(partitions, [&](const auto& p) { return w.readable(p); }));
  if (!going) program_status_ = fail(going.error());
  if (!going || !*going) stop();
}

/// Ends the program. What it has completed is committed.
void ProgramStage::stop() {
  CHECK(phase_ == Phase::kRunning);
  phase_ = Phase::kStopped;
  const auto finished = workers_->sink->finish(program_status_.has_value());
  if (program_status_) program_status_ = finished;
  if (program_status_ && workers_->undecodable) program_status_ = fail(*workers_->undecodable);
}

void ProgramStage::run_until(const std::function<bool()>& done) {
  for (poll(); phase_ == Phase::kRunning && pending_signal() == 0 && !done(); poll()) {
    WaitSet wait;
    wait.add(signal_fd());
    prepare_wait(wait);
    wait.wait();
  }
}

void ProgramStage::prepare_wait(WaitSet& wait) {
  target_->prepare_wait(wait);
  if (phase_ != Phase::kRunning) return;
  workers_->subscription.prepare_wait(wait);
  workers_->sink->prepare_wait(wait);
}

void ProgramStage::poll() {
  target_->poll();
  if (!flushed_) flushed_ = target_->flush();
  if (target_->failed() && target_status_) note(target_->finish());
  if (!target_status_ && phase_ == Phase::kRunning) stop();
  step();
}

bool ProgramStage::flush() {
  if (std::exchange(flowing_, false)) step();
  return true;
}

void ProgramStage::make_room() {
  bool& pressed = workers_->context.pressed;
  if (queue_.bytes() >= window_bytes_) {
    pressed = true;
    run_until([&] { return 2 * queue_.bytes() <= window_bytes_; });
    pressed = false;
  }
  run_until([&] { return queue_.undelivered_bytes() < kUndeliveredMax; });
}

bool ProgramStage::add(const ProducerRecord& record, bool bad, std::int64_t at_line) {
  if (phase_ != Phase::kRunning) return false;
  const auto processed = commits_->is_processed(record, file_.get());
  if (!processed) program_status_ = fail(processed.error());
  if (!processed) stop();
  if (processed.value_or(true)) return processed.has_value();
  flowing_ = true;
  // First, so that no commit has a record that the caller has not counted yet.
  if (queue_.undelivered_bytes() >= kUndeliveredMax || queue_.bytes() >= window_bytes_) make_room();
  if (phase_ != Phase::kRunning) return false;
  InputQueue::Lane& lane =
      all_ != nullptr ? *all_ : *by_source_[static_cast<std::size_t>(record.origin.source)];
  queue_.add(lane, all_ != nullptr ? lane.end : record.origin.offset, record, bad, file_, at_line);
  return true;
}

Result<void> ProgramStage::checkpoint(Save save) {
  if (phase_ == Phase::kOpening) return note(target_->checkpoint(save));
  checkpointed_ = true;
  if (status()) commits_->defer_checkpoint();
  if (save == Save::kLast) return finish();
  if (save == Save::kNow) {
    workers_->context.pressed = true;
    run_until([&] { return queue_.records() == 0; });
    workers_->context.pressed = false;
  }
  TRY(status());
  if (save == Save::kNow && queue_.records() > 0) return fail(Errc::kCancelled, "cancelled");
  return save == Save::kNow || commits_->has_due_checkpoint() ? note(commits_->save(save))
                                                              : Result<void>();
}

void ProgramStage::discard() {
  target_->discard();
  if (phase_ == Phase::kRunning) stop();
}

Result<void> ProgramStage::finish() {
  if (phase_ == Phase::kRunning) {
    Workers& w = *workers_;
    flowing_ = false;
    for (ConsumedPartition& p : w.subscription.partitions()) {
      p.end = queue_.lanes.at(p.at()).end;
      p.fetcher->ready = true;
    }
    run_until([&] { return w.subscription.all_finished() && w.sink->idle(); });
    if (phase_ == Phase::kRunning) stop();
  }
  if (std::exchange(phase_, Phase::kSaved) == Phase::kStopped && checkpointed_ && target_status_)
    note(commits_->save(Save::kLast));
  note(target_->finish());
  Result<void> done = status();
  if (!target_status_ && target_->refused() && !refused())
    done.error().context +=
        "; it is a result of a batch, and a run with --batch 1 finds its record";
  return done;
}

std::optional<RecordOrigin> ProgramStage::refused() {
  return workers_ && workers_->job.options.group.batch == 1 ? target_->refused() : std::nullopt;
}

}  // namespace spool
