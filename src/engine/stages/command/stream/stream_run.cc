#include "engine/stages/command/stream/stream_run.h"

#include <algorithm>
#include <charconv>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "engine/stages/failures/failure_hints.h"
#include "runtime/write_all.h"

namespace spool {
namespace {

constexpr std::size_t kInputBytesNarrow = std::size_t{64} << 10;
constexpr std::size_t kInputBytesWide = std::size_t{256} << 10;
constexpr std::size_t kAnswerBytesMax = std::size_t{384} << 20;
/// This much output is buffered for a command whose answers wait for those of another.
constexpr std::size_t kWaitingOutputMax = std::size_t{1} << 20;
/// A command with this much unread input is left alone for a moment, since waking spool slows it.
constexpr std::size_t kWellFedBytes = std::size_t{512} << 10;
/// A command that flushes each answer wakes spool far more often, so a smaller backlog suffices.
constexpr std::int64_t kWellFedRecords = 256;
constexpr std::size_t kFlushedBytesMax = std::size_t{16} << 10;
constexpr int kWellFedMs = 1;

}  // namespace

StreamRun::StreamRun(Options options)
    : options_(std::move(options)),
      workers_(options_.commands),
      input_bytes_max_(kInputBytesNarrow) {}

void StreamRun::add(const InputRecord& record) {
  std::uint32_t chosen = 0;
  if (const auto& key = record.stored.key; workers_.size() > 1)
    chosen = static_cast<std::uint32_t>(
        (key ? std::hash<std::string_view>()(*key) : keyless_records_++) % workers_.size());
  std::string& input = workers_[chosen].input;
  if (options_.tagged) {
    const fmt::format_int tag(emitted_ + static_cast<std::int64_t>(unanswered()) + 1);
    input.append(tag.data(), tag.size()) += '\t';
  }
  input.append(record.text).append(record.ending);
  on_sent(sent_.emplace_back(record, options_.keeps_values), chosen);
}

void StreamRun::add(const InputLines& lines) {
  CHECK(workers_.size() == 1 && !options_.tagged && !options_.keeps_values);
  Worker& worker = workers_.front();
  const bool direct = worker.command && !worker.ended && worker.input.empty() &&
                      lines.text.size() >= kInputBytesNarrow;
  worker.input.append(lines.text.substr(direct ? worker.command->write(lines.text) : 0));
  on_sent(sent_.emplace_back(lines), 0);
}

void StreamRun::add_bypassing(const InputRecord& record) {
  Sent& sent = sent_.emplace_back(record, false);
  sent.bypasses = true;
  sent.input_bytes = 0;
  sent.sent_ms = now_ms_;
  unanswered_bytes_ += sent.record.bytes();
  if (!options_.tagged) return;
  early_.emplace(emitted_ + static_cast<std::int64_t>(unanswered()), "");
  ++answers_;
}

void StreamRun::on_sent(Sent& sent, std::uint32_t chosen) {
  Worker& worker = workers_[sent.worker = chosen];
  worker.sent += sent.count;
  if (std::exchange(now_is_old_, false)) now_ms_ = steady_ms();
  sent.sent_ms = now_ms_;
  unanswered_bytes_ += sent.record.bytes() * static_cast<std::size_t>(sent.count);
  owed_bytes_ += sent.input_bytes;
  backlogged_ = worker.input.size() - worker.written >= input_bytes_max_;
}

Result<void> StreamRun::pump(Worker& worker, bool reads) {
  if (!worker.command) {
    worker.ended = (worker.input.empty() && !idle_) || failure_;
    if (worker.ended) return {};
    auto command = options_.make_process();
    JobVariables variables = options_.variables;
    variables.state = state_;
    TRY(command->start(Process::Output::kPipe, variables));
    if (input_bytes_max_ == kInputBytesWide) command->widen_pipes();
    worker.command = std::move(command);
  }
  if (worker.ended) return {};
  Process& command = *worker.command;
  // The exit is checked first, so that all that the command wrote before it is read below.
  const auto& end = command.poll();
  const bool ended_badly = end && (end->status != 0 || end->interrupted || !worker.input_closed);
  if (ended_badly && !failure_) {
    failure_ = end;
    stop(false);
  }
  worker.written += command.write(std::string_view(worker.input).substr(worker.written));
  if (2 * worker.written >= worker.input.size())
    worker.input.erase(0, std::exchange(worker.written, 0));
  if (closing_ && worker.input.empty()) {
    command.close_input();
    worker.input_closed = true;
  }
  worker.well_fed = false;
  if (!reads) return {};
  worker.output.consume_front(std::exchange(worker.used, 0));
  TRY_ASSIGN(const std::size_t got, command.read(worker.output));
  // What the command prints after it was told to stop is no answer.
  if (command.interrupted() || worker.stopped) worker.output.clear();
  if (worker.output.empty()) worker.searched = 0;
  worker.ended = end && got == 0;
  worker.well_fed = is_well_fed(worker, got);
  // The answer to the last record may lack its delimiter. Any other such line was cut off.
  const std::string_view text = worker.output.text();
  const bool ends_in_mid_line = worker.ended && !text.empty() && !text.ends_with(delimiter_);
  if (ends_in_mid_line && !failure_ &&
      worker.answered + std::ranges::count(text, delimiter_.back()) + 1 >= worker.sent)
    worker.output.append(as_bytes(delimiter_));
  return {};
}

/// Returns whether the command can work through a pause of spool, which has just read `got` bytes.
bool StreamRun::is_well_fed(const Worker& worker, std::size_t got) const {
  if (got == 0 || got >= kInputBytesWide / 2) return false;
  const bool flushes_backlog = got < kFlushedBytesMax && input_bytes_max_ == kInputBytesWide &&
                               worker.sent - worker.answered > kWellFedRecords;
  if (worker.input.empty()) return flushes_backlog;
  return worker.command->unread() > (flushes_backlog ? kInputBytesWide : kWellFedBytes);
}

bool StreamRun::wants_output(const Worker& worker) const {
  if (holds_answers_) return false;
  const Worker* const next = unanswered() == 0 ? nullptr : &workers_[oldest().worker];
  const bool waits_for_another = next != nullptr && next != &worker && !next->ended;
  return !waits_for_another || failure_ || worker.output.size() - worker.used < kWaitingOutputMax;
}

Result<std::optional<std::string_view>> StreamRun::next_line(Worker& worker) {
  const std::string_view text = worker.output.text().substr(worker.used);
  const std::size_t end = delimiter_.size() == 1 ? text.find(delimiter_.front(), worker.searched)
                                                 : text.find(delimiter_, worker.searched);
  if (end != std::string_view::npos) {
    worker.used += end + delimiter_.size();
    worker.searched = 0;
    return text.substr(0, end);
  }
  worker.searched = text.size() - std::min(text.size(), delimiter_.size() - 1);
  if (text.size() <= kAnswerBytesMax) return std::nullopt;
  return fail(Errc::kTooLarge,
              fmt::format("--stream: an output line is longer than {} MiB", kAnswerBytesMax >> 20));
}

/// Counts this many records of oldest() as answered.
void StreamRun::advance(std::int64_t answers) {
  Sent& sent = sent_[answered_];
  unanswered_bytes_ -= sent.record.bytes() * static_cast<std::size_t>(answers);
  const std::size_t bytes =
      sent.input_bytes * static_cast<std::size_t>(answers) / static_cast<std::size_t>(sent.count);
  sent.input_bytes -= bytes;
  owed_bytes_ -= bytes;
  emitted_ += answers;
  sent.record.offset = sent.record.offset + answers;
  sent.count -= answers;
  if (sent.count == 0) ++answered_;
}

/// Emits the answer to the oldest record.
Result<void> StreamRun::emit(std::string_view answer, const OnAnswer& on_answer) {
  TRY(on_answer(oldest(), answer));
  advance(1);
  return {};
}

Result<void> StreamRun::parse_tagged(Worker& worker, std::string_view line,
                                     const OnAnswer& on_answer) {
  const std::size_t digits = line.find_first_not_of("0123456789");
  if (digits == 0 || digits == std::string_view::npos || line[digits] != '\t') {
    (void)write_all(STDERR_FILENO, std::string(line) + '\n');
    return {};
  }
  std::int64_t tag = 0;  // It stays 0 if the number is too large.
  std::from_chars(line.data(), line.data() + digits, tag);
  const auto ahead = static_cast<std::size_t>(tag - emitted_ - 1);
  const bool repeated = tag > 0 && (tag <= emitted_ || early_.contains(tag));
  if (repeated || ahead >= unanswered() || &workers_[sent_[answered_ + ahead].worker] != &worker)
    return fail(program_failure(fmt::format("--tagged: the command has printed number {}{}",
                                            line.substr(0, std::min<std::size_t>(digits, 20)),
                                            repeated ? " twice" : ", which it was not given")));
  ++worker.answered;
  ++answers_;
  line.remove_prefix(digits + 1);
  if (ahead > 0) {
    unanswered_bytes_ += early_.emplace(tag, line).first->second.size();
    return {};
  }
  return emit(line, on_answer);
}

Result<void> StreamRun::parse_all_tagged(const OnAnswer& on_answer) {
  for (auto worker = workers_.begin(); worker != workers_.end();) {
    holds_answers_ = options_.is_full();
    if (holds_answers_) return {};
    if (!early_.empty() && early_.begin()->first == emitted_ + 1) {
      const auto answer = early_.extract(early_.begin());
      unanswered_bytes_ -= answer.mapped().size();
      TRY(emit(answer.mapped(), on_answer));
      continue;
    }
    TRY_ASSIGN(const auto line, next_line(*worker));
    if (line) TRY(parse_tagged(*worker, *line, on_answer));
    if (!line) ++worker;
  }
  return {};
}

Result<void> StreamRun::parse_answers(const OnAnswer& on_answer) {
  if (options_.tagged) TRY(parse_all_tagged(on_answer));
  while (!options_.tagged && unanswered() > 0) {
    if (oldest().bypasses) {
      TRY(emit({}, on_answer));
      ++answers_;
      continue;
    }
    Worker& worker = workers_[oldest().worker];
    if (oldest().count > 1 && worker.searched == 0) {
      TRY_ASSIGN(const LineSpan lines,
                 options_.on_lines(oldest(), worker.output.text().substr(worker.used)));
      worker.used += lines.bytes;
      worker.answered += lines.count;
      answers_ += lines.count;
      advance(lines.count);
      if (lines.count > 0) continue;
    }
    TRY_ASSIGN(const auto line, next_line(worker));
    if (!line) break;
    TRY(emit(*line, on_answer));
    ++worker.answered;
    ++answers_;
  }
  // Finished entries are erased only when they are half of all, so that few records are moved.
  if (answered_ >= unanswered())
    sent_.erase(sent_.begin(),
                sent_.begin() + static_cast<std::ptrdiff_t>(std::exchange(answered_, 0)));
  return {};
}

bool StreamRun::has_spare_output() const {
  return !options_.tagged && std::ranges::any_of(workers_, [](const Worker& worker) {
    return worker.answered == worker.sent && worker.used < worker.output.size();
  });
}

Result<void> StreamRun::pump(const OnAnswer& on_answer) {
  now_is_old_ = true;
  for (Worker& worker : workers_) {
    TRY(pump(worker, on_answer && wants_output(worker)));
  }
  if (on_answer) TRY(parse_answers(on_answer));
  backlogged_ = std::ranges::any_of(
      workers_, [&](const Worker& w) { return w.input.size() - w.written >= input_bytes_max_; });
  const bool emitted_all = on_answer && !holds_answers_;
  ended_ = (closing_ || failure_) && emitted_all && std::ranges::all_of(workers_, &Worker::ended);
  return {};
}

bool StreamRun::has_read_all() const {
  // The other commands may be held up by the one whose answer is next.
  return unanswered() == 0 ? std::ranges::all_of(workers_, &Worker::has_read_all)
                           : workers_[oldest().worker].has_read_all();
}

bool StreamRun::reads_ahead() {
  bool ahead = false;
  for (Worker& worker : workers_) {
    const std::string_view waiting = worker.output.text().substr(worker.used);
    const std::int64_t printed = worker.answered + std::ranges::count(waiting, delimiter_.back());
    const std::int64_t before = std::exchange(worker.sent_before, worker.sent);
    // A command that starts late reads the earlier record and the new one at once.
    const bool had_read_all = std::exchange(worker.had_read_all, worker.has_read_all());
    if (printed < before && worker.sent > before && had_read_all && worker.had_read_all)
      ahead = true;
  }
  return ahead;
}

void StreamRun::widen_pipes() {
  if (std::exchange(input_bytes_max_, kInputBytesWide) == kInputBytesWide) return;
  for (const Worker& worker : workers_)
    if (worker.command) worker.command->widen_pipes();
}

void StreamRun::stop(bool timed_out) {
  for (Worker& worker : workers_) {
    if (!worker.command) continue;
    worker.stopped = worker.stopped || !worker.command->poll();
    worker.command->stop(timed_out);
  }
}

void StreamRun::prepare_wait(WaitSet& wait, bool reads) const {
  const bool has_answer = holds_answers_ || (unanswered() > 0 && oldest().bypasses);
  if (has_answer && reads) wait.at_most(0);
  for (const Worker& worker : workers_) {
    if (!worker.command && !worker.input.empty() && !failure_) wait.at_most(0);
    if (!worker.command || worker.ended) continue;
    if (worker.well_fed) {
      wait.at_most(kWellFedMs);
      continue;
    }
    worker.command->prepare_wait(wait, !worker.input.empty(), reads && wants_output(worker));
    if (closing_ && !worker.input_closed && worker.input.empty()) wait.at_most(0);
  }
}

}  // namespace spool
