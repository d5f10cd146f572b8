#include "topics/topics_plan.h"

#include <fmt/format.h>

#include "cli/console.h"

namespace spool {
namespace {

std::string freed_text(const TopicsCall& call, std::int64_t bytes) {
  if (bytes == 0) return {};
  return fmt::format(" and {} {} bytes", call.args.has("dry-run") ? "free" : "freed", bytes);
}

}  // namespace

std::string records_text(const RecordCount& records) {
  return fmt::format("{}{} record{}", records.exact ? "" : "at most ", records.value,
                     records.value == 1 ? "" : "s");
}

std::string records_text(const Compacted& compacted) {
  std::string text = records_text(RecordCount{compacted.visible_removed});
  if (compacted.keyless_removed > 0)
    text += fmt::format(" ({} without a key)", compacted.keyless_removed);
  return text;
}

Cell records_cell(const RecordCount& records) {
  return records.exact ? Cell(records.value) : Cell(std::monostate());
}

bool prints_json(const TopicsCall& call) {
  return call.args.has("dry-run") &&
         (call.format == TableFormat::kJson || call.format == TableFormat::kJsonLines);
}

bool shows_counts(const TopicsCall& call, Level level) {
  return console().shows(level) || prints_json(call);
}

CountEffort count_effort(const TopicsCall& call) {
  return call.args.has("dry-run") ? CountEffort::kComplete : CountEffort::kBounded;
}

Diagnostic unknown_count(const TopicPartition& at, const Error& reason) {
  return {Level::kEvent,
          fmt::format("{}-{}: the number of records to delete is unknown: {}", at.topic,
                      at.partition.value(), reason.summary()),
          reason.hints};
}

RecordCount records_deleted(RecordCount planned, const TrimResult& plan, const TrimResult& done) {
  if (done.old_start != plan.old_start || done.new_start != plan.new_start) planned.exact = false;
  planned.add_unread(done.new_start - plan.new_start);
  return planned;
}

void report_deletion(const TopicsCall& call, const TopicPartition& at, const TrimResult& range,
                     const RecordCount& records, Level level) {
  const bool changes = range.new_start > range.old_start || range.bytes > 0;
  const bool dry_run = call.args.has("dry-run");
  if (records.value == 0 && !dry_run) level = Level::kRoutine;
  std::string text = fmt::format("{}-{}: {} {} before offset {}", at.topic, at.partition.value(),
                                 dry_run ? "would delete" : "deleted", records_text(records),
                                 range.new_start.value());
  if (!call.endpoint.cluster && range.bytes != kUnknownBytes) text += freed_text(call, range.bytes);
  console().report({changes ? level : Level::kDetail, std::move(text)});
}

void report_compaction(const TopicsCall& call, const TopicPartition& at,
                       const Compacted& compacted) {
  // Noting when a tombstone expires makes its batch a little larger.
  const auto bytes = std::max<std::int64_t>(compacted.bytes_before - compacted.bytes_after, 0);
  if (compacted.visible_removed == 0 && bytes == 0) return;
  const bool dry_run = call.args.has("dry-run");
  console().report({dry_run || compacted.keyless_removed > 0 ? Level::kEvent : Level::kRoutine,
                    fmt::format("{}-{}: compaction {} {}{}", at.topic, at.partition.value(),
                                dry_run ? "would delete" : "deleted", records_text(compacted),
                                freed_text(call, bytes))});
}

}  // namespace spool
