#include "consume/cluster_lanes.h"

#include <algorithm>
#include <poll.h>
#include <set>

#include <fmt/format.h>

#include "cli/context.h"
#include "cli/hints.h"
#include "consume/newest_lanes.h"

namespace spool {

namespace {

constexpr int kLanesTickMs = 100;
constexpr std::int64_t kLanesWatchMs = 1000;  ///< between looks whether topics were deleted
constexpr std::int64_t kShortLogMs = 30'000;

struct Wanted {
  std::optional<Bound> from;
  std::optional<Bound> until;
};

Wanted wanted(const ConsumeOptions& options, PartitionId partition, bool late) {
  Wanted out{options.from, options.until};
  for (const OffsetSpec& spec : options.for_partition)
    if (*spec.partition == partition) out = {spec.from, spec.until};
  if (late) out.from.reset();
  return out;
}

/// Offsets by time, all asked for at once.
class Times {
 public:
  void want(const TopicPartition& at, const std::optional<Bound>& bound) {
    if (bound && bound->kind == Bound::Kind::kTime)
      asked_[bound->value].emplace_back(at, bound->value);
  }
  [[nodiscard]] Result<void> ask(const OffsetsOf& offsets_of) {
    for (const auto& [time, partitions] : asked_) {
      TRY_ASSIGN(found_[time], offsets_of(partitions));
    }
    return {};
  }
  [[nodiscard]] Offset of(const TopicPartition& at, std::int64_t time) const {
    return found_.at(time).at(at);
  }

