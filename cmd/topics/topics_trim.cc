/// `spool topics trim` and `offsets`: where offsets lie, and taking away what is before one.

#include <algorithm>

#include <fmt/format.h>

#include "cli/confirm.h"
#include "cli/console.h"
#include "endpoint/affected_stages.h"
#include "engine/options/offset_spec.h"
#include "format/escapes.h"
#include "store/trimmable.h"
#include "topics/plan_sources.h"
#include "topics/topics_actions.h"
#include "topics/topics_partitions.h"
#include "topics/topics_plan.h"

namespace spool {

namespace {

Result<Bound> read_trim_bound(const Args& args, TimestampMs now) {
  const auto text = args.value("offset");
  if (!text) return fail(Errc::kUsage, "trim needs --offset: N, end or @TIME");
  TRY_ASSIGN(const OffsetSpec spec, args.named("offset", parse_offset_spec(*text, now)));
  if (!spec.from || spec.until || spec.partition)
    return fail(Errc::kUsage, fmt::format("cannot trim to {}", in_quotes(*text)),
                {"use N, end, -N or @TIME"});
  return *spec.from;
}

Result<Bound> read_at(const Args& args, TimestampMs now) {
  std::string text = args.value("at").value_or("end");
  if (text == "-1") text = "end";  // Kafka's numbers for the two
  if (text == "-2") text = "start";
  for (const std::string_view word : {"start", "beginning", "earliest", "end", "latest"})
    if (text == word) return parse_bound(text, now);
  return args.named("at", parse_time_bound(text, now));
}

using TopicOffsets = std::map<PartitionId, Offset>;

/// The offset that `bound` names in each chosen partition. Failed partitions are reported and
/// omitted.
Result<TopicOffsets> find_bound(TopicsCall& call, const TopicInfo& topic, const Bound& bound) {
  TRY_ASSIGN(const auto partitions, chosen_partitions(call, topic));
  TRY_ASSIGN(const auto logs, call.admin->log_ranges(topic, partitions));
  TopicOffsets out;
  std::vector<PartitionId> by_time;
  for (const auto& [p, log] : logs) {
    if (!log) {
      call.failed(log.error());
      // Status 7 would say that the whole cluster is unreachable.
      if (log.error().code == Errc::kUnreachable) call.result = call.status_after(logs.size());
    } else if (bound.kind == Bound::Kind::kTime) {
      by_time.push_back(p);
    } else {
      out[p] = bound.offset_in(log->start, log->end);
    }
  }
  TRY_ASSIGN(const auto found,
             call.admin->offsets_for_time(topic, by_time, TimestampMs(bound.value)));
  for (const auto& [at, offset] : found)
    out[at.partition] = offset;
  return out;
}

Table empty_trim_plan(const TopicsCall& call, bool sizes) {
  Table out{
      {"topic", "partition", "start_offset", "new_start_offset", "end_offset", "segments", "bytes"},
      {}};
  if (call.format == TableFormat::kText)
    out.columns = {"TOPIC",      "PARTITION", "START-OFFSET", "NEW-START-OFFSET",
                   "END-OFFSET", "SEGMENTS",  "BYTES"};
  if (!sizes) out.columns.resize(out.columns.size() - 2);
  if (prints_json(call)) out.columns.emplace_back("records");
  return out;
}

class Trimmer {
 public:
  Trimmer(TopicsCall& call, const Bound& bound)
      : call_(call),
        admin_(*call.admin),
        sources_(call),
        affected_(*call.backend, admin_),
        bound_(bound),
        sizes_(admin_.features().segment_files),
        // Only an explicit offset is an error if it has been deleted already.
        below_(bound.kind == Bound::Kind::kOffset ? TrimBelowStart::kFails
                                                  : TrimBelowStart::kNothing) {}

  int run(std::vector<TopicInfo>& topics) {
    table_ = empty_trim_plan(call_, sizes_);
    for (TopicInfo& topic : topics)
      if (const auto planned = plan(topic); !planned) call_.failed(planned.error());
    const std::size_t items = std::max(partitions_, topics.size());
    if (call_.args.has("dry-run"))
      return std::max(print_out(format_table(table_, call_.format)), call_.status_after(items));
    const std::size_t count = table_.rows.size();
    const std::string question =
        fmt::format("remove {} of {} partition{}{}?", records_text(records_), count,
                    count == 1 ? "" : "s", sizes_ ? fmt::format(", {} bytes", bytes_) : "");
    if (count > 0 && !confirmed(call_.args, call_.endpoint.place(), question)) {
      console().error("nothing was trimmed");
      return status::kFailure;
    }
    for (const TopicInfo& topic : topics)
      if (const auto done = trim(topic); !done) call_.failed(done.error());
    return call_.status_after(items);
  }

