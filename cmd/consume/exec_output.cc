#include "consume/exec_output.h"

#include <cerrno>
#include <unistd.h>

#include "record/builder.h"

namespace spool {

namespace {

constexpr std::size_t kOutputReadBytes = std::size_t{256} << 10;

}  // namespace

FramingOptions framing_of_outputs(const ConsumeOptions& options,
                                  std::optional<std::int64_t> message_bytes_max) {
  FramingOptions out;
  if (options.json) {
    out.mode = FramingOptions::Mode::kJson;
  } else if (!options.format) {
    out.delimiter = options.delimiter;
    out.key_delimiter = options.key_delimiter;
    if (!options.null_marker.empty()) out.null_marker = options.null_marker;
    if (out.delimiter.empty()) out.mode = FramingOptions::Mode::kWhole;
  }
  if (message_bytes_max) {
    const auto bytes = static_cast<std::size_t>(*message_bytes_max);
    out.record_bytes_max = bytes > kRecordOverhead ? bytes - kRecordOverhead : 0;
    out.limit_name = "max.message.bytes";
  }
  out.padded = true;
  return out;
}

Result<void> each_printed(int output, const FramingOptions& framing, const OnPrinted& on_record) {
  TRY_ASSIGN(Framer framer, Framer::make(framing));
  framer.begin_file("--exec");
  Buffer buffer;
  std::int64_t at = 0;
  for (bool end = false; !end;) {
    buffer.make_room(kOutputReadBytes + JsonRecordParser::kPadding);
    const ssize_t n = ::pread(output, buffer.end(), kOutputReadBytes, at);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return fail(system_error(errno, "cannot read what the command has printed"));
    if (n == 0 && at == 0) break;  // it has printed nothing, which is no empty record
    buffer.resize(buffer.size() + static_cast<std::size_t>(n));
    at += n;
    end = n == 0;
    std::size_t used = 0;
    for (ParsedRecord record;;) {
      TRY_ASSIGN(const Framer::Step step, framer.next(buffer.text().substr(used), end, record));
      if (step.got == Framer::Got::kRecord) TRY(on_record(record, framer));
      used += step.consumed;
      if (step.got == Framer::Got::kNeedMore || step.got == Framer::Got::kEnd) break;
    }
    buffer.consume_front(used);
  }
  return {};
}

}  // namespace spool
