#include "reading/topic_tail.h"

#include <algorithm>
#include <deque>
#include <queue>
#include <utility>

#include "backend/signals.h"

namespace spool {
namespace {

/// The records that the first scans of all partitions keep, and of one at least.
constexpr std::int64_t kTailKept = std::int64_t{1} << 16;
constexpr std::int64_t kTailKeptMin = 16;
/// Later scans of a partition keep up to so many times more, to save round trips.
constexpr std::int64_t kTailGrowthMax = 8;
/// A scan takes at most so many more offsets than records, for transaction markers.
constexpr std::int64_t kTailSlackMax = 1000;
/// The offsets of the first scan for matches.
constexpr std::int64_t kSearchStep = 1024;
/// As if so many were read at once, which keeps a scan from reading ahead beyond its end.
constexpr std::size_t kSearchPeers = 16;

/// Goes through a partition from its end backwards, by scanning one block after another.
class BackwardReader final : public RecordTimes {
 public:
  /// Without a `decoder`, every record matches.
  BackwardReader(PartitionReader& reader, std::int64_t kept, RecordDecoder* decoder)
      : reader_(reader),
        log_(*reader.fetcher),
        decoder_(decoder),
        kept_(decoder != nullptr ? std::min(kept, kSearchStep) : kept),
        kept_max_(kept * kTailGrowthMax),
        from_(reader.start),
        unscanned_end_(std::min(log_.last_stable, reader.until)) {
    reader.start = std::max(from_, unscanned_end_);
  }

  /// Lets the first scans of all partitions share their requests.
  void expect(std::int64_t wanted) {
    if (wanted > 0 && unscanned_end_ > first())
      log_.expect(block_start(first_step(wanted)), unscanned_end_, Access::kScan);
  }
  /// Whether there is a last(). Up to `wanted` more records will be taken.
  Result<bool> has_record(std::int64_t wanted) {
    if (!block_.empty()) return true;
    // Offsets may have gaps, so it may take several steps back.
    for (std::int64_t step = first_step(wanted); block_.empty() && unscanned_end_ > first();
         step *= 2) {
      if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
      const Offset from = block_start(step);
      TRY(decoder_ != nullptr ? search(from) : log_.scan(from, unscanned_end_, *this));
      unscanned_end_ = std::ssize(block_) == kept_ ? block_.front().time.offset : from;
    }
    kept_ = std::min(2 * kept_, kept_max_);
    return !block_.empty();
  }
  [[nodiscard]] const RecordTime& last() const { return block_.back().time; }
  void take_all() { reader_.start = first(); }
  /// Whether it was a match. A record that is skipped is read again too, for its warning.
  bool take_last() {
    const auto [time, verdict] = block_.back();
    block_.pop_back();
    filtered_ = verdict == Verdict::kFiltered ? filtered_ + 1 : 0;
    if (filtered_ == 0) reader_.start = time.offset;
    return verdict == Verdict::kWanted;
  }
  /// The records that were taken, and lie before the reader's start.
  [[nodiscard]] std::int64_t filtered() const { return filtered_; }

  void offer(const RecordTime& record) override {
    if (std::ssize(block_) == kept_) block_.pop_front();
    block_.push_back({record, Verdict::kWanted});
  }
  [[nodiscard]] bool wants(TimestampMs /*timestamp*/) const override { return true; }

 private:
  using Verdict = Printer::Verdict;
  struct Judged {
    RecordTime time;
    Verdict verdict;
  };

  Result<void> search(Offset from) {
    const Offset end = std::exchange(reader_.end, unscanned_end_);
    TRY(reader_.open(from, Access::kScan, kSearchPeers));
    for (;;) {
      TRY_ASSIGN(const bool got, reader_.next());
      if (!got) break;
      if (reader_.between_batches() && pending_signal() != 0)
        return fail(Errc::kCancelled, "cancelled");
      const auto verdict = decoder_->judge(reader_);
      if (!verdict && verdict.error().code != Errc::kInvalid) return fail(verdict.error());
      offer(reader_.time());
      // An undecodable record may be a match, so it is an error only if it is among the last ones.
      if (verdict) block_.back().verdict = *verdict;
    }
    reader_.close();
    reader_.rewind(from);
    reader_.end = end;
    return {};
  }
  [[nodiscard]] Offset first() const { return std::max(from_, log_.log_start); }
  [[nodiscard]] std::int64_t first_step(std::int64_t wanted) const {
    if (decoder_ != nullptr) return kept_;
    return std::min(wanted + std::min(wanted, kTailSlackMax), kept_);
  }
  /// A tiered store is slow and may be down, so it is not read while local records are left.
  [[nodiscard]] Offset block_start(std::int64_t step) const {
    const Offset floor =
        unscanned_end_ > log_.local_start ? std::max(log_.local_start, first()) : first();
    return unscanned_end_ - std::min(step, unscanned_end_ - floor);
  }

  PartitionReader& reader_;
  Fetcher& log_;
  RecordDecoder* const decoder_;
  std::int64_t filtered_ = 0;
  std::int64_t kept_;
  const std::int64_t kept_max_;
  const Offset from_;
  Offset unscanned_end_;
  std::deque<Judged> block_;
};

/// Returns the sum of BackwardReader::filtered().
Result<std::int64_t> take_from_ends(const std::vector<PartitionReader*>& readers,
                                    std::int64_t count, RecordDecoder* decoder) {
  std::deque<BackwardReader> partitions;
  for (PartitionReader* reader : readers)
    partitions
        .emplace_back(*reader, std::max(kTailKept / std::ssize(readers), kTailKeptMin), decoder)
        .expect(count);
  if (count == 0) return 0;
  const auto is_older = [](const BackwardReader* a, const BackwardReader* b) {
    return b->last() > a->last();
  };
  std::priority_queue<BackwardReader*, std::vector<BackwardReader*>, decltype(is_older)> ends;
  for (BackwardReader& partition : partitions) {
    TRY_ASSIGN(const bool any, partition.has_record(count));
    if (any) ends.push(&partition);
  }
  std::int64_t taken = 0;
  while (!ends.empty()) {
    BackwardReader* const newest = ends.top();
    ends.pop();
    if (newest->take_last() && ++taken == count) break;
    TRY_ASSIGN(const bool more, newest->has_record(count - taken));
    if (more) ends.push(newest);
  }
  std::int64_t filtered = 0;
  for (BackwardReader& partition : partitions) {
    if (taken < count && decoder == nullptr) partition.take_all();
    filtered += partition.filtered();
  }
  return filtered;
}

}  // namespace

Result<void> start_at_tail(const std::vector<PartitionReader*>& readers, std::int64_t count) {
  std::int64_t offsets = 0;
  for (const PartitionReader* reader : readers)
    offsets += std::max<std::int64_t>(reader->fetcher->last_stable - reader->start, 0);
  if (count < offsets) TRY(take_from_ends(readers, count, nullptr));
  return {};
}

Result<void> start_near_end(const std::vector<PartitionReader*>& readers,
                            const ConsumeOptions& options, RecordDecoder& decoder,
                            Account& account) {
  if (options.tail) return start_at_tail(readers, *options.tail);
  if (!options.last) return {};
  TRY_ASSIGN(const std::int64_t filtered, take_from_ends(readers, *options.last, &decoder));
  account.take(filtered);
  account.filter(filtered);
  return {};
}

}  // namespace spool
