#include "engine/shaping/record_shaper.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "format/jq/json_fields.h"
#include "format/jq/tombstone_query.h"
#include "format/parsed_record.h"
#include "format/readers/csv_input.h"

namespace spool {
namespace {

bool sets_fields(const ShapeOptions& o) {
  const bool sets_key = o.key || o.source_key;
  const bool sets_time = o.timestamp || o.timestamps_now || o.timestamp_format;
  const bool adds_headers = !o.headers.empty() || o.source_header;
  return sets_key || sets_time || adds_headers || o.reads_value();
}

}  // namespace

RecordShaper::RecordShaper(ShapeOptions options, std::shared_ptr<RecordEncoder> encoder,
                           Reporter reporter)
    : options_(std::move(options)),
      encoder_(std::move(encoder)),
      is_identity_(!encoder_ && !sets_fields(options_)),
      times_(options_, std::move(reporter)) {}

void RecordShaper::apply_given(ProducerRecord& record, std::string_view file) const {
  if (options_.timestamp.value_or(kNoTimestamp) != kNoTimestamp)
    record.timestamp = *options_.timestamp;
  if (options_.key) record.key = *options_.key;
  if (options_.source_key) record.key = file;
}

Result<RecordShaper::Shaped> RecordShaper::apply(ProducerRecord& record, const Context& context) {
  Shaped shaped;
  if (is_identity_) return shaped;
  apply_given(record, context.file);
  std::string_view json = record.value.value_or("");
  if (encoder_) TRY(encoder_->encode_value(context.topic, record.value, json));
  if (options_.reads_value()) {
    TRY_ASSIGN(shaped, extract_fields(record, json, context));
  }
  if (options_.timestamps_now) record.timestamp = SystemClock().now();
  TRY(times_.check_storable(record.timestamp));
  if (encoder_) {
    TRY(encoder_->encode_key(context.topic, record.key));
    encoder_->drop_schema_ids(record.headers);
    TRY(check_size(record, "when encoded"));
  }
  if (!options_.headers.empty() || options_.source_header) add_headers(record, context.file);
  return shaped;
}

/// Applies --key-from and --timestamp-from. `json` is the value before it was encoded.
Result<RecordShaper::Shaped> RecordShaper::extract_fields(ProducerRecord& record,
                                                          std::string_view json,
                                                          const Context& context) {
  headers_.assign(record.headers.begin(), record.headers.end());
  const RecordView own{record.origin.offset, record.timestamp, record.key,
                       record.value ? std::optional(json) : std::nullopt, &headers_};
  JsonInput input =
      context.decoded != nullptr ? *context.decoded : JsonInput{json, &own, context.topic};
  if (encoder_) input.json = json;  // The encoder may have unquoted a value of -J.
  Shaped shaped;
  if (options_.key_from) {
    TRY_ASSIGN(shaped.new_key, extract_key(record, input));
  }
  if (options_.timestamp_from && (record.value || options_.times_tombstones)) {
    const auto time = times_.of_field(input, record.timestamp);
    if (!time && record.value)
      return fail(with_columns(time.error(), *options_.timestamp_from, input.json));
    record.timestamp = time.value_or(record.timestamp);
  }
  return shaped;
}

/// Applies --key-from. Returns false if --on-bad keyless keeps the record without a key.
Result<bool> RecordShaper::extract_key(ProducerRecord& record, const JsonInput& input) {
  const auto found =
      extract_new_key(*options_.key_from, input, key_, encoder_ && encoder_->encodes_keys());
  if (found) {
    record.key = key_;
    TRY(check_size(record, "with the key"));
    return true;
  }
  if (found.error().code == Errc::kUsage) return fail(found.error());
  if (options_.keeps_incomplete) {
    record.key.reset();
    return false;
  }
  if (record.value) return fail(with_columns(found.error(), *options_.key_from, input.json));
  return fail(
      Errc::kInvalid, "--key-from: a tombstone has no value to take its key from",
      {"if the old key is the right one, write --key-from '.FIELD // $key'",
       options_.has_command ? "" : "to leave tombstones out, add --where '$value != null'"});
}

Result<void> RecordShaper::check_size(const ProducerRecord& record, std::string_view when) const {
  const std::size_t bytes = content_bytes(record.key, record.value, record.headers);
  if (bytes <= options_.record_bytes_max) return {};
  return fail(Errc::kTooLarge, fmt::format("{} bytes {}, and --max-record-bytes is {}", bytes, when,
                                           options_.record_bytes_max));
}

void RecordShaper::add_headers(ProducerRecord& record, std::string_view file) {
  headers_.assign(record.headers.begin(), record.headers.end());
  for (const HeaderArgument& h : options_.headers)
    headers_.push_back({h.name, h.value});
  if (options_.source_header) headers_.push_back({*options_.source_header, file});
  record.headers = headers_;
}

Error RecordShaper::with_columns(Error error, const JsonQuery& query, std::string_view row) const {
  if (!options_.reads_table) return error;
  if (const auto names = json_field_names(row);
      names && std::ranges::count(*names, query.field().value_or("")) == 0)
    error.hints.push_back(columns_hint(*names));
  return error;
}

}  // namespace spool
