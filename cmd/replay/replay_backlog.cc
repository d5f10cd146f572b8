#include "replay/replay_backlog.h"

#include <fmt/format.h>

#include "cli/table.h"
#include "endpoint/endpoint.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

Result<PartitionOffsets> checkpointed_offsets(const SourceTopics& ends, const std::string& path) {
  TRY_ASSIGN(auto state, ResumeFile::read(posix_fs(), path, ResumeKind::kReplay));
  PartitionOffsets out;
  if (!state) return out;
  for (InputProgress::Source source : state->done.input.sources) {
    const auto topic = std::ranges::find(ends.topics, source.at.topic, &TopicInfo::name);
    if (topic != ends.topics.end() && matches_saved_id(source.id, topic->id))
      out[source.at] = source.next;
  }
  if (out.empty() && !state->done.input.sources.empty())
    ends.consumer->options.reporter.event(
        fmt::format("'{}' has no checkpoint for these topics", path));
  return out;
}

Result<PartitionOffsets> copied_offsets(const SourceTopics& ends, const ReplayOptions& options,
                                        EngineContext engine) {
  engine.dir = options.to_dir.value_or(engine.dir);
  PartitionOffsets out;
  const auto copy = Endpoint{engine}.open(Intent::kRead);
  if (!copy)
    return copy.error().code == Errc::kNotFound ? Result<PartitionOffsets>(out)
                                                : fail(copy.error());
  TRY_ASSIGN(const auto admin, (*copy)->admin());
  for (const TopicInfo& source : ends.topics) {
    const auto topic = admin->find_topic(options.to_topic.value_or(source.name));
    if (!topic && topic.error().code == Errc::kNotFound) continue;
    TRY(topic);
    TRY_ASSIGN(const auto logs, admin->log_ranges(*topic, topic->partitions));
    for (const auto& [partition, log] : logs) {
      TRY(log);
      out[{source.name, partition}] = log->end;
    }
  }
  return out;
}

}  // namespace

Result<std::vector<Backlog>> read_backlog(const SourceTopics& ends, const ReplayOptions& options,
                                          const EngineContext& engine) {
  TRY_ASSIGN(const PartitionOffsets done, options.verbatim
                                              ? copied_offsets(ends, options, engine)
                                              : checkpointed_offsets(ends, options.resume->path));
  TRY_ASSIGN(const auto readers, selected_ranges(ends, options.read));
  std::vector<Backlog> out;
  for (const PartitionReader& r : readers) {
    const Offset position =
        done.contains(r.at()) ? done.at(r.at()) : std::max(r.start, r.fetcher->log_start);
    if (options.backlog && done.contains(r.at()) && position > r.fetcher->high_watermark)
      ends.consumer->options.reporter.warning(
          fmt::format("{} was copied up to offset {}, but now ends at offset {}", r.fetcher->name(),
                      position.value(), r.fetcher->high_watermark.value()),
          {"if the source was restored or truncated, the backlog omits its new records"});
    // What follows an open transaction waits too, although it cannot be read yet.
    out.push_back(
        {r.at(), position, r.fetcher->log_start, std::min(r.until, r.fetcher->high_watermark)});
  }
  return out;
}

int print_backlog(const std::vector<Backlog>& backlog, bool json) {
  Table table{{"TOPIC", "PARTITION", "POSITION", "END", "BACKLOG", "LOST"}, {}};
  for (const Backlog& b : backlog)
    table.rows.push_back({b.at.topic, std::int64_t{b.at.partition.value()}, b.position.value(),
                          b.end.value(), b.offsets(), b.lost()});
  return print_out(format_table(table, json ? TableFormat::kJsonLines : TableFormat::kText));
}

}  // namespace spool
