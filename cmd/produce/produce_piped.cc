/// How ProduceLoop gives text to the command of --pipe. That gets it byte for byte: lines and the
/// records of --record-start matter only as places where a run may end.

#include <fmt/format.h>

#include "format/readers/joined_lines.h"
#include "produce/produce_loop.h"

namespace spool {

/// Whether the command waits for the end of a standard input that -f would cut into runs.
bool ProduceLoop::pipes_open_input() const {
  return options_.piped && !options_.live_pipe && !options_.producer.transactional &&
         (options_.files.empty() || options_.files == std::vector<std::string>{"-"}) &&
         !input_.reads_file();
}

std::string ProduceLoop::following_hint() const {
  return fmt::format("with -f{}, results are stored as input arrives, and totals are per run",
                     options_.files.empty() ? "" : " in place of '-'");
}

/// As feed_lines(), but takes a record of --record-start only once it is complete. Lines that
/// follow no match do not wait, because the pattern may be meant for the command's output alone.
std::optional<LineSpan> ProduceLoop::feed_joined(std::string_view text, bool eof) {
  const std::size_t most = line_bytes_max();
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
  if (lines.count < 2 || !options_.program.batched) return feed_lines(text, most);

  // A batch counts it as one record, which has the position of its last line.
  InputSource source = next_source(framer_.position().first + 1);
  source.origin.offset = source.origin.offset + (lines.count - 1);
  program_text_ = text.substr(0, text.size() - (text.ends_with('\n') ? 1 : 0));
  program_headers_.clear();
  const InputQueue::Partition& all = program_->input()[0];
  const RecordView stored{all.end, options_.shape.timestamp.value_or(now_), std::nullopt,
                          program_text_, &program_headers_};
  if (!program_->add({0, all.at, stored, text, {}, std::nullopt, std::nullopt}, source))
    return std::nullopt;
  if (numbers_) numbers_->advance(lines.count);
  return lines;
}

Result<ProduceLoop::Flow> ProduceLoop::take_piped(std::string_view text, bool eof, Taken& taken) {
  const std::int64_t skip_lines = purpose_ == Purpose::kArchive ? 0 : options_.framing.skip_lines;
  for (ParsedRecord none; framer_.position().first < skip_lines;) {
    TRY_ASSIGN(const Framer::Step step, framer_.next(text.substr(taken.used), eof, none));
    if (step.got != Framer::Got::kSkipped) return Flow::kOn;
    taken.used += step.consumed;
    taken.accounted += step.consumed;
    taken.has_header = true;
    taken.settle(framer_);
  }
  const bool gets_all =
      !options_.program.batched && (loader_ ? options_.settle_ms.has_value() : !options_.live_pipe);
  while (taken.used < text.size() || (eof && (long_line_bytes_ > 0 || !framer_.at_record()))) {
    TRY(stop_if_failed_here());
    const std::string_view rest = text.substr(taken.used);
    const bool is_new = !numbers_ || !numbers_->is_ahead();
    const std::size_t most =
        gets_all || rest.size() <= line_bytes_max() ? SIZE_MAX : line_bytes_max();
    if (!framer_.at_record() || (most != SIZE_MAX && rest.find('\n') > most)) {
      TRY_ASSIGN(const Flow flow, reject_long_line(rest, eof, taken));
      if (flow == Flow::kStop) return flow;
      continue;
    }
    auto lines =
        record_start_ && !gets_all && is_new ? feed_joined(rest, eof) : feed_lines(rest, most);
    if (!lines) return Flow::kStop;
    if (lines->count == 0) {
      const bool goes_on = !eof;
      if (goes_on && (!gets_all || long_line_bytes_ + rest.size() <= kWitnessedLineMax)) break;
      if (!program_->add_unended(rest, goes_on, next_source(framer_.position().first + 1)))
        return Flow::kStop;
      lines = {rest.size(), goes_on ? 0 : 1};
      if (numbers_) numbers_->advance(lines->count);
    }
    run_has_text_ = run_has_text_ || is_new;
    taken.used += lines->bytes;
    long_line_bytes_ += lines->bytes;
    if (lines->count == 0) break;
    note_taken(lines->count);
    framer_.count_lines(lines->count);
    taken.accounted += std::exchange(long_line_bytes_, 0);
    taken.has_record = true;
    taken.settle(framer_);
  }
  return Flow::kOn;
}

}  // namespace spool
