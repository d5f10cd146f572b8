#include "format/json_syntax.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "format/escapes.h"
#include "format/json_check.h"
#include "format/json_value.h"
#include "format/values.h"

namespace spool {
namespace {

constexpr auto kJsonFunctions = std::to_array<std::pair<std::string_view, JsonExpression::Kind>>({
    {"any", JsonExpression::Kind::kAny},
    {"contains", JsonExpression::Kind::kContains},
    {"startswith", JsonExpression::Kind::kStartsWith},
    {"endswith", JsonExpression::Kind::kEndsWith},
    {"has", JsonExpression::Kind::kHas},
    {"test", JsonExpression::Kind::kTest},
    {"length", JsonExpression::Kind::kLength},
    {"not", JsonExpression::Kind::kNot},
    {"tonumber", JsonExpression::Kind::kToNumber},
    {"ascii_downcase", JsonExpression::Kind::kAsciiDowncase},
});

class JsonSyntaxParser {
 public:
  JsonSyntaxParser(std::string_view text, std::string_view option, bool path_only)
      : text_(text), option_(option), path_only_(path_only) {}

  Result<JsonSyntax> parse() {
    skip_blanks();
    if (path_only_ && (peek() != '.' || is_digit(peek(1)))) return unexpected();
    TRY_ASSIGN(out_.root, path_only_ ? term() : filter());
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

  [[nodiscard]] tl::unexpected<Error> error(std::string_view what, std::string hint = {}) const {
    if (hint.empty())
      hint = fmt::format("use {}, or pipe to jq for anything else",
                         path_only_ ? R"(a path such as .user.id, .tags[0] or ."a-b")"
                                    : "the paths, comparisons and functions of spool-json(7)");
    return fail(Errc::kUsage,
                fmt::format("{} {}: {} at position {}", option_, in_quotes(text_), what, at_ + 1),
                {std::move(hint)});
  }
  [[nodiscard]] tl::unexpected<Error> unexpected() const {
    if (at_ == text_.size()) return error("unexpected end");
    if (peek() == '\'') return error("a string needs double quotes");
    if (peek() == '=' && !path_only_) return error("write == to compare");
    if (peek() == '&' || (at_ > 0 && text_.substr(at_ - 1, 2) == "||"))
      return error("write 'and' for && and 'or' for ||");
    return error("unexpected " + in_quotes(text_.substr(at_, text_.find(' ', at_) - at_)));
  }
  [[nodiscard]] tl::unexpected<Error> unknown_name(std::string_view word) const {
    const std::string_view before = text_.substr(0, at_);
    // After a pipe, it is probably one of jq's other functions.
    const bool piped = before.substr(0, before.find_last_not_of(' ') + 1).ends_with('|');
    return error(
        "unknown name " + in_quotes(word),
        piped ? "" : fmt::format(R"(for text, write "{0}"; for a field, write .{0})", word));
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
      if (in_generator_ && at_iteration()) return {};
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

  bool at_iteration() {
    const std::size_t before = at_;
    const bool found = take("[") && take("]");
    at_ = before;
    return found;
  }
  Result<void> expect(std::string_view token) {
    return take(token) ? Result<void>() : unexpected();
  }
  /// Each level of the result is one of recursion, here and in the evaluation.
  Result<void> nest() {
    if (++nesting_ <= kNestingMax) return {};
    return error(fmt::format("more than {} nested parentheses", kNestingMax));
  }
  static JsonExpression joined(Kind kind, JsonExpression first, JsonExpression second) {
    JsonExpression out{kind};
    out.operands.push_back(std::move(first));
    out.operands.push_back(std::move(second));
    return out;
  }

  /// Stages joined by `|`.
  Result<JsonExpression> pipe() {
    TRY(nest());
    const bool generator = std::exchange(in_generator_, false);
    const bool whole = on_whole_;
    JsonExpression out{Kind::kPipe};
    do {
      TRY_ASSIGN(out.operands.emplace_back(), chain(Kind::kOr));
      on_whole_ = false;
    } while (take("|"));
    on_whole_ = whole;
    in_generator_ = generator;
    --nesting_;
    if (out.operands.size() == 1) return std::move(out.operands.front());
    return out;
  }

  /// A whole expression. It passes if its last stage is true, or a select() that is.
  Result<JsonExpression> filter() {
    const bool selects = take("select");
    if (selects) TRY(expect("("));
    TRY_ASSIGN(JsonExpression stage, selects ? pipe() : chain(Kind::kOr));
    if (selects) TRY(expect(")"));
    if (!take("|")) return stage;
    TRY(nest());
    on_whole_ = on_whole_ && selects;
    TRY_ASSIGN(JsonExpression rest, filter());
    return joined(selects ? Kind::kAnd : Kind::kPipe, std::move(stage), std::move(rest));
  }

  /// The rest of `any(GENERATOR; CONDITION)`. Each `[]` of the generator becomes a kAny of all that
  /// follows it, so that no expression has more than one value. `continued`: after such a `[]`.
  Result<JsonExpression> any(bool continued) {
    TRY(nest());
    in_generator_ = true;
    JsonExpression stage;
    if (continued) {
      TRY(path(stage.path, false));
    } else {
      TRY_ASSIGN(stage, chain(Kind::kOr));
    }
    on_whole_ = false;
    JsonExpression rest;
    if ((stage.kind == Kind::kInput) && at_iteration()) {
      (void)(take("[") && take("]"));
      rest.kind = Kind::kAny;
      rest.optional = take("?");
      TRY_ASSIGN(rest.operands.emplace_back(), any(true));
    } else if (take("|")) {
      TRY_ASSIGN(rest, any(false));
    } else {
      if (!take(";")) return error("expected ';', as in any(.items[]; .price > 10),");
      TRY_ASSIGN(rest, pipe());
    }
    --nesting_;
    return joined(Kind::kPipe, std::move(stage), std::move(rest));
  }

  Result<std::string> string_literal() {
    skip_blanks();
    if (peek() != '"') return error("expected a string in double quotes");
    TRY_ASSIGN(const std::size_t index, delimited());
    JsonDocument document;
    const JsonElement* const text = document.parse(out_.literals[index]);
    if (text == nullptr) return error("invalid JSON literal");
    return std::string(text->get_string().value_unsafe());
  }

  Result<std::shared_ptr<const PerlRegex>> regex() {
    TRY_ASSIGN(const std::string pattern, string_literal());
    std::string modes;
    if (take(";")) {
      TRY_ASSIGN(const std::string flags, string_literal());
      for (const char flag : flags) {
        if (std::string_view("gixsp").find(flag) == std::string_view::npos)
          return error("test() takes the flags g, i, x, s and p");
        if (flag != 'g' && flag != 's') modes += flag == 'p' ? 's' : flag;
      }
    }
    auto compiled = PerlRegex::compile(pattern, modes);
    if (!compiled && compiled.error().code == Errc::kUsage)
      return error("test(): " + compiled.error().message());
    TRY(compiled);
    return std::make_shared<const PerlRegex>(std::move(*compiled));
  }

  Result<JsonExpression> call(Kind kind) {
    JsonExpression out{kind};
    if (kind > Kind::kTest) return out;
    TRY(expect("("));
    const bool whole = on_whole_;
    const bool generator = in_generator_;
    if (kind == Kind::kAny) {
      TRY_ASSIGN(out, any(false));
    } else if (kind == Kind::kTest) {
      TRY_ASSIGN(out.regex, regex());
    } else {
      TRY_ASSIGN(out.operands.emplace_back(), pipe());
    }
    on_whole_ = whole;
    in_generator_ = generator;
    TRY(expect(")"));
    return out;
  }

  Result<JsonExpression> term() {
    JsonExpression out;
    for (const auto& [word, kind] : kJsonFunctions)
      if (take(word)) return call(kind);
    if (take("(")) {
      TRY_ASSIGN(out, pipe());
      TRY(expect(")"));
      TRY(path(out.path, false));
    } else if (peek() == '.' && !is_digit(peek(1))) {
      const std::size_t begin = at_;
      TRY(path(out.path, true));
      if (on_whole_ && !path_only_ && !out.path.empty()) {
        const std::string_view written = text_.substr(begin, at_ - begin);
        out.watched = out_.paths.size();
        out_.paths.emplace_back(written.substr(0, written.find_last_not_of(" \t\r\n") + 1));
      }
    } else {
      const std::string_view word = name();
      const auto index = literal();
      if (!index && !word.empty() && peek(word.size()) != '(') return unknown_name(word);
      TRY(index);
      out.kind = Kind::kLiteral;
      out.literal = *index;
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
  bool on_whole_ = true;       ///< the input of what is being read is the whole value
  bool in_generator_ = false;  ///< of any(), where a path may be followed by `[]`
  JsonSyntax out_;
};

}  // namespace

Result<JsonSyntax> parse_json_syntax(std::string_view text, std::string_view option,
                                     bool path_only) {
  return JsonSyntaxParser(text, option, path_only).parse();
}

std::string_view function_name(JsonExpression::Kind kind) {
  return std::ranges::find(kJsonFunctions, kind, [](const auto& f) { return f.second; })->first;
}

std::size_t json_string_end(std::string_view text, std::size_t at) {
  for (++at; at < text.size() && text[at] != '"'; ++at)
    if (text[at] == '\\') ++at;
  return std::min(at + 1, text.size());
}

}  // namespace spool
