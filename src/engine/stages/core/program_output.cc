#include "engine/stages/core/program_output.h"

namespace spool {

bool send_lines(TopicProducer& topic, PartitionId partition, ResultLines lines) {
  const char delimiter = lines.text.back();
  while (!lines.text.empty()) {
    auto sent = topic.send_delimited(lines.timestamp, lines.text, delimiter,
                                     topic.record_bytes_max(), lines.first, partition);
    if (!sent) return false;
    if (sent->records == 0) {
      const std::string_view value = lines.text.substr(0, lines.text.find(delimiter));
      if (!topic.send(partition, {lines.timestamp, std::nullopt, value, {}, lines.first}))
        return false;
      sent = {value.size() + 1, 1};
    }
    lines.text.remove_prefix(sent->bytes);
    lines.first.offset = lines.first.offset + sent->records;
  }
  return true;
}

}  // namespace spool