 private:
  Result<void> plan(TopicInfo& topic) {
    TRY(admin_.load_config(topic));
    TRY(check_trimmable(topic));
    TRY_ASSIGN(auto targets, find_bound(call_, topic, bound_));
    if (bound_.kind == Bound::Kind::kFromEnd && bound_.value > 0)
      targets = keep_last_records(topic, targets);
    TRY_ASSIGN(const auto plans, admin_.delete_records(topic, targets, below_, true));
    TRY(affected_.report_trim(topic, plans));
    partitions_ += plans.size();
    for (const auto& [p, one] : plans) {
      if (!one) {
        call_.failed(one.error());
        continue;
      }
      RecordCount records;
      if (const auto replica = sources_.check_replica(topic, p); !replica) {
        console().report(unknown_count({topic.name, p}, replica.error()));
        records.exact = false;
      } else if (shows_counts(call_) || !call_.args.has("yes")) {
        TRY_ASSIGN(records,
                   sources_.named().counter.count(topic, p, one->old_start, one->new_start));
        if (bound_.kind == Bound::Kind::kFromStart && one->new_start > one->old_start &&
            records.value == 0)
          console().advice(
              fmt::format(
                  "{}-{}: +{} covers no record, only transaction markers or removed records",
                  topic.name, p.value(), bound_.value),
              {"+N counts offsets; -o -N keeps the last N records"});
      }
      targets_[topic.name][p] = targets.at(p);
      plans_[{topic.name, p}] = {*one, records};
      records_ += records;
      bytes_ += one->bytes;
      std::vector<Cell> row{topic.name, std::int64_t{p.value()}, one->old_start.value(),
                            one->new_start.value(), one->log_end.value()};
      if (sizes_) row.insert(row.end(), {Cell(one->segments), Cell(one->bytes)});
      if (prints_json(call_)) row.push_back(records_cell(records));
      table_.rows.push_back(std::move(row));
      if (call_.args.has("dry-run")) report_deletion(call_, {topic.name, p}, *one, records);
    }
    return {};
  }

  /// The targets of `-o -N`. A partition whose records cannot be counted is reported and omitted.
  TopicOffsets keep_last_records(const TopicInfo& topic, const TopicOffsets& partitions) {
    TopicOffsets out;
    for (const auto& [p, by_offsets] : partitions) {
      auto start = sources_.named().counter.start_of_last(topic, p, bound_.value);
      if (start) {
        out[p] = *start;
        continue;
      }
      start.error().context = fmt::format("{}-{}: cannot count the records to keep: {}", topic.name,
                                          p.value(), start.error().context);
      call_.failed(start.error());
      ++partitions_;
    }
    return out;
  }

  Result<void> trim(const TopicInfo& topic) {
    TRY_ASSIGN(const auto results,
               admin_.delete_records(topic, targets_[topic.name], below_, false));
    for (const auto& [p, done] : results) {
      if (!done) {
        call_.failed(done.error());
        continue;
      }
      const auto& [plan, records] = plans_.at({topic.name, p});
      report_deletion(call_, {topic.name, p}, *done, records_deleted(records, plan, *done));
    }
    return {};
  }

  TopicsCall& call_;
  Admin& admin_;
  PlanSources sources_;
  AffectedStages affected_;
  const Bound bound_;
  const bool sizes_;
  const TrimBelowStart below_;
  std::map<std::string, TopicOffsets> targets_;
  std::map<TopicPartition, std::pair<TrimResult, RecordCount>> plans_;
  Table table_;
  std::size_t partitions_ = 0;
  RecordCount records_;
  std::int64_t bytes_ = 0;
};

}  // namespace

Result<int> topics_trim(TopicsCall& call) {
  TRY_ASSIGN(const Bound bound, read_trim_bound(call.args, SystemClock().now()));
  if (call.words.empty()) return fail(Errc::kUsage, "no topic to trim");
  TRY(check_partitions_option(call));
  TRY(may_ask(call.args, "trim"));
  const bool dry_run = call.args.has("dry-run");
  TRY_ASSIGN(auto topics, call.open_topics(dry_run ? Intent::kRead : Intent::kWrite));
  if (!call.backend)
    return dry_run ? print_out(format_table(empty_trim_plan(call, true), call.format))
                   : status::kOk;
  report_time(console(), bound, "the trim time");
  return Trimmer(call, bound).run(topics);
}

Result<int> topics_offsets(TopicsCall& call) {
  TRY_ASSIGN(const Bound at, read_at(call.args, SystemClock().now()));
  if (call.words.empty()) return fail(Errc::kUsage, "offsets needs a topic");
  TRY(check_partitions_option(call));
  TRY_ASSIGN(const auto topics, call.open_topics(Intent::kRead));
  report_time(console(), at);
  Table table{{"topic", "partition", "offset"}, {}};
  std::string text;
  for (const TopicInfo& topic : topics) {
    const auto found = find_bound(call, topic, at);
    if (!found) call.failed(found.error());
    for (const auto& [p, offset] : found.value_or(TopicOffsets())) {
      table.rows.push_back({topic.name, std::int64_t{p.value()}, offset.value()});
      text += fmt::format("{} {} {}\n", topic.name, p.value(), offset.value());
    }
  }
  return std::max(call.status_after(topics.size()), call.print(text, table));
}

}  // namespace spool
