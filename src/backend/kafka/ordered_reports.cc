#include "backend/kafka/ordered_reports.h"

namespace spool {

void OrderedReports::sent(const std::string& topic, PartitionId partition,
                          const ProducerRecord& record) {
  if (!needs_contents()) return sent(topic, partition, 1);
  auto contents = std::make_unique<BatchBuilder>(record.bytes() + kRecordOverhead);
  contents->add(record.timestamp, record.key, record.value, record.headers);
  bytes_ += sizeof(Sent) + sizeof(BatchBuilder) + contents->size();
  sent_.push_back({&partitions_[topic][partition], 1, std::move(contents)});
}

void OrderedReports::sent(const std::string& topic, PartitionId partition, std::int32_t records) {
  if (records == 0) return;
  Acknowledged* const to = &partitions_[topic][partition];
  if (sent_.empty() || sent_.back().partition != to) {
    sent_.push_back({to});
    bytes_ += sizeof(Sent);
  }
  sent_.back().records += records;
}

/// Takes the first record off the batch. A broker gives no offset for a batch that it already had.
bool OrderedReports::report(const Sent& sent, remote::Stored& batch) {
  StoredRecord stored{batch.at.topic, batch.at.partition, nullptr, batch.base};
  --batch.records;
  if (batch.base >= Offset(0)) batch.base = batch.base + 1;
  if (!sent.contents) return options_.on_stored(&stored);
  RecordIterator records = sent.contents->records(stored.offset);
  RecordView record = *records.next();
  record.timestamp = batch.append_time.value_or(record.timestamp);
  stored.record = &record;
  return options_.on_stored(&stored);
}

bool OrderedReports::acknowledged(std::vector<remote::Stored> batches) {
  for (remote::Stored& batch : batches)
    partitions_[batch.at.topic][batch.at.partition].push_back(std::move(batch));
  bool any = false;
  bool good = true;
  while (!sent_.empty() && !sent_.front().partition->empty()) {
    Sent& oldest = sent_.front();
    Acknowledged& partition = *oldest.partition;
    good = report(oldest, partition.front()) && good;
    any = true;
    if (partition.front().records == 0) partition.pop_front();
    if (--oldest.records > 0) continue;
    bytes_ -= sizeof(Sent) + (oldest.contents ? sizeof(BatchBuilder) + oldest.contents->size() : 0);
    sent_.pop_front();
  }
  return (!any || options_.on_stored(nullptr)) && good;
}

}  // namespace spool
