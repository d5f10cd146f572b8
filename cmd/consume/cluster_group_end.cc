#include <algorithm>
#include <cerrno>
#include <csignal>
#include <poll.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "consume/cluster_group.h"

namespace spool {

namespace {

constexpr int kClusterPollMs = 50;
constexpr int kClusterTakenMs = 10;  ///< between looks whether a reader has taken what was printed
constexpr std::int64_t kClusterLeftMs = 5000;  ///< a reader that takes nothing for so long is left
constexpr std::int64_t kClusterLeftSignalMs = 500;  ///< when a signal ends us
/// A group that shares out anew is done with that, or has told us to leave our partitions.
constexpr std::int64_t kClusterMovedMs = 60'000;

}  // namespace

Result<void> ClusterGroup::start_command(Lane& lane) {
  if (lane.batched == 0 || exec_->runs(lane.id) || !exec_->room()) return {};
  TRY(exec_->start(lane.id, std::move(lane.batch), lane.batch_first, lane.printed));
  lane.batch.clear();
  lane.batched = 0;
  return {};
}

/// A command gets a full batch, or what there is when no more comes for now (`idle`); and the lanes
/// that are free take what waited for them.
Result<void> ClusterGroup::start_commands(bool idle) {
  if (!exec_) return {};
  for (Lane& lane : lanes_) {
    if (idle || busy(lane) || full()) TRY(start_command(lane));
    if (lane.waiting.empty() || busy(lane)) continue;
    while (!lane.waiting.empty() && !busy(lane) && !full()) {
      const remote::Reader::Message message = std::move(lane.waiting.front());
      lane.waiting.pop_front();
      print(lane, *message);
    }
    if (lane.position >= lane.limit()) {
      finish_lane(lane);
    } else if (lane.waiting.empty() && std::exchange(lane.paused, false)) {
      reader_->pause(lane.at, false);
    }
    if (busy(lane) || full()) TRY(start_command(lane));
  }
  return {};
}

Result<void> ClusterGroup::collect_commands() {
  if (!exec_) return {};
  std::optional<ExecEnd> failed;
  for (const ExecEnd& end : exec_->step()) {
    if (end.status == 0 && to_) {
      printed_by_.push_back(end);
    } else if (end.status == 0) {
      Lane* const lane = find(end.lane);
      if (lane == nullptr) continue;  // it was lost meanwhile
      lane->handled = end.next;
      committer_.done(lane->id, end.next);
      note_idle(*lane);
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

/// What commands have printed, and how far they have read, in one transaction. Where the group is
/// sharing out anew it is kept: the partitions are lost soon, or it is tried again.
Result<void> ClusterGroup::commit_outputs() {
  // Of a partition that was lost somebody else reads on from what is committed.
  std::erase_if(printed_by_, [&](const ExecEnd& end) {
    if (find(end.lane) != nullptr) return false;
    ::close(end.output);
    return true;
  });
  if (printed_by_.empty()) return {};
  to_->producer().discard();
  std::vector<LaneCommit> lanes;
  std::map<TopicPartition, Offset> offsets;
  for (const ExecEnd& end : printed_by_) {
    TRY(to_->hold(end.output));
    lanes.push_back({end.lane, end.next});
    const std::lock_guard guard(known_mutex_);
    offsets[known_.at(end.lane)] = end.next;
  }
  const auto done = committer_.commit_by(lanes, [&](const std::vector<LaneCommit>&) {
    TransactionOffsets consumed;
    consumed.add_remote = [&](remote::Transactions& t) { return t.add_offsets(*reader_, offsets); };
    return to_->producer().commit_transaction(&consumed);
  });
  const bool moved = !done && done.error().code == Errc::kConflict;
  {
    const std::lock_guard guard(known_mutex_);
    moved_ = moved;
  }
  if (moved && moved_since_ms_ < 0) moved_since_ms_ = steady_ms();
  if (moved && steady_ms() - moved_since_ms_ < kClusterMovedMs) return {};
  if (!done) return done;
  moved_since_ms_ = -1;
  for (const ExecEnd& end : std::exchange(printed_by_, {})) {
    if (Lane* const lane = find(end.lane); lane != nullptr) lane->handled = end.next;
    ::close(end.output);
  }
  for (Lane& lane : lanes_)
    note_idle(lane);
  return {};
}

bool ClusterGroup::commands_left() const {
  return exec_ && (exec_->running() > 0 || !printed_by_.empty() ||
                   std::any_of(lanes_.begin(), lanes_.end(), [](const Lane& lane) {
                     return lane.batched > 0 || !lane.waiting.empty();
                   }));
}

/// Waits for the commands that run, and with `all` for those that had no room yet.
Result<void> ClusterGroup::finish_commands(bool all) {
  Result<void> result;
  while (exec_) {
    for (Lane& lane : lanes_)
      if (all && result && pending_signal() == 0) result = start_command(lane);
    if (exec_->running() == 0) break;
    std::vector<pollfd> fds;
    exec_->add_fds(fds);
    (void)::poll(fds.data(), fds.size(), kClusterPollMs);
    if (auto done = collect_commands(); !done && result) result = done;
  }
  if (result && !printed_by_.empty()) result = commit_outputs();
  return result;
}

Result<void> ClusterGroup::take_acks() {
  if (!acks_) return {};
  TRY_ASSIGN(const auto acks, acks_->read());
  if (!acks.empty()) last_progress_ms_ = steady_ms();
  for (const auto& [at, offset] : acks) {
    Lane* const lane = find(at);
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
Result<void> ClusterGroup::finish_acks() {
  // The reader may wait for our end of file before it acknowledges the last.
  ::close(STDOUT_FILENO);
  last_progress_ms_ = steady_ms();
  for (;;) {
    TRY(take_acks());
    for (Lane& lane : lanes_)
      note_idle(lane);
    TRY(committer_.commit_now());
    const auto open = std::count_if(lanes_.begin(), lanes_.end(),
                                    [](const Lane& l) { return l.handled < l.printed; });
    if (open == 0) return {};
    const bool ended = acks_->at_end();
    if (ended || (common_.timeout_ms && steady_ms() - last_progress_ms_ >= *common_.timeout_ms))
      return fail(
          ended ? Errc::kCancelled : Errc::kTimeout,
          fmt::format("--ack-fd {}, and {} partition{} not acknowledged to the end",
                      ended ? "ended" : "says nothing more", open, open == 1 ? " is" : "s are"));
    if (pending_signal() != 0) return {};
    std::vector<pollfd> fds{{signal_fd(), POLLIN, 0}, {acks_->fd(), POLLIN, 0}};
    (void)::poll(fds.data(), fds.size(), kClusterPollMs);
  }
}

/// While the reader takes what is in the pipe; gives the number of records that he left there.
std::int64_t ClusterGroup::wait_until_taken() {
  std::int64_t before = -1;
  std::int64_t since = steady_ms();
  for (;;) {
    // First, so that whoever takes the last and leaves is not counted as one who left something.
    const bool gone = delivery_.reader_gone();
    const std::int64_t taken = delivery_.taken();
    const std::int64_t left = committer_.untaken();
    if (left == 0 || !delivery_.is_pipe() || gone) return left;
    const std::int64_t now = steady_ms();
    if (taken != before) since = now;
    before = taken;
    if (now - since >= (pending_signal() != 0 ? kClusterLeftSignalMs : kClusterLeftMs)) return left;
    (void)::poll(nullptr, 0, kClusterTakenMs);
  }
}

/// Where all went well but for what is left in the pipe.
int ClusterGroup::last_word(std::int64_t left, bool written) {
  const int signal = pending_signal();
  if (closed_ || (!written && output_.problem() == EPIPE) || (left > 0 && delivery_.reader_gone()))
    die_of(SIGPIPE);
  if (!written && signal == 0) return report_unwritten(output_.problem());
  if (signal != 0) die_of(signal);
  if (left > 0) {
    say(
        fmt::format("the reader took nothing for {} s: the last {} record{} not committed "
                    "(--commit end commits what is written)",
                    kClusterLeftMs / 1000, left, left == 1 ? " is" : "s are"));
    return status::kFailure;
  }
  if (moved_) {
    say("the members of the group have changed: what was printed last is not committed, and comes "
        "again");
    return status::kConflict;
  }
  if (timed_out_) {
    say(fmt::format("no record for {} ms", common_.timeout_ms.value_or(0)));
    return status::kTimeout;
  }
  return options_.fail_empty && printed_ == 0 ? status::kFailure : status::kOk;
}

int ClusterGroup::finish(Result<void> done) {
  if (auto commands = finish_commands(done.has_value()); !commands && done) done = commands;
  if (to_) (void)to_->producer().close();
  committer_.publish();
  const bool written = output_.finish();
  if (done && written && acks_) done = finish_acks();
  const bool closed = closed_ || (!written && output_.problem() == EPIPE);
  const bool stopped =
      (done || done.error().code == Errc::kCancelled) && (closed || pending_signal() != 0);
  const Extent extent = extent_at_end(done && written, stopped);
  std::int64_t left = 0;
  if (group_.commits_printed() && (group_.commit != CommitRule::kEnd || extent == Extent::kTaken))
    left = wait_until_taken();
  Result<void> committed;
  if (const auto failure = committer_.failure())
    committed = fail(*failure);
  else if (reader_)
    committed = committer_.commit_now(extent);
  committer_.stop();
  for (Lane& lane : lanes_)
    lane.waiting.clear();  // librdkafka waits for its messages
  reader_.reset();         // the others need not wait for the end of this process
  if (done && committed) return last_word(left, written);
  const int signal = pending_signal();
  const Error& error = done ? committed.error() : done.error();
  const bool cancelled = signal != 0 && error.code == Errc::kCancelled;
  // That a signal ended a look-up is no news; that something is not committed is.
  const bool silent = cancelled && !done && committed && !exec_ && !acks_;
  const int result = silent ? status::kOk : report_error(error);
  if (cancelled) die_of(signal);
  return result;
}

}  // namespace spool
