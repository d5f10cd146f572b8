#include "format/jq/query_watch.h"

#include <algorithm>

#include <fmt/format.h>

#include "format/jq/field_watch.h"
#include "format/jq/json_fields.h"

namespace spool {

void watch_fields(const JsonQuery& query, const std::shared_ptr<WatchedJob>& job) {
  jq::Program& program = query.program();
  program.job = job;
  program.watch = std::make_shared<jq::FieldWatch>(program, *job);
}

void report_absent_fields(const JsonQuery& query) {
  if (const auto& watch = query.program().watch) watch->report();
}

void report_query_mistakes(const JsonQuery& query, const Reporter& reporter) {
  const jq::Program& p = query.program();
  report_absent_fields(query);
  if (!p.watch && p.role < JsonQuery::Role::kFilter && p.missed_capture && !p.gave_results)
    reporter.warning(
        fmt::format("{} gave no results, and met text that its pattern does not match", p.option),
        {R"(to treat such a record as an error, write capture("...") // error("no match"))"});
}

std::string absent_path(const JsonQuery& query, std::string_view sample) {
  const jq::Program& program = query.program();
  const auto names = json_field_names(sample);
  for (std::size_t i = 0; names && i < program.paths.size(); ++i) {
    const std::string& path = program.paths[i].text;
    if (program.paths[i].met != jq::WatchedPath::Met::kOnlyNull) continue;
    const std::string first = path.substr(1, path.find_first_of(".[", 1) - 1);
    if (i > 0 && std::ranges::count(*names, first) > 0) continue;  // it saw only some records
    return jq::with_suggestion(path, *names);
  }
  return {};
}

std::string similar_field(const JsonQuery& query, std::string_view json) {
  jq::Document document;
  const jq::Value* const root = document.parse(json, nullptr);
  for (const jq::Node& node : query.program().nodes)
    if (root != nullptr && node.op == jq::Op::kFields)
      if (std::string name = jq::nearest_on_path(*root, node); !name.empty()) return name;
  return {};
}

}  // namespace spool
