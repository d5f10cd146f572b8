#include "format/json_syntax.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/values.h"
#include "format/escapes.h"
#include "format/json_check.h"

namespace spool {
namespace {

class JsonSyntaxParser {
 public:
  JsonSyntaxParser(std::string_view text, std::string_view option, bool path_only)
      : text_(text), option_(option), path_only_(path_only) {}

  Result<JsonSyntax> parse() {
    skip_blanks();
    if (path_only_ && (peek() != '.' || is_digit(peek(1)))) return unexpected();
    TRY_ASSIGN(out_.root, path_only_ ? term() : chain(Kind::kOr));
    if (at_ < text_.size()) return unexpected();
    return std::move(out_);
  }

 private:
  using Kind = JsonExpression::Kind;
  static constexpr int kNestingMax = 100;

  static bool starts_name(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
  }
  [[nodiscard]] char peek(std::size_t ahead = 0) const {
    return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
  }
  /// The identifier at the current position, if there is one.
  [[nodiscard]] std::string_view name() const {
    std::size_t n = 0;
    while (starts_name(peek(n)) || (n > 0 && is_digit(peek(n))))
      ++n;
    return text_.substr(at_, n);
  }
  void skip_blanks() { at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size()); }
  bool take(std::string_view token) {
    skip_blanks();
    if (starts_name(token[0]) ? name() != token : !text_.substr(at_).starts_with(token))
      return false;
    at_ += token.size();
    return true;
  }
  std::string_view digits() {
    const std::size_t start = at_;
    while (is_digit(peek()))
      ++at_;
    return text_.substr(start, at_ - start);
  }

  [[nodiscard]] tl::unexpected<Error> error(std::string_view what) const {
    return fail(Errc::kUsage,
                fmt::format("{} {}: {} at position {}; use {}, or pipe to jq for anything else",
                            option_, in_quotes(text_), what, at_ + 1,
                            path_only_ ? R"(a path such as .user.id, .tags[0] or ."a-b")"
                                       : R"(paths (.a.b), literals ("text", 1), == != < <= > >=, )"
                                         "'and', 'or' and parentheses"));
  }
  [[nodiscard]] tl::unexpected<Error> unexpected() const {
    if (at_ == text_.size()) return error("unexpected end");
    return error("unexpected " + in_quotes(text_.substr(at_, text_.find(' ', at_) - at_)));
  }
  std::size_t add_literal(std::string json) {
    out_.literals.push_back(std::move(json));
    return out_.literals.size() - 1;
  }

  /// jq also accepts `- 1`, `01`, `1.` and `.5`, which JSON does not.
  Result<std::size_t> number(bool integer) {
    std::string json = take("-") ? "-" : "";
    skip_blanks();
    if (!is_digit(peek(!integer && peek() == '.' ? 1 : 0))) return unexpected();
    std::string_view whole = digits();
    while (whole.starts_with('0'))
      whole.remove_prefix(1);
    json += whole.empty() ? "0" : whole;
    if (!integer && peek() == '.') {
      ++at_;
      json += fmt::format(".{}0", digits());
    }
    if (!integer && (peek() == 'e' || peek() == 'E')) {
      json += text_[at_++];
      if (peek() == '+' || peek() == '-') json += text_[at_++];
      if (!is_digit(peek())) return unexpected();
      json += digits();
    }
    return add_literal(std::move(json));
  }

  /// A string, array or object. As in jq, strings may contain unescaped control characters.
  Result<std::size_t> delimited() {
    std::string json;
    std::size_t end = at_;
    for (int depth = 0; end < text_.size() && (end == at_ || depth > 0);) {
      const char first = text_[end];
      if (first == '[' || first == '{') ++depth;
      if (first == ']' || first == '}') --depth;
      const std::size_t next = first == '"' ? json_string_end(text_, end) : end + 1;
      for (; end < next; ++end) {
        const auto byte = static_cast<unsigned char>(text_[end]);
        if (first == '"' && byte < 0x20)
          json += fmt::format("\\u{:04x}", byte);
        else
          json += text_[end];
      }
    }
    if (json_error_position(json)) return error("invalid JSON literal");
    at_ = end;
    return add_literal(std::move(json));
  }

  /// Reads any number of `.name`, `."name"`, `["name"]` and `[N]`.
  Result<void> path(std::vector<std::size_t>& out, bool lone_dot_allowed) {
    for (;; lone_dot_allowed = false) {
      const bool dot = take(".");
      if (const std::string_view field = name(); dot && !field.empty()) {
        out.push_back(add_literal(fmt::format("\"{}\"", field)));
        at_ += field.size();
        continue;
      }
      const bool bracket = take("[");
      skip_blanks();
      if (!bracket && (!dot || peek() != '"')) {
        if (dot && !lone_dot_allowed) return unexpected();
        return {};
      }
      TRY_ASSIGN(const std::size_t step, peek() == '"' ? delimited() : number(true));
      out.push_back(step);
      if (bracket && !take("]")) return unexpected();
    }
  }

  Result<std::size_t> literal() {
    for (const char* const word : {"null", "true", "false"})
      if (take(word)) return add_literal(word);
    return peek() == '"' || peek() == '[' || peek() == '{' ? delimited() : number(false);
  }

  Result<JsonExpression> term() {
    JsonExpression out;
    if (take("(")) {
      if (++nesting_ > kNestingMax)
        return error(fmt::format("more than {} nested parentheses", kNestingMax));
      TRY_ASSIGN(out, chain(Kind::kOr));
      --nesting_;
      if (!take(")")) return unexpected();
      TRY(path(out.path, false));
    } else if (peek() == '.' && !is_digit(peek(1))) {
      TRY(path(out.path, true));
    } else {
      out.kind = Kind::kLiteral;
      TRY_ASSIGN(out.literal, literal());
    }
    return out;
  }

  Result<JsonExpression> comparison() {
    TRY_ASSIGN(JsonExpression left, term());
    for (const std::string_view op : {"==", "!=", "<=", ">=", "<", ">"}) {
      if (!take(op)) continue;
      TRY_ASSIGN(JsonExpression right, term());
      JsonExpression out;
      out.kind = Kind::kCompare;
      out.if_less = op == "!=" || op[0] == '<';
      out.if_greater = op == "!=" || op[0] == '>';
      out.if_equal = op != "!=" && op.ends_with('=');
      out.operands.push_back(std::move(left));
      out.operands.push_back(std::move(right));
      return out;
    }
    return left;
  }

  /// Operands joined by `or`, or by `and`.
  Result<JsonExpression> chain(Kind kind) {
    JsonExpression out;
    out.kind = kind;
    while (out.operands.empty() || take(kind == Kind::kOr ? "or" : "and")) {
      TRY_ASSIGN(JsonExpression operand, kind == Kind::kOr ? chain(Kind::kAnd) : comparison());
      out.operands.push_back(std::move(operand));
    }
    if (out.operands.size() == 1) return std::move(out.operands.front());
    return out;
  }

  std::string_view text_;
  std::string_view option_;
  bool path_only_;
  std::size_t at_ = 0;
  int nesting_ = 0;
  JsonSyntax out_;
};

}  // namespace

Result<JsonSyntax> parse_json_syntax(std::string_view text, std::string_view option,
                                     bool path_only) {
  return JsonSyntaxParser(text, option, path_only).parse();
}

std::size_t json_string_end(std::string_view text, std::size_t at) {
  for (++at; at < text.size() && text[at] != '"'; ++at)
    if (text[at] == '\\') ++at;
  return std::min(at + 1, text.size());
}

}  // namespace spool
