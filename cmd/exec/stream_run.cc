#include "exec/stream_run.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool {
namespace {

constexpr std::size_t kInputBytesNarrow = std::size_t{64} << 10;
constexpr std::size_t kInputBytesWide = std::size_t{256} << 10;
constexpr std::size_t kAnswerBytesMax = std::size_t{384} << 20;
/// Of a command whose answers wait for those of another.
constexpr std::size_t kWaitingOutputMax = std::size_t{1} << 20;
/// A command with so much input before it is left alone for a moment, since it pays for waking us.
constexpr std::size_t kWellFedBytes = std::size_t{512} << 10;
constexpr int kWellFedMs = 2;

}  // namespace

StreamRun::StreamRun(CommandRunner& runner, std::size_t commands, std::string delimiter)
    : runner_(runner),
      delimiter_(std::move(delimiter)),
      workers_(commands),
      input_bytes_max_(kInputBytesNarrow) {}

std::string& StreamRun::input_for(const RecordView& record) {
  if (workers_.size() > 1)
    chosen_ = static_cast<std::uint32_t>(
        (record.key ? std::hash<std::string_view>()(*record.key) : turn_++) % workers_.size());
  return workers_[chosen_].input;
}

void StreamRun::add(int lane, PartitionId partition, const RecordView& record) {
  Worker& worker = workers_[chosen_];
  ++worker.sent;
  unanswered_bytes_ += sent_.emplace_back(record, lane, partition, chosen_).record.bytes();
  backlogged_ = worker.input.size() >= input_bytes_max_;
}

Result<void> StreamRun::pump(Worker& worker, std::int64_t attempt, bool reads) {
  if (!worker.command) {
    worker.ended = worker.input.empty() || failure_;
    if (worker.ended) return {};
    auto command = std::make_unique<Command>(runner_);
    TRY(command->start(Command::Output::kPipe, {attempt}));
    if (input_bytes_max_ == kInputBytesWide) command->widen_pipes();
    worker.command = std::move(command);
  }
  if (worker.ended) return {};
  Command& command = *worker.command;
  // First, so that all it wrote before its end is read below.
  const auto& end = command.poll();
  if (end && !failure_ && (end->status != 0 || !worker.input_closed)) {
    failure_ = end;
    stop(false);
  }
  worker.input.erase(0, command.write(worker.input));
  if (closing_ && worker.input.empty()) {
    command.close_input();
    worker.input_closed = true;
  }
  worker.well_fed = false;
  if (!reads) return {};
  worker.output.consume_front(std::exchange(worker.used, 0));
  TRY_ASSIGN(const std::size_t got, command.read(worker.output));
  worker.ended = end && got == 0;
  worker.well_fed = got > 0 && got < kInputBytesWide / 2 && !worker.input.empty() &&
                    command.unread() > kWellFedBytes;
  // The last line may lack its end, unless that is because the command died.
  if (worker.ended && !failure_ && !worker.output.empty() &&
      !worker.output.text().ends_with(delimiter_))
    worker.output.append(as_bytes(delimiter_));
  return {};
}

bool StreamRun::wants_output(const Worker& worker) const {
  const Worker* const next = unanswered() == 0 ? nullptr : &workers_[oldest().worker];
  return next == nullptr || next == &worker || next->ended || failure_ ||
         worker.output.size() - worker.used < kWaitingOutputMax;
}

Result<void> StreamRun::take_answers(const OnAnswer& on_answer) {
  while (unanswered() > 0) {
    const Sent& sent = oldest();
    Worker& worker = workers_[sent.worker];
    const std::string_view text = worker.output.text().substr(worker.used);
    const std::size_t end = delimiter_.size() == 1 ? text.find(delimiter_.front(), worker.searched)
                                                   : text.find(delimiter_, worker.searched);
    if (end == std::string_view::npos) {
      worker.searched = text.size() - std::min(text.size(), delimiter_.size() - 1);
      if (text.size() <= kAnswerBytesMax) break;
      return fail(Errc::kTooLarge,
                  fmt::format("--stream: an answer is longer than {} MiB", kAnswerBytesMax >> 20));
    }
    TRY(on_answer(sent, text.substr(0, end)));
    worker.used += end + delimiter_.size();
    worker.searched = 0;
    ++worker.answered;
    unanswered_bytes_ -= sent.record.bytes();
    ++answered_;
  }
  // Seldom enough that few records are moved.
  if (answered_ >= unanswered())
    sent_.erase(sent_.begin(),
                sent_.begin() + static_cast<std::ptrdiff_t>(std::exchange(answered_, 0)));
  return {};
}

bool StreamRun::printed_too_much() const {
  // What a failing command prints last may be its complaint.
  return !failure_ && std::ranges::any_of(workers_, [](const Worker& worker) {
    return worker.answered == worker.sent && worker.used < worker.output.size();
  });
}

Result<void> StreamRun::pump(std::int64_t attempt, const OnAnswer& on_answer) {
  for (Worker& worker : workers_) {
    TRY(pump(worker, attempt, on_answer && wants_output(worker)));
  }
  if (on_answer) TRY(take_answers(on_answer));
  backlogged_ = std::ranges::any_of(
      workers_, [&](const Worker& w) { return w.input.size() >= input_bytes_max_; });
  ended_ = (closing_ || failure_) && on_answer && std::ranges::all_of(workers_, &Worker::ended);
  return {};
}

bool StreamRun::has_read_all() const {
  // The others may be held up by the one whose answer is next.
  return unanswered() == 0 ? std::ranges::all_of(workers_, &Worker::has_read_all)
                           : workers_[oldest().worker].has_read_all();
}

bool StreamRun::reads_ahead() {
  bool ahead = false;
  for (Worker& worker : workers_) {
    const std::string_view waiting = worker.output.text().substr(worker.used);
    const std::int64_t printed = worker.answered + std::ranges::count(waiting, delimiter_.back());
    const std::int64_t before = std::exchange(worker.sent_before, worker.sent);
    if (printed < before && worker.sent > before && worker.has_read_all()) ahead = true;
  }
  return ahead;
}

void StreamRun::widen_pipes() {
  if (std::exchange(input_bytes_max_, kInputBytesWide) == kInputBytesWide) return;
  for (const Worker& worker : workers_)
    if (worker.command) worker.command->widen_pipes();
}

void StreamRun::stop(bool timed_out) {
  for (const Worker& worker : workers_)
    if (worker.command) worker.command->stop(timed_out);
}

void StreamRun::prepare_wait(WaitSet& wait, bool reads) const {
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
