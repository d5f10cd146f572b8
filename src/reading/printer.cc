#include "reading/printer.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "format/escapes.h"
#include "format/json_record.h"
#include "format/json_type.h"
#include "format/utf8.h"

namespace spool {

std::string_view schema_hint(std::string_view value) {
  // A zero byte and a schema id, which is small; or Avro's own single-object encoding.
  const bool framed = value.size() >= 5 && value.starts_with(std::string_view("\0\0", 2));
  return framed || value.starts_with("\xc3\x01")
             ? "the values look like Avro or Protobuf, which --value-schema decodes"
             : "";
}

Result<Printer> Printer::for_thread(const ConsumeOptions& options) const {
  ConsumeOptions without_list = options;
  if (without_list.listed_greps) without_list.listed_greps->clear();
  TRY_ASSIGN(Printer p, make(without_list, reporter_));
  while (p.greps_.size() < greps_.size())
    p.greps_.push_back(greps_[p.greps_.size()].for_thread());
  p.required_ = required_;
  p.where_ = where_;
  p.escapes_ = escapes_;
  p.multiline_met_ = multiline_met_;
  p.keys_met_ = keys_met_;
  p.stray_ = stray_;
  return p;
}

Result<Printer> Printer::make(const ConsumeOptions& options, const Reporter& reporter) {
  Printer p;
  p.reporter_ = reporter;
  p.delimiter_ = options.delimiter;
  p.key_delimiter_ = options.key_delimiter;
  p.null_marker_ = options.null_marker;
  p.schemas_ = options.schemas;
  p.json_ = options.json;
  if (options.format) {
    TRY_ASSIGN(p.format_, OutputFormat::compile(*options.format, options.null_marker));
  }
  p.embed_json_ = options.embed_json && !options.schemas.value;
  if (options.pretty) {
    TRY_ASSIGN(p.pretty_, PrettyView::make(options.topics.size() > 1 || options.include,
                                           options.color, options.on_terminal));
  }
  if (options.csv) {
    TRY_ASSIGN(p.csv_, CsvView::make(*options.csv, options.formula_guard, reporter));
    if (options.group.pipe) p.csv_->report_guard();
  }
  p.not_before_ = options.not_before.value_or(TimestampMs(INT64_MIN));
  p.not_after_ = TimestampMs(options.before ? options.before->value() - 1 : INT64_MAX);
  p.range_start_ = options.positional.value_or(TimeRange()).from;
  if (p.range_start_.value() > 0) p.stray_ = std::make_shared<std::atomic<bool>>();
  p.all_tombstones_ = options.last_per_key;
  p.invert_match_ = options.invert_match;
  p.key_globs_ = options.key_globs;
  p.keys_met_ = std::make_shared<std::vector<std::atomic<bool>>>(p.key_globs_.size() + 1);
  p.headers_ = options.headers;
  TRY(p.compile_greps(options));
  for (const std::string& text : options.where) {
    TRY_ASSIGN(JsonQuery query, JsonQuery::compile(text, "--where", JsonQuery::Role::kFilter));
    p.where_.push_back(std::move(query));
  }
  p.jq_ = options.jq;
  p.filters_besides_grep_ = p.jq_ || !p.key_globs_.empty() || !p.headers_.empty() ||
                            !p.where_.empty() || options.not_before || options.before ||
                            (p.csv_ && p.csv_->learns_columns());
  p.filters_ = p.filters_besides_grep_ || p.has_grep_;
  return p;
}

Result<void> Printer::compile_greps(const ConsumeOptions& options) {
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
  if (!invert_match_) required_ = Regex::required(greps_);
  if (std::ranges::all_of(given, is_ascii) && std::ranges::all_of(listed, is_ascii)) return {};
  escapes_ = std::make_shared<EscapeWatch>();
  // So that no search passes over such values.
  auto literals = required_.literals();
  literals.emplace_back("\\u");
  if (!required_.empty()) required_ = {std::move(literals), required_.ignores_case()};
  return {};
}

bool Printer::wants_key(const RecordView& record) const {
  if (key_globs_.empty()) return true;
  auto& met = *keys_met_;
  if (!met.back().load(std::memory_order_relaxed)) met.back() = true;
  bool wanted = false;
  for (std::size_t i = 0; record.key && i < key_globs_.size(); ++i) {
    const bool known = met[i].load(std::memory_order_relaxed);
    if ((wanted && known) || !glob_matches(key_globs_[i], *record.key)) continue;
    wanted = true;
    if (!known) met[i] = true;
  }
  return wanted;
}

bool Printer::wants_headers(const RecordView& record) const {
  if (!record.value && all_tombstones_) return wants_time(record);
  for (const HeaderFilter& f : headers_) {
    const auto& all = *record.headers;
    const bool any = std::any_of(all.begin(), all.end(), [&](const HeaderView& h) {
      return h.name == f.name && h.value && glob_matches(f.glob, *h.value);
    });
    if (!any) return false;
  }
  return wants_time(record);
}

bool Printer::passes_grep(const RecordView& record) const {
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

Printer::Verdict Printer::judge_json(const JsonInput& input) const {
  using Match = JsonQuery::Match;
  const bool is_tombstone = !input.record->value;
  const auto verdict_of = [&](Match match) {
    if (match == Match::kNo || is_tombstone) return Verdict::kFiltered;
    return match == Match::kNotJson ? Verdict::kNotJson : Verdict::kFailed;
  };
  for (const JsonQuery& query : where_)
    if (const Match match = query.match(input); match != Match::kYes) return verdict_of(match);
  if (jq_)
    if (const Match match = jq_->transform(input, results_); match != Match::kYes)
      return verdict_of(match);
  if (!csv_ || !csv_->learns_columns()) return Verdict::kWanted;
  if (is_tombstone) return Verdict::kFiltered;
  const auto is_object = [](std::string_view json) {
    return JsonQuery::field_names(json).has_value();
  };
  const auto text_of = std::bind_front(&JsonResults::text_of, &results_);
  return (jq_ ? std::ranges::all_of(results_.entries, is_object, text_of) : is_object(input.json))
             ? Verdict::kWanted
             : Verdict::kNoObject;
}

Printer::Verdict Printer::judge_value(const RecordView& record, std::string_view topic,
                                      PartitionId partition) const {
  constexpr std::size_t kSampleBytes = std::size_t{64} << 10;
  if (!record.value && jq_) return Verdict::kFiltered;
  if (!record.value && all_tombstones_) return Verdict::kWanted;
  const std::string_view value = record.value.value_or("");
  if (!sample_ && record.value) sample_.emplace(value.substr(0, kSampleBytes));
  if (has_grep_ && !passes_grep(record)) return Verdict::kFiltered;
  return filters_besides_grep_ ? judge_json({value, &record, topic, partition.value()})
                               : Verdict::kWanted;
}

Result<void> Printer::check_fields(const RecordView& record) const {
  if (!csv_) return {};
  if (!jq_) return csv_->check_fields(record);
  for (RecordView result = record; const JsonResults::Entry& entry : results_.entries) {
    result.value = results_.text_of(entry);
    TRY(csv_->check_fields(result));
  }
  return {};
}

std::string Printer::explain_no_match() const {
  const std::string sample = sample_.value_or("");
  if (const auto hint = schema_hint(sample); !hint.empty() && !schemas_.value)
    return "; " + std::string(hint);
  std::vector<JsonQuery> queries = where_;
  if (jq_) queries.push_back(*jq_);
  for (const JsonQuery& query : queries)
    if (const std::string path = query.absent_path(sample); !path.empty())
      return "; no record has " + path;
  return {};
}

void Printer::report_failures() const {
  for (std::size_t i = 0; i < key_globs_.size(); ++i) {
    const std::string& glob = key_globs_[i];
    if ((*keys_met_)[i] || !keys_met_->back() || glob.find_first_of("*?[\\") == std::string::npos)
      continue;
    std::string literal;
    for (const char c : glob)
      literal.append(std::string_view("*?[\\").find(c) == std::string_view::npos ? 0 : 1, '\\') +=
          c;
    // A `*` is rarely part of a key, and a search that finds nothing is no mistake.
    const bool may_be_literal = glob.find_first_of("?[\\") != std::string::npos;
    reporter_.report({may_be_literal ? Level::kAdvice : Level::kRoutine,
                      fmt::format("--key '{}' was read as a pattern and matched no key", glob),
                      {"for that exact key, write " + shell_word(literal)}});
  }
  for (const JsonQuery& query : where_)
    query.report_mistakes(reporter_);
  if (jq_) jq_->report_mistakes(reporter_);
  if (has_grep_ && sample_ && !std::ranges::all_of(*multiline_met_, std::identity()))
    reporter_.advice("a --grep pattern with a newline matched no record",
                     {"for a pattern on each line, use --grep-file FILE"});
  if (escapes_ && escapes_->saw_escape && !escapes_->matched)
    reporter_.advice(R"(--grep found nothing, but some values write characters as \u escapes)",
                     {R"(--where decodes them: --where 'tojson | test("PATTERN")')"});
  if (format_) format_->report_failures(reporter_);
  if (csv_) csv_->report_failures();
}

void Printer::print(const RecordContext& context, std::string& out) const {
  if (!jq_) return print_one(context, schemas_, out);
  RecordView result = *context.record;
  RecordContext of_result = context;
  of_result.record = &result;
  for (const JsonResults::Entry& entry : results_.entries) {
    result.value = results_.text_of(entry);
    if (entry.type != nullptr) {
      // Formats find a type by its buffer.
      thread_local std::string typed;
      result.value = typed.assign(*result.value);
      set_json_type(typed, {find_json_type(*context.record->value), entry.type});
    }
    // Nested in -J, a null would look like a tombstone.
    print_one(of_result, {schemas_.key, schemas_.value && entry.is_json && result.value != "null"},
              out);
  }
}

void Printer::print_one(const RecordContext& context, SchemaParts schemas, std::string& out) const {
  if (pretty_) return pretty_->append(context, out);
  if (csv_) return csv_->append(context, out);
  if (std::string value; embed_json_ && context.record->value && !context.control() &&
                         append_embeddable_json(*context.record->value, value)) {
    RecordView record = *context.record;
    record.value = value;
    RecordContext nested = context;
    nested.record = &record;
    append_json_record(nested, out, {schemas_.key, true});
    out += '\n';
    return;
  }
  if (json_) {
    append_json_record(context, out, context.control() ? SchemaParts() : schemas);
    out += '\n';
    return;
  }
  if (format_) {
    format_->append(context, out);
    return;
  }
  print_before_value(context, out);
  out += context.record->value.value_or(null_marker_);
  print_after_value(out);
}

void Printer::print_before_value(const RecordContext& context, std::string& out) const {
  if (!key_delimiter_) return;
  out += context.record->key.value_or(null_marker_);
  out += *key_delimiter_;
}

}  // namespace spool
