#include "engine/health/record_errors.h"

#include <algorithm>

#include "runtime/missing_column.h"

namespace spool {
namespace {

/// Returns the index after `word` and the digits that follow it at `at`, or 0 if there are none.
std::size_t end_of_numbered(std::string_view text, std::size_t at, std::string_view word) {
  if (!text.substr(at).starts_with(word)) return 0;
  const std::size_t digits = at + word.size();
  const std::size_t end = std::min(text.find_first_not_of("0123456789", digits), text.size());
  return end > digits ? end : 0;
}

/// Returns the text up to the end of its first position, such as "'a.csv' line 3" or "t-0 offset
/// 7". It is empty if there is none, or if anything before it is quoted that is not its name.
std::string_view up_to_position(std::string_view text) {
  for (std::size_t at = 0; at < text.size() && text[at] != '"'; ++at) {
    if (text[at] == '\'') {
      at = text.find('\'', at + 1);
      if (at == std::string_view::npos) break;
      const auto follows = [&](std::string_view word) {
        return end_of_numbered(text, at + 1, word) > 0;
      };
      if (!follows(" line ") && !follows(" record ") && !follows(", partition ")) break;
    }
    for (const std::string_view word : {"offset ", "line ", "record "})
      if (const std::size_t end = end_of_numbered(text, at, word); end > 0)
        return text.substr(0, std::max(end, end_of_numbered(text, end, ", array element ")));
  }
  return {};
}

}  // namespace

std::string without_record_text(Errc kind, std::string_view text) {
  const std::string_view position = up_to_position(text);
  std::string_view rest = text.substr(position.size());
  const bool has_details = !position.empty() && rest.starts_with(": ");
  const bool is_bad_input = kind == Errc::kInvalid || kind == Errc::kTooLarge;
  // --max-failures stops with the error of its first record, and a header can be a usage error.
  if (!is_bad_input && !(has_details && (kind == Errc::kCancelled || kind == Errc::kUsage)))
    return std::string(text);
  std::string out(position);
  if (!position.empty()) out += ": ";
  if (has_details) rest.remove_prefix(2);
  if (rest.starts_with("--"))
    out.append(rest.substr(0, rest.find_first_not_of("-abcdefghijklmnopqrstuvwxyz"))) += ": ";
  if (rest.starts_with("table '") && rest.contains(kHasNoColumn))
    return out + "the table has no column for a field";
  if (kind == Errc::kTooLarge) return out + "record too large";
  if (kind == Errc::kCancelled) return out + "processing failed";
  return out + (position.empty() ? "bad input" : "bad record");
}

}  // namespace spool
