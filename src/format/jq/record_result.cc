#include "format/jq/record_result.h"

#include <fmt/format.h>

#include "format/escapes.h"
#include "format/jq/json_text.h"
#include "format/json_record.h"

namespace spool::jq {
namespace {

/// All but a null and {"base64": "..."}, which the reader of -J interprets.
bool is_stored_as_text(const Value& part) {
  const bool is_base64 = part.is(Kind::kObject) && part.size == 1 &&
                         part.fields->name.text() == "base64" &&
                         part.fields->value.is(Kind::kString);
  return !part.is(Kind::kNull) && !is_base64;
}

}  // namespace

std::optional<Value> split_record(Run& run, const Value& result, std::string& fields) {
  if (!result.is(Kind::kObject)) {
    run.raise(fmt::format("with -J, a result is an object such as {{value: .}}, not {}",
                          result.description()));
    return std::nullopt;
  }
  const Member* value = run.find(result, "value");
  if (value == nullptr) value = run.find(result, "payload");
  if (value == nullptr)
    run.raise("with -J, a result needs the field 'value', as in {value: .}");
  else if (value->value.is_absent())
    run.raise(
        "the 'value' of a result is a field that the record lacks; check its name, or add // null "
        "to delete the key of every such record");
  if (value == nullptr || run.error) return std::nullopt;
  fields += '{';
  for (const Member& member : result.members()) {
    const std::string_view name = member.name.text();
    if (!JsonRecordParser::knows_field(name) || (name == "payload" && &member != value))
      run.raise(
          fmt::format("a result has the field {}, but with -J its fields are topic, partition, "
                      "key, value, headers and timestamp",
                      in_quotes(name)));
    if (&member == value && is_stored_as_text(member.value)) continue;
    if (fields.back() != '{') fields += ',';
    fields.append("\"").append(name).append("\":");
    if (name == "key" && is_stored_as_text(member.value)) {
      std::string key;
      append_raw(run, member.value, Spelling::kAll, key);
      append_json_bytes(key, fields);
    } else {
      append_json(run, member.value, Spelling::kBytes, fields);
    }
  }
  fields += '}';
  return is_stored_as_text(value->value) ? std::optional(value->value) : std::nullopt;
}

}  // namespace spool::jq
