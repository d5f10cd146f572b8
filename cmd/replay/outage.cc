#include "replay/outage.h"

#include <algorithm>

#include "base/clock.h"
#include "cli/endpoint.h"
#include "cli/progress.h"

namespace spool {
namespace {

constexpr std::int64_t kOutagePauseMinMs = 100;
constexpr std::int64_t kOutagePauseMaxMs = 5000;
constexpr std::size_t kSaidMax = 10'000;

}  // namespace

bool is_outage(const Error& error) {
  switch (error.code) {
    case Errc::kUnreachable:
      return !is_refused_login(error);
    case Errc::kTimeout:
    case Errc::kRebalancing:
    case Errc::kNoSpace:
    case Errc::kOutOfRange:  // retention overtook the reader; the next attempt reports the loss
      return true;
    default:
      return false;
  }
}

void Outage::begin(const std::string& message) {
  std::int64_t none = -1;
  if (since_ms_.compare_exchange_strong(none, steady_ms()) && !quiet_) say(message);
}

void Outage::end() {
  const std::int64_t since = since_ms_.exchange(-1);
  if (since < 0) return;
  if (!quiet_) say("forwarding again after " + human_seconds((steady_ms() - since) / 1000));
  const std::lock_guard guard(mutex_);
  pause_ms_ = 0;
}

std::int64_t Outage::duration_ms() const {
  const std::int64_t since = since_ms_;
  return since < 0 ? 0 : steady_ms() - since;
}

std::int64_t Outage::next_pause_ms() {
  const std::lock_guard guard(mutex_);
  return pause_ms_ = std::clamp(2 * pause_ms_, kOutagePauseMinMs, kOutagePauseMaxMs);
}

void Outage::say_once(const std::string& message) {
  const std::lock_guard guard(mutex_);
  if (said_.size() >= kSaidMax) said_.clear();
  if (said_.insert(message).second && !quiet_) say(message);
}

}  // namespace spool
