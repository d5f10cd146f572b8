#include "client/cluster/offset_finder.h"

#include <algorithm>
#include <list>

#include "base/clock.h"
#include "client/cluster/raw_batches.h"
#include "client/cluster/servers.h"
#include "kafka/messages/list_offsets.h"
#include "log/lookup.h"
#include "record/compress.h"

namespace spool::remote {

namespace {

/// For a look at one batch.
constexpr std::int32_t kLookBytes = std::int32_t{16} << 10;

/// The first record at or after `time`, where a server has found the marker at `found`.
Result<Offset> pass_markers(const RawTopic& topic, PartitionId partition, Offset found, Offset end,
                            TimestampMs time) {
  Decompressor decompressor;
  Buffer scratch;
  RawBatches batches(topic, partition, found + 1, end);
  for (;;) {
    TRY_ASSIGN(const auto batch, batches.next());
    if (!batch) return std::min(batches.position(), end);
    if (batch->header.control() || batch->header.max_timestamp < time) continue;
    const auto record = first_in_batch(*batch, found, time, decompressor, scratch);
    if (!record) return batch->header.base_offset;  // one of its records it is
    if (*record) return **record;
  }
}

}  // namespace

Result<OffsetsFound> list_offsets(Session& session, const OffsetsWanted& wanted, bool stable,
                                  std::map<TopicPartition, Epoch>* epochs) {
  OffsetsFound out;
  // Each try asks for the partitions that have no answer yet.
  const auto ask = [&]() -> Result<void> {
    std::map<std::int32_t, kafka::ListOffsetsRequest> by_leader;
    for (const auto& [at, when] : wanted) {
      if (out.contains(at)) continue;
      TRY_ASSIGN(const std::int32_t node, session.leader_id(at));
      auto& request = by_leader[node];
      request.replica_id = -1;
      request.isolation_level = stable ? 1 : 0;
      if (request.topics.empty() || request.topics.back().name != at.topic)
        request.topics.push_back({at.topic, {}});
      request.topics.back().partitions.push_back({at.partition.value(), -1, when});
    }
    std::vector<client::Connection*> asked;
    for (const auto& [node, request] : by_leader) {
      TRY_ASSIGN(asked.emplace_back(), session.broker(node));
      TRY(asked.back()->send(request));
    }
    for (client::Connection* leader : asked) {
      TRY_ASSIGN(const auto told, leader->receive<kafka::ListOffsetsResponse>());
      for (const auto& topic : told.topics)
        for (const auto& p : topic.partitions) {
          const TopicPartition at{std::string(topic.name), PartitionId(p.partition_index)};
          if (p.error_code == kafka::ErrorCode::kKafkaStorageError)
            return fail(Errc::kUnreachable,
                        name_of(at) + ": the broker cannot read its disk or tiered storage");
          if (p.error_code != kafka::ErrorCode::kNone)
            return check_code(p.error_code, name_of(at), {on_topic("DESCRIBE", at.topic)});
          out[at] = Offset(p.offset);
          if (epochs != nullptr) (*epochs)[at] = Epoch(p.leader_epoch);
        }
    }
    return {};
  };
  TRY(session.retry(ask));
  OffsetsWanted newer;  // than any record
  for (const auto& [at, when] : wanted) {
    if (!out.contains(at) || (when == kAtEnd && out.at(at) < Offset(0)))
      return fail(Errc::kIo, "the broker's response has no offset for " + name_of(at));
    if (out.at(at) < Offset(0)) newer.emplace_back(at, kAtEnd);
  }
  if (newer.empty()) return out;
  TRY_ASSIGN(auto ends, list_offsets(session, newer, stable));
  ends.merge(out);
  return ends;
}

Result<OffsetsFound> list_record_offsets(const std::shared_ptr<Session>& session,
                                         const OffsetsWanted& wanted, bool stable) {
  TRY_ASSIGN(OffsetsFound out, list_offsets(*session, wanted, stable));
  OffsetsWanted ends;
  for (const auto& [at, when] : wanted)
    if (when >= 0) ends.emplace_back(at, kAtEnd);
  if (ends.empty()) return out;
  TRY_ASSIGN(const OffsetsFound end, list_offsets(*session, ends, true));
  std::list<RawBatches> looks;
  const auto needs_look = [&](const auto& w) {
    return w.second >= 0 && out.at(w.first) < end.at(w.first);
  };
  for (const auto& w : wanted)
    if (needs_look(w))
      looks.emplace_back(RawTopic(session, w.first.topic), w.first.partition, out.at(w.first),
                         out.at(w.first) + 1, kLookBytes, true, Reading::kBeside);
  for (const auto& w : wanted) {
    if (!needs_look(w)) continue;
    const auto& [at, when] = w;
    TRY_ASSIGN(const auto batch, looks.front().next());
    const bool marker = batch && batch->header.control();
    looks.pop_front();
    if (!marker) continue;
    TRY_ASSIGN(out.at(at), pass_markers(RawTopic(session, at.topic), at.partition, out.at(at),
                                        end.at(at), TimestampMs(when)));
  }
  return out;
}

}  // namespace spool::remote
