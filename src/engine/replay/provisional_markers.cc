#include "engine/replay/provisional_markers.h"

#include <set>

#include "log/deletion/remove_segments.h"

namespace spool {
namespace {

constexpr std::int64_t kOutcomeWaitMs = 2000;
constexpr int kOutcomePollMs = 50;

bool is_provisional(const BatchView& batch) {
  constexpr std::size_t kEpochFromEnd = 5;  // Only the record's header count follows the epoch.
  return batch.header.control() && batch.header.count == 1 &&
         load_be<std::int32_t>(batch.bytes.last(kEpochFromEnd).data()) == kProvisionalEpoch;
}

/// Moves the producers whose marker is in the log from `sought` to `out`, and advances `from`.
Result<void> read_markers(Consumer& consumer, Fetcher& log, Offset& from,
                          std::set<std::int64_t>& sought, TransactionOutcomes& out) {
  TRY(consumer.load_offsets({&log}, {}));
  if (from >= log.high_watermark) return {};
  TRY(log.seek(from, Access::kStored, 1));
  while (!sought.empty() && from < log.high_watermark) {
    TRY_ASSIGN(const auto batch, log.next_stored(from));
    if (!batch) break;
    const BatchHeader& header = batch->header;
    from = header.next_offset();
    if (!header.control() || header.count == 0 || sought.erase(header.producer_id) == 0) continue;
    TRY_ASSIGN(const std::int16_t type, control_type(*batch));
    out.committed[header.producer_id] = type == kControlCommit;
  }
  log.close();
  return {};
}

}  // namespace

Result<Offset> end_of_copied(const LogEnv& env, const PartitionPlace& place,
                             const PartitionView& view) {
  Offset end = view.log_end;
  for (; end > view.local_start; end = end - 1) {
    Cursor cursor(env, place, end - 1, kBatchHeaderBytes);
    TRY_ASSIGN(const Cursor::Step step, next_whole(cursor));
    if (step == Cursor::Step::kEnd || cursor.batch().header.next_offset() != end ||
        !is_provisional(cursor.batch()))
      break;
  }
  return end;
}

Result<void> remove_provisional_markers(const LogEnv& env, Appender& appender, Offset end) {
  if (appender.next_offset() == end) return {};
  TRY_ASSIGN(const std::string saved, free_cut_name(env.fs, appender.place(), end));
  TRY(appender.cut_back(end));
  return unlink_if_there(env.fs, saved);
}

Result<TransactionOutcomes> find_outcomes(Consumer& consumer, Admin& admin, const TopicInfo& topic,
                                          Offset from, const std::vector<OpenTransaction>& open) {
  TransactionOutcomes out;
  std::set<std::int64_t> sought;
  for (const OpenTransaction& transaction : open)
    sought.insert(transaction.producer.id);
  const PartitionId partition = open.front().at.partition;
  const auto log = consumer.fetcher(topic, partition);
  TRY(read_markers(consumer, *log, from, sought, out));
  for (const std::int64_t until = steady_ms() + kOutcomeWaitMs;
       !sought.empty() && steady_ms() < until;) {
    (void)wait_for({}, kOutcomePollMs);
    TRY_ASSIGN(const auto listed, admin.list_transactions(topic, {partition}, /*required=*/false));
    // The log is read after the list. If it still has no marker, the coordinator meant the same
    // transaction.
    TRY(read_markers(consumer, *log, from, sought, out));
    if (!listed) continue;
    for (const OpenTransaction& transaction : *listed)
      if (!transaction.id.empty() && sought.erase(transaction.producer.id) > 0)
        out.committed[transaction.producer.id] =
            transaction.state == kafka::TxnState::kPrepareCommit;
  }
  out.complete = sought.empty();
  return out;
}

}  // namespace spool
