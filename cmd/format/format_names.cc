#include "format/format_names.h"

#include <array>
#include <string>
#include <utility>

#include <fmt/format.h>

namespace spool {

Result<void> refuse_format_name(std::string_view format) {
  static constexpr auto kNames = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"json", "-J is JSON, a record a line"},
      {"jsonl", "-J is JSON, a record a line"},
      {"ndjson", "-J is JSON, a record a line"},
      {"csv", "columns are written as '%o,%k,%v\\n'"},
      {"tsv", "columns are written as '%o\\t%k\\t%v\\n'"},
      {"text", "a value a line is the default"},
      {"raw", "a value a line is the default"},
      {"plain", "a value a line is the default"},
      {"table", "columns are written as '%o %k %v\\n'"},
  });
  for (const auto& [name, instead] : kNames)
    if (format == name)
      return fail(Errc::kUsage, fmt::format("--format {} is only the word: {}", name, instead));
  return {};
}

}  // namespace spool
