#pragma once
/// The functions of spool-json(7), with the meaning that they have in jq.

#include <optional>
#include <string>

#include "format/json_syntax.h"
#include "format/json_type.h"

namespace spool {

/// The result of one that is true or false; nullopt where jq would raise an error. `argument` is
/// unused by those without an operand.
[[nodiscard]] std::optional<bool> json_predicate(const JsonExpression& function,
                                                 const TypedJson& input, JsonElement argument);
/// Appends the result of `length`, `tonumber` or `ascii_downcase` as JSON. False for an error.
[[nodiscard]] bool append_json_result(JsonExpression::Kind function, JsonElement input,
                                      std::string& out);
/// Appends a text as a JSON number, if it is one. Like jq, it also takes blanks around it, `+1`,
/// `007`, `1.` and `.5`.
[[nodiscard]] bool append_json_number(std::string_view text, std::string& out);
/// "null", "a string" and so on, for messages.
[[nodiscard]] std::string_view json_kind_name(JsonElement value);

}  // namespace spool
