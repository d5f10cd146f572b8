#include "engine/sources/files/settle_status.h"

#include <algorithm>

#include "base/clock.h"

namespace spool {
namespace {

/// If the clock was set back to before `since_ms`, the file waits for the clock to pass it again.
std::int64_t time_left(std::int64_t since_ms, std::int64_t duration_ms) {
  const std::int64_t passed = SystemClock().now().value() - since_ms;
  return std::clamp<std::int64_t>(duration_ms - std::max<std::int64_t>(passed, 0), 0, duration_ms);
}

}  // namespace

LastChange LastChange::of(const FileVersion& version) {
  const std::int64_t now = SystemClock().now().value();
  return {std::min(version.changed_ns / 1'000'000, now), now};
}

std::int64_t LastChange::until_idle(std::int64_t ms) const {
  return time_left(stamped_ms, ms);
}

SettleStatus check_settle_status(const OpenFile& file, const FileVersion& version,
                                 const LastChange& change, std::int64_t settle_ms) {
  using State = SettleStatus::State;
  if (const std::int64_t wait = change.until_idle(settle_ms); wait > 0)
    return {State::kRecent, wait};
  const OpenFile::Writers writers = file.writers();
  if (writers == OpenFile::Writers::kSome) return {State::kOpen};
  const bool unseen = writers == OpenFile::Writers::kUnknown;
  if (const std::int64_t wait = time_left(change.seen_ms, settle_ms);
      unseen && wait > 0 && !file.is_local())
    return {State::kRecent, wait, unseen};
  // A writer may have added more before it left.
  if (!file.version().value_or(version).has_same_text(version))
    return {State::kRecent, settle_ms, unseen};
  return {State::kFinished, 0, unseen};
}

}  // namespace spool
