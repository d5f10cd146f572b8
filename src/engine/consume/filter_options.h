#pragma once
/// The options by which consume and replay select records. produce has only those that test the
/// value. The command line is parsed into this struct, and RecordFilter::make() compiles it.

#include <optional>
#include <string>
#include <vector>

#include "engine/consume/offset_spec.h"
#include "format/jq/json_query.h"

namespace spool {

/// One --header filter. A record matches if it has a header of this name whose value fits the glob.
struct HeaderFilter {
  std::string name;
  std::string glob;
};

/// A record is selected if it passes every kind of filter that is given.
struct FilterOptions {
  std::vector<std::string> key_globs;  ///< The key must match one of these patterns of --key.
  std::vector<HeaderFilter> headers;   ///< All of these must match.
  std::vector<std::string> greps;      ///< The value must match one of these patterns of --grep.
  /// --grep-file adds these patterns to `greps`. An empty file alone matches no record.
  std::optional<std::vector<std::string>> listed_greps;
  // These three flags change only the meaning of the grep patterns, as in grep(1).
  bool ignore_case = false;
  bool fixed_strings = false;
  bool invert_match = false;
  /// --during and --exact-times select the records whose timestamps lie in [not_before, before).
  /// `before` then takes the place of ConsumeOptions::until, because timestamps may be unordered.
  std::optional<TimestampMs> not_before;
  std::optional<TimestampMs> before;
  /// This holds the times of --from and --until, which select by position in the log. It filters
  /// nothing. If it is set, the user is told when unordered timestamps have changed the result.
  std::optional<TimeRange> positional;
  /// With --last-per-key, tombstones pass --grep, --where and --header.
  bool last_per_key = false;
  std::vector<std::string> where;  ///< All of these expressions of --where must be true.
  std::optional<JsonQuery> jq;     ///< This is --jq if its results are printed, and not stored.
};

}  // namespace spool
