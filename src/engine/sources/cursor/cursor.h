#pragma once
/// Tracks the cursor of `spool produce --cursor-from PATH`, and checks each run of the user's
/// command. The cursor is a value such as an ID or a time, which tells the command where to
/// continue. CursorCommand saves the cursor and starts the runs.
///
/// The cursor is the value at PATH in the last record that has one. It is not the greatest value:
/// hashes and page tokens have no order, and the greatest would hide a missing ORDER BY.
///
/// The records since the cursor last changed are its ties. After records with the values 4, 5 and
/// 5, the cursor is 5 and has two ties. The next run may print the ties again, as a query with >=
/// does. Each saved tie then causes one equal record to be dropped. The items of a WrappedPage
/// count as records for all of this.

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "backend/resume/resume_file.h"
#include "engine/sources/cursor/refetched_results.h"
#include "engine/sources/cursor/wrapped_page.h"
#include "format/jq/json_query.h"
#include "format/values.h"

namespace spool {

/// Holds the cursor as it is saved in the notes of a checkpoint.
struct SavedCursor {
  std::string path = {};  ///< The PATH of --cursor-from; it is empty after --set-cursor.
  std::string value = {};
  /// The first new value of the last run that moved the cursor. A run that returns to it has
  /// started over.
  std::string first = {};
  /// A guess at the command's page size: the most records with a value at PATH that one run has
  /// printed. Only runs with several new values count.
  std::int64_t longest = 0;
  /// The hashes of the ties, in the order of the records, or nullopt if there were over 100,000.
  std::optional<std::vector<std::uint64_t>> ties = std::vector<std::uint64_t>();
  /// The results of --jq for the ties that have no value, and so are fetched again.
  SavedResults results = std::vector<RecordResults>();
  /// --skip-doubtful has accepted a full page of this value.
  bool accepts_tied_page = false;

  /// Reads the notes of `file`. Fails with Errc::kConflict if they are those of another kind of
  /// job.
  [[nodiscard]] static Result<SavedCursor> of(const ResumeFile& file);
  [[nodiscard]] InputProgress::Notes notes() const;
};

/// Holds the result of a probe, which is a run of the command with an empty cursor whose output is
/// only counted. It shows whether a page of one value may be full.
struct PageProbe {
  std::string page_value = {};    ///< This and the next field identify the page in doubt.
  std::int64_t page_records = 0;  ///< Like `records`, it counts those with a value.
  /// Counting ends soon after `page_records`. It is 0 if the command has failed.
  std::int64_t records = 0;
  bool has_several_values = false;
  bool has_warned = false;
};

/// Follows the output of one run, from the saved cursor on. Call admit() for each record. Around
/// each commit, call check(), warn_before_commit() and warn_after_commit(). Every error is
/// Errc::kInvalid, and means that the run's uncommitted records must be discarded. It is not
/// thread-safe.
class CursorRun {
 public:
  /// Borrows `query`, the compiled PATH. `has_cells` says that the input is CSV, whose numbers come
  /// as text and must still be compared as numbers. It also borrows `program`, the --jq that gets
  /// the new records, unless that is null.
  CursorRun(SavedCursor saved, const JsonQuery& query, bool has_cells,
            const JsonQuery* program = nullptr);

  /// Set this for --paged. A WrappedPage may end among items that share a value, so the items with
  /// its last value are then left to the next run, and with them the rest of the output.
  bool cuts_pages = false;

  /// Takes the next record, as `json`, and moves the cursor to its value at PATH if it has one.
  /// Returns true for a new record. Returns false for a repeat of a saved tie, which must be
  /// dropped. If the query fails on the record, sets `bad` to that error and leaves the cursor.
  ///
  /// Fails if:
  /// - the cursor moves to a lower number or an earlier ISO time (other text may come in any
  ///   order);
  /// - the cursor moves back to SavedCursor::value or SavedCursor::first;
  /// - no environment variable can hold the value; or
  /// - the saved ties were too many to keep, and this record comes before the cursor has moved; or
  /// - the saved results were too many to keep, and this record is new and may repeat some.
  [[nodiscard]] Result<bool> admit(std::string_view json, std::optional<Error>& bad);
  /// Works like admit() for malformed text, which cannot move the cursor but is a tie like any
  /// record.
  [[nodiscard]] Result<bool> admit_unparsed(std::string_view text);
  /// Returns the text to store in place of the record that admit() has just called new, if that is
  /// a page which repeats some items. It is valid until the next call of admit().
  [[nodiscard]] const std::optional<std::string>& trimmed_page() const { return trimmed_page_; }
  /// Describes the last admitted record.
  [[nodiscard]] const RefetchedResults::Input& last_input() const { return last_input_; }
  /// Takes the results to save with the cursor, once --jq has processed all admitted records.
  void take_results(const RefetchedResults& results);
  /// Notes that the last admitted record has passed the filters. admit() needs this to detect a
  /// repeated page whose cursor value comes only after its records.
  void on_selected() { selected_valueless_ = selected_valueless_ || records_with_value_ == 0; }
  /// Notes that a record was skipped or dead-lettered, whether or not it was admitted. Errors and
  /// warnings then name bad records as a possible cause.
  void on_bad_record() { has_bad_ = true; }
  /// Notes that --paged leaves the rest of the output to the next run. `page` has admitted all of
  /// it, and so knows the page's size and any fall of the cursor.
  void on_cut(const CursorRun& page);

