#include "engine/produce/input_waiter.h"

#include <algorithm>
#include <poll.h>
#include <utility>

namespace spool {
namespace {

/// A writer of small pieces pays for waking spool with each. A pause lets them gather instead.
constexpr std::size_t kSmallReadBytes = std::size_t{32} << 10;
constexpr int kInputPauseMs = 1;

/// Returns whether more text follows the first record.
bool exceeds_one_record(std::string_view text, std::string_view delimiter) {
  const std::size_t end = text.find(delimiter);
  return end != std::string_view::npos && end + delimiter.size() < text.size();
}

}  // namespace

void InputWaiter::on_read(std::string_view fresh) {
  // With --report or -T, the writer may wait for spool's output. --rate has its own pauses. A
  // program takes no records after a signal, so those that gathered in a pause would be lost.
  const bool may_pause =
      !options_.report && !options_.tee && !options_.rate && !options_.program.has_program();
  const bool trickles = input_.is_wide_pipe() && fresh.size() < kSmallReadBytes &&
                        exceeds_one_record(fresh, options_.framing.delimiter);
  pause_is_due_ = may_pause && trickles;
}

bool InputWaiter::wants_rest_of_pipe() {
  if (options_.program.has_command() || options_.piped || options_.producer.transactional ||
      options_.rate)
    return false;
  return pending_signal() != 0 && input_.is_pipe() && !downstream_.failed();
}

bool InputWaiter::wait(std::int64_t until_ms, int watch_fd) {
  for (;;) {
    downstream_.poll();
    const std::int64_t now = steady_ms();
    std::int64_t timeout = now < flush_at_ms_ ? flush_at_ms_ - now : -1;
    if (timeout < 0) flush();
    if (must_stop()) return false;
    if (timeout_ms_) {
      const std::int64_t left = last_input_ms_ + *timeout_ms_ - now;
      timed_out_ = left <= 0;
      if (timed_out_) return false;
      timeout = timeout < 0 ? left : std::min(timeout, left);
    }
    if (until_ms != 0 && now >= until_ms) return true;
    if (until_ms != 0) timeout = timeout < 0 ? until_ms - now : std::min(timeout, until_ms - now);
    const bool tracked = options_.tracks_files();
    WaitSet set;
    if (timeout >= 0) set.at_most(timeout);
    set.add(watch_fd);
    downstream_.prepare_wait(set);
    const bool pauses = std::exchange(pause_is_due_, false);
    if (pauses) set.at_most(kInputPauseMs);
    const Input::Event event = input_.wait(set, !tracked && !pauses);
    pollfd watch{watch_fd, POLLIN, 0};
    if (tracked ? ::poll(&watch, 1, 0) > 0
                : event == Input::Event::kReadable || input_.readable_now())
      return true;
  }
}

bool InputWaiter::pace(std::int64_t records) {
  if (records == 0) rate_start_ms_ = steady_ms();
  const auto due = rate_start_ms_ + static_cast<std::int64_t>(static_cast<double>(records) *
                                                              1000.0 / *options_.rate);
  while (steady_ms() < due && pending_signal() == 0) {
    downstream_.poll();
    flush();
    if (downstream_.failed()) return false;
    if (output_problem() != 0) break;
    WaitSet set;
    set.at_most(due - steady_ms());
    downstream_.prepare_wait(set);
    (void)input_.wait(set, false);
  }
  return true;
}

}  // namespace spool
