#include "engine/output_formats/printer.h"

#include <utility>

#include "format/escapes.h"
#include "format/json_record.h"
#include "format/json_type.h"

namespace spool {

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
    if (!options.csv_header) p.csv_->omit_header();
    if (options.group.pipes()) p.csv_->report_guard();
  }
  p.prints_results_ = options.jq.has_value();
  return p;
}

Result<void> Printer::admit_fields(const RecordView& record, const JsonResults* results) const {
  if (results == nullptr) return csv_->admit_fields(record.value.value_or(""));
  for (const JsonResults::Entry& entry : results->entries)
    TRY(csv_->admit_fields(results->text_of(entry)));
  return {};
}

void Printer::report_failures() const {
  if (format_) format_->report_failures(reporter_);
  if (csv_) csv_->report_failures();
}

void Printer::print(const RecordContext& context, const JsonResults* results,
                    std::string& out) const {
  if (results == nullptr) return print_one(context, schemas_, out);
  RecordView result = *context.record;
  RecordContext of_result = context;
  of_result.record = &result;
  for (const JsonResults::Entry& entry : results->entries) {
    result.value = results->text_of(entry);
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
  embedded_.clear();
  if (embed_json_ && context.record->value && !context.control() &&
      append_embeddable_json(*context.record->value, embedded_)) {
    RecordView record = *context.record;
    record.value = embedded_;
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
