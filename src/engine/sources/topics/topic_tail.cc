#include "engine/sources/topics/topic_tail.h"

#include <algorithm>
#include <deque>
#include <queue>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "backend/signals.h"
#include "format/human_numbers.h"

namespace spool {
namespace {

/// The first scans of all partitions keep this many records together, but each keeps a minimum.
constexpr std::int64_t kTailKept = std::int64_t{1} << 16;
constexpr std::int64_t kTailKeptMin = 16;
/// Later scans of a partition keep up to so many times more, to save round trips.
constexpr std::int64_t kTailGrowthMax = 8;
/// A scan takes at most so many more offsets than records, for transaction markers.
constexpr std::int64_t kTailSlackMax = 1000;
/// The first scan for the matches of --last covers at most this many offsets.
constexpr std::int64_t kSearchStep = 1024;
/// A scan claims to be one of this many readers, which keeps it from reading ahead beyond its end.
constexpr std::size_t kSearchPeers = 16;
/// A broker also sends what follows a block, so longer steps download less twice.
constexpr std::int64_t kClusterStepGrowth = 4;
/// A longer tail is not fetched before its topic's turn, since it would take memory from the
/// others.
constexpr std::int64_t kShortTailOffsets = 1000;

std::int64_t first_kept(std::int64_t partitions) {
  return std::max(kTailKept / partitions, kTailKeptMin);
}

/// Goes through a partition from its end backwards, by scanning one block of offsets after another.
/// Selecting a record moves the start of the PartitionReader back to it.
class BackwardReader final : public RecordTimes {
 public:
  /// Without a `decoder`, every record matches. At most `count` matches will be selected, and
  /// probably `share`. The memory is divided among the `partitions` of all topics.
  BackwardReader(PartitionReader& reader, std::int64_t count, std::int64_t share,
                 std::int64_t partitions, RecordDecoder* decoder)
      : reader_(reader),
        log_(*reader.fetcher),
        decoder_(decoder),
        wanted_(count),
        kept_(decoder != nullptr ? std::min(first_kept(partitions), kSearchStep)
                                 : first_kept(partitions)),
        kept_max_(first_kept(partitions) * kTailGrowthMax),
        step_(first_step(share)),
        stable_end_(log_.last_stable),
        from_(reader.start),
        unscanned_end_(std::min(log_.last_stable, reader.until)) {
    reader.start = std::max(from_, unscanned_end_);
  }

  [[nodiscard]] Fetcher& log() const { return log_; }
  /// Returns whether another block may have a match that is wanted, and there is room for it.
  [[nodiscard]] bool may_scan() const {
    return unscanned_end_ > first() && held_matches_ < wanted_ && std::ssize(held_) < kept_ / 4;
  }
  [[nodiscard]] bool must_scan() const { return held_.empty() && may_scan(); }
  /// Lets the next scans of several partitions share their requests.
  void expect() { log_.expect(block_start(), unscanned_end_, Access::kScan); }
  Result<void> scan() {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    const Offset from = block_start();
    TRY(decoder_ != nullptr ? search(from) : log_.scan(from, unscanned_end_, *this));
    const bool full = std::ssize(block_) == kept_;
    // Offsets may have gaps, so it may take several steps back to find a record.
    const bool grows = block_.empty() || (decoder_ != nullptr && log_.on_cluster() && !full);
    const std::int64_t scanned_offsets =
        std::min(unscanned_end_ - from, INT64_MAX / kClusterStepGrowth);
    unscanned_end_ = full ? block_.front().first : from;
    held_matches_ += std::ranges::count(block_, Verdict::kWanted, &Run::verdict);
    for (; !block_.empty(); block_.pop_back())
      held_.push_front(block_.back());
    kept_ = std::min(2 * kept_, kept_max_);
    step_ = grows ? scanned_offsets * (log_.on_cluster() ? kClusterStepGrowth : 2) : usual_step();
    return {};
  }

  [[nodiscard]] bool has_last() const {
    return wanted_ > 0 && !held_.empty() && held_.back().first >= from_;
  }
  [[nodiscard]] const RecordTime& last() const { return held_.back().oldest; }
  /// Among equal timestamps, the record nearest to its partition's end is probably the newest.
  [[nodiscard]] auto recency() const {
    return std::tuple(last().timestamp, last().offset - stable_end_, last().partition);
  }
  /// Selects the last held record, and returns whether it was a match. A bad record that is skipped
  /// is read again too, for its warning.
  bool select_last() {
    const Run run = held_.back();
    held_.pop_back();
    if (run.verdict == Verdict::kFiltered) {
      (end_ ? filtered_before_ : filtered_after_) += run.records;
      return false;
    }
    filtered_before_ = 0;
    reader_.start = run.first;
    if (!end_) end_ = run.first + 1;
    if (run.verdict != Verdict::kWanted) return false;
    --held_matches_;
    --wanted_;
    return true;
  }
  void select_all() { reader_.start = first(); }
  /// Keeps the search from going below this offset.
  void stop_at(Offset offset) { from_ = std::max(from_, offset); }
  /// Ends the reader at its last match, unless it `follows`. Returns the records that were
  /// filtered out, and lie outside its range.
  std::int64_t finish(bool follows) {
    if (end_ && follows) return filtered_before_;
    if (end_ && filtered_after_ > 0) reader_.until = *end_;
    return filtered_before_ + filtered_after_;
  }

