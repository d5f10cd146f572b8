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
  p.key_glob_ = options.key_glob;
  p.headers_ = options.headers;
  if (options.grep) {
    TRY_ASSIGN(p.grep_, Regex::compile(*options.grep, "--grep"));
  }
  for (const std::string& text : options.where) {
    TRY_ASSIGN(JsonQuery query, JsonQuery::expression(text, "--where"));
    p.where_.push_back(std::move(query));
  }
  p.filters_ = p.key_glob_ || !p.headers_.empty() || p.grep_ || !p.where_.empty();
  return p;
}

bool Printer::wants(const RecordView& record) const {
  return !filters_ || (wants_key(record) && wants_headers(record) && wants_value(record));
}

bool Printer::wants_key(const RecordView& record) const {
  return !key_glob_ || (record.key && glob_matches(*key_glob_, *record.key));
}

bool Printer::wants_headers(const RecordView& record) const {
  for (const HeaderFilter& f : headers_) {
    const auto& all = *record.headers;
    const bool any = std::any_of(all.begin(), all.end(), [&](const HeaderView& h) {
      return h.name == f.name && h.value && glob_matches(f.glob, *h.value);
    });
    if (!any) return false;
  }
  return true;
}

bool Printer::wants_value(const RecordView& record) const {
  if (grep_ && !(record.value && grep_->matches(*record.value))) return false;
  return std::ranges::all_of(
      where_, [&](const JsonQuery& query) { return query.matches(record.value.value_or("")); });
}

void Printer::report_failures() const {
  for (const JsonQuery& query : where_)
    query.report_failures("skipped");
  if (format_) format_->report_failures();
}

void Printer::print(const RecordContext& context, std::string& out) const {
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
