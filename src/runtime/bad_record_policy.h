#pragma once
/// Decides what produce, consume and replay do with a bad record: stop, skip it, or store it in the
/// --dead-letter topic. The code that finds such a record names its RecordFault, asks the policy,
/// and carries out the action itself.

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "runtime/record_counters.h"

namespace spool {

/// Why a record is bad.
enum class RecordFault : std::uint8_t {
  kMalformed,    ///< The input text is not a valid record.
  kUndecodable,  ///< --key-schema or --value-schema cannot decode it.
  kUntestable,   ///< --where has failed on it.
  /// --jq has failed while its results are being printed, or --csv '*' got a non-object.
  kUnprintable,
  /// Making the record to store has failed: in --jq, or on its key, timestamp or encoding.
  kTransform,
  kCommand,  ///< The user's command has failed on it, or cannot be given it.
  kRefused,  ///< The target topic has refused it.
};

struct BadRecord {
  RecordFault fault;
  Error why;
  /// Consume and replay report the record under this cause if they skip it.
  RecordCounters::Cause skip_cause = RecordCounters::Cause::kBadInput;
};

/// The options that concern bad records, and the decision that follows from them.
struct BadRecordPolicy {
  bool reads_text = false;   ///< The command is produce, whose input may be the record's only copy.
  bool dead_letter = false;  ///< --dead-letter was given.
  bool on_bad_skip = false;  ///< --on-bad skip was given.
  bool skip_undecodable = false;
  bool strict = false;

  enum class Action : std::uint8_t { kStop, kSkip, kDeadLetter };
  /// Returns the action for a fault. By default that is kDeadLetter with --dead-letter, and
  /// otherwise kStop. It is kSkip instead in these cases:
  ///
  /// - kMalformed, kTransform, kRefused: with --on-bad skip.
  /// - kUndecodable: with --skip-undecodable.
  /// - kUntestable: with --on-bad skip. In consume and replay, also without --dead-letter or with
  ///   --strict.
  /// - kUnprintable: always.
  /// - kCommand: never.
  ///
  /// Under --strict the result can still be kSkip, which RecordCounters::skip() turns into a stop.
  [[nodiscard]] Action action(RecordFault fault) const;
  [[nodiscard]] bool stops(RecordFault fault) const { return action(fault) == Action::kStop; }
  [[nodiscard]] bool skips(RecordFault fault) const { return action(fault) == Action::kSkip; }
  [[nodiscard]] bool dead_letters(RecordFault fault) const {
    return action(fault) == Action::kDeadLetter;
  }
  /// Returns a hint that names the option which skips such a record. It is empty if the fault does
  /// not stop the command, or if the command has no such option.
  [[nodiscard]] std::string_view skip_hint(RecordFault fault) const;
};

}  // namespace spool
