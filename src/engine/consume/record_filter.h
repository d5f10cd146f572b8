#pragma once
/// Decides which records a command selects, by their time, headers, key and value. A printed --jq
/// is the last test, because a record without results counts as filtered.

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "backend/consumer.h"
#include "engine/consume/filter_options.h"
#include "format/pattern.h"
#include "runtime/bad_record_policy.h"

namespace spool {

/// Not thread-safe.
class RecordFilter {
 public:
  /// Errc::kUsage for a pattern or an expression that does not compile. With `needs_objects`, a
  /// value or result that is no JSON object makes a bad record.
  [[nodiscard]] static Result<RecordFilter> make(const FilterOptions& options,
                                                 bool needs_objects = false);
  /// One for another thread, which shares what the filters have met.
  [[nodiscard]] Result<RecordFilter> for_thread(const FilterOptions& options) const;

  /// Whether the record is selected. The error does not name its place.
  using Outcome = tl::expected<bool, BadRecord>;
  [[nodiscard]] Outcome test(const RecordView& record, const TopicPartition& at) const {
    if (!filters_) return true;
    if (!wants_key(record) || !wants_headers(record)) return false;
    return test_value(record, at.topic, at.partition);
  }
  /// The last part of test(), for a caller that decodes between the parts.
  [[nodiscard]] Outcome test_value(const RecordView& record, std::string_view topic = {},
                                   PartitionId partition = {}) const;
  /// Of a printed --jq, for the last record that was selected; else null.
  [[nodiscard]] const JsonResults* results() const { return jq_ ? &results_ : nullptr; }
  [[nodiscard]] bool wants_key(const RecordView& record) const;
  [[nodiscard]] bool wants_time(const RecordView& record) const {
    return record.timestamp >= not_before_ && record.timestamp <= not_after_;
  }
  [[nodiscard]] bool is_too_old(const BatchHeader& batch) const {
    return batch.max_timestamp < not_before_ && batch.max_timestamp.value() >= 0;
  }
  /// For each record that is selected. `newest` is that of its partition so far.
  void note_time(TimestampMs time, TimestampMs newest) const {
    if (stray_ && time < range_start_ && is_late(time, std::max(newest, range_start_)))
      *stray_ = true;
  }
  /// Whether one of them was a late record from before FilterOptions::positional.
  [[nodiscard]] bool selected_stray() const { return stray_ && *stray_; }
  /// Includes wants_time(): all that needs no decoding.
  [[nodiscard]] bool wants_headers(const RecordView& record) const;

  [[nodiscard]] bool filters() const { return filters_; }
  /// Whether records may bypass it.
  [[nodiscard]] bool is_idle() const { return !filters_ && !stray_; }
  /// Whether --grep is the only filter, if any.
  [[nodiscard]] bool needs_only_values() const { return !filters_besides_grep_ && !stray_; }
  /// Every wanted value contains one of these; may be empty.
  [[nodiscard]] const LiteralSet& required() const { return required_; }
  [[nodiscard]] const std::vector<JsonQuery>& where() const { return where_; }

  /// Reports likely mistakes in the options, given the records so far.
  void report_mistakes(const Reporter& reporter) const;
  /// Why it may have let nothing through, as "; REASON"; or empty.
  [[nodiscard]] std::string explain_no_match(bool decodes_values) const;

 private:
  /// What a --grep with characters beyond ASCII has met.
  struct EscapeWatch {
    std::atomic<bool> matched = false;
    std::atomic<bool> saw_escape = false;
  };
  struct KeyHash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  [[nodiscard]] Result<void> compile_greps(const FilterOptions& options);
  [[nodiscard]] bool passes_grep(const RecordView& record) const;
  [[nodiscard]] Outcome test_json(const JsonInput& input) const;

  bool needs_objects_ = false;
  bool invert_match_ = false;
  bool all_tombstones_ = false;  ///< they pass the filters on values and headers
  bool filters_ = false;
  bool filters_besides_grep_ = false;
  TimestampMs not_before_;
  TimestampMs not_after_;
  TimestampMs range_start_;
  std::shared_ptr<std::atomic<bool>> stray_;  ///< null unless timestamps are watched
  std::unordered_set<std::string, KeyHash, std::equal_to<>> literal_keys_;
  std::vector<std::string> key_globs_;  ///< the values of --key that are not literal
  std::vector<HeaderFilter> headers_;
  bool has_grep_ = false;  ///< also with an empty --grep-file
  std::vector<Regex> greps_;
  /// For the first of `greps_`, which have a newline: whether each has matched.
  std::shared_ptr<std::vector<std::atomic<bool>>> multiline_met_;
  LiteralSet required_;
  std::vector<JsonQuery> where_;
  std::optional<JsonQuery> jq_;
  mutable JsonResults results_;
  std::shared_ptr<EscapeWatch> escapes_;
  /// For each of `key_globs_`, whether a key has matched it; then whether any key was tried.
  std::shared_ptr<std::vector<std::atomic<bool>>> keys_met_;
  mutable std::optional<std::string> sample_;  ///< the start of the first value that was tested
};

/// Advice for a value that has the framing of a schema registry; or empty.
[[nodiscard]] std::string_view schema_hint(std::string_view value);

}  // namespace spool
