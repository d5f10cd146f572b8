/// Properties of Framer in every mode: the result does not depend on the sizes of reads, and a new
/// Framer can resume wherever at_record() holds.

#include "format/framing.h"

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include <fmt/ranges.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "format/json_check.h"
#include "fuzz/targets.h"

namespace spool::test {
namespace {

using Mode = FramingOptions::Mode;
using Got = Framer::Got;

struct Framed {
  std::vector<std::string> values;
  std::vector<std::string> places;  ///< of the records and of a final error
  std::int64_t skipped = 0;
  bool failed = false;
  bool operator==(const Framed&) const = default;
};

/// With `random`, the input arrives in small reads, and the framer is often replaced.
Framed frame(const FramingOptions& options, std::string_view input, std::mt19937* random) {
  auto framer = Framer::make(options);
  CHECK(framer.has_value());
  Framed out;
  framer->on_skip = [&](const Error& /*why*/) {
    ++out.skipped;
    return Result<void>();
  };
  ParsedRecord record;
  std::string dialect;
  std::size_t used = 0;
  std::size_t read = random != nullptr ? 0 : input.size();
  for (bool eof = random == nullptr;;) {
    // A copy, so that the sanitizer notices a read beyond the buffer.
    const std::vector<char> buffer(input.begin() + used, input.begin() + read);
    const auto step = framer->next({buffer.data(), buffer.size()}, eof, record);
    out.failed = !step;
    if (!step || step->got == Got::kRecord) out.places.push_back(framer->place());
    if (!step || step->got == Got::kEnd) break;
    CHECK(step->consumed <= buffer.size());
    used += step->consumed;
    if (step->got == Got::kRecord) out.values.emplace_back(record.value.value_or("null"));
    if (step->got == Got::kNeedMore) {
      CHECK(!eof && random != nullptr);
      eof = read == input.size();
      read = std::min(input.size(), read + 1 + (*random)() % (4 + input.size() / 16));
    }
    CHECK(dialect.empty() || dialect == framer->dialect());
    dialect = framer->dialect();
    if (random == nullptr || !framer->at_record() || (*random)() % 3 != 0) continue;
    const Framer::Mark mark = framer->mark();
    CHECK(mark.number >= 0 && mark.context >= 0);
    auto on_skip = std::move(framer->on_skip);
    framer = Framer::make(options);
    framer->on_skip = std::move(on_skip);
    framer->begin_file({});
    framer->resume(mark, dialect);
  }
  return out;
}

FramingOptions in_mode(Mode mode) {
  FramingOptions options;
  options.mode = mode;
  return options;
}

/// The input seeds the choice of limits and cuts. Returns the result for `options` as they are.
Framed check_framing(const FramingOptions& options, std::string_view input) {
  std::mt19937 random(crc32c(as_bytes(input)));
  FramingOptions other = options;
  if (random() % 4 != 0) other.on_bad = FramingOptions::OnBad::kSkip;
  if (random() % 3 == 0) other.record_bytes_max = 1 + random() % 40;
  if (random() % 4 == 0 && other.mode != Mode::kWhole && other.delimiter == "\n")
    other.skip_lines = static_cast<std::int64_t>(random() % 4);
  const Framed whole = frame(other, input, nullptr);
  const Framed cut = frame(other, input, &random);
  if (whole != cut)
    for (const Framed& f : {whole, cut})
      fmt::print(stderr, "mode {}, limit {}, {} lines skipped: {} at {}, {} bad\n",
                 static_cast<int>(other.mode), other.record_bytes_max, other.skip_lines, f.values,
                 f.places, f.skipped);
  CHECK(whole == cut);
  return frame(options, input, nullptr);
}

/// Frames what the buffer holds, and removes it from the buffer.
void drain(Framer& framer, std::string_view& buffer, bool eof, std::vector<std::string>& values) {
  for (ParsedRecord record;;) {
    const auto step = framer.next(buffer, eof, record);
    CHECK(step.has_value() && step->consumed <= buffer.size());
    buffer.remove_prefix(step->consumed);
    if (step->got == Got::kNeedMore || step->got == Got::kEnd) return;
    if (step->got == Got::kRecord) values.emplace_back(record.value.value_or("null"));
  }
}

/// A valid input that ends in a newline is consumed entirely without `eof`.
std::vector<std::string> check_stream(const FramingOptions& options, std::string_view input) {
  const Framed whole = check_framing(options, input);
  if (whole.failed || whole.values.empty() || !input.ends_with('\n')) return whole.values;
  // Until the separator is known, a quote after any candidate may start a cell.
  if (options.mode == Mode::kCsv && options.csv.separator == '\0' && input.find('"') != input.npos)
    return whole.values;
  // A row of blanks and separators does not tell whether the single cell above it is a header or a
  // title.
  const auto blank = [](const std::string& row) {
    return row.substr(0, row.find_last_not_of(" ,;|", row.size() - 3) + 1).ends_with(":\"");
  };
  if (options.mode == Mode::kCsv && std::ranges::all_of(whole.values, blank)) return whole.values;
  auto framer = Framer::make(options);
  std::vector<std::string> values;
  drain(*framer, input, false, values);
  CHECK(input.empty() && values == whole.values && framer->at_record());
  return values;
}

/// Flushing the whole lines halfway through loses and repeats nothing.
void check_flush(const FramingOptions& options, std::string_view input) {
  auto framer = Framer::make(options);
  std::vector<std::string> values;
  std::string_view buffer = input.substr(0, input.size() / 2);
  drain(*framer, buffer, false, values);
  buffer = buffer.substr(0, buffer.rfind('\n') + 1);
  drain(*framer, buffer, true, values);
  buffer = input.substr(static_cast<std::size_t>(buffer.data() - input.data()));
  drain(*framer, buffer, false, values);
  drain(*framer, buffer, true, values);
  std::string joined;
  for (const std::string& value : values)
    joined += value + '\n';
  CHECK(joined == input || joined == std::string(input) + '\n');
}

}  // namespace

void fuzz_csv_input(std::string_view input) {
  FramingOptions options = in_mode(Mode::kCsv);
  for (const char separator : {'\0', ','}) {
    options.csv = {separator, separator == '\0'};
    for (const std::string& value : check_stream(options, input))
      CHECK(value.starts_with('{') && !json_error_position(value));
  }
}

void fuzz_json_input(std::string_view input) {
  const FramingOptions options = in_mode(Mode::kJsonValues);
  for (const std::string& value : check_stream(options, input))
    CHECK(!json_error_position(value));
  const std::string object = "{\"a\":" + std::string(input) + "}";
  const Framed framed = frame(options, object, nullptr);
  CHECK((!framed.failed && framed.values.size() == 1) == !json_error_position(object));
}

void fuzz_framing(std::string_view input) {
  (void)check_stream(in_mode(Mode::kJson), input);
  (void)check_framing(in_mode(Mode::kWhole), input);
  FramingOptions options = in_mode(Mode::kFormat);
  options.format = "%k %v\\n";
  (void)check_framing(options, input);
  options = in_mode(Mode::kDelimiter);
  options.delimiter = "\r\n";
  (void)check_framing(options, input);
  options.delimiter = "\n";
  options.json_lines = true;
  (void)check_framing(options, input);
  options.json_lines = false;
  options.record_start = "^[^ ]";
  (void)check_framing(options, input);
  check_flush(options, input);
}

}  // namespace spool::test
