#include "engine/sinks/dry_run/dry_run.h"

#include <cerrno>
#include <csignal>
#include <unistd.h>

#include "backend/signals.h"
#include "engine/output_formats/record_views.h"
#include "format/json_record.h"

namespace spool {

DryRun::DryRun(schema::Serdes stored, std::optional<std::string> dead_letter_topic,
               bool embeds_json)
    : stored_(std::move(stored)),
      dead_letter_topic_(std::move(dead_letter_topic)),
      embeds_json_(embeds_json),
      output_(::isatty(STDOUT_FILENO) == 1) {
  output_.write_directly();
}

void DryRun::append_part(schema::Serde* serde, const std::string& topic,
                         const ProducerRecord& record,
                         const std::optional<std::string_view>& data) {
  decoded_.clear();
  if (!data) {
    output_.text() += "null";
  } else if (serde != nullptr && topic != dead_letter_topic_ &&
             serde->decode(topic, record.headers, *data, decoded_)) {
    output_.text() += decoded_;
  } else {
    append_json_bytes(*data, output_.text());
  }
}

Result<void> DryRun::print(const std::string& topic, const ProducerRecord& record) {
  std::string& out = output_.text();
  append_json_bytes(topic, out += R"({"topic":)");
  out.append(R"(,"timestamp":)").append(std::to_string(record.timestamp.value()));
  out += R"(,"key":)";
  append_part(stored_.key.get(), topic, record, record.key);
  out += R"(,"value":)";
  decoded_.clear();
  if (embeds_json_ && !stored_.value && record.value &&
      append_embeddable_json(*record.value, decoded_)) {
    out += decoded_;
  } else {
    append_part(stored_.value.get(), topic, record, record.value);
  }
  out += R"(,"headers":[)";
  for (const HeaderView& header : record.headers) {
    out += &header == record.headers.data() ? "[" : ",[";
    append_json_bytes(header.name, out);
    out += ',';
    append_part(nullptr, topic, record, header.value);
    out += ']';
  }
  out += "]}\n";
  return status(output_.flush_if_full());
}

Result<void> DryRun::flush() {
  return status(output_.flush());
}

Result<void> DryRun::status(bool written) {
  if (written) return {};
  if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
  if (output_.problem() == EPIPE) die_of(SIGPIPE);  // there is nothing to save
  return fail(system_error(output_.problem(), "cannot write to stdout"));
}

}  // namespace spool
