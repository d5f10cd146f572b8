#pragma once
/// Keeps `spool produce --resume` from counting and reporting a bad record twice. A new attempt
/// rereads the input after the last checkpoint, so BadRecordHandler asks here whether each bad
/// record is new.
///
/// A `source` is the checkpoint's index of an input file, or of the command of --cursor-from.
/// --resume numbers each source's records in order. A record that the topic refuses is known by
/// that Number. A malformed record may have no number, and is known by its Position.

#include <deque>
#include <map>
#include <set>
#include <utility>

#include "backend/resume/checkpoint.h"

namespace spool {

/// Outlasts the attempts of a command. It is not thread-safe.
class CountedBadRecords {
 public:
  using Number = std::pair<std::int32_t, Offset>;  ///< A source, and a record's number in it.
  /// A record's line, and its index in a JSON array on that line (Framer::position()).
  using Position = std::pair<std::int64_t, std::int64_t>;

  /// Begins an attempt that reads again from the `saved` checkpoint.
  void begin_attempt(const InputProgress& saved);
  /// Remembers a malformed record. Returns false if it is already counted, which means that an
  /// earlier attempt has counted a malformed record at this `position` or a later one in `source`.
  [[nodiscard]] bool add_malformed(std::int32_t source, Position position);
  /// Remembers a record that the topic has refused. Returns false if it is already counted. Forgets
  /// the source's refused records before the `saved` checkpoint, which are not read again.
  [[nodiscard]] bool add_refused(Number record, const InputProgress& saved);
  /// Counts an attempt to send a dead letter for a record that a broker has refused. Returns the
  /// number of such attempts, including this one, so that the caller can give up after too many.
  [[nodiscard]] int count_attempt(Number record) { return ++dead_letter_attempts_[record]; }

  /// Remembers that a dead letter was counted for the record. Call it in the order of sending.
  void add_dead_letter(Number record) { unsaved_dead_letters_.push_back(record); }
  /// Returns how many dead letters lie after the `saved` checkpoint, and forgets the earlier ones.
  std::int64_t unsaved_dead_letters(const InputProgress& saved);

  /// Forgets the bad records of a source that was rolled back. Returns the number of dead letters
  /// among them. The positions that earlier attempts reached count until the next begin_attempt().
  [[nodiscard]] std::int64_t forget_source(std::int32_t source);
  /// Forgets the malformed records. Call it between runs of the --cursor-from command, because each
  /// run's line numbers start again.
  void forget_positions();

 private:
  std::map<std::int32_t, Position> last_;  ///< The last malformed record of each source.
  std::map<std::int32_t, Position>
      /// This is `last_` as the attempt began. An entry is erased once the attempt is beyond it.
      earlier_;
  /// Refused records are kept one by one, because brokers do not refuse them in input order.
  std::set<Number> refused_;
  std::map<Number, int> dead_letter_attempts_;
  std::deque<Number> unsaved_dead_letters_;
};

}  // namespace spool
