#include "engine/stages/totals/input_checks.h"

#include <fmt/format.h>

#include "engine/stages/totals/aggregator.h"

namespace spool {

Result<void> check_input_of_totals(SinkContext& context) {
  const auto& job = context.options.group.aggregate;
  if (!job || !job->gives_totals() || context.options.last_per_key) return {};
  TRY_ASSIGN(const auto topics, context.subscription.topics_with_configs());
  for (const TopicInfo& topic : topics)
    if (topic.config.compacts())
      return fail(Errc::kUsage,
                  fmt::format("topic '{}' is compacted, so totals would include rows that later "
                              "ones have replaced",
                              topic.name),
                  {"for the totals of its current rows, add --last-per-key, without -g and --to",
                   "to store totals of totals, run a second job on their source"});
  return {};
}

Result<void> check_later_input(SinkContext& context, std::set<std::string>& checked) {
  std::set<std::string> unchecked;
  for (const ConsumedPartition& p : context.subscription.partitions())
    if (p.arrival != ConsumedPartition::Arrival::kAtStart && !checked.contains(p.at().topic))
      unchecked.insert(p.at().topic);
  if (!unchecked.empty()) TRY(check_input_of_totals(context));
  checked.merge(unchecked);
  return {};
}

bool needs_time_order(const ConsumeOptions& options) {
  const AggregateOptions& job = *options.group.aggregate;
  // Read one after the other, the first partition could make the windows of the others look old.
  const bool forgets = job.window_ms > 0 && (options.follow || options.group.to);
  return forgets || !(job.has_measures() || counts_records(job));
}

TimeMerge::TimeOf input_time_reader(const ConsumeOptions& options, RecordDecoder& decoder) {
  const auto& job = options.group.aggregate;
  if (!job || !job->times.timestamp_from) return {};
  // The Aggregator reads each time again, and reports any problem.
  const auto times = std::make_shared<EventTimes>(job->times, Reporter());
  const bool decodes = options.schemas.any();
  return [times, decodes, &decoder](const PartitionReader& reader) -> std::optional<TimestampMs> {
    if (decodes && decoder.decide(reader) != RecordDecoder::Verdict::kWanted) return std::nullopt;
    const RecordView& record = decodes ? decoder.decoded() : reader.record();
    if (!record.value) return std::nullopt;
    const JsonInput input{*record.value, &record, reader.at().topic, reader.at().partition.value()};
    const auto time = times->of_field(input, record.timestamp);
    return time ? std::optional(*time) : std::nullopt;
  };
}

}  // namespace spool
