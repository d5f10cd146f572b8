#pragma once
/// Parses the subset of jq that spool-json(7) describes.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/perl_regex.h"
#include "base/result.h"

namespace spool {

struct JsonExpression {
  enum class Kind : std::uint8_t {
    kInput,
    kLiteral,
    kCompare,
    kAnd,
    kOr,
    kPipe,
    kAny,  ///< whether the operand holds for any element of the input
    // Functions of the input, and of one operand.
    kContains,
    kStartsWith,
    kEndsWith,
    kHas,
    // Functions of the input alone.
    kTest,
    kLength,
    kNot,
    kToNumber,
    kAsciiDowncase,
  };
  Kind kind = Kind::kInput;
  std::size_t literal = 0;  ///< kLiteral: index into JsonSyntax::literals
  /// kCompare: the result for each order of the two operands.
  bool if_less = false;
  bool if_equal = false;
  bool if_greater = false;
  bool optional = false;                        ///< kAny: a scalar has no elements, as with `[]?`
  std::shared_ptr<const PerlRegex> regex = {};  ///< kTest
  /// kInput with a path that starts at the whole value: index into JsonSyntax::paths.
  std::optional<std::size_t> watched = {};
  std::vector<JsonExpression> operands = {};
  /// Field names and array indexes to apply to the result, as indexes into JsonSyntax::literals.
  std::vector<std::size_t> path = {};
};

struct JsonSyntax {
  JsonExpression root;
  std::vector<std::string> literals;  ///< each is valid JSON
  std::vector<std::string> paths;     ///< as written
};

/// Errc::kUsage names `option` and the position, and suggests jq.
[[nodiscard]] Result<JsonSyntax> parse_json_syntax(std::string_view text, std::string_view option,
                                                   bool path_only);

/// The name of a function in jq.
[[nodiscard]] std::string_view function_name(JsonExpression::Kind kind);

/// The position after the quoted string that starts at `text[at]`, or the size if it is not closed.
[[nodiscard]] std::size_t json_string_end(std::string_view text, std::size_t at);

}  // namespace spool
