/// Reads the columns of totals: --by, --window, and the measures such as --sum and --p95.

#include <cmath>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text_file.h"
#include "base/units.h"
#include "format/format_tokens.h"
#include "format/jq/program_facts.h"
#include "reader/group_args.h"

namespace spool {
namespace {

/// So the saved state of a total fits one record.
constexpr int kSketchesMax = 5;

/// Takes `NAME=` off the text, if it begins so, and returns the name.
std::string take_column_name(std::string_view& text) {
  constexpr std::string_view kLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";
  const std::string_view rest =
      text.substr(std::min(text.find_first_not_of(kLetters), text.size()));
  if (rest.size() == text.size() || !rest.starts_with('=') || rest.starts_with("==")) return {};
  return std::string(take_field(text, '='));
}

/// Compiles a path, or each path of a list such as `.a,.b`.
Result<std::vector<JsonQuery>> compile_paths(std::string_view text, std::string_view option,
                                             JsonQuery::Role role) {
  TRY_ASSIGN(const JsonQuery whole, JsonQuery::compile(text, option, role));
  const std::size_t end = jq_expression_end(text, ',');
  if (!is_list(whole) || end >= text.size()) return std::vector{whole};
  TRY_ASSIGN(const JsonQuery first, JsonQuery::compile(text.substr(0, end), option, role));
  TRY_ASSIGN(auto paths, compile_paths(text.substr(end + 1), option, role));
  paths.insert(paths.begin(), first);
  return paths;
}

Result<void> read_key_parts(const Args& args, AggregateOptions& job) {
  const OptionName option = job.is_unique ? OptionName("unique") : OptionName("by");
  const std::string flag = fmt::format("--{}", std::string_view(option));
  std::vector<std::string> texts;
  for (const std::string& given : args.list(option)) {
    std::string_view text = given;
    const std::string name = take_column_name(text);
    job.gives_rows = job.gives_rows || !name.empty();
    texts.emplace_back(text);
    TRY_ASSIGN(const auto paths, compile_paths(text, flag, JsonQuery::Role::kParts));
    for (const JsonQuery& path : paths) {
      const std::string own = name.empty() ? name_of_path(path) : name;
      job.keys.push_back({own.empty() ? "key" : own, path, gives_elements(path)});
    }
  }
  if (texts.empty()) return {};
  const std::string all =
      texts.size() == 1 ? texts[0] : fmt::format("({})", fmt::join(texts, "), ("));
  TRY_ASSIGN(job.by, JsonQuery::compile(all, flag, JsonQuery::Role::kParts));
  return {};
}

Result<void> read_window(const Args& args, AggregateOptions& job) {
  const std::string given = args.value("window").value_or("");
  std::string_view text = given;
  if (!args.has("window")) return {};
  const std::string name = take_column_name(text);
  job.gives_rows = job.gives_rows || !name.empty();
  // `window` is a reserved word in SQL.
  if (job.gives_rows) job.window_name = name.empty() ? "period" : name;
  if (text == "1y") text = "12mo";
  if (!text.ends_with("mo")) {
    TRY_ASSIGN(job.window_ms, read_length(args, "window", text));
    return {};
  }
  int& months = job.window_months;
  if (!number(text.substr(0, text.size() - 2), months) || months < 1 || 12 % months != 0)
    return fail(Errc::kUsage, fmt::format("--window takes 1, 2, 3, 4, 6 or 12mo, not '{}'", text));
  job.window_ms = months * 31 * units::kDayMs;
  return {};
}

struct WantedColumn {
  MeasureColumn column;
  Measure measure;

