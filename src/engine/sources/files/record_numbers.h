#pragma once
/// Numbers the records of each input file for `spool produce --resume`. An interrupted run may have
/// stored records after its last checkpoint. The rerun reads them again, and their numbers let the
/// producer recognize and drop them.
///
/// That works only if each record goes to the same partition as before, even with a random
/// partitioner. So this class seeds the partitioner every 4096 records, from the file and the
/// record's number. A rerun thus repeats the same choices.

#include <optional>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "runtime/deferred_records.h"

namespace spool {

/// Call add() for each file, select() before each reading, and then send() or send_delimited() for
/// the records. All calls are on the producer's thread.
///
/// An input file has two IDs here:
/// - `file` is the loader's ID, which callers pass. Despite the name, it is TrackedFile::source.
/// - `source` is the index of the file's entry in the resume file. That entry holds the number of
///   the file's next record.
class RecordNumbers {
 public:
  /// For a job with a program: returns the number of the last record of `source` whose results are
  /// stored, or nullopt if there is none.
  using Processed = std::function<std::optional<Offset>(std::int32_t source)>;
  /// Borrows the resume file and `topic`. `processed` is empty unless the job has a program. With a
  /// program the partitioner is not seeded, because results are saved with their partitions.
  RecordNumbers(ResumeFile& file, TopicProducer& topic, Processed processed);

  /// Gives the file an entry in the resume file, unless it has one. Its numbers start at 0. A
  /// checkpoint must save the entry before any record of the file is committed.
  void add(std::int32_t file);
  /// Chooses the file to which the following records belong. The file must have been added.
  void select(std::int32_t file);
  /// Returns whether the target has records of the file that this run has not sent again yet. The
  /// overload without an argument is for the selected file, and is_any_ahead() for any source.
  [[nodiscard]] bool is_ahead(std::int32_t file);
  [[nodiscard]] bool is_any_ahead() const;
  [[nodiscard]] bool is_ahead() const {
    return stored_end(selected_) > file_.source(selected_).next;
  }
  /// Moves the file's next number past the records that the target already has, so that new records
  /// are not dropped as repeats. Call it if the old records will never be sent again, as when the
  /// file is gone.
  void abandon(std::int32_t file);

  /// Returns how many numbers the file has used, together with earlier files that had its ID.
  [[nodiscard]] std::int64_t count(std::int32_t file) {
    return file_.source(source_of(file)).next.value();
  }
  /// Returns the selected file's `source`, and the number of its next record.
  [[nodiscard]] std::pair<std::int32_t, Offset> upcoming() { return {selected_, next()}; }
  /// Uses up the next `records` numbers. send() and send_delimited() call this themselves.
  void advance(std::int64_t records);

  /// Makes `from` the file's next number again, after a rollback of records that were never sent.
  void rewind_to(std::int32_t file, Offset from) { file_.source(source_of(file)).next = from; }

  /// Holds the records of an atomic file in memory, so that the file can be rolled back. While this
  /// buffer is active, send() puts records into it, and send_delimited() accepts none.
  DeferredRecords deferred;

  // These two number their records and pass them to the TopicProducer. send() takes one record, and
  // returns false if the producer has failed. send_delimited() takes a block of plain lines, and
  // returns how much of it was taken, or nullopt if the producer has failed. It stops at a line
  // longer than `value_max`, and may take nothing; use send() then.
  [[nodiscard]] bool send(TopicProducer& topic, PartitionId partition, ProducerRecord& record);
  [[nodiscard]] std::optional<BatchBuilder::Taken> send_delimited(
      std::optional<TimestampMs> timestamp, std::string_view text, char delimiter,
      std::size_t value_max);

 private:
  [[nodiscard]] Offset& next() { return file_.source(selected_).next; }
  [[nodiscard]] std::int32_t source_of(std::int32_t file) const {
    return sources_.at(static_cast<std::size_t>(file));
  }
  /// Returns the number after the last record of the source that the target has.
  [[nodiscard]] Offset stored_end(std::int32_t source) const;
  void seed();

  ResumeFile& file_;
  TopicProducer& topic_;
  const Processed processed_;
  /// The number of partitions to choose from. A rerun that must repeat the choices of an
  /// interrupted run uses that run's number.
  const std::size_t partitions_;
  std::vector<std::int32_t> sources_;  ///< It maps each file to its source, or to -1.
  std::int32_t selected_ = -1;         ///< This is the source of the selected file.
};

}  // namespace spool
