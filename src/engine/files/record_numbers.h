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

/// It is for the producer's thread. A `file` is a TrackedFile::source. A `source` is the index of
/// that file's entry in the ResumeFile, which holds the number of its next record.
class RecordNumbers {
 public:
  /// Returns the number of the last record of a source whose results are stored. It is given only
  /// with a program, whose results are saved with their partitions, so nothing is seeded then.
  using Processed = std::function<std::optional<Offset>(std::int32_t source)>;
  /// Borrows `file` and `topic`.
  RecordNumbers(ResumeFile& file, TopicProducer& topic, Processed processed);

  /// Gives the file a source whose numbers start at 0, unless it has one. A checkpoint must have
  /// that source before any record of the file is committed.
  void add(std::int32_t file);
  /// Makes the records that follow the next ones of this file, which must have been added.
  void select(std::int32_t file);
  /// Returns whether the target has records of the file that this run has not sent again yet. The
  /// overload without an argument is for the selected file.
  [[nodiscard]] bool is_ahead(std::int32_t file);
  [[nodiscard]] bool is_ahead() const {
    return stored_end(selected_) > file_.source(selected_).next;
  }
  /// Skips the numbers of those records, because they will never be sent again.
  void abandon(std::int32_t file);

  /// Returns the source and the number of the next record.
  [[nodiscard]] std::pair<std::int32_t, Offset> upcoming() { return {selected_, next()}; }
  /// Uses up numbers. The two functions that send call this themselves.
  void advance(std::int64_t records);
  /// Returns whether a record that the topic's configs refuse uses up a number. It does not in a
  /// run that must match what an interrupted run of 0.4.0 or earlier has stored.
  [[nodiscard]] bool counts_refused() const { return counts_refused_; }

  /// Returns whether this run must match what an interrupted run of 0.9.0 or earlier has stored of
  /// a CSV table, and so refuse the same rows. Otherwise the job adopts today's rules for good.
  [[nodiscard]] bool keeps_old_table_rules();

  /// Makes `from` the file's next number again, after a rollback of records that were never sent.
  void rewind_to(std::int32_t file, Offset from) { file_.source(source_of(file)).next = from; }

  /// It holds the records of an atomic file that may be rolled back. While it is active, send()
  /// puts records there, and send_delimited() accepts none.
  DeferredRecords deferred;

  // These two number their records, and call the functions of TopicProducer with the same names.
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
