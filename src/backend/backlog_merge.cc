#include "backend/backlog_merge.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool {
namespace {

constexpr std::int64_t kMergeRoundBytes = std::int64_t{4} << 20;
/// A record counts as this much more than its value.
constexpr std::int64_t kMergedRecordBytes = 128;
constexpr std::int64_t kLeaderCheckMs = 1000;

}  // namespace

bool BacklogMerge::is_needed(const std::vector<PartitionReader*>& readers) {
  return std::ranges::count_if(readers, [](const PartitionReader* r) {
           return r->position() < std::min(r->limit(), r->fetcher->last_stable);
         }) > 1;
}

BacklogMerge::BacklogMerge(Consumer& consumer, const std::vector<PartitionReader*>& readers,
                           TimeMerge::TimeOf time_of)
    : consumer_(consumer),
      readers_(readers),
      merge_(readers, {}, TimeMerge::Ties::kLowerPartition, Access::kBacklog) {
  merge_.time_of = std::move(time_of);
  for (PartitionReader* reader : readers) {
    reader->close();
    if (reader->end == kNoLimit)
      reader->end = std::max(reader->fetcher->last_stable, reader->position());
  }
}

/// If the awaited reader has no leader, all such readers of its topic leave the merge.
void BacklogMerge::drop_leaderless() {
  if (steady_ms() < next_leader_check_ms_) return;
  const auto topic = consumer_.find_topic(merge_.awaited()->at().topic);
  next_leader_check_ms_ = steady_ms() + kLeaderCheckMs;
  if (!topic) return;  // the fetcher finds out why
  const auto is_leaderless = [&](const PartitionReader* reader) {
    const auto found = topic->replicas.find(reader->at().partition);
    return reader->at().topic == topic->name && !reader->finished &&
           found != topic->replicas.end() && found->second.leader < 0;
  };
  if (!is_leaderless(merge_.awaited())) return;
  const auto dropped = std::ranges::stable_partition(readers_, std::not_fn(is_leaderless));
  consumer_.options.reporter.event(fmt::format(
      "{}{}: no leader at the moment; the remaining records follow later, out of timestamp order",
      dropped.front()->name(),
      dropped.size() > 1 ? fmt::format(" and {} more", dropped.size() - 1) : ""));
  for (PartitionReader* reader : dropped)
    merge_.remove(*reader);
  readers_.erase(dropped.begin(), dropped.end());
}

Result<PartitionReader*> BacklogMerge::next() {
  if (round_bytes_ < kMergeRoundBytes) {
    TRY_ASSIGN(PartitionReader* const reader, merge_.next());
    if (reader != nullptr) {
      round_bytes_ += kMergedRecordBytes + std::ssize(reader->record().value.value_or(""));
      return reader;
    }
    done_ = !stalled();
    if (stalled()) drop_leaderless();
  }
  round_bytes_ = 0;
  return nullptr;
}

}  // namespace spool