  /// Detects a wrong PATH: fails if the run has new records and none has that field. `has_ended`
  /// says that the run's output is complete. If an earlier run has moved the cursor, PATH is known
  /// to work, so the check passes until `has_ended` is true.
  [[nodiscard]] Result<void> check(bool has_ended) const;
  /// For a whole page of --paged: fails if it seems full and has only one value, since the command
  /// can then neither reach the other records of that value, nor get past it without skipping them.
  /// With `accepts`, it warns instead. If needs_probe(), `probe` decides whether the page is full,
  /// and a probe that proves nothing gives one warning.
  [[nodiscard]] Result<void> check_page(bool accepts, PageProbe& probe, const Reporter& reporter);
  /// For a whole page of --paged: returns whether it has several records of one value, and only a
  /// probe can tell if it is full.
  [[nodiscard]] bool needs_probe() const;
  /// Warns if:
  /// - records share values, but the command did not print the saved ties again, so it may skip
  ///   records (the resume `file` remembers this warning, so that a job gets it once);
  /// - all records of the run were bad; or
  /// - the run seems to be a full page of saved ties, which the job cannot get past.
  ///
  /// The last two need `has_ended`, which is as in check(). `follows_cut` says that the previous
  /// page was cut, so that all ties of its cursor are stored.
  void warn_before_commit(ResumeFile& file, bool has_ended, bool follows_cut);
  /// Says which warnings of warn_after_commit() were given, so that a command gives each once.
  struct Warned {
    bool of_fall = false;
    bool of_future = false;
  };
  /// Warns of values that are suspect but may be right: a time more than a day after `now`, and a
  /// fall. A fall is a decrease of text that looks ordered, such as from "17" to "9".
  void warn_after_commit(const Reporter& reporter, TimestampMs now, Warned& warned) const;
  /// Returns the cursor to save, which covers all admitted records.
  [[nodiscard]] const SavedCursor& state() const { return current_; }
  [[nodiscard]] bool has_moved() const { return moves_ > 0; }
  [[nodiscard]] bool has_several_values() const {
    return has_mixed_page_ || moves_ > (repeats_value_ ? 0 : 1);
  }
  [[nodiscard]] bool is_cut() const { return is_cut_ || has_cut_page_; }
  [[nodiscard]] std::int64_t new_values() const { return moves_; }
  [[nodiscard]] std::int64_t records_with_value() const { return records_with_value_; }
  [[nodiscard]] std::int64_t new_records() const { return new_records_; }
  /// Returns the number of admitted records, including the dropped ties.
  [[nodiscard]] std::int64_t records() const { return new_records_ + known_records_; }

 private:
  [[nodiscard]] Result<bool> admit_text(std::string_view text, bool has_value, bool follows_move);
  [[nodiscard]] Result<bool> admit_page(std::string_view json, WrappedPage page, bool is_number);
  [[nodiscard]] bool cut_page(WrappedPage& page);
  [[nodiscard]] Result<void> take_value(bool is_number, bool has_saved_value, std::int64_t records);
  void add_tie(std::uint64_t hash);
  [[nodiscard]] Unexpected too_many_ties(Hints hints) const;
  /// Returns whether all records have one value, and --skip-doubtful has not accepted them yet.
  [[nodiscard]] bool is_tied_page() const;
  [[nodiscard]] bool is_as_long_as_longest() const;
  /// Returns whether the cursor is neither a number nor a time, and so has no order.
  [[nodiscard]] bool is_token(const std::string& value) const;
  [[nodiscard]] bool goes_back(bool is_number);
  void check_for_fall();
  [[nodiscard]] Result<void> advance(bool is_number);
  [[nodiscard]] Unexpected refusal(const std::string& what, Hints hints) const;

  const JsonQuery& query_;
  const JsonQuery* const program_;
  const bool has_cells_;
  const SavedCursor saved_;
  SavedCursor current_;
  std::unordered_multiset<std::uint64_t>
      /// The saved ties that this run has not repeated. It is cleared when the cursor moves.
      unrepeated_ties_;
  CivilTimeParser civil_;
  std::optional<TimestampMs> time_;          ///< The cursor as a time, if all of it is one.
  std::optional<TimestampMs> leading_time_;  ///< The time with which the cursor begins, if any.
  std::string fall_;         ///< The run's first fall of a text value, as "from A to B".
  bool has_tokens_ = false;  ///< Some value has no order, so a fall means nothing.
  std::string next_value_;   ///< The value of the record that is being admitted.
  RefetchedResults::Input last_input_;
  std::optional<std::string> trimmed_page_;
  bool has_cut_page_ = false;    ///< cut_page() has left the rest of the output to the next run.
  bool has_mixed_page_ = false;  ///< The items of a WrappedPage had several values.
  std::int64_t new_records_ = 0;
  std::int64_t known_records_ = 0;       ///< The repeated ties, which were dropped.
  std::int64_t records_with_value_ = 0;  ///< It includes the repeated ties.
  std::int64_t moves_ = 0;
  bool has_bad_ = false;
  bool is_cut_ = false;
  bool has_field_ = false;      ///< A record had the field, even if it was null.
  bool repeats_value_ = false;  ///< The run's first value was the saved one.
  bool shares_value_ = false;   ///< Two records of this run had one value, and one was new.
  /// A record passed the filters before the run's first value came.
  bool selected_valueless_ = false;
  /// The resume file knew of shared values before this run; it is read at the first commit.
  std::optional<bool> job_had_ties_;
};

}  // namespace spool
