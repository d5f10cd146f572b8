#include "engine/sources/cursor/page_cutter.h"

namespace spool {
namespace {

/// Entries wait in memory until they are released, so the page is cut early if they exceed this.
/// They then begin the next page, whose first value is released at once.
constexpr std::size_t kUnreleasedBytesMax = std::size_t{64} << 20;

/// The loader reports bad records and guesses when it reaches them.
Framer silent_framer(FramingOptions framing) {
  framing.on_bad = FramingOptions::OnBad::kSkip;
  framing.reporter = {};
  return Framer::make(std::move(framing)).value();
}

}  // namespace

PageCutter::PageCutter(FramingOptions framing, CursorRun run)
    : framer_(silent_framer(std::move(framing))), run_(std::move(run)) {
  framer_.on_skip = [this](const Error& /*why*/) {
    add_entry(false);
    return Result<void>();
  };
}

void PageCutter::add_entry(bool has_value) {
  ++entries_;
  if (has_value || !values_come_last_ || !run_.has_moved()) value_end_ = entries_;
  if (run_.new_values() <= 1) released_ = value_end_;
}

Result<void> PageCutter::add_record(std::string_view json) {
  const std::int64_t values = run_.new_values();
  const std::int64_t records = run_.records_with_value();
  std::optional<Error> bad;
  TRY(run_.admit(json, bad));
  const bool has_value = run_.records_with_value() > records;
  if (!has_value && !bad && values == 0) values_come_last_ = true;
  if (run_.new_values() > values) released_ = value_end_;
  add_entry(has_value);
  return {};
}

Result<void> PageCutter::read_entries(std::string_view text, bool eof) {
  for (ParsedRecord record;;) {
    TRY_ASSIGN(const Framer::Step step, framer_.next(text.substr(read_bytes_), eof, record));
    read_bytes_ += step.consumed;
    if (step.got == Framer::Got::kRecord) TRY(add_record(record.value.value_or("")));
    if (step.got == Framer::Got::kNeedMore || step.got == Framer::Got::kEnd) return {};
  }
}

void PageCutter::read_ahead(std::string_view text, bool eof) {
  if (is_cut_ || released_ == INT64_MAX) return;
  // After an error the loader reads on, so that it meets the same error and discards the page.
  if (!read_entries(text, eof) || (eof && run_.new_values() <= 1)) {
    released_ = INT64_MAX;
  } else {
    is_cut_ = eof || (released_ < entries_ && text.size() > kUnreleasedBytesMax);
  }
}

}  // namespace spool
