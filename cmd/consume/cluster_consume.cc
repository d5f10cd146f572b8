/// `spool consume` from a cluster, without a group.

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <deque>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "cli/cluster.h"
#include "cli/progress.h"
#include "consume/cluster_group.h"
#include "consume/cluster_lanes.h"
#include "consume/cluster_runs.h"
#include "consume/newest_lanes.h"
#include "consume/read_end.h"
#include "format/output.h"
#include "format/printer.h"
#include "format/record_output.h"
#include "groups/cluster_ends.h"
#include "remote/servers.h"
#include "remote/topic_watch.h"

namespace spool {

namespace {

using remote::Arrival;

constexpr int kClusterTickMs = 50;     ///< between looks at what has no descriptor
constexpr int kClusterRetryMs = 250;   ///< between looks for a topic that is not there
constexpr int kClusterWatchMs = 1000;  ///< between looks whether topics were deleted
constexpr int kClusterPartitionsMs = 5000;
/// Partitions that share the memory of a merge, about.
constexpr std::size_t kMergedPartitions = 16;

class ClusterConsume {
 public:
  ClusterConsume(const ConsumeOptions& options, const ClusterCommon& cluster, Printer printer,
                 const Args& args)
      : options_(options),
        cluster_(cluster),
        common_(cluster.common),
        printer_(std::move(printer)),
        output_(::isatty(STDOUT_FILENO) == 1 && !options.raw),
        plain_(printer_.plain() && !output_.escapes()),
        progress_(args, !options.follow && stdout_is_file()),
        handler_([this](const rd_kafka_message_t& m, int lane) { take(m, lane); }),
        runs_(cluster_, printer_, output_),
        since_begin_(as_of(options, SystemClock().now())) {}
  ~ClusterConsume() {
    if (pid_fd_ >= 0) ::close(pid_fd_);
  }
  ClusterConsume(const ClusterConsume&) = delete;
  ClusterConsume& operator=(const ClusterConsume&) = delete;

  int run();

 private:
  [[nodiscard]] Result<void> work();
  [[nodiscard]] Result<void> open_reader();
  [[nodiscard]] Result<void> add_topic(const std::string& name, bool late);
  /// When partitions came: with the topic, later than that, or as it did but nobody had them.
  enum class Came { kAtOnce, kLate, kBack };
  [[nodiscard]] Result<void> add_lanes(std::vector<TopicPartition> partitions, Came how);
  [[nodiscard]] Result<void> start_lanes();
  [[nodiscard]] Result<void> print_merged(const std::string& topic);
  [[nodiscard]] Result<void> read();
  [[nodiscard]] bool begin_alone();
  [[nodiscard]] Result<void> print_alone();
  [[nodiscard]] Result<void> mend();
  [[nodiscard]] Result<void> look_for_topics();
  [[nodiscard]] Result<bool> leave_deleted(std::int64_t age_ms);
  void forget(const std::string& topic);
  void take(const rd_kafka_message_t& message, int number);
  void take_problem(ClusterLane& lane, const rd_kafka_message_t& message);
  void print(const ClusterLane& lane, const rd_kafka_message_t& message);
  void print_text(const RecordContext& context);
  void finish_lane(ClusterLane& lane);
  [[nodiscard]] bool wait();
  [[nodiscard]] bool pid_gone() const;
  [[nodiscard]] Result<void> stop_following();
  void show_progress();
  [[nodiscard]] bool looks_often() const {
    return !missing_.empty() || !away_.empty() || !late_away_.empty();
  }
  [[nodiscard]] bool full() const { return options_.count && printed_ >= *options_.count; }
  void tell(const std::string& text) const {
    if (!common_.quiet) say(text);
  }
  [[nodiscard]] int finish(const Result<void>& done);

