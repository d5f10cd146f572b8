#include "produce/delivery_reporter.h"

#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>

#include "cli/console.h"
#include "cli/context.h"
#include "engine/sources/topics/record_decoder.h"

namespace spool {

namespace {

constexpr std::size_t kReportBytes = std::size_t{64} << 10;

}  // namespace

Result<std::unique_ptr<DeliveryReporter>> DeliveryReporter::make(
    std::string format, const schema::SerdeOptions& schemas) {
  if (!format.ends_with('\n') && !format.ends_with("\\n")) format += "\\n";
  auto reporter = std::make_unique<DeliveryReporter>();
  reporter->simple_ = format == "%p %o\\n";
  TRY_ASSIGN(reporter->format_, OutputFormat::compile(format, ""));
  if (reporter->simple_) return reporter;
  TRY_ASSIGN(reporter->serdes_, schema::open_serdes(schemas, console()));
  return reporter;
}

void DeliveryReporter::on_stored(const StoredRecord* stored) {
  if (stored == nullptr) return flush();
  ++in_out_;
  if (failed()) return;  // only counted, so that a signal's grace period suffices
  if (simple_) {
    fmt::format_to(std::back_inserter(out_), "{} {}\n", stored->partition.value(),
                   stored->offset.value());
  } else {
    RecordView record = *stored->record;
    auto decoded = decode_in_place(serdes_.key.get(), stored->topic, record, record.key, key_);
    if (decoded)
      decoded = decode_in_place(serdes_.value.get(), stored->topic, record, record.value, value_);
    if (!decoded) {
      console().report(Level::kWarning,
                       decoded.error().at("--report prints encoded keys and values from here on"));
      serdes_ = {};
    }
    RecordContext context;
    context.topic = stored->topic;
    context.partition = stored->partition.value();
    context.record = &record;
    context.stored = stored->record;
    context.leader_epoch = stored->leader_epoch.value();
    context.attributes = stored->attributes;
    context.number = ++number_;
    format_->append(context, out_);
  }
  if (out_.size() >= kReportBytes) flush();
}

void DeliveryReporter::flush() {
  if (!failed() && !out_.empty() && !write_shown(out_)) problem_ = errno;
  if (failed()) lost_ += in_out_;
  in_out_ = 0;
  out_.clear();
}

}  // namespace spool
