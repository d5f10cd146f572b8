#include "produce/bad_records.h"

#include <algorithm>

#include "pipeline/dead_letter.h"

namespace spool {
namespace {

/// Of a topic's limit, this is kept for the headers.
constexpr std::size_t kDeadLetterFactsBytes = std::size_t{12} << 10;

}  // namespace

Result<TopicProducer*> open_dead_letters(Producer& producer, const std::string& name,
                                         const ProducerOptions& options) {
  TopicSpec spec;
  spec.partitions = options.partition.value_or(PartitionId(0)).value() + 1;
  TRY_ASSIGN(TopicProducer* const topic, open_dead_letter_topic(producer, name, std::move(spec)));
  if (!topic->needs_key()) return topic;
  return fail(Errc::kUsage,
              "--dead-letter: topic '" + name + "' is compacted, but bad records have no key");
}

BadText bad_text(std::string_view text, const FramingOptions& framing, const TopicProducer& topic) {
  if (framing.mode >= FramingOptions::Mode::kJson) {
    // How much of the space between records is consumed with one depends on the reads.
    const char* const around = framing.mode == FramingOptions::Mode::kCsv ? "\r\n" : " \t\r\n,";
    text.remove_prefix(std::min(text.find_first_not_of(around), text.size()));
    text = text.substr(0, text.find_last_not_of(around) + 1);
  } else if (framing.mode != FramingOptions::Mode::kWhole && text.ends_with(framing.delimiter)) {
    text.remove_suffix(framing.delimiter.size());
  }
  const std::size_t room =
      topic.record_bytes_max() - std::min(topic.record_bytes_max() / 2, kDeadLetterFactsBytes);
  const std::size_t most = std::min(framing.record_bytes_max, room);
  return {text.substr(0, most), text.size() > most};
}

}  // namespace spool
