#include "engine/stages/guards/table_rules.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "format/jq/program_facts.h"
#include "format/json_record.h"
#include "format/pattern.h"

namespace spool {
namespace {

bool has_grep(const FilterOptions& options) {
  return !options.greps.empty() || options.listed_greps;
}

/// Returns whether each result is known to have the key of its input.
bool keeps_input_keys(const ConsumeOptions& options) {
  const ProgramOptions& group = options.group;
  if (group.shape.key_from || (group.aggregate && group.aggregate->gives_totals())) return false;
  if (group.has_command()) return options.inherits_keys();
  return !group.jq || !group.jq->makes_records() || !may_name_field(*group.jq, "key");
}

bool filters_table_by_value(const TableJob& job) {
  const ConsumeOptions& options = job.options;
  // A single run of --last-per-key tests only the current rows.
  if (options.last_per_key && !options.follow && !options.keeps_position) return false;
  return (has_grep(options) || std::ranges::any_of(job.where, depends_on_value)) &&
         keeps_input_keys(options) &&
         std::ranges::any_of(job.sources, &TopicConfig::compacts, &TopicInfo::config);
}

bool rekeys_out_of_order(const TableJob& job) {
  const ProgramOptions& group = job.options.group;
  return group.has_command() && group.shape.key_from && !feeds_command_by_time(group) &&
         job.partitions > 1;
}

/// Returns the jq condition for the patterns of --grep. A file's patterns may be too many to show.
std::string grep_as_jq(const FilterOptions& options) {
  std::vector<std::string> tests;
  for (const std::string& pattern : options.greps) {
    std::string quoted;
    append_json_bytes(options.fixed_strings ? Regex::quote(pattern) : pattern, quoted);
    tests.push_back(fmt::format("test({}{})", quoted, options.ignore_case ? R"(; "i")" : ""));
  }
  if (options.listed_greps) tests.emplace_back(R"(test("PATTERN"))");
  return fmt::format("$value | {}{}", fmt::join(tests, " or "),
                     options.invert_match ? " | not" : "");
}

/// Returns the jq condition that stands for all filters on the value.
std::string value_condition(const TableJob& job) {
  std::vector<std::string> tests;
  if (has_grep(job.options)) tests.push_back(grep_as_jq(job.options));
  for (const JsonQuery& query : job.where)
    if (depends_on_value(query)) tests.emplace_back(query.text());
  return tests.size() == 1 ? tests.front() : fmt::format("({})", fmt::join(tests, ") and ("));
}

std::string creation_command(const std::string& topic, const TopicSpec& spec,
                             const ProducerOptions& writing) {
  std::string arguments = fmt::format("topics create {} -p {}", shell_word(topic), spec.partitions);
  for (const auto& [name, value] : spec.config.values())
    arguments += " -c " + shell_word(fmt::format("{}={}", name, value));
  return writing.command(arguments);
}

/// Returns the two programs that say what becomes of a row that stops matching.
Hints filter_hints(const TableJob& job) {
  const ConsumeOptions& options = job.options;
  const std::optional<JsonQuery>& jq = options.group.jq;
  const std::string test = value_condition(job);
  const std::string keeping =
      fmt::format("select({}){}", test, jq ? fmt::format(" | {}", jq->text()) : "");
  // Only --grep suits values that are not JSON.
  const bool is_json = options.schemas.value || std::ranges::any_of(job.where, depends_on_value);
  const std::string_view row = jq ? jq->text() : is_json ? "." : "$value";
  const std::string deleting =
      jq && jq->makes_records()
          ? fmt::format("if {} then {} else {{value: null}} end", test, row)
          : fmt::format("{{value: (if {} then {} else null end)}}", test, row);
  const std::string_view how =
      options.group.has_command() ? "filter in an earlier stage, with" : "replace the filter with";
  const std::string_view schema = options.schemas.value ? " --to-value-schema SCHEMA" : "";
  return {
      fmt::format("to keep the last matching row, {}: --jq {}{}", how, shell_word(keeping), schema),
      fmt::format("to delete the row, {}: -J --jq {}{}; that writes every key of the source, so "
                  "it must be the target's only writer",
                  how, shell_word(deleting), schema)};
}

Error filter_refusal(const TableJob& job, const std::string& target,
                     const std::optional<TopicSpec>& missing, const ProducerOptions& writing) {
  Error error{.code = Errc::kUsage,
              .context = fmt::format("{} is ambiguous for the compacted topic '{}': should a row "
                                     "that stops matching stay or go?",
                                     has_grep(job.options) ? "--grep" : "--where", target),
              .hints = filter_hints(job)};
  if (!missing) return error;
  return error.with_hint("with --jq, a new target is not compacted, so first run: " +
                         creation_command(target, *missing, writing));
}

Error order_refusal(const TableJob& job, const std::string& target,
                    const ProducerOptions& writing) {
  const ProgramOptions& group = job.options.group;
  const std::string between = target + ".unkeyed";
  // Results that expire sooner than their input would get the current time.
  const TopicSpec spec =
      topic_like(job.sources, {.partitions = true, .timestamps = true}).value_or(TopicSpec());
  const std::string second_stage =
      fmt::format("consume {0} -g {0} --key-from {1} --to {2}", shell_word(between),
                  shell_word(group.shape.key_from->text()), shell_word(target));
  return {
      .code = Errc::kUsage,
      .context = fmt::format("{} takes one partition at a time, so --key-from could leave an "
                             "outdated row in the compacted topic '{}'",
                             group.batches() ? "--batch" : group.flag(), target),
      .hints = {
          "set the keys in a second stage; first run: " + creation_command(between, spec, writing),
          fmt::format("then store this job's results in '{}', without --key-from{}", between,
                      group.batches() ? "; they must keep their timestamps, with -J" : ""),
          "the second stage is: " + writing.command(second_stage)}};
}

}  // namespace

bool TableJob::may_outdate_rows() const {
  return filters_table_by_value(*this) || rekeys_out_of_order(*this);
}

Error TableJob::refusal(const std::string& target, const std::optional<TopicSpec>& missing,
                        const ProducerOptions& writing) const {
  return rekeys_out_of_order(*this) ? order_refusal(*this, target, writing)
                                    : filter_refusal(*this, target, missing, writing);
}

Error TableJob::table_refusal(const std::string& table) const {
  const std::string test = value_condition(*this);
  const std::string keeping =
      fmt::format("select({}){}", test, options.jq ? fmt::format(" | {}", options.jq->text()) : "");
  return {.code = Errc::kUsage,
          .context = fmt::format("{} is ambiguous for table {}, which has a row for each key of a "
                                 "compacted topic: should a row that stops matching stay or go?",
                                 has_grep(options) ? "--grep" : "--where", table),
          .hints = {
              "to keep the last matching row, replace the filter with: --jq " + shell_word(keeping),
              "to delete the row, filter in an earlier stage into a compacted topic, with: "
              "-J --jq " +
                  shell_word(fmt::format("{{value: (if {} then . else null end)}}", test))}};
}

}  // namespace spool
