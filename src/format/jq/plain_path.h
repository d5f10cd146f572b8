#pragma once
/// Reads a path such as `.user.id` from a scanned record, without running its program.

#include "format/jq/json_text.h"
#include "format/jq/syntax.h"
#include "format/values.h"

namespace spool::jq {

/// Returns true only for a string or a number, and once the path is known to exist, so that the
/// program reports all else. As a key, 1.0 has to become 1, so only digits count as a number.
[[nodiscard]] inline bool read_plain_path(Document& scanned, const Node& path, bool is_key,
                                          Value& out) {
  if (path.watched->met.load(std::memory_order_relaxed) != WatchedPath::Met::kValue ||
      !scanned.find(path, out))
    return false;
  return out.is(Kind::kString) ||
         (out.is(Kind::kNumber) && (!is_key || std::ranges::all_of(out.text(), is_digit)));
}

/// Returns the path that is the whole query, if there is one.
[[nodiscard]] inline const Node* only_path(const Program& program) {
  return program.root->has_names ? program.root : nullptr;
}

/// Returns the PATH of a query that is `$state + PATH`, or else null.
[[nodiscard]] inline const Node* added_path(const Program& program) {
  const Node& root = *program.root;
  const bool adds = root.op == Op::kArithmetic && root.name == "+" &&
                    root.operands[0]->op == Op::kBuiltin && root.operands[0]->name == "$state";
  return adds && root.operands[1]->has_names ? root.operands[1] : nullptr;
}

}  // namespace spool::jq
