#include "engine/stages/command/circuit_breaker.h"

#include <algorithm>

namespace spool {

void CircuitBreaker::on_first_failure(std::int64_t now_ms) {
  if (++failures_ != failures_to_open_) return;
  waits_.reset();
  next_trial_ms_ = now_ms + waits_.next_ms();
}

void CircuitBreaker::on_success() {
  failures_ = 0;
  trial_.reset();
}

void CircuitBreaker::offer_trial(std::span<const int> held, std::int64_t now_ms) {
  if (!is_open() || held.empty() || now_ms < next_trial_ms_) return;
  const auto next = std::ranges::upper_bound(held, last_turn_);
  last_turn_ = next != held.end() ? *next : held.front();
  trial_ = last_turn_;
  next_trial_ms_ = now_ms + waits_.next_ms();
}

void CircuitBreaker::on_new_job(int id) {
  if (trial_ == id) trial_.reset();
}

}  // namespace spool
