#pragma once
/// A range of one partition, record by record, on any backend.

#include <algorithm>
#include <memory>
#include <optional>

#include "backend/consumer.h"

namespace spool {

/// Not thread-safe. Calls the backend once for each batch.
class PartitionReader {
 public:
  PartitionReader(Consumer& consumer, const TopicInfo& topic, PartitionId partition)
      : fetcher(consumer.fetcher(topic, partition)), options_(consumer.options) {}

  const std::unique_ptr<Fetcher> fetcher;
  Offset start;
  Offset end = kNoLimit;                  ///< exclusive: where the log ended, unless it is followed
  Offset until = kNoLimit;                ///< exclusive: where the user wants to stop
  std::optional<TimestampMs> until_time;  ///< the first record at or after it sets `until`
  bool until_is_offset = false;           ///< the user gave `until` as a number
  bool finished = false;
  bool caught_up = false;  ///< next() found no record, and none is on its way

  [[nodiscard]] const TopicPartition& at() const { return fetcher->at; }
  [[nodiscard]] std::string name() const { return fetcher->name(); }
  [[nodiscard]] Offset limit() const { return std::min(end, until); }

  /// As Fetcher::expect(), for an open() at `start`.
  void expect(Access access) {
    if (!open_ && start < limit()) fetcher->expect(start, limit(), access);
  }
  [[nodiscard]] Result<void> open(Offset from, Access access, std::size_t peers);
  void close();
  /// For a closed reader: as if nothing had been read from `offset` on.
  void rewind(Offset offset) {
    position_ = offset;
    finished = caught_up = false;
  }
  /// For a closed reader: returns the source_checksum() of the record at `offset`, if there is one,
  /// even beyond the limit. It reads with its own fetcher, which then notices a truncation before
  /// its next read. Afterwards it is rewound to `start`.
  [[nodiscard]] Result<std::optional<std::uint64_t>> checksum_at(Offset offset);
  [[nodiscard]] bool is_open() const { return open_; }
  void park();
  /// For Access::kMerged, at a record: keeps a copy of about `bytes` of the batch from there on,
  /// and closes the fetcher until these are read. If the record is larger, it closes the reader.
  void detach(std::size_t bytes, std::size_t peers);

  /// Moves to the next record below the limit. False when there is none at the moment.
  [[nodiscard]] Result<bool> next() {
    if (batch_.rest == nullptr || position_ >= limit()) return next_batch();
    record_ = batch_.rest->next();
    return record_ != nullptr ? Result<bool>(accept()) : next_batch();
  }
  /// Valid until the next call that is not const.
  [[nodiscard]] const RecordView& record() const { return *record_; }
  [[nodiscard]] const BatchHeader& batch() const { return *batch_.header; }
  [[nodiscard]] RecordTime time() const {
    return {record_->timestamp, at().partition, record_->offset};
  }
  /// The remaining records of this batch, for the caller to drain; null if the range may end in it.
  [[nodiscard]] RecordIterator* rest_of_batch() {
    return batch().next_offset() > limit() || until_time || detached_ ? nullptr : batch_.rest;
  }
  [[nodiscard]] bool between_batches() const {
    return batch_.rest == nullptr || batch_.rest->left() == 0;
  }
  /// Whether each record's timestamp decides how far to read, so that next_run() gives nothing.
  [[nodiscard]] bool reads_singly() const { return until_time.has_value(); }
  /// As Fetcher::next_run(). At the limit, the reader finishes instead.
  [[nodiscard]] Result<void> next_run(BatchRun& run);
  /// Everything below this offset was returned or skipped. Never beyond the limit.
  [[nodiscard]] Offset position() const;
  /// The size of the batches read so far.
  [[nodiscard]] std::int64_t bytes() const { return bytes_; }

  void finish();
  /// Tells the user, once, that an open transaction hides records. A follower does so only once
  /// that has held it up for a while; for other readers it is routine unless the transaction is
  /// old.
  void note_open_transaction(Offset first);

 private:
  void report_open_transaction(Offset first);
  void check_held_up();
  [[nodiscard]] Result<bool> next_batch();
  [[nodiscard]] bool accept() {
    position_ = record_->offset + 1;
    if (until_time && record_->timestamp >= *until_time) {
      until = record_->offset;
      until_time.reset();
    }
    finished = caught_up = record_->offset >= limit();
    return !finished;
  }

  const ConsumerOptions& options_;
  Fetcher::Batch batch_;
  struct Detached {
    BatchHeader header;
    Buffer bytes;
    RecordIterator records;
    std::size_t peers;
  };
  std::unique_ptr<Detached> detached_;
  const RecordView* record_ = nullptr;
  Offset position_;
  std::int64_t bytes_ = 0;
  bool open_ = false;
  bool reported_transaction_ = false;
  struct OpenTransaction {
    Offset first;
    Offset stops_at;  ///< the reader cannot pass this while it is open
  };
  std::optional<OpenTransaction> transaction_;
};

/// A record as it is stored, and where it is from. Borrows all of it.
struct FetchedRecord {
  FetchedRecord(const Fetcher& from, const BatchHeader& header, const RecordView& view)
      : log(from), batch(header), record(view) {}
  /// The record that the reader stands at.
  FetchedRecord(const PartitionReader& reader)
      : FetchedRecord(*reader.fetcher, reader.batch(), reader.record()) {}

  const Fetcher& log;
  const BatchHeader& batch;
  const RecordView& record;
};

/// The fetchers of any range of pointers to readers.
[[nodiscard]] std::vector<Fetcher*> fetchers_of(const auto& readers) {
  std::vector<Fetcher*> out;
  for (const PartitionReader* reader : readers)
    out.push_back(reader->fetcher.get());
  return out;
}

}  // namespace spool
