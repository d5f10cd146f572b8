#include "engine/sources/cursor/wrapped_page.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "format/json_scanner.h"

namespace spool {
namespace {

struct OuterArray {
  std::string_view inside;  ///< The text between the brackets.
  std::vector<std::string_view> items = {};
};

/// Returns the arrays of a JSON text that are in no other array, and have items.
std::vector<OuterArray> outer_arrays(std::string_view json) {
  std::vector<OuterArray> out;
  int depth = 0;  // This counts from the open outer array, and is 0 if there is none.
  const char* item = nullptr;
  const auto end_item = [&](const char* end) {
    constexpr std::string_view kBlanks = " \t\r\n";
    std::string_view text(item, end);
    text.remove_prefix(text.find_first_not_of(kBlanks));
    out.back().items.push_back(text.substr(0, text.find_last_not_of(kBlanks) + 1));
    out.back().inside = {out.back().inside.data(), end};
    item = end + 1;
  };
  JsonScanner scanner(json, [&](JsonToken kind, std::string_view token) {
    if (kind == JsonToken::kOpen && depth == 0 && token == "[") {
      item = token.data() + 1;
      out.push_back({{item, item}});
      depth = 1;
    } else if (depth > 0) {
      if (depth == 1 && (kind == JsonToken::kComma || kind == JsonToken::kClose))
        end_item(token.data());
      if (kind == JsonToken::kOpen) ++depth;
      if (kind == JsonToken::kClose) --depth;
    }
  });
  if (!scanner.whole()) out.clear();
  return out;
}

/// The page with all its arrays emptied, so that each item can be tried in it at little cost.
struct EmptiedPage {
  EmptiedPage(std::string_view json, std::span<const OuterArray> arrays) {
    const char* uncopied = json.data();
    for (const OuterArray& array : arrays) {
      gaps.push_back(text.append(uncopied, array.inside.data()).size());
      uncopied = array.inside.data() + array.inside.size();
    }
    text.append(uncopied, json.data() + json.size());
  }
  [[nodiscard]] std::string with(std::size_t array, std::string_view item) const {
    return std::string(text).insert(gaps[array], item);
  }

  std::string text;
  std::vector<std::size_t> gaps;  ///< The position of each array's inside.
};

/// Returns whether the query is a path of field names, which cannot lead into an array.
bool names_only_fields(const JsonQuery& query) {
  return query.text().starts_with('.') && query.text().find_first_of("[|(") == std::string::npos;
}

std::string cursor_of_page(const JsonQuery& cursor, std::string_view json) {
  std::string value;
  if (!cursor.extract_optional({json}, value)) value.clear();
  return value;
}

std::size_t count_results(const JsonQuery& program, std::string_view json) {
  const std::vector<HeaderView> no_headers;
  const RecordView record{Offset(0), TimestampMs(0), std::nullopt, json, &no_headers};
  JsonResults results;
  (void)program.transform({json, &record}, results);  // A failure leaves no results.
  return results.entries.size();
}

}  // namespace

std::optional<WrappedPage> WrappedPage::find(std::string_view json, std::string_view value,
                                             const JsonQuery& cursor, const JsonQuery& program) {
  if (names_only_fields(cursor)) return std::nullopt;
  const std::vector<OuterArray> arrays = outer_arrays(json);
  const EmptiedPage emptied(json, arrays);
  if (arrays.empty() || cursor_of_page(cursor, emptied.text) == value) return std::nullopt;
  const std::size_t results_without_items = count_results(program, emptied.text);
  for (std::size_t i = 0; i < arrays.size(); ++i) {
    const auto& [inside, texts] = arrays[i];
    WrappedPage page{.before = {json.data(), inside.data()},
                     .after = {inside.data() + inside.size(), json.data() + json.size()},
                     .items = {}};
    for (const std::string_view text : texts)
      page.items.push_back({text, cursor_of_page(cursor, emptied.with(i, text))});
    const auto has_results = [&](std::string_view text) {
      return count_results(program, emptied.with(i, text)) > results_without_items;
    };
    if (std::ranges::count(page.items, value, &Item::value) > 0 &&
        std::ranges::any_of(texts, has_results))
      return page;
  }
  return std::nullopt;
}

std::string WrappedPage::with_items(std::span<const std::string_view> texts) const {
  return fmt::format("{}{}{}", before, fmt::join(texts, ","), after);
}

}  // namespace spool
