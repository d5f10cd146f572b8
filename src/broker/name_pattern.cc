#include "broker/name_pattern.h"

#include <algorithm>
#include <memory>
#include <re2/re2.h>
#include <string>

namespace spool::broker {
namespace {

/// The length of the escape, quotation, character class or byte that `rest` starts with.
std::size_t re2_token_size(std::string_view rest) {
  if (rest.starts_with("\\Q")) return std::min(rest.find("\\E"), rest.size()) + 2;
  if (rest.front() != '[') return rest.front() == '\\' ? 2 : 1;
  const std::size_t first = rest.starts_with("[^") ? 2 : 1;
  std::size_t at = first;
  while (at < rest.size() && (at == first || rest[at] != ']')) {
    if (rest.substr(at).starts_with("[:")) {
      const std::size_t end = rest.find_first_not_of("^abcdefghijklmnopqrstuvwxyz", at + 2);
      if (end != std::string_view::npos && rest.substr(end).starts_with(":]")) at = end + 1;
    }
    at += rest[at] == '\\' ? 2U : 1U;
  }
  return at + 1;
}

/// RE2 before March 2024 merges alternatives of one character wrongly, so that `y|[Yy]` does not
/// match Y. It does not merge those that end in an empty group.
std::string with_unmerged_alternatives(std::string_view expression) {
  std::string out;
  while (!expression.empty()) {
    const std::string_view token = expression.substr(0, re2_token_size(expression));
    out += token == "|" ? "(?:)|" : token;
    expression.remove_prefix(token.size());
  }
  return out;
}

}  // namespace

Result<NamePattern> compile_name_pattern(std::string_view expression) {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(1 << 20);
  const auto compiled =
      std::make_shared<const RE2>(with_unmerged_alternatives(expression), options);
  if (!compiled->ok()) {
    // RE2 appends the offending text, which may not fit into a response.
    const std::string& error = compiled->error();
    return fail(Errc::kInvalid, "invalid regular expression: " + error.substr(0, error.find(':')));
  }
  return NamePattern([compiled](std::string_view name) {
    return RE2::FullMatch({name.data(), name.size()}, *compiled);
  });
}

}  // namespace spool::broker
