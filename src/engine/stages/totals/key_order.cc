#include "engine/stages/totals/key_order.h"

#include <algorithm>

#include "format/jq/exact_number.h"

namespace spool {
namespace {

/// Ranks the first character of a JSON token. An end comes first, so a shorter array does too.
std::size_t rank_of_token(char first) {
  constexpr std::string_view kOrder = "]},:nft0\"[{";
  const std::size_t rank = kOrder.find(first);
  return rank != std::string_view::npos ? rank : kOrder.find('0');
}

std::string_view leading_number_token(std::string_view json) {
  const bool is_number = json[0] == '-' || (json[0] >= '0' && json[0] <= '9');
  return is_number ? json.substr(0, json.find_first_of(",]}")) : "";
}

/// The texts differ. Those of one value, as far as that is known, are ordered as text.
bool number_precedes(std::string_view a, std::string_view b) {
  // A number beyond the range is still rounded, to a double or to zero.
  ExactNumber x;
  ExactNumber y;
  (void)x.parse(a);
  (void)y.parse(b);
  return x < y || (!(y < x) && a < b);
}

bool json_precedes(std::string_view a, std::string_view b) {
  bool is_in_string = false;
  bool is_escaped = false;
  for (std::size_t at = 0; at < std::min(a.size(), b.size()); ++at) {
    if (is_in_string && a[at] != b[at]) {
      if (!is_escaped && (a[at] == '"' || b[at] == '"')) return a[at] == '"';
      return a.substr(at) < b.substr(at);
    }
    if (!is_in_string) {
      const std::string_view x = leading_number_token(a.substr(at));
      const std::string_view y = leading_number_token(b.substr(at));
      if (!x.empty() && !y.empty() && x != y) return number_precedes(x, y);
      if (a[at] != b[at]) return rank_of_token(a[at]) < rank_of_token(b[at]);
      if (!x.empty()) at += x.size() - 1;
    }
    if (a[at] == '"' && !is_escaped) is_in_string = !is_in_string;
    is_escaped = a[at] == '\\' && !is_escaped;
  }
  return a.size() < b.size();
}

}  // namespace

bool key_precedes(TotalKey a, TotalKey b) {
  if (!a.is_json && !b.is_json) return a.text < b.text;
  if (a.is_json && b.is_json) return json_precedes(a.text, b.text);
  const auto rank = [](TotalKey key) {
    return rank_of_token(key.is_json && !key.text.empty() ? key.text[0] : '"');
  };
  return rank(a) < rank(b);
}

}  // namespace spool
