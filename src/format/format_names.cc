#include "format/format_names.h"

#include <array>
#include <filesystem>
#include <string>
#include <strings.h>

#include <fmt/format.h>

#include "format/escapes.h"
#include "format/format_tokens.h"

namespace spool {

Result<void> refuse_format_name(std::string_view format, FormatUse use) {
  struct Name {
    const char* name;
    std::string_view to_read;
    std::string_view to_print;
  };
  constexpr std::string_view kReadsJson =
      "use -J for JSON as consume -J prints it, or --input json for any JSON values";
  constexpr std::string_view kPrintsJson = "use -J for JSON";
  constexpr std::string_view kLines = "one value per line is the default";
  constexpr std::string_view kEncodes = "--value-schema SCHEMA encodes JSON as Avro or Protobuf";
  constexpr std::string_view kDecodes = "--value-schema SCHEMA decodes Avro or Protobuf to JSON";
  static constexpr auto kNames = std::to_array<Name>({
      {"json", kReadsJson, kPrintsJson},
      {"jsonl", kReadsJson, kPrintsJson},
      {"ndjson", kReadsJson, kPrintsJson},
      {"csv", "use --input csv", "use --csv '*' for all fields of JSON values, or --csv .a,.b"},
      {"tsv", "use --input tsv", R"(for fields of JSON values, use --jq '[.a, .b] | @tsv')"},
      {"table", "use --input csv", R"(columns are written as '%o %k %v\n')"},
      {"text", kLines, kLines},
      {"raw", kLines, kLines},
      {"plain", kLines, kLines},
      {"avro", kEncodes, kDecodes},
      {"protobuf", kEncodes, kDecodes},
      {"parquet", "convert the file to JSON lines or CSV first, for example with DuckDB",
       "print JSON lines or --csv '*', and convert that, for example with DuckDB"},
  });
  const std::string given(format);
  for (const auto& [name, to_read, to_print] : kNames)
    if (::strcasecmp(given.c_str(), name) == 0)
      return fail(Errc::kUsage, fmt::format("--format {} is not a format string", given),
                  {std::string(use == FormatUse::kInput ? to_read : to_print)});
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
