#include "engine/sources/topics/backlog.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool {

bool has_several_backlogs(const std::vector<PartitionReader*>& readers) {
  return std::ranges::count_if(readers, [](const PartitionReader* r) {
           return r->position() < std::min(r->limit(), r->fetcher->last_stable);
         }) > 1;
}

void bound_backlogs(const std::vector<PartitionReader*>& readers) {
  for (PartitionReader* reader : readers) {
    reader->close();
    if (reader->end == kNoLimit)
      reader->end = std::max(reader->fetcher->last_stable, reader->position());
  }
}

void drop_leaderless(Consumer& consumer, TimeMerge& merge, std::vector<PartitionReader*>& readers) {
  const auto topic = consumer.find_topic(merge.awaited()->at().topic);
  if (!topic) return;  // The fetcher finds out why.
  const auto is_leaderless = [&](const PartitionReader* reader) {
    const auto found = topic->replicas.find(reader->at().partition);
    return reader->at().topic == topic->name && !reader->finished &&
           found != topic->replicas.end() && found->second.leader < 0;
  };
  if (!is_leaderless(merge.awaited())) return;
  const auto dropped = std::ranges::stable_partition(readers, std::not_fn(is_leaderless));
  consumer.options.reporter.event(fmt::format(
      "{}{}: no leader at the moment; the remaining records follow later, out of timestamp order",
      dropped.front()->name(),
      dropped.size() > 1 ? fmt::format(" and {} more", dropped.size() - 1) : ""));
  for (PartitionReader* reader : dropped)
    merge.remove(*reader);
  readers.erase(dropped.begin(), dropped.end());
}

}  // namespace spool
