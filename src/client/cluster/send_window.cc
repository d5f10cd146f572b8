#include "client/cluster/send_window.h"

#include <utility>

namespace spool::remote {
namespace {

constexpr std::int64_t kSpanMinMs = 2000;
/// Well below the timeout of a checkpoint's transaction.
constexpr std::int64_t kSpanMaxMs = 20'000;
constexpr std::int64_t kDelaysPerSpan = 4;
constexpr std::size_t kWindowLeastBytes = std::size_t{8} << 10;
constexpr std::size_t kWindowMostBytes = std::size_t{10} << 20;
/// The requests that were built before a probe are answered first.
constexpr int kProbeResponsesMax = 6;

/// Whether two measurements differ by more than noise does.
bool clearly_differ(double a, double b) {
  constexpr double kFactor = 1.5;
  return std::max(a, b) >= kFactor * std::min(a, b);
}

}  // namespace

std::int64_t SendWindow::span_ms() const {
  return std::clamp(kDelaysPerSpan * delay_ms_, kSpanMinMs, kSpanMaxMs);
}

/// Estimates the base delay as the time of an empty request, on the line through two samples.
void SendWindow::compare(const Sample& sample, bool slow) {
  if (reference_.bytes > 0 && clearly_differ(sample.bytes, reference_.bytes)) {
    const auto [small, large] = std::minmax(
        sample, reference_, [](const Sample& a, const Sample& b) { return a.bytes < b.bytes; });
    const double ms_per_byte = (large.ms - small.ms) / (large.bytes - small.bytes);
    const auto delay_ms = static_cast<std::int64_t>(
        std::clamp(small.ms - small.bytes * ms_per_byte, 0.0, std::min(small.ms, large.ms)));
    // Requests that overlap share one delay, so a lower estimate counts only if the link is full.
    if (slow || delay_ms > delay_ms_) delay_ms_ = delay_ms;
    reference_ = sample;
    evidence_ = Evidence::kCompared;
  } else if (evidence_ == Evidence::kProbing) {
    if (++probe_responses_ == kProbeResponsesMax) evidence_ = Evidence::kCompared;
  } else if (clearly_differ(sample.ms, reference_.ms)) {
    if (slow) delay_ms_ = 0;  // the path has changed, and a smaller window will show how
    reference_ = sample;
    evidence_ = Evidence::kNone;
  } else if (evidence_ == Evidence::kNone) {
    evidence_ = Evidence::kRepeated;
  }
}

void SendWindow::note(std::size_t own, std::size_t all, std::int64_t ms, std::int64_t throttle_ms) {
  if (own == 0) return;
  const std::size_t now = bytes();
  ms = std::max<std::int64_t>(ms + std::max<std::int64_t>(throttle_ms, 0), 1);
  has_quota_ = has_quota_ || throttle_ms > 0;
  const auto own_bytes = static_cast<double>(own);
  if (throttle_ms <= 0)
    compare({own_bytes, static_cast<double>(ms) * own_bytes / static_cast<double>(all)},
            2 * ms > span_ms());
  delay_ms_ = std::min(delay_ms_, ms);
  const bool slow = 2 * ms > span_ms();  // a faster one was too small to fill the link
  const std::size_t passes =
      all * static_cast<std::size_t>(span_ms()) / static_cast<std::size_t>(ms);
  if (evidence_ == Evidence::kProbing && throttle_ms <= 0) return;
  if (evidence_ == Evidence::kRepeated && slow && !has_quota_ && ms <= 2 * span_ms()) {
    evidence_ = Evidence::kProbing;
    probe_responses_ = 0;
    // A batch takes half of the window, and must have room for two records that fill one each.
    bytes_ = std::min(own > now ? 5 * own : 2 * now, kWindowMostBytes);
  } else if (passes > now) {
    // A quota lets a burst through before it throttles, so one fast response proves only so much.
    bytes_ = std::min({passes, now + (has_quota_ ? own / 16 : 3 * own), kWindowMostBytes});
  } else if (slow) {
    bytes_ = std::max({passes, now / 4, kWindowLeastBytes});
  }
}

}  // namespace spool::remote
