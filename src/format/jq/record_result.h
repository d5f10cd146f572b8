#pragma once
/// With -J and a target, each result of --jq is an object that describes a whole record.

#include <optional>
#include <string>

#include "format/jq/run.h"

namespace spool::jq {

/// Appends the result to `fields` as a line of -J, but without a value that is stored as its text,
/// which it returns. Raises an error for a result that is no record.
[[nodiscard]] std::optional<Value> split_record(Run& run, const Value& result, std::string& fields);

}  // namespace spool::jq
