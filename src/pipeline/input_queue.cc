#include "pipeline/input_queue.h"

#include <algorithm>

#include "base/check.h"

namespace spool {
namespace {

/// All lanes together keep so much memory while they are empty.
constexpr std::size_t kQueueKeptBytes = std::size_t{32} << 20;

/// Where the first record at or after `offset` begins, and how many precede it.
std::pair<std::size_t, std::int64_t> find_queued(const Buffer& records, Offset offset) {
  std::pair<std::size_t, std::int64_t> out;
  while (out.first < records.size()) {
    const QueuedHead head = QueuedHead::at(records.data() + out.first);
    if (Offset(head.offset) >= offset) break;
    out = {out.first + head.bytes(), out.second + 1};
  }
  return out;
}

}  // namespace

class InputQueue::Reader final : public Fetcher {
 public:
  Reader(InputQueue& queue, Lane& lane) : Fetcher(lane.at), queue_(queue), lane_(lane) {
    log_start = last_stable = high_watermark = position_ = lane.committed;
    lane.fetcher = this;
  }

  Result<void> seek(Offset from, Access /*access*/, std::size_t /*peers*/) override {
    CHECK(from >= lane_.committed);
    move_to(find_queued(lane_.records, position_ = from).first);
    return {};
  }
  void close() override {}
  Result<Batch> next(Offset /*end*/) override {
    if (lane_.cursor == lane_.records.size())
      return Batch{queue_.expects_more ? Status::kPending : Status::kEnd};
    const std::byte* const begin = lane_.records.data() + lane_.cursor;
    const QueuedHead head = QueuedHead::at(begin);
    record_ = read_queued(begin, headers_);
    lane_.delivered_bad = head.topic != 0;
    position_ = record_.offset + 1;
    move_to(lane_.cursor + head.bytes());
    return Batch{Status::kRecords, &batch_, &record_};
  }
  Offset position() const override { return position_; }
  Result<std::optional<BatchView>> next_stored(Offset /*end*/) override { return std::nullopt; }
  Result<void> scan_newest(std::int64_t /*count*/, RecordTimes& /*times*/) override { return {}; }

 private:
  void move_to(std::size_t cursor) {
    queue_.delivered_bytes_ += cursor - std::exchange(lane_.cursor, cursor);
  }

  InputQueue& queue_;
  Lane& lane_;
  const BatchHeader batch_ = {};
  RecordView record_;
  std::vector<HeaderView> headers_;
  Offset position_;
};

const InputQueue::Run& InputQueue::Lane::run_of(Offset offset) const {
  const auto after = std::ranges::upper_bound(runs, offset, {}, &Run::first);
  CHECK(after != runs.begin());
  return *std::prev(after);
}

void InputQueue::add(Lane& lane, Offset offset, const ProducerRecord& record, bool bad,
                     const std::shared_ptr<const std::string>& file, std::int64_t line) {
  const Run* const last = lane.runs.empty() ? nullptr : &lane.runs.back();
  const std::int64_t ahead = last != nullptr ? offset - last->first : 0;
  if (last == nullptr || last->origin.source != record.origin.source || last->file != file ||
      last->origin.offset + ahead != record.origin.offset || (file && last->line + ahead != line))
    lane.runs.push_back({offset, record.origin, file, line});
  const std::size_t before = lane.records.size();
  append_queued(lane.records, {.offset = offset.value(), .topic = bad ? 1 : 0}, record);
  lane.last_bytes = lane.records.size() - before;
  bytes_ += lane.last_bytes;
  ++records_;
  lane.end = offset + 1;
  lane.fetcher->ready = true;
}

void InputQueue::each_last(const Lane& lane, Offset next, const EachLast& each) {
  std::vector<HeaderView> headers;
  const std::byte* at = lane.records.data();
  const std::byte* const end = at + lane.records.size();
  for (auto run = lane.runs.begin(); run != lane.runs.end() && run->first < next; ++run) {
    const Offset until = run + 1 == lane.runs.end() ? next : std::min(next, (run + 1)->first);
    const std::byte* last = nullptr;
    if (until >= lane.end && at < end) at = end - lane.last_bytes;
    while (at < end && Offset(QueuedHead::at(at).offset) < until)
      last = std::exchange(at, at + QueuedHead::at(at).bytes());
    if (last == nullptr) continue;
    const RecordView record = read_queued(last, headers);
    each(lane.origin_of(record.offset), record, QueuedHead::at(last).topic != 0);
  }
}

void InputQueue::drop(Lane& lane, Offset next) {
  const auto [bytes, count] = next >= lane.end && lanes.size() == 1
                                  ? std::pair(lane.records.size(), records_)
                                  : find_queued(lane.records, next);
  CHECK(bytes <= lane.cursor);
  lane.records.consume_front(bytes);
  if (lane.records.empty()) lane.records.shrink(kQueueKeptBytes / lanes.size());
  lane.cursor -= bytes;
  bytes_ -= bytes;
  delivered_bytes_ -= bytes;
  records_ -= count;
  lane.committed = std::max(lane.committed, next);
  while (lane.runs.size() > 1 && lane.runs[1].first <= next)
    lane.runs.pop_front();
}

Result<TopicInfo> InputQueue::find_topic(const std::string& name) {
  TopicInfo out;
  out.name = name;
  for (auto lane = lanes.lower_bound({name, PartitionId(0)});
       lane != lanes.end() && lane->first.topic == name; ++lane)
    out.partitions.push_back(lane->first.partition);
  return out;
}

std::unique_ptr<Fetcher> InputQueue::fetcher(const TopicInfo& topic, PartitionId partition) {
  return std::make_unique<Reader>(*this, lanes.at({topic.name, partition}));
}

}  // namespace spool
