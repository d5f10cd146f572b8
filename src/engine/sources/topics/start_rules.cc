#include "engine/sources/topics/start_rules.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/resume/saved_definition.h"
#include "base/check.h"

namespace spool {
namespace {

std::string how_to_move_offsets(const JobOptions& group) {
  if (group.offsets_from) return "to start elsewhere, change the position of --offsets-from";
  return group.offsets_file
             ? "to start elsewhere, edit or remove the file; reset-offsets moves only groups"
             : "to move the group, use reset-offsets; to only look at records, use --peek";
}

}  // namespace

std::string offsets_holder(const JobOptions& group) {
  if (group.offsets_file) return fmt::format("'{}'", *group.offsets_file);
  const auto& name = group.name ? group.name : group.peeked;
  return name ? fmt::format("group '{}'", *name) : "--offsets-from";
}

StartRule::StartRule(const ConsumeOptions& options, const PartitionOffsets& saved, Command command)
    : options_(options), saved_(saved), is_replay_(command == Command::kReplay) {
  if (!options.include || is_replay_) return;
  auto pattern = Regex::compile_whole(*options.include, "--include");
  CHECK(pattern.has_value());
  const auto matches = [&](const auto& entry) { return pattern->matches(entry.first.topic); };
  if (std::ranges::any_of(saved, matches)) include_ = std::move(*pattern);
}

bool StartRule::has_begun(const std::string& topic) const {
  const auto first = saved_.lower_bound({topic, PartitionId(0)});
  if (first != saved_.end() && first->first.topic == topic) return true;
  if (is_replay_) return !saved_.empty() && std::ranges::count(options_.topics, topic) == 0;
  return include_ && include_->matches(topic);
}

bool StartRule::is_added(const TopicPartition& at) const {
  const bool has_own_start =
      !(is_replay_ && options_.follow) &&
      (names_partition(options_, at.partition) || has_closed_range(options_, at.partition));
  return !has_own_start && has_begun(at.topic);
}

bool StartRule::applies_to(const TopicPartition& at) const {
  if (!start_is_given(options_, at.partition)) return false;
  if (has_closed_range(options_, at.partition)) return true;
  return !saved_.contains(at) && (options_.period || !is_added(at));
}

Result<void> check_closed_range(const ConsumeOptions& options, const PartitionOffsets& saved,
                                const PartitionReader& reader, const Reporter& reporter) {
  const JobOptions& group = options.group;
  const Fetcher& log = *reader.fetcher;
  if (!saved.contains(log.at)) {
    const Bound from = *bounds_of(options, log.at.partition).from;
    if (from.kind == Bound::Kind::kOffset && Offset(from.value) < log.log_start)
      reporter.warning(
          fmt::format("{}: the range starts at offset {}, but offsets below {} were deleted",
                      log.name(), from.value, log.log_start.value()));
    return {};
  }
  const Offset committed = saved.at(log.at);
  const Offset end = std::max(reader.start, reader.until);
  // An offset outside the log is a loss or a restore, which choose_start() reports.
  const Offset offset = std::max(log.log_start, std::min(committed, log.high_watermark));
  if (offset >= reader.start && offset <= end) return {};
  return fail(Errc::kConflict,
              fmt::format("{}: {} is at offset {}, but the range {} at offset {}", log.name(),
                          offsets_holder(group), committed.value(),
                          offset < reader.start ? "starts" : "ends",
                          (offset < reader.start ? reader.start : end).value()),
              {how_to_move_offsets(group)});
}

Result<void> check_period(const ConsumeOptions& options, const std::string& topic,
                          const JobDefinition& saved) {
  const JobOptions& group = options.group;
  if (saved.match({.period = options.period}).period || !options.keeps_position ||
      group.commit == CommitRule::kNever)
    return {};
  const std::string_view kind = group.offsets_file ? "offsets file" : "group";
  if (!saved.period)
    return fail(Errc::kConflict,
                fmt::format("{} has offsets in topic '{}', and a period would make it skip the "
                            "records of other times",
                            offsets_holder(group), topic),
                {fmt::format("give the period a new {}", kind)});
  return fail(Errc::kConflict,
              fmt::format("{} belongs to a period of topic '{}', and has passed over the records "
                          "of other times",
                          offsets_holder(group), topic),
              {"to continue that period, use --during " + time_range_text(*saved.period),
               fmt::format("for other records, use a new {}", kind)});
}

Result<void> check_period(const ConsumeOptions& options, const ResumeFile& file) {
  const JobDefinition saved = saved_definition(file.state().facts);
  const JobDefinition run{.selection = file.options.job.selection, .period = options.period};
  if (file.input().sources.empty() || saved.match(run).period) return {};
  return fail(Errc::kConflict,
              fmt::format("'{}' belongs to a replay {}", file.options.path,
                          saved.period ? "with --during " + time_range_text(*saved.period)
                                       : "without a period"),
              {"give each period a --resume file of its own"});
}

void report_ignored_start(const JobOptions& group, const Reporter& reporter) {
  // Whoever gives a table or folder a start probably expects a reload, so a script hears of it too.
  reporter.report({group.has_store() ? Level::kEvent : Level::kRoutine,
                   fmt::format("ignoring the start position, because {} has committed offsets",
                               offsets_holder(group)),
                   {how_to_move_offsets(group)}});
}

}  // namespace spool
