#include "log/producers.h"

#include <algorithm>
#include <limits>

#include "log/cursor.h"
#include "log/producer_replay.h"

namespace spool {

std::int32_t Producers::sequence_after(std::int32_t sequence, std::int32_t count) {
  constexpr std::int64_t kRange = std::int64_t{std::numeric_limits<std::int32_t>::max()} + 1;
  return static_cast<std::int32_t>((std::int64_t{sequence} + count) % kRange);
}

namespace {

/// A snapshot has the sequence of a batch's last record.
std::int32_t sequence_before(std::int32_t sequence, std::int32_t count) {
  constexpr std::int64_t kRange = std::int64_t{std::numeric_limits<std::int32_t>::max()} + 1;
  return static_cast<std::int32_t>((kRange + sequence - count) % kRange);
}

}  // namespace

Producers::Judged Producers::judge(const BatchHeader& header) const {
  if (header.producer_id < 0) return {};
  const auto at = producers_.find(header.producer_id);
  // Forgotten, with the log that it was told from: a broker believes the producer then.
  if (at == producers_.end()) return {};
  const Producer& p = at->second;
  if (header.producer_epoch < p.epoch) return {Verdict::kFenced, {}};
  if (header.producer_epoch > p.epoch)
    return {header.base_sequence == 0 ? Verdict::kAppend : Verdict::kOutOfOrder, {}};
  for (const BatchHeader& b : p.batches)
    if (b.base_sequence == header.base_sequence && b.last_offset_delta == header.last_offset_delta)
      return {Verdict::kDuplicate, b};
  if (p.batches.empty())
    return {header.base_sequence == 0 ? Verdict::kAppend : Verdict::kOutOfOrder, {}};
  const BatchHeader& last = p.batches.back();
  const std::int32_t due = sequence_after(last.base_sequence, last.last_offset_delta + 1);
  return {header.base_sequence == due ? Verdict::kAppend : Verdict::kOutOfOrder, {}};
}

bool Producers::reaches_snapshot(const BatchHeader& header) const {
  const auto at = producers_.find(header.producer_id);
  if (at == producers_.end() || at->second.epoch != header.producer_epoch ||
      at->second.batches.empty())
    return false;
  const BatchHeader& oldest = at->second.batches.front();
  // Sequences wrap, so the half of their range before a sequence counts as earlier.
  return oldest.leader_epoch < Epoch(0) &&
         sequence_before(oldest.base_sequence, header.base_sequence) <
             std::numeric_limits<std::int32_t>::max() / 2;
}

void Producers::note(const BatchHeader& placed) {
  if (placed.producer_id < 0) return;
  Producer& p = producers_[placed.producer_id];
  if (placed.producer_epoch > p.epoch) {
    p.epoch = placed.producer_epoch;
    p.batches.clear();
  }
  if (placed.control() || placed.base_sequence < 0) return;
  if (p.batches.size() == kBatchesMax) p.batches.erase(p.batches.begin());
  p.batches.push_back(placed);
}

Result<void> Producers::load(const LogEnv& env, const PartitionPlace& place, Offset upto) {
  producers_.clear();
  TRY_ASSIGN(const PartitionFiles files, list_partition(env.fs, place.dir));
  Offset from = files.segments.empty() ? Offset(0) : files.segments.front();
  for (auto at = files.snapshots.rbegin(); at != files.snapshots.rend(); ++at) {
    if (*at > upto || *at < from) continue;
    const std::string path = segment_path(place.dir, *at, kSnapshotSuffix);
    const auto text = read_file(env.fs, path);
    ProducerReplay replay;
    if (!text || !replay.load(*text, path)) continue;
    for (const auto& [id, e] : replay.producers()) {
      BatchHeader h;
      h.leader_epoch = Epoch(-1);  // a snapshot does not have it
      h.producer_id = id;
      h.producer_epoch = e.epoch;
      h.base_offset = e.last_offset + -std::int64_t{e.offset_delta};
      h.last_offset_delta = e.offset_delta;
      h.max_timestamp = e.timestamp;
      if (e.last_sequence >= 0) h.base_sequence = sequence_before(e.last_sequence, e.offset_delta);
      note(h);
    }
    from = *at;
    break;
  }
  Cursor cursor(env, place, from);
  while (cursor.next_offset() < upto) {
    TRY(env.go_on());
    TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
    if (step == Cursor::Step::kEnd) break;
    if (cursor.batch().header.base_offset >= upto) break;
    if (cursor.batch().header.base_offset >= from) note(cursor.batch().header);
  }
  return {};
}

}  // namespace spool
