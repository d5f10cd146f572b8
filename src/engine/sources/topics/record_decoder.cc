#include "engine/sources/topics/record_decoder.h"

#include <fmt/format.h>

#include "base/job_fault.h"
#include "engine/options/consume_options.h"
#include "format/jq/program_facts.h"
#include "format/json_type.h"

namespace spool {

bool needs_json_value(const JsonQuery& query) {
  return parses_value(query) && !query.uses("$value");
}

bool sink_needs_json(const ConsumeOptions& options) {
  const JobOptions& job = options.group;
  const auto parses = [](const auto&... queries) {
    return ((queries && needs_json_value(*queries)) || ...);
  };
  if (const auto& totals = job.aggregate) {
    if (parses(totals->reduce, totals->jq, totals->times.timestamp_from) ||
        std::ranges::any_of(totals->keys, needs_json_value, &KeyPart::query) ||
        std::ranges::any_of(totals->measures, needs_json_value, &Measure::query))
      return true;
    if (totals->gives_totals()) return false;
  }
  // A program has rules of its own, and the other options then read its results.
  if (job.has_command() || job.jq) return false;
  return (job.to_table && !options.jq) || parses(job.shape.key_from, job.shape.timestamp_from);
}

Result<void> decode_in_place(schema::Serde* serde, std::string_view topic, const RecordView& record,
                             std::optional<std::string_view>& data, std::string& json) {
  if (serde == nullptr || !data) return {};
  json.clear();
  set_json_type(json, nullptr);  // A codec that has types sets them.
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

Result<void> RecordDecoder::apply_check(const FetchedRecord& stored) const {
  return check(*decoded_).map_error([&](const Error& error) {
    return error.at(fmt::format("{} offset {}", stored.log.name(), stored.record.offset.value()));
  });
}

Result<bool> RecordDecoder::selects(const FetchedRecord& stored) {
  TRY_ASSIGN(const Verdict verdict, decide(stored));
  if (verdict == Verdict::kUnknown) return fail(bad_record_error(stored));
  return verdict == Verdict::kWanted;
}

/// Returns whether the record is bad only because its value is blank, and may be filtered out.
bool RecordDecoder::is_ignorable_blank(const TopicPartition& at) const {
  const bool blames_value = bad_.skip_cause == RecordCounters::Cause::kNotJson ||
                            bad_.skip_cause == RecordCounters::Cause::kNoObject;
  return blames_value && has_droppable_blank(at);
}

/// Returns the error of the bad record, with its partition, its offset and a hint.
Error RecordDecoder::bad_record_error(const FetchedRecord& stored) const {
  if (bad_.fault == RecordFault::kUndecodable)
    return bad_.why.with_hint(std::string(policy_.skip_hint(bad_.fault)));
  Error error =
      bad_.why.at(fmt::format("{} offset {}", stored.log.name(), stored.record.offset.value()));
  if (is_expression_fault(error)) return error;
  return error
      .with_hint(std::string(serdes_.value ? "" : schema_hint(decoded_->value.value_or(""))))
      .with_hint(std::string(policy_.skip_hint(bad_.fault)));
}

Result<RecordDecoder::Selection> RecordDecoder::leave_out(const FetchedRecord& stored,
                                                          Verdict verdict, Offset& counted) {
  const bool is_bad = verdict != Verdict::kFiltered;
  if (is_bad && policy_.stops(bad_.fault)) return fail(bad_record_error(stored));
  if (is_bad && policy_.dead_letters(bad_.fault)) {
    counters_.count_read();
    return Selection{.dead_letter = &bad_};
  }
  if (stored.record.offset < counted) return Selection();
  counters_.count_read();
  if (is_bad) {
    TRY(counters_.skip(bad_.skip_cause, bad_record_error(stored)));
  } else {
    counters_.filter();
  }
  counted = stored.record.offset + 1;
  return Selection();
}

Result<RecordDecoder::Verdict> RecordDecoder::decode(const FetchedRecord& stored) {
  const auto failed = [&](std::string_view part, Error error) -> Result<Verdict> {
    error.context = fmt::format("topic '{}', partition {}, offset {}: cannot decode the {}: {}",
                                stored.log.at.topic, stored.log.at.partition.value(),
                                record_.offset.value(), part, error.context);
    const bool is_bad_record = error.code == Errc::kInvalid;
    // A second schema id has the status of bad data, but all later records would be set aside too.
    if (error.code == Errc::kConflict) error.code = Errc::kInvalid;
    if (!is_bad_record) return fail(std::move(error));
    bad_ = {RecordFault::kUndecodable, std::move(error), RecordCounters::Cause::kUndecodable};
    return policy_.skips(bad_.fault) ? Verdict::kBad : Verdict::kUnknown;
  };
  decoded_ = &record_;
  // Filtering first lets a header or key pick one record type from a topic that has several.
  record_ = stored.record;
  if (!filter_.wants_headers(record_)) return Verdict::kFiltered;
  if (const auto done =
          decode_in_place(serdes_.key.get(), stored.log.at.topic, record_, record_.key, key_);
      !done)
    return failed("key", done.error());
  if (!(serdes_.key ? filter_.wants_decoded_key(record_) : filter_.wants_key(record_)))
    return Verdict::kFiltered;
  if (const auto done =
          decode_in_place(serdes_.value.get(), stored.log.at.topic, record_, record_.value, value_);
      !done)
    return failed("value", done.error());
  return verdict_of(filter_.test_value(record_, stored.log.at.topic, stored.log.at.partition),
                    stored.log.at);
}

}  // namespace spool
