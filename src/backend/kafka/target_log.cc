#include "backend/kafka/target_log.h"

#include <fmt/format.h>

#include "backend/kafka/broker_restores.h"
#include "base/check.h"
#include "base/clock.h"
#include "client/cluster/offset_finder.h"
#include "client/cluster/raw_batches.h"
#include "client/cluster/retry.h"
#include "client/rdkafka/reader.h"

namespace spool {
namespace {

constexpr std::int32_t kWitnessFetchBytes = 1024;
constexpr std::size_t kWitnessBatchBytesMax = std::size_t{1} << 30;
constexpr int kTargetPollMs = 50;
constexpr std::uint64_t kMarkerChecksum = 0;

}  // namespace

Result<std::map<TopicPartition, Offset>> TargetLog::offsets(
    const std::vector<TopicPartition>& partitions, Edge edge,
    std::map<TopicPartition, Epoch>* epochs) {
  const std::int64_t when = edge == Edge::kStart ? remote::kAtStart : remote::kAtEnd;
  if (!session_) return backend_.list_offsets(partitions, when, edge == Edge::kLastStable);
  remote::OffsetsWanted wanted;
  for (const TopicPartition& at : partitions)
    wanted.emplace_back(at, when);
  return remote::list_offsets(*session_, wanted, edge == Edge::kLastStable, epochs);
}

bool TargetLog::take_reconnected() {
  std::int64_t now = 0;
  if (session_) {
    now = session_->disconnections();
  } else if (const auto client = backend_.client()) {
    now = (*client)->disconnections();
  }
  return std::exchange(disconnections_, now) != now;
}

Result<StoredBatches::Bounds> TargetLog::bounds(const TopicInfo& topic, PartitionId partition) {
  CHECK(session_);
  if (!session_->has_topic(topic.name)) TRY(session_->find_topic(topic.name));
  const TopicPartition at{topic.name, partition};
  TRY_ASSIGN(const auto starts, offsets({at}, Edge::kStart));
  TRY_ASSIGN(const auto ends, offsets({at}, Edge::kEnd));
  return Bounds{starts.at(at), ends.at(at)};
}

Result<void> TargetLog::read(const TopicInfo& topic, PartitionId partition, Offset from,
                             const Visit& visit) {
  constexpr std::int32_t kReadFetchBytes = 256 << 10;
  TRY_ASSIGN(const Bounds log, bounds(topic, partition));
  from = std::max(from, log.start);
  if (from >= log.end) return {};
  remote::RawBatches batches({session_, topic.name}, partition, from, log.end, kReadFetchBytes,
                             false);
  for (;;) {
    TRY_ASSIGN(const auto batch, batches.next());
    if (!batch) return {};
    TRY_ASSIGN(const bool more, visit(*batch));
    if (!more) return {};
  }
}

Result<Restores> TargetLog::restores(const std::string& topic) {
  if (!session_) return {};
  return session_->retry([&] { return ask_restores(*session_, topic); });
}

Result<std::optional<Offset>> TargetLog::end_of_epoch(const TopicPartition& at, Epoch epoch) {
  if (!session_ || epoch < Epoch(0)) return std::nullopt;
  return remote::RawTopic(session_, at.topic).end_of_epoch(at.partition, epoch);
}

/// Waits until no open transaction hides the offset.
Result<void> TargetLog::await_stable(const TopicPartition& at, Offset offset) {
  for (const std::int64_t since = steady_ms();;) {
    TRY_ASSIGN(const auto stable, offsets({at}, Edge::kLastStable));
    if (stable.at(at) > offset) return {};
    if (steady_ms() - since > backend_.options().write_patience_ms)
      return fail(Errc::kUnreachable,
                  fmt::format("cannot tell whether offset {} of {} was committed while a "
                              "transaction is open at offset {}",
                              offset.value(), remote::name_of(at), stable.at(at).value()));
    TRY(remote::back_off(kTargetPollMs, backend_.options().give_up));
  }
}

void TargetLog::expect(const TopicPartition& at, Offset offset) {
  if (session_)
    expected_.try_emplace({at, offset}, remote::RawTopic(session_, at.topic), at.partition, offset,
                          offset + 1, kWitnessFetchBytes, true, remote::Reading::kBeside);
}

Result<std::optional<std::uint64_t>> TargetLog::record_at(const TopicPartition& at, Offset offset,
                                                          bool committed) {
  const auto ahead = committed ? expected_.extract({at, offset}) : decltype(expected_)::node_type();
  if (committed && !ahead) TRY(await_stable(at, offset));
  if (!session_) return read_by_librdkafka(at, offset, committed);
  std::optional<remote::RawBatches> own;
  remote::RawBatches& batches =
      ahead ? ahead.mapped()
            : own.emplace(remote::RawTopic(session_, at.topic), at.partition, offset, offset + 1,
                          kWitnessFetchBytes, committed);
  const auto batch = committed ? batches.next_committed() : batches.next();
  if (!batch && batch.error().code != Errc::kOutOfRange) return fail(batch.error());
  if (!batch || !*batch) return std::nullopt;
  Decompressor decompressor;
  Buffer scratch;
  TRY_ASSIGN(RecordIterator records,
             open_records(**batch, decompressor, kWitnessBatchBytesMax, scratch));
  while (const RecordView* const r = records.next())
    if (r->offset == offset) return std::optional(record_checksum(r->key, r->value));
  return std::nullopt;
}

Result<std::optional<std::uint64_t>> TargetLog::read_by_librdkafka(const TopicPartition& at,
                                                                   Offset offset, bool committed) {
  TRY_ASSIGN(const auto reader, remote::Reader::open({backend_.options(), committed, 1, 1}));
  TRY(reader->start(at, offset, 0, true));
  for (const std::int64_t since = steady_ms();;) {
    if (reader->client().gives_up()) return fail(Errc::kCancelled, "cancelled");
    if (steady_ms() - since > backend_.options().write_patience_ms)
      return fail(Errc::kUnreachable, remote::name_of(at) + ": the cluster returns no records");
    const auto message = reader->next_of(at, kTargetPollMs);
    if (message == nullptr) continue;
    const remote::Arrival arrival = remote::arrival_of(*message);
    const Offset arrived(message->offset);
    if (arrival == remote::Arrival::kProblem)
      return fail(remote::problem_of(reader->client().rd(), *message));
    if (arrival == remote::Arrival::kEnd && arrived <= offset) continue;  // a new leader lags
    // librdkafka skips markers.
    if (!committed && arrival != remote::Arrival::kGone && arrived > offset &&
        !backend_.may_compact(at.topic))
      return std::optional(kMarkerChecksum);
    if (arrival != remote::Arrival::kRecord || arrived != offset) return std::nullopt;
    remote::MessageView view(reader->client().rd());
    const RecordView& record = view.of(*message, false);
    return std::optional(record_checksum(record.key, record.value));
  }
}

Result<TargetLog::Search> TargetLog::find_producer(const TopicPartition& at, Offset from, Offset to,
                                                   std::int64_t producer_id, std::int64_t job,
                                                   std::int64_t& budget) {
  Search out;
  out.complete = session_ && producer_id >= 0;
  if (!out.complete) return out;
  remote::RawBatches batches({session_, at.topic}, at.partition, from, to);
  while (!out.found && out.complete) {
    const auto batch = batches.next_committed();
    if (batch && !*batch) break;
    if (!batch && batch.error().code != Errc::kDenied && batch.error().code != Errc::kOutOfRange)
      return fail(batch.error());
    out.complete = batch && (budget -= (*batch)->header.size()) > 0;
    if (batch && ((*batch)->header.producer_id & ~kSourceIdBits) == job)
      out.found = (*batch)->header.base_offset;
    if (!batch || !(*batch)->header.transactional()) continue;
    if ((*batch)->header.producer_id == producer_id) out.found = (*batch)->header.base_offset;
    out.others = true;
  }
  return out;
}

}  // namespace spool
