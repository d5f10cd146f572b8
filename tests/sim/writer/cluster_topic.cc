#include "cluster_topic.h"

#include "record/builder.h"
#include "record/rewriter.h"

namespace spool::sim {

void ClusterTopic::Partition::note(const std::string& batch) {
  const BatchView view = view_of(batch);
  const BatchHeader& h = view.header;
  end = h.next_offset();
  producers.note(h);
  if (!h.control()) {
    if (h.transactional()) open.try_emplace(h.producer_id, h.base_offset);
    return;
  }
  const auto ended = open.extract(h.producer_id);
  if (ended && must(control_type(view)) == kControlAbort)
    aborted.push_back({h.producer_id, ended.mapped(), h.base_offset});
}

Offset ClusterTopic::Partition::stable() const {
  Offset out = end;
  for (const auto& [producer_id, first] : open)
    out = std::min(out, first);
  return std::max(out, start);
}

const std::string& ClusterTopic::Partition::visible(const std::string& batch) const {
  const auto left = compacted.find(view_of(batch).header.base_offset);
  return left == compacted.end() ? batch : left->second;
}

std::pair<std::int32_t, Offset> ClusterTopic::Partition::end_of_epoch(std::int32_t wanted) const {
  if (wanted == epoch) return {epoch, end};
  const auto next = epoch_starts.upper_bound(wanted);
  if (wanted < 0 || next == epoch_starts.end()) return {-1, Offset(-1)};
  return {next == epoch_starts.begin() ? wanted : std::prev(next)->first, next->second};
}

ClusterTopic::ClusterTopic(World& world, std::string topic, int partitions, int brokers)
    : name(std::move(topic)),
      id(Uuid::from({1, 2, static_cast<std::uint8_t>(name.front())})),
      world_(world),
      brokers_(brokers) {
  while (size() < partitions)
    add_partition();
}

void ClusterTopic::add_partition() {
  partitions_.emplace_back().leader = world_.pick(0, brokers_ - 1);
}

std::vector<Record> ClusterTopic::readable(int partition) {
  const Partition& p = at(partition);
  std::vector<std::string> left;
  for (const std::string& batch : p.batches)
    if (!p.visible(batch).empty()) left.push_back(p.visible(batch));
  std::vector<Record> out = committed_records(left);
  std::erase_if(out, [&](const Record& r) { return r.offset < p.start; });
  return out;
}

void ClusterTopic::append(int partition, std::string batch) {
  Partition& p = at(partition);
  place_batch(bytes_of(batch), p.end, Epoch(p.epoch));
  const BatchHeader h = view_of(batch).header;
  world_.trace("{}-{} has {} at {} to {}, by producer {} epoch {}", name, partition,
               h.control() ? "a marker" : "records", p.end.value(), h.last_offset().value(),
               h.producer_id, h.producer_epoch);
  p.note(p.batches.emplace_back(std::move(batch)));
}

void ClusterTopic::trim(int partition) {
  Partition& p = at(partition);
  p.start = std::min(p.start + world_.pick(0, 40), p.stable());
  world_.trace("{}-{} starts at {}", name, partition, p.start.value());
  auto& starts = p.epoch_starts;
  while (starts.size() > 1 && std::next(starts.begin())->second <= p.start)
    starts.erase(starts.begin());
  starts.begin()->second = std::max(starts.begin()->second, p.start);
}

/// Everything stable but the last batch, which stands for the active segment. A marker goes once
/// its transaction has no records left.
void ClusterTopic::compact(int partition) {
  Partition& p = at(partition);
  const Offset stable = p.stable();
  std::map<std::string, Offset, std::less<>> newest;
  for (const Record& r : history(partition))
    if (r.offset < stable) newest[r.key] = r.offset;
  std::map<std::int64_t, bool> has_records;
  static BatchRewriter rewriter;
  for (const std::string& batch : p.batches) {
    const BatchHeader h = view_of(batch).header;
    if (h.next_offset() > stable || h.next_offset() == p.end) break;
    if (h.control()) {
      if (!std::exchange(has_records[h.producer_id], false)) p.compacted[h.base_offset].clear();
      continue;
    }
    if (p.visible(batch).empty()) continue;
    bool any = false;
    rewriter.begin(h, std::nullopt);
    each_record(batch, [&](const RecordView& r) {
      const auto found = newest.find(r.key.value_or(""));
      if (found == newest.end() || found->second != r.offset) return;
      rewriter.add(r);
      any = has_records[h.producer_id] = true;
    });
    p.compacted[h.base_offset] = any ? as_text(must(rewriter.finish())) : "";
  }
}

void ClusterTopic::empty_tail(int partition) {
  Partition& p = at(partition);
  if (p.batches.empty() || p.stable() < p.end) return;
  const auto tail = std::span(p.batches).subspan(pick_cut(world_, p.batches));
  world_.trace("{}-{} has no batches from {} on", name, partition,
               view_of(tail.front()).header.base_offset.value());
  for (const std::string& batch : tail)
    p.compacted[view_of(batch).header.base_offset].clear();
}

bool ClusterTopic::truncate(int partition) {
  Partition& p = at(partition);
  if (p.batches.empty()) return false;
  const std::size_t cut = pick_cut(world_, p.batches);
  if (view_of(p.batches[cut]).header.base_offset < p.start) return false;
  cut_back(partition, cut);
  return true;
}

bool ClusterTopic::lose_uncommitted(int partition, std::int64_t producer_id,
                                    std::int16_t producer_epoch) {
  const Partition& p = at(partition);
  std::vector<std::size_t> cuts;
  for (std::size_t i = 0; i < p.batches.size(); ++i) {
    const BatchHeader h = view_of(p.batches[i]).header;
    if (h.control()) {
      cuts.clear();  // a transaction that lost its marker would stay open for ever
    } else if (h.producer_id == producer_id && h.producer_epoch == producer_epoch) {
      cuts.push_back(i);
    }
  }
  if (cuts.empty()) return false;
  cut_back(partition, cuts[world_.pick<std::size_t>(0, cuts.size() - 1)]);
  return true;
}

void ClusterTopic::cut_back(int partition, std::size_t cut) {
  Partition& p = at(partition);
  const Offset end = view_of(p.batches[cut]).header.base_offset;
  world_.trace("{}-{} ends at {}", name, partition, end.value());
  for (const std::string& batch : std::span(p.batches).subspan(cut)) {
    const BatchHeader h = view_of(batch).header;
    p.lost_epochs[h.producer_id] = std::max(p.lost_epochs[h.producer_id], h.producer_epoch);
  }
  p.batches.resize(cut);
  p.compacted.erase(p.compacted.lower_bound(end), p.compacted.end());
  p.end = end;
  p.producers = {};
  p.open.clear();
  p.aborted.clear();
  for (const std::string& batch : p.batches)
    p.note(batch);
  elect(partition);
}

void ClusterTopic::elect(int partition) {
  Partition& p = at(partition);
  std::erase_if(p.epoch_starts, [&](const auto& e) { return e.second >= p.end; });
  p.epoch_starts[++p.epoch] = p.end;
  p.leader = -1;
  world_.after(world_.chance(70) ? 0 : world_.pick<std::int64_t>(1, kElectionMaxMs), [this, &p] {
    if (!p.restarting) p.leader = world_.pick(0, brokers_ - 1);
  });
}

void ClusterTopic::restart(int partition, std::int64_t ms) {
  Partition& p = at(partition);
  world_.inject(Fault::kSkipMarker, fmt::format("{}-{} restarts for {} ms", name, partition, ms));
  p.restarting = true;
  const std::int64_t shutdown_ms = world_.chance(50) ? 0 : world_.pick<std::int64_t>(1, kSecond);
  world_.after(shutdown_ms, [this, partition] { elect(partition); });
  world_.after(shutdown_ms + ms, [this, &p] {
    p.restarting = false;
    p.leader = world_.pick(0, brokers_ - 1);
  });
}

}  // namespace spool::sim