 private:
  std::map<std::int64_t, std::vector<std::pair<TopicPartition, std::int64_t>>> asked_;
  std::map<std::int64_t, std::map<TopicPartition, Offset>> found_;
};

Offset resolve(const ClusterLane& lane, const Bound& bound, const Times& times) {
  const Offset first = lane.first;
  const Offset end = lane.log_end;
  switch (bound.kind) {
    case Bound::Kind::kStart:
      return first;
    case Bound::Kind::kEnd:
      return end;
    case Bound::Kind::kOffset:
      return Offset(bound.value);
    case Bound::Kind::kFromStart:
      return bound.value < end - first ? first + bound.value : end;
    case Bound::Kind::kFromEnd:
      return bound.value < end - first ? end - bound.value : first;
    case Bound::Kind::kTime:
      return times.of(lane.at, bound.value);
  }
  return first;
}

void set_span(const ConsumeOptions& options, const Wanted& want, const Times& times,
              const Tell& tell, ClusterLane& lane) {
  lane.start = want.from ? resolve(lane, *want.from, times) : lane.first;
  if (want.until) {
    const Offset stop = resolve(lane, *want.until, times);
    if (options.follow && want.until->kind == Bound::Kind::kTime && stop >= lane.log_end) {
      lane.until_time = TimestampMs(want.until->value);  // it lies ahead
    } else {
      lane.until = stop;
    }
  }
  if (lane.start < lane.first) {
    tell(gone_notice(lane.name(), lane.start, lane.first));
    lane.start = lane.first;
  }
  // What an open transaction hides is there, and can be waited for.
  const Offset last_start = options.follow ? lane.high : lane.log_end;
  if (lane.start > last_start) {
    tell(fmt::format("{}: offset {} is behind the end, which is {}{}", lane.name(),
                     lane.start.value(), last_start.value(), time_hint(lane.start.value())));
    // A cluster gives nothing for an offset that is not there yet.
    lane.start = last_start;
  }
  if (!options.follow) lane.end = lane.log_end;
  lane.position = lane.start;
  lane.finished = lane.start >= lane.limit();
}

}  // namespace

Result<void> ShortLog::check(const TopicPartition& at, Offset position) const {
  if (since_ms_ < 0 || steady_ms() - since_ms_ < kShortLogMs) return {};
  return fail(Errc::kOutOfRange,
              fmt::format("{}-{}: offset {} is gone, which was there when reading began", at.topic,
                          at.partition.value(), position.value()));
}

Result<std::vector<TopicPartition>> choose_cluster_partitions(remote::Client& client,
                                                              const std::string& topic,
                                                              const ConsumeOptions& options) {
  TRY_ASSIGN(const remote::Metadata metadata, client.metadata(topic));
  TopicInfo info;
  info.name = topic;
  for (const remote::PartitionMeta& p : metadata.topics.front().partitions)
    info.partitions.push_back(p.id);
  const auto chosen = choose_partitions(info, options);
  // Not kNotFound: --retry waits for a topic, and not for its partitions.
  if (!chosen) return fail(Error{Errc::kDeleted, 0, chosen.error().context});
  std::vector<TopicPartition> out;
  for (const PartitionId p : *chosen)
    out.push_back({topic, p});
  return out;
}

ConsumeOptions as_of(ConsumeOptions options, TimestampMs then) {
  const auto change = [&](std::optional<Bound>& bound) {
    if (bound && bound->kind == Bound::Kind::kEnd) bound = Bound{Bound::Kind::kTime, then.value()};
  };
  change(options.from);
  for (OffsetSpec& spec : options.for_partition)
    change(spec.from);
  return options;
}

Result<void> set_aside(remote::Client& client, std::vector<TopicPartition>& partitions,
                       std::vector<TopicPartition>& away) {
  std::set<TopicPartition> led;
  std::set<std::string> asked;
  for (const TopicPartition& at : partitions) {
    if (!asked.insert(at.topic).second) continue;
    const auto metadata = client.metadata(at.topic);
    if (!metadata) {
      const Errc code = metadata.error().code;
      if ((code != Errc::kNotFound && code != Errc::kUnreachable) || client.refusal())
        return fail(metadata.error());
      continue;
    }
    for (const remote::PartitionMeta& p : metadata->topics.front().partitions)
      if (p.leader >= 0) led.insert({at.topic, p.id});
  }
  const auto rest =
      std::stable_partition(partitions.begin(), partitions.end(),
                            [&](const TopicPartition& at) { return led.contains(at); });
  away.insert(away.end(), rest, partitions.end());
  partitions.erase(rest, partitions.end());
  return {};
}

Result<void> find_spans(const OffsetsOf& offsets_of, const remote::OffsetsFound& log_ends,
                        const ConsumeOptions& options, const std::vector<ClusterLane*>& lanes,
                        bool late, const Tell& tell) {
  std::vector<std::pair<TopicPartition, std::int64_t>> starts;
  std::vector<std::pair<TopicPartition, std::int64_t>> ends;
  Times times;
  for (const ClusterLane* lane : lanes) {
    starts.emplace_back(lane->at, remote::kAtStart);
    ends.emplace_back(lane->at, remote::kAtEnd);
    const Wanted want = wanted(options, lane->at.partition, late);
    times.want(lane->at, want.from);
    times.want(lane->at, want.until);
  }
  TRY_ASSIGN(const auto first, offsets_of(starts));
  TRY_ASSIGN(const auto end, offsets_of(ends));
  TRY(times.ask(offsets_of));
  for (ClusterLane* lane : lanes) {
    lane->first = first.at(lane->at);
    lane->log_end = lane->high = std::max(end.at(lane->at), lane->first);
    if (const auto high = log_ends.find(lane->at); high != log_ends.end())
      lane->high = std::max(lane->high, high->second);
    set_span(options, wanted(options, lane->at.partition, late), times, tell, *lane);
  }
  return {};
}

Result<void> find_spans(remote::OffsetFinder& finder, const ConsumeOptions& options,
                        const std::vector<ClusterLane*>& lanes, bool late, const Tell& tell) {
  std::vector<TopicPartition> partitions;
  for (const ClusterLane* lane : lanes)
    if (options.read_committed) partitions.push_back(lane->at);
  const auto log_ends = finder.log_ends(partitions);
  TRY(find_spans([&](const auto& wanted) { return finder.list(wanted); }, log_ends, options, lanes,
                 late, tell));
  tell_open(log_ends, options, lanes, tell);
  return {};
}

void tell_open(const remote::OffsetsFound& log_ends, const ConsumeOptions& options,
               const std::vector<ClusterLane*>& lanes, const Tell& tell) {
  for (const ClusterLane* lane : lanes) {
    const auto end = log_ends.find(lane->at);
    const bool enough = options.count && lane->log_end - lane->start >= *options.count;
    if (end == log_ends.end() || end->second <= lane->log_end || lane->limit() < lane->log_end ||
        enough)
      continue;
    tell(fmt::format("{}: a transaction is open from offset {} on; nothing behind it is shown{}",
                     lane->name(), lane->log_end.value(), options.follow ? " until it ends" : ""));
  }
}

RecordContext cluster_context(const ClusterLane& lane, const RecordView& record, bool append_time) {
  RecordContext context;
  context.topic = lane.at.topic;
  context.partition = lane.at.partition.value();
  context.record = &record;
  constexpr std::int16_t kAppendTime = 0x08;
  context.attributes = append_time ? kAppendTime : std::int16_t{0};
  context.log_start = lane.first.value();
  context.last_stable = lane.log_end.value();
  context.high_watermark = lane.high.value();
  return context;
}

RecordContext message_context(const ClusterLane& lane, remote::MessageView& view,
                              const rd_kafka_message_t& message) {
  const RecordView& record = view.of(message);
  return cluster_context(lane, record, view.append_time());
}

Result<Offset> pass_deleted(remote::Client& client, const TopicPartition& at, Offset position,
                            ShortLog& short_log) {
  TRY_ASSIGN(const auto starts, client.list_offsets({{at, remote::kAtStart}}));
  const Offset first = starts.at(at);
  if (first > position) {
    client.options().tell(fmt::format("{}-{}: {} records were deleted before they were read",
                                      at.topic, at.partition.value(), first - position));
    return first;
  }
  short_log.begin();
  TRY(short_log.check(at, position));
  (void)::poll(nullptr, 0, kLanesTickMs);
  return position;
}

void ClusterStream::close() {
  if (std::exchange(open_, false)) reader_.stop(at_);
}

Result<remote::Reader::Message> ClusterStream::next() {
  remote::Reader::Message none(nullptr, nullptr);
  while (position_ < until_) {
    TRY(watch_.check(kLanesWatchMs));
    if (!std::exchange(open_, true)) TRY(reader_.start(at_, position_, 0, true));
    remote::Reader::Message message = reader_.next_of(at_, kLanesTickMs);
    if (reader_.client().gives_up()) return fail(Errc::kCancelled, "cancelled");
    if (message == nullptr) {
      TRY(short_log_.check(at_, position_));
      continue;
    }
    switch (remote::arrival_of(*message)) {
      case remote::Arrival::kRecord:
        short_log_.end();
        position_ = Offset(message->offset + 1);
        if (Offset(message->offset) >= until_) break;
        return message;
      case remote::Arrival::kEnd:
        position_ = std::max(position_, Offset(message->offset));
        if (position_ < until_) short_log_.begin();
        break;
      case remote::Arrival::kGone: {
        message.reset();
        close();
        TRY(watch_.check(0));
        TRY_ASSIGN(position_, pass_deleted(reader_.client(), at_, position_, short_log_));
        break;
      }
      case remote::Arrival::kProblem:
        return fail(remote::problem_of(reader_.client().rd(), *message));
    }
  }
  close();
  return none;
}

ClusterMerge::ClusterMerge(remote::Reader& reader, remote::TopicWatch& watch,
                           const std::vector<ClusterLane*>& lanes, std::optional<RecordTime> cut)
    : reader_(reader), cut_(cut) {
  for (ClusterLane* lane : lanes)
    heads_.push_back({lane,
                      std::make_unique<ClusterStream>(reader, watch, lane->at, lane->start,
                                                      std::min(lane->log_end, lane->until)),
                      remote::Reader::Message(nullptr, nullptr),
                      {}});
}

Result<void> ClusterMerge::advance(Head& head) {
  do {
    TRY_ASSIGN(head.message, head.stream->next());
    if (head.message == nullptr) return {};
    rd_kafka_timestamp_type_t type{};
    const std::int64_t time = reader_.client().rd().message_timestamp(head.message.get(), &type);
    head.time = {TimestampMs(time), head.lane->at.partition, Offset(head.message->offset)};
  } while (cut_ && head.time < *cut_);
  return {};
}

Result<ClusterMerge::Next> ClusterMerge::next() {
  if (!std::exchange(started_, true)) {
    for (Head& head : heads_)
      TRY(advance(head));
  } else if (current_ < heads_.size()) {
    TRY(advance(heads_[current_]));
  }
  current_ = SIZE_MAX;
  for (std::size_t i = 0; i < heads_.size(); ++i)
    if (heads_[i].message != nullptr &&
        (current_ == SIZE_MAX || heads_[i].time < heads_[current_].time))
      current_ = i;
  if (current_ == SIZE_MAX) return Next{};
  return Next{heads_[current_].lane, heads_[current_].message.get()};
}

namespace {

/// Offers what is in [from, to); gives how many records that was.
Result<std::int64_t> offer_range(remote::Reader& reader, remote::TopicWatch& watch,
                                 const ClusterLane& lane, Offset from, Offset to,
                                 RecordTimes& times) {
  ClusterStream stream(reader, watch, lane.at, from, to);
  for (std::int64_t n = 0;; ++n) {
    TRY_ASSIGN(const auto message, stream.next());
    if (message == nullptr) return n;
    rd_kafka_timestamp_type_t type{};
    const TimestampMs time(reader.client().rd().message_timestamp(message.get(), &type));
    if (times.wants(time)) times.offer({time, lane.at.partition, Offset(message->offset)});
  }
}

}  // namespace

Result<std::optional<RecordTime>> find_newest_on_cluster(remote::Reader& reader,
                                                         remote::TopicWatch& watch,
                                                         const std::vector<ClusterLane*>& lanes,
                                                         std::int64_t count) {
  std::int64_t all = 0;
  for (ClusterLane* lane : lanes) {
    all += lane->log_end - lane->first;
    lane->start = count > 0 ? lane->first : lane->log_end;
  }
  if (all <= count || count == 0) return std::optional<RecordTime>();
  // Where each partition's last `count` records begin is known after the first scan: offsets may
  // have gaps, so that it takes steps back.
  std::map<PartitionId, Offset> begins;
  const auto scan = [&](RecordTimes& times) -> Result<void> {
    for (const ClusterLane* lane : lanes) {
      if (const auto known = begins.find(lane->at.partition); known != begins.end()) {
        TRY_ASSIGN(std::ignore,
                   offer_range(reader, watch, *lane, known->second, lane->log_end, times));
        continue;
      }
      Offset to = lane->log_end;
      std::int64_t left = count;
      for (std::int64_t step = count; left > 0 && to > lane->first; step *= 2) {
        const Offset from = step < to - lane->first ? to - step : lane->first;
        TRY_ASSIGN(const std::int64_t got, offer_range(reader, watch, *lane, from, to, times));
        left -= got;
        to = from;
      }
      begins[lane->at.partition] = to;
    }
    return {};
  };
  TRY_ASSIGN(const auto cut, nth_newest(scan, count));
  if (!cut) return cut;
  FirstOffsets first(*cut);
  TRY(scan(first));
  for (ClusterLane* lane : lanes) {
    const auto found = first.offsets.find(lane->at.partition);
    lane->start = found == first.offsets.end() ? lane->log_end : found->second;
  }
  return cut;
}

}  // namespace spool
