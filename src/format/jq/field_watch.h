#pragma once
/// In a job that stores: finds the fields that a --jq or --where names and no record has, and its
/// patterns that never match. They are named in one notice.

#include <atomic>
#include <mutex>
#include <string>
#include <vector>

#include "format/jq/query_watch.h"
#include "format/jq/run.h"
#include "format/jq/syntax.h"

namespace spool::jq {

/// Thread-safe.
class FieldWatch {
 public:
  /// Warns of unset variables, and gives each needed path a WatchedPath::bit. Borrows both.
  FieldWatch(Program& program, WatchedJob& job);

  /// `parent` lacks the field at `key`, which is the first step of `path` that fails.
  void note_miss(WatchedPath& path, const Value& parent, std::string_view key);
  void note_result(const Value& result);
  /// After each record on which the program has not failed.
  void note_record(Run& run);
  /// Gives the notice if there is one, once.
  void report();

 private:
  [[nodiscard]] bool is_open() const { return !closed_.load(std::memory_order_relaxed); }
  /// Returns whether only a total that misses its field is reported, in a later run of a job.
  [[nodiscard]] bool only_guards_total() const {
    return is_total_ && job_.audience == WatchedJob::Audience::kNobody;
  }
  [[nodiscard]] bool is_reported(const WatchedPath& path) const;
  void find_unvisited(Run& run) const;
  [[nodiscard]] Diagnostic notice() const;

  const Program& program_;
  WatchedJob& job_;
  /// A field that the source has renamed would freeze this program's total.
  const bool is_total_ = program_.is_reduce || program_.role == JsonQuery::Role::kMeasure;
  std::vector<const Node*> named_;    ///< its paths and patterns, but not what it only assigns to
  std::atomic<bool> closed_ = false;  ///< no notice will come
  std::atomic<bool> gave_data_ = false;
  std::mutex mutex_;  ///< guards all below, and WatchedPath::nearest
  std::int64_t records_ = 0;
  WatchedJob::Starts starts_;
};

/// Notes whether a record has the path, or has text that the pattern matches.
inline void note_presence(Run& run, WatchedPath& path, bool is_present) {
  std::atomic<bool>& seen = is_present ? path.found : path.missed;
  if (!seen.load(std::memory_order_relaxed)) seen = true;
  if (!is_present) run.missed_paths |= path.bit;
}

/// The path, and any of `names` that is similar to its first field.
[[nodiscard]] std::string with_suggestion(const std::string& path,
                                          std::span<const std::string_view> names);
/// Returns the name that is similar to the first one of `path` that `root` lacks, if any is.
[[nodiscard]] std::string nearest_on_path(const Value& root, const Node& path);

}  // namespace spool::jq
