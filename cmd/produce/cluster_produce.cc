/// `spool produce` to a cluster: the same input as for a directory, cut into the same records.

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <map>
#include <random>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "cli/child.h"
#include "cli/cluster.h"
#include "cli/progress.h"
#include "format/framing.h"
#include "produce/cluster_topic.h"
#include "produce/cluster_transaction.h"
#include "produce/input.h"
#include "produce/produce_hints.h"
#include "produce/produce_options.h"
#include "produce/produce_topic.h"
#include "produce/reporter.h"
#include "record/builder.h"
#include "remote/line_producer.h"
#include "remote/producer.h"
#include "remote/servers.h"

namespace spool {

namespace {

using remote::Producer;

/// With --rate little is read ahead: after a signal it is stored at once.
constexpr std::size_t kRatedRead = std::size_t{4} << 10;
constexpr std::size_t kLineKeep = std::size_t{1} << 20;
/// After a signal acknowledgements are waited for so long.
constexpr std::int64_t kStoredGraceMs = 5000;

/// Where so much input is there at a time, there is more to come.
constexpr std::size_t kManyBytes = std::size_t{32} << 10;

/// One topic that records go to.
struct ClusterSink {
  Producer::Topic* topic = nullptr;
  std::optional<Partitioner> partitioner;
  TopicLimits limits;
};

/// The status of what failed. What a signal interrupted is no failure.
int status_after(const Result<void>& done) {
  const bool interrupted = !done && pending_signal() != 0 && done.error().code == Errc::kCancelled;
  return done || interrupted ? status::kOk : report_error(done.error());
}

class ClusterProduce {
 public:
  ClusterProduce(const ProduceOptions& options, const ClusterCommon& cluster, const Args& args,
                 std::unique_ptr<Reporter> reporter)
      : options_(options),
        cluster_(cluster),
        common_(cluster.common),
        acks_(args.value("acks")),
        batch_bytes_(args.has("batch-bytes") ? std::optional(options.batch_bytes) : std::nullopt),
        bounded_(args.has("max-record-bytes")),
        lingers_(args.has("linger")),
        reporter_(std::move(reporter)),
        transaction_(options.transaction ? std::make_unique<ClusterTransaction>() : nullptr),
        input_(options.files),
        input_bytes_(input_.total_bytes()),
        progress_(args, input_.reads_file()) {}

  int run();

 private:
  enum class Flow { kOn, kStop };

  [[nodiscard]] bool gives_up() const;
  [[nodiscard]] remote::Client::Options client() const;
  [[nodiscard]] Result<void> open_producer(std::size_t message_bytes_max);
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<ClusterSink*> sink_for(const std::string& name);
  [[nodiscard]] Result<ClusterSink*> add_sink(const std::string& name, const TopicLimits& limits);
  [[nodiscard]] Result<void> send_given();
  [[nodiscard]] Result<void> pump();
  [[nodiscard]] Result<Flow> wait_for_input();
  [[nodiscard]] Flow pace();
  [[nodiscard]] Result<Flow> take_records(bool eof);
  [[nodiscard]] Flow take_plain_lines();
  [[nodiscard]] bool use_line_producer();
  [[nodiscard]] Flow take_many_lines();
  [[nodiscard]] bool all_pushed();
  template <class OtherWay>
  [[nodiscard]] bool wait_for(OtherWay& other) const;
  [[nodiscard]] Result<void> finish_both(const std::function<bool()>& give_up);
  [[nodiscard]] std::int64_t under_way() const {
    return producer_->under_way() + (lines_ ? lines_->under_way() : 0);
  }
  [[nodiscard]] Result<Flow> accept(const ParsedRecord& record);
  [[nodiscard]] Result<std::optional<PartitionId>> place(
      const ParsedRecord& record, const std::optional<std::string_view>& key);
  void tee(std::string_view text);
  [[nodiscard]] bool stops();
  [[nodiscard]] std::int64_t count_rest();
  [[nodiscard]] int finish(Result<void> pumped);
  [[nodiscard]] int finish_transaction(const Result<void>& pumped);
  [[nodiscard]] int last_word(int result);
  [[nodiscard]] std::size_t longest() const;

