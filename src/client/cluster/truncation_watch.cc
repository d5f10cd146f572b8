#include "client/cluster/truncation_watch.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "client/cluster/raw_batches.h"
#include "client/cluster/read_epochs.h"
#include "record/record_checksum.h"

namespace spool::remote {
namespace {

constexpr std::int64_t kSampleEveryMs = 500;
constexpr std::int64_t kSampleAnswerMs = 3000;
/// The reader waits for the samples, for a fifth of the time at most.
constexpr std::int64_t kSamplePauseFactor = 4;
constexpr std::size_t kUnsampledRecordsMax = std::size_t{1} << 18;
constexpr std::size_t kComparedBatchBytesMax = std::size_t{1} << 30;

}  // namespace

void UnsampledRecords::note(const RecordView& record) {
  if (record.offset < from_) return;
  while (!seen_.empty() && seen_.back().offset >= record.offset)
    seen_.pop_back();
  if (seen_.size() == kUnsampledRecordsMax) {
    seen_.erase(seen_.begin(), seen_.begin() + kUnsampledRecordsMax / 2);
    overflowed_ = true;
  }
  seen_.push_back({record.offset, source_checksum(record)});
}

TruncationWatch::TruncationWatch(ClientOptions options)
    : reporter_(std::exchange(options.reporter, {})) {
  options.on_outage = nullptr;
  session_ = Session::create(options, kSampleAnswerMs, 0).value_or(nullptr);
}

std::map<TopicPartition, Error> TruncationWatch::check(const Readers& readers) {
  std::erase_if(samples_, [&](const auto& s) { return !readers.contains(s.first); });
  std::map<TopicPartition, Error> lost;
  if (readers.empty()) return lost;  // so the first sample precedes the first record
  const std::int64_t began = steady_ms();
  if (const auto done = sample(readers, lost); !done && done.error().code == Errc::kDeleted)
    for (const auto& [at, reader] : readers)
      session_->forget(at.topic);
  next_ms_ = steady_ms() + std::max(kSampleEveryMs, kSamplePauseFactor * (steady_ms() - began));
  return lost;
}

/// Compares the records from offset `from` on with the partition. Those that retention or
/// compaction have removed prove nothing.
Result<TruncationWatch::Outcome> TruncationWatch::compare(const TopicPartition& at,
                                                          const UnsampledRecords& records,
                                                          Offset from) {
  const auto& seen = records.seen_;
  auto next = std::ranges::lower_bound(seen, from, {}, &UnsampledRecords::Seen::offset);
  Outcome if_equal = records.overflowed_ ? Outcome::kUnknown : Outcome::kIntact;
  if (next == seen.end()) return if_equal;
  const auto skip_to = [&](Offset stored) {
    for (; next != seen.end() && next->offset < stored; ++next)
      if_equal = Outcome::kUnknown;
  };
  TRY_ASSIGN(const OffsetsFound starts, list_offsets(*session_, {{at, kAtStart}}, false));
  skip_to(starts.at(at));
  if (next == seen.end()) return if_equal;
  RawBatches batches(RawTopic(session_, at.topic), at.partition, next->offset,
                     seen.back().offset + 1, RawBatches::kBytes, /*read_committed=*/false);
  Decompressor decompressor;
  Buffer scratch;
  while (next != seen.end()) {
    auto fetched = batches.next();
    if (!fetched && batches.out_of_range()) return Outcome::kUnknown;
    TRY_ASSIGN(const auto batch, std::move(fetched));
    if (!batch) return Outcome::kUnknown;
    if (batch->header.count == 0) continue;
    TRY_ASSIGN(RecordIterator stored,
               open_records(*batch, decompressor, kComparedBatchBytesMax, scratch));
    for (const RecordView* r = stored.next(); r != nullptr && next != seen.end();
         r = stored.next()) {
      skip_to(r->offset);
      if (next == seen.end() || r->offset < next->offset) continue;
      if (source_checksum(*r) != next->checksum) return Outcome::kLost;
      ++next;
    }
  }
  return if_equal;
}

Result<void> TruncationWatch::sample(const Readers& readers,
                                     std::map<TopicPartition, Error>& lost) {
  std::set<std::string> unknown;
  for (const auto& [at, reader] : readers)
    if (!session_->knows_leader(at)) unknown.insert(at.topic);
  for (const std::string& topic : unknown)
    session_->forget(topic);  // it may have been created again, which TopicWatch reports
  if (!unknown.empty()) session_->find_topics({unknown.begin(), unknown.end()});
  OffsetsWanted wanted;
  for (const auto& [at, reader] : readers)
    if (session_->knows_leader(at)) wanted.emplace_back(at, kAtEnd);
  if (wanted.empty()) return {};
  std::map<TopicPartition, Epoch> epochs;
  TRY_ASSIGN(const OffsetsFound ends, list_offsets(*session_, wanted, false, &epochs));
  for (const auto& [at, when] : wanted) {
    const Sample now{epochs.at(at), ends.at(at)};
    const auto& [position, records] = readers.at(at);
    // If the first samples have failed, an election may have followed any record that was read.
    if (!samples_.contains(at) && !records->seen_.empty()) {
      if (records->seen_.back().offset >= now.high_watermark) continue;  // too short to compare
      const auto compared = compare(at, *records, Offset(0));
      if (!compared && compared.error().code != Errc::kCorrupt) continue;  // until the next sample
      const Outcome outcome = compared.value_or(Outcome::kUnknown);
      if (outcome == Outcome::kUnknown && now.leader > Epoch(0))
        reporter_.warning(
            fmt::format("the leader of {} may have changed; if one was elected uncleanly, records "
                        "that were read up to offset {} may be lost",
                        name_of(at), records->seen_.back().offset.value()));
      if (outcome == Outcome::kLost)
        lost.emplace(at, Error{Errc::kOutOfRange, 0,
                               fmt::format("{} has lost records: offsets {} to {} no longer have "
                                           "all the records that were read",
                                           name_of(at), records->seen_.front().offset.value(),
                                           records->seen_.back().offset.value())});
    }
    Sample& last = samples_.try_emplace(at, now).first->second;
    if (now.leader < last.leader) continue;  // a deposed leader has answered
    std::optional<Offset> end;
    if (last.leader >= Epoch(0) && now.leader > last.leader) {
      TRY_ASSIGN(end, RawTopic(session_, at.topic).end_of_epoch(at.partition, last.leader));
    }
    if (end && *end < position) {
      Outcome outcome = Outcome::kLost;
      if (*end >= last.high_watermark && position <= now.high_watermark) {
        const auto compared = compare(at, *records, *end);
        if (!compared && compared.error().code != Errc::kCorrupt) return fail(compared.error());
        outcome = compared.value_or(Outcome::kUnknown);
      }
      if (outcome == Outcome::kLost) lost.emplace(at, log_truncated(at, *end, position));
      if (outcome == Outcome::kUnknown)
        reporter_.warning(fmt::format(
            "{}-{} has a new leader; if it was elected uncleanly, records that were read "
            "from offset {} on may be lost",
            at.topic, at.partition.value(), end->value()));
    }
    last = now;
    *records = {};
    records->from_ = now.high_watermark;
  }
  return {};
}

}  // namespace spool::remote
