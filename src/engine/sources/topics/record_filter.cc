#include "engine/sources/topics/record_filter.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "format/jq/json_fields.h"
#include "format/jq/query_watch.h"
#include "format/jq/tombstone_query.h"
#include "format/json_string.h"
#include "format/utf8.h"

namespace spool {

std::string_view schema_hint(std::string_view value) {
  // A registry's framing is a zero byte and a small schema id. C3 01 starts an Avro single object.
  const bool framed = value.size() >= 5 && value.starts_with(std::string_view("\0\0", 2));
  return framed || value.starts_with("\xc3\x01")
             ? "the values look like Avro or Protobuf, which --value-schema decodes"
             : "";
}

RecordFilter RecordFilter::for_thread() const {
  RecordFilter out = *this;
  for (Regex& grep : out.greps_)
    grep = grep.for_thread();
  return out;
}

Result<RecordFilter> RecordFilter::make(const FilterOptions& options, bool needs_objects) {
  RecordFilter out;
  out.needs_objects_ = needs_objects;
  out.not_before_ = options.not_before.value_or(TimestampMs(INT64_MIN));
  out.not_after_ = TimestampMs(options.before ? options.before->value() - 1 : INT64_MAX);
  out.all_tombstones_ = options.last_per_key;
  out.forwards_tombstones_ = options.forwards_tombstones;
  out.grep_passes_tombstones_ = options.grep_passes_tombstones;
  out.key_queries_ = options.key_queries;
  out.invert_match_ = options.invert_match;
  for (const std::string& key : options.key_globs) {
    out.literal_keys_.insert(key);
    if (key.find_first_of("*?[\\") != std::string::npos) out.key_globs_.push_back(key);
  }
  out.headers_ = options.headers;
  TRY(out.compile_greps(options));
  for (const std::string& text : options.where) {
    TRY_ASSIGN(JsonQuery query, JsonQuery::compile(text, "--where", JsonQuery::Role::kFilter));
    out.where_.push_back(std::move(query));
  }
  out.jq_ = options.jq;
  const bool tests_json = out.jq_ || !out.where_.empty() || needs_objects;
  const bool tests_time = options.not_before || options.before;
  const bool tests_key_or_headers = !options.key_globs.empty() || !out.headers_.empty();
  out.filters_besides_grep_ = tests_json || tests_time || tests_key_or_headers;
  out.filters_ = out.filters_besides_grep_ || out.has_grep_;
  out.has_only_where_ = !out.where_.empty() && !out.jq_ && !needs_objects && !tests_time &&
                        !tests_key_or_headers && !out.has_grep_;
  return out;
}

Result<void> RecordFilter::compile_greps(const FilterOptions& options) {
  has_grep_ = !options.greps.empty() || options.listed_greps;
  if (!has_grep_) return {};
  auto given = options.greps;
  auto listed = options.listed_greps.value_or(std::vector<std::string>());
  if (options.fixed_strings)
    for (auto* texts : {&given, &listed})
      std::ranges::transform(*texts, texts->begin(), Regex::quote);
  const auto single_lines = std::partition(given.begin(), given.end(), [](const std::string& text) {
    return text.find('\n') != std::string::npos;
  });
  multiline_met_ = std::make_shared<std::vector<std::atomic<bool>>>(
      static_cast<std::size_t>(single_lines - given.begin()));
  for (const std::string& text : given) {
    TRY_ASSIGN(greps_.emplace_back(), Regex::compile(text, "--grep", options.ignore_case));
  }
  TRY_ASSIGN(auto joined, Regex::compile_any(listed, "--grep-file: pattern", options.ignore_case));
  std::ranges::move(joined, std::back_inserter(greps_));
  if (!invert_match_ && !grep_passes_tombstones_) required_ = Regex::required(greps_);
  if (std::ranges::all_of(given, is_ascii) && std::ranges::all_of(listed, is_ascii)) return {};
  escapes_ = std::make_shared<EscapeWatch>();
  // BatchSearch must not skip the values that have escapes, or they would go unnoticed.
  auto literals = required_.literals();
  literals.emplace_back("\\u");
  if (!required_.empty()) required_ = {std::move(literals), required_.ignores_case()};
  return {};
}

bool RecordFilter::wants_key(const RecordView& record) const {
  if (literal_keys_.empty()) return true;
  if (!record.key) return false;
  return literal_keys_.contains(*record.key) ||
         std::ranges::any_of(
             key_globs_, [&](const std::string& glob) { return glob_matches(glob, *record.key); });
}

bool RecordFilter::wants_decoded_key(const RecordView& record) const {
  const auto text = literal_keys_.empty() ? std::nullopt : unquote_json(record.key.value_or(""));
  if (!text) return wants_key(record);
  RecordView unquoted = record;
  unquoted.key = *text;
  const auto matches_quoted = [&](const std::string& glob) {
    return glob.find('"') != std::string::npos && glob_matches(glob, *record.key);
  };
  return wants_key(unquoted) || literal_keys_.contains(*record.key) ||
         std::ranges::any_of(key_globs_, matches_quoted);
}

bool RecordFilter::wants_headers(const RecordView& record) const {
  if (!record.value && all_tombstones_) return wants_time(record);
  for (const HeaderFilter& f : headers_) {
    const auto& all = *record.headers;
    const bool any = std::any_of(all.begin(), all.end(), [&](const HeaderView& h) {
      return h.name == f.name && h.value && (h.value == f.glob || glob_matches(f.glob, *h.value));
    });
    if (!any) return false;
  }
  return wants_time(record);
}

bool RecordFilter::grep_selects(const RecordView& record) const {
  if (!record.value && grep_passes_tombstones_) return true;
  const auto matches = [&](const Regex& regex) { return regex.matches(*record.value); };
  const bool found = record.value && std::ranges::any_of(greps_, matches);
  for (std::size_t i = 0; found && i < multiline_met_->size(); ++i)
    if (auto& met = (*multiline_met_)[i]; !met && matches(greps_[i])) met = true;
  if (escapes_ && record.value && !escapes_->matched.load(std::memory_order_relaxed)) {
    if (found) escapes_->matched = true;
    if (!escapes_->saw_escape && record.value->find("\\u") != std::string_view::npos)
      escapes_->saw_escape = true;
  }
  return found != invert_match_;
}

bool RecordFilter::where_passes_tombstone(const JsonInput& input) const {
  const auto passes = [&](const JsonQuery& query) {
    if (forwards_tombstones_) return may_match_deleted(query, input);
    const auto match = query.match(input);
    return match ? *match : match.error().lacks_row;
  };
  const auto lacks_key = [&](const JsonQuery& query) { return key_needs_value(query, input); };
  return where_.empty() ||
         (std::ranges::all_of(where_, passes) && std::ranges::none_of(key_queries_, lacks_key));
}

RecordFilter::Outcome RecordFilter::test_json(const JsonInput& input) const {
  using Tally = RecordCounters::Cause;
  if (!input.record->value) return !needs_objects_ && where_passes_tombstone(input);
  const auto unselected = [&](const JsonQuery::Match& match, RecordFault fault) -> Outcome {
    if (match.has_value()) return false;
    const JsonQuery::Failure& failure = match.error();
    // A blank value is no bad record for --where, because jq skips it too.
    if (fault == RecordFault::kUntestable && failure.is_not_json &&
        input.json.find_first_not_of(" \t\r\n") == std::string_view::npos)
      return false;
    return std::unexpected(BadRecord{fault, failure.error(),
                                     failure.is_not_json ? Tally::kNotJson : Tally::kWrongType});
  };
  // A search may pass over a record that it cannot test, but a join must not.
  const auto fault_of = [](const JsonQuery& query, const JsonQuery::Match& match,
                           RecordFault usual) {
    const bool joins = !match && !match.error().is_not_json && query.uses_outside_data();
    return joins ? RecordFault::kTransform : usual;
  };
  for (const JsonQuery& query : where_)
    if (const auto match = query.match(input); match != true)
      return unselected(match, fault_of(query, match, RecordFault::kUntestable));
  if (jq_)
    if (const auto match = jq_->transform(input, results_); match != true)
      return unselected(match, fault_of(*jq_, match, RecordFault::kUnprintable));
  if (!needs_objects_) return true;
  const auto is_object = [](std::string_view json) { return JsonFields(json).is_object(); };
  const auto text_of = std::bind_front(&JsonResults::text_of, &results_);
  if (jq_ ? std::ranges::all_of(results_.entries, is_object, text_of) : is_object(input.json))
    return true;
  return std::unexpected(BadRecord{RecordFault::kUnprintable,
                                   {Errc::kInvalid, 0, "--csv '*': the value is not a JSON object"},
                                   Tally::kNoObject});
}

RecordFilter::Outcome RecordFilter::test_value(const RecordView& record, std::string_view topic,
                                               PartitionId partition) const {
  constexpr std::size_t kSampleBytes = std::size_t{64} << 10;
  if (!record.value && jq_ && !forwards_tombstones_) return false;
  if (!record.value && all_tombstones_) return true;
  const std::string_view value(record.value ? record.value->data() : "",
                               record.value ? record.value->size() : 0);
  if (!sample_ && record.value) sample_.emplace(value.substr(0, kSampleBytes));
  if (has_grep_ && !grep_selects(record)) return false;
  if (!filters_besides_grep_) return true;
  // GCC would copy whole views through the stack, with loads that wait for its stores.
  return test_json(
      {{value.data(), value.size()}, &record, {topic.data(), topic.size()}, partition.value()});
}

std::string RecordFilter::explain_no_match(bool decodes_values) const {
  const std::string sample = sample_.value_or("");
  if (const auto hint = schema_hint(sample); !hint.empty() && !decodes_values)
    return "; " + std::string(hint);
  std::vector<JsonQuery> queries = where_;
  if (jq_) queries.push_back(*jq_);
  for (const JsonQuery& query : queries)
    if (const std::string path = absent_path(query, sample); !path.empty())
      return "; no record has " + path;
  return {};
}

void RecordFilter::report_mistakes(const Reporter& reporter) const {
  for (const JsonQuery& query : where_)
    report_query_mistakes(query, reporter);
  if (jq_) report_query_mistakes(*jq_, reporter);
  if (has_grep_ && sample_ && !std::ranges::all_of(*multiline_met_, std::identity()))
    reporter.advice("a --grep pattern with a newline matched no record",
                    {"for a pattern on each line, use --grep-file FILE"});
  if (escapes_ && escapes_->saw_escape && !escapes_->matched)
    reporter.advice(R"(--grep found nothing, but some values write characters as \u escapes)",
                    {R"(--where decodes them: --where 'tojson | test("PATTERN")')"});
}

}  // namespace spool
