#include "backend/kafka/moved_job.h"

#include <fmt/format.h>

#include "backend/unsaved_tail.h"

namespace spool {

std::string moved_transactional_id(const ResumeFile& file) {
  return fmt::format("{}spool-{}{:016x}", file.options.transactional_prefix,
                     file.options.kind == ResumeKind::kReplay ? "replay-" : "",
                     file.state().next_producer_id & ~kSourceIdBits);
}

Result<void> move_to_cluster(ResumeFile& file, TargetLog& log,
                             const std::vector<TopicInfo>& targets) {
  TRY(settle_by_markers(log, file, targets));
  UnsavedTail tail(log, file, true);
  for (const TopicInfo& topic : targets)
    TRY(tail.add_target(topic));
  TargetProgress& point = file.target();
  // A program's results may be sealed, although none of them is stored.
  const bool interrupted = tail.has_unpassed(file.input()) || file.input().program;
  for (auto& [at, end] : point.ends) {
    if (interrupted) point.unsaved[at] = end.offset;
    end = tail.end_of(at);
    if (const auto last = std::exchange(end.last, std::nullopt)) {
      TRY_ASSIGN(const auto checksum, log.record_at(at, last->offset, false));
      if (checksum) end.last = Witness{last->offset, *checksum};
    }
  }
  point.count = tail.count();
  file.move_to_cluster(moved_transactional_id(file));
  return {};
}

}  // namespace spool
