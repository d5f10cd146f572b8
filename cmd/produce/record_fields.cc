#include "produce/record_fields.h"

#include <fmt/format.h>

#include "cli/console.h"

namespace spool {

/// Points out likely mistakes in a record that is stored nevertheless.
void RecordFields::warn_about(const ParsedRecord& parsed) {
  if (const auto* json = framer_.json(); json != nullptr && !json->warning().empty())
    console().report(json->diagnostic(framer_.place()));
  if (options_.timestamp_from || options_.timestamp_format) return;
  const std::int64_t ms = parsed.timestamp && !options_.timestamp ? parsed.timestamp->value() : 0;
  if (ms >= 1'000'000'000 && ms < 10'000'000'000 && !std::exchange(warned_of_seconds_, true))
    console().warning(fmt::format("{}: timestamp {} is read as milliseconds, a date in 1970, so "
                                  "retention may delete the record",
                                  framer_.place(), ms),
                      {"if it is in seconds, multiply it by 1000"});
}

RecordView RecordFields::view_of(const ProducerRecord& record) {
  headers_.assign(record.headers.begin(), record.headers.end());
  return {Offset(-1), record.timestamp, record.key, record.value, &headers_};
}

Error RecordFields::with_columns(Error error, const JsonQuery& query, std::string_view row) const {
  if (options_.framing.mode != FramingOptions::Mode::kCsv || options_.program.jq) return error;
  if (const auto names = JsonQuery::field_names(row);
      names && std::ranges::count(*names, query.field().value_or("")) == 0)
    error.hints.push_back(columns_hint(*names));
  return error;
}

/// Applies --key-from and --timestamp-from. An error makes the record a bad one.
Result<void> RecordFields::take_fields(std::string_view topic, std::string_view json,
                                       ProducerRecord& record) {
  RecordView view = view_of(record);
  if (view.value) view.value = json;
  const JsonInput input{json, &view, topic};
  const bool keep = options_.framing.on_bad == FramingOptions::OnBad::kKeyless;
  if (options_.key_from) {
    const auto found = options_.key_from->extract(input, field_key_, options_.framing.schemas.key);
    if (!found && !keep) return fail(with_columns(found.error(), *options_.key_from, json));
    record.key = found ? std::optional<std::string_view>(field_key_) : std::nullopt;
    const std::size_t bytes = content_bytes(record.key, record.value, record.headers);
    if (bytes > options_.framing.record_bytes_max)
      return fail(Errc::kTooLarge,
                  fmt::format("{} bytes with the key, and --max-record-bytes is {}", bytes,
                              options_.framing.record_bytes_max));
  }
  if (options_.timestamp_from && (record.value || !options_.program.jq)) {
    const auto time = times.of_field(input, record.timestamp);
    if (!time) return fail(with_columns(time.error(), *options_.timestamp_from, json));
    record.timestamp = *time;
  }
  return {};
}

/// As take_fields(), and replaces the JSON key and value with their binary encodings.
Result<void> RecordFields::encode(std::string_view topic, ProducerRecord& record) {
  std::string_view json;
  TRY(encoder_.encode_value(topic, record.value, json));
  TRY(take_fields(topic, json, record));
  TRY(encoder_.encode_key(topic, record.key));
  encoder_.drop_schema_ids(record.headers);
  const std::size_t bytes = content_bytes(record.key, record.value, record.headers);
  if (bytes <= options_.framing.record_bytes_max) return {};
  return fail(Errc::kTooLarge, fmt::format("{} bytes when encoded, and --max-record-bytes is {}",
                                           bytes, options_.framing.record_bytes_max));
}

void RecordFields::apply_given(std::string_view file, ProducerRecord& record) const {
  if (options_.timestamp.value_or(kNoTimestamp) != kNoTimestamp)
    record.timestamp = *options_.timestamp;
  if (options_.key) record.key = *options_.key;
  if (options_.source_key) record.key = file;
}

Result<bool> RecordFields::selects(std::string_view topic, std::string_view file,
                                   ProducerRecord record) {
  if (!options_.filter) return true;
  apply_given(file, record);
  const JsonQuery::Doubts before = JsonQuery::doubts_in_thread();
  const auto wanted = options_.filter->test_value(view_of(record), topic);
  in_doubt_ = JsonQuery::doubts_in_thread().suggest_typo(
      before, options_.framing.mode == FramingOptions::Mode::kCsv);
  if (wanted) return *wanted;
  // jq passes over a blank line too.
  if (wanted.error().tally == Account::Cause::kNotJson &&
      record.value->find_first_not_of(" \t\r") == std::string_view::npos)
    return false;
  return fail(wanted.error().why);
}

Result<void> RecordFields::apply(std::string_view topic, std::string_view file,
                                 ProducerRecord& record) {
  apply_given(file, record);
  if (options_.framing.schemas.any()) {
    TRY(encode(topic, record));
  } else if (options_.key_from || options_.timestamp_from) {
    TRY(take_fields(topic, record.value.value_or(""), record));
  }
  if (options_.headers.empty() && !options_.source_header) return {};
  headers_.assign(record.headers.begin(), record.headers.end());
  for (const HeaderArgument& h : options_.headers)
    headers_.push_back({h.name, h.value});
  if (options_.source_header) headers_.push_back({*options_.source_header, file});
  record.headers = headers_;
  return {};
}

void RecordFields::report() const {
  if (options_.filter) options_.filter->report_mistakes(console());
  if (options_.program.jq) options_.program.jq->report_mistakes(console());
  times.report();
}

}  // namespace spool
