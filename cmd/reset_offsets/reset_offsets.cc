/// `spool reset-offsets`: plans a reset for each group, executes it and prints it.

#include <algorithm>
#include <array>
#include <cerrno>
#include <set>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/undo_point.h"
#include "base/csv.h"
#include "base/nearest.h"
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

/// Says that the plan would create its group, because a misspelled name is not an error.
void report_new_group(Admin& admin, const ResetOptions& options, const GroupPlan& plan) {
  if (std::ranges::any_of(plan.rows, [](const ResetRow& r) { return r.before.has_value(); }) ||
      std::ranges::none_of(plan.rows, [](const ResetRow& r) { return r.after.has_value(); }))
    return;
  const auto group = admin.describe_group(plan.group);
  if (!group || (*group && ((*group)->active() || has_begun((*group)->record)))) return;
  Nearest nearest(plan.group);
  if (!options.all_groups && options.mode != ResetOptions::Mode::kUndo)
    for (const std::string& name : admin.list_groups(true).value_or(std::vector<std::string>()))
      if (std::ranges::count(options.groups, name) == 0) nearest.offer(name);
  say(fmt::format("group '{}' does not exist; {} it{}", plan.group,
                  options.execute ? "creating" : "--execute would create", nearest.question()));
}

Result<void> preview_reset(Admin& admin, LogEnds& ends, const ResetOptions& options,
                           const FileOffsets& file, bool quiet, GroupPlan& plan) {
  TRY_ASSIGN(plan.rows, plan_reset(admin, ends, options, plan.group, file));
  if (options.export_csv || quiet) return {};
  report_new_group(admin, options, plan);
  TRY_ASSIGN(const auto group, admin.describe_group(plan.group));
  if (group && group->active())
    say(fmt::format("group '{}' has active members ({}); stop them before using --execute{}",
                    plan.group, group->member_names(),
                    admin.features().force ? ", or add --force" : ""));
  return {};
}

bool moves_offset(const ResetRow& row) {
  return !row.skipped && row.after != row.before;
}

Result<void> prepare_undo(Admin& admin, const GroupPlan& plan, std::vector<TopicInfo> topics,
                          UndoPoint& undo) {
  if (std::ranges::any_of(topics, [](const TopicInfo& t) { return !t.id; }))
    admin.load_ids_and_replicas(topics);
  TopicIds ids;
  for (const TopicInfo& topic : topics)
    if (topic.id) ids[topic.name] = *topic.id;
  OffsetsBefore before;
  for (const ResetRow& row : plan.rows) {
    if (row.skipped) continue;
    before[row.at].offset = row.before;
    if (ids.contains(row.at.topic)) before[row.at].topic_id = ids.at(row.at.topic);
  }
  auto prepared = undo.prepare(before, UndoPoint::Change::kReset);
  if (prepared || prepared.error().code == Errc::kCancelled || admin.features().stores_undo)
    return prepared;
  // A cluster can be administered without a writable home, as from a container.
  const std::string warning = unrecorded_undo_warning(plan.group, before, prepared.error());
  if (!warning.empty()) say(warning);
  return {};
}

/// Whether a reset that failed has moved an offset all the same; unset if that cannot be known.
std::optional<bool> moved_despite(const Error& error, Admin& admin, const GroupPlan& plan) {
  // The broker may still apply a request that it has not answered.
  if (error.code == Errc::kUnreachable || error.code == Errc::kTimeout ||
      error.code == Errc::kCancelled)
    return std::nullopt;
  const auto stored = admin.fetch_offsets(plan.group);
  if (!stored) return std::nullopt;
  return std::ranges::any_of(plan.rows, [&](const ResetRow& row) {
    return moves_offset(row) && committed_offset(*stored, row.at) == row.after;
  });
}

Result<void> execute_reset(Admin& admin, LogEnds& ends, const ResetOptions& options,
                           const FileOffsets& file, bool quiet, GroupPlan& plan) {
  TRY_ASSIGN(const auto lock, admin.lock_idle_group(plan.group, {}, options.force));
  TRY_ASSIGN(plan.rows, plan_reset(admin, ends, options, plan.group, file));
  if (!quiet) report_new_group(admin, options, plan);
  OffsetUpdate update{{}, {}, true, options.force};
  for (const ResetRow& row : plan.rows) {
    if (row.skipped) continue;
    TRY_ASSIGN(const TopicInfo* const topic, ends.topic(row.at.topic));
    if (row.before || row.after) update.changes.push_back({row.at, row.after, ""});
    if (update.topics.empty() || update.topics.back().name != topic->name)
      update.topics.push_back(*topic);
  }
  if (update.changes.empty() && !options.force) return {};
  if (std::ranges::none_of(plan.rows, moves_offset)) return admin.alter_offsets(plan.group, update);
  UndoPoint undo(admin, plan.group);
  bool partial_undo = false;  // keeps the point, which the other partitions still need
  if (options.mode == ResetOptions::Mode::kUndo && !options.topics.empty()) {
    TRY_ASSIGN(const auto point, undo.read());
    partial_undo = plan.rows.size() < point.offsets.size();
  }
  if (!partial_undo) TRY(prepare_undo(admin, plan, update.topics, undo));
  auto done = admin.alter_offsets(plan.group, update);
  if (const auto moved = done ? std::optional(true) : moved_despite(done.error(), admin, plan))
    (void)undo.finish(*moved);  // if it fails, the point is judged when it is next used
  return done;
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
                          ? execute_reset(admin, ends, options, file, common.quiet, plan)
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
    TRY_ASSIGN(ResetOptions options, read_reset_options(args, SystemClock().now()));
    TRY_ASSIGN(const auto backend, endpoint.open(options.execute ? Intent::kWrite : Intent::kRead));
    TRY_ASSIGN(const auto admin, backend->admin());
    if (options.force && !admin->features().force)
      return fail(Errc::kUsage,
                  "--force is for directories, not for a cluster: stop the group's members first");
    const TableFormat format = table_format(args.value("format").value_or("text"));
    // Another client may have reset the group since, so the age of an undo point matters.
    const bool previewing = !options.execute && format == TableFormat::kText;
    if (!endpoint.common.quiet && (previewing || !admin->features().stores_undo))
      options.on_undo_point = [](const std::string& group, TimestampMs time) {
        report_time(Bound{Bound::Kind::kTime, time.value()},
                    fmt::format("group '{}': the time of the undo point", group));
      };
    return run_resets(*admin, options, endpoint.common, format);
  };
  const auto result = run();
  return result ? *result : report_failure("reset-offsets", result.error());
}

}  // namespace spool
