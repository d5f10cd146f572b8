#pragma once
/// Notices a --jq or --where that looks mistyped, in a job that stores: it needs a variable that is
/// not set, or it gives nothing but nulls and needs a field or a pattern that no record has.

#include <atomic>
#include <mutex>
#include <string>
#include <vector>

#include "jq/run.h"
#include "jq/syntax.h"

namespace spool::jq {

/// Thread-safe.
class TypoWatch {
 public:
  /// Warns of unset variables. Borrows the program.
  TypoWatch(const Program& program, JsonQuery::Job job);

  /// For each result. Anything but a null, or an object of nulls, ends the watch.
  void note_result(const Value& result) {
    if (is_open()) (is_blank(result) ? gave_nulls_ : gave_data_) = true;
  }
  /// After each record on which the program has not failed.
  void note_record(Run& run);
  /// Whether further records may change suspects().
  [[nodiscard]] bool is_open() const { return !gave_data_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool suspects();
  /// Warns of a field or a pattern, once. Returns whether it has, now or earlier.
  bool report();

 private:
  [[nodiscard]] static bool is_blank(const Value& result, int depth = 0);
  // These need the mutex.
  [[nodiscard]] const WatchedPath* missing_path() const;
  [[nodiscard]] bool misses_pattern() const;
  void warn();

  const Program& program_;
  const JsonQuery::Job job_;
  std::vector<const Node*> needed_;  ///< the paths whose absence the program does not expect
  bool lacks_variable_ = false;
  std::atomic<bool> gave_data_ = false;
  std::atomic<bool> gave_nulls_ = false;
  std::mutex mutex_;  ///< guards all below
  std::int64_t records_ = 0;
  JsonQuery::Job::Starts starts_;
  std::vector<std::string> first_names_;  ///< the fields of the first record
  bool warned_ = false;
};

/// The warning about capture() and match(). `outcome` is such as "gave no results".
[[nodiscard]] Diagnostic missed_pattern(const Program& program, std::string_view outcome);
/// The path, and any of `names` that is similar to its first field.
[[nodiscard]] std::string with_suggestion(const std::string& path,
                                          std::span<const std::string_view> names);

}  // namespace spool::jq
