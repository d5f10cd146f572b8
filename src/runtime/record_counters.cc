#include "runtime/record_counters.h"

#include <algorithm>
#include <csignal>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "backend/signals.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/signals_blocked.h"

namespace spool {
namespace {

/// Reports come at growing intervals, so that a service's log stays readable.
constexpr std::int64_t kFirstTallyMs = 5000;
constexpr std::int64_t kLongestTallyMs = 300'000;

/// RecordCounters::Cause indexes these. A tally has at least two records, so all are plural.
constexpr auto kTallyTexts = std::to_array<std::string_view>({
    "skipped {} values that are not JSON",
    "skipped {} values on which --where or --jq failed",
    "--csv '*' skipped {} values that are not JSON objects",
    "{} records that the schema cannot decode were skipped",
    "--last-per-key skipped {} records without a key",
    "{} bad records were skipped",
    "{} records were dead-lettered",
    "{} records were deleted before they were read",
});

/// The active counters are those between begin() and end().
std::mutex active_counters_mutex;
std::shared_ptr<RecordCounters> active_counters;

sigset_t summary_signal() {
  sigset_t set;
  ::sigemptyset(&set);
  ::sigaddset(&set, SIGUSR1);
  return set;
}

/// A skip is an event if an option has requested it, and otherwise a warning.
Level level_of(RecordCounters::Cause cause) {
  const bool requested = cause == RecordCounters::Cause::kUndecodable ||
                         cause == RecordCounters::Cause::kBadInput ||
                         cause == RecordCounters::Cause::kDeadLetter;
  return requested ? Level::kEvent : Level::kWarning;
}

/// Returns the error with which --strict stops the command.
Unexpected strict_stop(Error error, Hints remedy = {}) {
  error.context += "; stopping here (--strict)";
  if (remedy.empty()) remedy = {"to accept the loss, run the command once without --strict"};
  error.hints.insert(error.hints.end(), remedy.begin(), remedy.end());
  return fail(std::move(error));
}

}  // namespace

void RecordCounters::begin(Options options) {
  options_ = std::move(options);
  if (const std::lock_guard guard(active_counters_mutex); !time_is_simulated())
    active_counters = shared_from_this();
  answers_signal_ = options_.print_summary || options_.has_program;
  if (!answers_signal_) return;
  const sigset_t set = summary_signal();
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
  start_thread();
}

void RecordCounters::end() {
  const std::lock_guard guard(active_counters_mutex);
  const std::shared_ptr<RecordCounters> counters = std::exchange(active_counters, nullptr);
  if (!counters) return;
  counters->stop_thread();
  counters->report_tallies(true);
  if (counters->options_.print_summary) counters->print_summary();
}

void RecordCounters::on_first_record() {
  reported_first_record_ = true;
  reporter_.note(JobFact::kHasReadRecords);
}

Result<void> RecordCounters::skip(Cause cause, Error why) {
  if (options_.strict)
    return strict_stop(std::move(why), {"to skip such records, run the command without --strict"});
  skipped_.add(1);
  report_or_tally(cause, 1, why.summary() + "; skipped", why.hints, false);
  return {};
}

Result<void> RecordCounters::lose(const std::string& partition, Offset from, Offset to,
                                  const std::string& message) {
  const auto [last, first] = last_losses_.try_emplace(partition, from, from);
  auto& [begin, end] = last->second;
  // A reader that starts over finds the same gap again.
  const bool continues = from >= begin && from <= end;
  if (continues) from = end;
  if (from >= to) return {};
  if (options_.strict)
    return strict_stop({Errc::kOutOfRange, 0,
                        fmt::format("{}: offsets {} to {} were deleted before they were read",
                                    partition, from.value(), to.value() - 1)});
  if (!continues) begin = from;
  end = to;
  lost_.add(to - from);
  if (!message.empty()) report_or_tally(Cause::kLost, to - from, message, {}, first);
  return {};
}

Result<void> RecordCounters::lose_stored(const std::string& partition, Offset from, Offset to) {
  const std::lock_guard guard(active_counters_mutex);
  if (!active_counters) return {};
  if (active_counters->strict())
    return strict_stop({Errc::kOutOfRange, 0,
                        fmt::format("{}: the stored offsets {} to {} are damaged or missing",
                                    partition, from.value(), to.value() - 1)});
  // Each appender of the partition may find the same damage.
  if (active_counters->stored_losses_.emplace(partition, from).second)
    active_counters->stored_lost_.add(to - from);
  return {};
}

Result<void> RecordCounters::skip_file(Diagnostic what, Hints remedy) {
  if (options_.strict)
    return strict_stop(
        {.code = Errc::kInvalid, .context = std::move(what.text), .hints = std::move(what.hints)},
        std::move(remedy));
  files_.add(1);
  reporter_.report(what);
  return {};
}

Result<void> RecordCounters::lose_file(Diagnostic what) {
  TRY(skip_file(std::move(what)));
  files_lost_.add(1);
  return {};
}

void RecordCounters::report_or_tally(Cause cause, std::int64_t records, std::string message,
                                     Hints hints, bool at_once) {
  const std::lock_guard guard(mutex_);
  Tally& tally = tallies_.at(static_cast<std::size_t>(cause));
  at_once = at_once || options_.verbose || tally.count == 0;
  tally.count += records;
  if (at_once) {
    tally.reported += records;
    return reporter_.report({level_of(cause), std::move(message), std::move(hints)});
  }
  tally.last = std::move(message);
  start_thread();
}

void RecordCounters::report_tallies(bool ended) {
  const std::lock_guard guard(mutex_);
  for (std::size_t i = 0; i < tallies_.size(); ++i) {
    Tally& tally = tallies_[i];
    if (std::exchange(tally.reported, tally.count) == tally.count) continue;
    // The command prints that total itself, without the dead letters that it has rolled back.
    if (ended && static_cast<Cause>(i) == Cause::kDeadLetter) continue;
    const std::string text = fmt::format(fmt::runtime(kTallyTexts.at(i)), tally.count);
    reporter_.report({level_of(static_cast<Cause>(i)),
                      ended ? text : fmt::format("{} so far; the last: {}", text, tally.last)});
  }
}

RecordCounters::Totals RecordCounters::totals() const {
  Totals t;
  const std::int64_t copied = copied_.get();
  t.written = copied + results_.get();
  t.processed = processed_.get() - dropped_.get();
  t.filtered = filtered_.get() + dropped_.get();
  t.dropped = dropped_.get();
  t.skipped = skipped_.get();
  t.dead_lettered = dead_lettered_.get();
  t.lost = lost_.get() + stored_lost_.get();
  t.files_skipped = files_.get();
  t.files_lost = files_lost_.get();
  t.read = copied + t.processed + t.filtered + t.skipped + t.dead_lettered;
  t.pending = counted_read_.get() - t.read;
  return t;
}

void RecordCounters::check_none_pending() const {
  CHECK(totals().pending == 0);
}

std::string summary_json(const RecordCounters::Totals& t) {
  return fmt::format(R"({{"read":{},"written":{},"filtered":{},"skipped":{},)"
                     R"("dead_lettered":{},"lost":{},"processed":{},"pending":{},)"
                     R"("files_skipped":{}}})",
                     t.read, t.written, t.filtered, t.skipped, t.dead_lettered, t.lost, t.processed,
                     std::max<std::int64_t>(t.pending, 0), t.files_skipped);
}

void RecordCounters::print_summary() const {
  options_.print_summary(summary_json(totals()) + '\n');
}

void RecordCounters::start_thread() {
  if (stop_fd_ >= 0 || time_is_simulated()) return;
  stop_fd_ = ::eventfd(0, EFD_CLOEXEC);
  if (stop_fd_ < 0) return;  // end() still reports everything.
  const SignalsBlocked blocked;
  thread_ = std::thread([this] {
    const sigset_t set = summary_signal();
    const int signals = answers_signal_ ? ::signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK) : -1;
    std::int64_t interval = kFirstTallyMs;
    std::int64_t reported = 0;
    for (std::int64_t due = steady_ms() + interval;;) {
      WaitSet wait;
      wait.add(stop_fd_);
      wait.add(signals);
      wait.at_most(due - steady_ms());
      wait.wait();
      if (wait.fds.front().revents != 0) break;
      if (signalfd_siginfo info{}; signals >= 0 && ::read(signals, &info, sizeof info) > 0) {
        const std::lock_guard guard(status_mutex_);
        if (print_status_) print_status_();
        if (options_.print_summary) print_summary();
      }
      if (steady_ms() < due) continue;
      report_tallies(false);
      const std::int64_t dropped = skipped_.get() + lost_.get() + dead_lettered_.get();
      interval = std::exchange(reported, dropped) == dropped
                     ? kFirstTallyMs
                     : std::min(2 * interval, kLongestTallyMs);
      due = steady_ms() + interval;
    }
    if (signals >= 0) ::close(signals);
  });
}

void RecordCounters::stop_thread() {
  if (!thread_.joinable()) return;
  (void)::eventfd_write(stop_fd_, 1);
  thread_.join();
  ::close(stop_fd_);
}

}  // namespace spool
