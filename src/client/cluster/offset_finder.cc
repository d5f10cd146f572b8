#include "client/cluster/offset_finder.h"

#include <algorithm>
#include <list>
#include <set>
#include <span>

#include "base/clock.h"
#include "client/cluster/raw_batches.h"
#include "client/cluster/servers.h"
#include "log/lookup.h"
#include "protocol/messages/list_offsets.h"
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

/// What one ListOffsets request to each leader asks for, and the answers so far.
struct OffsetLookup {
  OffsetsWanted wanted;
  bool stable = false;
  OffsetsFound found = {};
  std::map<TopicPartition, Epoch>* epochs = nullptr;
};

using RequestsByLeader = std::map<std::int32_t, kafka::ListOffsetsRequest>;

/// The requests borrow from `lookup`, and leave out the partitions that are `done`.
Result<RequestsByLeader> requests_for(Session& session, const OffsetLookup& lookup,
                                      const OffsetsFound& done) {
  RequestsByLeader by_leader;
  for (const auto& [at, when] : lookup.wanted) {
    if (done.contains(at)) continue;
    TRY_ASSIGN(const std::int32_t node, session.leader_id(at));
    auto& request = by_leader[node];
    request.replica_id = -1;
    request.isolation_level = lookup.stable ? 1 : 0;
    if (request.topics.empty() || request.topics.back().name != at.topic)
      request.topics.push_back({at.topic, {}});
    request.topics.back().partitions.push_back({at.partition.value(), -1, when});
  }
  return by_leader;
}

Result<void> receive_offsets(client::Connection& leader, OffsetLookup& lookup) {
  TRY_ASSIGN(const auto told, leader.receive<kafka::ListOffsetsResponse>());
  for (const auto& topic : told.topics)
    for (const auto& p : topic.partitions) {
      const TopicPartition at{std::string(topic.name), PartitionId(p.partition_index)};
      if (p.error_code == kafka::ErrorCode::kKafkaStorageError)
        return fail(Errc::kUnreachable,
                    name_of(at) + ": the broker cannot read its disk or tiered storage");
      if (p.error_code != kafka::ErrorCode::kNone)
        return check_code(p.error_code, name_of(at), {on_topic("DESCRIBE", at.topic)});
      lookup.found[at] = Offset(p.offset);
      if (lookup.epochs != nullptr) (*lookup.epochs)[at] = Epoch(p.leader_epoch);
    }
  return {};
}

/// One try, which pipelines the lookups on each leader's connection. It ends at the first error, so
/// a partition that the last lookup has found has all its answers from one try, and is done.
Result<void> try_lookups(Session& session, std::span<OffsetLookup> lookups) {
  // Finding a leader may take a Metadata request, so it must precede the first send.
  std::vector<RequestsByLeader> requests;
  for (const OffsetLookup& lookup : lookups) {
    TRY_ASSIGN(requests.emplace_back(), requests_for(session, lookup, lookups.back().found));
  }
  std::vector<std::pair<client::Connection*, OffsetLookup*>> asked;
  for (std::size_t i = 0; i < lookups.size(); ++i)
    for (const auto& [node, request] : requests[i]) {
      TRY_ASSIGN(client::Connection* const leader, session.broker(node));
      TRY(leader->send(request));
      asked.emplace_back(leader, &lookups[i]);
    }
  for (const auto& [leader, lookup] : asked)
    TRY(receive_offsets(*leader, *lookup));
  return {};
}

/// The lookups all name the same partitions. On success each has an answer for all of them.
Result<void> run_lookups(Session& session, std::span<OffsetLookup> lookups) {
  TRY(session.retry([&] { return try_lookups(session, lookups); }));
  for (const OffsetLookup& lookup : lookups)
    for (const auto& [at, when] : lookup.wanted)
      if (!lookup.found.contains(at) || (when == kAtEnd && lookup.found.at(at) < Offset(0)))
        return fail(Errc::kIo, "the broker's response has no offset for " + name_of(at));
  return {};
}

}  // namespace

OffsetsWanted all_at(const std::vector<TopicPartition>& partitions, std::int64_t when) {
  OffsetsWanted wanted;
  for (const TopicPartition& at : std::set(partitions.begin(), partitions.end()))
    wanted.emplace_back(at, when);
  return wanted;
}

Result<LogBounds> list_bounds(Session& session, const std::vector<TopicPartition>& partitions,
                              bool stable) {
  const OffsetsWanted ends = all_at(partitions, kAtEnd);
  std::vector<OffsetLookup> lookups{{all_at(partitions, kAtStart), false}, {ends, false}};
  if (stable) lookups.push_back({ends, true});
  TRY(run_lookups(session, lookups));
  LogBounds out{lookups[0].found, lookups[1].found, lookups.back().found};
  // As in list_offsets(), a log that reports no start is empty.
  for (auto& [at, start] : out.starts)
    if (start < Offset(0)) start = out.high_watermarks[at];
  return out;
}

Result<OffsetsFound> list_offsets(Session& session, const OffsetsWanted& wanted, bool stable,
                                  std::map<TopicPartition, Epoch>* epochs) {
  OffsetLookup lookup{wanted, stable, {}, epochs};
  TRY(run_lookups(session, {&lookup, 1}));
  OffsetsFound out = std::move(lookup.found);
  OffsetsWanted newer;  // than any record
  for (const auto& [at, when] : wanted)
    if (out.at(at) < Offset(0)) newer.emplace_back(at, kAtEnd);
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
