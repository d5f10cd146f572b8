#include "groups/dead_letter_counts.h"

#include <algorithm>

#include "backend/deletion/record_counter.h"
#include "log/deletion/deletion.h"

namespace spool {
namespace {

/// A row for each partition, whose `committed` is the furthest offset of any of `groups`, or else
/// the log start. Fails if a log's range is unknown.
Result<std::vector<OffsetRow>> unread_ranges(LogEnds& ends, const std::string& name,
                                             const std::vector<GroupView>& groups) {
  TRY_ASSIGN(const TopicInfo* const topic, ends.topic(name));
  std::vector<OffsetRow> out;
  if (topic == nullptr) return out;
  for (const PartitionId partition : topic->partitions) {
    const TopicPartition at{name, partition};
    TRY_ASSIGN(const auto log, ends.of(at));
    if (!log) continue;
    Offset read = log->start;
    for (const GroupView& group : groups) {
      const auto committed = group.record.offsets.find(at);
      // An offset beyond the end belongs to a log that was truncated or replaced.
      if (committed != group.record.offsets.end() && committed->second.offset <= log->end)
        read = std::max(read, committed->second.offset);
    }
    out.push_back({at, read, log->start, log->end, log->end - read, {}, {}});
  }
  return out;
}

KnownCount count_in_ranges(RecordCounter& counter, bool on_cluster, LogEnds& ends,
                           const std::vector<OffsetRow>& ranges) {
  // A cluster has to send what is counted. The other offsets count as one record each.
  constexpr std::int64_t kFetchedOffsetsMax = 1000;
  std::int64_t sum = 0;
  std::int64_t offsets = 0;
  for (const OffsetRow& range : ranges) {
    const Offset from = range.committed.value_or(Offset(0));
    const Offset to = range.log_end.value_or(from);
    Result<RecordCount> count = RecordCount{to - from};
    offsets += to - from;
    if (!on_cluster || offsets <= kFetchedOffsetsMax)
      count = counter.count(**ends.topic(range.at.topic), range.at.partition, from, to);
    if (!count) return std::nullopt;
    sum += count->value;
  }
  return sum;
}

}  // namespace

DeadLetterCounts count_dead_letters(Backend& backend, LogEnds& ends,
                                    const std::set<std::string>& topics) {
  DeadLetterCounts out;
  if (topics.empty()) return out;
  ends.load(topics);
  RecordCounter counter(backend, CountEffort::kBounded);
  for (const std::string& topic : topics) {
    const auto ranges = unread_ranges(ends, topic, {});
    out[topic] =
        ranges ? count_in_ranges(counter, backend.store() == nullptr, ends, *ranges) : std::nullopt;
  }
  return out;
}

std::map<std::string, UnreadDeadLetters> count_unread_dead_letters(
    Backend& backend, Admin& admin, LogEnds& ends, const std::set<std::string>& topics,
    const std::vector<GroupView>& groups) {
  ends.load(topics);
  RecordCounter counter(backend, CountEffort::kBounded);
  LagProbe probe(admin);
  std::map<std::string, UnreadDeadLetters> out;
  for (const std::string& topic : topics) {
    UnreadDeadLetters& letters = out[topic] = {topic, std::nullopt};
    const auto ranges = unread_ranges(ends, topic, groups);
    const auto readable = ranges ? probe.check_permission(ends, *ranges) : fail(ranges.error());
    if (!readable && readable.error().code == Errc::kDenied)
      letters.denied = readable.error().summary();
    if (!ranges) continue;
    letters.count = readable && !probe.exceeds(ends, *ranges, 0)
                        ? 0
                        : count_in_ranges(counter, backend.store() == nullptr, ends, *ranges);
  }
  return out;
}

}  // namespace spool
