/// `spool topics describe --histogram`: records over time, from one time look-up for each bar.

#include <algorithm>
#include <array>
#include <ctime>
#include <list>

#include <fmt/format.h>

#include "backend/partition_reader.h"
#include "cli/console.h"
#include "format/local_zone.h"
#include "format/values.h"
#include "topics/topics_actions.h"

namespace spool {
namespace {

struct HistogramBar {
  std::int64_t from_ms;
  std::int64_t until_ms;
  std::int64_t records;
};

class Histogram {
 public:
  /// The year 10000. Later timestamps count in the last bar.
  static constexpr std::int64_t kEndOfTime = 253'402'300'800'000;

  Histogram(Consumer& consumer, const TopicInfo& topic) : consumer_(consumer) {
    for (const PartitionId partition : topic.partitions)
      readers_.emplace_back(consumer, topic, partition);
  }

  Result<std::vector<HistogramBar>> bars(std::int64_t from, std::int64_t until) {
    TRY_ASSIGN(const auto first, select(from, until));
    std::vector<HistogramBar> out;
    if (!first) return out;
    TRY_ASSIGN(const std::int64_t width, choose_width(*first));
    std::int64_t counted = 0;
    for (std::int64_t at = *first / width * width; counted < total_; at += width) {
      TRY_ASSIGN(const std::int64_t before, records_before(at + width));
      out.push_back(
          {std::max(at, from), std::min(at + width, until), std::max(before, counted) - counted});
      counted += out.back().records;
    }
    return out;
  }

 private:
  static constexpr std::int64_t kBarsMax = 30;

  /// Sets the range of each partition. Returns the earliest time at which one of them begins.
  Result<std::optional<std::int64_t>> select(std::int64_t from, std::int64_t until) {
    for (const PartitionReader& reader : readers_)
      fetchers_.push_back(reader.fetcher.get());
    TRY(consumer_.load_offsets(fetchers_, {true, false}));
    PartitionOffsets starts;
    PartitionOffsets ends;
    if (from > 0) {
      TRY_ASSIGN(starts, consumer_.offsets_for_time(fetchers_, TimestampMs(from)));
    }
    if (until < kEndOfTime) {
      TRY_ASSIGN(ends, consumer_.offsets_for_time(fetchers_, TimestampMs(until)));
    }
    std::optional<std::int64_t> first;
    for (PartitionReader& reader : readers_) {
      const Fetcher& log = *reader.fetcher;
      reader.end = ends.empty() ? log.last_stable : std::min(log.last_stable, ends.at(log.at));
      reader.start = std::min(reader.end, starts.empty() ? log.log_start : starts.at(log.at));
      if (reader.start == reader.end) continue;
      TRY(reader.open(reader.start, Access::kScan, readers_.size()));
      TRY_ASSIGN(const bool found, reader.next());
      reader.start = found ? reader.record().offset : reader.end;
      if (found)
        first = std::clamp(reader.record().timestamp.value(), from, first.value_or(until - 1));
      reader.close();
      total_ += reader.end - reader.start;
    }
    return first;
  }

  Result<std::int64_t> records_before(std::int64_t time) {
    if (time >= kEndOfTime) return total_;
    TRY_ASSIGN(const auto offsets, consumer_.offsets_for_time(fetchers_, TimestampMs(time)));
    std::int64_t sum = 0;
    for (const PartitionReader& reader : readers_)
      sum += std::clamp(offsets.at(reader.at()), reader.start, reader.end) - reader.start;
    return sum;
  }

