#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <map>
#include <random>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/directory/server_options.h"
#include "cli/child.h"
#include "cli/context.h"
#include "cli/progress.h"
#include "client/transaction.h"
#include "commands.h"
#include "format/escapes.h"
#include "format/framing.h"
#include "produce/appender_cache.h"
#include "produce/batcher.h"
#include "produce/feed_run.h"
#include "produce/input.h"
#include "produce/produce_hints.h"
#include "produce/produce_options.h"
#include "produce/produce_topic.h"
#include "produce/reporter.h"
#include "record/builder.h"
#include "store/internal_topics.h"

namespace spool {

namespace {

/// With --rate little is read ahead: after a signal it is stored at once.
constexpr std::size_t kRatedReadBytes = std::size_t{4} << 10;
constexpr int kFeedPause = 16;
constexpr std::size_t kBufferKeep = std::size_t{1} << 20;

/// One topic that records go to.
struct Sink {
  TopicInfo topic;
  Batcher::Topic* batches = nullptr;
  std::optional<Partitioner> partitioner;
  std::size_t record_bytes_max = SIZE_MAX;  ///< by max.message.bytes, where the topic sets it
  bool needs_key = false;                   ///< compaction would drop a record without one
};

bool has_partition(const TopicInfo& topic, PartitionId partition) {
  return std::binary_search(topic.partitions.begin(), topic.partitions.end(), partition);
}

class LocalProducer {
 public:
  /// `reporter` is for --report.
  LocalProducer(Store& store, const ProduceOptions& options, const Common& common, const Args& args,
                std::unique_ptr<Reporter> reporter)
      : store_(store),
        options_(options),
        common_(common),
        appenders_(store),
        reporter_(std::move(reporter)),
        transaction_(options.transaction
                         ? std::make_unique<client::Transaction>(store, server_options(),
                                                                 options.fsync != Fsync::kNever)
                         : nullptr),
        batcher_(appenders_, batching()),
        input_(options.files),
        plain_lines_(options.plain_lines()),
        input_bytes_(options.command.empty() ? input_.total_bytes() : 0),
        progress_(args, options.command.empty() && input_.reads_file()) {}

  /// The exit status.
  int run();

 private:
  enum class Flow { kOn, kStop };

  [[nodiscard]] Batcher::Options batching();
  [[nodiscard]] Result<Sink*> sink_for(const std::string& topic);
  [[nodiscard]] Result<void> send_given();
  [[nodiscard]] Result<void> pump();
  [[nodiscard]] Result<Flow> wait_for_input();
  [[nodiscard]] Result<Flow> pace();
  [[nodiscard]] Result<Flow> take_records(bool eof);
  [[nodiscard]] Result<Flow> take_plain_lines();
  [[nodiscard]] bool feed();
  [[nodiscard]] Result<Flow> accept(const ParsedRecord& record);
  void tee(std::string_view text);
  [[nodiscard]] std::int64_t count_rest();
  void say_counts(std::int64_t rest, bool closing_failed);
  void say_lost_output();
  [[nodiscard]] bool flush_if_idle();
  [[nodiscard]] bool any_failed();
  [[nodiscard]] int finish(Result<void> pumped);
  [[nodiscard]] Result<void> end_transaction(bool whole);
  [[nodiscard]] int finish_transaction(const Result<void>& pumped);