  void offer(const RecordTime& record) override { add(record, Verdict::kWanted); }
  [[nodiscard]] bool wants(TimestampMs /*timestamp*/) const override { return true; }

 private:
  using Verdict = RecordDecoder::Verdict;
  /// One record, or consecutive ones that are filtered out.
  struct Run {
    RecordTime oldest;
    Offset first;
    std::int32_t records;
    Verdict verdict;
  };

  void add(const RecordTime& record, Verdict verdict) {
    if (verdict == Verdict::kFiltered && !block_.empty() && block_.back().verdict == verdict &&
        block_.back().records < INT32_MAX) {
      Run& run = block_.back();
      if (run.oldest > record) run.oldest = record;
      ++run.records;
      return;
    }
    if (std::ssize(block_) == kept_) block_.pop_front();
    block_.push_back({record, record.offset, 1, verdict});
  }
  Result<void> search(Offset from) {
    const Offset end = std::exchange(reader_.end, unscanned_end_);
    TRY(reader_.open(from, Access::kScan, kSearchPeers));
    for (;;) {
      TRY_ASSIGN(const bool got, reader_.next());
      if (!got) break;
      if (reader_.between_batches() && pending_signal() != 0)
        return fail(Errc::kCancelled, "cancelled");
      TRY_ASSIGN(const Verdict verdict, decoder_->decide(reader_));
      // An undecodable record may be a match, so it is an error only if it is among the last ones.
      add(reader_.time(), verdict == Verdict::kUnknown ? Verdict::kWanted : verdict);
    }
    reader_.close();
    reader_.rewind(from);
    reader_.end = end;
    return {};
  }
  [[nodiscard]] Offset first() const { return std::max(from_, log_.log_start); }
  [[nodiscard]] std::int64_t usual_step() const {
    if (decoder_ != nullptr) return kept_;
    const std::int64_t missing = std::clamp<std::int64_t>(wanted_ - held_matches_, 1, kept_);
    return std::min(missing + std::min(wanted_, kTailSlackMax), kept_);
  }
  /// A long tail is usually spread evenly, so the first scan takes little more than its `share`.
  /// A short one is scanned whole in each partition, which costs less than another round trip.
  [[nodiscard]] std::int64_t first_step(std::int64_t share) const {
    return std::min(usual_step(), std::min(share, kept_) + 2 * kTailSlackMax);
  }
  /// A tiered store is slow and may be down, so it is not read while local records are left.
  [[nodiscard]] Offset block_start() const {
    const Offset floor =
        unscanned_end_ > log_.local_start ? std::max(log_.local_start, first()) : first();
    const std::int64_t left = unscanned_end_ - floor;
    // On a cluster, a short rest is not worth another round.
    return (log_.on_cluster() ? left / 2 : left) < step_ ? floor : unscanned_end_ - step_;
  }

  PartitionReader& reader_;
  Fetcher& log_;
  RecordDecoder* const decoder_;
  std::int64_t wanted_;
  std::int64_t held_matches_ = 0;
  std::int64_t kept_;
  const std::int64_t kept_max_;
  std::int64_t step_;
  const Offset stable_end_;
  Offset from_;
  Offset unscanned_end_;
  std::deque<Run> block_;      ///< The current scan has found these.
  std::deque<Run> held_;       ///< These are scanned, and not selected yet.
  std::optional<Offset> end_;  ///< The last record to be read again is just below this offset.
  std::int64_t filtered_before_ = 0;
  std::int64_t filtered_after_ = 0;
};

/// Moves the starts of each topic's readers back, until they cover its last `count` matches. The
/// topics take each step together, so that they share the requests to a cluster.
class TailSearch {
 public:
  struct Topic {
    std::deque<BackwardReader> partitions;
    std::int64_t selected = 0;
    TimestampMs oldest{INT64_MAX};  ///< of the selected matches
    bool may_scan = true;           ///< in the current step
  };

  TailSearch(const ReadersByTopic& readers, std::int64_t count, RecordDecoder* decoder)
      : count_(count) {
    std::int64_t all = 0;
    for (const auto& [name, partitions] : readers)
      all += std::ssize(partitions);
    for (const auto& [name, partitions] : readers)
      for (PartitionReader* reader : partitions)
        topics[name].partitions.emplace_back(*reader, count, count / std::ssize(partitions), all,
                                             decoder);
  }

