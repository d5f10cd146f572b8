#pragma once
/// Receives the records of `spool produce` from RecordLoader, once they are parsed and filtered,
/// and sends them downstream: DirectLoadSink to the producer, and ProgramLoadSink to the user's
/// program.
///
/// With --resume, each file's records and dead letters are numbered in the order of sending. A
/// rerun uses these record numbers to recognize what is already stored.

#include <optional>
#include <string_view>

#include "engine/produce/bad_record_handler.h"
#include "engine/sinks/topic/input_queue.h"
#include "format/byte_scan.h"

namespace spool {

class FileLoader;

/// Call start() once and begin_file() for each input. Then call admit() and send() for each record,
/// or send_lines() for a block. A function that sends returns false or nullopt if the downstream
/// accepts no more input, as after a failure. `now` is the time at which the text was read. A sink
/// is for one thread.
class LoadSink {
 public:
  virtual ~LoadSink() = default;

  /// Starts the program, if any, and the record numbers of --resume. Call it after
  /// LoadTarget::open(). `files` is the reader of the files of --resume or --follow, or else null.
  [[nodiscard]] virtual Result<void> start(FileLoader* files) = 0;
  /// Says that the next records come from `file`. `purpose` says why the file is read, such as to
  /// load it or to skip it.
  virtual void begin_file(const InputFile& file, TextSink::Purpose purpose) = 0;

  /// Checks `record` and prepares it for send(). `text` is the record's raw input, and `parsed` is
  /// what the parser found in it. Returns false if the record is bad and has gone to the
  /// BadRecordHandler. An error stops the load.
  [[nodiscard]] virtual Result<bool> admit(const ParsedRecord& parsed, ProducerRecord& record,
                                           std::string_view text) = 0;
  /// Sends the record for which admit() has just returned true.
  [[nodiscard]] virtual bool send(const ParsedRecord& parsed, ProducerRecord& record,
                                  TimestampMs now) = 0;
  /// Sends a bad record to the topic of --dead-letter.
  [[nodiscard]] virtual Result<bool> send_dead_letter(
      const BadRecordHandler::DeadLetter& dead_letter) = 0;

  /// Returns the length of the longest line that send_lines() accepts, or nullopt if every record
  /// needs admit(), as when the topic requires keys.
  [[nodiscard]] virtual std::optional<std::size_t> line_bytes_max() const = 0;
  /// Sends whole lines from the front of `text`, each as the value of a record. Returns how many
  /// lines and bytes it has sent, which may be none.
  [[nodiscard]] virtual std::optional<LineSpan> send_lines(std::string_view text,
                                                           TimestampMs now) = 0;

  /// Returns the number of valid records in this attempt, including one whose sending failed. Dead
  /// letters and filtered records are not among them.
  [[nodiscard]] std::int64_t accepted() const { return accepted_; }
  /// Adds to accepted(). The functions that send call it themselves.
  virtual void count(std::int64_t records) { accepted_ += records; }

  // These three serve atomic files (--resume --transaction), which are stored whole or not at all.
  /// Keeps a program's results in memory from now on, so that roll_back() can drop them.
  virtual void begin_deferring() {}
  /// Waits until the program's results for all records have reached the producer.
  [[nodiscard]] virtual Result<void> drain() { return {}; }
  /// Takes back the last `records` records, which are those of the atomic file. `log` is the file's
  /// active path. Returns false if that is too late, because the target has some of them.
  [[nodiscard]] virtual bool roll_back(std::int64_t records, const std::string& log) = 0;

  // These three serve a failure of the user's program.
  /// Returns the program's error. Returns nullopt if the program has not failed, if the target has
  /// failed too, or if a signal is pending.
  [[nodiscard]] virtual std::optional<Error> program_failure() { return std::nullopt; }
  /// Returns whether the program has failed on one log (a file with its rotations), and another
  /// attempt must load the other logs.
  [[nodiscard]] virtual bool holds_back_log() const { return false; }
  /// Returns true if the caller must run one last attempt before `error` is reported. The
  /// checkpoint may lag the record on which the program has failed, and that attempt advances it to
  /// there.
  [[nodiscard]] virtual bool must_catch_up(const Error& /*error*/) { return false; }

 private:
  std::int64_t accepted_ = 0;
};

}  // namespace spool
