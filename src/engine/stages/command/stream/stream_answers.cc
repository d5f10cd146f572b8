#include "engine/stages/command/stream/stream_answers.h"

#include <utility>

#include "base/json_splitter.h"
#include "engine/stages/command/command_output.h"
#include "engine/stages/failures/failure_hints.h"

namespace spool {
namespace {

/// A reader of the results that reads nothing for this long counts as blocked.
constexpr std::int64_t kReaderBlockedMs = 5000;

ResultOrigin origin_of(const StreamRun::Sent& sent) {
  return {sent.assignment_id, sent.record.offset, &sent.record, sent.partition};
}

}  // namespace

StreamAnswers::StreamAnswers(RunnerContext& context, ResultTransaction& results)
    : delimiter(context.rules.delimiter),
      context_(context),
      results_(results),
      options_(context.rules.options) {
  if (!options_.to) context.printed->never_block();
}

Result<void> StreamAnswers::open() {
  if (options_.to && !framer_) {
    TRY_ASSIGN(framer_, results_.records.framer());
  }
  return {};
}

Result<void> StreamAnswers::check(const InputRecord& record) const {
  const RunnerOptions& rules = context_.rules;
  if (rules.json) return {};
  const std::size_t size = record.text.size() + record.ending.size();
  // A longer delimiter may begin in the text and end after it.
  std::size_t end = delimiter.size() == 1
                        ? record.text.find(delimiter.front())
                        : std::string(record.text).append(record.ending).find(delimiter);
  if (end == std::string_view::npos && record.ending.empty())
    return fail(Errc::kUsage, "the format must end with a newline");
  end = std::min(end, record.text.size());
  if (end + delimiter.size() < size)
    return fail(Errc::kInvalid, "the record contains the delimiter",
                {std::string(rules.framing_advice)});
  if (rules.is_blank && rules.is_blank(record))
    return fail(Errc::kInvalid,
                "the value is empty or null, which as an output line means no result",
                {"rewrite the command for -J, which passes whole records as JSON"});
  return {};
}

Result<void> StreamAnswers::print(const StreamRun::Sent& sent, std::string_view answer) {
  // After a failure, answers come again and are skipped. But the last line that was printed may
  // have been the command's error message, so a different answer to that record is printed.
  const std::pair now(sent.record.offset, std::hash<std::string_view>()(answer));
  const auto [last, first] = printed_.try_emplace(sent.assignment_id, now);
  if (!first && (now.first < last->second.first || now == last->second)) return {};
  last->second = now;
  std::string& out = context_.printed->text();
  if (!context_.rules.json || !answer.starts_with('[')) {
    out.append(answer) += delimiter;
    context_.counters().process(0, 1);
    return {};
  }
  for (JsonSplitter splitter(answer.size() + 1);;) {
    const JsonSplitter::Step step = splitter.next(answer, true);
    if (step.kind == JsonSplitter::Kind::kEnd) return {};
    if (step.kind == JsonSplitter::Kind::kUnclosed)
      return fail(Errc::kInvalid, "the JSON array has no closing ']'");
    if (step.kind == JsonSplitter::Kind::kPiece) {
      out.append(step.text) += '\n';
      context_.counters().process(0, 1);
    }
    answer.remove_prefix(step.consumed);
  }
}

/// Adds the records of a JSON answer. Unless `send` is set, an answer of several records is first
/// validated as a whole.
Result<void> StreamAnswers::add_json(const StreamRun::Sent& sent, std::string_view answer,
                                     bool send) {
  using Pass = ResultBuilder::Pass;
  framer_->begin_file({});
  if (framer_->take_json_line(answer, parsed_))
    return results_.records.add(parsed_, *framer_, origin_of(sent), Pass::kAdd);
  for (std::string_view rest = answer;;) {
    TRY_ASSIGN(const Framer::Step step, framer_->next(rest, true, parsed_));
    if (step.got == Framer::Got::kEnd) return send ? Result<void>() : add_json(sent, answer, true);
    send = send || step.consumed == answer.size();
    if (step.got == Framer::Got::kRecord)
      TRY(results_.records.add(parsed_, *framer_, origin_of(sent),
                               send ? Pass::kAdd : Pass::kValidate));
    rest.remove_prefix(step.consumed);
  }
}

Result<void> StreamAnswers::add(const StreamRun::Sent& sent, std::string_view answer) {
  if (sent.bypasses)
    return results_.records.add_tombstone(origin_of(sent), ResultBuilder::Pass::kAdd);
  if (answer.empty()) return {};
  if (!options_.to) return print(sent, answer);
  if (framer_->json() != nullptr) return add_json(sent, answer, !options_.dead_letter);
  // The next lines would answer other records, so --dead-letter cannot go on after this one.
  const bool opens_json = (answer == "{" || answer == "[") &&
                          sent.input_bytes > 2 * static_cast<std::size_t>(sent.count);
  if (!std::exchange(has_answered_, true) && opens_json && context_.rules.framing.assumes_lines()) {
    Error error = indented_output_error(context_.rules);
    if (options_.dead_letter) error.code = Errc::kUsage;
    return fail(std::move(error));
  }
  const ResultOrigin origin = origin_of(sent);
  TRY_ASSIGN(const bool added, results_.records.add_value(answer, origin));
  if (added) {
    framer_->count_lines(1);
    return {};
  }
  TRY(framer_->take_line(answer, parsed_));
  return results_.records.add(parsed_, *framer_, origin);
}

Result<LineSpan> StreamAnswers::add_lines(const StreamRun::Sent& sent, std::string_view text) {
  if (!options_.to) return LineSpan();
  TRY_ASSIGN(const LineSpan lines, results_.records.add_lines(text, sent.count, origin_of(sent)));
  framer_->count_lines(lines.count);
  has_answered_ = has_answered_ || lines.count > 0;
  return lines;
}

Result<void> StreamAnswers::flush() {
  if (options_.to) return {};
  context_.printed->note_records(context_.counters().totals().written);
  if (context_.printed->flush()) return {};
  return fail(system_error(context_.printed->problem(), "cannot write to stdout"));
}

Result<bool> StreamAnswers::delivered(bool ended) {
  if (options_.to) return true;
  const bool gone = context_.delivery->reader_gone();
  const bool drained = context_.printed->drained();
  const std::int64_t read_bytes = context_.delivery->taken();
  const bool all = drained && read_bytes >= context_.delivery->written();
  if (std::exchange(reader_bytes_, read_bytes) != read_bytes || all)
    reader_progress_ms_ = steady_ms();
  blocked_ = steady_ms() - reader_progress_ms_ >= kReaderBlockedMs;
  if (all) return true;
  if (gone) return fail(system_error(EPIPE, "cannot write to stdout"));
  // A reader that has not begun may be waiting for spool to exit. Only a pipe shows that.
  if (signal_overdue() || (blocked_ && read_bytes <= 0 && ended && context_.delivery->is_pipe()))
    return fail(program_failure("the downstream process does not read the results"));
  return false;
}

}  // namespace spool
