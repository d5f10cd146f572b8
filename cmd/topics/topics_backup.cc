/// `spool topics backup`.

#include <fmt/format.h>

#include "cli/console.h"
#include "endpoint/named_job.h"
#include "engine/backup/backup.h"
#include "format/human_numbers.h"
#include "topics/topics_actions.h"

namespace spool {

Error with_free_space_hint(const Error& error, const std::string& dir) {
  if (error.code != Errc::kNoSpace) return error;
  return error.with_hint(
      fmt::format("free some space for '{}' and run the same command again", dir));
}

Result<int> topics_backup(TopicsCall& call) {
  if (call.words.size() != 1 || call.words.front().empty())
    return fail(Errc::kUsage, "backup takes one directory, and copies all topics into it");
  std::string dir = call.words.front();
  if (dir.find("://") != std::string::npos)
    return fail(Errc::kUsage, fmt::format("backup takes a directory, not the URL '{}'", dir));
  if (const std::string_view first = std::string_view(dir).substr(0, dir.find('/'));
      first.ends_with(':'))
    console().warning(fmt::format("'{}' is a folder on this machine, not on another host", dir),
                      {"spool-backup(7) shows how to keep a copy on a second machine"});
  while (dir.size() > 1 && dir.ends_with('/'))
    dir.pop_back();
  TRY(begin_named_job("backup", call.args, call.endpoint));
  describe_named_job({.sources = {"(all topics)"}, .targets = {reported_path(dir)}});
  const Store::Options options = store_options(call.engine);
  const auto source = Store::open(options, call.engine.dir);
  if (!source) return fail(explain_open_error(source.error(), call.engine.dir));
  const auto on_loss =
      call.args.has("yes") ? backup::OnLoss::kFollowSource : backup::OnLoss::kKeepCopy;
  const auto explained = [&](const Error& error) { return with_free_space_hint(error, dir); };
  TRY_ASSIGN(const backup::Report report,
             backup::back_up(**source, options, dir, on_loss).map_error(explained));
  for (const Diagnostic& diagnostic : report.diagnostics)
    console().report(diagnostic);
  for (const Error& problem : report.problems)
    call.failed(explained(problem));
  console().detail(fmt::format("copied {} to '{}'", human_bytes(report.copied_bytes), dir));
  return call.result;
}

}  // namespace spool
