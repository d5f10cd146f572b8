#pragma once
/// The options that select records. produce has only those about values.

#include <optional>
#include <string>
#include <vector>

#include "engine/consume/offset_spec.h"
#include "format/jq/json_query.h"

namespace spool {

struct HeaderFilter {
  std::string name;
  std::string glob;
};

struct FilterOptions {
  std::vector<std::string> key_globs;  ///< any of them
  std::vector<HeaderFilter> headers;
  std::vector<std::string> greps;                        ///< any of them
  std::optional<std::vector<std::string>> listed_greps;  ///< more of them, from --grep-file
  bool ignore_case = false;
  bool fixed_strings = false;
  bool invert_match = false;
  /// With --during and --exact-times; ConsumeOptions::until is then unset.
  std::optional<TimestampMs> not_before;
  std::optional<TimestampMs> before;
  /// The times of --from and --until, if the user is to be told when they give other records.
  std::optional<TimeRange> positional;
  bool last_per_key = false;  ///< tombstones then pass the filters on values and headers
  std::vector<std::string> where;
  std::optional<JsonQuery> jq;  ///< --jq, if its results are printed
};

}  // namespace spool
