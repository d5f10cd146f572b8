#include "engine/produce/pipe_loader.h"

#include "format/readers/joined_lines.h"

namespace spool {

PipeLoader::PipeLoader(const Parts& parts, ProgramLoadSink& command)
    : RecordLoader(parts),
      command_(command),
      gets_all_(!options_.program.batches() &&
                (options_.tracks_files() ? options_.settle_ms.has_value() : !options_.live_pipe)) {
  // The pattern was checked with the options.
  if (options_.pipes_records)
    record_start_ = Regex::compile(*options_.framing.record_start, "--record-start").value();
}

void PipeLoader::begin_input(const std::string& path, const InputFile& file, Purpose purpose) {
  RecordLoader::begin_input(path, file, purpose);
  long_line_bytes_ = 0;
  joined_ = {};
}

/// Sends a record of --record-start only once it is complete. Lines that
/// follow no match do not wait, because the pattern may be meant for the command's output alone.
std::optional<LineSpan> PipeLoader::feed_joined(std::string_view text, bool eof) {
  const std::size_t most = line_bytes_max_;
  while (joined_.bytes < text.size() || !eof) {
    const std::size_t end = text.find('\n', joined_.bytes);
    const std::string_view line = text.substr(joined_.bytes, end - joined_.bytes);
    if (joined_.bytes + line.size() > most) break;
    if (end == text.npos && !eof) return LineSpan();
    if (starts_record(*record_start_, line) != (joined_.count == 0)) break;
    joined_ = {end == text.npos ? text.size() : end + 1, joined_.count + 1};
  }
  const LineSpan lines = std::exchange(joined_, {});
  text = text.substr(0, lines.count > 0 ? lines.bytes : text.find('\n') + 1);
  if (lines.count < 2 || !options_.program.batches()) return command_.send_lines(text, most, now_);
  return command_.send_joined(text, lines.count, now_);
}

/// Sends some lines from the front of `text`, or else a part of one that need not wait for its end.
std::optional<LineSpan> PipeLoader::feed(std::string_view text, std::size_t line_max, bool eof) {
  const bool is_unprocessed = !target_.numbers || !target_.numbers->is_ahead();
  auto lines = record_start_ && !gets_all_ && is_unprocessed
                   ? feed_joined(text, eof)
                   : command_.send_lines(text, line_max, now_);
  if (lines && lines->count == 0) {
    if (!eof && (!gets_all_ || long_line_bytes_ + text.size() <= kWitnessedLineMax))
      return LineSpan();
    lines = command_.send_unended(text, !eof);
  }
  if (lines && is_unprocessed) run_has_text_ = true;
  return lines;
}

/// Applies --skip-lines. Returns false if the text ends before the last of those lines.
Result<bool> PipeLoader::skip_first_lines(std::string_view text, bool eof,
                                          ParseProgress& progress) {
  const std::int64_t skip_lines = purpose_ == Purpose::kArchive ? 0 : options_.framing.skip_lines;
  for (ParsedRecord none; framer_.position().first < skip_lines;) {
    TRY_ASSIGN(const Framer::Step step, framer_.next(text.substr(progress.used), eof, none));
    if (step.got != Framer::Got::kSkipped) return false;
    progress.used += step.consumed;
    progress.set_boundary(framer_);
  }
  return true;
}

Result<bool> PipeLoader::parse_records(std::string_view text, bool eof, ParseProgress& progress) {
  if (purpose_ == Purpose::kSkip) return RecordLoader::parse_records(text, eof, progress);
  TRY_ASSIGN(const bool skipped, skip_first_lines(text, eof, progress));
  if (!skipped) return true;
  while (progress.used < text.size() || (eof && (long_line_bytes_ > 0 || !framer_.at_record()))) {
    TRY(stop_if_caught_up());
    const std::string_view rest = text.substr(progress.used);
    const std::size_t most =
        gets_all_ || rest.size() <= line_bytes_max_ ? SIZE_MAX : line_bytes_max_;
    const std::size_t invalid = framer_.invalid.find(rest);
    const std::string_view valid =
        invalid == rest.npos ? rest : rest.substr(0, rest.substr(0, invalid).rfind('\n') + 1);
    const bool is_invalid = valid.empty() && !rest.empty();
    if (!framer_.at_record() || is_invalid || (most != SIZE_MAX && rest.find('\n') > most)) {
      // The framer rejects a line that has an invalid character or exceeds the limit.
      const std::size_t before = progress.used;
      if (auto goes_on = parse_next(rest, eof, progress); goes_on != true) return goes_on;
      if (is_invalid && progress.used == before) break;  // Its end is still to come.
      continue;
    }
    const auto lines = feed(valid, most, eof || valid.size() < rest.size());
    if (!lines) return false;
    progress.used += lines->bytes;
    long_line_bytes_ += lines->bytes;
    if (lines->count == 0) break;
    framer_.count_lines(lines->count);
    long_line_bytes_ = 0;
    progress.has_record = true;
    progress.set_boundary(framer_);
  }
  return true;
}

bool PipeLoader::end_run(const Result<void>& read, std::string& dialect) {
  if (!std::exchange(run_has_text_, false)) return true;
  if (!read && !options_.program.batches()) command_.program().abandon(read.error());
  command_.program().end_run(options_.framing.mode == FramingOptions::Mode::kCsv);
  dialect = command_.file().dialect;
  waiter_.on_input();
  return !waiter_.must_stop();
}

bool PipeLoader::roll_back(const TrackedFile& file) {
  if (!RecordLoader::roll_back(file)) return false;
  run_has_text_ = false;
  return true;
}

}  // namespace spool
