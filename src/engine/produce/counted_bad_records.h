#pragma once
/// The bad records that a command has counted. After a restart, produce reads again what follows
/// its last checkpoint, and must not count or report those a second time.

#include <deque>
#include <map>
#include <set>
#include <utility>

#include "backend/resume/checkpoint.h"

namespace spool {

/// Outlasts the attempts of a command.
class CountedBadRecords {
 public:
  using Number = std::pair<std::int32_t, Offset>;       ///< a source, and a record's number in it
  using Place = std::pair<std::int64_t, std::int64_t>;  ///< as Framer::position()

  /// The records from the `saved` checkpoint on are about to be read again.
  void begin_attempt(const InputProgress& saved);
  // These two note a record, and return false if an earlier attempt has done so.
  [[nodiscard]] bool add_malformed(std::int32_t source, Place place);
  [[nodiscard]] bool add_refused(Number record, const InputProgress& saved);
  /// Notes that a letter is sent for a record that a broker has refused. Returns how often it was.
  [[nodiscard]] int count_attempt(Number record) { return ++refused_letters_[record]; }

  void add_letter(Number record) { unsaved_letters_.push_back(record); }
  /// How many of those the checkpoint has not passed. Forgets the others.
  std::int64_t unsaved_letters(const InputProgress& saved);

  /// The source's unsaved records are rolled back. Returns how many dead letters that removes.
  [[nodiscard]] std::int64_t forget_source(std::int32_t source);
  /// For an input whose lines are counted anew.
  void forget_places();

 private:
  std::map<std::int32_t, Place> last_;     ///< by source: of the last malformed record
  std::map<std::int32_t, Place> earlier_;  ///< the same when this attempt began, until it is passed
  /// Noted one by one, because brokers do not refuse records in input order.
  std::set<Number> refused_;
  std::map<Number, int> refused_letters_;
  std::deque<Number> unsaved_letters_;
};

}  // namespace spool
