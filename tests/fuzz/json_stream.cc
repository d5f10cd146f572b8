#include <string>
#include <vector>

#include "base/check.h"
#include "format/framing.h"
#include "format/text_decoder.h"
#include "fuzz/targets.h"

namespace spool::test {
namespace {

std::vector<std::string> json_stream_records(std::string_view input, std::size_t read_bytes) {
  FramingOptions options;
  options.mode = FramingOptions::Mode::kJson;
  options.on_bad = FramingOptions::OnBad::kSkip;
  auto framer = Framer::make(options);
  CHECK(framer.has_value());
  TextDecoder decoder({TextDecoder::Marks::kConverted});
  Buffer buffer;
  ParsedRecord record;
  std::vector<std::string> records;
  for (bool eof = false;;) {
    framer->invalid = decoder.invalid_in(buffer.text());
    const auto step = framer->next(buffer.text(), eof, record);
    CHECK(step.has_value() && step->consumed <= buffer.size());
    if (step->got == Framer::Got::kEnd) return records;
    if (step->got == Framer::Got::kRecord) records.emplace_back(record.value.value_or("null"));
    buffer.consume_front(step->consumed);
    if (step->got != Framer::Got::kNeedMore) continue;
    CHECK(!eof);
    eof = input.empty();
    const std::size_t before = buffer.size();
    buffer.append(as_bytes(input.substr(0, read_bytes)));
    input.remove_prefix(buffer.size() - before);
    CHECK(decoder.convert(buffer, before, eof));
  }
}

}  // namespace

/// The records do not depend on how the input is divided into reads.
void fuzz_json_stream(std::string_view input) {
  CHECK(json_stream_records(input, 1) == json_stream_records(input, input.size()));
}

}  // namespace spool::test
