#include "remote/offset_finder.h"

#include <algorithm>

#include "base/clock.h"
#include "log/lookup.h"
#include "record/compress.h"
#include "remote/raw_batches.h"
#include "remote/servers.h"

namespace spool::remote {

namespace {

/// Without an answer for so long it is librdkafka's turn.
constexpr std::int64_t kFindingMs = 2000;
/// For a look at one batch.
constexpr std::int32_t kLookBytes = std::int32_t{16} << 10;

/// The first record at or after `time`, where a server has found `found` below the stable end.
Result<Offset> pass_markers(RawTopic& topic, PartitionId partition, Offset found, Offset end,
                            TimestampMs time, const std::function<void()>& alive) {
  {
    RawBatches one(topic, partition, found, found + 1, kLookBytes);
    TRY_ASSIGN(const auto batch, one.next());
    if (!batch || !batch->header.control()) return found;
  }
  Decompressor decompressor;
  Buffer scratch;
  RawBatches batches(topic, partition, found + 1, end);
  for (;;) {
    alive();
    TRY_ASSIGN(const auto batch, batches.next());
    if (!batch) return end;
    if (batch->header.control() || batch->header.max_timestamp < time) continue;
    const auto record = first_in_batch(*batch, found, time, decompressor, scratch);
    if (!record) return batch->header.base_offset;  // one of its records it is
    if (*record) return **record;
  }
}

}  // namespace

Result<OffsetsFound> list_record_offsets(RawTopic& topic, const OffsetsWanted& wanted, bool stable,
                                         const std::function<void()>& alive) {
  TRY_ASSIGN(OffsetsFound out, topic.list_offsets(wanted, stable));
  OffsetsWanted ends;
  for (const auto& [at, when] : wanted)
    if (when >= 0) ends.emplace_back(at, kAtEnd);
  if (ends.empty()) return out;
  TRY_ASSIGN(const OffsetsFound end, topic.list_offsets(ends, true));
  for (const auto& [at, when] : wanted) {
    Offset& found = out.at(at);
    if (when < 0 || found >= end.at(at)) continue;
    TRY_ASSIGN(found,
               pass_markers(topic, at.partition, found, end.at(at), TimestampMs(when), alive));
  }
  return out;
}

RawTopic* OffsetFinder::topic(const std::string& name) {
  alive_ms_ = steady_ms();
  const auto [at, fresh] = topics_.try_emplace(name);
  if (!fresh) return at->second.get();
  Client::Options options = client_.options();
  options.tell = {};
  options.give_up = [this] { return client_.gives_up() || steady_ms() - alive_ms_ > kFindingMs; };
  if (auto opened = RawTopic::open(options, name)) at->second = std::move(*opened);
  return at->second.get();
}

Result<OffsetsFound> OffsetFinder::list(const OffsetsWanted& wanted) {
  std::map<std::string, OffsetsWanted> times;
  OffsetsWanted others;
  for (const auto& each : wanted)
    (each.second < 0 ? others : times[each.first.topic]).push_back(each);
  TRY_ASSIGN(OffsetsFound out, client_.list_offsets(others));
  TRY_ASSIGN(const bool stable, resolve_read_committed(client_.resolved(), std::nullopt));
  for (const auto& [name, of_topic] : times) {
    RawTopic* const own = topic(name);
    std::optional<OffsetsFound> found;
    if (own != nullptr) {
      if (auto listed =
              list_record_offsets(*own, of_topic, stable, [this] { alive_ms_ = steady_ms(); }))
        found = std::move(*listed);
    }
    if (!found) {
      TRY_ASSIGN(found, client_.list_offsets(of_topic));
    }
    out.insert(found->begin(), found->end());
  }
  return out;
}

/// Takes another connection, and more time than our own requests.
Result<OffsetsFound> OffsetFinder::log_ends_by_client(const OffsetsWanted& ends) {
  if (client_.gives_up()) return fail(Errc::kCancelled, "cancelled");
  if (!uncommitted_) {
    Client::Options options;
    options.settings = client_.options().settings;
    options.overrides = {isolation_level(false)};
    options.give_up = client_.options().give_up;
    options.reach_ms = client_.options().reach_ms;
    TRY_ASSIGN(uncommitted_, Client::open(Client::Role::kConsumer, std::move(options)));
  }
  return uncommitted_->list_offsets(ends);
}

OffsetsFound OffsetFinder::log_ends(const std::vector<TopicPartition>& partitions) {
  std::map<std::string, OffsetsWanted> wanted;
  for (const TopicPartition& at : partitions)
    wanted[at.topic].emplace_back(at, kAtEnd);
  OffsetsFound out;
  for (const auto& [name, ends] : wanted) {
    RawTopic* const own = topic(name);
    auto listed = own != nullptr ? own->list_offsets(ends, false) : log_ends_by_client(ends);
    if (!listed && own != nullptr) listed = log_ends_by_client(ends);
    if (listed) out.insert(listed->begin(), listed->end());
  }
  return out;
}

}  // namespace spool::remote
