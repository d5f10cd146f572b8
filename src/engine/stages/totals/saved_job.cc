#include "engine/stages/totals/saved_job.h"

#include <array>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/text_file.h"
#include "engine/stages/totals/aggregator.h"
#include "format/escapes.h"
#include "format/jq/program_facts.h"
#include "format/local_zone.h"

namespace spool {
namespace {

constexpr std::string_view kJobFormatLine = "format 1";
/// spool 0.12 has saved no such setting, but one that also covers the arguments of --jq.
constexpr const char* kStateArguments = "state-arg";
/// It has the options that no other setting covers, or else kNoOptions. spool 0.12 has not saved
/// it.
constexpr const char* kOtherOptions = "options";
constexpr std::string_view kNoOptions = "-";
constexpr const char* kZoneSetting = "zone";

enum class OnChange : std::uint8_t {
  kRefuse,
  kRefuseUnlessDefault,  ///< A default after `//` changes no key or time that has counted.
  kRefuseIfRemoved,
  kEditOnly,           ///< A failing program must be correctable, but not added or removed.
  kEditUnlessDefault,  ///< The same, but a default after `//` mends a missing field, and warns.
  kEdit,
  kEditAndReshape,
  kReshape,
};
struct JobSetting {
  std::string_view name;
  std::string_view shown;  ///< This names it in messages.
  OnChange on_change;
  bool is_hash = false;
  std::string_view covers = name;  ///< It stands for these options, with blanks between them.
};
constexpr auto kJobSettings = std::to_array<JobSetting>({
    {"topics", "the input", OnChange::kRefuse},
    {"results", "results that are", OnChange::kRefuse},
    {"to", "--to", OnChange::kRefuse},
    {"group", "group", OnChange::kRefuse},
    {"measures", "the measures", OnChange::kRefuse, false, "sum"},
    {"by", "--by", OnChange::kRefuseUnlessDefault, false, "by unique"},
    {"by-each", "totals for each element of --by", OnChange::kRefuseUnlessDefault},
    {"window", "--window", OnChange::kRefuse},
    {"within", "--within", OnChange::kRefuse},
    {kZoneSetting, "time zone", OnChange::kRefuse},
    {"timestamp-from", "--timestamp-from", OnChange::kRefuseUnlessDefault},
    {"keys-only", "a --jq that only tests", OnChange::kRefuseIfRemoved},
    {"stats", "--stats", OnChange::kEditUnlessDefault},
    {"measured", "measures of", OnChange::kEditUnlessDefault},
    {"reduce", "--reduce", OnChange::kEditOnly},
    {"where", "--where", OnChange::kEdit},
    {"filters", "--grep, --key or --header", OnChange::kEdit, true,
     "key header grep grep-file ignore-case fixed-strings invert-match"},
    {kStateArguments, "--arg or --argjson", OnChange::kEdit, true,
     "arg argjson slurpfile rawfile lookup"},
    {kOtherOptions, "further options", OnChange::kEdit},
    {"key-from", "--key-from", OnChange::kEditAndReshape},
    {"key-names", "the key columns", OnChange::kRefuse},
    {"columns", "the columns", OnChange::kReshape},
    {"jq", "--jq", OnChange::kReshape},
    {"jq-arg", "--arg or --argjson", OnChange::kReshape, true},
});

/// An argument or a pattern may be long or secret, so only its hash is saved.
std::string hash_of_setting(const std::string& text) {
  return text.empty() ? "" : fmt::format("{:08x}", crc32c(as_bytes(text)));
}

std::string describe_filters(const FilterOptions& options) {
  std::set<std::string> parts;  // The order of the options does not matter.
  for (const std::string& glob : options.key_globs)
    parts.insert("key " + glob);
  for (const HeaderFilter& header : options.headers)
    parts.insert(fmt::format("header {}={}", header.name, header.glob));
  for (const std::string& pattern : options.greps)
    parts.insert(fmt::format("grep {:d}{:d}{:d} {}", options.ignore_case, options.fixed_strings,
                             options.invert_match, pattern));
  return fmt::to_string(fmt::join(parts, "\n"));
}

bool is_covered(std::string_view option) {
  for (const JobSetting& setting : kJobSettings)
    for (std::string_view rest = setting.covers; !rest.empty();)
      if (take_field(rest) == option) return true;
  return false;
}

std::string describe_other_options(const AggregateOptions& job) {
  std::vector<std::string> parts;
  for (const auto& [name, values] : job.given)
    if (!is_covered(name))
      parts.push_back(fmt::format("--{} {:?}", name, fmt::to_string(fmt::join(values, " "))));
  return parts.empty() ? std::string(kNoOptions) : fmt::to_string(fmt::join(parts, " "));
}

/// A `?` changes nothing for the records that a key or a total has accepted without it.
std::string without_optional_marks(std::string_view tokens) {
  std::string out(tokens);
  for (std::size_t at = 0; (at = out.find(" ?", at)) != out.npos;)
    out.erase(at, 2);
  return out;
}

/// A row's measures are apart by tabs. So are the parts of its key, none of which has been null.
bool adds_default(std::string_view old, std::string_view now) {
  if (old.empty()) return false;
  while (!old.empty()) {
    const std::string_view was = take_field(old, '\t');
    const std::string_view is = take_field(now, '\t');
    // In `.a, .b // 0`, the default would be that of one part, which may have been null in a key.
    if (is != was && (was.contains(" , ") || !is.starts_with(fmt::format("{} // ", was))))
      return false;
  }
  return now.empty();
}

std::string describe_change(const JobSetting& setting, std::string_view old, std::string_view now) {
  if (setting.is_hash) return fmt::format("was made with another {}", setting.shown);
  const std::string made = old.empty() || old == kNoOptions
                               ? fmt::format("was made with no {}", setting.shown)
                               : fmt::format("was made with {} {}", setting.shown, in_quotes(old));
  return now.empty() || now == kNoOptions ? made : fmt::format("{}, not {}", made, in_quotes(now));
}

}  // namespace

SavedJob SavedJob::of_command(const ConsumeOptions& options, const RecordFilter& filter) {
  const JobOptions& group = options.group;
  const AggregateOptions& job = *group.aggregate;
  const auto tokens = [](const std::optional<JsonQuery>& query) {
    return query ? program_tokens(*query) : "";
  };
  const auto length = [](std::int64_t ms) { return ms > 0 ? fmt::format("{}s", ms / 1000) : ""; };
  const auto key_from = job.gives_totals() ? group.shape.key_from : std::nullopt;
  std::string arguments;
  if (job.by) arguments += program_arguments(*job.by);
  std::vector<std::string> measures{"count"};
  std::vector<std::string> measured;
  for (const Measure& measure : job.measures) {
    constexpr std::array kKinds{"sums", "percentiles", "distinct"};
    measures.push_back(
        fmt::format("{}({:?})", kKinds.at(std::to_underlying(measure.kind)), measure.name));
    measured.push_back(program_tokens(measure.query));
    arguments += program_arguments(measure.query);
  }
  for (const auto& query : {job.reduce, job.times.timestamp_from})
    if (query) arguments += program_arguments(*query);
  std::vector<std::string> parts;
  std::vector<std::string> iterated;
  for (const KeyPart& part : job.keys) {
    parts.push_back(program_tokens(part.query));
    if (part.iterates) iterated.push_back(parts.back());
  }
  std::vector<std::string> columns;
  for (const MeasureColumn& c : job.columns)
    columns.push_back(
        fmt::format("{:?}:{}:{}:{}", c.name, c.measure, std::to_underlying(c.function), c.share));
  const auto joined = [](bool applies, const auto& list, std::string_view separator) {
    return applies ? fmt::to_string(fmt::join(list, separator)) : "";
  };
  std::string jq_arguments;
  for (const auto& query : {job.totals_jq, key_from})
    if (query) jq_arguments += program_arguments(*query);
  std::map<std::string, std::string> where;
  for (const JsonQuery& query : filter.where())
    where[program_tokens(query)] = program_arguments(query);
  std::string all_where;
  for (const auto& [text, its_arguments] : where) {
    all_where.append(all_where.empty() ? "" : "; ").append(text);
    arguments += its_arguments;
  }
  const std::set<std::string> topics(options.topics.begin(), options.topics.end());
  SavedJob out{
      {{"topics", fmt::to_string(fmt::join(topics, ","))},
       {"results", job.gives_totals() ? "totals" : "records"},
       {"to", job.gives_totals() ? group.to.value_or("") : ""},
       {"group",
        group.to_table ? fmt::format("{:?}", group.name ? *group.name : *group.peeked) : ""},
       {"measures", joined(job.gives_rows && !job.reduce, measures, " ")},
       {"by", job.gives_rows ? joined(true, parts, "\t") : tokens(job.by)},
       {"by-each", joined(true, iterated, "\t")},
       {"window",
        job.window_months > 0 ? fmt::format("{}mo", job.window_months) : length(job.window_ms)},
       {"within", length(job.within_ms)},
       {kZoneSetting, job.window_ms > 0 ? local_zone_name() : ""},
       {"timestamp-from", tokens(job.times.timestamp_from)},
       {"keys-only", keeps_only_keys(job) ? "$state == null" : ""},
       {job.gives_rows ? "measured" : "stats", joined(true, measured, "\t")},
       {"key-names", job.gives_rows ? fmt::format("{}", job.key_names()) : ""},
       {"columns", joined(job.gives_rows, columns, " ")},
       {"reduce", tokens(job.reduce)},
       {"where", all_where},
       {"filters", hash_of_setting(describe_filters(options))},
       {kStateArguments, hash_of_setting(arguments)},
       {kOtherOptions, describe_other_options(job)},
       {"key-from", tokens(key_from)},
       {"jq", tokens(job.totals_jq)},
       {"jq-arg", hash_of_setting(jq_arguments)}}};
  std::erase_if(out.settings, [](const auto& setting) { return setting.second.empty(); });
  return out;
}

std::optional<SavedJob> SavedJob::parse(std::string_view text) {
  if (next_line(text) != kJobFormatLine) return std::nullopt;
  SavedJob out;
  while (!text.empty()) {
    std::string_view line = next_line(text);
    const std::string_view name = take_field(line);
    if (name == "forgotten-before") {
      if (!number(line, out.forgotten_before)) return std::nullopt;
    } else if (name == "pending") {
      out.has_pending = line != "0";
    } else if (name == "estimated") {
      out.has_estimated = true;
    } else if (name == "included") {
      const std::string topic(take_field(line));
      std::int32_t partition = 0;
      std::int64_t next = 0;
      if (!number(take_field(line), partition) || !number(line, next)) return std::nullopt;
      out.included[{topic, PartitionId(partition)}] = Offset(next);
    } else {
      out.settings.emplace(name, line);
    }
  }
  return out;
}

std::string SavedJob::text() const {
  std::string out = fmt::format("{}\n", kJobFormatLine);
  for (const auto& [name, value] : settings)
    out += fmt::format("{} {}\n", name, value);
  if (forgotten_before != INT64_MIN) out += fmt::format("forgotten-before {}\n", forgotten_before);
  if (has_estimated) out += "estimated 1\n";
  if (!has_pending) out += "pending 0\n";
  for (const auto& [at, next] : included)
    out += fmt::format("included {} {} {}\n", at.topic, at.partition.value(), next.value());
  return out;
}

std::string_view SavedJob::setting(std::string_view name) const {
  const auto found = settings.find(name);
  return found != settings.end() ? std::string_view(found->second) : std::string_view();
}

JobChanges compare_jobs(const SavedJob& saved, const SavedJob& command) {
  JobChanges out;
  for (const JobSetting& setting : kJobSettings) {
    const std::string_view old = saved.setting(setting.name);
    const std::string_view now = command.setting(setting.name);
    const bool is_newer = setting.name == kStateArguments || setting.name == kOtherOptions;
    if (old == now || (is_newer && old.empty())) continue;
    if (setting.name == kZoneSetting && !old.empty() && !now.empty()) {
      if (is_same_zone(old, now)) continue;
      return {.refusal = describe_change(setting, old, now), .way_on = saved_zone_hint(old)};
    }
    OnChange rule = setting.on_change;
    const bool takes_default =
        rule == OnChange::kEditUnlessDefault || rule == OnChange::kRefuseUnlessDefault;
    const std::string plain_old = without_optional_marks(old);
    const std::string plain_now = without_optional_marks(now);
    if ((takes_default || rule == OnChange::kEditOnly) && plain_old == plain_now) continue;
    const bool has_default = takes_default && adds_default(plain_old, plain_now);
    if (rule == OnChange::kEditUnlessDefault) {
      if (has_default) {
        out.warning = describe_change(setting, old, now) + ", and is kept";
        continue;
      }
      rule = OnChange::kEditOnly;
    }
    const bool is_refused = rule == OnChange::kRefuse ||
                            (rule == OnChange::kRefuseUnlessDefault && !has_default) ||
                            (rule == OnChange::kRefuseIfRemoved && now.empty()) ||
                            (rule == OnChange::kEditOnly && (old.empty() || now.empty()));
    if (is_refused) return {.refusal = describe_change(setting, old, now)};
    if (rule == OnChange::kEditOnly || rule == OnChange::kEdit || rule == OnChange::kEditAndReshape)
      out.edit = out.edit.value_or(describe_change(setting, old, now));
    if (rule == OnChange::kEditAndReshape || rule == OnChange::kReshape) out.reshapes_totals = true;
  }
  return out;
}

}  // namespace spool