  /// Columns with the same identity share their measure.
  [[nodiscard]] static auto identity(const Measure& of) {
    return std::tuple(of.kind, of.name, program_tokens(of.query));
  }
};

/// `given` is the name of the option, a blank, and its value.
Result<void> read_measure_option(std::string_view given, std::vector<WantedColumn>& out) {
  using enum MeasureColumn::Function;
  using enum Measure::Kind;
  constexpr auto kFunctions =
      std::to_array<std::pair<std::string_view, MeasureColumn::Function>>({{"count", kCount},
                                                                           {"sum", kSum},
                                                                           {"min", kMin},
                                                                           {"max", kMax},
                                                                           {"mean", kMean},
                                                                           {"avg", kMean}});
  std::string word(take_field(given));
  if (word == "count") return {};  // Each row has it.
  const std::string option = "--" + word;
  const std::string name = take_column_name(given);
  const auto kind = word == "distinct"                   ? kValues
                    : word == "median" || word[0] == 'p' ? kRanks
                                                         : kStats;
  double percent = 50;
  if (word[0] == 'p' && (!number(word.substr(1), percent) || percent > 100))
    return fail(Errc::kUsage, option + ": a percentile is from 0 to 100, as in --p99.9");
  std::ranges::replace(word, '.', '_');
  const auto role = kind == kValues ? JsonQuery::Role::kParts : JsonQuery::Role::kMeasure;
  TRY_ASSIGN(const auto paths, compile_paths(given, option, role));
  for (const JsonQuery& path : paths) {
    const Measure measure{kind, name.empty() ? name_of_path(path) : name, option, path};
    const auto named = [&](std::string_view suffix) {
      if (!name.empty() && word != "stats") return name;
      return fmt::format("{}{}{}", measure.name, measure.name.empty() ? "" : "_", suffix);
    };
    if (kind == kValues) out.push_back({{.name = named(word)}, measure});
    if (kind == kRanks)
      out.push_back({{.name = named(word),
                      .function = word == "median" ? kMedian : kPercentile,
                      .share = std::llround(percent * 10'000)},
                     measure});
    for (const auto& [suffix, function] : kFunctions)
      if (word == suffix || (word == "stats" && suffix != "avg"))
        out.push_back({{.name = named(suffix), .function = function}, measure});
  }
  return {};
}

Result<void> read_measure_options(const Args& args, AggregateOptions& job) {
  std::vector<WantedColumn> wanted;
  const std::vector<std::string> options = args.list("sum");
  for (const std::string& given : options)
    TRY(read_measure_option(given, wanted));
  std::map<std::tuple<Measure::Kind, std::string, std::string>, const Measure*> measures;
  for (const WantedColumn& one : wanted)
    measures.emplace(WantedColumn::identity(one.measure), &one.measure);
  for (const auto& [identity, measure] : measures)
    job.measures.push_back(*measure);
  if (std::ranges::count_if(job.measures, &Measure::has_sketch) > kSketchesMax)
    return fail(Errc::kUsage,
                "one job takes percentiles and distinct counts of at most five paths");
  // Like a count and --reduce, a lone --stats is the one `value` of its key.
  const bool has_one_value =
      options.empty() ||
      (options.size() == 1 && measures.size() == 1 && options.front().starts_with("stats ") &&
       job.measures[0].name == name_of_path(job.measures[0].query));
  job.gives_rows = job.gives_rows || !has_one_value;
  for (auto& [column, measure] : wanted) {
    column.measure = static_cast<std::size_t>(
        std::distance(measures.begin(), measures.find(WantedColumn::identity(measure))));
    job.columns.push_back(column);
  }
  return {};
}

/// Sets what depends on the shape of the totals, and on all columns of a measure.
void finish_measures(AggregateOptions& job) {
  using enum MeasureColumn::Function;
  for (Measure& measure : job.measures) {
    measure.is_optional = !job.gives_rows || has_optional_mark(measure.query);
    measure.takes_times = true;
  }
  for (MeasureColumn& column : job.columns) {
    if (column.function != kMin && column.function != kMax)
      job.measures[column.measure].takes_times = false;
    if (!job.gives_rows) column.name.erase(0, column.name.rfind('_') + 1);
  }
}

}  // namespace

Result<void> read_columns(const Args& args, AggregateOptions& job) {
  const bool counts_as_csv = args.value("csv") == "*" && !args.has("sum") && !args.has("reduce");
  job.gives_rows = job.gives_totals() && (args.has("to-table") || counts_as_csv);
  TRY(read_key_parts(args, job));
  TRY(read_measure_options(args, job));
  TRY(read_window(args, job));
  finish_measures(job);
  if (!job.gives_rows) return {};
  job.has_dates = job.window_ms > 0 && job.window_ms % units::kDayMs == 0;
  if (!job.gives_totals())
    return fail(Errc::kUsage, "NAME= names a column, but these results have none");
  std::set<std::string> seen;
  for (std::string name : job.column_names()) {
    std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::tolower(c); });
    if (!seen.insert(name).second)
      return fail(Errc::kUsage, fmt::format("two columns would be named '{}'", name),
                  {"give one a name, as in --by NAME=PATH or --sum NAME=PATH"});
  }
  return {};
}

}  // namespace spool