  /// Selects `count` matches, each time from the partition that ends with the greatest timestamp.
  /// If timestamps are in order, these are the result.
  Result<void> select_newest(Topic& topic) {
    const auto is_older = [](const BackwardReader* a, const BackwardReader* b) {
      return a->recency() < b->recency();
    };
    std::priority_queue<BackwardReader*, std::vector<BackwardReader*>, decltype(is_older)> ends;
    for (BackwardReader& partition : topic.partitions) {
      TRY_ASSIGN(const bool any, has_record(partition));
      if (any) ends.push(&partition);
    }
    while (!ends.empty()) {
      BackwardReader* const newest = ends.top();
      ends.pop();
      if (const TimestampMs time = newest->last().timestamp; newest->select_last()) {
        topic.oldest = std::min(topic.oldest, time);
        if (++topic.selected == count_) break;
      }
      TRY_ASSIGN(const bool more, has_record(*newest));
      if (more) ends.push(newest);
    }
    topic.may_scan = false;
    return {};
  }

  /// Selects the matches that an old record at the end of their partition has hidden. A match
  /// cannot be among the last if it precedes the first record that is newer than the oldest
  /// selected one of its topic.
  Result<void> select_hidden(Consumer& consumer) {
    Consumer::PartitionTimes times;
    for (auto& [name, topic] : topics) {
      topic.may_scan = topic.oldest.value() >= 0 && topic.oldest.value() != INT64_MAX;
      for (const BackwardReader& partition : topic.partitions)
        if (topic.may_scan && (partition.has_last() || partition.may_scan()))
          times.emplace_back(&partition.log(), TimestampMs(topic.oldest.value() + 1));
    }
    TRY_ASSIGN(const auto newer, consumer.offsets_for_times(times));
    for (auto& [name, topic] : topics)
      for (BackwardReader& partition : topic.partitions)
        if (const auto found = newer.find(partition.log().at); found != newer.end())
          partition.stop_at(found->second);
    for (auto& [name, topic] : topics)
      for (BackwardReader& partition : topic.partitions)
        for (bool more = topic.may_scan; more;) {
          TRY_ASSIGN(more, has_record(partition));
          if (more && partition.select_last()) ++topic.selected;
        }
    return {};
  }

  std::map<std::string, Topic> topics;

 private:
  /// Scans until the partition has a record to select, and returns whether it has. On a cluster the
  /// others step back too, because they would soon need round trips of their own.
  Result<bool> has_record(BackwardReader& partition) {
    while (partition.must_scan()) {
      std::vector<BackwardReader*> together{&partition};
      if (partition.log().on_cluster())
        for (auto& [name, topic] : topics)
          for (BackwardReader& other : topic.partitions)
            if (&other != &partition && topic.may_scan && other.may_scan())
              together.push_back(&other);
      std::ranges::for_each(together, &BackwardReader::expect);
      for (BackwardReader* one : together)
        TRY(one->scan());
    }
    return partition.has_last();
  }

  const std::int64_t count_;
};

}  // namespace

TimeMerge::Order time_order(const ConsumeOptions& options, RecordDecoder& decoder) {
  TimeMerge::Order out;
  if (options.last)
    out.matches = [&decoder](const PartitionReader& at) {
      return decoder.selects(at).value_or(true);
    };
  if (options.tail || options.last) out.ties = TimeMerge::Ties::kFartherFromEnd;
  return out;
}

void explain_filtered_tail(std::int64_t tail, const EngineContext& engine) {
  const RecordCounters::Totals t = engine.counters->totals();
  if (t.filtered == 0) return;
  engine.reporter.routine(fmt::format("-n counts before the filters, which left {} of the last {}",
                                      human_count(t.read - t.filtered), human_count(t.read)),
                          {fmt::format("for the last matches, use --last {} instead of -n", tail)});
}

Result<SkipsByTopic> start_near_end(Consumer& consumer, ReadersByTopic readers,
                                    const ConsumeOptions& options, RecordDecoder& decoder,
                                    RecordCounters& counters) {
  SkipsByTopic skips;
  const auto count = options.tail ? options.tail : options.last;
  if (!count) {
    for (const auto& [name, partitions] : readers)
      if (options.from_nth > 1) skips[name] = *options.from_nth - 1;
    return skips;
  }
  std::erase_if(readers, [&](const auto& topic) {
    std::int64_t offsets = 0;
    for (const PartitionReader* reader : topic.second)
      offsets += std::max<std::int64_t>(reader->fetcher->last_stable - reader->start, 0);
    return options.tail >= offsets;
  });
  TailSearch search(readers, *count, options.last ? &decoder : nullptr);
  for (auto& [name, topic] : search.topics)
    TRY(search.select_newest(topic));
  TRY(search.select_hidden(consumer));
  for (auto& [name, topic] : search.topics) {
    for (BackwardReader& partition : topic.partitions) {
      if (topic.selected < options.tail) partition.select_all();
      const std::int64_t filtered = partition.finish(options.follow);
      counters.count_read(filtered);
      counters.filter(filtered);
    }
    if (topic.selected > *count) skips[name] = topic.selected - *count;
  }
  return skips;
}

void expect_short_tails(const std::vector<PartitionReader*>& readers) {
  for (PartitionReader* reader : readers) {
    reader->end = reader->fetcher->last_stable;
    if (reader->limit() - reader->start <= kShortTailOffsets) reader->expect(Access::kMerged);
  }
}

}  // namespace spool
