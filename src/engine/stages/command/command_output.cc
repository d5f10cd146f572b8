#include "engine/stages/command/command_output.h"

#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>

#include "format/readers/indented_json.h"
#include "runtime/write_all.h"

namespace spool {

Error indented_output_error(const RunnerOptions& rules) {
  return {.code = Errc::kInvalid,
          .context = fmt::format("{}: the command prints indented JSON, and each line would become "
                                 "a record",
                                 rules.options.flag()),
          .hints = {"make it print one line for each value, as with jq -c",
                    std::string(rules.framing.lines_hint)}};
}

Result<void> CommandOutput::begin() {
  TRY_ASSIGN(framer_, records_.framer());
  if (rules_.on_skip && pass_ == ResultBuilder::Pass::kAdd)
    framer_->on_skip = std::bind_front(&ResultBuilder::skip, &records_, origin_.offset);
  const auto dialect = rules_.dialect ? rules_.dialect(origin_.offset) : RunnerOptions::Dialect();
  if (!dialect.continued) framer_->csv().inherited = dialect.text;
  framer_->begin_file(std::string(rules_.options.flag()));
  if (!dialect.continued || dialect.text.empty()) return {};
  framer_->resume(kAfterCsvHeader, dialect.text);
  header_ = dialect.text.substr(dialect.text.find('\n') + 1);
  return {};
}

Result<void> CommandOutput::parse(Buffer& text, bool eof) {
  // No output is not an empty record.
  if (!framer_ && text.empty())
    return eof ? records_.add_no_output(origin_, pass_) : Result<void>();
  if (!framer_) TRY(begin());
  std::string_view rest = text.text();
  // Only produce has an option that accepts the lines.
  const bool passes_lines_on = records_.has_fragment_input() && rules_.framing.lines_hint.empty();
  if (may_be_indented_ && !passes_lines_on) {
    const std::optional<bool> is_indented = begins_indented_json(rest);
    if (!is_indented && !eof) return {};
    may_be_indented_ = false;
    if (is_indented == true) return fail(indented_output_error(rules_));
  }
  // A command may print its own header in every run.
  if (!header_.empty()) {
    if (rest.size() <= header_.size() && !eof) return {};
    if (rest == header_ || rest.starts_with(header_ + '\n') || rest.starts_with(header_ + '\r'))
      framer_->resume({}, {});
    header_.clear();
  }
  // A broker's refusal of a block could not be traced to the one record of a command.
  const bool in_blocks = rules_.options.pipes() || rules_.options.batch > 1;
  for (ParsedRecord record;;) {
    if (in_blocks && !mid_record_ && framer_->at_record()) {
      TRY_ASSIGN(const LineSpan lines, records_.add_lines(rest, INT64_MAX, origin_, pass_));
      if (lines.count > 0) framer_->count_lines(lines.count);
      rest.remove_prefix(lines.bytes);
    }
    TRY_ASSIGN(const Framer::Step step, framer_->next(rest, eof, record));
    if (step.got == Framer::Got::kRecord) TRY(records_.add(record, *framer_, origin_, pass_));
    rest.remove_prefix(step.consumed);
    mid_record_ = step.got == Framer::Got::kNeedMore;
    if (mid_record_ || step.got == Framer::Got::kEnd) break;
  }
  text.consume_front(text.size() - rest.size());
  if (!eof) return {};
  if (rules_.keep_dialect && pass_ == ResultBuilder::Pass::kAdd)
    rules_.keep_dialect(origin_.offset, framer_->dialect());
  return {};
}

Result<void> print_captured_output(Process& command, bool raw, bool cut_off) {
  for (Buffer text;;) {
    TRY_ASSIGN(const std::size_t got, command.read(text));
    if (got == 0) return {};
    std::string_view piece = text.text();
    if (cut_off) {
      const std::size_t end = piece.substr(piece.size() - got).rfind('\n');
      if (end == std::string_view::npos) continue;
      piece.remove_suffix(got - end - 1);
    }
    if (!(raw ? write_all(STDOUT_FILENO, piece) : write_shown(piece)))
      return fail(system_error(errno, "cannot write to stdout"));
    text.consume_front(piece.size());
  }
}

}  // namespace spool
