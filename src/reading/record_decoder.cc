#include "reading/record_decoder.h"

#include <fmt/format.h>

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

std::optional<schema::Serdes> RecordDecoder::snapshot() const {
  schema::Serdes out{serdes_.key ? serdes_.key->snapshot() : nullptr,
                     serdes_.value ? serdes_.value->snapshot() : nullptr};
  if ((serdes_.key && !out.key) || (serdes_.value && !out.value)) return std::nullopt;
  return out;
}

Result<void> RecordDecoder::require_all_fields(const FetchedRecord& stored) const {
  auto complete = printer_.check_fields(*shown_);
  if (!complete)
    complete.error().context =
        fmt::format("{} offset {}: {}; stopping here (--strict)", stored.log.name(),
                    stored.record.offset.value(), complete.error().context);
  return complete;
}

Result<void> RecordDecoder::drop(const FetchedRecord& stored, Printer::Verdict verdict,
                                 Offset& counted) {
  using Verdict = Printer::Verdict;
  const Offset offset = stored.record.offset;
  if (offset < counted) return {};
  account_.take();
  const auto skip = [&](Account::Cause cause, std::string_view why) {
    return account_.skip(
        cause,
        {.code = Errc::kInvalid,
         .context = fmt::format("{} offset {}: {}", stored.log.name(), offset.value(), why),
         .hints = {std::string(serdes_.value ? "" : schema_hint(shown_->value.value_or("")))}});
  };
  switch (verdict) {
    case Verdict::kNotJson:
      TRY(skip(Account::Cause::kNotJson, JsonQuery::last_problem()));
      break;
    case Verdict::kFailed:
      TRY(skip(Account::Cause::kWrongType, JsonQuery::last_problem()));
      break;
    case Verdict::kNoObject:
      TRY(skip(Account::Cause::kNoObject, "--csv '*': the value is not a JSON object"));
      break;
    case Verdict::kUndecodable:
      TRY(account_.skip(Account::Cause::kUndecodable, undecodable_));
      break;
    default:
      account_.filter();
  }
  counted = offset + 1;
  return {};
}

Result<Printer::Verdict> RecordDecoder::decode(const FetchedRecord& stored) {
  using Verdict = Printer::Verdict;
  const auto failed = [&](std::string_view part, Error error) -> Result<Verdict> {
    error.context = fmt::format("topic '{}', partition {}, offset {}: cannot decode the {}: {}",
                                stored.log.at.topic, stored.log.at.partition.value(),
                                record_.offset.value(), part, error.context);
    if (error.code != Errc::kInvalid) return fail(std::move(error));
    undecodable_ = error;
    stopped_at_undecodable_ = !skip_;
    if (!skip_) return fail(error.with_hint("--skip-undecodable skips such records"));
    return Verdict::kUndecodable;
  };
  shown_ = &record_;
  // Filtering first lets a header or key pick one record type from a topic that has several.
  record_ = stored.record;
  if (!printer_.wants_headers(record_)) return Verdict::kFiltered;
  if (const auto done =
          decode_in_place(serdes_.key.get(), stored.log.at.topic, record_, record_.key, key_);
      !done)
    return failed("key", done.error());
  if (!printer_.wants_key(record_)) return Verdict::kFiltered;
  if (const auto done =
          decode_in_place(serdes_.value.get(), stored.log.at.topic, record_, record_.value, value_);
      !done)
    return failed("value", done.error());
  return printer_.judge_value(record_, stored.log.at.topic, stored.log.at.partition);
}

}  // namespace spool
