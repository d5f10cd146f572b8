#include "engine/backup/closing.h"

#include "engine/backup/staged_partition.h"

namespace spool::backup {

using client::TxnLog;
using kafka::TxnState;

Result<std::vector<client::OpenTransaction>> unfinished_transactions(Store& store,
                                                                     const PartitionPlace& place) {
  std::optional<TxnLog::All> none(std::in_place);
  return client::open_transactions(store, place, none, /*thorough=*/false);
}

Result<void> append_markers(const LogEnv& env, PartitionPlace place,
                            const std::vector<TxnMarker>& markers) {
  if (markers.empty()) return {};
  place.config = {.segment_bytes = INT32_MAX, .segment_ms = INT64_MAX};
  place.config_now = nullptr;
  Appender appender(env, std::move(place));
  for (const TxnMarker& marker : markers)
    TRY(appender.append(marker_batch(marker, env.clock.now()).mutable_bytes()));
  return appender.sync();
}

namespace {

Result<void> close_partition(Store& staging, const PartitionPlace& place,
                             std::optional<TxnLog::All>& decided) {
  if (!staging.env().fs.stat(place.dir)) return {};
  TRY_ASSIGN(const auto open,
             client::open_transactions(staging, place, decided, /*thorough=*/false));
  if (open.empty()) return {};
  std::vector<TxnMarker> markers;
  for (const client::OpenTransaction& transaction : open) {
    TxnMarker& marker = markers.emplace_back(abort_marker(transaction));
    if (transaction.id.empty()) continue;
    marker.producer_epoch = decided->at(transaction.id).record.producer.epoch;
    marker.commit = transaction.state == TxnState::kPrepareCommit;
  }
  TRY(begin_additions(staging.env(), place));
  return append_markers(staging.env(), place, markers);
}

}  // namespace

Result<void> close_staged_transactions(Store& staging) {
  TxnLog log(staging);
  TRY_ASSIGN(std::optional<TxnLog::All> open, log.all());
  std::erase_if(*open, [](const auto& entry) { return !entry.second.record.open(); });
  for (auto& [id, known] : *open) {
    if (known.record.prepared()) continue;
    known.record.state = TxnState::kPrepareAbort;
    known.record.client_version = 0;
    ++known.record.producer.epoch;  // fences its producer
  }
  TRY_ASSIGN(const auto topics, staging.list_topics());
  for (const TopicInfo& topic : topics)
    for (const PartitionId partition : topic.partitions) {
      const PartitionPlace place = staging.place(topic, partition);
      if (topic.name != kafka::kTransactionTopic) {
        TRY(close_partition(staging, place, open));
      } else if (!open->empty()) {
        TRY(begin_additions(staging.env(), place));
      }
    }
  for (auto& [id, known] : *open) {
    known.record.complete(kafka::TxnTime(staging.env().clock.now().value()));
    TRY(log.put(id, known.record, known.at, /*synced=*/false));
  }
  return {};
}

}  // namespace spool::backup
