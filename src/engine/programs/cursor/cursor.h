#pragma once
/// The position of --cursor-from in the output of a command, and the checks of each run against it.
///
/// The cursor is the last value, not the greatest: hashes and tokens have no order, and the
/// greatest would hide a missing ORDER BY. The records since it last changed are its ties. A run
/// may repeat those, and each is then dropped once.

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "backend/resume/resume_file.h"
#include "format/jq/json_query.h"
#include "format/values.h"

namespace spool {

/// The notes of a checkpoint; spool-formats(5) has their text.
struct SavedCursor {
  std::string path = {};  ///< empty after --set-cursor
  std::string value = {};
  std::string first = {};    ///< the first new value of the last run that moved it
  std::int64_t longest = 0;  ///< the most records with values in a run that had several values
  /// Hashes, in the order of the records; nullopt if there were too many.
  std::optional<std::vector<std::uint64_t>> ties = std::vector<std::uint64_t>();

  /// Errc::kConflict for the notes of another kind of job.
  [[nodiscard]] static Result<SavedCursor> of(const ResumeFile& file);
  [[nodiscard]] InputProgress::Notes notes() const;
};

/// Follows one run. Its errors are Errc::kInvalid, and refuse all that is not committed.
class CursorRun {
 public:
  /// Borrows `query`. `has_cells`: numbers come as text, as from a table.
  CursorRun(SavedCursor saved, const JsonQuery& query, bool has_cells);

  /// False for a known tie. `bad` is set for a new record on which the query fails.
  [[nodiscard]] Result<bool> admit(std::string_view json, std::optional<Error>& bad);
  /// The same for text that could not be parsed.
  [[nodiscard]] Result<bool> admit_unparsed(std::string_view text);
  /// The last admitted record has passed the filters.
  void note_selected() { selected_valueless_ = selected_valueless_ || valued_ == 0; }
  /// A record is skipped or set aside, whether or not it was admitted.
  void note_bad() { has_bad_ = true; }

  /// Before a commit, which is the last one if the run `has_ended`.
  [[nodiscard]] Result<void> check(bool has_ended) const;
  /// Before a commit: warns if the command may skip ties, or cannot get past its page.
  void review(ResumeFile& file, bool has_ended, bool paged);
  struct Warned {
    bool of_fall = false;
    bool of_future = false;
  };
  /// After a commit: warns of values that are suspect but may be right, unless already `warned`.
  void warn_of_values(const Reporter& reporter, TimestampMs now, Warned& warned) const;
  /// Covers all that was admitted.
  [[nodiscard]] const SavedCursor& state() const { return now_; }
  [[nodiscard]] bool has_moved() const { return moves_ > 0; }
  [[nodiscard]] std::int64_t new_records() const { return new_records_; }
  [[nodiscard]] std::int64_t records() const { return new_records_ + known_records_; }

 private:
  [[nodiscard]] bool goes_back(bool is_number);
  void note_fall();
  [[nodiscard]] Result<void> move(bool is_number);
  [[nodiscard]] Unexpected refusal(const std::string& what, Hints hints) const;

  const JsonQuery& query_;
  const bool has_cells_;
  const SavedCursor saved_;
  SavedCursor now_;
  std::unordered_multiset<std::uint64_t> known_;  ///< the saved ties that have not come again
  CivilTimeParser civil_;
  std::optional<TimestampMs> time_;          ///< the present value, if it is one
  std::optional<TimestampMs> leading_time_;  ///< with which it begins
  std::string fall_;                         ///< "from A to B", the first within this run
  bool has_tokens_ = false;                  ///< values without an order, so that a fall is chance
  std::string next_;                         ///< the value of the record that is being admitted
  std::int64_t new_records_ = 0;
  std::int64_t known_records_ = 0;
  std::int64_t valued_ = 0;  ///< records, including known ones
  std::int64_t moves_ = 0;
  bool has_bad_ = false;
  bool has_field_ = false;           ///< even if it is null
  bool repeats_value_ = false;       ///< its first value is the saved one
  bool shares_value_ = false;        ///< a new record has had the value of an earlier one
  bool selected_valueless_ = false;  ///< before the first value
  std::optional<bool> job_had_ties_;
};

}  // namespace spool
