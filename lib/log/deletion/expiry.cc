#include "log/deletion/expiry.h"

#include <mutex>
#include <set>

#include <fmt/format.h>

#include "base/human_time.h"
#include "base/shell_words.h"
#include "log/lookup.h"
#include "log/record_stream.h"

namespace spool {
namespace {

void warn_once_if_future(const LogEnv& env, const PartitionPlace& place, const RecordView& record) {
  const TimestampMs now = env.clock.now();
  if (!is_far_future(record.timestamp, now)) return;
  static std::mutex mutex;
  static std::set<std::string> warned;
  {
    const std::lock_guard guard(mutex);
    if (!warned.insert(place.dir).second) return;
  }
  env.reporter.report(future_timestamp_warning(place.topic, place.partition, record.offset,
                                               record.timestamp - now, env.root));
}

}  // namespace

Diagnostic future_timestamp_warning(const std::string& topic, PartitionId partition, Offset offset,
                                    std::int64_t ahead_ms, const std::string& dir) {
  const std::string trim = fmt::format("topics trim {} -p {} -o {}", shell_word(topic),
                                       partition.value(), offset.value() + 1);
  return {Level::kEvent,
          fmt::format("{}-{}: the timestamp at offset {} is {} in the future, so retention.ms "
                      "deletes nothing from there on",
                      topic, partition.value(), offset.value(), human_seconds(ahead_ms / 1000)),
          {"to delete up to and including that record, run: " +
           (dir.empty() ? spool_command(trim) : spool_command_in(dir, trim))}};
}

std::optional<TimestampMs> expiry_cutoff(const LogEnv& env, const PartitionPlace& place) {
  const std::int64_t ms = place.config.retention_ms;
  const std::int64_t now = env.clock.now().value();
  return ms < 0 || now < ms ? std::nullopt : std::optional(TimestampMs(now - ms));
}

Result<Offset> end_of_expired(const LogEnv& env, const PartitionPlace& place, Offset from,
                              Offset to, TimestampMs cutoff) {
  RecordStream stream(env, place, from, {.read_committed = false});
  Offset end = from;
  while (end < to) {
    if (stream.between_batches()) TRY(env.go_on());
    const auto step = stream.next();
    if (!step && (step.error().code == Errc::kCorrupt || step.error().code == Errc::kUnsupported))
      break;
    if (!step) return fail(step.error());
    if (*step != RecordStream::Step::kRecord || stream.record().offset >= to)
      return end == from ? from : std::min(stream.position(), to);
    const RecordView& record = stream.record();
    if (record.timestamp < TimestampMs(0) || record.timestamp >= cutoff) {
      warn_once_if_future(env, place, record);
      return end == from ? from : record.offset;
    }
    end = record.offset + 1;
  }
  return end;
}

void warn_if_expiry_is_held_up(const LogEnv& env, const PartitionPlace& place) {
  const auto cutoff = expiry_cutoff(env, place);
  if (!cutoff) return;
  auto view = view_partition(env, place);
  if (!view) return;
  // Retention must not wait for the object store.
  view->remote = nullptr;
  view->log_start = std::max(view->log_start, view->local_start);
  const auto first = offset_for_time(env, place, *view, *cutoff);
  if (!first) return;
  RecordStream stream(env, place, *first, {.read_committed = false});
  if (stream.next() == RecordStream::Step::kRecord)
    warn_once_if_future(env, place, stream.record());
}

}  // namespace spool
