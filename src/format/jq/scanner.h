#pragma once
/// The tokens of a program, and its syntax errors.

#include <optional>
#include <string>

#include "format/jq/syntax.h"

namespace spool::jq {

/// The first error moves it to the end of the text, so that the parser ends by itself.
class Scanner {
 public:
  Scanner(const Program& program, std::string_view text) : program_(program), text_(text) {}

  /// What is left, after blanks and comments.
  [[nodiscard]] std::string_view rest();
  /// The next token: a name with any `.`, `$` or `@` before it, a number, an operator, or else one
  /// character. Empty at the end.
  [[nodiscard]] std::string_view peek();
  std::string_view next();
  bool take(std::string_view token);
  void expect(std::string_view token);
  /// Within a string: its text up to the closing quote or the next `\(`, which is taken too.
  [[nodiscard]] Value string_part(Arena& arena, bool& closed);
  /// What follows the last token directly.
  [[nodiscard]] std::string_view adjacent() const { return text_.substr(at_); }

  /// `where` is a part of the text. The default hint is the same program for --pipe.
  void refuse(std::string_view where, std::string_view what, std::string hint = {});
  void unexpected();

  std::optional<Error> error;

 private:
  const Program& program_;
  const std::string_view text_;
  std::size_t at_ = 0;
};

[[nodiscard]] constexpr bool starts_name(std::string_view text) {
  return !text.empty() && (((text[0] | 0x20) >= 'a' && (text[0] | 0x20) <= 'z') || text[0] == '_');
}
[[nodiscard]] bool starts_number(std::string_view text);

}  // namespace spool::jq
