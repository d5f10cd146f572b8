#include "engine/sources/topics/group_wait_notice.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"

namespace spool {

void GroupWaitNotice::update(const std::list<ConsumedPartition>& partitions, Consumer& consumer,
                             const std::string& group) {
  using State = ConsumedPartition::State;
  const bool owns = std::ranges::any_of(partitions, [](const auto& p) {
    return p.state == State::kAssigned ||
           (p.owned() && p.progress() == ConsumedPartition::Progress::kOpen);
  });
  const char* what = nullptr;
  const bool waits = !owns && !consumer.instance_id_is_held();
  if (waits && !consumer.fully_assigned()) {
    what =
        "to assign partitions; a member that is busy or was killed delays that, and so does a "
        "coordinator that is down or has a full disk";
  } else if (waits &&
             std::ranges::count(partitions, State::kUnassigned, &ConsumedPartition::state) > 0) {
    what = "to have a partition for this member, or to finish; other members have the partitions";
  }
  if (std::exchange(waiting_for_, what) == what) return;
  waiting_.reset();
  if (steady_ms() - std::exchange(idle_since_ms_, INT64_MAX) >= LongWait::kReportedAfterMs)
    reported_idle_ = true;
  if (what == nullptr) return;
  Level level = consumer.fully_assigned() ? Level::kRoutine : Level::kWarning;
  // A worker that was added to speed up a queue would stay idle for ever, without a word.
  if (level == Level::kRoutine && consumer.options.follow) {
    if (reported_idle_) return;
    level = Level::kEvent;
    idle_since_ms_ = steady_ms();
  }
  // In a deploy, the old members first finish their jobs, or their sessions time out.
  constexpr std::int64_t kDeployMs = 60'000;
  waiting_.emplace(
      fmt::format("group '{}' {}", group, what), level,
      level == Level::kWarning && consumer.options.follow ? kDeployMs : LongWait::kReportedAfterMs);
}

}  // namespace spool
