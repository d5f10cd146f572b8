/// What reset-offsets reads and prints, for a directory and for a cluster.

#include <algorithm>
#include <array>
#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>

#include "io/posix_fs.h"
#include "reset_offsets/reset_plan.h"

namespace spool {

namespace {

constexpr std::size_t kInputBytesMax = std::size_t{256} << 20;

Result<FileOffsets> read_input(const std::string& source) {
  if (source != "-") {
    auto text = read_file(posix_fs(), source, kInputBytesMax);
    if (!text) {  // it is neither a topic nor a group that is not there
      Error error = text.error();
      if (error.code == Errc::kNotFound) error.code = Errc::kIo;
      return fail(std::move(error));
    }
    return parse_offsets_text(*text, "'" + source + "'");
  }
  std::string text;
  std::array<char, 65536> raw{};
  for (;;) {
    const ssize_t n = ::read(STDIN_FILENO, raw.data(), raw.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return fail(system_error(errno, "cannot read stdin"));
    if (n == 0) return parse_offsets_text(text, "stdin");
    if (text.size() > kInputBytesMax) return fail(Errc::kTooLarge, "stdin is too large");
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

std::string format_export(const std::vector<GroupPlan>& plans) {
  std::string out;
  for (const GroupPlan& plan : plans)
    for (const ResetRow& r : plan.rows)
      if (r.after && !r.skipped)
        out += fmt::format("{}{},{},{}\n",
                           plans.size() > 1 ? csv_field(plan.group) + "," : std::string(),
                           r.at.topic, r.at.partition.value(), r.after->value());
  return out;
}

}  // namespace

int run_resets(const ResetOptions& options, const Common& common, TableFormat format,
               const std::function<Result<void>(const FileOffsets&, GroupPlan&)>& each) {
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
    if (!others.empty())
      warn(fmt::format("left out, for no -g names them: the file's offsets of {}", others));
  }
  std::vector<GroupPlan> plans;
  int result = status::kOk;
  for (const std::string& group : options.groups) {
    GroupPlan plan{group, {}};
    const auto done = each(file, plan);
    if (!done) {
      const int failed = report_error(done.error());
      result = options.groups.size() == 1 ? failed : status::kFailure;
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
  const std::string text = options.export_csv ? format_export(plans) : format_plans(plans, format);
  if (const int unwritten = print_out(text); unwritten != status::kOk) return unwritten;
  // Only for people: programs ask for another format, and know what they do.
  if (!options.execute && !options.export_csv && format == TableFormat::kText && !plans.empty())
    warn("nothing was changed; with --execute it is done");
  return result;
}

}  // namespace spool
