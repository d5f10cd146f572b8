#include "format/format_names.h"

#include <array>
#include <filesystem>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "format/escapes.h"
#include "format/format_tokens.h"

namespace spool {

Result<void> refuse_format_name(std::string_view format) {
  static constexpr auto kNames = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"json", "use -J for JSON"},
      {"jsonl", "use -J for JSON"},
      {"ndjson", "use -J for JSON"},
      {"csv", "columns are written as '%o,%k,%v\\n'"},
      {"tsv", "columns are written as '%o\\t%k\\t%v\\n'"},
      {"text", "one value per line is the default"},
      {"raw", "one value per line is the default"},
      {"plain", "one value per line is the default"},
      {"table", "columns are written as '%o %k %v\\n'"},
  });
  for (const auto& [name, instead] : kNames)
    if (format == name)
      return fail(Errc::kUsage, fmt::format("--format {} is not a format string", name),
                  {std::string(instead)});
  if (format.size() < 2 || format.find_first_of("%\\") != std::string_view::npos) return {};
  std::error_code ignored;
  if (format.ends_with(".conf") || format.ends_with(".config") || format.ends_with(".properties") ||
      format.starts_with("/dev/fd/") || std::filesystem::is_regular_file(format, ignored))
    return fail(Errc::kUsage,
                fmt::format("-F takes a format, but {} is a file name", in_quotes(format)),
                {"use --command-config FILE for client properties"});
  return {};
}

void warn_of_header_names(std::string_view format, const Reporter& reporter) {
  for (const FormatToken& token : tokenize_format(format).value_or(std::vector<FormatToken>())) {
    if (token.verb != 'h' || token.text.empty() || token.text.find('%') != std::string::npos)
      continue;
    reporter.warning(
        fmt::format("%h{{{0}}} selects no header: it prints '{0}' once for each header",
                    token.text),
        {"%h{%k=%v } prints the name and value of each header"});
  }
}

}  // namespace spool
