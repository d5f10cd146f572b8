#include "pipeline/stream_answers.h"

#include "base/json_splitter.h"

namespace spool {
namespace {

/// A reader of the results that takes nothing for so long is blocked.
constexpr std::int64_t kReaderBlockedMs = 5000;

}  // namespace

StreamAnswers::StreamAnswers(SinkContext& context, Results& results)
    : delimiter(context.options.json || context.options.format ? "\n" : context.options.delimiter),
      context_(context),
      results_(results),
      options_(context.options.group) {
  if (!options_.to) context.output.never_block();
}

Result<void> StreamAnswers::open() {
  if (options_.to && !framer_) {
    TRY_ASSIGN(framer_, results_.framer());
  }
  return {};
}

Result<void> StreamAnswers::check(const RecordView& record, std::string_view text) const {
  const ConsumeOptions& options = context_.options;
  if (options.json) return {};
  const std::size_t end =
      delimiter.size() == 1 ? text.find(delimiter.front()) : text.find(delimiter);
  const bool empty =
      !options.format && (record.value ? record.value->empty() : options.null_marker.empty());
  // The empty lines of a file reach the program as they would through a pipe.
  if (((end != 0 && !empty) || context_.reads_files()) && end != std::string_view::npos &&
      end + delimiter.size() == text.size())
    return {};
  if (context_.reads_files()) return fail(Errc::kInvalid, "the record has several lines");
  if (end == std::string_view::npos)
    return fail(Errc::kInvalid, "the format must end with a newline");
  return fail(
      Errc::kInvalid,
      end + delimiter.size() < text.size()
          ? "the record contains the delimiter; use -J, or -0 if no record contains a NUL byte"
          : "the value is empty or null, which as an answer means no result; use -J");
}

Result<void> StreamAnswers::print(const StreamRun::Sent& sent, std::string_view answer) {
  // After a failure, answers come again. But the last line may have been the command's complaint.
  const std::pair now(sent.record.offset, std::hash<std::string_view>()(answer));
  const auto [last, first] = printed_.try_emplace(sent.lane, now);
  if (!first && (now.first < last->second.first || now == last->second)) return {};
  last->second = now;
  std::string& out = context_.output.text();
  if (!context_.options.json || !answer.starts_with('[')) {
    out.append(answer) += delimiter;
    context_.account().process(0, 1);
    return {};
  }
  for (JsonSplitter splitter(answer.size() + 1);;) {
    const JsonSplitter::Step step = splitter.next(answer, true);
    if (step.kind == JsonSplitter::Kind::kEnd) return {};
    if (step.kind == JsonSplitter::Kind::kUnclosed)
      return fail(Errc::kInvalid, "the JSON array has no closing ']'");
    if (step.kind == JsonSplitter::Kind::kPiece) {
      out.append(step.text) += '\n';
      context_.account().process(0, 1);
    }
    answer.remove_prefix(step.consumed);
  }
}

/// Unless it is to `send`, it only validates, but for an answer that is one record.
Result<void> StreamAnswers::add_json(const StreamRun::Sent& sent, std::string_view answer,
                                     bool send) {
  Results::Origin origin{sent.partition, &sent.record, sent.lane, sent.record.offset};
  framer_->begin_file({});
  for (std::string_view rest = answer;;) {
    TRY_ASSIGN(const Framer::Step step, framer_->next(rest, true, parsed_));
    if (step.got == Framer::Got::kEnd) return send ? Result<void>() : add_json(sent, answer, true);
    send = send || step.consumed == answer.size();
    origin.same_key = !parsed_.key_given || parsed_.key == sent.record.key;
    if (step.got == Framer::Got::kRecord) TRY(results_.add(parsed_, *framer_, origin, send));
    rest.remove_prefix(step.consumed);
  }
}

Result<void> StreamAnswers::take(const StreamRun::Sent& sent, std::string_view answer) {
  if (answer.empty()) return {};
  if (!options_.to) return print(sent, answer);
  if (framer_->json() != nullptr) return add_json(sent, answer, !options_.dead_letter);
  const Results::Origin origin{sent.partition, &sent.record, sent.lane, sent.record.offset};
  TRY_ASSIGN(const bool added, results_.add_plain(answer, origin));
  if (added) {
    framer_->count_lines(1);
    return {};
  }
  TRY(framer_->take_line(answer, parsed_));
  return results_.add(parsed_, *framer_, origin);
}

Result<void> StreamAnswers::flush() {
  if (options_.to) return {};
  context_.output.note_records(context_.account().totals().written);
  if (context_.output.flush()) return {};
  return fail(system_error(context_.output.problem(), "cannot write to stdout"));
}

Result<bool> StreamAnswers::delivered(bool ended) {
  if (options_.to) return true;
  const bool gone = context_.delivery.reader_gone();
  const bool drained = context_.output.drained();
  const std::int64_t taken = context_.delivery.taken();
  const bool all = drained && taken >= context_.delivery.written();
  if (std::exchange(taken_, taken) != taken || all) taken_ms_ = steady_ms();
  blocked_ = steady_ms() - taken_ms_ >= kReaderBlockedMs;
  if (all) return true;
  if (gone) return fail(system_error(EPIPE, "cannot write to stdout"));
  // One that has not begun may be waiting for spool to exit.
  if (signal_overdue() || (blocked_ && taken <= 0 && ended))
    return fail(Errc::kCancelled, "the downstream process does not read the results");
  return false;
}

}  // namespace spool
