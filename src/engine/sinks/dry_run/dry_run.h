#pragma once
/// Implements the output of --dry-run, which prints the records that a command would store. Each is
/// a line of JSON on stdout with the fields topic, timestamp, key, value and headers. The producers
/// of printing_producer.h call it, and find it in EngineContext::dry_run.

#include <optional>
#include <string>

#include "backend/producer.h"
#include "format/schema/serde.h"
#include "runtime/output.h"

namespace spool {

/// All producers of a command share one, on one thread.
class DryRun {
 public:
  /// Keys and values are decoded for printing with `stored`, the schemas of the target topics. Data
  /// that cannot be decoded is printed as a string, and so are the records of `dead_letter_topic`.
  ///
  /// With `embeds_json` and no value schema, a JSON value is printed as JSON: {"a":1} and not
  /// "{\"a\":1}".
  DryRun(schema::Serdes stored, std::optional<std::string> dead_letter_topic, bool embeds_json);

  /// Prints a record, which may stay buffered until flush(). print() and flush() return
  /// Errc::kCancelled if a signal interrupts a write. If the reader of stdout has gone, the process
  /// dies of SIGPIPE.
  [[nodiscard]] Result<void> print(const std::string& topic, const ProducerRecord& record);
  [[nodiscard]] Result<void> flush();

 private:
  /// Appends a key or a value to the line, decoded by `serde` if that is not null and succeeds.
  void append_part(schema::Serde* serde, const std::string& topic, const ProducerRecord& record,
                   const std::optional<std::string_view>& data);
  /// Returns the error of the last write, unless it was `written`.
  [[nodiscard]] Result<void> status(bool written);

  const schema::Serdes stored_;
  const std::optional<std::string> dead_letter_topic_;
  const bool embeds_json_;
  Output output_;
  std::string decoded_;  ///< This is a scratch buffer.
};

}  // namespace spool
