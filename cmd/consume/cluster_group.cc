#include "consume/cluster_group.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <poll.h>
#include <sys/syscall.h>

#include <fmt/format.h>

#include "groups/cluster_ends.h"
#include "io/posix_fs.h"

namespace spool {

namespace {

using remote::Arrival;

constexpr int kGroupTickMs = 50;
constexpr int kWaitMs = 1000;                   ///< a commit may have failed in the other thread
constexpr std::int64_t kClusterOthersMs = 500;  ///< between looks at what other members committed
constexpr std::int64_t kTopicsMs = 1000;        ///< between looks whether topics were deleted
constexpr std::int64_t kMissingMs = 250;        ///< between looks for those that are not there
/// So long a commit is tried while a server does not know a topic that is there.
constexpr std::int64_t kUnknownMs = 10'000;
constexpr int kTurnRecords = 10'000;
constexpr std::size_t kWaitingMax = 1000;  ///< for a command; then the partition is paused
constexpr std::size_t kTakenBytesMax = std::size_t{4} << 20;

}  // namespace

Result<void> ClusterGroup::commit(const std::vector<LaneCommit>& lanes) {
  std::map<TopicPartition, Offset> offsets;
  TopicIds ids;
  {
    const std::lock_guard guard(known_mutex_);
    for (const LaneCommit& c : lanes)
      offsets[known_.at(c.lane)] = c.next;
    ids = ids_;
  }
  for (const std::int64_t begin = steady_ms();;) {
    // Of a topic that was deleted nothing is committed any more: one that is made again under its
    // name would be read from there.
    const auto gone = watch_.deleted(0);
    std::erase_if(offsets, [&](const auto& each) { return gone.contains(each.first.topic); });
    if (offsets.empty()) return {};
    if (group_.offsets_file)
      return update_offsets_file(posix_fs(), *group_.offsets_file, offsets, ids);
    const auto done = reader_->commit(offsets);
    if (done) return done;
    if (done.error().code == Errc::kConflict) break;
    if (done.error().code != Errc::kNotFound || steady_ms() - begin > kUnknownMs) return done;
    (void)::poll(nullptr, 0, kGroupTickMs);
  }
  // Whoever has the partitions now reads the records again; we are told of it, and go on.
  const std::lock_guard guard(known_mutex_);
  moved_ = true;
  return {};
}

Result<std::map<TopicPartition, Offset>> ClusterGroup::committed(
    const std::vector<TopicPartition>& partitions) {
  if (!group_.offsets_file && !group_.name) return left_at_;
  TRY_ASSIGN(auto out, group_.offsets_file
                           ? read_offsets_file(posix_fs(), *group_.offsets_file, ids_)
                           : reader_->committed(partitions));
  for (const auto& [at, offset] : left_at_)
    out[at] = offset;
  return out;
}

/// Where a lane begins that the options do not place.
Result<void> ClusterGroup::set_start(const std::map<TopicPartition, Offset>& committed,
                                     Lane& lane) {
  const bool first_time = seen_.insert(lane.at).second;
  const auto known = committed.find(lane.at);
  bool counts = false;
  std::string why;
  if (first_time && start_is_given(options_, lane.at.partition)) {
    counts = true;
  } else if (known == committed.end()) {
    why = group_.name           ? fmt::format("group '{}' has no offset for it", *group_.name)
          : group_.offsets_file ? fmt::format("'{}' has no offset for it", *group_.offsets_file)
                                : std::string("nobody has an offset for it");
  } else if (known->second > lane.high) {
    why = fmt::format("the committed offset {} is behind the end, which is {}",
                      known->second.value(), lane.high.value());
  } else {
    lane.start = known->second;
  }
  if (!why.empty()) {
    if (group_.reset == ResetPolicy::kError)
      return fail(
          Errc::kOutOfRange,
          fmt::format("{}: {} (--reset error); 'spool reset-offsets' sets one", lane.name(), why));
    counts = group_.reset == ResetPolicy::kLatest;
    lane.start = counts ? lane.log_end : lane.first;
    if (counts && were_away_.contains(lane.at)) {  // the latest when we began
      remote::OffsetFinder finder(reader_->client());
      TRY_ASSIGN(const auto then, finder.list({{lane.at, began_.value()}}));
      lane.start = then.at(lane.at);
    }
    if (known != committed.end())
      tell(fmt::format("{}: {}; reading starts at {}", lane.name(), why, lane.start.value()));
  }
  if (lane.start < lane.first) {
    tell(gone_notice(lane.name(), lane.start, lane.first));
    lane.start = lane.first;
  }
  lane.position = lane.printed = lane.handled = lane.start;
  if (const auto end = ends_.find(lane.at); end != ends_.end()) {
    Offset& limit = options_.follow ? lane.until : lane.end;
    limit = std::min(limit, end->second);
  }
  if (pid_was_gone_) lane.end = lane.log_end;
  lane.finished = lane.start >= lane.limit();
  if (counts) {
    committer_.mark(lane.id, lane.start, place());
    committer_.done(lane.id, lane.start);
  }
  return {};
}

Result<std::map<TopicPartition, Offset>> ClusterGroup::add_lanes(
    std::vector<TopicPartition> gained) {
  std::map<TopicPartition, Offset> starts;
  if (options_.follow) TRY(set_aside(reader_->client(), gained, away_));
  for (const TopicPartition& at : away_)
    if (were_away_.insert(at).second)
      tell(without_leader(at).message() + "; it is read when it has one");
  if (gained.empty()) return starts;
  TRY_ASSIGN(const auto offsets, committed(gained));
  std::vector<ClusterLane*> fresh;
  std::vector<ClusterLane*> back;
  std::vector<ClusterLane*> again;
  const std::size_t before = lanes_.size();
  for (const TopicPartition& at : gained) {
    Lane& lane = lanes_.emplace_back();
    lane.at = at;
    lane.id = next_id_++;
    (seen_.contains(at) ? again : were_away_.contains(at) ? back : fresh).push_back(&lane);
    const std::lock_guard guard(known_mutex_);
    known_[lane.id] = at;
  }
  const Tell say_it = [this](const std::string& text) { tell(text); };
  remote::OffsetFinder finder(reader_->client());
  Result<void> found;
  if (!fresh.empty()) found = find_spans(finder, options_, fresh, false, say_it);
  if (found && !back.empty())
    found = find_spans(finder, as_of(options_, began_), back, false, say_it);
  if (found && !again.empty())
    found = find_spans([&](const auto& wanted) { return finder.list(wanted); },
                       finder.log_ends(gained), options_, again, true, say_it);
  if (!found && options_.follow && found.error().code == Errc::kUnreachable) {
    lanes_.resize(before);  // a leader has gone again
    away_.insert(away_.end(), gained.begin(), gained.end());
    return starts;
  }
  TRY(found);
  for (auto lane = std::next(lanes_.begin(), static_cast<std::ptrdiff_t>(before));
       lane != lanes_.end(); ++lane) {
    TRY(set_start(offsets, *lane));
    if (!lane->finished) starts[lane->at] = lane->start;
  }
  return starts;
}

std::map<TopicPartition, Offset> ClusterGroup::on_gained(
    const std::vector<TopicPartition>& gained) {
  last_lane_ = nullptr;
  shared_ = true;
  resubscribed_ = false;
  {
    const std::lock_guard guard(known_mutex_);
    moved_ = false;
  }
  // Others may have seen first that a topic was made again.
  for (const std::string& topic : watch_.deleted(0)) {
    const bool ours = std::any_of(gained.begin(), gained.end(),
                                  [&](const TopicPartition& at) { return at.topic == topic; });
    if (ours && options_.retry) know(topic);
  }
  auto starts = add_lanes(gained);
  if (!starts) {
    problem_ = starts.error();
    return {};
  }
  for (const TopicPartition& at : away_)
    starts->emplace(at, kLater);
  return *std::move(starts);
}

/// What was printed is committed before somebody else reads on.
void ClusterGroup::on_leaving(bool late) {
  last_lane_ = nullptr;
  away_.clear();
  if (!late) {
    if (const auto done = finish_commands(false); !done) problem_ = done.error();
    if (delivery_.is_pipe() ? flush() : output_.finish()) {
      if (group_.commits_printed()) (void)wait_until_taken();
      for (const Lane& lane : lanes_)
        committer_.end_lane(lane.id);
      (void)committer_.commit_now();  // a failure is kept, and looked at by work()
    }
  }
  shared_ = false;
  for (const Lane& lane : lanes_) {
    drop(lane);
    if (group_.rule() == CommitRule::kNever)
      left_at_[lane.at] = lane.batched > 0 ? lane.batch_first : lane.printed;
  }
  lanes_.clear();
}

/// Where reading of each ends: where the options say, and without -f at the last record of now.
/// kNoLimit: nowhere, or at a time that no record has yet.
Result<std::map<TopicPartition, Offset>> ClusterGroup::ends_of(
    const std::vector<TopicPartition>& partitions) {
  std::list<ClusterLane> lanes;
  std::vector<ClusterLane*> all;
  std::vector<TopicPartition> led = partitions;
  std::vector<TopicPartition> away;
  if (options_.follow) TRY(set_aside(reader_->client(), led, away));
  for (const TopicPartition& at : led) {
    all.push_back(&lanes.emplace_back());
    all.back()->at = at;
  }
  remote::OffsetFinder finder(reader_->client());
  TRY(find_spans([&](const auto& wanted) { return finder.list(wanted); }, {}, options_, all, true,
                 [](const std::string&) {}));
  std::map<TopicPartition, Offset> out;
  for (const ClusterLane& lane : lanes)
    out[lane.at] = lane.limit();
  for (const TopicPartition& at : away)
    out[at] = kNoLimit;
  return out;
}

Result<void> ClusterGroup::begin() {
  if (group_.to) {
    const Endpoint endpoint{cluster_.common, cluster_.settings};
    TRY_ASSIGN(backend_, endpoint.open(Intent::kWrite));
    TRY_ASSIGN(to_, ExecTopic::open(*backend_, options_));
  }
  remote::GroupReader::Options o;
  o.client = cluster_.client();
  o.group = group_.name.value_or("");
  o.read_committed = options_.read_committed;
  TRY_ASSIGN(reader_, remote::GroupReader::open(std::move(o), *this));
  view_.emplace(reader_->client().rd());
  committer_.start();
  missing_ = options_.topics;
  return look_for_topics(false);
}

/// Where our own connections cannot ask for ids, a topic that was made again is taken for the old
/// one.
void ClusterGroup::know(const std::string& topic) {
  const auto id = watch_.add(topic);
  const std::lock_guard guard(known_mutex_);
  ids_.erase(topic);
  if (id) ids_.emplace(topic, *id);
}

/// `late`: those that came while others were read are read from their start.
Result<void> ClusterGroup::look_for_topics(bool late) {
  next_look_ms_ = steady_ms() + kMissingMs;
  std::vector<TopicPartition> found;
  for (const std::string& topic : std::exchange(missing_, {})) {
    const auto some = choose_cluster_partitions(reader_->client(), topic, options_);
    if (!some && some.error().code == Errc::kNotFound && options_.retry) {
      missing_.push_back(topic);
      continue;
    }
    if (!some) return fail(some.error());
    know(topic);
    found.insert(found.end(), some->begin(), some->end());
  }
  if (found.empty()) return {};
  TRY_ASSIGN(const auto ends, ends_of(found));
  ends_.insert(ends.begin(), ends.end());
  if (late) seen_.insert(found.begin(), found.end());
  if (is_member_) return share();
  TRY_ASSIGN(const auto starts, add_lanes(found));
  return reader_->assign(starts);
}

/// Begins with partitions that had none.
Result<void> ClusterGroup::look_for_leaders() {
  next_look_ms_ = steady_ms() + kMissingMs;
  TRY_ASSIGN(const auto starts, add_lanes(std::exchange(away_, {})));
  if (!is_member_) return reader_->assign(starts);
  reader_->begin(starts);
  return {};
}

/// Shares the topics that are there with the other members.
Result<void> ClusterGroup::share() {
  std::vector<std::string> there;
  for (const std::string& topic : options_.topics)
    if (std::find(missing_.begin(), missing_.end(), topic) == missing_.end())
      there.push_back(topic);
  resubscribed_ = true;
  return reader_->subscribe(there);
}

/// Before it is erased. What was printed of it may still be acknowledged.
void ClusterGroup::drop(const Lane& lane) {
  committer_.drop(lane.id);
  Offset& printed = printed_to_[lane.at];
  printed = std::max(printed, lane.printed);
}

/// Nothing of it is committed any more.
void ClusterGroup::forget(const std::string& topic) {
  last_lane_ = nullptr;
  committer_.publish();
  for (const Lane& lane : lanes_)
    if (lane.at.topic == topic) drop(lane);
  std::erase_if(lanes_, [&](const Lane& lane) { return lane.at.topic == topic; });
  std::erase_if(away_, [&](const TopicPartition& at) { return at.topic == topic; });
  std::erase_if(left_at_, [&](const auto& left) { return left.first.topic == topic; });
  std::erase_if(ends_, [&](const auto& end) { return end.first.topic == topic; });
  watch_.remove(topic);
}

/// Topics that were deleted, and those that are to be read anew from what is left of them: both are
/// looked for again.
Result<void> ClusterGroup::leave_topics() {
  std::set<std::string> leaving = std::exchange(lost_, {});
  const auto deleted = watch_.deleted(leaving.empty() ? kTopicsMs : 0);
  if (leaving.empty() && deleted.empty()) return {};
  std::vector<TopicPartition> had;
  for (const Lane& lane : lanes_)
    had.push_back(lane.at);
  for (const std::string& topic : deleted) {
    forget(topic);
    const Error error{Errc::kDeleted, 0, fmt::format("topic '{}' was deleted", topic)};
    if (!options_.retry) return fail(error);
    tell(error.message());
    leaving.insert(topic);
  }
  missing_.insert(missing_.end(), leaving.begin(), leaving.end());
  next_look_ms_ = steady_ms() + kMissingMs;
  pid_was_gone_ = false;  // the end offsets must be found again
  if (is_member_) return share();
  const std::vector<TopicPartition> away = away_;
  on_leaving(false);
  reader_->unassign(had);
  had.insert(had.end(), away.begin(), away.end());
  std::erase_if(had, [&](const TopicPartition& at) { return leaving.contains(at.topic); });
  TRY_ASSIGN(const auto starts, add_lanes(had));
  return reader_->assign(starts);
}

ClusterGroup::Lane* ClusterGroup::find(const TopicPartition& at) {
  for (Lane& lane : lanes_)
    if (lane.at == at) return &lane;
  return nullptr;
}

ClusterGroup::Lane* ClusterGroup::find(int id) {
  for (Lane& lane : lanes_)
    if (lane.id == id) return &lane;
  return nullptr;
}

ClusterGroup::Lane* ClusterGroup::lane_of(const rd_kafka_message_t& message) {
  if (message.rkt == nullptr) return nullptr;
  if (last_lane_ != nullptr && message.rkt == last_topic_ && message.partition == last_partition_)
    return last_lane_;
  last_topic_ = message.rkt;
  last_partition_ = message.partition;
  last_lane_ =
      find({reader_->client().rd().topic_name(message.rkt), PartitionId(message.partition)});
  return last_lane_;
}

/// Marks go before bytes, so that nobody takes bytes that nobody knows of.
bool ClusterGroup::flush() {
  committer_.publish();
  return output_.flush();
}

void ClusterGroup::finish_lane(Lane& lane) {
  if (std::exchange(lane.finished, true)) return;
  reader_->pause(lane.at, true);
}

/// Nothing more for now: what was passed over behind the last record, markers and the like, is
/// consumed too.
void ClusterGroup::note_idle(Lane& lane) {
  const Offset position = std::min(lane.position, lane.limit());
  if (position <= lane.start) return;
  if (group_.commit != CommitRule::kReported) {
    committer_.mark(lane.id, position, place());
  } else if (lane.handled >= lane.printed && lane.waiting.empty()) {
    committer_.done(lane.id, position);
  }
}

void ClusterGroup::print(Lane& lane, const rd_kafka_message_t& message) {
  const Offset next(message.offset + 1);
  lane.position = std::max(lane.position, next);  // it may have waited while more was passed over
  if (plain_) {
    const auto* const data = static_cast<const char*>(message.payload);
    const std::string_view value(data, message.len);
    printer_.print_plain(data == nullptr ? std::nullopt : std::optional(value),
                         as_bytes(value).data() + message.len, output_.block());
    ++printed_;
  } else {
    RecordContext context = message_context(lane, *view_, message);
    if (!printer_.wants(*context.record)) {
      if (group_.commit != CommitRule::kReported) committer_.mark(lane.id, next, place());
      return;
    }
    context.number = ++printed_;
    printer_.print(context, exec_ ? lane.batch : output_.text());
  }
  lane.printed = next;
  if (exec_) {
    if (lane.batched++ == 0) lane.batch_first = Offset(message.offset);
    return;
  }
  committer_.mark(lane.id, next, place());
  if (options_.unbuffered || output_.pending() >= Output::kFullBytes) {
    if (!flush()) stop_ = true;
  } else if (committer_.crowded()) {
    committer_.publish();
  }
}

void ClusterGroup::take_record(Lane& lane, remote::Reader::Message message) {
  const Offset offset(message->offset);
  if (lane.until_time) {
    rd_kafka_timestamp_type_t type{};
    const auto& rd = reader_->client().rd();
    if (TimestampMs(rd.message_timestamp(message.get(), &type)) >= *lane.until_time) {
      lane.until = offset;  // by now it is known
      lane.until_time.reset();
    }
  }
  if (offset >= lane.limit()) {
    lane.position = std::max(lane.position, lane.limit());
    note_idle(lane);
    return finish_lane(lane);
  }
  if (busy(lane)) {
    lane.waiting.push_back(std::move(message));
    if (lane.waiting.size() >= kWaitingMax && !std::exchange(lane.paused, true))
      reader_->pause(lane.at, true);
    return;
  }
  print(lane, *message);
  if (lane.position >= lane.limit()) {
    note_idle(lane);
    finish_lane(lane);
  }
  if (full()) stop_ = true;
}

void ClusterGroup::take(remote::Reader::Message message) {
  const Arrival arrival = remote::arrival_of(*message);
  Lane* const lane = lane_of(*message);
  if (arrival == Arrival::kProblem) {
    Error error = remote::problem_of(reader_->client().rd(), *message);
    if (error.code == Errc::kDeleted && watch_.hears()) return;  // that is seen by ourselves
    if (error.code != Errc::kUnreachable || reader_->client().refusal())
      problem_ = std::move(error);
    return;
  }
  if (lane == nullptr || lane->finished) return;
  lane->short_log.end();
  if (arrival == Arrival::kRecord) return take_record(*lane, std::move(message));
  if (arrival == Arrival::kGone) {
    lost_.insert(lane->at.topic);
    return;
  }
  lane->position = std::max(lane->position, Offset(message->offset));
  note_idle(*lane);
  if (lane->position >= lane->limit())
    finish_lane(*lane);
  else if (lane->end != kNoLimit)
    lane->short_log.begin();
}

Result<void> ClusterGroup::read_some(bool& progress) {
  const std::int64_t before = printed_;
  reader_->clear_wake();
  for (int i = 0; i < kTurnRecords && !stop_ && !problem_; ++i) {
    remote::Reader::Message message = reader_->next(0);
    if (message == nullptr) break;
    take(std::move(message));
    progress = true;
  }
  if (printed_ != before) last_progress_ms_ = steady_ms();
  if (problem_) return fail(*problem_);
  return {};
}

bool ClusterGroup::pid_gone() const {
  if (!options_.pid) return false;
  if (pid_fd_ < 0) return ::kill(*options_.pid, 0) != 0 && errno == ESRCH;
  pollfd p{pid_fd_, POLLIN, 0};
  return ::poll(&p, 1, 0) > 0;
}

/// The process of --pid has exited, so all that it wrote is below the current end offsets.
/// Partitions that are assigned later get their end in set_start().
Result<void> ClusterGroup::stop_following() {
  pid_was_gone_ = true;
  if (!missing_.empty()) TRY(look_for_topics(true));
  std::vector<TopicPartition> partitions = away_;
  for (const Lane& lane : lanes_)
    partitions.push_back(lane.at);
  TRY_ASSIGN(const auto ends, reader_->client().end_offsets(partitions));
  for (Lane& lane : lanes_) {
    lane.end = ends.at(lane.at);
    if (lane.position >= lane.limit()) finish_lane(lane);
  }
  return {};
}

/// Until something may have come; false on a signal, the time-out, or when nobody reads our output
/// any more.
bool ClusterGroup::wait() {
  std::int64_t timeout = !missing_.empty() || !away_.empty() ? kMissingMs
                         : options_.follow                   ? kWaitMs
                                                             : kClusterOthersMs;
  if ((options_.pid && pid_fd_ < 0) || (exec_ && exec_->running() > 0) || !printed_by_.empty())
    timeout = kGroupTickMs;
  if (common_.timeout_ms) {
    const std::int64_t left = last_progress_ms_ + *common_.timeout_ms - steady_ms();
    if (left <= 0) {
      timed_out_ = true;
      return false;
    }
    timeout = std::min(timeout, left);
  }
  std::vector<pollfd> fds{
      {signal_fd(), POLLIN, 0}, {STDOUT_FILENO, 0, 0}, {reader_->wake_fd(), POLLIN, 0}};
  if (pid_fd_ >= 0 && !pid_was_gone_) fds.push_back({pid_fd_, POLLIN, 0});
  if (acks_ && !acks_->at_end()) fds.push_back({acks_->fd(), POLLIN, 0});
  if (exec_) exec_->add_fds(fds);
  (void)::poll(fds.data(), fds.size(), static_cast<int>(timeout));
  if (pending_signal() != 0) return false;
  closed_ = !exec_ && (fds[1].revents & (POLLERR | POLLHUP | POLLNVAL)) != 0;
  return !closed_;
}

/// Whether everything up to the ends is consumed: by us, or by the other members.
Result<bool> ClusterGroup::all_done() {
  for (const Lane& lane : lanes_)
    if (!lane.finished) return false;
  if (pid_was_gone_)  // other members go on following their partitions
    return !commands_left() && away_.empty() &&
           (!is_member_ || ends_.empty() || (shared_ && !resubscribed_));
  if (commands_left() || !missing_.empty() || !away_.empty()) return false;
  // Until all members have joined, or a dead one is given up, the coordinator answers nothing.
  if (is_member_ && !shared_) return false;
  std::vector<TopicPartition> others;
  std::vector<TopicPartition> ahead;
  std::vector<std::pair<TopicPartition, std::int64_t>> starts;
  for (const auto& [at, end] : ends_) {
    if (find(at) != nullptr) continue;
    if (end == kNoLimit && !end_is_given(options_, at.partition)) return false;
    if (end == kNoLimit) ahead.push_back(at);
    others.push_back(at);
    starts.emplace_back(at, remote::kAtStart);
  }
  if (!is_member_ || others.empty()) return true;
  // Nor do others see what we have read: nobody can wait for anybody.
  if (group_.commit == CommitRule::kNever) return true;
  if (steady_ms() < next_others_ms_) return false;
  next_others_ms_ = steady_ms() + kClusterOthersMs;
  if (!ahead.empty()) {
    TRY_ASSIGN(const auto now, ends_of(ahead));
    for (const auto& [at, end] : now) {
      if (end == kNoLimit) return false;
      ends_[at] = end;
    }
  }
  TRY(committer_.commit_now(Extent::kPrinted));  // they wait for us as well
  TRY_ASSIGN(const auto offsets, committed(others));
  TRY_ASSIGN(const auto first, reader_->client().list_offsets(starts));
  return std::all_of(others.begin(), others.end(), [&](const TopicPartition& at) {
    const auto known = offsets.find(at);
    // Where nothing is to be read, nobody commits anything.
    return (known != offsets.end() && known->second >= ends_.at(at)) ||
           first.at(at) >= ends_.at(at);
  });
}

Result<void> ClusterGroup::work() {
  last_progress_ms_ = steady_ms();
  TRY(begin());
  while (!stop_ && !full() && !timed_out_ && !closed_ && pending_signal() == 0) {
    bool progress = false;
    TRY(leave_topics());
    const bool looks = steady_ms() >= next_look_ms_;
    if (looks && !missing_.empty() && !pid_was_gone_) TRY(look_for_topics(true));
    if (looks && !away_.empty()) TRY(look_for_leaders());
    if (!pid_was_gone_ && pid_gone()) TRY(stop_following());
    TRY(read_some(progress));
    TRY(collect_commands());
    TRY(start_commands(!progress));
    TRY(take_acks());
    if (const auto failure = committer_.failure()) return fail(*failure);
    if (progress || stop_) continue;
    if (!flush()) return {};
    if (committer_.due()) TRY(committer_.commit_now());
    for (const Lane& lane : lanes_)
      if (!lane.finished) TRY(lane.short_log.check(lane.at, lane.position));
    TRY_ASSIGN(const bool done, all_done());
    if (done) return options_.retry ? Result<void>() : watch_.check(0);
    if (!wait()) return {};
  }
  return {};
}

bool ClusterGroup::busy(const Lane& lane) const {
  return exec_ && (exec_->runs(lane.id) || lane.batched >= group_.batch ||
                   lane.batch.size() >= kTakenBytesMax);
}

int ClusterGroup::run() {
  // Written to a reader that is gone is an error here, not an end without a commit.
  std::signal(SIGPIPE, SIG_IGN);
  if (options_.pid) pid_fd_ = static_cast<int>(::syscall(SYS_pidfd_open, *options_.pid, 0));
  return finish(work());
}

}  // namespace spool