  const ProduceOptions& options_;
  const ClusterCommon& cluster_;
  const Common& common_;
  const std::optional<std::string> acks_;
  const std::optional<std::size_t> batch_bytes_;
  const bool bounded_;
  const bool lingers_;
  const std::unique_ptr<Reporter> reporter_;
  const std::unique_ptr<ClusterTransaction> transaction_;
  InputCommand command_;
  SystemClock clock_;
  std::unique_ptr<Producer> producer_;
  std::unique_ptr<remote::LineProducer> lines_;  ///< for many of them
  bool may_use_lines_ = true;
  std::unique_ptr<remote::Client> asking_;  ///< a producer's questions would make topics
  std::size_t message_bytes_max_ = 0;
  std::map<std::string, ClusterSink> sinks_;
  Input input_;
  const std::int64_t input_bytes_;
  Progress progress_;
  std::optional<Framer> framer_;
  Buffer buffer_;
  std::size_t used_ = 0;         ///< of buffer_: records already taken
  ClusterSink* sink_ = nullptr;  ///< the one that the last record went to
  std::vector<HeaderView> headers_;
  std::int64_t taken_ = 0;
  std::int64_t refused_ = 0;
  std::int64_t last_input_ms_ = 0;
  std::int64_t rate_start_ms_ = 0;
  bool begun_ = false;  ///< the cluster is reached: there may be something to store
  bool timed_out_ = false;
  int output_problem_ = 0;
};

/// Whether nobody is waited for any more. A signal leaves what was read some time to be stored.
bool ClusterProduce::gives_up() const {
  return begun_ ? ms_since_signal() >= kStoredGraceMs : pending_signal() != 0;
}

/// Of those that store.
remote::Client::Options ClusterProduce::client() const {
  remote::Client::Options out = cluster_.client();
  out.give_up = [this] { return gives_up(); };
  return out;
}

Result<void> ClusterProduce::open_producer(std::size_t message_bytes_max) {
  Producer::Options o;
  o.client = client();
  o.acks = acks_;
  o.codec = options_.codec;
  o.level = options_.level;
  if (lingers_) o.linger_ms = options_.linger_ms;
  o.batch_bytes = batch_bytes_;
  o.message_bytes_max = message_bytes_max_ = message_bytes_max;
  if (reporter_) {
    o.report = true;
    o.report_contents = reporter_->needs_contents();
    o.on_delivered = [this](const remote::Delivered* d) {
      if (d == nullptr) return reporter_->on_stored(nullptr);
      const StoredRecord stored{d->topic, d->partition, d->record, d->offset, 0, Epoch(-1)};
      reporter_->on_stored(&stored);
    };
  }
  if (transaction_) o.transactional_id = transaction_->id();
  TRY_ASSIGN(producer_, Producer::open(std::move(o)));
  return {};
}

Result<ClusterSink*> ClusterProduce::add_sink(const std::string& name, const TopicLimits& limits) {
  TRY_ASSIGN(const std::int32_t partitions,
             partition_count(producer_->client(), name, limits.made, [this](int ms) {
               return input_.wait(ms, {}, false) != Input::Event::kSignal;
             }));
  if (options_.partition && *options_.partition >= PartitionId(partitions))
    return fail(Errc::kNotFound, lacks_partition(name, *options_.partition, partitions));
  ClusterSink sink;
  sink.limits = limits;
  TRY_ASSIGN(sink.topic, producer_->add_topic(name, partitions));
  std::random_device seed;
  sink.partitioner.emplace(options_.partitioner.value_or(PartitionerKind::kMurmur2), partitions,
                           (std::uint64_t{seed()} << 32) | seed());
  return &sinks_.emplace(name, std::move(sink)).first->second;
}

Result<ClusterSink*> ClusterProduce::sink_for(const std::string& name) {
  if (sink_ != nullptr && sink_->topic->name == name) return sink_;
  if (const auto found = sinks_.find(name); found != sinks_.end()) return &found->second;
  TRY_ASSIGN(const TopicLimits limits, find_or_create(*asking_, name, options_));
  return add_sink(name, limits);
}

/// Reaches the cluster. The producer connects while the topic is asked about; where the topic takes
/// other sizes than usual, it is made again.
Result<void> ClusterProduce::begin() {
  TRY(open_producer(Producer::kMessageBytesMax));
  TRY_ASSIGN(asking_, remote::Client::open(remote::Client::Role::kConsumer, cluster_.client()));
  if (!options_.topic) return {};
  TRY_ASSIGN(const TopicLimits limits, find_or_create(*asking_, *options_.topic, options_));
  if (limits.message_bytes_max != message_bytes_max_) {
    producer_.reset();
    TRY(open_producer(limits.message_bytes_max));
  }
  TRY_ASSIGN(sink_, add_sink(*options_.topic, limits));
  return {};
}

/// The longest record that the cluster takes; the framer has a bound of its own.
std::size_t ClusterProduce::longest() const {
  const std::size_t max =
      sink_ == nullptr ? Producer::kMessageBytesMax : sink_->limits.message_bytes_max;
  return max > kRecordOverhead ? max - kRecordOverhead : 0;
}

/// Whether nothing more should be read.
bool ClusterProduce::stops() {
  if (reporter_ && reporter_->failed()) output_problem_ = reporter_->problem();
  return output_problem_ != 0 || producer_->failed() || (lines_ && lines_->failed());
}

/// Sends what is there, and waits a moment: whether all is acknowledged.
bool ClusterProduce::all_pushed() {
  if (lines_ && lines_->under_way() > 0 && !lines_->push()) return false;
  return producer_->under_way() == 0 || producer_->push();
}

/// Records go by librdkafka or by our own requests, and in a partition none passes those before it:
/// to be called before the way changes. False when the other way has failed, or takes too long.
template <class OtherWay>
bool ClusterProduce::wait_for(OtherWay& other) const {
  while (other.under_way() > 0)
    if (!other.push() && (other.failed() || gives_up())) return false;
  return true;
}

Result<ClusterProduce::Flow> ClusterProduce::wait_for_input() {
  for (;;) {
    producer_->poll();
    if (stops()) return Flow::kStop;
    // A line that was typed goes at once, unless --linger was given.
    if (!lingers_ && !all_pushed()) {
      if (pending_signal() != 0) return Flow::kStop;
      if (input_.readable_now()) return Flow::kOn;
      if (!common_.timeout_ms || steady_ms() - last_input_ms_ < *common_.timeout_ms) continue;
    }
    std::int64_t timeout = -1;
    if (common_.timeout_ms) {
      timeout = last_input_ms_ + *common_.timeout_ms - steady_ms();
      if (timeout <= 0) {
        timed_out_ = true;
        return Flow::kStop;
      }
    }
    switch (input_.wait(timeout, {producer_->wake_fd()}, true)) {
      case Input::Event::kReadable:
        return Flow::kOn;
      case Input::Event::kSignal:
        return Flow::kStop;
      case Input::Event::kWake:
      case Input::Event::kTimeout:
        break;
    }
  }
}

/// Holds the next record back until --rate allows it; not after a signal: what was read is stored.
ClusterProduce::Flow ClusterProduce::pace() {
  if (!options_.rate) return Flow::kOn;
  if (taken_ == 0) rate_start_ms_ = steady_ms();
  const auto due = rate_start_ms_ +
                   static_cast<std::int64_t>(static_cast<double>(taken_) * 1000.0 / *options_.rate);
  for (std::int64_t now = steady_ms(); now < due; now = steady_ms()) {
    producer_->poll();
    if (producer_->failed()) return Flow::kStop;
    if (stops()) break;
    if (!lingers_ && pending_signal() == 0 && !all_pushed()) continue;
    if (input_.wait(due - now, {producer_->wake_fd()}, false) == Input::Event::kSignal) break;
  }
  return Flow::kOn;
}

/// Copies what was just read. Where that fails it is the last that was read, and still stored.
void ClusterProduce::tee(std::string_view text) {
  if (!options_.tee || text.empty()) return;
  if (!write_all(STDOUT_FILENO, text)) output_problem_ = errno;
}

/// nullopt: the record does not fit, and was passed over.
Result<std::optional<PartitionId>> ClusterProduce::place(
    const ParsedRecord& record, const std::optional<std::string_view>& key) {
  if (options_.partition) return options_.partition;
  if (!record.partition || options_.partitioner) return sink_->partitioner->choose(key);
  if (*record.partition >= PartitionId(0) &&
      *record.partition < PartitionId(sink_->topic->partitions))
    return record.partition;
  TRY(framer_->bad(Errc::kInvalid, lacks_partition(sink_->topic->name, *record.partition,
                                                   sink_->topic->partitions, kOtherPartitions)));
  return std::optional<PartitionId>();
}

Result<ClusterProduce::Flow> ClusterProduce::accept(const ParsedRecord& record) {
  if (options_.count && taken_ >= *options_.count) return Flow::kStop;
  if (pace() == Flow::kStop) {
    ++refused_;
    return Flow::kStop;
  }
  if (!options_.topic) {
    const auto legal =
        record.topic ? check_topic_name(*record.topic)
                     : Result<void>(fail(Errc::kInvalid, "no topic in it, and none was given"));
    if (!legal) {
      TRY(framer_->bad(Errc::kInvalid, legal.error().context));
      return Flow::kOn;
    }
    TRY_ASSIGN(sink_, sink_for(std::string(*record.topic)));
  }
  if (!record.value_given && !options_.framing.tombstones) {
    TRY(framer_->bad(Errc::kInvalid, "no value in it (-Z makes tombstones of such records)"));
    return Flow::kOn;
  }
  const std::optional<std::string_view> key = options_.key ? options_.key : record.key;
  if (!key && sink_->limits.needs_key) {
    TRY(framer_->bad(Errc::kInvalid,
                     fmt::format("no key in it, and topic '{}' is compacted: the newest record of "
                                 "each key stays (-K DELIM or -k KEY gives keys)",
                                 sink_->topic->name)));
    return Flow::kOn;
  }
  std::span<const HeaderView> headers = record.headers;
  if (!options_.headers.empty()) {
    headers_.assign(record.headers.begin(), record.headers.end());
    for (const HeaderArgument& h : options_.headers)
      headers_.push_back({h.name, h.value});
    headers = headers_;
  }
  const std::size_t bytes = content_bytes(key, record.value, headers) + 10 * headers.size();
  if (bytes > longest()) {
    TRY(framer_->bad(Errc::kTooLarge,
                     fmt::format("{} bytes do not fit into the topic's max.message.bytes={}", bytes,
                                 sink_->limits.message_bytes_max)));
    return Flow::kOn;
  }
  TRY_ASSIGN(const auto partition, place(record, key));
  if (!partition) return Flow::kOn;
  const TimestampMs timestamp =
      options_.timestamp.value_or(record.timestamp.value_or(kNoTimestamp));
  if (lines_ && !wait_for(*lines_)) {
    ++refused_;
    return Flow::kStop;
  }
  if (transaction_) {
    TRY(transaction_->hold(*sink_->topic, *partition, timestamp, key, record.value, headers));
  } else {
    const std::int64_t before = producer_->added();
    if (!producer_->add(*sink_->topic, *partition, timestamp, key, record.value, headers)) {
      if (producer_->added() == before) ++refused_;
      return Flow::kStop;
    }
  }
  if (transaction_ ? transaction_->take_batch_done() : producer_->take_batch_done())
    sink_->partitioner->batch_done();
  ++taken_;
  return options_.count && taken_ >= *options_.count ? Flow::kStop : Flow::kOn;
}

/// Whether many lines go by our own requests, which is faster. Where that does not work librdkafka
/// says why.
bool ClusterProduce::use_line_producer() {
  if (lines_) return wait_for(*producer_);
  if (!may_use_lines_ || buffer_.size() - used_ < kManyBytes) return false;
  may_use_lines_ = !reporter_ && !lingers_ && !batch_bytes_ && acks_.value_or("all") == "all" &&
                   remote::suits_own_connections(cluster_.settings);
  if (!may_use_lines_ || !wait_for(*producer_)) return false;
  remote::LineProducer::Options o;
  o.client = client();
  if (options_.codec) {
    o.codec = *options_.codec;
    o.level = options_.level;
  }
  o.message_bytes_max = sink_->limits.message_bytes_max;
  auto opened = remote::LineProducer::open(std::move(o), *options_.topic);
  may_use_lines_ = opened.has_value();
  if (opened) lines_ = std::move(*opened);
  return may_use_lines_;
}

ClusterProduce::Flow ClusterProduce::take_many_lines() {
  const std::size_t piece_max =
      std::min({options_.framing.record_bytes_max, longest(), lines_->piece_max()});
  const char delimiter = options_.framing.delimiter.front();
  for (;;) {
    const PartitionId partition =
        options_.partition ? *options_.partition : sink_->partitioner->choose(std::nullopt);
    const std::int64_t before = lines_->added();
    const auto taken =
        lines_->add_delimited(partition, buffer_.text().substr(used_), delimiter, piece_max);
    if (!taken) {
      for (std::int64_t n = lines_->added() - before; n > 0; --n)
        used_ = buffer_.text().find(delimiter, used_) + 1;
      return Flow::kStop;
    }
    if (taken->batch_done) sink_->partitioner->batch_done();
    if (taken->records == 0 && !taken->batch_done) return Flow::kOn;
    used_ += taken->bytes;
    taken_ += taken->records;
    framer_->count_lines(taken->records);
  }
}

/// The common case, without a look at anything but the delimiter. What it leaves is for the careful
/// way.
ClusterProduce::Flow ClusterProduce::take_plain_lines() {
  if (use_line_producer()) return take_many_lines();
  const std::size_t piece_max = std::min(options_.framing.record_bytes_max, longest());
  const char delimiter = options_.framing.delimiter.front();
  for (;;) {
    const PartitionId partition =
        options_.partition ? *options_.partition : sink_->partitioner->choose(std::nullopt);
    const std::int64_t before = producer_->added();
    const auto taken = producer_->add_delimited(*sink_->topic, partition,
                                                buffer_.text().substr(used_), delimiter, piece_max);
    if (!taken) {  // the last ones were counted, and are no rest any more
      for (std::int64_t n = producer_->added() - before; n > 0; --n)
        used_ = buffer_.text().find(delimiter, used_) + 1;
      return Flow::kStop;
    }
    if (producer_->take_batch_done()) sink_->partitioner->batch_done();
    if (taken->records == 0) return Flow::kOn;
    used_ += taken->bytes;
    taken_ += taken->records;
    framer_->count_lines(taken->records);
  }
}

/// Takes the records that the buffer holds.
Result<ClusterProduce::Flow> ClusterProduce::take_records(bool eof) {
  if (options_.plain_lines() && framer_->at_record() && options_.topic && !options_.timestamp &&
      !transaction_ && !sink_->limits.needs_key && take_plain_lines() == Flow::kStop)
    return Flow::kStop;
  buffer_.make_room(JsonRecordParser::kPadding);
  ParsedRecord record;
  for (;;) {
    TRY_ASSIGN(const Framer::Step step, framer_->next(buffer_.text().substr(used_), eof, record));
    if (step.got == Framer::Got::kEnd) break;
    Flow flow = Flow::kOn;
    if (step.got == Framer::Got::kRecord) {
      TRY_ASSIGN(flow, accept(record));
    }
    used_ += step.consumed;
    if (flow == Flow::kStop) return flow;
    if (step.got == Framer::Got::kNeedMore) break;
  }
  buffer_.consume_front(used_);
  used_ = 0;
  if (buffer_.empty()) buffer_.shrink(kLineKeep);
  return Flow::kOn;
}

/// Records that stand on the command line.
Result<void> ClusterProduce::send_given() {
  ParsedRecord record;
  std::vector<std::optional<std::string_view>> values(options_.values.begin(),
                                                      options_.values.end());
  if (options_.one_tombstone) values.emplace_back(std::nullopt);
  for (const auto& value : values) {
    TRY_ASSIGN(const bool fits, framer_->take_given(value, record));
    if (!fits) continue;
    TRY_ASSIGN(const Flow flow, accept(record));
    if (flow == Flow::kStop) return {};
  }
  return {};
}

Result<void> ClusterProduce::pump() {
  if (!options_.read_input) return send_given();
  last_input_ms_ = steady_ms();
  if (options_.count == 0) return {};
  framer_->begin_file(input_.name());
  for (;;) {
    if (!input_.readable_now()) {
      TRY_ASSIGN(const Flow flow, wait_for_input());
      if (flow == Flow::kStop) return {};
    }
    if (pending_signal() != 0 || stops()) return {};
    const std::size_t before = buffer_.size();
    TRY_ASSIGN(const Input::Got got,
               input_.read(buffer_, options_.rate ? kRatedRead : Input::kReadBytes));
    if (got == Input::Got::kEnd) return {};
    last_input_ms_ = steady_ms();
    const std::string_view fresh = buffer_.text().substr(before);
    // Whoever reads what is given back may copy it too.
    std::string held;
    if (options_.tee && options_.count && input_.gives_back()) {
      held = fresh;
    } else {
      tee(fresh);
    }
    const auto flow = take_records(got == Input::Got::kFileEnd);
    if (flow && *flow == Flow::kStop && options_.count && taken_ >= *options_.count) {
      const std::size_t rest = buffer_.size() - used_;
      input_.give_back(rest);
      held.resize(held.size() - std::min(held.size(), rest));
    }
    tee(held);
    TRY(flow);
    if (*flow == Flow::kStop) return {};
    producer_->poll();
    progress_.update(input_.bytes_read(), taken_, {input_.bytes_read(), input_bytes_});
    if (got == Input::Got::kFileEnd) {
      if (const auto opened = input_.open_next(); !opened) {
        if (pending_signal() != 0) return {};
        return fail(opened.error());
      }
      framer_->begin_file(input_.name());
    }
  }
}

/// Records that were read whole and not taken out of the buffer, because nothing could be sent.
std::int64_t ClusterProduce::count_rest() {
  if (!options_.read_input || (options_.count && taken_ >= *options_.count)) return 0;
  std::int64_t rest = 0;
  ParsedRecord record;
  for (;;) {
    const auto step = framer_->next(buffer_.text().substr(used_), false, record);
    if (!step || step->got == Framer::Got::kNeedMore || step->got == Framer::Got::kEnd) break;
    used_ += step->consumed;
    if (step->got == Framer::Got::kRecord) ++rest;
  }
  return rest;
}

Result<void> ClusterProduce::finish_both(const std::function<bool()>& give_up) {
  if (lines_) {
    auto done = lines_->finish(give_up);
    if (!done) return done;
  }
  return producer_->finish(give_up);
}

/// Waits for what is under way, and tells how it went.
int ClusterProduce::finish(Result<void> pumped) {
  std::int64_t moved_ms = steady_ms();
  std::int64_t before = under_way();
  const auto done = finish_both([&] {
    const std::int64_t now = steady_ms();
    const std::int64_t left = under_way();
    if (left != before) moved_ms = now;
    before = left;
    if (common_.timeout_ms && now - moved_ms >= *common_.timeout_ms) return timed_out_ = true;
    return ms_since_signal() >= kStoredGraceMs;
  });
  if (reporter_ && reporter_->failed()) output_problem_ = reporter_->problem();
  progress_.clear();
  const bool cancelled = !done && done.error().code == Errc::kCancelled;
  const int result = status_after(done || cancelled ? pumped : done);
  std::int64_t read = refused_ + (pumped ? count_rest() : 0) + producer_->added();
  std::int64_t stored = producer_->added();
  if (lines_) {
    read += lines_->added();
    stored += lines_->added() - lines_->under_way();
  }
  for (const auto& [name, topic] : producer_->topics())
    stored -= topic->refused;
  if (stored != read)
    say(fmt::format("{} of {} records were acknowledged{}", stored, read,
                    cancelled ? "; the others may be stored, or not" : ""));
  if (const auto skipped = framer_->skipped(); skipped > 0 && !common_.quiet)
    say(fmt::format("{} {} skipped", skipped,
                    skipped == 1 ? "record did not fit and was" : "records did not fit and were"));
  return last_word(result);
}

/// Stores all that was taken, or nothing.
int ClusterProduce::finish_transaction(const Result<void>& pumped) {
  bool whole = pumped && pending_signal() == 0 && !timed_out_ && output_problem_ == 0;
  Result<void> done = pumped;
  if (whole) {
    done = command_.succeed(options_.count && taken_ >= *options_.count, common_.timeout_ms);
    whole = done.has_value();
  }
  command_.stop();
  if (whole) done = transaction_->commit(*producer_, [this] { return gives_up(); });
  if (done) transaction_->wait_until_shown(cluster_.client());
  progress_.clear();
  const int result = status_after(done);
  const std::int64_t held = transaction_->records();
  if (transaction_->in_doubt())
    say(done.error().message());
  else if ((!whole || !done) && held > 0)
    say(fmt::format("none of {} record{} is stored", held, held == 1 ? "" : "s"));
  if (const auto skipped = framer_->skipped(); skipped > 0 && !common_.quiet)
    say(fmt::format("{} skipped", skipped));
  if (!done && pending_signal() != 0) die_of(pending_signal());
  return last_word(result);
}

int ClusterProduce::last_word(int result) {
  const int signal = pending_signal();
  const std::size_t unended = buffer_.size() - used_;
  if ((signal != 0 || timed_out_) && result == status::kOk && unended > 0 && options_.read_input &&
      !common_.quiet)
    say(fmt::format("the last {} byte{} of the input ended in no delimiter and {} not stored",
                    unended, unended == 1 ? "" : "s", unended == 1 ? "is" : "are"));
  if (result != status::kOk) return result;
  hint_after_input(options_, common_, *framer_, taken_);
  if (signal != 0) die_of(signal);
  if (output_problem_ != 0) return report_unwritten(output_problem_);
  if (timed_out_) {
    say(fmt::format("nothing happened for {} ms", *common_.timeout_ms));
    return status::kTimeout;
  }
  return result;
}

int ClusterProduce::run() {
  // What cannot be read is said before a topic is made for it.
  if (options_.read_input && options_.command.empty())
    if (const auto opened = input_.open_next(); !opened) {
      if (pending_signal() != 0) die_of(pending_signal());
      return report_error(opened.error());
    }
  const auto begun = begin();
  FramingOptions framing = options_.framing;
  framing.padded = true;  // take_records() sees to it
  begun_ = begun.has_value();
  if (begun_ && !bounded_) {
    framing.record_bytes_max = longest();
    framing.limit_name = "the limit by max.message.bytes";
  }
  auto framer = Framer::make(std::move(framing));
  if (!framer) return usage_error("produce", framer.error());
  framer_ = std::move(*framer);
  if (!begun_) {
    if (pending_signal() != 0 && begun.error().code == Errc::kCancelled) die_of(pending_signal());
    return begun.error().code == Errc::kUsage ? usage_error("produce", begun.error())
                                              : report_error(begun.error());
  }
  if (!options_.command.empty())
    if (const auto started = command_.start(options_.command); !started)
      return report_error(started.error());
  if (!transaction_) return finish(pump());
  return finish_transaction(pump());
}

}  // namespace

int run_cluster_produce(const Args& args) {
  const auto cluster = read_cluster_common(args);
  if (!cluster) return usage_error("produce", cluster.error());
  if (const auto refused = refuse_on_cluster(
          args, {{"fsync", "its servers sync as they are told to; --acks says who must have it"}});
      !refused)
    return usage_error("produce", refused.error());
  SystemClock clock;
  const auto options = read_produce_options(args, clock.now());
  if (!options) return usage_error("produce", options.error());
  if (options->topic)
    if (const auto legal = check_topic_name(*options->topic); !legal)
      return usage_error("produce", legal.error());
  std::unique_ptr<Reporter> reporter;
  if (options->report) {
    auto made = Reporter::make(options->report_format);
    if (!made) return usage_error("produce", made.error());
    reporter = std::move(*made);
  }
  hint_before_input(*options, cluster->common);
  install_signals();
  std::signal(SIGPIPE, SIG_IGN);  // a reader that leaves must not cost the records that were read
  return ClusterProduce(*options, *cluster, args, std::move(reporter)).run();
}

}  // namespace spool
