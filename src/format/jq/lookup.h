#pragma once
/// Evaluates `$NAME[KEY]` for a table of --lookup.

#include "format/jq/eval.h"

namespace spool::jq {

/// Gives the row of each key. A missing row is an error, unless the node is optional. For a
/// tombstone, a missing row is unknown as its value is, and sets Run::tombstone_lacks_row.
[[nodiscard]] bool eval_lookup(const Call& c);
/// Sets `out` to the result of `$NAME[KEY].FIELD`, given the key, by a scan of the row. Returns
/// false if the row or the field is missing, or if the row has to be parsed.
[[nodiscard]] bool scan_row_field(Run& run, const Node& index, const Value& key, Value& out);

}  // namespace spool::jq
