/// `spool topics restore`.

#include <fmt/format.h>

#include "cli/console.h"
#include "engine/backup/restore.h"
#include "topics/topics_actions.h"

namespace spool {

Result<int> topics_restore(TopicsCall& call) {
  if (call.words.empty() || call.words.front().empty())
    return fail(Errc::kUsage,
                "restore needs the directory of a backup, or the URL of remote storage");
  if (call.words.front().find("://") != std::string::npos) return topics_restore_store(call);
  for (const OptionName option : OptionNames{"owner", "take-over"})
    if (call.args.has(option))
      return fail(Errc::kUsage,
                  fmt::format("--{} applies only to the URL of remote storage", option));
  backup::RestoreRequest request{.backup = call.words.front(),
                                 .target = call.engine.dir,
                                 .topics = {call.words.begin() + 1, call.words.end()},
                                 .dry_run = call.args.has("dry-run")};
  while (request.backup.size() > 1 && request.backup.ends_with('/'))
    request.backup.pop_back();
  const auto explained = [&](const Error& e) { return with_free_space_hint(e, request.target); };
  TRY_ASSIGN(const auto report,
             backup::restore(store_options(call.engine), request).map_error(explained));
  Table table{{"topic", "partition", "start_offset", "end_offset", "bytes", "backup_timestamp"},
              {}};
  const bool as_text = call.format == TableFormat::kText;
  if (as_text) table.columns = {"TOPIC", "PARTITION", "START-OFFSET", "END-OFFSET", "BYTES"};
  for (const auto& p : report.partitions) {
    table.rows.push_back(
        {p.topic, std::int64_t{p.id.value()}, p.start.value(), p.end.value(), p.bytes});
    if (!as_text) table.rows.back().emplace_back(p.moment.value());
  }
  // Before the table, because a closed pipe must not hide them.
  for (const Diagnostic& diagnostic : report.diagnostics)
    console().report(diagnostic);
  for (const Error& problem : report.problems)
    call.failed(problem);
  if (as_text && table.rows.empty()) return call.result;
  const int printed = print_out(format_table(table, call.format));
  return call.result == status::kOk ? printed : call.result;
}

}  // namespace spool
