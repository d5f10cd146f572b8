#include "engine/sinks/stdout/column_scan.h"

#include "backend/signals.h"
#include "engine/sources/topics/batch_search.h"
#include "format/shapes/json_shapes.h"
#include "format/shapes/json_tokens.h"

namespace spool {
namespace {

/// `admitted` learns only from values whose fields have columns, so a value that it can replay has
/// no new field.
Result<void> scan_partition_columns(PartitionReader& reader, const SinkContext& context,
                                    RecordDecoder& decoder, const LastPerKey& last_per_key,
                                    JsonShapes& admitted) {
  const LiteralSet& required = context.filter.required();
  const bool searches = !required.empty() && !context.options.schemas.any();
  // Unless records are counted or changed, one without a new field needs no verdict.
  const bool skips_known = !context.options.count && !context.options.schemas.any() &&
                           context.filter.results() == nullptr;
  BatchSearch search(required);
  std::string buffer;
  const auto padded_value = [&buffer](const RecordView& record) {
    const std::string_view value = record.value.value_or("");
    if (buffer.size() < value.size() + kJsonPadding) buffer.resize(value.size() + kJsonPadding);
    return padded_copy(value, buffer.data());
  };
  for (std::int64_t left = context.options.count.value_or(INT64_MAX); left > 0;) {
    if (reader.between_batches()) {
      if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
      search = BatchSearch(required);
    }
    if (!reader.next().value_or(false)) break;
    const RecordIterator* const rest = searches ? reader.rest_of_batch() : nullptr;
    if (rest != nullptr && !search.may_match(reader.record(), *rest)) continue;
    if (context.options.last_per_key && !last_per_key.has_chosen(reader)) continue;
    if (skips_known && admitted.replay(padded_value(reader.record()))) continue;
    TRY_ASSIGN(const auto verdict, decoder.decide(reader));
    if (verdict != RecordDecoder::Verdict::kWanted) continue;
    TRY(context.printer.admit_fields(decoder.decoded(), context.filter.results()));
    if (skips_known) admitted.learn(padded_value(decoder.decoded()));
    --left;
  }
  return {};
}

}  // namespace

Result<void> scan_columns(const SinkContext& context, RecordDecoder& decoder,
                          const LastPerKey& last_per_key) {
  for (PartitionReader& reader : context.subscription.partitions())
    reader.expect(Access::kScan);
  JsonShapes admitted;
  for (PartitionReader& reader : context.subscription.partitions()) {
    if (reader.open(reader.start, Access::kMerged, 1))
      TRY(scan_partition_columns(reader, context, decoder, last_per_key, admitted));
    reader.close();
    reader.rewind(reader.start);
  }
  return {};
}

}  // namespace spool
