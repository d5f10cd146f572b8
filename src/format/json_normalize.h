#pragma once
/// Rewrites the parts of a JSON record that a JSON parser would reject or alter.

#include <string>
#include <string_view>

#include "format/schema_parts.h"

namespace spool {

/// A key or value that is itself JSON becomes a string of its text, minus the whitespace between
/// tokens, so that numbers keep every digit. In a record with kcat's `payload` field, a string of
/// raw binary data becomes {"base64": ...}. Anything malformed stays malformed. In the `embedded`
/// parts, strings and {"base64": ...} count as JSON too.
[[nodiscard]] std::string normalize_json_record(std::string_view text, SchemaParts embedded);

}  // namespace spool
