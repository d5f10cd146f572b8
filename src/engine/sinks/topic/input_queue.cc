#include "engine/sinks/topic/input_queue.h"

#include <algorithm>
#include <queue>

#include "base/check.h"
#include "engine/stages/guards/table_rules.h"
#include "format/byte_scan.h"

namespace spool {
namespace {

/// Empty partitions together keep up to so much memory, which is what a full window grows to.
constexpr std::size_t kQueueKeptBytes = std::size_t{40} << 20;

}  // namespace

std::uint64_t last_line_checksum(std::string_view text, char delimiter) {
  if (text.ends_with(delimiter)) text.remove_suffix(1);
  text.remove_prefix(text.rfind(delimiter) + 1);
  return text.size() > kWitnessedLineMax ? kAnyRecord : record_checksum(std::nullopt, text);
}

std::uint64_t InputQueue::checksum_of(const RecordView& record, const InputSource& source) const {
  if (!source.file) return source_checksum(record);
  if (!rules_.options.pipes()) return record_checksum(record.key, record.value);
  // The positions of --pipe count lines, even if --record-start joins them.
  return last_line_checksum(record.value->substr(record.value->rfind('\n') + 1), '\n');
}

/// A view of one entry of Partition::entries. QueuedHead::topic is its Kind, and QueuedHead::source
/// is its number of records.
struct InputQueue::Entry {
  enum Kind : std::int32_t {
    kValue,      ///< The program reads the value and the delimiter.
    kFormatted,  ///< A second record follows, with the decoded key, text and index in `types_`.
    kLines,      ///< The value is InputLines::text.
  };
  Entry(const Partition& partition, std::size_t at)
      : data(partition.entries.data() + at), head(QueuedHead::at(data)), end(at + head.bytes()) {
    if (head.topic == kFormatted) end += QueuedHead::at(data + head.bytes()).bytes();
  }
  [[nodiscard]] Offset first() const { return Offset(head.offset); }
  [[nodiscard]] Offset next() const { return first() + head.source; }
  [[nodiscard]] std::string_view lines() const {
    return as_text({data + sizeof head, static_cast<std::size_t>(head.value_bytes)});
  }
  [[nodiscard]] std::string_view lines_below(Offset offset, char delimiter) const {
    if (offset >= next()) return lines();
    return lines().substr(0, first_lines(lines(), delimiter, offset - first()).bytes);
  }
  [[nodiscard]] std::optional<PartitionId> partition() const {
    return head.partition < 0 ? std::nullopt : std::optional(PartitionId(head.partition));
  }
  /// Returns the position of the first entry that has a record at or after `offset`.
  [[nodiscard]] static std::size_t find(const Partition& partition, Offset offset) {
    std::size_t at = offset >= partition.end ? partition.entries.size() : 0;
    while (at < partition.entries.size() && Entry(partition, at).next() <= offset)
      at = Entry(partition, at).end;
    return at;
  }

