#pragma once
/// With --resume each input file is a source, and its records are numbered. A rerun must send the
/// same records to the same partitions, so the partitioner is seeded by those numbers.

#include <optional>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "runtime/deferred_records.h"

namespace spool {

/// For the producer's thread. A file is named by TrackedFile::source.
class RecordNumbers {
 public:
  /// With a program, `processed` gives the last record of a source whose results are stored. Those
  /// are held with their partitions, so nothing is seeded then.
  using Processed = std::function<std::optional<Offset>(std::int32_t source)>;
  RecordNumbers(ResumeFile& file, TopicProducer& topic, Processed processed);

  /// A checkpoint must be saved between this and the file's first record.
  void add(std::int32_t file);
  /// The records that follow are the next ones of this file.
  void select(std::int32_t file);
  /// Whether the target has records of the file that have not been sent again yet.
  [[nodiscard]] bool is_ahead(std::int32_t file);
  [[nodiscard]] bool is_ahead() const {
    return stored_end(selected_) > file_.source(selected_).next;
  }
  /// Those records will never be sent again.
  void abandon(std::int32_t file);

  /// The source and the number of the next record.
  [[nodiscard]] std::pair<std::int32_t, Offset> upcoming() { return {selected_, next()}; }
  void advance(std::int64_t records);
  /// Whether a record that the topic's configs refuse has a number. It has none in a run that must
  /// match what an interrupted run of 0.4.0 or earlier has stored.
  [[nodiscard]] bool counts_refused() const { return counts_refused_; }

  /// Whether this run must match what an interrupted run of 0.9.0 or earlier has stored of a table,
  /// and so refuse the same rows. Any other run takes today's rules for good.
  [[nodiscard]] bool keeps_old_table_rules();

  /// The records of the file from this number on were never sent.
  void take_back(std::int32_t file, Offset from) { file_.source(source_of(file)).next = from; }

  /// While it is active, it gets the records of send(), and send_delimited() takes none.
  DeferredRecords deferred;

  // As those of TopicProducer.
  [[nodiscard]] bool send(TopicProducer& topic, PartitionId partition, ProducerRecord& record);
  [[nodiscard]] std::optional<BatchBuilder::Taken> send_delimited(
      std::optional<TimestampMs> timestamp, std::string_view text, char delimiter,
      std::size_t value_max);

 private:
  [[nodiscard]] Offset& next() { return file_.source(selected_).next; }
  [[nodiscard]] std::int32_t source_of(std::int32_t file) const {
    return sources_.at(static_cast<std::size_t>(file));
  }
  [[nodiscard]] Offset stored_end(std::int32_t source) const;
  void seed();

  ResumeFile& file_;
  TopicProducer& topic_;
  const Processed processed_;
  const std::size_t partitions_;       ///< that an interrupted run chose from
  std::vector<std::int32_t> sources_;  ///< by file; -1 for none
  std::int32_t selected_ = -1;
  bool counts_refused_ = true;
  bool began_ahead_ = false;  ///< the target had records beyond the checkpoint when the run began
};

}  // namespace spool