  const ConsumeOptions& options_;
  const ClusterCommon& cluster_;
  const Common& common_;
  Printer printer_;
  Output output_;
  const bool plain_;
  Progress progress_;
  const remote::Reader::Handler handler_;
  ClusterRuns runs_;
  std::unique_ptr<remote::Reader> reader_;
  std::optional<remote::MessageView> view_;
  std::deque<ClusterLane> lanes_;  ///< by number; those of deleted topics stay, finished
  std::size_t started_ = 0;        ///< of lanes_
  std::size_t open_ = 0;           ///< lanes that are not finished
  std::vector<std::string> missing_;
  PassedOver passed_over_;
  /// With -f: no node that has these was there when we began. They are read as soon as one is.
  std::vector<TopicPartition> away_;
  std::vector<TopicPartition> late_away_;
  const ConsumeOptions since_begin_;
  std::optional<remote::TopicWatch> watch_;  ///< with reader_
  std::vector<ClusterLane*> lost_;           ///< whose position is not there any more
  std::optional<Error> problem_;
  std::int64_t printed_ = 0;
  std::int64_t last_record_ms_ = 0;
  std::int64_t next_look_ms_ = 0;
  int pid_fd_ = -1;
  bool pid_was_gone_ = false;
  bool stop_ = false;  ///< enough is printed, or nobody takes it
  bool closed_ = false;
  bool timed_out_ = false;
};

Result<void> ClusterConsume::open_reader() {
  remote::Reader::Options o;
  o.client = cluster_.client();
  o.read_committed = options_.read_committed;
  TRY_ASSIGN(reader_, remote::Reader::open(std::move(o)));
  view_.emplace(reader_->client().rd());
  watch_.emplace(cluster_.client());
  return {};
}

Result<void> ClusterConsume::add_topic(const std::string& name, bool late) {
  const auto partitions = choose_cluster_partitions(reader_->client(), name, options_);
  if (!partitions && partitions.error().code == Errc::kNotFound && options_.retry) {
    missing_.push_back(name);
    return {};
  }
  if (!partitions) return fail(partitions.error());
  (void)watch_->add(name);
  TRY(add_lanes(*partitions, late ? Came::kLate : Came::kAtOnce));
  for (const TopicPartition& at : away_)
    if (at.topic == name) tell(without_leader(at).message() + "; it is read when it has one");
  return {};
}

Result<void> ClusterConsume::add_lanes(std::vector<TopicPartition> partitions, Came how) {
  const bool late = how == Came::kLate;
  std::vector<TopicPartition>& away = late ? late_away_ : away_;
  // To know which records are the newest, or the first, takes all partitions.
  const bool waits = options_.follow && !options_.tail && !options_.from_nth;
  if (waits) TRY(set_aside(reader_->client(), partitions, away));
  const std::size_t before = lanes_.size();
  std::vector<ClusterLane*> fresh;
  for (const TopicPartition& at : partitions) {
    ClusterLane& lane = lanes_.emplace_back();
    lane.at = at;
    fresh.push_back(&lane);
  }
  remote::OffsetFinder finder(reader_->client());
  const auto found = find_spans(finder, how == Came::kBack ? since_begin_ : options_, fresh, late,
                                [this](const std::string& text) { tell(text); });
  if (!found && waits && found.error().code == Errc::kUnreachable) {
    lanes_.resize(before);  // it has gone again
    away.insert(away.end(), partitions.begin(), partitions.end());
    return {};
  }
  TRY(found);
  for (const ClusterLane* lane : fresh)
    if (!lane->finished) ++open_;
  return {};
}

Result<void> ClusterConsume::start_lanes() {
  for (; started_ < lanes_.size(); ++started_) {
    const ClusterLane& lane = lanes_[started_];
    if (!lane.finished)
      TRY(reader_->start(lane.at, lane.position, static_cast<int>(started_), false));
  }
  return {};
}

void ClusterConsume::finish_lane(ClusterLane& lane) {
  if (std::exchange(lane.finished, true)) return;
  --open_;
}

void ClusterConsume::print(const ClusterLane& lane, const rd_kafka_message_t& message) {
  if (passed_over_.take(lane.at.topic)) return;
  if (plain_) {
    const std::string_view value(static_cast<const char*>(message.payload), message.len);
    const auto* const end = static_cast<const std::byte*>(message.payload) + message.len;
    printer_.print_plain(message.payload == nullptr ? std::nullopt : std::optional(value), end,
                         output_.block());
    ++printed_;
  } else {
    RecordContext context = message_context(lane, *view_, message);
    if (!printer_.wants(*context.record)) return;
    context.number = ++printed_;
    return print_text(context);
  }
  if (!(options_.unbuffered ? output_.flush() : output_.flush_if_full())) stop_ = true;
  if (full()) stop_ = true;
}

void ClusterConsume::print_text(const RecordContext& context) {
  printer_.print(context, output_.text());
  if (!(options_.unbuffered ? output_.flush() : output_.flush_if_full())) stop_ = true;
  if (full()) stop_ = true;
}

/// Of librdkafka: must not ask it for anything that waits.
void ClusterConsume::take(const rd_kafka_message_t& message, int number) {
  if (stop_ || problem_ || number < 0) return;
  ClusterLane& lane = lanes_[static_cast<std::size_t>(number)];
  if (lane.finished) return;
  if (message.err != RD_KAFKA_RESP_ERR_NO_ERROR) return take_problem(lane, message);
  lane.short_log.end();
  const Offset offset(message.offset);
  if (offset >= lane.limit()) return finish_lane(lane);
  if (lane.until_time) {
    rd_kafka_timestamp_type_t type{};
    if (TimestampMs(reader_->client().rd().message_timestamp(&message, &type)) >= *lane.until_time)
      return finish_lane(lane);
  }
  lane.position = offset + 1;
  print(lane, message);
  if (lane.position >= lane.limit()) finish_lane(lane);
}

void ClusterConsume::take_problem(ClusterLane& lane, const rd_kafka_message_t& message) {
  switch (remote::arrival_of(message)) {
    case Arrival::kEnd:
      lane.position = std::max(lane.position, Offset(message.offset));
      if (lane.position >= lane.limit())
        finish_lane(lane);
      else if (lane.end != kNoLimit)
        lane.short_log.begin();
      return;
    case Arrival::kGone:
      lost_.push_back(&lane);
      return;
    default:
      problem_ = remote::problem_of(reader_->client().rd(), message);
  }
}

/// Topics that were deleted since they were looked for, also where others have their names by now.
/// Whether there were any.
Result<bool> ClusterConsume::leave_deleted(std::int64_t age_ms) {
  if (!options_.retry) {
    TRY(watch_->check(age_ms));
    return false;
  }
  const auto deleted = watch_->deleted(age_ms);
  for (const std::string& topic : deleted) {
    tell(fmt::format("topic '{}' was deleted", topic));
    forget(topic);
  }
  if (!deleted.empty()) TRY(look_for_topics());
  return !deleted.empty();
}

/// Sees to what take() could only note.
Result<void> ClusterConsume::mend() {
  if (!lost_.empty()) TRY(leave_deleted(0));
  for (ClusterLane* lane : std::exchange(lost_, {})) {
    if (lane->finished) continue;  // its topic was deleted
    reader_->stop(lane->at);
    TRY_ASSIGN(lane->position,
               pass_deleted(reader_->client(), lane->at, lane->position, lane->short_log));
    if (lane->position >= lane->limit()) {
      finish_lane(*lane);
      continue;
    }
    const auto number = std::find_if(lanes_.begin(), lanes_.end(),
                                     [&](const ClusterLane& l) { return &l == lane; });
    TRY(reader_->start(lane->at, lane->position, static_cast<int>(number - lanes_.begin()), false));
  }
  if (!problem_) return {};
  const Error error = *std::exchange(problem_, std::nullopt);
  if (error.code != Errc::kDeleted || !options_.retry) return fail(error);
  TRY_ASSIGN(const bool seen, leave_deleted(0));
  if (seen) return {};
  tell(error.message());
  return look_for_topics();
}

/// A topic that was deleted, and may come back.
void ClusterConsume::forget(const std::string& topic) {
  watch_->remove(topic);
  for (ClusterLane& lane : lanes_) {
    if (lane.at.topic != topic || lane.finished) continue;
    reader_->stop(lane.at);
    finish_lane(lane);
  }
  for (auto* const away : {&away_, &late_away_})
    std::erase_if(*away, [&](const TopicPartition& at) { return at.topic == topic; });
  passed_over_.forget(topic);
  missing_.push_back(topic);
  next_look_ms_ = steady_ms() + kClusterRetryMs;
}

/// Topics that were missing, and partitions that a followed topic got.
Result<void> ClusterConsume::look_for_topics() {
  if (pid_was_gone_) return {};
  for (const std::string& name : std::exchange(missing_, {}))
    TRY(add_topic(name, true));
  for (const std::string& name : options_.topics) {
    if (std::find(missing_.begin(), missing_.end(), name) != missing_.end()) continue;
    const auto now = choose_cluster_partitions(reader_->client(), name, options_);
    if (!now && now.error().code == Errc::kNotFound && options_.retry) {
      forget(name);
      continue;
    }
    if (!now) continue;  // reading will say so, if it lasts
    std::vector<TopicPartition> fresh;
    for (const TopicPartition& at : *now)
      if (std::none_of(lanes_.begin(), lanes_.end(),
                       [&](const ClusterLane& l) { return l.at == at; }) &&
          std::find(away_.begin(), away_.end(), at) == away_.end() &&
          std::find(late_away_.begin(), late_away_.end(), at) == late_away_.end())
        fresh.push_back(at);
    if (!fresh.empty()) TRY(add_lanes(fresh, Came::kLate));
  }
  if (!away_.empty()) TRY(add_lanes(std::exchange(away_, {}), Came::kBack));
  if (!late_away_.empty()) TRY(add_lanes(std::exchange(late_away_, {}), Came::kLate));
  return start_lanes();
}

/// -n: partitions merged by time. They are read to their ends of now, one after the other, and some
/// more than once.
Result<void> ClusterConsume::print_merged(const std::string& topic) {
  remote::Reader::Options o;
  o.client = cluster_.client();
  o.read_committed = options_.read_committed;
  o.partitions = kMergedPartitions;
  o.wait_ms = 1;
  TRY_ASSIGN(const auto reader, remote::Reader::open(std::move(o)));
  std::vector<ClusterLane*> of_topic;
  for (ClusterLane& lane : lanes_)
    if (lane.at.topic == topic) of_topic.push_back(&lane);
  std::optional<RecordTime> cut;
  if (options_.tail) {
    TRY_ASSIGN(cut, find_newest_on_cluster(*reader, *watch_, of_topic, *options_.tail));
  }
  if (options_.from_nth && !of_topic.empty()) passed_over_.begin(topic, *options_.from_nth - 1);
  ClusterMerge merge(*reader, *watch_, of_topic, cut);
  while (!stop_) {
    TRY_ASSIGN(const ClusterMerge::Next next, merge.next());
    if (next.lane == nullptr) break;
    print(*next.lane, *next.message);
    if (pending_signal() != 0) stop_ = true;
  }
  for (ClusterLane* lane : of_topic) {
    lane->position = lane->log_end;
    if (!options_.follow) finish_lane(*lane);
  }
  return {};
}

bool ClusterConsume::pid_gone() const {
  if (!options_.pid) return false;
  if (pid_fd_ < 0) return ::kill(*options_.pid, 0) != 0 && errno == ESRCH;
  pollfd p{pid_fd_, POLLIN, 0};
  return ::poll(&p, 1, 0) > 0;
}

/// The process of --pid has exited, so all that it wrote is below the current end offsets.
Result<void> ClusterConsume::stop_following() {
  TRY(leave_deleted(0));
  for (const auto* away : {&away_, &late_away_})
    TRY(reader_->client().end_offsets(*away));  // waits for their leaders
  TRY(look_for_topics());
  for (const auto* away : {&away_, &late_away_})
    if (!away->empty()) return fail(without_leader(away->front()));
  pid_was_gone_ = true;
  std::vector<TopicPartition> partitions;
  for (const ClusterLane& lane : lanes_)
    if (!lane.finished) partitions.push_back(lane.at);
  TRY_ASSIGN(const auto ends, reader_->client().end_offsets(partitions));
  for (ClusterLane& lane : lanes_) {
    if (lane.finished) continue;
    lane.end = ends.at(lane.at);
    if (lane.position >= lane.limit()) finish_lane(lane);
  }
  return {};
}

void ClusterConsume::show_progress() {
  if (!progress_.enabled()) return;
  Progress::Part part;
  for (const ClusterLane& lane : lanes_) {
    if (lane.limit() == kNoLimit) {
      part = {};  // there is always more to come
      break;
    }
    part.total += std::max<std::int64_t>(lane.limit() - lane.start, 0);
    part.done += std::max<std::int64_t>(lane.position - lane.start, 0);
  }
  progress_.update(output_.bytes(), printed_, part);
}

/// Until something may have come; false on a signal, the time-out, or when nobody reads our output
/// any more.
bool ClusterConsume::wait() {
  std::int64_t timeout = looks_often() ? kClusterRetryMs : kClusterWatchMs;
  if (options_.pid && pid_fd_ < 0) timeout = kClusterTickMs;
  if (common_.timeout_ms) {
    const std::int64_t left = last_record_ms_ + *common_.timeout_ms - steady_ms();
    if (left <= 0) {
      timed_out_ = true;
      return false;
    }
    timeout = std::min(timeout, left);
  }
  std::vector<pollfd> fds{
      {signal_fd(), POLLIN, 0}, {STDOUT_FILENO, 0, 0}, {reader_->wake_fd(), POLLIN, 0}};
  if (pid_fd_ >= 0 && !pid_was_gone_) fds.push_back({pid_fd_, POLLIN, 0});
  (void)::poll(fds.data(), fds.size(), static_cast<int>(timeout));
  reader_->clear_wake();
  if (pending_signal() != 0) return false;
  closed_ = (fds[1].revents & (POLLERR | POLLHUP | POLLNVAL)) != 0;
  return !closed_;
}

Result<void> ClusterConsume::read() {
  TRY(start_lanes());
  next_look_ms_ = steady_ms() + (looks_often() ? kClusterRetryMs : kClusterPartitionsMs);
  while (open_ > 0 || (looks_often() && !pid_was_gone_)) {
    if (!pid_was_gone_ && pid_gone()) {
      TRY(stop_following());
      continue;
    }
    const std::int64_t before = printed_;
    TRY(leave_deleted(kClusterWatchMs));  // before what came of another topic is taken for its own
    const int came = reader_->poll(handler_);
    TRY(mend());
    if (stop_ || pending_signal() != 0) return {};
    if (printed_ != before) last_record_ms_ = steady_ms();
    show_progress();
    const std::int64_t now = steady_ms();
    if (options_.follow && now >= next_look_ms_) {
      next_look_ms_ = now + (looks_often() ? kClusterRetryMs : kClusterPartitionsMs);
      TRY(look_for_topics());
    }
    if (came > 0) continue;
    for (const ClusterLane& lane : lanes_)
      if (!lane.finished) TRY(lane.short_log.check(lane.at, lane.position));
    if (!output_.flush()) return {};
    if (!wait()) return {};
  }
  return {};
}

/// Finds the lanes by our own requests. False where these cannot do what is asked for, or anything
/// is wrong: then nothing is begun.
bool ClusterConsume::begin_alone() {
  if (options_.follow || options_.tail || options_.from_nth || !options_.read_committed ||
      !remote::suits_own_connections(cluster_.settings))
    return false;
  for (const std::string& topic : options_.topics) {
    const auto lanes =
        runs_.lanes(topic, options_, [this](const std::string& text) { tell(text); });
    if (!lanes) {
      lanes_.clear();
      return false;
    }
    lanes_.insert(lanes_.end(), lanes->begin(), lanes->end());
  }
  for (const ClusterLane& lane : lanes_)
    if (!lane.finished) ++open_;
  return true;
}

/// What is left, for whatever reason, is for read().
Result<void> ClusterConsume::print_alone() {
  constexpr std::int64_t kFew = 1000;
  ClusterRuns::Heard heard;
  heard.few = options_.count && *options_.count <= kFew;
  heard.batch = [this](std::int64_t records) {
    if (records > 0) last_record_ms_ = steady_ms();
    if (plain_ && !options_.count && !options_.unbuffered) printed_ += records;
    show_progress();
    return pending_signal() == 0;
  };
  if (!plain_ || options_.count || options_.unbuffered)
    heard.each = [this](const ClusterLane& lane, const BatchHeader& batch,
                        const RecordView& record) {
      RecordContext context = cluster_context(lane, record, batch.append_time());
      if (!printer_.wants(*context.record)) return true;
      context.number = ++printed_;
      print_text(context);
      return !stop_;
    };
  for (ClusterLane& lane : lanes_) {
    if (lane.finished) continue;
    TRY_ASSIGN(const bool good, runs_.print(lane, heard));
    if (!good) stop_ = true;
    if (lane.position >= lane.limit()) finish_lane(lane);
    if (stop_ || pending_signal() != 0) break;
  }
  return {};
}

Result<void> ClusterConsume::work() {
  last_record_ms_ = steady_ms();
  if (begin_alone()) {
    if (full()) return {};
    TRY(print_alone());
    if (stop_ || open_ == 0 || pending_signal() != 0) return {};
    TRY(open_reader());
    for (const std::string& topic : options_.topics)
      (void)watch_->add(topic, runs_.id(topic));
    return read();
  }
  TRY(open_reader());
  for (const std::string& topic : options_.topics)
    TRY(add_topic(topic, false));
  if (full()) return {};
  if (options_.tail || options_.from_nth)
    for (const std::string& topic : options_.topics)
      if (!stop_) TRY(print_merged(topic));
  return stop_ ? Result<void>() : read();
}

int ClusterConsume::finish(const Result<void>& done) {
  const bool written = output_.finish();
  progress_.clear();
  const int signal = pending_signal();
  if (!done && !(signal != 0 && done.error().code == Errc::kCancelled))
    return report_error(done.error());
  if (closed_) die_of(SIGPIPE);
  if (!written && signal == 0) return report_unwritten(output_);
  if (signal != 0) die_of(signal);
  if (timed_out_) {
    say(fmt::format("no record for {} ms", common_.timeout_ms.value_or(0)));
    return status::kTimeout;
  }
  return options_.fail_empty && printed_ == 0 ? status::kFailure : status::kOk;
}

int ClusterConsume::run() {
  if (options_.pid) pid_fd_ = static_cast<int>(::syscall(SYS_pidfd_open, *options_.pid, 0));
  Result<void> done = work();
  // What came last may be of another topic that has got the name.
  if (done && watch_ && !options_.retry && (open_ == 0 || full())) done = watch_->check(0);
  return finish(done);
}

}  // namespace

int run_cluster_consume(const Args& args) {
  const auto cluster = read_cluster_common(args);
  if (!cluster) return usage_error("consume", cluster.error());
  if (const auto refused =
          refuse_on_cluster(args, {{"skip-damaged", "its servers do not give out what is damaged"},
                                   {"control", "librdkafka does not show transaction markers"}});
      !refused)
    return usage_error("consume", refused.error());
  SystemClock clock;
  auto options = read_consume_options(args, clock.now());
  if (!options) return usage_error("consume", options.error());
  options->read_committed = cluster->read_committed;
  if (options->group.exec && (options->tail || options->from_nth))
    return usage_error(
        "consume", {Errc::kUsage, 0, "-n and --exec go together on directories, not on a cluster"});
  auto printer = Printer::make(*options);
  if (!printer) return usage_error("consume", printer.error());
  install_signals();
  if (options->group.commits() || options->group.exec)
    return ClusterGroup(*options, *cluster, std::move(*printer)).run();
  return ClusterConsume(*options, *cluster, std::move(*printer), args).run();
}

}  // namespace spool
