#include "client/cluster/transaction_markers.h"

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "protocol/messages/offsets.h"
#include "protocol/messages/producers.h"

namespace spool::remote {
namespace {

using kafka::ErrorCode;
using kafka::TxnProducer;

/// A broker that is stopping still answers. A repair at that time could time out, and so abort.
constexpr std::int64_t kBeforeRepairMs = 2000;
/// Unstable offsets may be those of another member's transaction, which no repair ends.
constexpr int kOffsetRepairsMax = 3;
/// The only one that has require_stable and asks for a single group.
constexpr std::int16_t kStableOffsetsVersion = 7;

Error marker_missing(const TransactionParts& open) {
  return {Errc::kUnreachable, 0,
          fmt::format("{}: the cluster has ended a transaction without writing its marker",
                      open.partitions.empty() ? "group '" + open.offsets->group + "'"
                                              : name_of(*open.partitions.begin()))};
}

}  // namespace

/// One try, with one request for each leader.
Result<std::map<TopicPartition, Offset>> TransactionMarkers::ask_leaders(
    const TxnProducer& producer, const std::set<TopicPartition>& partitions) {
  std::map<std::int32_t, kafka::DescribeProducersRequest> requests;
  for (const TopicPartition& at : partitions) {
    if (unchecked_.contains(at.topic)) continue;
    const auto node = session_.leader_id(at);
    if (!node && (node.error().code == Errc::kNotFound || node.error().code == Errc::kDeleted))
      continue;
    TRY(node);
    auto& topics = requests[*node].topics;
    if (topics.empty() || topics.back().name != at.topic) topics.push_back({at.topic, {}});
    topics.back().partition_indexes.push_back(at.partition.value());
  }
  std::vector<client::Connection*> asked;
  for (const auto& [node, request] : requests) {
    TRY_ASSIGN(client::Connection* const leader, session_.broker(node));
    if (leader->version_of(kafka::ApiKey::kDescribeProducers) < 0) continue;
    TRY(leader->send(request, client::kNewest));
    asked.push_back(leader);
  }
  std::map<TopicPartition, Offset> out;
  for (client::Connection* const leader : asked) {
    TRY_ASSIGN(const auto told, leader->receive<kafka::DescribeProducersResponse>());
    for (const auto& topic : told.topics)
      for (const auto& p : topic.partitions) {
        const TopicPartition at{std::string(topic.name), PartitionId(p.partition_index)};
        if (is_passing(p.error_code)) TRY(check_code(p.error_code, name_of(at)));
        if (p.error_code != ErrorCode::kNone && !may_pass(p.error_code))
          unchecked_.insert(at.topic);
        for (const auto& active : p.active_producers)
          if (active.producer_id == producer.id && active.producer_epoch <= producer.epoch &&
              active.current_txn_start_offset >= 0)
            out[at] = Offset(active.current_txn_start_offset);
      }
  }
  return out;
}

Result<std::map<TopicPartition, Offset>> TransactionMarkers::open_from(
    const TxnProducer& producer, const std::set<TopicPartition>& partitions) {
  return session_.retry([&] { return ask_leaders(producer, partitions); });
}

/// One try.
Result<bool> TransactionMarkers::is_unstable(const TransactionParts::Offsets& offsets) {
  TRY_ASSIGN(client::Connection* const coordinator, session_.group_coordinator(offsets.group));
  if (coordinator->version_of(kafka::ApiKey::kOffsetFetch) < kStableOffsetsVersion) return false;
  kafka::OffsetFetchRequest request;
  request.group_id = offsets.group;
  request.topics->push_back({offsets.sample.topic, {offsets.sample.partition.value()}});
  request.require_stable = true;
  TRY(coordinator->send(request, kStableOffsetsVersion));
  TRY_ASSIGN(const auto told, coordinator->receive<kafka::OffsetFetchResponse>());
  if (told.error_code == ErrorCode::kUnstableOffsetCommit) return true;
  if (is_passing(told.error_code))
    TRY(check_code(told.error_code, fmt::format("group '{}'", offsets.group)));
  return !told.topics.empty() && !told.topics.front().partitions.empty() &&
         told.topics.front().partitions.front().error_code == ErrorCode::kUnstableOffsetCommit;
}

Result<TransactionParts> TransactionMarkers::open_parts(const TxnProducer& producer,
                                                        const TransactionParts& parts) {
  TransactionParts out;
  TRY_ASSIGN(const auto open, open_from(producer, parts.partitions));
  for (const auto& [at, first] : open)
    out.partitions.insert(at);
  if (!parts.offsets) return out;
  TRY_ASSIGN(const bool unstable, session_.retry([&] { return is_unstable(*parts.offsets); }));
  if (unstable) out.offsets = parts.offsets;
  return out;
}

Result<TransactionParts> TransactionMarkers::missing(const TxnProducer& producer,
                                                     const TransactionParts& parts) {
  TRY_ASSIGN(TransactionParts open, open_parts(producer, parts));
  if (open.empty()) return open;
  TRY(back_off(kBeforeRepairMs, session_.options().give_up));
  TRY(session_.recover(marker_missing(open)));  // asks for the leaders again
  return open_parts(producer, open);
}

Result<void> TransactionMarkers::repair(const TxnProducer& producer, bool commit,
                                        TransactionParts parts) {
  const std::int64_t began = steady_ms();
  for (int repairs = 0;; ++repairs) {
    if (repairs == kOffsetRepairsMax) parts.offsets.reset();
    TRY_ASSIGN(parts, missing(producer, parts));
    if (parts.empty()) return {};
    if (repairs == 0)
      session_.options().reporter.event(marker_missing(parts).summary() + "; ending it again");
    else if (steady_ms() - began > session_.patience_ms())
      return fail(marker_missing(parts));
    TRY(end_again(producer, commit, parts));
  }
}

Result<void> TransactionMarkers::end_again(const TxnProducer& producer, bool commit,
                                           const TransactionParts& parts) {
  if (!parts.partitions.empty()) TRY(transactions_.add(producer, parts.partitions));
  if (parts.offsets) TRY(transactions_.add_group(producer, parts.offsets->group));
  TRY(transactions_.end(producer, commit));
  return transactions_.end(producer, commit);  // waits for the markers
}

Result<void> TransactionMarkers::end_offsets(const TxnProducer& producer, bool commit,
                                             const TransactionParts::Offsets& offsets) {
  TRY(open_parts(producer, {{}, offsets}));  // waits until the group has a coordinator
  return end_again(producer, commit, {{}, offsets});
}

Result<void> TransactionMarkers::confirm(const TxnProducer& producer, bool commit,
                                         const TransactionParts& parts) {
  TRY_ASSIGN(TransactionParts open, open_parts(producer, parts));
  if (open.empty()) return {};
  // A repeated EndTxn succeeds only once the coordinator is done with the markers. It also fails if
  // another producer has taken the ID since, which matters only if one is missing.
  if (auto ended = transactions_.end(producer, commit);
      !ended && recovery_of(ended.error().code) != Recovery::kNewEpoch)
    return ended;
  return repair(producer, commit, std::move(open));
}

}  // namespace spool::remote