  const std::byte* data;
  QueuedHead head;
  std::size_t end;
};

const InputQueue::Span& InputQueue::Partition::span_of(Offset offset) const {
  const auto after = std::ranges::upper_bound(spans, offset, {}, &Span::first);
  CHECK(after != spans.begin());
  return *std::prev(after);
}

InputQueue::Partition& InputQueue::extend(int id, Offset first, std::int64_t count,
                                          const InputSource& source) {
  Partition& p = (*this)[id];
  const auto continues = [&](const Span& span) {
    const std::int64_t ahead = first - span.first;
    const InputSource& last = span.source;
    const bool same_source = last.origin.source == source.origin.source && last.file == source.file;
    return same_source && last.origin.offset + ahead == source.origin.offset &&
           (!source.file || last.line + ahead == source.line);
  };
  if (p.spans.empty() || !continues(p.spans.back())) p.spans.push_back({first, source});
  p.end = first + count;
  p.caught_up = false;
  p.last = p.entries.size();
  return p;
}

void InputQueue::add(const InputRecord& record, const InputSource& source,
                     const Failure* rejected) {
  const RecordView& r = record.stored;
  Partition& p = extend(record.id, r.offset, 1, source);
  const bool is_value = rejected != nullptr || (r.value && r.value->data() == record.text.data() &&
                                                r.key == record.decoded_key);
  append_queued(p.entries,
                {.offset = r.offset.value(),
                 .source = 1,
                 .partition = record.partition.value_or(PartitionId(-1)).value(),
                 .topic = is_value ? Entry::kValue : Entry::kFormatted},
                {r.timestamp, r.key, r.value, *r.headers});
  if (!is_value) {
    const std::string joined =
        record.ending.empty() ? "" : std::string(record.text).append(record.ending);
    if (bytes_ == 0) types_.clear();
    const auto type = std::ranges::find(types_, record.type) - types_.begin();
    if (type == std::ssize(types_)) types_.push_back(record.type);
    append_queued(p.entries, {.offset = type},
                  {r.timestamp, record.decoded_key, joined.empty() ? record.text : joined, {}});
  }
  if (rejected != nullptr) p.rejected[r.offset] = *rejected;
  bytes_ += p.entries.size() - p.last;
}

void InputQueue::add(const InputLines& lines, const InputSource& source) {
  CHECK(lines.count > 0);
  Partition& p = extend(lines.id, lines.first, lines.count, source);
  append_queued(p.entries,
                {.offset = lines.first.value(),
                 .source = static_cast<std::int32_t>(lines.count),
                 .partition = lines.partition.value_or(PartitionId(-1)).value(),
                 .topic = Entry::kLines},
                {lines.timestamp, std::nullopt, lines.text, {}});
  bytes_ += p.entries.size() - p.last;
}

void InputQueue::send_directly(Runner& runner, const InputRecord& record,
                               const InputSource& source) {
  Partition& p = extend(record.id, record.stored.offset, 1, source);
  p.delivered = p.end;
  p.unqueued_checksum = checksum_of(record.stored, source);
  counters_.count_read();
  const bool accepted = runner.accept(record);
  CHECK(accepted);
}

void InputQueue::send_directly(Runner& runner, const InputLines& lines, const InputSource& source) {
  Partition& p = extend(lines.id, lines.first, lines.count, source);
  p.delivered = p.end;
  const bool ends_long_line = std::exchange(in_long_line_, lines.count == 0) && lines.count == 1;
  if (lines.count > 0)
    p.unqueued_checksum =
        ends_long_line ? kAnyRecord : last_line_checksum(lines.text, rules_.delimiter.front());
  counters_.count_read(lines.count);
  runner.accept_lines(lines);
}

void InputQueue::move_cursor(Partition& p, std::size_t cursor) {
  delivered_bytes_ += cursor - std::exchange(p.cursor, cursor);
  p.within = 0;
}

bool InputQueue::deliver_record(Runner& runner, int id, const Entry& entry) {
  Partition& p = (*this)[id];
  const RecordView stored = read_queued(entry.data, headers_);
  InputRecord record{id, p.at, stored, stored.value.value_or(""), rules_.delimiter};
  record.partition = entry.partition();
  if (entry.head.topic == Entry::kFormatted) {
    std::vector<HeaderView> none;
    const RecordView decoded = read_queued(entry.data + entry.head.bytes(), none);
    record.text = *decoded.value;
    record.ending = {};
    record.decoded_key = decoded.key;
    record.type = types_[static_cast<std::size_t>(decoded.offset.value())];
  }
  counters_.count_read();
  if (const auto rejected = p.rejected.find(stored.offset); rejected != p.rejected.end()) {
    runner.reject(record, rejected->second);
  } else if (!runner.accept(record)) {
    return false;
  }
  p.delivered = entry.next();
  move_cursor(p, entry.end);
  return true;
}

/// Delivers as much of the block as the runner wants, or a single line as an InputRecord.
bool InputQueue::deliver_lines(Runner& runner, int id, const Entry& entry) {
  Partition& p = (*this)[id];
  const char delimiter = rules_.delimiter.front();
  const Offset first = std::max(p.delivered, entry.first());
  const TimestampMs timestamp(entry.head.timestamp);
  const std::int64_t wanted = runner.lines_wanted(id);
  const std::int64_t count = std::clamp<std::int64_t>(wanted, 1, entry.next() - first);
  std::string_view text = entry.lines().substr(p.within);
  if (first + count < entry.next())
    text = text.substr(0, first_lines(text, delimiter, count).bytes);
  counters_.count_read(count);
  if (wanted > 0) {
    runner.accept_lines({id, p.at, first, count, timestamp, text, entry.partition()});
  } else {
    headers_.clear();
    const std::string_view value =
        text.substr(0, text.size() - (text.ends_with(delimiter) ? 1 : 0));
    const RecordView stored{first, timestamp, std::nullopt, value, &headers_};
    if (!runner.accept({id, p.at, stored, text, {}, std::nullopt, entry.partition()})) return false;
  }
  p.delivered = first + count;
  p.within += text.size();
  if (p.delivered == entry.next()) move_cursor(p, entry.end);
  return true;
}

bool InputQueue::deliver_next(Runner& runner, int id) {
  const Entry entry((*this)[id], (*this)[id].cursor);
  return entry.head.topic == Entry::kLines ? deliver_lines(runner, id, entry)
                                           : deliver_record(runner, id, entry);
}

/// Delivers the partition whose next record is the oldest, again and again. If the records were
/// added by such a merge, this restores their order, also after a rewind.
bool InputQueue::deliver_merged(Runner& runner) {
  using Head = std::pair<std::int64_t, int>;  // the next timestamp, and the partition's id
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads;
  const auto add_head = [&](int id) {
    if (const Partition& p = (*this)[id]; p.cursor < p.entries.size())
      heads.emplace(Entry(p, p.cursor).head.timestamp, id);
  };
  for (int id = 0; id < std::ssize(partitions); ++id)
    add_head(id);
  while (!heads.empty()) {
    const int id = heads.top().second;
    heads.pop();
    if (!runner.accepts(id)) continue;  // After a crash, --stream may want one partition alone.
    if (!deliver_next(runner, id)) return false;
    add_head(id);
  }
  return true;
}

bool InputQueue::deliver(Runner& runner, bool expects_more) {
  const bool merges = partitions.size() > 1 &&
                      (!rules_.options.has_command() || feeds_command_by_time(rules_.options));
  if (merges && !deliver_merged(runner)) return false;
  for (int id = 0; id < std::ssize(partitions); ++id) {
    Partition& p = (*this)[id];
    while (!merges && p.cursor < p.entries.size() && runner.accepts(id) && !awaits_earlier_file())
      if (!deliver_next(runner, id)) return false;
    if (separated_end_ && p.cursor < p.entries.size()) p.caught_up = awaits_earlier_file();
    if (p.cursor == p.entries.size() && !expects_more) p.caught_up = true;
  }
  return true;
}

bool InputQueue::can_deliver(const Runner& runner) const {
  return undelivered_bytes() > 0 && !awaits_earlier_file() && has_records([&](int id) {
           return (*this)[id].cursor < (*this)[id].entries.size() && runner.accepts(id);
         });
}

void InputQueue::each_last(int id, Offset next, const EachLast& each) const {
  const Partition& p = (*this)[id];
  if (next <= p.committed) return;
  if (p.entries.empty()) {
    CHECK(next == p.end);
    return each(p.origin_of(next - 1), p.unqueued_checksum);
  }
  std::vector<HeaderView> headers;
  std::size_t at = 0;
  for (auto span = p.spans.begin(); span != p.spans.end() && span->first < next; ++span) {
    const Offset until = span + 1 == p.spans.end() ? next : std::min(next, (span + 1)->first);
    std::optional<Entry> last;
    if (until >= p.end && at < p.entries.size()) at = p.last;
    while (at < p.entries.size() && Entry(p, at).first() < until)
      at = last.emplace(p, at).end;
    if (!last) continue;
    const Offset offset = std::min(until, last->next()) - 1;
    const char delimiter = rules_.delimiter[0];
    each(p.origin_of(offset),
         last->head.topic == Entry::kLines
             ? last_line_checksum(last->lines_below(until, delimiter), delimiter)
         : p.rejected.contains(offset) && span->source.file
             ? kAnyRecord
             : checksum_of(read_queued(last->data, headers), span->source));
  }
}

void InputQueue::drop(int id, Offset next) {
  Partition& p = (*this)[id];
  const std::size_t bytes = Entry::find(p, next);
  CHECK(bytes <= p.cursor);
  p.entries.consume_front(bytes);
  if (p.entries.empty()) p.entries.shrink(kQueueKeptBytes / partitions.size());
  p.cursor -= bytes;
  p.last -= std::min(p.last, bytes);
  bytes_ -= bytes;
  delivered_bytes_ -= bytes;
  p.committed = std::max(p.committed, next);
  p.rejected.erase(p.rejected.begin(), p.rejected.lower_bound(next));
  while (p.spans.size() > 1 && p.spans[1].first <= next)
    p.spans.pop_front();
  if (!separated_end_) return;
  if (p.cursor < p.entries.size()) p.caught_up = awaits_earlier_file();
  if (p.committed >= *separated_end_) separated_end_.reset();
}

std::shared_ptr<InputFile> InputQueue::first_uncommitted_file() const {
  const Partition& p = partitions.front();
  if (p.committed == p.end && !in_long_line_) return nullptr;
  return p.span_of(p.committed).source.file;
}

bool InputQueue::awaits_earlier_file() const {
  if (!separated_end_) return false;
  const Partition& p = partitions.front();
  return p.span_of(p.delivered).source.file != p.span_of(p.committed).source.file;
}

bool InputQueue::separate_files() {
  const Partition& p = partitions.front();
  if (p.delivered <= p.committed ||
      p.span_of(p.delivered - 1).source.file == first_uncommitted_file())
    return false;
  separated_end_ = p.delivered;
  rewind(0, p.committed);
  return true;
}

void InputQueue::block_log(const std::string& log) {
  blocked_logs_.insert(log);
  Partition& p = partitions.front();
  // The records that stay get new offsets, so that those have no gaps.
  const Partition old = std::exchange(p, Partition{p.at, p.start, p.end, p.end, p.end});
  for (std::size_t at = 0; at < old.entries.size(); at = Entry(old, at).end) {
    const Entry entry(old, at);
    const Span& span = old.span_of(entry.first());
    if (is_blocked(span.source)) continue;
    QueuedHead head = entry.head;
    head.offset = p.end.value();
    if (const auto rejected = old.rejected.find(entry.first()); rejected != old.rejected.end())
      p.rejected[p.end] = rejected->second;
    extend(0, p.end, head.source,
           {old.origin_of(entry.first()), span.source.file,
            span.source.line + (entry.first() - span.first)});
    p.entries.append(std::as_bytes(std::span(&head, 1)));
    p.entries.append(old.entries.bytes().first(entry.end).subspan(at + sizeof head));
  }
  bytes_ = p.entries.size();
  delivered_bytes_ = 0;
  in_long_line_ = false;
  separated_end_.reset();
}

std::int64_t InputQueue::uncommitted() const {
  std::int64_t sum = 0;
  for (const Partition& p : partitions)
    sum += p.end - p.committed;
  return sum;
}

std::optional<ProgramInput::Status> InputQueue::find(int id) const {
  const Partition& p = (*this)[id];
  return Status{.has_records = !p.caught_up,
                .caught_up = p.caught_up,
                .finished = is_ended && p.cursor == p.entries.size(),
                .in_flight = p.committed < p.delivered,
                .start = p.start};
}

bool InputQueue::has_records(const Among& among) const {
  for (int id = 0; id < std::ssize(partitions); ++id)
    if (!(*this)[id].caught_up && (!among || among(id))) return true;
  return false;
}

void InputQueue::rewind(int id, Offset offset) {
  Partition& p = (*this)[id];
  CHECK(offset >= p.committed);
  move_cursor(p, Entry::find(p, offset));
  p.delivered = offset;
  if (p.cursor == p.entries.size()) return;
  p.caught_up = false;
  if (const Entry entry(p, p.cursor); entry.first() < offset)
    p.within = entry.lines_below(offset, rules_.delimiter.front()).size();
}

InputPlace InputQueue::place(const TopicPartition& at, Offset offset) const {
  const Partition& p = partitions.front();
  if (p.spans.empty() || !p.spans.front().source.file) return {at, offset};
  const Span& span = p.span_of(offset);
  const InputFile& file = *span.source.file;
  return {at,
          offset,
          file.name,
          span.source.line + (offset - span.first),
          rules_.delimiter == "\n" ? "line" : "record",
          file.locate ? file.locate() : ""};
}

}  // namespace spool