  /// The shortest round interval with which kBarsMax bars hold all records.
  Result<std::int64_t> choose_width(std::int64_t first) {
    std::vector<std::int64_t> widths;
    for (const std::int64_t unit : {1000, 60'000})
      for (const int count : {1, 2, 5, 10, 15, 30})
        widths.push_back(unit * count);
    for (const std::int64_t hours : {1, 2, 3, 6, 12})
      widths.push_back(hours * 3'600'000);
    for (const std::int64_t days : {1, 2, 7, 14, 30, 90, 365, 1461, 14'610, 146'100})
      widths.push_back(days * 86'400'000);
    std::size_t low = 0;
    for (std::size_t high = widths.size() - 1; low < high;) {
      const std::size_t middle = (low + high) / 2;
      TRY_ASSIGN(const std::int64_t covered,
                 records_before((first / widths[middle] + kBarsMax) * widths[middle]));
      if (covered == total_) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return widths[low];
  }

  Consumer& consumer_;
  std::list<PartitionReader> readers_;
  std::vector<Fetcher*> fetchers_;
  std::int64_t total_ = 0;
};

std::string bar_time(std::int64_t ms) {
  const std::time_t seconds = ms / 1000;
  std::tm utc{};
  std::array<char, 32> text{};
  (void)std::strftime(text.data(), text.size(), "%FT%T", ::gmtime_r(&seconds, &utc));
  return text.data() + (ms % 1000 == 0 ? "Z" : fmt::format(".{:03}Z", ms % 1000));
}

std::string draw_histogram(const std::string& topic, const std::vector<HistogramBar>& bars) {
  constexpr double kColumns = 40;
  std::int64_t total = 0;
  std::int64_t most = 1;
  for (const HistogramBar& bar : bars) {
    total += bar.records;
    most = std::max(most, bar.records);
  }
  std::string out = fmt::format("TOPIC: {}  RECORDS: {}\n", topic, total);
  for (const HistogramBar& bar : bars) {
    out +=
        fmt::format("{:{}}  {:>{}}", bar_time(bar.from_ms), bar_time(bars.front().from_ms).size(),
                    bar.records, std::to_string(most).size());
    const double length = kColumns * static_cast<double>(bar.records) / static_cast<double>(most);
    if (bar.records > 0)
      out += "  " + std::string(static_cast<std::size_t>(std::max(length, 1.0)), '#');
    out += '\n';
  }
  return out;
}

}  // namespace

Result<int> topics_histogram(TopicsCall& call) {
  if (call.args.has("cluster"))
    return fail(Errc::kUsage, "--histogram cannot be used with --cluster");
  const auto time = [&](OptionName option, std::int64_t unset) -> Result<std::int64_t> {
    const auto given = call.args.value(option);
    if (!given) return unset;
    TRY_ASSIGN(const TimestampMs parsed,
               call.args.named(option, parse_time(*given, SystemClock().now())));
    if (time_spelling(*given).is_local()) warn_of_unknown_zone(console());
    return std::min(parsed.value(), Histogram::kEndOfTime);
  };
  TRY_ASSIGN(const std::int64_t from, time("from", 0));
  TRY_ASSIGN(const std::int64_t until, time("until", Histogram::kEndOfTime));
  if (from >= until)
    return fail(Errc::kUsage, call.args.typed("from") + " must be earlier than --until");
  TRY(call.open(Intent::kRead));
  TRY_ASSIGN(const auto topics, choose_topics(*call.admin, call, call.result));
  if (topics.empty() && call.result != status::kOk) return call.result;
  ConsumerOptions reading;
  reading.few_records = true;
  reading.timeout_ms = call.engine.timeout_ms;
  reading.reporter = console();
  reading.on_damage = [](const std::string& text) { console().warning(text); };
  TRY_ASSIGN(const auto consumer, call.backend->consumer(reading));
  std::string text;
  Table table{{"topic", "start", "end", "records"}, {}};
  for (const TopicInfo& topic : topics) {
    const auto bars = Histogram(*consumer, topic).bars(from, until);
    if (!bars) {
      call.failed(bars.error());
      continue;
    }
    text += (text.empty() ? "" : "\n") + draw_histogram(topic.name, *bars);
    for (const HistogramBar& bar : *bars)
      table.rows.push_back(
          {topic.name, bar_time(bar.from_ms), bar_time(bar.until_ms), bar.records});
  }
  return std::max(call.result, call.print(text, table));
}

}  // namespace spool
