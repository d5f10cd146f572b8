#include "security/principal_rules.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/perl_regex.h"
#include "base/printable.h"

namespace spool::security {
namespace {

constexpr std::size_t kMappedNameBytesMax = 32767;

auto bad_rule(std::string_view text, std::string_view why) {
  return fail(Errc::kUsage, fmt::format("invalid mapping rule at '{}': {}", printable(text), why));
}

bool skip_rule_text(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

/// Takes the text up to the next unescaped slash.
Result<std::string_view> take_rule_part(std::string_view& text) {
  std::size_t end = 0;
  while (end < text.size() && text[end] != '/')
    end += text[end] == '\\' ? 2U : 1U;
  if (end >= text.size()) return bad_rule(text, "a closing '/' is missing");
  return std::exchange(text, text.substr(end + 1)).substr(0, end);
}

Result<std::shared_ptr<void>> compile_rule(std::string_view pattern) {
  if (!pcre2()) return fail(pcre2().error());
  // Java's unions and intersections of classes would compile, but mean something else.
  bool in_class = false;
  for (std::size_t i = 0; i < pattern.size(); i += pattern[i] == '\\' ? 2U : 1U) {
    if (in_class && (pattern[i] == '[' || pattern.substr(i).starts_with("&&")))
      return bad_rule(pattern, "nested character classes and && are not supported");
    if (pattern[i] == '[' || pattern[i] == ']') in_class = pattern[i] == '[';
  }
  const std::string limited = fmt::format("(*LIMIT_MATCH=1000000)(*LIMIT_HEAP=16384){}", pattern);
  int error = 0;
  std::size_t at = 0;
  void* const code =
      pcre2()->compile(limited.data(), limited.size(), Pcre2::kUtf, &error, &at, nullptr);
  if (code == nullptr) return bad_rule(pattern, pcre2_problem(error));
  return std::shared_ptr<void>(code, pcre2()->code_free);
}

/// Takes what follows a '$' in a Java replacement, and returns the reference in PCRE2's syntax.
Result<std::string> take_group_reference(const void* code, std::string_view& text) {
  if (const std::size_t end = text.find('}');
      text.starts_with('{') && end != std::string_view::npos) {
    const int named = pcre2()->group_number(code, std::string(text.substr(1, end - 1)).c_str());
    if (named < 0) return bad_rule(text, "the pattern has no such group");
    text.remove_prefix(end + 1);
    return fmt::format("${{{}}}", named);
  }
  const auto at_digit = [&] { return !text.empty() && text[0] >= '0' && text[0] <= '9'; };
  if (!at_digit()) return bad_rule(fmt::format("${}", text), "expected a group after '$'");
  int groups = 0;
  CHECK(pcre2()->pattern_info(code, Pcre2::kInfoCaptureCount, &groups) == 0);
  if (text[0] - '0' > groups) return std::string("\\$");  // Kafka keeps it as text
  int group = 0;
  for (; at_digit() && group * 10 + (text[0] - '0') <= groups; text.remove_prefix(1))
    group = group * 10 + (text[0] - '0');
  return fmt::format("${{{}}}", group);
}

Result<std::string> translate_replacement(const void* code, std::string_view text) {
  std::string out;
  while (!text.empty()) {
    if (skip_rule_text(text, "$")) {
      TRY_ASSIGN(const std::string reference, take_group_reference(code, text));
      out += reference;
      continue;
    }
    if (skip_rule_text(text, "\\") && (text[0] == '\\' || text[0] == '$')) out += '\\';
    out += text[0];
    text.remove_prefix(1);
  }
  return out;
}

/// Returns whether the pattern matched.
Result<bool> substitute_in(std::string& text, const void* code, std::string_view replacement,
                           std::uint32_t options) {
  std::string out(kMappedNameBytesMax, '\0');
  std::size_t size = out.size();
  const int count = pcre2()->substitute(
      code, text.data(), text.size(), 0, options | Pcre2::kExtended | Pcre2::kUnsetEmpty, nullptr,
      nullptr, replacement.data(), replacement.size(), out.data(), &size);
  if (count < 0)
    return fail(Errc::kDenied,
                "cannot apply ssl.principal.mapping.rules to the client's certificate: " +
                    pcre2_problem(count));
  text.assign(out, 0, size);
  return count > 0;
}

}  // namespace

struct PrincipalRules::Rule {
  std::shared_ptr<void> pattern;
  std::string replacement;
  std::shared_ptr<void> everything;  ///< matches a whole name, for change_case
  std::string_view change_case = "$0";
};

Result<PrincipalRules> PrincipalRules::parse(std::string_view text) {
  const auto skip_any = [&](std::string_view characters) {
    text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
    return !text.empty();
  };
  PrincipalRules out;
  out.has_default_ = false;
  while (skip_any(", \t\r\n")) {
    if (skip_rule_text(text, "DEFAULT")) {
      out.has_default_ = true;
    } else if (skip_rule_text(text, "RULE:")) {
      Rule rule;
      TRY_ASSIGN(const std::string_view pattern, take_rule_part(text));
      TRY_ASSIGN(const std::string_view replacement, take_rule_part(text));
      TRY_ASSIGN(rule.pattern, compile_rule(pattern));
      TRY_ASSIGN(rule.everything, compile_rule("(?s).*"));
      TRY_ASSIGN(rule.replacement, translate_replacement(rule.pattern.get(), replacement));
      if (skip_rule_text(text, "L"))
        rule.change_case = "\\L$0";
      else if (skip_rule_text(text, "U"))
        rule.change_case = "\\U$0";
      if (!out.has_default_) out.rules_.push_back(std::make_shared<const Rule>(std::move(rule)));
    }
    if (skip_any(" \t\r\n") && !text.starts_with(','))
      return bad_rule(text,
                      "expected RULE:pattern/replacement/[LU] or DEFAULT, separated by commas");
  }
  if (!out.has_default_ && out.rules_.empty())
    return fail(Errc::kUsage, "the list of mapping rules is empty", {"use DEFAULT"});
  return out;
}

Result<std::string> PrincipalRules::map(std::string_view subject) const {
  std::string name(subject);
  for (const auto& rule : rules_) {
    // As in Kafka, the pattern must match the whole subject, and then every match is replaced.
    TRY_ASSIGN(const bool matches, substitute_in(name, rule->pattern.get(), "$0",
                                                 Pcre2::kAnchored | Pcre2::kEndAnchored));
    if (!matches) continue;
    TRY(substitute_in(name, rule->pattern.get(), rule->replacement, Pcre2::kGlobal));
    TRY(substitute_in(name, rule->everything.get(), rule->change_case, 0));
    return name;
  }
  if (has_default_) return name;
  return fail(Errc::kDenied, fmt::format("no rule in ssl.principal.mapping.rules matches '{}'",
                                         printable(subject.substr(0, 256))));
}

}  // namespace spool::security
