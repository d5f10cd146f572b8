#include "backend/partition_reader.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "client/open_transaction.h"
#include "record/record_checksum.h"

namespace spool {
namespace {

/// A healthy producer commits sooner.
constexpr std::int64_t kHeldUpMs = 5000;
/// Kafka's default transaction.timeout.ms.
constexpr std::int64_t kStuckTransactionMs = 60'000;

/// Also if its age cannot be learnt. Records may have any timestamp, so those count only where no
/// coordinator tells of the transaction. That may have just ended it, which a second look shows.
bool has_stuck_transaction(Fetcher& fetcher, Offset first) {
  for (int look = 0; look < 2; ++look) {
    const auto open = fetcher.open_transactions();
    if (!open) break;
    const auto found = std::ranges::find_if(*open, [&](const auto& t) { return t.first <= first; });
    if (found == open->end()) return false;
    const TimestampMs began = found->began.value_or(found->since);
    if (began.value() > SystemClock().now().value() - kStuckTransactionMs) return false;
    if (found->began) break;
  }
  return true;
}

}  // namespace

Result<void> PartitionReader::open(Offset from, Access access, std::size_t peers) {
  close();
  position_ = from;
  finished = caught_up = false;
  if (from >= limit()) {
    finish();
    return {};
  }
  fetcher->expect(from, limit(), access);
  TRY(fetcher->seek(from, access, peers));
  open_ = fetcher->ready = true;
  return {};
}

void PartitionReader::close() {
  if (!open_) return;
  position_ = position();
  batch_ = {};
  detached_.reset();
  open_ = false;
  fetcher->close();
}

Result<std::optional<std::uint64_t>> PartitionReader::checksum_at(Offset offset) {
  const auto range = std::tuple(end, until, until_time);
  std::tie(end, until, until_time) = std::tuple(offset + 1, kNoLimit, std::nullopt);
  auto checksum = [&]() -> Result<std::optional<std::uint64_t>> {
    TRY(open(offset, Access::kScan, 1));
    TRY_ASSIGN(const bool found, next());
    if (!found || record().offset != offset) return std::nullopt;
    return source_checksum(record());
  }();
  close();
  std::tie(end, until, until_time) = range;
  rewind(start);
  return checksum;
}

void PartitionReader::park() {
  if (!open_ || detached_ || !between_batches()) return;
  batch_ = {};
  fetcher->park();
}

void PartitionReader::detach(std::size_t bytes, std::size_t peers) {
  Buffer copy;
  RecordIterator records = batch_.rest->copy_from_current(bytes, copy);
  if (copy.size() > 2 * bytes) return close();
  detached_ =
      std::make_unique<Detached>(Detached{batch(), std::move(copy), std::move(records), peers});
  record_ = detached_->records.next();
  batch_ = {Fetcher::Status::kRecords, &detached_->header, record_, &detached_->records};
  fetcher->close();
}

Result<void> PartitionReader::next_run(BatchRun& run) {
  if (!open_ || !between_batches() || reads_singly()) return {};
  if (position() >= limit()) {
    finish();
    return {};
  }
  batch_ = {};
  caught_up = false;
  return fetcher->next_run(limit(), run);
}

Offset PartitionReader::position() const {
  const bool ask = open_ && !detached_ && between_batches();
  return std::min(ask ? std::max(position_, fetcher->position()) : position_, limit());
}

void PartitionReader::finish() {
  finished = caught_up = true;
  const Offset log_end = fetcher->high_watermark;
  if (limit() >= log_end && !(until_is_offset && until <= log_end)) fetcher->reached_log_end();
}

void PartitionReader::report_open_transaction(Offset first) {
  if (std::exchange(reported_transaction_, true)) return;
  const Reporter& reporter = options_.reporter;
  if (!reporter.shows(Level::kEvent)) return;
  const bool stuck = options_.follow || has_stuck_transaction(*fetcher, first);
  reporter.report(
      {stuck ? Level::kEvent : Level::kRoutine,
       fmt::format("{}: a transaction is open at offset {}; later records are not shown{}", name(),
                   first.value(), options_.follow ? " until it ends" : "")});
}

void PartitionReader::note_open_transaction(Offset first) {
  if (!options_.follow) return report_open_transaction(first);
  if (reported_transaction_ || (transaction_ && transaction_->first == first)) return;
  transaction_ = {first, std::max(first, position())};
  fetcher->recheck_ms = steady_ms() + kHeldUpMs;
}

/// After a fetch without records.
void PartitionReader::check_held_up() {
  if (!transaction_) return;
  if (position() <= std::max(transaction_->stops_at, start) &&
      fetcher->last_stable <= transaction_->first) {
    if (!caught_up) fetcher->recheck_ms = steady_ms() + kHeldUpMs;
    if (steady_ms() < fetcher->recheck_ms) return;
    report_open_transaction(transaction_->first);
  }
  transaction_.reset();
  fetcher->recheck_ms = INT64_MAX;
}

Result<bool> PartitionReader::next_batch() {
  using Status = Fetcher::Status;
  if (position() < limit()) {
    if (detached_) TRY(open(position_, Access::kMerged, detached_->peers));
    batch_ = {};
    TRY_ASSIGN(batch_, fetcher->next(end == kNoLimit ? kNoLimit : limit()));
    if (batch_.status == Status::kRecords) {
      bytes_ += batch().size();
      record_ = batch_.first;
      return accept();
    }
    if (batch_.status == Status::kOpenTransaction) note_open_transaction(batch().base_offset);
    fetcher->ready = false;
    caught_up = batch_.status != Status::kPending;
    check_held_up();
    // The offsets that are left may have no records, as at the end of a compacted topic.
    const bool range_is_stable =
        end != kNoLimit || (batch_.status == Status::kEnd && fetcher->last_stable >= limit());
    if (position() < limit() && !(range_is_stable && caught_up)) return false;
  }
  finish();
  return false;
}

}  // namespace spool
