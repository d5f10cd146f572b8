/// `spool reset-offsets`: plans a reset for each group, executes it and prints it.

#include <algorithm>
#include <array>
#include <cerrno>
#include <set>
#include <unistd.h>

#include <fmt/format.h>

#include "base/csv.h"
#include "cli/endpoint.h"
#include "commands.h"
#include "io/posix_fs.h"
#include "reset_offsets/reset_plan.h"

namespace spool {

namespace {

constexpr std::size_t kInputBytesMax = std::size_t{256} << 20;

struct GroupPlan {
  std::string group;
  std::vector<ResetRow> rows;
};

Result<FileOffsets> read_input(const std::string& source) {
  if (source != "-") {
    auto text = read_file(posix_fs(), source, kInputBytesMax);
    if (!text) {  // it is neither a topic nor a group that is not there
      Error error = text.error();
      if (error.code == Errc::kNotFound) error.code = Errc::kIo;
      return fail(std::move(error));
    }
    return parse_offsets_text(*text, source);
  }
  std::string text;
  std::array<char, 65536> raw{};
  for (;;) {
    const ssize_t n = ::read(STDIN_FILENO, raw.data(), raw.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return fail(system_error(errno, "cannot read stdin"));
    if (n == 0) return parse_offsets_text(text, "stdin");
    if (text.size() > kInputBytesMax)
      return fail(Errc::kTooLarge, "the plan on stdin exceeds the limit of 256 MiB");
    text.append(raw.data(), static_cast<std::size_t>(n));
  }
}

Cell cell(const std::optional<Offset>& offset) {
  return offset ? Cell(offset->value()) : Cell(std::monostate());
}

std::string format_plans(const std::vector<GroupPlan>& plans, TableFormat format) {
  Table table{{"GROUP", "TOPIC", "PARTITION", "OLD-OFFSET", "NEW-OFFSET", "LOG-END-OFFSET", "NOTE"},
              {}};
  if (format != TableFormat::kText)
    table.columns = {"group", "topic", "partition", "old", "new", "end", "note"};
  for (const GroupPlan& plan : plans)
    for (const ResetRow& r : plan.rows) {
      std::optional<Offset> after = r.skipped ? r.before : r.after;
      table.rows.push_back(
          {plan.group, r.at.topic, std::int64_t{r.at.partition.value()}, cell(r.before),
           cell(after), r.log_end.value(),
           r.note.empty() && format == TableFormat::kText ? Cell(std::monostate()) : Cell(r.note)});
    }
  return format_table(table, format);
}

std::string format_export(const std::vector<GroupPlan>& plans, bool with_group) {
  std::string out;
  for (const GroupPlan& plan : plans)
    for (const ResetRow& r : plan.rows)
      if (r.after && !r.skipped)
        out += fmt::format("{}{},{},{}\n", with_group ? csv_field(plan.group) + "," : std::string(),
                           csv_field(r.at.topic), r.at.partition.value(), r.after->value());
  return out;
}

Result<void> preview_reset(Admin& admin, LogEnds& ends, const ResetOptions& options,
                           const FileOffsets& file, bool quiet, GroupPlan& plan) {
  TRY_ASSIGN(plan.rows, plan_reset(admin, ends, options, plan.group, file));
  if (options.export_csv || quiet) return {};
  TRY_ASSIGN(const auto group, admin.describe_group(plan.group));
  if (group && group->active())
    say(fmt::format("group '{}' has active members ({}); stop them before using --execute{}",
                    plan.group, group->member_names(),
                    admin.features().force_and_undo ? ", or add --force" : ""));
  return {};
}

Result<void> execute_reset(Admin& admin, LogEnds& ends, const ResetOptions& options,
                           const FileOffsets& file, GroupPlan& plan) {
  TRY_ASSIGN(const auto lock, admin.lock_idle_group(plan.group, {}, options.force));
  TRY_ASSIGN(plan.rows, plan_reset(admin, ends, options, plan.group, file));
  OffsetUpdate update{{}, {}, OffsetsBefore(), options.force};
  for (const ResetRow& row : plan.rows) {
    if (row.skipped) continue;
    TRY_ASSIGN(const TopicInfo* const topic, ends.topic(row.at.topic));
    update.changes.push_back({row.at, row.after, ""});
    (*update.undo)[row.at] = {row.before, topic->id};
    if (update.topics.empty() || update.topics.back().name != topic->name)
      update.topics.push_back(*topic);
  }
  if (update.changes.empty() && !options.force) return {};
  return admin.alter_offsets(plan.group, update);
}

Result<std::vector<std::string>> groups_to_reset(Admin& admin, const ResetOptions& options,
                                                 const FileOffsets& file) {
  if (!options.all_groups) return options.groups;
  std::set<std::string> names;
  for (const auto& [group, offsets] : file.groups)
    if (std::ranges::any_of(offsets,
                            [&](const auto& o) { return is_chosen(options.topics, o.first); }))
      names.insert(group);
  if (options.mode != ResetOptions::Mode::kFile || names.erase("") > 0) {
    TRY_ASSIGN(const auto existing, admin.list_groups(false));
    names.insert(existing.begin(), existing.end());
  }
  if (options.mode == ResetOptions::Mode::kGroup) names.erase(options.source);
  if (names.empty()) return fail(Errc::kNotFound, "--all-groups found no group to reset");
  return std::vector<std::string>(names.begin(), names.end());
}

int run_resets(Admin& admin, const ResetOptions& options, const Common& common,
               TableFormat format) {
  const auto warn = [&](const std::string& text) {
    if (!common.quiet) say(text);
  };
  FileOffsets file;
  if (options.mode == ResetOptions::Mode::kFile) {
    auto read = read_input(options.source);
    if (!read) return report_error(read.error());
    file = std::move(*read);
    std::string others;
    for (const auto& [group, offsets] : file.groups)
      if (!group.empty() &&
          std::find(options.groups.begin(), options.groups.end(), group) == options.groups.end())
        others += fmt::format("{}'{}'", others.empty() ? "" : ", ", group);
    if (!others.empty() && !options.all_groups)
      warn(fmt::format("skipped the file's offsets for {}; use -g or --all-groups to apply them",
                       others));
  }
  const auto groups = groups_to_reset(admin, options, file);
  if (!groups) return report_error(groups.error());
  if (!common.quiet) report_time(options.bound, "the reset time");
  LogEnds ends(admin, options.topics);
  std::vector<GroupPlan> plans;
  int result = status::kOk;
  for (const std::string& group : *groups) {
    GroupPlan plan{group, {}};
    const auto done = options.execute
                          ? execute_reset(admin, ends, options, file, plan)
                          : preview_reset(admin, ends, options, file, common.quiet, plan);
    if (!done) {
      const int failed = report_error(done.error());
      result = groups->size() == 1 ? failed : status::kFailure;
      continue;
    }
    for (const ResetRow& r : plan.rows) {
      if (r.note.empty()) continue;
      warn(fmt::format("group '{}', {}-{}: {}", group, r.at.topic, r.at.partition.value(), r.note));
      if (r.skipped && options.execute) result = std::max(result, status::kFailure);
    }
    plans.push_back(std::move(plan));
  }
  if (plans.empty() && result != status::kOk) return result;
  const std::string text = options.export_csv
                               ? format_export(plans, options.all_groups || groups->size() > 1)
                               : format_plans(plans, format);
  if (const int unwritten = print_out(text); unwritten != status::kOk) return unwritten;
  // Only for people: programs ask for another format, and know what they do.
  if (!options.execute && !options.export_csv && format == TableFormat::kText && !plans.empty())
    warn("nothing was changed; add --execute to apply this plan");
  return result;
}

}  // namespace

int run_reset_offsets(const Args& args) {
  const auto run = [&]() -> Result<int> {
    TRY_ASSIGN(const Endpoint endpoint, read_endpoint("reset-offsets", args));
    TRY_ASSIGN(const ResetOptions options, read_reset_options(args, SystemClock().now()));
    TRY_ASSIGN(const auto backend, endpoint.open(options.execute ? Intent::kWrite : Intent::kRead));
    TRY_ASSIGN(const auto admin, backend->admin());
    if (options.force && !admin->features().force_and_undo)
      return fail(Errc::kUsage,
                  "--force is for directories, not for a cluster: stop the group's members first");
    if (args.has("undo") && !admin->features().force_and_undo)
      return fail(Errc::kUsage,
                  "--undo is for directories, not for a cluster: save the offsets with "
                  "--to-current --export before a reset, and restore them with --from-file");
    return run_resets(*admin, options, endpoint.common,
                      table_format(args.value("format").value_or("text")));
  };
  const auto result = run();
  return result ? *result : report_failure("reset-offsets", result.error());
}

}  // namespace spool
