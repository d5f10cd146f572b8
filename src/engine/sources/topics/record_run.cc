#include "engine/sources/topics/record_run.h"

#include "engine/sources/topics/sink.h"
#include "format/jq/lent_record.h"

namespace spool {

void RecordRun::begin(const TopicPartition& at, std::span<const JsonQuery> where) {
  at_ = &at;
  where_ = where;
  selected_.clear();
  filtered_ = 0;
  clear();
}

bool RecordRun::append(const RecordView& record) {
  if (!record.value) return false;
  const JsonInput input{
      {record.value->data(), record.value->size()}, &record, at_->topic, at_->partition.value()};
  bool is_selected = true;
  for (auto query = where_.begin(); is_selected && query != where_.end(); ++query) {
    const JsonQuery::Match match = query->match(input);
    if (!match) return false;
    is_selected = *match;
  }
  if (is_selected && !keep(input)) return false;
  if (size() == 0) first_ = record.offset;
  next_ = record.offset + 1;
  if (is_selected) {
    selected_.emplace_back(record.offset, filtered_);
  } else {
    ++filtered_;
  }
  return true;
}

bool RecordRun::append_next(RecordIterator& records, std::int64_t count) {
  LentRecords lent(records);
  for (; count > 0; --count) {
    const RecordView* const record = records.next();
    if (record == nullptr) return false;
    lent.lend(*record);
    if (!append(*record)) return false;
  }
  return true;
}

RecordRun::Delivered RecordRun::deliver(SinkContext& context, Sink& sink,
                                        ConsumedPartition& p) const {
  // The usual path knows what to count and to report of a record that is read again.
  if (size() == 0 || first_ < std::max(p.counted, p.overridden + 1) || !sink.accepts(p)) return {};
  const std::size_t taken = selected_.empty() ? 0 : sink.take_run(p, *this);
  const auto [next, filtered] =
      taken < selected_.size() ? selected_[taken] : Selected{next_, filtered_};
  const std::int64_t records = static_cast<std::int64_t>(taken) + filtered;
  context.counters().count_read(records);
  context.counters().filter(filtered);
  if (taken > 0) p.delivered = offset_of(taken - 1) + 1;
  if (filtered > 0) p.counted = next;
  return {records, next};
}

}  // namespace spool
