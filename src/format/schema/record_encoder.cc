#include "format/schema/record_encoder.h"

#include <fmt/format.h>

#include "format/json_record.h"
#include "format/json_string.h"
#include "format/schema/confluent.h"
#include "format/utf8.h"

namespace spool {
namespace {

/// Encodes `json`. If the schema rejects it, tries `alternative()`, unless that is empty.
Result<void> encode_either(schema::Serde& serde, std::string_view topic, std::string_view part,
                           std::string_view& json, const auto& alternative, std::string& out) {
  out.clear();
  Result<void> done = serde.encode(topic, json, out);
  if (done || done.error().code != Errc::kInvalid) return done;
  if (const std::string_view other = alternative(); !other.empty()) {
    out.clear();
    json = other;
    const Result<void> second = serde.encode(topic, json, out);
    if (second || json.starts_with('{')) done = second;  // the error that names a field
  }
  if (!done) done.error().context.insert(0, fmt::format("cannot encode the {}: ", part));
  return done;
}

}  // namespace

Result<void> RecordEncoder::prepare(std::string_view topic) const {
  if (serdes_.key) TRY(serdes_.key->prepare(topic));
  return serdes_.value ? serdes_.value->prepare(topic) : Result<void>();
}

Result<void> RecordEncoder::encode_key(std::string_view topic, Data& key) {
  if (!serdes_.key || !key) return {};
  if (key->empty()) {  // how consume -K prints a null key
    key.reset();
    return {};
  }
  std::string other;
  const auto toggle_quotes = [&]() -> std::string_view {
    if (key->find_first_of("\"{[") == 0) return other = unquote_json(*key).value_or("");
    if (is_utf8(*key)) append_json_bytes(*key, other);
    return other;
  };
  TRY(encode_either(*serdes_.key, topic, "key", *key, toggle_quotes, key_));
  key = key_;
  return {};
}

Result<void> RecordEncoder::encode_value(std::string_view topic, Data& value,
                                         std::string_view& json) {
  json = value.value_or("");
  if (!serdes_.value || !value) return {};
  if (json.empty())
    return fail(Errc::kInvalid,
                "cannot encode the value: it is empty, not JSON (-Z makes it a tombstone)");
  // consume -J without a schema prints a JSON value as a string.
  const auto unquote = [&]() -> std::string_view {
    return unquoted_value_ = json_records_ ? unquote_json(json).value_or("") : std::string();
  };
  TRY(encode_either(*serdes_.value, topic, "value", json, unquote, value_));
  value = value_;
  return {};
}

void RecordEncoder::drop_schema_ids(std::span<const HeaderView>& headers) {
  headers_.clear();
  for (const HeaderView& h : headers)
    if (!(serdes_.key && h.name == schema::kKeySchemaIdHeader) &&
        !(serdes_.value && h.name == schema::kValueSchemaIdHeader))
      headers_.push_back(h);
  headers = headers_;
}

}  // namespace spool
