#pragma once
/// What a command does with a bad record: it stops, skips the record, or stores a dead letter.
/// The code that finds the record names its fault, and asks this one table.

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "runtime/record_counters.h"

namespace spool {

enum class RecordFault : std::uint8_t {
  kMalformed,    ///< input text that is no record
  kUndecodable,  ///< by --key-schema or --value-schema
  kUntestable,   ///< --where has failed on it
  kUnprintable,  ///< a printed --jq has failed on it, or --csv '*' needs an object
  kTransform,    ///< a stored --jq has failed on it, or the taking of its key, time or encoding
  kCommand,      ///< the user's command has failed on it, or cannot be given it
  kRefused,      ///< by the target topic
};

struct BadRecord {
  RecordFault fault;
  Error why;
  RecordCounters::Cause tally =
      RecordCounters::Cause::kBadInput;  ///< how consume and replay report its skip
};

/// The fields are the options that have a say.
struct BadRecordPolicy {
  bool reads_text = false;  ///< produce, whose input may be the record's only copy
  bool dead_letter = false;
  bool on_bad_skip = false;
  bool skip_undecodable = false;
  bool strict = false;

  /// Under --strict, RecordCounters::skip() turns kSkip into a stop.
  enum class Action : std::uint8_t { kStop, kSkip, kDeadLetter };
  [[nodiscard]] Action action(RecordFault fault) const;
  [[nodiscard]] bool stops(RecordFault fault) const { return action(fault) == Action::kStop; }
  [[nodiscard]] bool skips(RecordFault fault) const { return action(fault) == Action::kSkip; }
  [[nodiscard]] bool sets_aside(RecordFault fault) const {
    return action(fault) == Action::kDeadLetter;
  }
  /// The hint with the option that skips such a record; empty if there is none, or no need for one.
  [[nodiscard]] std::string_view skip_hint(RecordFault fault) const;
};

}  // namespace spool
