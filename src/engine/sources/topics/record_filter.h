#pragma once
/// Decides which records consume, replay or produce selects. A record must pass all of these tests:
/// --key, --header, the time range, --grep, --where, and lastly --jq. A record passes --jq if the
/// expression has a result for it. --jq is applied here only if its results are printed rather than
/// stored. consume and replay call the filter through a RecordDecoder.
///
/// The filter also remembers what it has seen, to explain afterwards why nothing matched.

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "backend/consumer.h"
#include "engine/options/filter_options.h"
#include "format/pattern.h"
#include "runtime/bad_record_policy.h"

namespace spool {

/// Call test() to apply all tests. A caller that decodes the key and the value only when needed
/// calls wants_headers(), wants_key() and test_value() instead, in that order.
///
/// Even the const functions change its state, so each thread needs its own copy from for_thread().
class RecordFilter {
 public:
  /// Compiles the options. Fails with Errc::kUsage for an invalid pattern or expression. With
  /// `needs_objects`, as for `--csv '*'`, a value or result that is no JSON object is a bad record.
  [[nodiscard]] static Result<RecordFilter> make(const FilterOptions& options,
                                                 bool needs_objects = false);
  /// Returns a copy for another thread. The records that the copy tests also count for the
  /// original's report_mistakes().
  [[nodiscard]] RecordFilter for_thread() const;

  /// True if a record is selected, and false if it is filtered out. An error says why the record is
  /// bad, as when --where fails on its value, and names no partition or offset. A tombstone is
  /// never bad. An error of Errc::kUsage blames the expression instead of the record, and must end
  /// the command.
  using Outcome = std::expected<bool, BadRecord>;
  /// Applies all tests to a record of the partition `at`.
  [[nodiscard]] Outcome test(const RecordView& record, const TopicPartition& at) const {
    if (!filters_) return true;
    if (!wants_key(record) || !wants_headers(record)) return false;
    return test_value(record, at.topic, at.partition);
  }
  /// Applies --grep, --where and --jq. A tombstone matches no --grep pattern, and never passes
  /// --jq. FilterOptions says when it passes --where. --where drops a blank value, which is not a
  /// bad record.
  [[nodiscard]] Outcome test_value(const RecordView& record, std::string_view topic = {},
                                   PartitionId partition = {}) const;
  /// Returns the results of --jq for the record just selected, or null without --jq.
  [[nodiscard]] const JsonResults* results() const { return jq_ ? &results_ : nullptr; }
  /// Applies --key: the key must equal one of its values, or match one as a shell pattern. A record
  /// without a key matches none.
  [[nodiscard]] bool wants_key(const RecordView& record) const;
  /// Applies --key to a key that a schema has decoded. A string is matched without its JSON quotes,
  /// and also with them if the value of --key has a quote.
  [[nodiscard]] bool wants_decoded_key(const RecordView& record) const;
  /// Returns whether the record's timestamp is in the time range.
  [[nodiscard]] bool wants_time(const RecordView& record) const {
    return record.timestamp >= not_before_ && record.timestamp <= not_after_;
  }
  /// Returns whether the batch's header shows that all its records are before the time range.
  [[nodiscard]] bool is_too_old(const BatchHeader& batch) const {
    return batch.max_timestamp < not_before_ && batch.max_timestamp.value() >= 0;
  }
  /// Applies --header and the time range, which are the tests that need no decoding.
  [[nodiscard]] bool wants_headers(const RecordView& record) const;

  /// Stops --where from dropping a tombstone whose new key needs the value. A compacted target
  /// would keep its row, so the tombstone must become a bad record.
  void pass_keyless_tombstones() const { key_queries_.clear(); }

  /// Returns whether any record can be rejected.
  [[nodiscard]] bool filters() const { return filters_; }
  /// Returns whether the filter needs nothing but the value, since it has at most --grep.
  [[nodiscard]] bool needs_only_values() const { return !filters_besides_grep_; }
  /// Returns whether where() has all of the tests.
  [[nodiscard]] bool has_only_where() const { return has_only_where_; }
  /// Returns literals of which every selected value contains at least one, for BatchSearch. An
  /// empty set means that none are known, as with --invert-match.
  [[nodiscard]] const LiteralSet& required() const { return required_; }
  [[nodiscard]] const std::vector<JsonQuery>& where() const { return where_; }
  [[nodiscard]] const std::optional<JsonQuery>& jq() const { return jq_; }

  /// Reports likely mistakes in the options, given the records so far. An example is a --grep for a
  /// letter that the values spell as a JSON escape.
  void report_mistakes(const Reporter& reporter) const;
  /// Returns a suffix for the message that nothing matched, such as "; no record has .id", or an
  /// empty string. It judges by the first tested value. `decodes_values` says that values are
  /// decoded by a schema. If they are not, the suffix also points out a value that looks like Avro
  /// or Protobuf.
  [[nodiscard]] std::string explain_no_match(bool decodes_values) const;

 private:
  /// What a --grep with characters beyond ASCII has seen.
  struct EscapeWatch {
    std::atomic<bool> matched = false;
    std::atomic<bool> saw_escape = false;  ///< A value had a JSON escape of a code point.
  };
  struct KeyHash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  [[nodiscard]] Result<void> compile_greps(const FilterOptions& options);
  [[nodiscard]] bool grep_selects(const RecordView& record) const;
  [[nodiscard]] bool where_passes_tombstone(const JsonInput& input) const;
  [[nodiscard]] Outcome test_json(const JsonInput& input) const;

  bool needs_objects_ = false;
  bool invert_match_ = false;
  bool all_tombstones_ = false;  ///< With --last-per-key, they pass --grep, --where and --header.
  bool forwards_tombstones_ = false;
  bool grep_passes_tombstones_ = false;
  bool filters_ = false;
  bool filters_besides_grep_ = false;
  bool has_only_where_ = false;
  TimestampMs not_before_;
  TimestampMs not_after_;
  std::unordered_set<std::string, KeyHash, std::equal_to<>> literal_keys_;
  /// `literal_keys_` has every value of --key. These are the ones that are also shell patterns.
  std::vector<std::string> key_globs_;
  std::vector<HeaderFilter> headers_;
  bool has_grep_ = false;  ///< This is true even for an empty --grep-file.
  std::vector<Regex> greps_;
  /// The patterns with a newline come first in `greps_`. This says whether each of them has
  /// matched.
  std::shared_ptr<std::vector<std::atomic<bool>>> multiline_met_;
  LiteralSet required_;
  std::vector<JsonQuery> where_;
  mutable std::vector<JsonQuery> key_queries_;
  std::optional<JsonQuery> jq_;
  mutable JsonResults results_;
  std::shared_ptr<EscapeWatch> escapes_;
  mutable std::optional<std::string> sample_;  ///< This is the start of the first tested value.
};

/// Returns advice to use --value-schema if the value starts like a message of a schema registry, or
/// like Avro's single-object encoding. Otherwise returns an empty string.
[[nodiscard]] std::string_view schema_hint(std::string_view value);

}  // namespace spool
