#include "format/readers/indented_json.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "format/json_check.h"
#include "format/json_scanner.h"
#include "format/readers/record_reader.h"

namespace spool {

std::optional<bool> begins_indented_json(std::string_view start) {
  const auto undecided =
      start.size() < kIndentedJsonProbeBytes ? std::nullopt : std::optional(false);
  if (start.empty()) return undecided;
  start = start.substr(0, kIndentedJsonProbeBytes);
  if (start.starts_with(kUtf8Bom)) start.remove_prefix(kUtf8Bom.size());
  start.remove_prefix(std::min(start.find_first_not_of(" \t\r\n"), start.size()));
  if (!start.starts_with('{') && !start.starts_with('[')) return false;
  const std::size_t first = start.find('\n');
  if (first == start.npos) return undecided;
  if (json_error_position(start.substr(0, first)) != first) return false;
  // JSON lines may begin with a truncated record.
  if (start.front() == '{' && start.substr(first + 1).starts_with('{')) return false;
  const std::size_t second = start.find_first_not_of(" \t\r\n", first);
  if (second == start.npos) return undecided;
  // The end of `start` may split a token, and invalid UTF-8 says nothing about the layout.
  const std::size_t last = start.rfind('\n');
  std::string text(last > second ? start.substr(0, last) : start);
  std::ranges::replace_if(text, [](char c) { return (c & 0x80) != 0; }, '?');
  JsonScanner scanner(text, [](JsonToken /*kind*/, std::string_view /*token*/) {});
  if (scanner.value()) return true;
  if (json_error_position(text) != text.size()) return false;
  return last > second || undecided ? std::optional(true) : std::nullopt;
}

Error indented_input_error(std::string_view name) {
  return {.code = Errc::kInvalid,
          .context = fmt::format(
              "{} begins with indented JSON, and each line would become a record", name),
          .hints = {"use --input json for one record per value", kStoreLinesHint}};
}

}  // namespace spool
