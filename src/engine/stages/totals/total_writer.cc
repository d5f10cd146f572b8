#include "engine/stages/totals/total_writer.h"

#include "base/clock.h"
#include "format/escapes.h"

namespace spool {

Result<TotalWriter::Prepared> TotalWriter::prepare(const Aggregator::Total& total, int id,
                                                   const TopicPartition& at) {
  RecordView record = total.record;
  // A broker would refuse a future time, and with it the other totals.
  record.timestamp = std::min(record.timestamp, SystemClock().now());
  const RecordView original = record;
  if (const JsonResults* const results = total.results) {
    if (results->entries.size() > 1)
      return fail(Errc::kInvalid, "--jq has several results, but a key stores only one");
    record.value = results->text_of(results->entries.front());
    if (makes_records_)
      TRY(fields_.read(*results, results->entries.front(), context_.rules.encoder != nullptr,
                       record));
    if (fields_.changes().topic || fields_.changes().partition)
      return fail(Errc::kInvalid, "--jq: totals are one table, so they name no topic or partition");
  }
  const InputRecord input{.id = id, .at = at, .stored = original, .partition = {}};
  const JsonInput fields{record.value.value_or(""), &record, at.topic};
  return results_.records.prepare(input, record.value, fields,
                                  makes_records_ ? &fields_.changes() : nullptr);
}

Result<void> TotalWriter::send(const Prepared& result) {
  const auto sent = results_.records.send(result.topic, result.partition, result.record);
  if (!sent) return results_.fail_permanently(sent.error());
  ++results_.records.added.results;
  return {};
}

Result<void> TotalWriter::add_tombstone(std::string_view key, int id) {
  TopicProducer& topic = *context_.output.route(id).topic;
  const ProducerRecord record{SystemClock().now(), key, std::nullopt, {}};
  TRY_ASSIGN(const PartitionId partition, topic.assign(record, std::nullopt, {}));
  return send({topic, partition, record});
}

Result<void> TotalWriter::add(Aggregator::Total& total, int id, const TopicPartition& at) {
  const std::string_view own_key = *total.record.key;
  // A total is where it was last stored, even if the options have changed since.
  const std::string earlier_key = std::exchange(total.stored_key, {});
  if (!total.record.value) return add_tombstone(earlier_key.empty() ? own_key : earlier_key, id);
  const auto result = prepare(total, id, at);
  if (!result) return fail(result.error().at("the total of " + in_quotes(own_key)));
  const std::string_view key = result->record.key.value_or("");
  if (remembers_keys_) total.stored_key = key;
  const bool has_moved = !earlier_key.empty() && earlier_key != key;
  TRY(send(*result));
  return has_moved ? add_tombstone(earlier_key, id) : Result<void>();
}

}  // namespace spool
