#include "engine/stages/failures/failure_hints.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "engine/child_processes/shell_command.h"

namespace spool {
namespace {

bool runs_for_each_record(const JobOptions& options) {
  return options.batch == 1 && !options.streams() && !options.pipes_all();
}

std::string repair_hint(const RunnerOptions& rules, const InputPlace& first, Outcome outcome,
                        const CommandEnd& end) {
  std::string_view cure = "fix the command or what made it fail";
  if (first.file) cure = "fix the command, or the input from that line on";
  if (end.timed_out) cure = "fix the command or raise --exec-timeout";
  if (outcome == Outcome::kBrokenWorker) cure = "check the command's name, permissions and PATH";
  return fmt::format(
      "{}, and run again{}", cure,
      rules.rerun_repeats ? "; without --resume, any results so far are then stored twice" : "");
}

/// Returns the hint to skip the record in the shell, for a job whose position no spool command can
/// move.
std::string bypass_hint(const JobOptions& options, const InputPlace& record) {
  const bool has_shell_per_record =
      runs_for_each_record(options) && !options.pipes() && options.run.empty();
  const bool position_can_move = options.commits() && !options.offsets_from;
  if (record.file || !has_shell_per_record || position_can_move) return {};
  return fmt::format(
      "to skip only that record, begin the command with: "
      "[ $SPOOL_TOPIC:$SPOOL_PARTITION:$SPOOL_OFFSET = {}:{}:{} ] && exit;",
      record.at.topic, record.at.partition.value(), record.offset.value());
}

/// Returns a command that prints nothing, and succeeds only for the record at this offset.
std::string skipping_program(bool piped, Offset offset) {
  return fmt::format("{}[ $SPOOL_OFFSET = {} ]", piped ? "cat >/dev/null; " : "", offset.value());
}

}  // namespace

std::string dead_letter_hint(const RunnerOptions& rules, const TopicPartition& at) {
  const JobOptions& options = rules.options;
  if (options.dead_letter || options.offsets_file || (!options.name && !options.to)) return {};
  // A failed batch runs again in parts, and spool can take back only the results for --to.
  const std::string_view condition =
      options.to ? "only if the command treats each line alone, with no header or total: "
                 : "only if the command is all or nothing, so that a failed run has no effect, and "
                   "treats each line alone: ";
  return fmt::format("{}{}--dead-letter {}.dlq{} sets aside the records that fail",
                     runs_for_each_record(options) ? "" : condition,
                     options.pipes_all() ? "--batch 1000 " : "", at.topic,
                     rules.has_on_bad ? " in place of --on-bad" : "");
}

Hints hints_for_failure(const RunnerOptions& rules, const InputPlace& first, Outcome outcome,
                        const CommandEnd& end) {
  if (outcome == Outcome::kInterrupted) return {};
  Hints out{repair_hint(rules, first, outcome, end)};
  if (outcome != Outcome::kBrokenWorker) {
    out.push_back(dead_letter_hint(rules, first.at));
    out.push_back(bypass_hint(rules.options, first));
  }
  // A filter that may exit with status 1 still owes --stream its answers.
  if (rules.options.streams() && end.found_no_match) return {std::string(rules.filter_advice)};
  out.insert(out.end(), end.hints.begin(), end.hints.end());
  return out;
}

Hints refusal_hints(const RunnerOptions& rules) {
  const BadRecordPolicy& policy = rules.options.bad_records;
  if (!policy.stops(RecordFault::kRefused) || !rules.options.to) return {};
  return {dead_letter_hint(rules, {*rules.options.to, PartitionId(0)}),
          std::string(policy.skip_hint(RecordFault::kRefused))};
}

std::string skip_hint(const ConsumeOptions& options, const InputPlace& record,
                      std::int64_t kept_jobs) {
  const JobOptions& group = options.group;
  if (!group.commits() || group.offsets_from || group.has_store()) return {};
  const int partition = record.at.partition.value();
  const std::int64_t next = record.offset.value() + 1;
  const std::string arguments =
      group.offsets_file
          ? fmt::format("consume -t {} -p {} --until {}{} --offsets-file {}", record.at.topic,
                        partition, next,
                        options.period ? " --during " + time_range_text(*options.period) : "",
                        shell_word(*group.offsets_file))
          : fmt::format("reset-offsets -g {} -t {}:{} --to-offset {} --execute",
                        shell_word(*group.name), record.at.topic, partition, next);
  const std::string price = kept_jobs == 0
                                ? ""
                                : fmt::format(", and repeat the {} finished job{} after it",
                                              kept_jobs, kept_jobs == 1 ? "" : "s");
  return fmt::format("to skip only {}{}, run: {}", record.text(), price, spool_command(arguments));
}

void add_skip_hint(Hints& hints, std::string hint) {
  hints.insert(std::ranges::find(hints, kAllowStageHint), std::move(hint));
}

/// No command moves the position in a resume file, but a program can.
void add_resumed_skip_hint(const RunnerOptions& rules, const InputPlace& record, Hints& hints) {
  const std::string bypass = bypass_hint(rules.options, record);
  if (!bypass.empty() && std::ranges::count(hints, bypass) > 0) return;
  const JobOptions& options = rules.options;
  if (options.command == skipping_program(options.pipes(), record.offset - 1)) {
    hints = {"the record before it is skipped; now run the job with its own program again"};
    return;
  }
  std::string how = "delete that record while nothing writes to the file, and run again";
  if (!record.file) {
    // Printing nothing for an empty value would forward a tombstone, which --key-from refuses
    // again.
    const bool needs_marker = options.shape.key_from && rules.shows_null_as_empty;
    how = fmt::format("run: {} -t {} -p {} --until {} --speed max{} --exec {}",
                      options.bare_command, record.at.topic, record.at.partition.value(),
                      record.offset.value() + 1, needs_marker ? " --null-marker NULL" : "",
                      shell_word(skipping_program(false, record.offset)));
  } else if (rules.rerun_keeps_offsets) {
    how = fmt::format("and stop at the next record, run: {} --batch 1 {} {}", options.bare_command,
                      options.pipes() ? "--pipe" : "--exec",
                      shell_word(skipping_program(options.pipes(), record.offset)));
  }
  add_skip_hint(hints, fmt::format("to skip only {}, {}", record.text(), how));
}

}  // namespace spool
