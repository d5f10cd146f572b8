#include "backend/kafka/moved_job.h"

#include <fmt/format.h>

#include "backend/resume/uncheckpointed_tail.h"
#include "backend/transactional_id.h"

namespace spool {
namespace {

/// Commands in a directory share the producer ids of transactions, and a broker does not show the
/// job's count of commits. So any transaction beyond the checkpoint may be from a later run, as
/// may what was trimmed, or is hidden by an open transaction.
Result<void> warn_of_later_transactions(const ResumeFile& file, TargetLog& log,
                                        const TopicInfo& topic) {
  constexpr std::int64_t kNobody = INT64_MAX;
  const auto& saved = file.state().done.target.ends;
  std::vector<TopicPartition> partitions;
  for (const PartitionId partition : topic.partitions)
    partitions.push_back({topic.name, partition});
  TRY_ASSIGN(const auto starts, log.offsets(partitions, TargetLog::Edge::kStart));
  TRY_ASSIGN(const auto ends, log.offsets(partitions, TargetLog::Edge::kEnd));
  TRY_ASSIGN(const auto stable, log.offsets(partitions, TargetLog::Edge::kLastStable));
  for (const auto& [at, end] : ends) {
    const Offset from = saved.contains(at) ? saved.at(at).offset : Offset(0);
    if (end <= from + 1) continue;  // a transaction has a record and a marker
    if (starts.at(at) <= from + 1 && stable.at(at) >= end) {
      std::int64_t budget = INT64_MAX;
      TRY_ASSIGN(const auto search, log.find_producer(at, std::max(from, starts.at(at)), end,
                                                      kNobody, kNobody, budget));
      if (!search.others) continue;
    }
    file.reporter().warning(
        fmt::format("cannot tell who has written to {} since '{}' was saved", remote::name_of(at),
                    file.options.path),
        {"if that file was restored or copied, records are stored a second time"});
    break;
  }
  return {};
}

}  // namespace

Result<void> move_to_cluster(ResumeFile& file, TargetLog& log,
                             const std::vector<TopicInfo>& targets) {
  TRY(resolve_commit_by_markers(log, file, targets));
  UncheckpointedTail tail(log, file, true);
  for (const TopicInfo& topic : targets)
    TRY(tail.add_target(topic));
  for (const TopicInfo& topic : targets)
    TRY(warn_of_later_transactions(file, log, topic));
  TargetProgress& point = file.target();
  // A program's results may be sealed, although none of them is stored.
  const bool interrupted = tail.has_found_beyond(file.input()) || file.input().program;
  for (auto& [at, end] : point.ends) {
    if (interrupted) point.unsaved[at] = end.offset;
    end = tail.end_of(at);
    if (const auto last = std::exchange(end.last, std::nullopt)) {
      TRY_ASSIGN(const auto checksum, log.record_at(at, last->offset, false));
      end.last = Witness{last->offset, checksum.value_or(kUnknownRecord)};
    }
  }
  point.count = tail.count();
  file.move_to_cluster(moved_transactional_id(file.options.transactional_prefix, file.state()));
  return {};
}

}  // namespace spool
