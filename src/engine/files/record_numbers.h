#pragma once
/// Numbers the records of each input file for `spool produce --resume`. An interrupted run may have
/// stored records after its last checkpoint. The rerun reads them again, and their numbers let the
/// producer recognize and drop them. That requires each record to go to the same partition as
/// before, so the partitioner is seeded from the file and the number, once in 4096 records.
///
/// FileLoader selects the file, and the LoadSink sends the records through this class.

#include <optional>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "runtime/deferred_records.h"

namespace spool {

/// Call add() once for each file, select() before each reading, and send() or send_delimited() for
/// its records, all on the producer's thread. Two kinds of ID occur. A `file` is the loader's ID of
/// an input file (TrackedFile::source). A `source` is the index of that file's entry in the
/// ResumeFile, which holds the number of the file's next record.
class RecordNumbers {
 public:
  /// Returns the number of a source's last record whose results are stored, or nullopt if there is
  /// none. The function is empty unless the command runs a program. A program's results are saved
  /// with their partitions, so the partitioner is not seeded then.
  using Processed = std::function<std::optional<Offset>(std::int32_t source)>;
  /// Borrows `file` and `topic`.
  RecordNumbers(ResumeFile& file, TopicProducer& topic, Processed processed);

  /// Gives the file a source whose numbers start at 0, unless it has one. A checkpoint must have
  /// that source before any record of the file is committed.
  void add(std::int32_t file);
  /// Chooses the file to which the following records belong. The file must have been added.
  void select(std::int32_t file);
  /// Returns whether the target has records of the file that this run has not sent again yet. The
  /// overload without an argument is for the selected file.
  [[nodiscard]] bool is_ahead(std::int32_t file);
  [[nodiscard]] bool is_ahead() const {
    return stored_end(selected_) > file_.source(selected_).next;
  }
  /// Skips the numbers of the records that make is_ahead() true. Call it if they will never be
  /// resent.
  void abandon(std::int32_t file);

  /// Returns the source and the number of the next record.
  [[nodiscard]] std::pair<std::int32_t, Offset> upcoming() { return {selected_, next()}; }
  /// Uses up the next `records` numbers. send() and send_delimited() call this themselves.
  void advance(std::int64_t records);
  /// Returns whether a record that the topic's configs refuse uses up a number. That is false only
  /// while resuming an interrupted run of release 0.4.0 or earlier, whose numbers must be matched.
  [[nodiscard]] bool counts_refused() const { return counts_refused_; }

  /// Returns whether this run must refuse the same CSV rows as release 0.9.0 and earlier, because
  /// it resumes an interrupted run of such a release. If not, the job adopts today's rules for
  /// good.
  [[nodiscard]] bool keeps_old_table_rules();

  /// Makes `from` the file's next number again, after a rollback of records that were never sent.
  void rewind_to(std::int32_t file, Offset from) { file_.source(source_of(file)).next = from; }

  /// Holds the records of an atomic file in memory, so that the file can be rolled back. While this
  /// buffer is active, send() puts records into it, and send_delimited() accepts none.
  DeferredRecords deferred;

  // These two number their records and pass them to the TopicProducer. send() takes one record, and
  // returns false if the producer has failed. send_delimited() takes a block of plain lines, and
  // returns how much of it was taken.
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
  /// The number of partitions to choose from. It is an interrupted run's, if this must match it.
  const std::size_t partitions_;
  std::vector<std::int32_t> sources_;  ///< It maps each file to its source, or to -1.
  std::int32_t selected_ = -1;         ///< This is the source of the selected file.
  bool counts_refused_ = true;
  bool began_ahead_ = false;  ///< The target had records beyond the checkpoint when the run began.
};

}  // namespace spool
