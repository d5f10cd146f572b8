#pragma once
/// Applies an expression or path of spool-json(7) to JSON text. Text that a codec has decoded
/// keeps the types of its schema while it stays in the codec's output buffer: see json_type.h.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/reporter.h"
#include "base/result.h"

namespace spool {

/// Thread-safe; copies share their failure counts. Each thread caches the last record value and the
/// last key or header that it parsed, so all queries on a record share one parse.
class JsonQuery {
 public:
  /// Errc::kUsage. `option` names the query in messages.
  [[nodiscard]] static Result<JsonQuery> expression(std::string_view text, std::string_view option);
  /// `on_value` selects the cache.
  [[nodiscard]] static Result<JsonQuery> path(std::string_view text, std::string_view option,
                                              bool on_value = true);

  enum class Match : std::uint8_t { kYes, kNo, kNotJson, kWrongType };
  /// Whether jq's select() would pass it.
  [[nodiscard]] Match match(std::string_view json) const;
  /// What the calling thread's last Match::kWrongType was.
  [[nodiscard]] static std::string last_problem();
  /// A path of the expression that has led to null in every value so far, with a similar name from
  /// `sample` if it has one; or empty.
  [[nodiscard]] std::string absent_path(std::string_view sample) const;
  /// Whether a path of the expression begins with a plain name that the object lacks.
  [[nodiscard]] bool misses_field(std::string_view json) const;
  /// Of a record's value, in order; nullopt unless it is an object. Valid until the next query.
  [[nodiscard]] static std::optional<std::vector<std::string_view>> field_names(
      std::string_view json);
  /// For a path of one step, the name of its field.
  [[nodiscard]] std::optional<std::string_view> field() const;
  /// Appends the result as `jq -rc` prints it. A failure is counted and appends nothing.
  void append(std::string_view json, std::string& out) const;
  /// Sets `out` like append(), but keeps a number as written. Returns whether the result is a
  /// number. Errc::kInvalid if there is no result or it is null. With `as_json`, a string keeps
  /// its quotes.
  [[nodiscard]] Result<bool> extract(std::string_view json, std::string& out,
                                     bool as_json = false) const;

  /// Reports the counts of failures, if any. `outcome` is a verb such as "skipped".
  void report_failures(std::string_view outcome, const Reporter& reporter) const;
  /// Reports what is probably a mistake in the expression, given the values so far.
  void report_mistakes(const Reporter& reporter) const;
  /// The failures of all queries in the calling thread.
  [[nodiscard]] static std::int64_t failures_in_thread();
  /// Likewise, how often a number was compared with a string, which always counts as greater.
  [[nodiscard]] static std::int64_t mixed_comparisons_in_thread();

 private:
  struct Program;
  [[nodiscard]] static Result<JsonQuery> compile(std::string_view text, std::string_view option,
                                                 bool path_only, bool on_value);

  std::shared_ptr<Program> program_;
};

}  // namespace spool
