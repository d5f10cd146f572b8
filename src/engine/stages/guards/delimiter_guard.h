#pragma once
/// Keeps a topic's record in one piece on its way through the user's command to a target. The
/// command reads text with delimiters, so a delimiter within a key or value would cut the record,
/// and the parts would be stored as results. Such text also shows a tombstone as an empty value,
/// which would leave the deleted row in a compacted target.

#include <functional>
#include <string>

#include "engine/stages/core/runner.h"

namespace spool {

/// The class is for one thread. A default DelimiterGuard passes every record.
class DelimiterGuard {
 public:
  DelimiterGuard() = default;
  /// `csv` says that the command reads CSV, whose quotes protect the delimiters.
  /// `fills_table` says whether the results of an input partition go to a compacted topic.
  DelimiterGuard(const RunnerOptions& rules, bool csv, std::function<bool(int id)> fills_table);

  /// Checks a record that ProgramText has formatted, and whose value after decoding is `value`.
  /// Returns Errc::kInvalid if it would be cut, or is a tombstone that would be lost. Two kinds of
  /// values get another text instead, which is valid until the next call:
  ///
  /// - A value that ends with the record delimiter gets no second one.
  /// - If that delimiter is a newline, valid JSON gets blanks in place of its line ends.
  [[nodiscard]] Result<void> fit(InputRecord& record, std::optional<std::string_view> value);

 private:
  [[nodiscard]] Result<void> check_key(const InputRecord& record) const;
  [[nodiscard]] Result<void> fit_value(InputRecord& record, std::string_view value);

  std::string delimiter_;
  std::optional<std::string> key_delimiter_;  ///< It is unset if keys need no check.
  bool checks_values_ = false;
  bool tombstones_bypass_ = false;
  std::function<bool(int id)> fills_table_;  ///< It is empty unless the command loses tombstones.
  std::string_view tombstone_hint_;
  std::string_view value_hint_;
  std::string text_;
};

/// Returns the error that stops spool at a record which fit() has refused for the reason `why`.
[[nodiscard]] Error cut_record_error(const RunnerOptions& rules, const InputRecord& record,
                                     const Error& why);

}  // namespace spool
