#include "reset_offsets/rebuild.h"

#include <fmt/format.h>

#include "base/shell_words.h"
#include "cli/console.h"
#include "commands.h"
#include "engine/rebuild/rebuild_steps.h"

namespace spool {
namespace {

std::string format_rebuild_plan(const RebuildPlan& plan, TableFormat format) {
  Table table{{"ACTION", "NAME", "RECORDS", "NOTE"}, {}};
  if (format != TableFormat::kText) table.columns = {"action", "name", "records", "note"};
  const auto known = [](const auto& value) {
    return value ? Cell(*value) : Cell(std::monostate());
  };
  for (const RebuildPlan::Row& row : plan.rows)
    table.rows.push_back({row.action, row.name, known(row.records), known(row.note)});
  return format_table(table, format);
}

/// A verbatim replay continues a partial copy, and never replaces the copy of another topic.
Result<void> keep_old_topics(const Endpoint& endpoint, const std::set<std::string>& topics,
                             const std::string& dir) {
  if (dir.empty() || topics.empty()) return {};
  std::vector<std::string> words{"--verbatim", "--to-dir=" + dir};
  for (const std::string& topic : topics)
    words.push_back("--topic=" + topic);
  TRY_ASSIGN(const Args args, parse_options(*find_command("replay"), words));
  if (replay_at(endpoint, args) == status::kOk) return {};
  return fail(Errc::kConflict,
              fmt::format("cannot keep the old records in '{}': nothing was deleted", dir),
              {"if an earlier rebuild has filled it, give --keep a new directory"});
}

void report_rebuilt(const std::set<std::string>& topics, const std::string& keep) {
  if (!topics.empty() && !keep.empty())
    console().event(
        fmt::format("'{}' has the old records; that copy is for reading, and is no undo", keep),
        {"to read them, run: " + spool_command_in(keep, "consume " + *topics.begin())});
  if (!topics.empty())
    console().event(
        "the next 'topics backup' needs -y, and a replay of an emptied topic needs a new target");
  console().event("to go back, return to the stage's old command, rebuild again, and run it");
}

}  // namespace

Result<int> run_rebuild(const Endpoint& endpoint, Backend& backend, Admin& admin,
                        const ResetOptions& options, TableFormat format) {
  Pipeline pipeline(admin, options.groups);
  TRY(pipeline.find());
  const RebuildOptions rebuilding{
      .keep = options.keep, .accepts_doubts = options.may_repeat, .reporter = console()};
  TRY_ASSIGN(const RebuildPlan plan, plan_rebuild(backend, admin, pipeline, rebuilding));
  if (const int unwritten = print_out(format_rebuild_plan(plan, format))) return unwritten;
  for (const auto& [text, hint] : plan.doubts)
    console().warning(text, {hint});
  if (options.execute) {
    if (plan.refusal) return fail(plan.refusal->at("cannot rebuild"));
    TRY(execute_rebuild(backend, admin, pipeline, rebuilding,
                        [&] { return keep_old_topics(endpoint, pipeline.used, options.keep); }));
    report_rebuilt(pipeline.used, options.keep);
  } else if (plan.refusal) {
    console().report(Level::kWarning, plan.refusal->at("--execute would be refused"));
  } else if (format == TableFormat::kText) {
    console().advice("nothing was changed",
                     {fmt::format("add {}--execute to apply this plan",
                                  options.keep.empty() ? "--keep DIR and " : "")});
  }
  return status::kOk;
}

}  // namespace spool
