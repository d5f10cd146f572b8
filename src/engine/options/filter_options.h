#pragma once
/// The options by which consume and replay select records. produce has only those that test the
/// value. The command line is parsed into this struct, and RecordFilter::make() compiles it.

#include <optional>
#include <string>
#include <vector>

#include "engine/options/offset_spec.h"
#include "format/jq/json_query.h"

namespace spool {

/// One filter such as `--header 'type=order*'`. A record matches if it has a header called `name`
/// whose value equals `glob`, or matches it as a shell pattern.
struct HeaderFilter {
  std::string name;
  std::string glob;
};

/// A record is selected if it passes every kind of filter that is given.
struct FilterOptions {
  /// The key must equal one of these values of --key, or match it as a shell pattern.
  std::vector<std::string> key_globs;
  std::vector<HeaderFilter> headers;  ///< All of these must match.
  std::vector<std::string> greps;     ///< The value must match one of these patterns of --grep.
  /// The patterns of --grep-file, which count like `greps`. If the file is empty and there is no
  /// --grep, no record matches.
  std::optional<std::vector<std::string>> listed_greps;
  // These three flags change only the meaning of the grep patterns, as in grep(1).
  bool ignore_case = false;
  bool fixed_strings = false;
  bool invert_match = false;
  /// A record's timestamp must lie in [not_before, before). Reading does not stop at the first
  /// record after `before`, because timestamps may be out of order.
  std::optional<TimestampMs> not_before;
  std::optional<TimestampMs> before;
  /// --last-per-key is given. Tombstones then pass --grep, --where and --header.
  bool last_per_key = false;
  std::vector<std::string> where;  ///< All of these expressions of --where must be true.
  /// If this is true, a tombstone passes --where whenever the record that it deletes may have
  /// passed, so that the target topic loses that key too. If it is false, a tombstone passes only
  /// if the expressions are true without a value, or need a missing row of --lookup.
  bool forwards_tombstones = false;
  bool grep_passes_tombstones = false;  ///< It is set for --to-table, where they delete rows.
  /// The expressions that make the keys of stored records. --where drops a tombstone if one of them
  /// needs the value to make its key.
  std::vector<JsonQuery> key_queries;
  /// The expression of --jq, if its results are printed rather than stored in a topic.
  std::optional<JsonQuery> jq;
};

}  // namespace spool
