#pragma once
/// Where the records of produce go once they are parsed and selected: straight to the producer
/// (DirectLoadSink), or to a program (ProgramLoadSink). With --resume, an intake uses up one record
/// number for each record or dead letter that it takes.

#include <optional>
#include <string_view>

#include "engine/produce/bad_record_handler.h"
#include "engine/programs/input_queue.h"
#include "format/byte_scan.h"

namespace spool {

class FileLoader;

/// For one thread. A false or nullopt from a function that sends means that the Downstream has
/// failed. `now` is when the text was read.
class LoadSink {
 public:
  virtual ~LoadSink() = default;

  /// After LoadTarget::open(). Calls LoadTarget::begin_numbering(). `files` is null for a stream.
  [[nodiscard]] virtual Result<void> start(FileLoader* files) = 0;
  virtual void begin_file(const InputFile& file, TextSink::Purpose purpose) = 0;

  /// Prepares the record that was read from `text`. False if it has gone to the BadRecordHandler
  /// instead.
  [[nodiscard]] virtual Result<bool> admit(const ParsedRecord& parsed, ProducerRecord& record,
                                           std::string_view text) = 0;
  /// After that has returned true.
  [[nodiscard]] virtual bool send(const ParsedRecord& parsed, ProducerRecord& record,
                                  TimestampMs now) = 0;
  [[nodiscard]] virtual Result<bool> send_letter(const BadRecordHandler::Letter& letter) = 0;

  /// The longest line that needs no admit(); nullopt if each one does.
  [[nodiscard]] virtual std::optional<std::size_t> line_bytes_max() const = 0;
  /// Takes a block of such lines from the front of `text`. It may take none.
  [[nodiscard]] virtual std::optional<LineSpan> send_lines(std::string_view text,
                                                           TimestampMs now) = 0;

  /// The valid records of this attempt, including one that could not be sent.
  [[nodiscard]] std::int64_t taken() const { return taken_; }
  /// The functions that send do this themselves.
  virtual void count(std::int64_t records) { taken_ += records; }

  // For a delivery, which is stored whole or not at all.
  /// From now on, RecordNumbers::deferred holds what would be sent.
  virtual void begin_deferring() {}
  /// Waits until all that was sent has reached the producer.
  [[nodiscard]] virtual Result<void> drain() { return {}; }
  /// Forgets the last `records`, which are of that log. False if the target has some of them.
  [[nodiscard]] virtual bool roll_back(std::int64_t records, const std::string& log) = 0;

  /// As TextSink::program_failure().
  [[nodiscard]] virtual std::optional<Error> program_failure() { return std::nullopt; }
  /// Whether another attempt must go on without the log on which the program has failed.
  [[nodiscard]] virtual bool holds_back_log() const { return false; }
  /// Whether one must first move the checkpoint up to that failure, and then report the error.
  [[nodiscard]] virtual bool must_catch_up(const Error& /*error*/) { return false; }

 private:
  std::int64_t taken_ = 0;
};

}  // namespace spool
