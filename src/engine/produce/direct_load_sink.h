#pragma once
/// Sends the records of `spool produce` straight to the producer, when there is no --exec, --pipe
/// or --jq. The RecordShaper first applies options such as --key-from to each record, and the sink
/// then chooses the record's partition.
///
/// With --resume, the sink repeats what an interrupted run did with a record, even if the topic's
/// configs have changed since: a stored record counts as stored, and a refused record is refused
/// again. Dead letters all go to the first partition of their topic, where a rerun can find them.

#include <string>

#include "engine/produce/load_sink.h"
#include "engine/programs/dead_letter.h"

namespace spool {

/// Serves one attempt, on one thread, and borrows its arguments. A function that sends returns
/// false or nullopt if the producer has failed.
class DirectLoadSink final : public LoadSink {
 public:
  DirectLoadSink(Framer& framer, LoadTarget& target, BadRecordHandler& bad_records,
                 const ProduceOptions& options, const EngineContext& engine)
      : framer_(framer),
        target_(target),
        bad_records_(bad_records),
        options_(options),
        counters_(*engine.counters),
        advice_{engine.reporter, target.producer().resume_file()} {}

  Result<void> start(FileLoader* files) override;
  /// Prepares `record` for send(). Returns false if it is bad and has gone to the BadRecordHandler.
  Result<bool> admit(const ParsedRecord& parsed, ProducerRecord& record,
                     std::string_view text) override;
  bool send(const ParsedRecord& parsed, ProducerRecord& record, TimestampMs now) override;
  Result<bool> send_dead_letter(const BadRecordHandler::DeadLetter& dead_letter) override;
  std::optional<LineSpan> send_lines(std::string_view text, TimestampMs now) override;
  /// Only subtracts `records` from the counts, and returns true. The caller drops the records.
  bool roll_back(std::int64_t records, const std::string& log) override;
  void begin_file(const InputFile& file, TextSink::Purpose /*purpose*/) override {
    file_name_ = file.name;
  }
  /// Returns the longest line that send_lines() accepts, or nullopt if the topic requires keys.
  std::optional<std::size_t> line_bytes_max() const override;
  /// Also adds the records to the record counters, as read and as written.
  void count(std::int64_t records) override {
    LoadSink::count(records);
    counters_.count_read(records);
    counters_.write(records);
  }

 private:
  [[nodiscard]] Result<void> shape(const ParsedRecord& parsed, ProducerRecord& record);
  /// Does the part of admit() that only --resume needs.
  [[nodiscard]] Result<bool> admit_numbered(ProducerRecord& record, std::string_view text);
  [[nodiscard]] Result<bool> refuse(const ProducerRecord& record, const Error& why);
  [[nodiscard]] Result<bool> is_stored_as_dead_letter(const ProducerRecord& record,
                                                      std::string_view text);

  Framer& framer_;
  LoadTarget& target_;
  std::optional<RecordNumbers>& numbers_ = target_.numbers;
  BadRecordHandler& bad_records_;
  const ProduceOptions& options_;
  RecordCounters& counters_;
  const JobAdvice advice_;
  DeadLetters dead_letters_{counters_};
  std::string file_name_;
  PartitionId partition_;  ///< The partition that admit() has chosen for send().
  /// If true, a tombstone in which --timestamp-from finds no time is a bad record. It is true only
  /// in a job that an earlier release began, where storing the tombstone would renumber later
  /// records.
  bool rejects_tombstones_ = false;
  bool warned_of_partitions_ = false;
};

}  // namespace spool