  Store& store_;
  const ProduceOptions& options_;
  const Common& common_;
  AppenderCache appenders_;
  const std::unique_ptr<Reporter> reporter_;
  const std::unique_ptr<client::Transaction> transaction_;
  InputCommand command_;
  Batcher batcher_;
  std::map<std::string, Sink> sinks_;
  Input input_;
  const bool plain_lines_;
  const std::int64_t input_bytes_;
  Progress progress_;
  std::optional<Framer> framer_;
  Buffer buffer_;
  std::size_t used_ = 0;  ///< of buffer_: records already taken
  Sink* sink_ = nullptr;  ///< the one that the last record went to
  std::vector<HeaderView> headers_;
  TimestampMs now_;
  int feed_pause_ = 0;  ///< reads until feed() is worth to be tried again
  std::int64_t taken_ = 0;
  std::int64_t open_since_ms_ = -1;  ///< of the oldest record that lingers
  std::int64_t last_input_ms_ = 0;
  std::int64_t rate_start_ms_ = 0;
  std::int64_t refused_ = 0;  ///< taken out of the buffer, and by no batcher any more
  std::size_t tee_lost_ = 0;  ///< bytes that stdout did not take, or not all of them
  bool timed_out_ = false;
  int output_problem_ = 0;
};

Batcher::Options LocalProducer::batching() {
  Batcher::Options o;
  o.batch_bytes = options_.batch_bytes;
  o.fsync = options_.fsync;
  if (transaction_) {
    o.fsync = Fsync::kNever;  // the transaction's business
    o.hold = [this](const TopicInfo& topic, PartitionId partition, Bytes batch) {
      return transaction_->hold(topic, partition, batch);
    };
  }
  if (!reporter_) return o;
  o.report = true;
  o.report_contents = reporter_->needs_contents();
  o.on_stored = [this](const StoredRecord* stored) {
    reporter_->on_stored(stored);
    if (reporter_->failed()) batcher_.wake();
  };
  return o;
}

Result<Sink*> LocalProducer::sink_for(const std::string& name) {
  if (sink_ != nullptr && sink_->topic.name == name) return sink_;
  if (const auto found = sinks_.find(name); found != sinks_.end()) return &found->second;
  TRY_ASSIGN(TopicInfo topic, find_or_create(store_, name, options_));
  Sink sink;
  Batcher::TopicOptions b;
  b.codec = options_.codec.value_or(topic.config.compression_type().value_or(Codec::kNone));
  b.level = options_.level;
  if (!b.level && b.codec != Codec::kNone) b.level = topic.config.compression_level(b.codec);
  if (const auto limit = topic.config.max_message_bytes()) {
    b.batch_bytes_max = static_cast<std::size_t>(*limit);
    sink.record_bytes_max =
        b.batch_bytes_max > kRecordOverhead ? b.batch_bytes_max - kRecordOverhead : 0;
  }
  sink.needs_key = topic.config_known && topic.config.compacts();
  sink.topic = topic;
  if (options_.partition && !has_partition(topic, *options_.partition))
    return fail(Errc::kNotFound,
                lacks_partition(name, *options_.partition, std::ssize(topic.partitions)));
  // A foreign directory may lack partitions: records are spread over those that are there.
  std::random_device seed;
  sink.partitioner.emplace(options_.partitioner.value_or(PartitionerKind::kMurmur2),
                           static_cast<std::int32_t>(topic.partitions.size()),
                           (std::uint64_t{seed()} << 32) | seed());
  Sink& placed = sinks_.emplace(name, std::move(sink)).first->second;
  placed.batches = &batcher_.add_topic(topic, std::move(b));
  // What is wrong with the partition is better said now than after a minute of typing.
  if (options_.partition) batcher_.open(*placed.batches, *options_.partition);
  if (topic.partitions.size() == 1) batcher_.open(*placed.batches, topic.partitions.front());
  return &placed;
}

/// Whether nothing more should be read: what was read is still stored when only stdout is gone.
bool LocalProducer::any_failed() {
  if (reporter_ && reporter_->failed()) output_problem_ = reporter_->problem();
  return output_problem_ != 0 || batcher_.failed();
}

/// False when the appender is busy: it wakes us.
bool LocalProducer::flush_if_idle() {
  batcher_.clear_wake();
  const bool flushed = batcher_.flush_if_idle();
  if (flushed) open_since_ms_ = -1;
  return flushed;
}

/// The input pauses: sends what is open on its way, after its linger time, and waits.
Result<LocalProducer::Flow> LocalProducer::wait_for_input() {
  for (;;) {
    if (any_failed()) return Flow::kStop;
    std::int64_t timeout = -1;
    const std::int64_t now = steady_ms();
    const bool lingers =
        options_.linger_ms > 0 && open_since_ms_ >= 0 && now < open_since_ms_ + options_.linger_ms;
    if (lingers) {
      timeout = open_since_ms_ + options_.linger_ms - now;
    } else {
      (void)flush_if_idle();
      if (any_failed()) return Flow::kStop;  // that may have swallowed a wake-up
    }
    if (common_.timeout_ms) {
      const std::int64_t left = last_input_ms_ + *common_.timeout_ms - now;
      if (left <= 0) {
        timed_out_ = true;
        return Flow::kStop;
      }
      timeout = timeout < 0 ? left : std::min(timeout, left);
    }
    switch (input_.wait(timeout, {batcher_.wake_fd()}, true)) {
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

/// Holds the next record back until --rate allows it. After a signal, or when stdout is gone,
/// nobody is held up any more: what was read is stored.
Result<LocalProducer::Flow> LocalProducer::pace() {
  if (!options_.rate) return Flow::kOn;
  if (taken_ == 0) rate_start_ms_ = steady_ms();
  const auto due = rate_start_ms_ +
                   static_cast<std::int64_t>(static_cast<double>(taken_) * 1000.0 / *options_.rate);
  for (std::int64_t now = steady_ms(); now < due; now = steady_ms()) {
    (void)flush_if_idle();
    if (batcher_.failed()) return Flow::kStop;
    if (any_failed()) break;
    if (input_.wait(due - now, {batcher_.wake_fd()}, false) == Input::Event::kSignal) break;
  }
  now_ = store_.env().clock.now();
  return Flow::kOn;
}

/// Copies what was just read. Where that fails it is the last that was read, and still stored.
void LocalProducer::tee(std::string_view text) {
  if (!options_.tee || text.empty() || write_all(STDOUT_FILENO, text)) return;
  output_problem_ = errno;
  tee_lost_ = text.size();
}

Result<LocalProducer::Flow> LocalProducer::accept(const ParsedRecord& record) {
  if (options_.count && taken_ >= *options_.count) return Flow::kStop;
  TRY_ASSIGN(const Flow paced, pace());
  if (paced == Flow::kStop) {
    ++refused_;
    return Flow::kStop;
  }
  if (!options_.topic) {
    if (!record.topic) {
      TRY(framer_->bad(Errc::kInvalid, "no topic in it, and none was given"));
      return Flow::kOn;
    }
    auto legal = check_topic_name(*record.topic);
    if (legal) legal = check_not_state(*record.topic);
    if (!legal) {
      TRY(framer_->bad(Errc::kInvalid, legal.error().context));
      return Flow::kOn;
    }
    TRY_ASSIGN(sink_, sink_for(std::string(*record.topic)));
  }
  std::optional<std::string_view> value = record.value;
  if (!record.value_given && !options_.framing.tombstones) {
    TRY(framer_->bad(Errc::kInvalid, "no value in it (-Z makes tombstones of such records)"));
    return Flow::kOn;
  }
  const std::optional<std::string_view> key = options_.key ? options_.key : record.key;
  if (!key && sink_->needs_key) {
    TRY(framer_->bad(Errc::kInvalid,
                     fmt::format("no key in it, and topic '{}' is compacted: the newest record of "
                                 "each key stays (-K DELIM or -k KEY gives keys)",
                                 sink_->topic.name)));
    return Flow::kOn;
  }
  std::span<const HeaderView> headers = record.headers;
  if (!options_.headers.empty()) {
    headers_.assign(record.headers.begin(), record.headers.end());
    for (const HeaderArgument& h : options_.headers)
      headers_.push_back({h.name, h.value});
    headers = headers_;
  }
  const std::size_t bytes = content_bytes(key, value, headers) + 10 * headers.size();
  if (bytes > sink_->record_bytes_max) {
    TRY(framer_->bad(Errc::kTooLarge,
                     fmt::format("{} bytes do not fit into the topic's max.message.bytes={}", bytes,
                                 sink_->topic.config.max_message_bytes().value_or(0))));
    return Flow::kOn;
  }
  PartitionId partition;
  if (options_.partition) {
    partition = *options_.partition;
  } else if (record.partition && !options_.partitioner) {
    partition = *record.partition;
    if (const TopicInfo& topic = sink_->topic; !has_partition(topic, partition)) {
      TRY(framer_->bad(
          Errc::kInvalid,
          lacks_partition(topic.name, partition, std::ssize(topic.partitions), kOtherPartitions)));
      return Flow::kOn;
    }
  } else {
    partition =
        sink_->topic.partitions[static_cast<std::size_t>(sink_->partitioner->choose(key).value())];
  }
  TimestampMs timestamp = options_.timestamp.value_or(record.timestamp.value_or(now_));
  if (timestamp == kNoTimestamp) timestamp = now_;
  const std::int64_t before = batcher_.added();
  if (!batcher_.add(*sink_->batches, partition, timestamp, key, value, headers)) {
    if (batcher_.added() == before) ++refused_;
    return Flow::kStop;
  }
  if (batcher_.take_batch_done()) sink_->partitioner->batch_done();
  ++taken_;
  if (open_since_ms_ < 0 && options_.linger_ms > 0) open_since_ms_ = steady_ms();
  return options_.count && taken_ >= *options_.count ? Flow::kStop : Flow::kOn;
}

/// The common case, without a look at anything but the delimiter. What it leaves is for the careful
/// way.
Result<LocalProducer::Flow> LocalProducer::take_plain_lines() {
  const TimestampMs timestamp = options_.timestamp.value_or(now_);
  const std::size_t longest = std::min(options_.framing.record_bytes_max, sink_->record_bytes_max);
  const char delimiter = options_.framing.delimiter.front();
  for (;;) {
    const PartitionId partition =
        options_.partition.value_or(sink_->topic.partitions[static_cast<std::size_t>(
            sink_->partitioner->choose(std::nullopt).value())]);
    const std::int64_t before = batcher_.added();
    const auto taken = batcher_.add_delimited(*sink_->batches, partition, timestamp,
                                              buffer_.text().substr(used_), delimiter, longest);
    if (!taken) {  // the last ones were counted, and are no rest any more
      for (std::int64_t n = batcher_.added() - before; n > 0; --n)
        used_ = buffer_.text().find(delimiter, used_) + 1;
      return Flow::kStop;
    }
    if (batcher_.take_batch_done()) sink_->partitioner->batch_done();
    if (taken->records == 0) return Flow::kOn;
    used_ += taken->bytes;
    taken_ += taken->records;
    framer_->count_lines(taken->records);
    if (open_since_ms_ < 0 && options_.linger_ms > 0) open_since_ms_ = steady_ms();
  }
}

/// Stores much of a file at once, where nothing has to be looked at but the delimiters; false where
/// that is not so.
bool LocalProducer::feed() {
  if (!plain_lines_ || !framer_->at_record() || sink_ == nullptr || sink_->needs_key ||
      options_.rate || options_.count || options_.tee || reporter_ || transaction_ ||
      options_.fsync == Fsync::kRecord)
    return false;
  if (feed_pause_ > 0) {
    --feed_pause_;
    return false;
  }
  if (input_.left_of_file() < kFeedBytesMin) return false;
  const FeedRules rules{options_.framing.delimiter.front(),
                        std::min(options_.framing.record_bytes_max, sink_->record_bytes_max),
                        [this] {
                          if (options_.partition) return *options_.partition;
                          const auto at = sink_->partitioner->choose(std::nullopt);
                          sink_->partitioner->batch_done();
                          return sink_->topic.partitions[static_cast<std::size_t>(at.value())];
                        },
                        [this] { return options_.timestamp.value_or(store_.env().clock.now()); }};
  buffer_.consume_front(std::exchange(used_, 0));
  const std::int64_t records = feed_run(input_, batcher_, *sink_->batches, rules, buffer_);
  taken_ += records;
  framer_->count_lines(records);
  open_since_ms_ = -1;
  if (common_.timeout_ms) last_input_ms_ = steady_ms();
  progress_.update(input_.bytes_read(), taken_, {input_.bytes_read(), input_bytes_});
  if (records == 0) feed_pause_ = kFeedPause;
  return records > 0;
}

/// Takes the records that the buffer holds.
Result<LocalProducer::Flow> LocalProducer::take_records(bool eof) {
  if (plain_lines_ && !sink_->needs_key && framer_->at_record()) {
    TRY_ASSIGN(const Flow flow, take_plain_lines());
    if (flow == Flow::kStop) return flow;
  }
  buffer_.make_room(JsonRecordParser::kPadding);
  ParsedRecord record;
  for (;;) {
    TRY_ASSIGN(const Framer::Step step, framer_->next(buffer_.text().substr(used_), eof, record));
    if (step.got == Framer::Got::kEnd) break;
    if (step.got == Framer::Got::kRecord) {
      TRY_ASSIGN(const Flow flow, accept(record));
      if (flow == Flow::kStop) {
        used_ += step.consumed;
        return flow;
      }
    }
    used_ += step.consumed;
    if (step.got == Framer::Got::kNeedMore) break;
  }
  buffer_.consume_front(used_);
  used_ = 0;
  if (buffer_.empty()) buffer_.shrink(kBufferKeep);
  return Flow::kOn;
}

/// Records that stand on the command line.
Result<void> LocalProducer::send_given() {
  now_ = store_.env().clock.now();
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

Result<void> LocalProducer::pump() {
  if (!options_.read_input) return send_given();
  last_input_ms_ = steady_ms();
  if (options_.count == 0) return {};
  TRY(input_.open_next());
  framer_->begin_file(input_.name());
  if (options_.framing.mode == FramingOptions::Mode::kWhole && input_.size_hint() > 0)
    buffer_.reserve(
        std::min(static_cast<std::size_t>(input_.size_hint()), options_.framing.record_bytes_max) +
        (std::size_t{1} << 19));
  for (;;) {
    if (!input_.readable_now()) {
      TRY_ASSIGN(const Flow flow, wait_for_input());
      if (flow == Flow::kStop) return {};
    }
    if (pending_signal() != 0 || any_failed()) return {};
    if (feed()) continue;
    const std::size_t before = buffer_.size();
    TRY_ASSIGN(const Input::Got got,
               input_.read(buffer_, options_.rate ? kRatedReadBytes : Input::kReadBytes));
    if (got == Input::Got::kEnd) return {};
    now_ = store_.env().clock.now();
    if (common_.timeout_ms) last_input_ms_ = steady_ms();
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

/// Records that were read whole and not taken out of the buffer, because nothing could be stored.
std::int64_t LocalProducer::count_rest() {
  if (!options_.read_input || !framer_ || (options_.count && taken_ >= *options_.count)) return 0;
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

/// After a failure: how many of the records are stored, and in which topics.
/// `rest`: what was read and not looked at.
void LocalProducer::say_counts(std::int64_t rest, bool closing_failed) {
  const std::int64_t read = refused_ + rest + batcher_.added();
  std::int64_t stored = 0;
  for (const auto& [name, sink] : sinks_)
    stored += batcher_.acknowledged(*sink.batches);
  if (stored == read && (!closing_failed || stored == 0)) return;
  say(fmt::format("{} of {} records are stored", stored, read));
  if (sinks_.size() < 2) return;
  for (const auto& [name, sink] : sinks_)
    say(fmt::format("topic '{}': {} of {} records are stored", name,
                    batcher_.acknowledged(*sink.batches), Batcher::added(*sink.batches)));
}

/// After a signal: what stdout's reader did not get.
void LocalProducer::say_lost_output() {
  const std::int64_t reports = reporter_ ? reporter_->lost() : 0;
  if (reports > 0)
    say(
        fmt::format("the reader of stdout takes nothing: reports of up to {} stored records were "
                    "not written",
                    reports));
  if (tee_lost_ > 0)
    say(
        fmt::format("the reader of stdout takes nothing: up to {} bytes of the input were not "
                    "copied to it",
                    tee_lost_));
}

/// Stores what was taken, and tells how it went.
int LocalProducer::finish(Result<void> pumped) {
  int result = status::kOk;
  bool stuck = false;
  bool cancelled = false;
  if (const auto done = batcher_.finish(); !done) {
    progress_.clear();
    stuck = done.error().code == Errc::kTimeout;
    cancelled = done.error().code == Errc::kCancelled;
    result = report_error(done.error());
  }
  if (reporter_ && reporter_->failed()) output_problem_ = reporter_->problem();
  progress_.clear();
  if (!pumped) {
    cancelled = cancelled || pumped.error().code == Errc::kCancelled;
    result = report_error(pumped.error());
  }
  bool closing_failed = false;  // which keeps nothing from being stored
  if (!stuck)
    if (const auto closed = appenders_.close_all();
        !closed && result == status::kOk && closed.error().code != Errc::kCancelled) {
      closing_failed = true;
      result = report_error(closed.error());
    }
  const int signal = pending_signal();
  const std::size_t unended = buffer_.size() - used_;
  const auto skipped = framer_->skipped();
  // Behind a record that does not fit nothing was looked at.
  say_counts(pumped ? count_rest() : 0, closing_failed);
  if (skipped > 0 && !common_.quiet)
    say(fmt::format("{} {} skipped", skipped,
                    skipped == 1 ? "record did not fit and was" : "records did not fit and were"));
  if (result == status::kOk) hint_after_input(options_, common_, *framer_, taken_);
  if (signal != 0) say_lost_output();
  if ((signal != 0 || timed_out_) && result == status::kOk && unended > 0 && options_.read_input &&
      !common_.quiet)
    say(fmt::format("the last {} byte{} of the input ended in no delimiter and {} not stored",
                    unended, unended == 1 ? "" : "s", unended == 1 ? "is" : "are"));
  if (stuck) _exit(signal != 0 ? status::kSignal + signal : status::kFailure);
  if (signal != 0 && cancelled) die_of(signal);
  if (result != status::kOk) return result;
  if (signal != 0) die_of(signal);
  if (output_problem_ != 0) return report_unwritten(output_problem_);
  if (timed_out_) {
    say(fmt::format("no input for {} ms", *common_.timeout_ms));
    return status::kTimeout;
  }
  return result;
}

/// `whole`: the input has come to its end.
Result<void> LocalProducer::end_transaction(bool whole) {
  if (!whole) {
    command_.stop();
    return {};
  }
  TRY(command_.succeed(options_.count && taken_ >= *options_.count, common_.timeout_ms));
  TRY(transaction_->commit());
  // Time that a later start would save; all is stored.
  if (const auto closed = transaction_->close(); !closed) say(closed.error().message());
  return {};
}

/// Stores all that was taken, or nothing.
int LocalProducer::finish_transaction(const Result<void>& pumped) {
  const auto held = batcher_.finish();
  // Asked once: a signal that comes later does not stop the commit.
  const bool whole = pumped && held && pending_signal() == 0 && !timed_out_ && output_problem_ == 0;
  const auto ended = end_transaction(whole);
  progress_.clear();
  (void)appenders_.close_all();  // nothing was appended by them
  int result = status::kOk;
  for (const Result<void>* each : {&pumped, &held, &ended})
    if (!*each && result == status::kOk) result = report_error(each->error());
  const bool stored = whole && ended;
  if (transaction_->in_doubt())
    say("the server has not said whether it committed: all is stored, or nothing");
  else if (!stored && batcher_.added() > 0)
    say(fmt::format("none of {} record{} is stored", batcher_.added(),
                    batcher_.added() == 1 ? "" : "s"));
  if (framer_->skipped() > 0 && !common_.quiet) say(fmt::format("{} skipped", framer_->skipped()));
  if (stored) hint_after_input(options_, common_, *framer_, taken_);
  if (pending_signal() != 0) die_of(pending_signal());
  if (stored || result != status::kOk) return result;
  if (output_problem_ != 0) return report_unwritten(output_problem_);
  say(fmt::format("no input for {} ms", *common_.timeout_ms));
  return status::kTimeout;
}

int LocalProducer::run() {
  FramingOptions framing = options_.framing;
  framing.padded = true;  // take_records() sees to it
  auto framer = Framer::make(std::move(framing));
  if (!framer) return usage_error("produce", framer.error());
  framer_ = std::move(*framer);
  // What cannot be read is said before a topic is made for it.
  if (options_.read_input && options_.command.empty())
    if (const auto opened = input_.open_next(); !opened) {
      if (pending_signal() != 0) die_of(pending_signal());
      return report_error(opened.error());
    }
  if (options_.topic) {
    const auto sink = sink_for(*options_.topic);
    if (!sink) {
      const int signal = pending_signal();
      if (signal != 0 && sink.error().code == Errc::kCancelled) {
        (void)report_error(sink.error());
        die_of(signal);
      }
      return report_error(sink.error());
    }
    sink_ = *sink;
  }
  if (!options_.command.empty())
    if (const auto started = command_.start(options_.command); !started)
      return report_error(started.error());
  if (!transaction_) return finish(pump());
  return finish_transaction(pump());
}

}  // namespace

int run_produce(const Args& args) {
  const auto common = read_common(args);
  if (!common) return usage_error("produce", common.error());
  const Store::Options store_opts = store_options(*common);
  const auto options = read_produce_options(args, store_opts.clock.now());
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
  hint_before_input(*options, *common);
  install_signals();
  std::signal(SIGPIPE, SIG_IGN);  // a reader that leaves must not cost the records that were read
  auto store = Store::open_for_writing(store_opts, common->dir, options->create);
  if (!store) return report_open_error(store.error(), common->dir);
  return LocalProducer(**store, *options, *common, args, std::move(reporter)).run();
}

}  // namespace spool
