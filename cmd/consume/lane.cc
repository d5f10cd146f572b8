#include "consume/lane.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/directory/server_options.h"
#include "cli/context.h"
#include "cli/hints.h"
#include "client/txn_files.h"

namespace spool {

namespace {

constexpr std::size_t kChunk = std::size_t{1} << 18;
/// Read-ahead of all partitions together, and the least for each.
constexpr std::size_t kChunksTogether = std::size_t{8} << 20;
constexpr std::size_t kChunkMin = std::size_t{8} << 10;
/// With more partitions than this nothing is read ahead: it takes three chunks for each.
constexpr std::size_t kReadAheadLanesMax = 4;

}  // namespace

Result<std::vector<PartitionId>> choose_partitions(const TopicInfo& topic,
                                                   const ConsumeOptions& options) {
  const auto check = [&](PartitionId p, std::string_view where) -> Result<void> {
    if (std::binary_search(topic.partitions.begin(), topic.partitions.end(), p)) return {};
    return fail(Errc::kNotFound, fmt::format("{}topic '{}' has no partition {}; it has {}", where,
                                             topic.name, p.value(), topic.partitions.size()));
  };
  for (const OffsetSpec& spec : options.for_partition)
    TRY(check(*spec.partition, fmt::format("-o {}=..: ", spec.partition->value())));
  if (!options.partitions) return topic.partitions;
  for (const PartitionId p : *options.partitions)
    TRY(check(p, ""));
  return *options.partitions;
}

void note_elsewhere(Store& store, const TopicInfo& topic,
                    const std::vector<PartitionId>& partitions) {
  const LogEnv& env = store.env();
  if (!env.notice || !env.fs.stat(join_path(env.root, "spool.quorum"))) return;
  const auto missing = std::ranges::find_if(
      partitions, [&](PartitionId p) { return !env.fs.stat(store.place(topic, p).dir); });
  if (missing != partitions.end())
    env.notice(
        fmt::format("'{}' is of one node of a cluster and has nothing of {}-{}: read with -b "
                    "what the others have",
                    env.root, topic.name, missing->value()));
}

std::string gone_notice(const std::string& partition, Offset start, Offset first) {
  return fmt::format("{}: offsets {} to {} are gone; reading starts at {}", partition,
                     start.value(), first.value() - 1, first.value());
}

RecordStream::Options LaneContext::stream_options(std::size_t lanes) const {
  return {options.read_committed, options.control,
          std::clamp(kChunksTogether / std::max<std::size_t>(lanes, 1), kChunkMin, kChunk),
          lanes <= kReadAheadLanesMax ? reader : nullptr};
}

Result<int> end_abandoned(const Common& common) {
  // What is read may be open for reading only.
  const auto store = Store::open_for_writing(store_options(common), common.dir, false);
  if (!store) return 0;
  return client::end_abandoned(**store, server_options());
}

bool LaneContext::make_way() {
  if (!end_abandoned) return false;
  const std::int64_t now = steady_ms();
  if (looked_at_ms >= 0 && now - looked_at_ms < Lane::kHeldUpMs) return false;
  looked_at_ms = now;
  const auto ended = end_abandoned();
  // It is in the way as it was; what is wrong is for those to say who write.
  return ended && *ended > 0;
}

Result<Offset> LaneContext::stable_end(const PartitionPlace& place, const PartitionView& view) {
  TRY_ASSIGN(const Offset end, last_stable_offset(env, place, view.log_start, view.log_end));
  if (end == view.log_end || !make_way()) return end;
  return last_stable_offset(env, place, view.log_start, view.log_end);
}

Result<void> Lane::look(LaneContext& context, bool late) {
  const ConsumeOptions& options = context.options;
  TRY_ASSIGN(view, view_partition(context.env, place));
  stable = view.log_end;
  start = view.log_start;
  std::optional<Bound> from = options.from;
  std::optional<Bound> to = options.until;
  for (const OffsetSpec& spec : options.for_partition) {
    if (*spec.partition != place.partition) continue;
    from = spec.from;
    to = spec.until;
  }
  if (late) from.reset();
  Offset at_end = view.log_end;
  // A start behind the log start, or an end that is counted from the end, needs to know what is
  // stable.
  const bool at_start = !from || from->kind == Bound::Kind::kStart;
  if (options.read_committed && (!at_start || to || options.tail)) {
    TRY_ASSIGN(at_end, context.stable_end(place, view));
    stable = at_end;
  }
  if (from) {
    TRY_ASSIGN(start, resolve(context.env, *from, at_end));
  }
  if (to) {
    TRY_ASSIGN(const Offset stop, resolve(context.env, *to, at_end));
    if (options.follow && to->kind == Bound::Kind::kTime && stop >= at_end) {
      until_time = TimestampMs(to->value);  // it lies ahead
    } else {
      until = stop;
      if (const auto hint = time_hint(stop.value()); stop > at_end && !hint.empty())
        context.tell(
            fmt::format("{}: the end asked for is offset {}{}", place.name(), stop.value(), hint));
    }
  }
  const Offset first = view.log_start;
  if (start < first) {
    context.tell(gone_notice(place.name(), start, first));
    start = first;
  }
  if (start > at_end && from && from->kind == Bound::Kind::kOffset) {
    context.tell(fmt::format("{}: offset {} is behind the end, which is {}{}", place.name(),
                             start.value(), at_end.value(), time_hint(start.value())));
    if (!options.follow) start = at_end;
  }
  if (!options.follow) end = at_end;
  const bool asked = to && to->kind == Bound::Kind::kOffset && until <= view.log_end;
  ends_at_damage = view.ends_at_damage && !asked;
  return {};
}

Result<Offset> Lane::resolve(const LogEnv& env, const Bound& bound, Offset at_end) const {
  const Offset first = view.log_start;
  switch (bound.kind) {
    case Bound::Kind::kStart:
      return first;
    case Bound::Kind::kEnd:
      return at_end;
    case Bound::Kind::kOffset:
      return Offset(bound.value);
    case Bound::Kind::kFromStart:
      return bound.value < at_end - first ? first + bound.value : at_end;
    case Bound::Kind::kFromEnd:
      return bound.value < at_end - first ? at_end - bound.value : first;
    case Bound::Kind::kTime:
      return offset_for_time(env, place, view, TimestampMs(bound.value));
  }
  return first;
}

void Lane::begin(const LaneContext& context, std::size_t lanes) {
  RecordStream::Options how = context.stream_options(lanes);
  how.open_from = stable;
  stream.emplace(context.env, place, start, how);
}

void Lane::open(const LaneContext& context, Offset from, std::size_t lanes) {
  stream.emplace(context.env, place, from, context.stream_options(lanes));
}

void Lane::finish(LaneContext& context) {
  finished = true;
  if (!ends_at_damage || limit() < view.log_end || std::exchange(told_end, true)) return;
  // After a power cut that is the normal end: what was acknowledged is before it.
  context.tell(unrecovered_end(place, view.log_end));
}

Result<bool> Lane::advance(LaneContext& context) {
  const ConsumeOptions& options = context.options;
  const Offset stop = limit();
  for (;;) {
    if (stream->position() >= stop) {
      finish(context);
      return false;
    }
    auto step = stream->next();
    held_up = step && *step == RecordStream::Step::kUndecided;
    if (held_up && context.make_way()) continue;
    if (const std::int64_t gone = stream->take_gone(); gone > 0)
      context.tell(
          fmt::format("{}: {} records were deleted before they were read", place.name(), gone));
    if (!step) {
      if (step.error().code != Errc::kCorrupt || !options.skip_damaged) return fail(step.error());
      say(step.error().message());
      ++context.damages;
      stream->skip_damage();
      continue;
    }
    if (*step == RecordStream::Step::kRecord) {
      const RecordView& record = stream->record();
      if (until_time && record.timestamp >= *until_time) {
        until = record.offset;  // by now it is known
        until_time.reset();
      }
      if (record.offset >= limit()) {
        finished = true;
        return false;
      }
      return true;
    }
    if (held_up) {
      if (!told_open)
        context.tell(
            fmt::format("{}: a transaction is open from offset {} on; nothing behind it is shown{}",
                        place.name(), stream->batch().base_offset.value(),
                        options.follow ? " until it ends" : ""));
      told_open = true;
    }
    if (*step == RecordStream::Step::kEnd && end != kNoLimit && stream->position() < stop &&
        !stream->ended_unrecovered())
      return fail(
          Errc::kCorrupt,
          fmt::format("'{}' is damaged: offsets {} to {} were there when reading began, and "
                      "are gone",
                      place.dir, stream->position().value(), stop.value() - 1));
    // The stream has said it.
    told_end = told_end || stream->ended_unrecovered();
    if (!options.follow) finish(context);
    return false;
  }
}

}  // namespace spool
