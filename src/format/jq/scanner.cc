#include "format/jq/scanner.h"

#include <fmt/format.h>

#include "base/shell_words.h"
#include "format/escapes.h"
#include "format/jq/json_text.h"
#include "format/jq/variables.h"
#include "format/values.h"

namespace spool::jq {
namespace {

/// Returns the options that give jq the variables which `program` may use, each before a blank.
std::string variables_for_jq(std::string_view program) {
  std::string out;
  for (const auto& [name, text, is_json, file] : query_settings().variables) {
    if (program.find('$' + name) == program.npos && program.find("$ARGS") == program.npos) continue;
    const std::string_view option =
        file ? (is_json ? "slurpfile" : "rawfile") : (is_json ? "argjson" : "arg");
    out += fmt::format("--{} {} {} ", option, shell_word(name), shell_word(file.value_or(text)));
  }
  return out;
}

}  // namespace

bool starts_number(std::string_view text) {
  if (text.starts_with('.')) text.remove_prefix(1);
  return !text.empty() && is_digit(text[0]);
}

std::string_view Scanner::rest() {
  for (;;) {
    at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size());
    if (!adjacent().starts_with('#')) return adjacent();
    at_ = text_.find('\n', at_);
  }
}

std::string_view Scanner::peek() {
  const std::string_view text = rest();
  std::size_t end = 0;
  const auto pass = [&](std::string_view any) {
    const bool found = end < text.size() && any.find(text[end]) != any.npos;
    end += found ? 1 : 0;
    return found;
  };
  const auto pass_digits = [&] {
    end = std::min(text.find_first_not_of("0123456789", end), text.size());
  };
  if (starts_number(text)) {
    pass_digits();
    if (pass(".")) pass_digits();
    const std::size_t mantissa = end;
    if (pass("eE")) pass("+-");
    pass_digits();
    return text.substr(0, is_digit(text[end - 1]) ? end : mantissa);
  }
  pass(".$@");
  if (starts_name(text.substr(end))) {
    while (end < text.size() && (starts_name(text.substr(end)) || is_digit(text[end])))
      ++end;
    return text.substr(0, end);
  }
  for (const std::string_view op :
       {"//=", "//", "==", "!=", "<=", ">=", "|=", "+=", "-=", "*=", "/=", "%=", "..", "||"})
    if (text.starts_with(op)) return text.substr(0, op.size());
  return text.substr(0, 1);
}

std::string_view Scanner::next() {
  const std::string_view token = peek();
  at_ += token.size();
  return token;
}

bool Scanner::take(std::string_view token) {
  return rest().starts_with(token) && peek() == token && !next().empty();
}

void Scanner::expect(std::string_view token) {
  if (!take(token)) unexpected();
}

Value Scanner::string_part(Arena& arena, bool& closed) {
  const std::string_view start = adjacent();
  std::string json = "\"";
  while (at_ < text_.size() && text_[at_] != '"' && !adjacent().starts_with("\\(")) {
    const std::string_view piece = text_.substr(at_, text_[at_] == '\\' ? 2 : 1);
    // As in jq, a string may contain unescaped control characters.
    const auto byte = static_cast<unsigned char>(piece[0]);
    byte < 0x20 ? json += fmt::format("\\u{:04x}", byte) : json += piece;
    at_ += piece.size();
  }
  const auto value = parse_json(json + '"', arena);
  if (at_ == text_.size()) refuse(start, "unclosed string");
  if (!value)
    refuse(start, "invalid escape or character in the string",
           R"(for a backslash, write two, as in "\\d")");
  closed = error || text_[at_] == '"';
  if (error) return Value::string("");
  at_ += closed ? 1 : 2;
  return value->form == Form::kEscaped ? Value::string(value->text()) : *value;
}

void Scanner::refuse(std::string_view where, std::string_view what, std::string hint) {
  at_ = text_.size();
  if (error) return;
  constexpr std::size_t kRepeatedMax = 500;
  // jq knows nothing about the record, or about tables.
  const bool is_portable = !program_.sees_record && query_settings().tables.empty();
  std::string program = text_.size() <= kRepeatedMax && is_portable ? std::string(text_) : "...";
  if (program_.role == JsonQuery::Role::kFilter && !program.starts_with("select("))
    program = "select(" + program + ")";
  if (hint.empty()) {
    const std::string variables = variables_for_jq(text_);
    hint = fmt::format(
        "for what spool-json(7) lacks, {}pipe to jq: --pipe {}",
        variables.empty() ? "" : "move the variables too, and ",
        shell_word(fmt::format("jq {}-rc {}{}", where.starts_with("inputs") ? "-n " : "", variables,
                               shell_word(program))));
  }
  error = Error{.code = Errc::kUsage,
                .context = fmt::format("{} {}: {} at position {}", program_.option,
                                       in_quotes(text_), what, where.data() - text_.data() + 1),
                .hints = {std::move(hint)}};
}

void Scanner::unexpected() {
  const std::string_view text = rest();
  if (!text.empty() && static_cast<unsigned char>(text[0]) >= 0x80)
    return refuse(text, "only a string may have characters other than ASCII",
                  R"(use straight quotes, also around such a field's name: ."NAME")");
  refuse(text, text.empty()      ? "unexpected end"
               : text[0] == '\'' ? "a string needs double quotes"
               : text[0] == '&' || text.starts_with("||")
                   ? "write 'and' for && and 'or' for ||"
                   : "unexpected " + in_quotes(text.substr(0, text.find(' '))));
}

}  // namespace spool::jq
