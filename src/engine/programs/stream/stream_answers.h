#pragma once
/// The text of --stream: whether a record can be sent as one line, and where an answer goes.

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/programs/result_transaction.h"
#include "engine/programs/stream/stream_run.h"

namespace spool {

class StreamAnswers {
 public:
  StreamAnswers(RunnerContext& context, ResultTransaction& results);

  const std::string delimiter;

  /// After ResultTransaction::settle().
  [[nodiscard]] Result<void> open();
  /// Errc::kInvalid if the record's text is not one line that an answer could repeat, and
  /// Errc::kUsage if that of no record would be.
  [[nodiscard]] Result<void> check(const InputRecord& record) const;
  /// Adds the results to the transaction, or prints them. With --dead-letter, an answer that is
  /// bad leaves nothing behind.
  [[nodiscard]] Result<void> take(const StreamRun::Sent& sent, std::string_view answer);
  /// As StreamRun::Options::on_lines.
  [[nodiscard]] Result<LineSpan> take_lines(const StreamRun::Sent& sent, std::string_view text);
  [[nodiscard]] Result<void> flush();
  /// Whether all results on standard output count as delivered. Fails if they never will.
  [[nodiscard]] Result<bool> delivered(bool ended);
  /// Whether the reader of standard output has taken nothing for long.
  [[nodiscard]] bool blocked() const { return blocked_; }

 private:
  [[nodiscard]] Result<void> print(const StreamRun::Sent& sent, std::string_view answer);
  [[nodiscard]] Result<void> add_json(const StreamRun::Sent& sent, std::string_view answer,
                                      bool send);

  RunnerContext& context_;
  ResultTransaction& results_;
  const GroupOptions& options_;
  std::optional<Framer> framer_;
  ParsedRecord parsed_;
  /// By assignment: the offset and hash of the last answer on standard output.
  std::map<int, std::pair<Offset, std::size_t>> printed_;
  std::int64_t taken_ = -1;  ///< bytes, by the reader of standard output
  std::int64_t taken_ms_ = 0;
  bool blocked_ = false;
};

}  // namespace spool
