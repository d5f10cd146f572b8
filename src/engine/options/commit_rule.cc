#include "engine/options/commit_rule.h"

#include <algorithm>
#include <cerrno>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "runtime/stdout_backlog.h"

namespace spool {
namespace {

/// A reader that is still there this long after it took the last record has not died of it.
constexpr std::int64_t kReaderStaysMs = 1000;
/// A reader that is still there this long after a signal has not died of the same signal.
constexpr std::int64_t kReaderSurvivesMs = 50;

/// Returns the size and the file offset of standard output, if that is a regular file. Both also
/// change when the user's program writes to it.
std::optional<std::pair<std::int64_t, std::int64_t>> stdout_file_extent() {
  struct stat st{};
  if (::fstat(STDOUT_FILENO, &st) != 0 || !S_ISREG(st.st_mode)) return std::nullopt;
  return std::pair<std::int64_t, std::int64_t>(st.st_size, ::lseek(STDOUT_FILENO, 0, SEEK_CUR));
}

}  // namespace

Delivery::Delivery(const Output& output, bool follows)
    : output_(output), follows_(follows), synced_(stdout_file_extent()) {
  struct stat st{};
  is_pipe_ = ::fstat(STDOUT_FILENO, &st) == 0 && S_ISFIFO(st.st_mode);
}

std::int64_t Delivery::taken() const {
  // In this order: what is written between the two looks makes the answer too small, never too
  // large.
  const std::int64_t written = output_.written();
  return std::max<std::int64_t>(written - stdout_backlog().value_or(written), 0);
}

std::int64_t Delivery::handled(LastRecord last) const {
  if (output_.pipe() == nullptr) return taken();
  const WatchedPipe::Reader reader = output_.pipe()->reader();
  if (!reader.has_last) return reader.came_back;
  if (last == LastRecord::kAtOnce) return reader.taken;
  const bool may_stay = follows_ || last == LastRecord::kIfReaderStays;
  const bool waited = (may_stay && steady_ms() - reader.read_ms >= kReaderStaysMs) ||
                      (pending_signal() != 0 && ms_since_signal() >= kReaderSurvivesMs);
  return waited && !reader_gone() ? reader.taken : reader.came_back;
}

Result<void> Delivery::sync() const {
  if (!synced_) return {};
  const auto extent = stdout_file_extent();
  if (extent == synced_) return {};
  // EINVAL comes from a file that cannot be synced, such as those in /proc.
  while (::fdatasync(STDOUT_FILENO) != 0 && errno != EINVAL)
    if (errno != EINTR) return fail(system_error(errno, "cannot sync stdout"));
  synced_ = extent;
  return {};
}

bool Delivery::reader_gone() const {
  pollfd p{STDOUT_FILENO, 0, 0};
  return (is_pipe_ || stdout_is_unix_socket()) && ::poll(&p, 1, 0) > 0 &&
         (p.revents & (is_pipe_ ? POLLERR : POLLERR | POLLHUP)) != 0;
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
    if (marks_.size() >= kFreshMax) fold(handled());
    marks_.insert(marks_.end(), fresh_.begin(), fresh_.end());
  }
  fresh_.clear();
}

void Committer::done(int number, Offset next) {
  const std::lock_guard guard(mutex_);
  Lane& l = lane(number);
  l.ready = std::max(l.ready, next);
}

/// Returns how many bytes of the output count by now. Needs mutex_.
std::int64_t Committer::handled(bool at_end) const {
  using enum Delivery::LastRecord;
  if (at_end) return delivery_.handled(kAtOnce);
  return delivery_.handled(std::ranges::any_of(lanes_, &Lane::ends) ? kIfReaderStays : kNever);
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
  fold(printed ? delivery_.written() : handled(extent == Extent::kPrinted));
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
  auto done = delivery_.sync();
  if (done) done = commit_(ready);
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
  TRY(delivery_.sync());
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

std::int64_t Committer::untaken(bool at_end) {
  const std::lock_guard guard(mutex_);
  fold(handled(at_end));
  return static_cast<std::int64_t>(marks_.size());
}

std::optional<Committer::Torn> Committer::torn() {
  const std::lock_guard guard(mutex_);
  const std::int64_t taken = handled();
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
    if (!marks_.empty()) fold(handled());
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
