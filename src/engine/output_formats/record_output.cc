#include "engine/output_formats/record_output.h"

namespace spool {

RecordContext record_context(const FetchedRecord& stored, const RecordView& record,
                             std::int64_t number) {
  const BatchHeader& batch = stored.batch;
  RecordContext context;
  context.topic = stored.log.at.topic;
  context.partition = stored.log.at.partition.value();
  context.record = &record;
  context.stored = &stored.record;
  context.leader_epoch = batch.leader_epoch.value();
  context.producer_id = batch.producer_id;
  context.producer_epoch = batch.producer_epoch;
  context.attributes = static_cast<std::int16_t>(batch.attributes);
  context.log_start = stored.log.log_start.value();
  context.last_stable = stored.log.last_stable.value();
  context.high_watermark = stored.log.high_watermark.value();
  context.number = number;
  return context;
}

bool print_record(const RecordContext& context, const JsonResults* results, const Printer& printer,
                  Output& output) {
  const RecordView& record = *context.record;
  if (record.value && record.value->size() > kLargeValue && printer.value_as_it_stands() &&
      !output.escapes()) {
    printer.print_before_value(context, output.text());
    if (!output.write_through(*record.value)) return false;
    printer.print_after_value(output.text());
  } else {
    const std::size_t begin = output.text().size();
    printer.print(context, results, output.text());
    if (!JsonQuery::check_appends()) {
      output.text().resize(begin);
      return false;
    }
  }
  return true;
}

}  // namespace spool
