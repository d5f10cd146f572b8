#include "consume/cluster_runs.h"

#include <algorithm>

#include <fmt/format.h>

#include "format/record_output.h"
#include "remote/raw_batches.h"

namespace spool {

namespace {

constexpr std::size_t kSentBytesMax = std::size_t{1} << 30;
constexpr std::int32_t kFewBytes = std::int32_t{64} << 10;
/// Without an answer for so long it is librdkafka's turn.
constexpr std::int64_t kAloneMs = 2000;

}  // namespace

remote::Client::Options ClusterRuns::client() const {
  remote::Client::Options out = cluster_.client();
  out.tell = {};
  const std::int64_t patience = std::min(cluster_.common.timeout_ms.value_or(kAloneMs), kAloneMs);
  out.give_up = [this, patience] {
    return pending_signal() != 0 || steady_ms() - last_batch_ms_ > patience;
  };
  return out;
}

Result<remote::RawTopic*> ClusterRuns::topic(const std::string& name) {
  last_batch_ms_ = steady_ms();
  if (!topic_ || topic_->name() != name) {
    TRY_ASSIGN(topic_, remote::RawTopic::open(client(), name));
    if (ids_.emplace(name, topic_->id()).first->second != topic_->id())
      return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted, and made again", name));
  }
  return topic_.get();
}

Result<std::vector<ClusterLane>> ClusterRuns::lanes(const std::string& name,
                                                    const ConsumeOptions& options,
                                                    const Tell& tell) {
  TRY_ASSIGN(remote::RawTopic* const topic, this->topic(name));
  TopicInfo info;
  info.name = name;
  info.partitions = topic->partitions();
  TRY_ASSIGN(const auto chosen, choose_partitions(info, options));
  std::vector<ClusterLane> out;
  for (const PartitionId p : chosen)
    out.emplace_back().at = {name, p};
  std::vector<ClusterLane*> all;
  for (ClusterLane& lane : out)
    all.push_back(&lane);
  remote::OffsetsWanted ends;
  for (const ClusterLane& lane : out)
    ends.emplace_back(lane.at, remote::kAtEnd);
  TRY_ASSIGN(const auto log_ends, topic->list_offsets(ends, false));
  TRY(find_spans(
      [&](const auto& wanted) {
        return remote::list_record_offsets(*topic, wanted, true,
                                           [this] { last_batch_ms_ = steady_ms(); });
      },
      log_ends, options, all, false, tell));
  tell_open(log_ends, options, all, tell);
  return out;
}

/// `whole`: all records of the batch that the lane wants were printed.
bool ClusterRuns::print_batch(ClusterLane& lane, const BatchView& batch, const Heard& heard,
                              std::int64_t& records, bool& whole) {
  auto opened = open_records(batch, decompressor_, kSentBytesMax, scratch_);
  if (!opened) return true;
  const auto print_one = [&] {
    ++records;
    return output_.flush_if_full();
  };
  const bool all =
      batch.header.base_offset >= lane.position && batch.header.next_offset() <= lane.limit();
  if (all && !heard.each) {
    if (!print_values(*opened, printer_, output_, [] {}, print_one)) return false;
  } else {
    while (const RecordView* record = opened->next()) {
      if (record->offset < lane.position || record->offset >= lane.limit()) continue;
      if (heard.each) {
        ++records;
        if (!heard.each(lane, batch.header, *record)) return false;
      } else {
        printer_.print_plain(record->value, opened->block_end(), output_.block());
        if (!print_one()) return false;
      }
    }
  }
  whole = opened->ok();
  return true;
}

Result<bool> ClusterRuns::print(ClusterLane& lane, const Heard& heard) {
  // Whether the rest is for who goes on there.
  const auto passes = [](const Error& error) -> Result<bool> {
    return error.code == Errc::kDeleted ? Result<bool>(fail(error)) : true;
  };
  const auto topic = this->topic(lane.at.topic);
  if (!topic) return passes(topic.error());
  remote::RawBatches batches(**topic, lane.at.partition, lane.position, lane.log_end,
                             heard.few ? kFewBytes : remote::RawBatches::kBytes);
  while (lane.position < lane.limit()) {
    const auto batch = batches.next_committed();
    if (!batch) return passes(batch.error());
    if (!*batch) {  // the rest are markers, aborted, or compacted away
      lane.position = lane.limit();
      return true;
    }
    last_batch_ms_ = steady_ms();
    std::int64_t records = 0;
    bool whole = false;
    if (!print_batch(lane, **batch, heard, records, whole)) return false;
    if (!whole && records == 0) return true;
    if (!whole)
      return fail(Errc::kCorrupt, fmt::format("{}: the batch of offsets {} to {} is malformed",
                                              lane.name(), (*batch)->header.base_offset.value(),
                                              (*batch)->header.last_offset().value()));
    lane.position = std::min((*batch)->header.next_offset(), lane.limit());
    if (!heard.batch(records)) return true;
  }
  return true;
}

}  // namespace spool
