#include "engine/consume/commit_rule.h"

#include <algorithm>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"

namespace spool {

Delivery::Delivery(const Output& output) : output_(output) {
  struct stat st{};
  is_pipe_ = ::fstat(STDOUT_FILENO, &st) == 0 && S_ISFIFO(st.st_mode);
}

std::int64_t Delivery::taken() const {
  // In this order: what is written between the two looks makes the answer too small, never too
  // large.
  const std::int64_t written = output_.written();
  if (!is_pipe_) return written;
  int waiting = 0;
  if (::ioctl(STDOUT_FILENO, FIONREAD, &waiting) != 0) return written;
  return written - waiting;
}

bool Delivery::reader_gone() const {
  pollfd p{STDOUT_FILENO, 0, 0};
  return is_pipe_ && ::poll(&p, 1, 0) > 0 && (p.revents & POLLERR) != 0;
}

Committer::Committer(CommitRule rule, const Delivery& delivery, Commit commit,
                     std::optional<std::int64_t> linger_ms)
    : rule_(rule), delivery_(delivery), commit_(std::move(commit)), policy_(linger_ms) {}

Committer::~Committer() {
  stop();
}

void Committer::start() {
  if (rule_ != CommitRule::kNever && !time_is_simulated()) thread_ = std::thread([this] { run(); });
}

void Committer::stop() {
  {
    const std::lock_guard guard(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

Committer::Lane& Committer::lane(int number) {
  const auto at = static_cast<std::size_t>(number);
  if (lanes_.size() <= at) lanes_.resize(at + 1);
  return lanes_[at];
}

void Committer::publish() {
  if (fresh_.empty()) return;
  const std::lock_guard guard(mutex_);
  for (const Mark& m : fresh_)
    lane(m.lane).marked = m.next;
  if (rule_ == CommitRule::kWritten || rule_ == CommitRule::kEnd) {
    if (marks_.size() >= kFreshMax) fold(delivery_.taken());
    marks_.insert(marks_.end(), fresh_.begin(), fresh_.end());
  }
  fresh_.clear();
}

void Committer::done(int number, Offset next) {
  const std::lock_guard guard(mutex_);
  Lane& l = lane(number);
  l.ready = std::max(l.ready, next);
}

/// Takes down the marks of the output's first `reached` bytes. Needs mutex_.
void Committer::fold(std::int64_t reached) {
  while (!marks_.empty() && marks_.front().end <= reached) {
    lane(marks_.front().lane).ready = marks_.front().next;
    marks_.pop_front();
  }
}

Result<void> Committer::commit(std::unique_lock<std::mutex>& guard, Extent extent) {
  if (failure_) return fail(*failure_);
  const bool printed = rule_ == CommitRule::kEnd && extent == Extent::kPrinted;
  fold(printed ? delivery_.written() : delivery_.taken());
  if (rule_ == CommitRule::kNever) return {};
  std::vector<LaneCommit> ready;
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    const Lane& l = lanes_[i];
    if (!names(l, extent)) continue;
    if (l.ready >= Offset(0) && l.ready != l.committed)
      ready.push_back({static_cast<int>(i), l.ready});
  }
  if (ready.empty()) return {};
  // Also before it, so that the other thread does not find a commit due meanwhile.
  policy_.on_commit(steady_ms());
  guard.unlock();
  auto done = commit_(ready);
  guard.lock();
  policy_.on_commit(steady_ms());
  if (!done && done.error().code == Errc::kRebalancing) return {};
  if (!done) {
    failure_ = done.error();
    return done;
  }
  for (const LaneCommit& c : ready)
    lane(c.lane).committed = c.next;
  return {};
}

Result<void> Committer::commit_now(Extent extent) {
  publish();
  const std::lock_guard one(committing_);
  std::unique_lock guard(mutex_);
  return commit(guard, extent);
}

Result<void> Committer::commit_by(const std::vector<LaneCommit>& lanes, const Commit& commit) {
  const std::lock_guard one(committing_);
  TRY(commit(lanes));
  const std::lock_guard guard(mutex_);
  policy_.on_commit(steady_ms());
  for (const LaneCommit& c : lanes) {
    Lane& l = lane(c.lane);
    l.ready = std::max(l.ready, c.next);
    l.committed = c.next;
  }
  return {};
}

Offset Committer::ready(int number) {
  const std::lock_guard guard(mutex_);
  return lane(number).ready;
}

Offset Committer::committed(int number) {
  const std::lock_guard guard(mutex_);
  return lane(number).committed;
}

bool Committer::due() {
  const std::lock_guard guard(mutex_);
  return policy_.wait_ms(steady_ms(), true) == 0;
}

bool Committer::settled(int number) {
  const std::lock_guard guard(mutex_);
  const Lane& l = lane(number);
  if (rule_ == CommitRule::kNever || failure_) return true;
  return l.committed >= l.marked && l.committed >= l.ready;
}

bool Committer::up_to_date(int number, Extent extent) {
  const std::lock_guard guard(mutex_);
  const Lane& l = lane(number);
  return rule_ == CommitRule::kNever || failure_ || !names(l, extent) || l.committed == l.ready;
}

void Committer::end_lane(int number) {
  const std::lock_guard guard(mutex_);
  lane(number).ends = true;
}

void Committer::drop(int number) {
  const std::lock_guard one(committing_);
  const std::lock_guard guard(mutex_);
  std::erase_if(marks_, [&](const Mark& m) { return m.lane == number; });
  lane(number) = Lane{};
}

std::int64_t Committer::untaken() {
  const std::lock_guard guard(mutex_);
  fold(delivery_.taken());
  return static_cast<std::int64_t>(marks_.size());
}

std::optional<Committer::Torn> Committer::torn() {
  const std::lock_guard guard(mutex_);
  const std::int64_t taken = delivery_.taken();
  fold(taken);
  if (marks_.empty()) return std::nullopt;
  const Mark& mark = marks_.front();
  return Torn{mark.lane, lane(mark.lane).ready, taken - mark.begin};
}

std::optional<Error> Committer::failure() {
  const std::lock_guard guard(mutex_);
  return failure_;
}

void Committer::run() {
  using std::chrono::milliseconds;
  std::unique_lock guard(mutex_);
  std::int64_t looked = steady_ms();
  const auto look_ms = std::clamp<std::int64_t>(policy_.interval_ms(), kPipeTickMs, kTickMs);
  while (!stop_) {
    const bool waiting = delivery_.is_pipe() && !marks_.empty();
    const std::int64_t tick_ms = waiting ? kPipeTickMs : look_ms;
    const std::int64_t due_ms = policy_.wait_ms(steady_ms(), true);
    wake_.wait_for(guard, milliseconds(due_ms > 0 ? std::min(due_ms, tick_ms) : tick_ms),
                   [&] { return stop_; });
    if (stop_) return;
    if (!marks_.empty()) fold(delivery_.taken());
    // What a reader takes last is committed without delay, what he takes in a stream now and then.
    const std::int64_t now = steady_ms();
    const bool ticks = now - looked >= look_ms;
    if (!ticks && !marks_.empty()) continue;
    if (ticks) looked = now;
    guard.unlock();
    if (ticks && on_tick) on_tick();
    {
      const std::lock_guard one(committing_);
      guard.lock();
      // A failure is kept for the thread that prints.
      if (policy_.wait_ms(steady_ms(), true) == 0) (void)commit(guard, Extent::kGivenUp);
      guard.unlock();
    }
    guard.lock();
  }
}

}  // namespace spool
