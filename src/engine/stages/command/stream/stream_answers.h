#pragma once
/// Turns the output lines of `--exec CMD --stream` into results, which go into the open
/// transaction, or to standard output if there is no target. An answer is the line that the command
/// prints for one record. StreamRunner calls this class with each answer.

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/stages/command/stream/stream_run.h"
#include "engine/stages/results/result_transaction.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. Call open() before the first answer.
class StreamAnswers {
 public:
  StreamAnswers(RunnerContext& context, ResultTransaction& results);

  const std::string delimiter;  ///< This ends each record and each answer.

  /// Prepares the parser of answers. Call it once the ResultTransaction has opened its target.
  [[nodiscard]] Result<void> open();
  /// Checks that an input record can be sent to the command as one line. With -J (records as JSON)
  /// every record can. Returns Errc::kInvalid if the record's text contains the delimiter or is
  /// blank. Returns Errc::kUsage if the format does not end records with the delimiter.
  [[nodiscard]] Result<void> check(const InputRecord& record) const;
  /// Adds the results of `answer`, the line for the record `sent`, to the transaction, or prints
  /// them. An empty answer has no result, and a JSON array has several. With --dead-letter, a bad
  /// answer adds none of its results. An answer that comes again after a restart of the command is
  /// not printed twice.
  [[nodiscard]] Result<void> add(const StreamRun::Sent& sent, std::string_view answer);
  /// Adds whole lines from the front of `text`, the command's output, as the answers to the block
  /// `sent`. This is faster than add(). Returns how many lines and bytes it used. It uses none if
  /// results are printed, or if the first line is not a plain line; then call add() for that line.
  [[nodiscard]] Result<LineSpan> add_lines(const StreamRun::Sent& sent, std::string_view text);
  /// Starts writing the printed results, without blocking. With a target it does nothing.
  [[nodiscard]] Result<void> flush();
  /// Returns whether the reader of standard output has read all results, which a commit must wait
  /// for. With a target it returns true. `ended` says that the command has ended. While results are
  /// unread, it fails if:
  ///
  /// - the reader has gone;
  /// - spool was told to stop by a signal, and has waited too long; or
  /// - the command has ended, and the reader is blocked() and has never read anything.
  [[nodiscard]] Result<bool> delivered(bool ended);
  /// Returns whether delivered() last found that the reader had left results unread for 5 seconds,
  /// without any progress.
  [[nodiscard]] bool blocked() const { return blocked_; }

 private:
  [[nodiscard]] Result<void> print(const StreamRun::Sent& sent, std::string_view answer);
  [[nodiscard]] Result<void> add_json(const StreamRun::Sent& sent, std::string_view answer,
                                      bool send);

  RunnerContext& context_;
  ResultTransaction& results_;
  const TargetOptions& options_;
  /// This parses answers. It is unset if results are printed.
  std::optional<Framer> framer_;
  ParsedRecord parsed_;
  bool has_answered_ = false;  ///< A line of the command has been added as a result.
  /// This holds the offset and hash of the last printed answer, by the partition's assignment ID.
  std::map<int, std::pair<Offset, std::size_t>> printed_;
  /// This counts the bytes that the reader of standard output has read.
  std::int64_t reader_bytes_ = -1;
  /// This is when the reader last read or was up to date.
  std::int64_t reader_progress_ms_ = 0;
  bool blocked_ = false;
};

}  // namespace spool
