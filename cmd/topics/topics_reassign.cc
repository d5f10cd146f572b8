/// `spool topics reassign`.

#include <fmt/format.h>

#include "cli/console.h"
#include "topics/reassign_file.h"
#include "topics/reassignment.h"

namespace spool {
namespace {

Result<void> check_reassign_options(const TopicsCall& call) {
  const Args& args = call.args;
  for (const OptionName goal : OptionNames{"drain", "replication-factor"})
    TRY(exclusive(args, {goal, "leaders-only", "from-file", "status", "cancel", "export-current"}));
  TRY(exclusive(args, {"export", "export-current", "format"}));
  TRY(exclusive(args, {"execute", "dry-run", "export-current"}));
  TRY(exclusive(args, {"throttle", "cancel", "export-current"}));
  if (args.has("from-file") && !call.words.empty())
    return fail(Errc::kUsage, "--from-file names the partitions itself and takes no topics");
  if (args.has("regex") && call.words.empty()) return fail(Errc::kUsage, "--regex needs a pattern");
  return {};
}

Result<void> plan_from_options(const Args& args, reassign::Reassignment& moves) {
  if (args.has("export-current")) {
    moves.plan_current();
    return {};
  }
  if (args.has("status") || args.has("cancel")) {
    moves.plan_in_progress(args.has("cancel"));
    return {};
  }
  moves.goal().spread_leaders = !args.has("drain");
  moves.goal().spread_replicas = !args.has("drain") && !args.has("leaders-only");
  TRY(moves.plan_goal());
  return moves.check_min_isr();
}

Result<void> prepare_reassignment(TopicsCall& call, reassign::Reassignment& moves) {
  TRY(check_reassign_options(call));
  TRY(moves.read_options());
  const auto path = call.args.value("from-file");
  TRY_ASSIGN(const auto given,
             path ? reassign::read_assignment(*path) : Result<reassign::Assignment>());
  TRY(call.open(Intent::kRead));
  TRY_ASSIGN(const bool clustered, moves.connect());
  if (!clustered) return fail(moves.needs_cluster());
  if (path) {
    TRY(moves.plan_given(given));
    return moves.check_min_isr();
  }
  if (call.words.empty()) {
    moves.select_all();
  } else {
    TRY_ASSIGN(const auto topics, choose_each(*call.admin, call, call.result));
    TRY(moves.select(topics));
  }
  return plan_from_options(call.args, moves);
}

}  // namespace

Result<int> topics_reassign(TopicsCall& call) {
  const Args& args = call.args;
  reassign::Reassignment moves(call);
  TRY(prepare_reassignment(call, moves));
  std::string text = moves.text();
  const bool exports = args.has("export") || args.has("export-current");
  if (exports) {
    TRY_ASSIGN(text, reassign::assignment_json(moves.targets()));
  }
  if (const int printed = call.print(text, moves.table()); printed != status::kOk) return printed;
  const std::size_t count = moves.targets().size();
  if (args.has("execute")) TRY(moves.execute());
  if (call.result != status::kOk) return call.status_after(count);
  if (count == 0) {
    console().routine(args.has("status") || args.has("cancel") ? "no reassignment is in progress"
                                                               : "nothing to reassign");
  } else if (args.has("execute")) {
    console().event(fmt::format("{} {} partition{}",
                                args.has("cancel") ? "cancelled the reassignment of" : "reassigned",
                                count, count == 1 ? "" : "s"));
  } else if (!exports && !args.has("status") && !args.has("dry-run")) {
    console().advice("nothing was changed", {"add --execute to apply this plan"});
  }
  if (args.has("execute") || count == 0) report_single_copies(call);
  return status::kOk;
}

}  // namespace spool
