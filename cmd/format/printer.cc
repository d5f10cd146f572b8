#include "format/printer.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "format/json_record.h"

namespace spool {

Result<Printer> Printer::make(const ConsumeOptions& options) {
  Printer p;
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
    TRY_ASSIGN(p.pretty_,
               PrettyView::make(options.topics.size() > 1 || options.include, options.color));
  }
  if (options.csv) {
    TRY_ASSIGN(p.csv_, CsvView::make(*options.csv));
  }
  p.not_before_ = options.not_before.value_or(TimestampMs(INT64_MIN));
  p.not_after_ = TimestampMs(options.before ? options.before->value() - 1 : INT64_MAX);
  p.all_tombstones_ = options.last_per_key;
  p.invert_match_ = options.invert_match;
  p.key_globs_ = options.key_globs;
  p.headers_ = options.headers;
  for (const std::string& text : options.greps) {
    TRY_ASSIGN(Regex regex, Regex::compile(text, "--grep", options.ignore_case));
    p.greps_.push_back(std::move(regex));
  }
  for (const std::string& text : options.where) {
    TRY_ASSIGN(JsonQuery query, JsonQuery::expression(text, "--where"));
    p.where_.push_back(std::move(query));
  }
  p.filters_ = !p.key_globs_.empty() || !p.headers_.empty() || !p.greps_.empty() ||
               !p.where_.empty() || options.not_before || options.before;
  return p;
}

bool Printer::wants(const RecordView& record) const {
  return !filters_ || (wants_key(record) && wants_headers(record) && wants_value(record));
}

bool Printer::wants_key(const RecordView& record) const {
  const auto matches = [&](const std::string& glob) { return glob_matches(glob, *record.key); };
  return key_globs_.empty() || (record.key && std::ranges::any_of(key_globs_, matches));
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

bool Printer::wants_value(const RecordView& record) const {
  if (!record.value && all_tombstones_) return true;
  const auto matches = [&](const Regex& regex) { return regex.matches(*record.value); };
  if (!greps_.empty() && (record.value && std::ranges::any_of(greps_, matches)) == invert_match_)
    return false;
  return std::ranges::all_of(
      where_, [&](const JsonQuery& query) { return query.matches(record.value.value_or("")); });
}

void Printer::report_failures() const {
  for (const JsonQuery& query : where_)
    query.report_failures("skipped");
  if (format_) format_->report_failures();
  if (csv_) csv_->report_failures();
}

void Printer::print(const RecordContext& context, std::string& out) const {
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
    append_json_record(context, out, context.control() ? SchemaParts() : schemas_);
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
