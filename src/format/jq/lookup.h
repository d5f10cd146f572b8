#pragma once
/// Evaluates `$NAME[KEY]` for a table of --lookup.

#include "format/jq/eval.h"

namespace spool::jq {

/// Gives the row of each key. A missing row is an error, unless the node is optional. For a
/// tombstone, a missing row is unknown as its value is, and sets Run::tombstone_lacks_row.
[[nodiscard]] bool eval_lookup(const Call& c);

}  // namespace spool::jq
