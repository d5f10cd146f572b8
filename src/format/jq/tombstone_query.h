#pragma once
/// Applies a query to a tombstone. The record has no value, so these functions evaluate only the
/// parts of the program that need none; tombstone.h has the rules.

#include <span>
#include <string>

#include "format/jq/json_query.h"

namespace spool {

/// The fields that a result of transform_tombstone() lacks because they depend on the value.
struct UnknownFields {
  bool key = false;
  bool partition = false;
  bool topic = false;
  bool branch = false;     ///< The topics are known, but the value chooses between them.
  bool lacks_row = false;  ///< A missing row of a table may be the cause instead.
};

/// Replaces `out` by a tombstone for each result that the deleted record may have had, or by the
/// value of a branch that `$value == null` has chosen. A tombstone whose topic depends on the value
/// goes to all `targets`. The query must have Role::kRecords.
[[nodiscard]] JsonQuery::Match transform_tombstone(const JsonQuery& query, const JsonInput& input,
                                                   std::span<const std::string> targets,
                                                   JsonResults& out, UnknownFields& unknown);
/// Returns whether the record that this tombstone deletes may have matched a query of
/// Role::kFilter. It is false only if the parts that need no value rule that out.
[[nodiscard]] bool may_match_deleted(const JsonQuery& query, const JsonInput& input);
/// Returns whether the program or path cannot give the tombstone its new key. It is false if a
/// table lacks a row, which must make a bad record instead.
[[nodiscard]] bool key_needs_value(const JsonQuery& query, const JsonInput& input);
/// Sets `out` to a record's new key, as JsonQuery::extract() does. The record may be a tombstone,
/// which gets its key as in transform_tombstone().
[[nodiscard]] Result<void> extract_new_key(const JsonQuery& query, const JsonInput& input,
                                           std::string& out, bool as_json = false);

}  // namespace spool
