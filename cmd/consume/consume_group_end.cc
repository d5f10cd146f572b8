#include <algorithm>
#include <cerrno>
#include <poll.h>
#include <unistd.h>

#include <fmt/format.h>

#include "consume/group_consumer.h"
#include "consume/read_end.h"

namespace spool {

namespace {

constexpr int kEndPollMs = 50;
constexpr int kEndTakenMs = 10;  ///< between looks whether a reader has taken what was printed
constexpr std::int64_t kEndOthersMs = 100;  ///< between looks at what other members committed
constexpr std::int64_t kNotTakenMs = 5000;  ///< a reader that takes nothing for so long is left
constexpr std::int64_t kNotTakenSignalMs = 500;  ///< when a signal ends us
constexpr std::int64_t kLastCommitMs = 10'000;   ///< while a server takes the group over, or goes
constexpr std::int64_t kBlockedMs = 1000;        ///< so long it is no secret

}  // namespace

Result<void> GroupConsumer::start_command(GroupLane& lane) {
  if (lane.batched == 0 || works(lane.id) || !exec_->room()) return {};
  TRY(exec_->start(lane.id, std::move(lane.batch), lane.batch_first, lane.printed));
  lane.batch.clear();
  lane.batched = 0;
  return {};
}

Result<void> GroupConsumer::collect_commands() {
  if (!exec_) return {};
  std::optional<ExecEnd> failed;
  for (const ExecEnd& end : exec_->step()) {
    if (end.status == 0 && to_) {
      printed_by_.push_back(end);
    } else if (end.status == 0) {
      GroupLane* const lane = find(end.lane);
      if (lane == nullptr) continue;  // it was lost meanwhile
      lane->handled = end.next;
      committer_.done(lane->id, end.next);
      if (!lane->dirty) note_idle(*lane);
    } else {
      if (end.output >= 0) ::close(end.output);
      if (!failed) failed = end;
    }
  }
  TRY(commit_outputs());
  if (!failed) return {};
  const std::lock_guard guard(known_mutex_);
  const TopicPartition& at = known_.at(failed->lane);
  return fail(Errc::kCancelled,
              fmt::format("--exec: the command ended with status {}; {}-{} from offset {} on is "
                          "not committed",
                          failed->status, at.topic, at.partition.value(), failed->first.value()));
}

/// An attempt to store what commands have printed met a server that comes or goes: what has become
/// of it?
Result<void> GroupConsumer::settle_outputs() {
  const std::size_t tried = std::exchange(tried_, 0);
  if (tried == 0) return {};
  TRY_ASSIGN(const bool committed, to_->producer().settle());
  if (committed) return outputs_stored(tried);
  return {};
}

/// The outputs in front are in the log, and how far their commands have read.
Result<void> GroupConsumer::outputs_stored(std::size_t count) {
  std::vector<LaneCommit> lanes;
  for (; count > 0; --count) {
    const ExecEnd& end = printed_by_.front();
    if (GroupLane* const lane = find(end.lane); lane != nullptr) {
      lane->handled = end.next;
      lanes.push_back({end.lane, end.next});
    }
    ::close(end.output);
    printed_by_.pop_front();
  }
  return committer_.commit_by(lanes, [](const auto&) { return Result<void>(); });
}

/// What commands have printed, and how far they have read, in one transaction. Where the group is
/// just changing hands it is tried again.
Result<void> GroupConsumer::commit_outputs() {
  if (printed_by_.empty()) return {};
  TRY(settle_outputs());
  // Of a partition that was lost somebody else reads on from what is committed.
  const auto lost = [&](const ExecEnd& end) { return find(end.lane) == nullptr; };
  for (const ExecEnd& end : printed_by_)
    if (lost(end)) ::close(end.output);
  std::erase_if(printed_by_, lost);
  if (printed_by_.empty()) return to_->producer().abort_transaction();
  to_->producer().discard();
  std::vector<LaneCommit> lanes;
  std::map<TopicPartition, Offset> offsets;
  std::map<TopicPartition, PartitionPlace> places;
  for (const ExecEnd& end : printed_by_) {
    TRY(to_->hold(end.output));
    lanes.push_back({end.lane, end.next});
    const std::lock_guard guard(known_mutex_);
    const TopicPartition& at = known_.at(end.lane);
    offsets[at] = end.next;
    places.insert_or_assign(at, places_.at(at));
  }
  tried_ = printed_by_.size();
  const auto done = committer_.commit_by(lanes, [&](const std::vector<LaneCommit>&) {
    TransactionOffsets consumed;
    consumed.commit_local = [&](client::Transaction& t) {
      return offsets_.commit_in(t, offsets, places);
    };
    return to_->producer().commit_transaction(&consumed);
  });
  if (!done && done.error().code == Errc::kServed) return {};
  if (!done) return done;
  TRY(outputs_stored(std::exchange(tried_, 0)));
  for (GroupLane& l : lanes_)
    if (!l.dirty) note_idle(l);
  return {};
}

/// Waits for the commands that run, and with `all` for those that had no room yet.
Result<void> GroupConsumer::finish_commands(bool all) {
  Result<void> result;
  std::int64_t since = steady_ms();
  while (exec_) {
    for (GroupLane& lane : lanes_)
      if (all && result && pending_signal() == 0) result = start_command(lane);
    if (exec_->running() == 0 && (!result || printed_by_.empty())) break;
    std::vector<pollfd> fds;
    exec_->add_fds(fds);
    (void)::poll(fds.data(), fds.size(), exec_->running() > 0 ? kEndPollMs : kEndTakenMs);
    if (auto done = collect_commands(); !done && result) result = done;
    if (exec_->running() > 0 || !result || printed_by_.empty()) {
      since = steady_ms();
      continue;
    }
    if (steady_ms() - since > kLastCommitMs || signal_overdue())
      result = fail(Errc::kTimeout,
                    "the group is changing hands: what the last commands have "
                    "printed is not stored, and is not committed");
    if (!seat_) continue;
    seat_->after_wake();
    const auto change = seat_->look();
    if (!change) return fail(change.error());
    drop_lost(change->lost);
  }
  return result;
}

Result<void> GroupConsumer::take_acks() {
  if (!acks_) return {};
  TRY_ASSIGN(const auto acks, acks_->read());
  if (!acks.empty()) last_progress_ms_ = steady_ms();
  for (const auto& [at, offset] : acks) {
    GroupLane* const lane = find(at);
    if (lane == nullptr || offset + 1 <= lane->start) continue;  // of a partition given up
    // Printed when the partition was ours before.
    if (offset >= lane->printed && offset < printed_to_[at]) continue;
    if (offset >= lane->printed)
      return fail(Errc::kInvalid, fmt::format("--ack-fd: {} {} {} was not printed yet", at.topic,
                                              at.partition.value(), offset.value()));
    lane->handled = std::max(lane->handled, offset + 1);
    committer_.done(lane->id, offset + 1);
  }
  return {};
}

/// At the end: until all is acknowledged, or nobody acknowledges any more.
Result<void> GroupConsumer::finish_acks() {
  if (!acks_) return {};
  // The reader may wait for our end of file before it acknowledges the last.
  ::close(STDOUT_FILENO);
  last_progress_ms_ = steady_ms();
  for (;;) {
    TRY(take_acks());
    for (GroupLane& l : lanes_)
      note_idle(l);
    TRY(committer_.commit_now());
    const auto open = std::count_if(lanes_.begin(), lanes_.end(),
                                    [](const GroupLane& l) { return l.handled < l.printed; });
    if (open == 0) return {};
    const bool ended = acks_->at_end();
    if (ended || (common_.timeout_ms && steady_ms() - last_progress_ms_ >= *common_.timeout_ms))
      return fail(
          ended ? Errc::kCancelled : Errc::kTimeout,
          fmt::format("--ack-fd {}, and {} partition{} not acknowledged to the end",
                      ended ? "ended" : "says nothing more", open, open == 1 ? " is" : "s are"));
    if (pending_signal() != 0) return {};
    std::vector<pollfd> fds{{signal_fd(), POLLIN, 0}, {acks_->fd(), POLLIN, 0}};
    (void)::poll(fds.data(), fds.size(), kEndPollMs);
  }
}

/// Whether everything up to the ends is consumed: by us, or by the other members.
Result<bool> GroupConsumer::all_done() {
  for (const GroupLane& l : lanes_)
    if (!l.finished || l.leaving) return false;
  if (commands_left() || !missing_.empty()) return false;
  if (lanes_.size() == ends_.size()) return true;
  const bool endless = std::any_of(ends_.begin(), ends_.end(), [&](const auto& end) {
    return end.second == kNoLimit && !end_is_given(options_, end.first.partition);
  });
  if (endless) return false;
  // Nor do others see what we have read: nobody can wait for anybody.
  if (group_.commit == CommitRule::kNever) return !seat_ || seat_->settled();
  if (steady_ms() < next_others_ms_) return false;
  next_others_ms_ = steady_ms() + kEndOthersMs;
  for (auto& [at, end] : ends_) {
    if (end != kNoLimit || find(at) != nullptr) continue;
    const PartitionPlace there = store_.place(topics_.at(at.topic), at.partition);
    TRY_ASSIGN(end, end_for(context_, at, there));
    if (end == kNoLimit) return false;
  }
  TRY(committer_.commit_now(Extent::kPrinted));  // they wait for us as well
  TRY_ASSIGN(const auto committed, offsets_.committed());
  for (const auto& [at, end] : ends_) {
    if (find(at) != nullptr) continue;
    // To be read from where it was said, which counts only for who reads it.
    if (options_.partitions && start_is_given(options_, at.partition) && !seen_.contains(at))
      return false;
    const PartitionPlace there = store_.place(topics_.at(at.topic), at.partition);
    const auto known = committed.find(at);
    if (known != committed.end() && known->second >= end) continue;
    // Where nothing is to be read, nobody commits anything.
    TRY_ASSIGN(const PartitionView view, view_partition(store_.env(), there));
    if (view.log_start < end) return false;
  }
  return true;
}

/// Of the committing thread: whether what was printed waits for its reader, for `groups describe`.
void GroupConsumer::note_blocked() {
  if (!seat_ || exec_) return;
  const std::int64_t taken = delivery_.taken();
  const std::int64_t now = steady_ms();
  if (taken != taken_before_ || committer_.untaken() == 0) {
    taken_before_ = taken;
    taken_since_ms_ = now;
    if (told_blocked_) seat_->set_blocked(TimestampMs(0));
    told_blocked_ = false;
  } else if (!told_blocked_ && now - taken_since_ms_ >= kBlockedMs) {
    seat_->set_blocked(store_.env().clock.now() - (now - taken_since_ms_));
    told_blocked_ = true;
  }
}

/// Writing has failed within records that have one mark: those that are whole in the output are
/// consumed.
Result<void> GroupConsumer::count_whole() {
  const auto torn = committer_.torn();
  if (!torn || !plain_) return {};  // others have a mark each
  GroupLane* const lane = find(torn->lane);
  if (lane == nullptr) return {};
  lane->open(context_, std::max(torn->from, lane->start), 1);
  std::int64_t left = torn->bytes;
  for (;;) {
    TRY_ASSIGN(const bool got, lane->advance(context_));
    if (!got) return {};
    const auto& value = lane->stream->record().value;
    left -= std::ssize(value ? *value : printer_.null_marker()) + 1;  // the delimiter
    if (left < 0) return {};
    committer_.done(lane->id, lane->stream->record().offset + 1);
  }
}

/// While the reader takes what is in the pipe; gives the number of records that he left there.
std::int64_t GroupConsumer::wait_until_taken() {
  std::int64_t before = -1;
  std::int64_t since = steady_ms();
  for (;;) {
    // First, so that whoever takes the last and leaves is not counted as one who left something.
    const bool gone = delivery_.reader_gone();
    const std::int64_t taken = delivery_.taken();
    const std::int64_t left = committer_.untaken();
    if (left == 0 || !delivery_.is_pipe() || gone) return left;
    if (taken >= output_.written()) return left;  // the rest was never written
    const std::int64_t now = steady_ms();
    if (taken != before) since = now;
    before = taken;
    if (now - since >= (pending_signal() != 0 ? kNotTakenSignalMs : kNotTakenMs)) return left;
    (void)::poll(nullptr, 0, kEndTakenMs);
  }
}

/// Also when the group is just changing hands.
Result<void> GroupConsumer::commit_last(Extent extent) {
  const std::int64_t end = steady_ms() + kLastCommitMs;
  for (;;) {
    TRY(committer_.commit_now(extent));
    const bool settled = std::all_of(lanes_.begin(), lanes_.end(), [&](const GroupLane& l) {
      return committer_.up_to_date(l.id, extent);
    });
    if (settled || !seat_) return {};
    if (steady_ms() > end || signal_overdue())
      return fail(
          Errc::kTimeout,
          fmt::format("group '{}' is changing hands: what was printed last is not committed",
                      *group_.name));
    seat_->after_wake();
    TRY_ASSIGN(const GroupSeat::Change change, seat_->look());
    drop_lost(change.lost);
    (void)::poll(nullptr, 0, kEndTakenMs);
  }
}

int GroupConsumer::finish(Result<void> done) {
  if (auto commands = finish_commands(done.has_value()); !commands && done) done = commands;
  committer_.publish();
  const bool written = output_.finish();
  // Where it cannot be told they are read again.
  if (!written && group_.commit == CommitRule::kWritten) (void)count_whole();
  if (done && written && acks_) done = finish_acks();
  const bool closed = closed_ || (!written && output_.problem() == EPIPE);
  const bool stopped =
      (done || done.error().code == Errc::kCancelled) && (closed || pending_signal() != 0);
  const Extent extent = extent_at_end(done && written, stopped);
  std::int64_t left = 0;
  if (group_.commits_printed() && (group_.commit != CommitRule::kEnd || extent == Extent::kTaken))
    left = wait_until_taken();
  const bool reader_gone = closed || (left > 0 && delivery_.reader_gone());
  const auto failure = committer_.failure();
  const Result<void> committed = failure ? fail(*failure) : commit_last(extent);
  committer_.stop();
  if (to_) (void)to_->producer().close();
  if (seat_) seat_->end();
  if (const auto gone = offsets_.take_gone();
      done && committed && !gone.empty() && !(options_.follow && options_.retry))
    done = fail(Errc::kDeleted, fmt::format("topic '{}' was deleted: what was read of it last is "
                                            "not committed",
                                            *gone.begin()));
  offset_store_.close();
  const int signal = pending_signal();
  if (!done || !committed) {
    const Error& error = done ? committed.error() : done.error();
    const bool cancelled = signal != 0 && error.code == Errc::kCancelled;
    // That a signal ended a look-up is no news; that something is not committed is.
    const bool silent = cancelled && !done && committed && !exec_ && !acks_;
    const int result = silent ? status::kOk : report_error(error);
    if (result == status::kDamaged && !lanes_.empty()) say_damages(context_, true);
    if (cancelled) die_of(signal);
    return result;
  }
  if (reader_gone) die_of(SIGPIPE);
  if (!written && signal == 0) return report_unwritten(output_.problem());
  if (left > 0 && signal == 0)
    say(
        fmt::format("the reader took nothing for {} s: the last {} record{} not committed "
                    "(--commit end commits what is written)",
                    kNotTakenMs / 1000, left, left == 1 ? " is" : "s are"));
  if (left > 0 && signal == 0) return status::kFailure;
  return read_status(context_, common_, timed_out_, printed_);
}

}  // namespace spool
