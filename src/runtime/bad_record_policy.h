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
  /// It cannot be printed: --jq has failed on it, or --csv '*' needs a JSON object.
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
  bool reads_text = false;        ///< True for produce, whose input may be the record's only copy.
  bool dead_letter = false;       ///< --dead-letter was given.
  bool on_bad_skip = false;       ///< --on-bad skip was given.
  bool skip_undecodable = false;  ///< --skip-undecodable was given.
  bool strict = false;            ///< --strict was given.
  /// Consume or replay saves no position, and lacks --on-bad stop.
  bool searches = true;

  enum class Action : std::uint8_t { kStop, kSkip, kDeadLetter };
  /// Returns the action for a fault. A record that is not skipped gets kDeadLetter with
  /// --dead-letter, and otherwise kStop. The faults are skipped as follows:
  ///
  /// - kMalformed, kTransform, kUntestable, kUnprintable: with --on-bad skip.
  /// - kRefused: with --on-bad skip in produce.
  /// - kUndecodable: with --skip-undecodable.
  /// - kCommand: never.
  ///
  /// A search also skips kUntestable and kUnprintable by default, so that it gets through a topic
  /// of mixed values. In consume and replay, --strict overrides --dead-letter for those two.
  ///
  /// The caller passes a kSkip record to RecordCounters::skip(), which fails under --strict.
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
