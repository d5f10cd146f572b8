#pragma once
/// TermReader is the first step of a total. It takes from a record what the total needs, which is
/// called its terms: its value for each measure, and its keys of --by.

#include <span>

#include "engine/options/program_options.h"
#include "engine/stages/totals/key_order.h"
#include "format/jq/plain_path.h"

namespace spool {

/// It borrows the options. It is not thread-safe.
class TermReader {
 public:
  explicit TermReader(const AggregateOptions& options);

  /// Replaces `out` by an entry for each measure, which is empty for null, and then one for each
  /// key. Without --by, there is one empty key. Returns Errc::kInvalid for a bad record.
  [[nodiscard]] Result<void> read(const JsonInput& input, JsonResults& out) const;
  /// Works as read() for a value with one key and without a schema. Its terms are valid only until
  /// the next query. Returns false if the record needs evaluating.
  [[nodiscard]] bool read_usual(const JsonInput& input, TotalKey& key);
  /// Returns what read_usual() has found for each measure, or the number that --reduce adds.
  [[nodiscard]] std::span<const std::string_view> usual_values() const { return values_; }
  /// Returns whether --reduce is `$state + PATH`.
  [[nodiscard]] bool has_addend() const { return addend_ != nullptr; }

 private:
  [[nodiscard]] bool read_paths(jq::Document& document, TotalKey& key);
  [[nodiscard]] Result<std::size_t> read_part(const KeyPart& part, const JsonInput& input,
                                              JsonResults& out) const;
  [[nodiscard]] Result<void> read_keys_of_parts(const JsonInput& input, JsonResults& out) const;
  [[nodiscard]] Unexpected missing_key(const JsonQuery& query, const JsonInput& input) const;
  [[nodiscard]] Unexpected empty_id() const;

  const AggregateOptions& options_;
  // Each is null unless its option is that simple.
  const jq::Node* const key_path_;
  const jq::Node* const addend_;
  std::vector<const jq::Node*> measure_paths_;
  bool has_only_paths_ = false;
  std::vector<std::string_view> values_;
  JsonResults evaluated_;  ///< It holds the usual terms that are no plain paths.
};

}  // namespace spool
