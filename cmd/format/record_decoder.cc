#include "format/record_decoder.h"

#include <fmt/format.h>

#include "cli/context.h"
#include "format/json_type.h"

namespace spool {

Result<void> decode_in_place(schema::Serde* serde, std::string_view topic, const RecordView& record,
                             std::optional<std::string_view>& data, std::string& json) {
  if (serde == nullptr || !data) return {};
  json.clear();
  set_json_type(json, nullptr);  // a codec that has types sets them
  TRY(serde->decode(topic, *record.headers, *data, json));
  data = json;
  return {};
}

Result<const RecordView*> RecordDecoder::decode(const PartitionReader& reader) {
  const auto failed = [&](std::string_view part, Error error) -> Result<const RecordView*> {
    error.context = fmt::format("topic '{}', partition {}, offset {}: cannot decode the {}: {}",
                                reader.at().topic, reader.at().partition.value(),
                                record_.offset.value(), part, error.context);
    if (error.code != Errc::kInvalid) return fail(std::move(error));
    if (!skip_) return fail(error.code, error.context + " (--skip-undecodable skips such records)");
    say(error.context + "; skipped");
    return nullptr;
  };
  // Filtering first lets a header or key pick one record type from a topic that has several.
  record_ = reader.record();
  if (!printer_.wants_headers(record_)) return nullptr;
  if (const auto done =
          decode_in_place(serdes_.key.get(), reader.at().topic, record_, record_.key, key_);
      !done)
    return failed("key", done.error());
  if (!printer_.wants_key(record_)) return nullptr;
  if (const auto done =
          decode_in_place(serdes_.value.get(), reader.at().topic, record_, record_.value, value_);
      !done)
    return failed("value", done.error());
  return printer_.wants_value(record_) ? &record_ : nullptr;
}

}  // namespace spool
