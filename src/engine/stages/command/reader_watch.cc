#include "engine/stages/command/reader_watch.h"

#include <algorithm>
#include <cerrno>
#include <poll.h>
#include <sys/inotify.h>

#include "base/clock.h"
#include "engine/stages/failures/failure_hints.h"
#include "runtime/stdout_backlog.h"

namespace spool {
namespace {

/// The reader is behind once results have been unread for this long.
constexpr std::int64_t kReaderBehindMs = 50;
/// A reader that has never read is waited for this long, or for a longer --timeout.
constexpr std::int64_t kFirstReadMs = 5000;

}  // namespace

ReaderWatch::ReaderWatch(const RunnerContext& context)
    : context_(context),
      is_active_(context.delivery != nullptr && context.rules.options.commits() &&
                 (context.delivery->is_pipe() || stdout_is_unix_socket())) {
  if (!is_active_) return;
  backlog_ = stdout_backlog();
  if (context.rules.follows || !context.delivery->is_pipe()) return;
  first_read_ = UniqueFd(::inotify_init1(IN_CLOEXEC));
  if (::inotify_add_watch(first_read_.get(), "/proc/self/fd/1", IN_ACCESS | IN_ONESHOT) < 0)
    first_read_ = UniqueFd();
}

/// Returns false if that is not known for certain.
bool ReaderWatch::has_never_read() const {
  pollfd event{first_read_.get(), POLLIN, 0};
  return taken_ == 0 && event.fd >= 0 && ::poll(&event, 1, 0) == 0;
}

/// `may_have_failed` says that a command's write may have failed. A closed socket then looks empty
/// even if it has discarded results.
void ReaderWatch::look(bool may_have_failed) {
  const auto before = std::exchange(backlog_, stdout_backlog());
  has_changed_ = has_changed_ || backlog_ != before;
  if (!backlog_ || (may_have_failed && !context_.delivery->is_pipe() && context_.stdout_closed()))
    return;
  if (before > backlog_) {
    taken_ += *before - *backlog_;
    active_ms_ = steady_ms();
  }
  if (*backlog_ > 0) return;
  has_changed_ = false;
  if (!empty()) taken_ = std::max(taken_, deferred_.back().taken_at);
}

bool ReaderWatch::defer(const Records& records) {
  if (!is_active_) return false;
  look(true);
  if (empty() && !has_changed_) return false;
  active_ms_ = steady_ms();
  std::int64_t taken_at = taken_;
  if (has_changed_) taken_at += std::max<std::int64_t>(backlog_.value_or(0), 1);
  if (!empty()) taken_at = std::max(taken_at, deferred_.back().taken_at);
  // Runs that print nothing join an earlier one, which bounds the memory.
  for (auto d = deferred_.rbegin(); d != deferred_.rend() && d->taken_at == taken_at; ++d) {
    if (d->records.id != records.id) continue;
    d->records.next = records.next;
    d->records.count += records.count;
    return true;
  }
  deferred_.push_back({records, taken_at, active_ms_});
  return true;
}

std::optional<ReaderWatch::Records> ReaderWatch::next_taken() {
  if (empty() || deferred_.front().taken_at > taken_) return std::nullopt;
  Records out = std::move(deferred_.front().records);
  deferred_.pop_front();
  waiting_.reset();
  return out;
}

std::int64_t ReaderWatch::clear() {
  std::int64_t count = 0;
  for (const Deferred& d : std::exchange(deferred_, {}))
    count += d.records.count;
  waiting_.reset();
  return count;
}

bool ReaderWatch::has(int id) const {
  return std::ranges::any_of(deferred_, [&](const Deferred& d) { return d.records.id == id; });
}

bool ReaderWatch::is_behind() const {
  return !empty() && steady_ms() - deferred_.front().since_ms >= kReaderBehindMs &&
         !has_never_read();
}

Result<void> ReaderWatch::poll(Runs runs) {
  if (!is_active_) return {};
  // This comes first, so that a reader that takes the last result and exits has left nothing.
  const bool is_gone = !empty() && context_.stdout_closed();
  look(runs != Runs::kSucceeded);
  const std::int64_t now = steady_ms();
  if (runs == Runs::kRunning) active_ms_ = now;
  if (failed() || empty() || deferred_.back().taken_at <= taken_) return status_;
  const std::int64_t limit_ms = std::max(kFirstReadMs, context_.engine.timeout_ms.value_or(0));
  if (is_gone) {
    status_ = fail(system_error(EPIPE, "cannot write to stdout"));
  } else if (signal_overdue() || (now - active_ms_ >= limit_ms && has_never_read())) {
    status_ = fail(program_failure(
        "the downstream process does not read the results, so their records are not committed"));
  } else if (!waiting_ && now - active_ms_ >= kReaderBehindMs) {
    waiting_.emplace("the downstream process to read the results", Level::kRoutine);
  }
  return status_;
}

/// No event says that the backlog has fallen, so it is polled, at first often.
void ReaderWatch::prepare_wait(WaitSet& wait) const {
  if (!empty())
    wait.at_most(std::clamp<std::int64_t>(steady_ms() - active_ms_, 1, Committer::kPipeTickMs));
}

}  // namespace spool
