#include "consume/consume_group.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <fmt/format.h>

#include "consume/group_consumer.h"
#include "consume/lane_merge.h"
#include "consume/newest_lanes.h"
#include "format/record_output.h"

namespace spool {

namespace {

constexpr std::int64_t kGroupTurnBytes = std::int64_t{1} << 18;
constexpr std::size_t kGroupLanesMax = 32;
constexpr int kGroupPollMs = 50;
constexpr int kGroupTakenMs = 10;  ///< between looks whether a reader has taken what was printed
constexpr std::int64_t kGroupRetryMs = 250;
constexpr std::int64_t kNewPartitionsMs = 1000;
constexpr std::int64_t kGroupOthersMs = 100;  ///< between looks at what other members committed

}  // namespace

Result<void> GroupConsumer::commit(const std::vector<LaneCommit>& lanes) {
  std::map<TopicPartition, Offset> offsets;
  std::map<TopicPartition, PartitionPlace> places;
  {
    const std::lock_guard guard(known_mutex_);
    for (const LaneCommit& c : lanes) {
      const TopicPartition& at = known_.at(c.lane);
      offsets[at] = c.next;
      places.insert_or_assign(at, places_.at(at));
    }
  }
  return offsets_.commit(std::move(offsets), places);
}

Result<void> GroupConsumer::join(const std::string& name, bool late) {
  auto found = store_.find_topic(name);
  if (!found && found.error().code == Errc::kNotFound && options_.retry) {
    missing_.push_back(name);
    return {};
  }
  if (!found) return fail(found.error());
  TRY_ASSIGN(const auto wanted, choose_partitions(*found, options_));
  for (const PartitionId p : wanted) {
    const TopicPartition at(name, p);
    if (late) late_.insert(at);
    TRY_ASSIGN(ends_[at], end_for(context_, at, store_.place(*found, p)));
  }
  note_elsewhere(store_, *found, wanted);
  TRY(offsets_.know(*found));
  topics_[name] = *found;
  if (seat_) return seat_->join(*found, wanted);
  std::vector<TopicPartition> all;
  for (const PartitionId p : wanted)
    all.push_back({name, p});
  TRY(add_lanes(all));
  return late ? Result<void>() : start_at_nth(name);
}

/// Commands get the records that -n names, each partition's in a row.
Result<void> GroupConsumer::start_at_nth(const std::string& topic) {
  if (!options_.tail && !options_.from_nth) return {};
  std::vector<Lane*> all;
  for (GroupLane& lane : lanes_)
    if (lane.topic == topic) all.push_back(&lane);
  std::optional<RecordTime> cut;
  if (options_.tail) {
    TRY_ASSIGN(const NewestLanes newest, find_newest_lanes(context_, all, *options_.tail));
    cut = newest.cut;
  } else {
    for (Lane* lane : all)
      lane->end = lane->view.log_end;
    LaneMerge merge(context_, all, std::nullopt);
    std::int64_t n = 1;
    for (; n < *options_.from_nth && pending_signal() == 0; ++n) {
      TRY_ASSIGN(Lane* const lane, merge.next());
      if (lane == nullptr) break;
      lane->start = lane->stream->record().offset + 1;
    }
    passed_over_.begin(topic, *options_.from_nth - n);
  }
  for (GroupLane& lane : lanes_) {
    if (lane.topic != topic) continue;
    lane.cut = cut;
    lane.printed = lane.handled = lane.start;
    if (options_.follow) lane.end = kNoLimit;
    lane.finished = lane.start >= lane.limit();
    lane.open(context_, lane.start, all.size());
  }
  return {};
}

/// Topics that were missing, and partitions that a followed topic got.
Result<void> GroupConsumer::look_for_topics() {
  for (const std::string& name : std::exchange(missing_, {}))
    TRY(join(name, true));
  if (options_.partitions || !options_.follow) return {};
  for (auto& [name, topic] : topics_) {
    const auto now = store_.find_topic(name);
    if (!now || now->id != topic.id || now->partitions == topic.partitions) continue;
    std::vector<TopicPartition> more;
    for (const PartitionId p : now->partitions)
      if (!std::binary_search(topic.partitions.begin(), topic.partitions.end(), p))
        more.push_back({name, p});
    late_.insert(more.begin(), more.end());
    topic = *now;
    for (const TopicPartition& at : more) {
      TRY_ASSIGN(ends_[at], end_for(context_, at, store_.place(topic, at.partition)));
    }
    if (seat_) {
      seat_->set_partitions(name, now->partitions);
    } else {
      TRY(add_lanes(more));
    }
  }
  return {};
}

Result<void> GroupConsumer::add_lanes(const std::vector<TopicPartition>& gained) {
  if (gained.empty()) return {};
  TRY(settle_outputs());  // it may be about one of these
  TRY_ASSIGN(const auto committed, offsets_.committed(gained));
  for (const TopicPartition& at : gained) {
    const TopicInfo& topic = topics_.at(at.topic);
    GroupLane& lane = lanes_.emplace_back(at.topic, store_.place(topic, at.partition));
    lane.id = next_id_++;
    lane.tp = at;
    watch(lane);  // before the first look, so that nothing is missed between
    {
      const std::lock_guard guard(known_mutex_);
      known_[lane.id] = at;
      places_.insert_or_assign(at, lane.place);
    }
    const auto known = committed.find(at);
    auto offset = known == committed.end() ? std::nullopt : std::optional(known->second);
    if (const auto left = left_at_.find(at); left != left_at_.end()) offset = left->second;
    const bool first_time = seen_.insert(at).second && !late_.contains(at);
    TRY(set_group_span(context_, offset, first_time, lane));
    if (const auto end = ends_.find(at); end != ends_.end()) {
      Offset& limit = options_.follow ? lane.until : lane.end;
      limit = std::min(limit, end->second);
    }
    // Its end at the start may be before what the group has read since.
    if (lane.start >= lane.limit()) lane.finish(context_);
    lane.begin(context_, topic.partitions.size());
    if (!lane.start_counts) continue;
    committer_.mark(lane.id, lane.start, place());
    committer_.done(lane.id, lane.start);
  }
  return {};
}

Result<void> GroupConsumer::rebalance() {
  if (!seat_) return {};
  seat_->after_wake();
  if (seat_->due_in_ms() > 0) return {};
  TRY_ASSIGN(const GroupSeat::Change change, seat_->look());
  drop_lost(change.lost);
  TRY(add_lanes(change.gained));
  for (GroupLane& lane : lanes_) {
    const bool leaving =
        std::find(change.give_up.begin(), change.give_up.end(), lane.tp) != change.give_up.end();
    if (leaving && !lane.leaving) committer_.end_lane(lane.id);
    lane.leaving = leaving;
  }
  return {};
}

/// What others may read by now: nothing of it can be committed any more.
void GroupConsumer::drop_lost(const std::vector<TopicPartition>& lost) {
  if (lost.empty()) return;
  committer_.publish();
  std::string open;
  for (const TopicPartition& at : lost) {
    const auto lane =
        std::find_if(lanes_.begin(), lanes_.end(), [&](const GroupLane& l) { return l.tp == at; });
    if (lane == lanes_.end()) continue;
    if (!committer_.settled(lane->id))
      open += fmt::format("{}{}-{}", open.empty() ? "" : ", ", at.topic, at.partition.value());
    drop(lane);
  }
  if (!open.empty())
    tell(
        fmt::format("group '{}' has given these to others: {}; what was printed of them last is "
                    "not committed, and is read again",
                    *group_.name, open));
  seat_->release(lost);
}

/// What was printed of it may still be acknowledged.
GroupConsumer::Lanes::iterator GroupConsumer::drop(Lanes::iterator lane) {
  committer_.drop(lane->id);
  if (group_.commit == CommitRule::kNever) left_at_[lane->tp] = lane->printed;
  Offset& printed = printed_to_[lane->tp];
  printed = std::max(printed, lane->printed);
  return lanes_.erase(lane);
}

/// Gives up what others are to have, as soon as all that was printed of it is committed.
Result<void> GroupConsumer::let_go() {
  const bool any =
      std::any_of(lanes_.begin(), lanes_.end(), [](const GroupLane& l) { return l.leaving; });
  if (!any) return {};
  if (!flush()) return {};
  TRY(committer_.commit_now());
  std::vector<TopicPartition> released;
  for (auto lane = lanes_.begin(); lane != lanes_.end();) {
    const bool running = works(lane->id);
    if (!lane->leaving || running || !committer_.settled(lane->id)) {
      ++lane;
      continue;
    }
    released.push_back(lane->tp);
    lane = drop(lane);
  }
  if (!released.empty()) seat_->release(released);
  return {};
}

/// Marks go before bytes, so that nobody takes bytes that nobody knows of.
bool GroupConsumer::flush() {
  committer_.publish();
  return output_.flush();
}

/// The record at hand, to the output or to what the next command gets. False: the output failed.
bool GroupConsumer::print(GroupLane& lane) {
  const RecordView& record = lane.stream->record();
  const Offset next = record.offset + 1;
  if (lane.cut && record.offset < lane.stable && lane.at() < *lane.cut) return true;
  if (passed_over_.take(lane.topic)) return true;
  if (!printer_.wants(record)) {
    if (group_.commit != CommitRule::kReported) committer_.mark(lane.id, next, place());
    return true;
  }
  lane.printed = next;
  if (exec_) {
    printer_.print(record_context(lane, ++printed_), lane.batch);
    if (lane.batched++ == 0) lane.batch_first = record.offset;
    return true;
  }
  if (record.value && record.value->size() > kLargeValue) committer_.publish();
  if (!print_record(lane, ++printed_, printer_, output_)) return false;
  committer_.mark(lane.id, next, place());
  if (options_.unbuffered || output_.pending() >= Output::kFullBytes) return flush();
  if (committer_.crowded()) committer_.publish();
  return true;
}

/// The rest of a batch, where records are printed as they are and none is missing.
bool GroupConsumer::print_batch(GroupLane& lane) {
  const BatchHeader& batch = lane.stream->batch();
  if (batch.next_offset() > lane.limit() || lane.until_time || options_.unbuffered ||
      options_.count || batch.count != batch.last_offset_delta + 1)
    return true;
  RecordIterator* records = lane.stream->rest_of_batch();
  if (records == nullptr) return true;
  Offset next = lane.stream->record().offset + 1;
  const bool good = print_values(
      *records, printer_, output_,
      [&] {
        // The records before are handed over with the large one, which is not marked yet.
        committer_.mark(lane.id, next, place());
        committer_.publish();
      },
      [&] {
        ++printed_;
        next += 1;
        const bool crowded = output_.pending() >= Output::kFullBytes;
        if (!crowded && !delivery_.is_pipe()) return true;  // one mark a bufferful is enough
        committer_.mark(lane.id, next, place());
        if (crowded) return flush();
        if (committer_.crowded()) committer_.publish();
        return true;
      });
  if (good) committer_.mark(lane.id, next, place());
  lane.printed = next;
  return good;
}

/// Many batches, where nothing has to be looked at but their values, and one mark a piece is
/// enough; whether there were any.
bool GroupConsumer::print_run(GroupLane& lane) {
  if (!plain_ || exec_ || output_.escapes() || delivery_.is_pipe() || lane.until_time ||
      options_.unbuffered || options_.count)
    return false;
  run_lane_ = &lane;
  const std::int64_t records = run_.print(lane);
  printed_ += records;
  if (records > 0) lane.printed = lane.stream->position();
  return records > 0;
}

/// Nothing more for now: what was passed over behind the last record, markers and the like, is
/// consumed too.
void GroupConsumer::note_idle(GroupLane& lane) {
  const Offset position = std::min(lane.stream->position(), lane.limit());
  if (position <= lane.start) return;
  if (group_.commit != CommitRule::kReported) {
    committer_.mark(lane.id, position, place());
  } else if (lane.handled >= lane.printed) {
    committer_.done(lane.id, position);
  }
}

Result<GroupConsumer::Flow> GroupConsumer::read_turn(GroupLane& lane, bool& progress) {
  if (print_run(lane)) {
    progress = true;
    return pending_signal() != 0 || output_.failed() ? Flow::kStop : Flow::kOn;
  }
  const std::int64_t before = lane.stream->bytes();
  while (!full() && !busy(lane)) {
    TRY_ASSIGN(const bool got, lane.advance(context_));
    if (!got) {
      lane.dirty = false;
      note_idle(lane);
      // A command gets what there is, when no more comes for now.
      if (exec_ && lane.batched > 0) TRY(start_command(lane));
      return Flow::kOn;
    }
    progress = true;
    if (!print(lane)) return Flow::kStop;
    if (plain_ && !print_batch(lane)) return Flow::kStop;
    if (lane.stream->bytes() - before >= kGroupTurnBytes && lane.stream->between_batches()) break;
  }
  if (busy(lane) || (full() && exec_)) TRY(start_command(lane));
  if (full() || pending_signal() != 0) return Flow::kStop;
  return Flow::kOn;
}

Result<GroupConsumer::Flow> GroupConsumer::read_all_turns(bool& progress) {
  progress = false;
  for (auto lane = lanes_.begin(); lane != lanes_.end();) {
    GroupLane& here = *lane++;
    // Nothing more comes for these; there may have been no room for their commands.
    if (exec_ && (busy(here) || here.finished || !here.dirty)) TRY(start_command(here));
    if (here.finished || !here.dirty || here.leaving || busy(here)) continue;
    auto flow = read_turn(here, progress);
    if (!flow && flow.error().code == Errc::kDeleted) {
      flow = on_deleted(std::string(here.tp.topic), flow.error());
      if (flow && *flow == Flow::kOn) {  // its lanes are gone
        lane = lanes_.begin();
        continue;
      }
    }
    if (!flow || *flow == Flow::kStop) return flow;
    if (here.finished || lanes_.size() > kGroupLanesMax) here.stream->park();
    if (output_.failed()) return Flow::kStop;
    if (seat_ && seat_->due_in_ms() == 0) break;  // others may be waiting for us
  }
  return Flow::kOn;
}

/// With --retry a deleted topic may come back.
Result<GroupConsumer::Flow> GroupConsumer::on_deleted(const std::string& topic,
                                                      const Error& error) {
  if (!options_.follow || !options_.retry) return fail(error);
  tell(error.message());
  for (auto lane = lanes_.begin(); lane != lanes_.end();) {
    if (lane->tp.topic != topic) {
      ++lane;
      continue;
    }
    lane = drop(lane);
  }
  offsets_.forget_gone(topic);  // nobody is at a commit of these lanes any more
  if (seat_) seat_->leave(topic);
  std::erase_if(left_at_, [&](const auto& left) { return left.first.topic == topic; });
  std::erase_if(ends_, [&](const auto& end) { return end.first.topic == topic; });
  topics_.erase(topic);
  passed_over_.forget(topic);
  missing_.push_back(topic);
  next_look_ms_ = 0;
  return Flow::kOn;
}

Result<GroupConsumer::Flow> GroupConsumer::wait() {
  if (seat_) seat_->watch();
  const std::int64_t now = steady_ms();
  std::int64_t timeout = -1;
  const auto at_most = [&](std::int64_t ms) { timeout = timeout < 0 ? ms : std::min(timeout, ms); };
  const bool polling =
      options_.follow &&
      (watcher_.fd() < 0 || std::any_of(lanes_.begin(), lanes_.end(), [](const GroupLane& l) {
         return !l.finished && !l.watched;
       }));
  if (polling) at_most(kGroupPollMs);
  if (std::any_of(lanes_.begin(), lanes_.end(), [](const GroupLane& l) { return l.held_up; }))
    at_most(Lane::kHeldUpMs);
  if (!missing_.empty()) at_most(kGroupRetryMs);
  if (options_.follow && !options_.partitions) at_most(kNewPartitionsMs);
  if (seat_) at_most(seat_->due_in_ms());
  if (!options_.follow || next_others_ms_ > now) at_most(kGroupOthersMs);
  if (std::any_of(lanes_.begin(), lanes_.end(), [](const GroupLane& l) { return l.leaving; }))
    at_most(kGroupTakenMs);
  if (options_.pid && pid_fd_ < 0) at_most(kGroupPollMs);
  if (exec_ && exec_->running() > 0) at_most(kGroupPollMs);
  if (!printed_by_.empty()) at_most(kGroupTakenMs);
  if (common_.timeout_ms) {
    const std::int64_t left = last_progress_ms_ + *common_.timeout_ms - now;
    if (left <= 0) {
      timed_out_ = true;
      return Flow::kStop;
    }
    at_most(left);
  }
  at_most(kNewPartitionsMs);  // a commit may have failed in the other thread
  std::vector<pollfd> fds{{signal_fd(), POLLIN, 0}, {STDOUT_FILENO, 0, 0}};
  if (watcher_.fd() >= 0) fds.push_back({watcher_.fd(), POLLIN, 0});
  if (seat_) seat_->add_fds(fds);
  if (pid_fd_ >= 0) fds.push_back({pid_fd_, POLLIN, 0});
  if (acks_ && !acks_->at_end()) fds.push_back({acks_->fd(), POLLIN, 0});
  if (exec_) exec_->add_fds(fds);
  (void)::poll(fds.data(), fds.size(), static_cast<int>(timeout));
  if (pending_signal() != 0) return Flow::kStop;
  if (!exec_ && (fds[1].revents & (POLLERR | POLLHUP | POLLNVAL)) != 0) {
    closed_ = true;
    return Flow::kStop;
  }
  if (watcher_.fd() < 0) {
    for (GroupLane& l : lanes_)
      l.dirty = true;
    return Flow::kOn;
  }
  bool all = false;
  const auto ids = watcher_.drain(all);
  for (GroupLane& l : lanes_)
    if (all || !l.watched || l.held_up || std::find(ids.begin(), ids.end(), l.id) != ids.end())
      l.dirty = true;
  return Flow::kOn;
}

Result<void> GroupConsumer::work() {
  last_progress_ms_ = steady_ms();
  // What is printed and can never be committed would come again each time.
  if (group_.name && group_.commit != CommitRule::kNever) TRY(offset_store_.may_commit());
  if (group_.to) {
    TRY_ASSIGN(backend_, Endpoint{common_}.open(Intent::kWrite));
    TRY_ASSIGN(to_, ExecTopic::open(*backend_, options_));
  }
  for (const std::string& topic : options_.topics)
    TRY(join(topic, false));
  if (pending_signal() != 0) return {};
  committer_.on_tick = [this] { note_blocked(); };
  committer_.start();
  while (!full()) {
    TRY(rebalance());
    bool progress = false;
    TRY_ASSIGN(const Flow flow, read_all_turns(progress));
    if (flow == Flow::kStop) return {};
    TRY(collect_commands());
    TRY(take_acks());
    if (const auto failure = committer_.failure()) return fail(*failure);
    for (const std::string& topic : offsets_.take_gone())
      TRY(on_deleted(topic, {Errc::kDeleted, 0, fmt::format("topic '{}' was deleted", topic)}));
    TRY(let_go());
    const std::int64_t now = steady_ms();
    if ((!missing_.empty() || options_.follow) && now >= next_look_ms_) {
      next_look_ms_ = now + (missing_.empty() ? kNewPartitionsMs : kGroupRetryMs);
      TRY(look_for_topics());
    }
    if (progress) last_progress_ms_ = now;
    const bool more = std::any_of(lanes_.begin(), lanes_.end(), [&](const GroupLane& l) {
      return l.dirty && !l.finished && !l.leaving && !busy(l);
    });
    if (more) continue;
    if (!flush()) return {};
    if (committer_.due()) TRY(committer_.commit_now());
    TRY_ASSIGN(const bool done, all_done());
    if (done || (pid_was_gone_ && !commands_left())) return {};
    pollfd ended{pid_fd_, POLLIN, 0};
    if (options_.pid && !pid_was_gone_ &&
        (pid_fd_ >= 0 ? ::poll(&ended, 1, 0) > 0
                      : ::kill(*options_.pid, 0) != 0 && errno == ESRCH)) {
      pid_was_gone_ = true;  // one more look: it may have written just before it ended
      for (GroupLane& l : lanes_)
        l.dirty = true;
      continue;
    }
    TRY_ASSIGN(const Flow waited, wait());
    if (waited == Flow::kStop) return {};
  }
  return {};
}

int GroupConsumer::run() {
  if (options_.pid) pid_fd_ = static_cast<int>(::syscall(SYS_pidfd_open, *options_.pid, 0));
  return finish(work());
}

int run_consume_group(Store& store, const ConsumeOptions& options, const Common& common,
                      Printer printer) {
  // Written to a reader that is gone is an error here, not an end without a commit.
  ::signal(SIGPIPE, SIG_IGN);
  return GroupConsumer(store, options, common, std::move(printer)).run();
}

}  // namespace spool
