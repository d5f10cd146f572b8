#include "engine/replay/replay_loop.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/human_time.h"
#include "engine/sources/topics/read_range.h"
#include "engine/sources/topics/topic_tail.h"

namespace spool {
namespace {

/// While a paced replay is late, a record waits this long for others to share its batch.
constexpr std::int64_t kLingerNs = 2 * kNanosPerMs;
/// The last part of a wait is a sleep and not a poll, because that is more exact.
constexpr std::int64_t kSleepNs = 20 * kNanosPerMs;
/// Without waits, the flusher is polled once in this many records. A large one counts as several.
constexpr std::int64_t kRecordsPerPoll = 256;
constexpr std::int64_t kBytesPerCount = 128;
constexpr double kAnnouncedSeconds = 5;

/// Ends a run that has reached -c, and returns true. A later run with a higher count must not take
/// the deletion of the markers that follow the last records for a loss.
bool pass_markers_after_count(ReplaySources& sources, const ConsumeOptions& options) {
  if (!options.keeps_position) return true;
  for (ReplaySource& s : sources)
    // A merge may have left the reader at a record that is not replayed.
    if (s.done > s.start && (s.finished || s.position() == s.done))
      sources.advance_to(s, next_record_offset(s, options));
  return true;
}

}  // namespace

void ReplayLoop::announce_pace(const Reporter& reporter) {
  const Level level = options_.speed_given ? Level::kRoutine : Level::kAdvice;
  if (!pacer_.paces() || options_.read.skip_damaged || !reporter.shows(level)) return;
  const double seconds = static_cast<double>(sources_.time_span_ms()) / 1000 / *options_.speed;
  if (seconds >= kAnnouncedSeconds)
    reporter.report(
        {level,
         fmt::format("replaying at the records' own pace{}, which takes {} {}",
                     *options_.speed == 1 ? "" : fmt::format(" times {}", *options_.speed),
                     records_left_ || decoder_.filter().filters() ? "up to" : "about",
                     human_seconds(static_cast<std::int64_t>(std::min(seconds, 1e15)))),
         {"--speed max does not wait"}});
}

Result<ReplayLoop::Flow> ReplayLoop::poll_flusher(bool flushes, bool caught_up) {
  if (flushes) {
    unflushed_since_ns_ = 0;
    TRY_ASSIGN(const bool is_open, flusher_.flush());
    if (!is_open) return Flow::kStop;
  }
  records_since_poll_ %= kRecordsPerPoll;
  has_polled_ = true;
  TRY_ASSIGN(const bool is_open, flusher_.poll(caught_up));
  return is_open ? Flow::kOn : Flow::kStop;
}

/// Polls the flusher after kRecordsPerPoll records without a wait.
Result<ReplayLoop::Flow> ReplayLoop::end_block() {
  return poll_flusher(unflushed_since_ns_ != 0 && Pacer::now_ns() - unflushed_since_ns_ > kLingerNs,
                      false);
}

Result<ReplayLoop::Flow> ReplayLoop::wait_until_due(const RecordView& record) {
  if (!pacer_.is_overdue(record.timestamp)) {
    const std::int64_t now = Pacer::now_ns();
    if (const std::int64_t due = pacer_.due_ns(record.timestamp, now); due > now) return wait(due);
  }
  records_since_poll_ += 1 + (record.value ? std::ssize(*record.value) / kBytesPerCount : 0);
  return records_since_poll_ < kRecordsPerPoll ? Flow::kOn : end_block();
}

/// Waits for the next record's time, after flushing the earlier records so that they can be seen.
Result<ReplayLoop::Flow> ReplayLoop::wait(std::int64_t due) {
  const std::int64_t began = Pacer::now_ns();
  for (bool first = true;; first = false) {
    TRY_ASSIGN(const Flow flow, poll_flusher(first, true));
    const std::int64_t now = Pacer::now_ns();
    if (flow == Flow::kStop || pending_signal() != 0) return Flow::kStop;
    if (now >= due) return Flow::kOn;
    if (due - now <= 2 * kSleepNs) {
      Pacer::sleep_until(due);
      continue;
    }
    WaitSet set;
    set.add(signal_fd());
    set.at_most((due - now - kSleepNs) / kNanosPerMs);
    if (engine_.timeout_ms) {
      const std::int64_t left_ms = *engine_.timeout_ms - (now - began) / kNanosPerMs;
      sources_.tally().timed_out = left_ms <= 0;
      if (left_ms <= 0) return Flow::kStop;
      set.at_most(left_ms);
    }
    flusher_.prepare_wait(set, true);
    set.wait();
  }
}

[[gnu::always_inline]] inline Result<ReplayLoop::Flow> ReplayLoop::send(ReplaySource& source,
                                                                        const RecordView& decoded) {
  TRY_ASSIGN(const bool was_stored, sink_.skip_if_stored(source));
  if (was_stored) return Flow::kOn;
  TRY_ASSIGN(const Flow flow, wait_until_due(source.record()));
  if (flow == Flow::kStop) {
    engine_.counters->give_back(1);
    return flow;
  }
  count_record();
  TRY_ASSIGN(const bool is_open, sink_.accept(source, decoded));
  if (pacer_.paces() && unflushed_since_ns_ == 0) unflushed_since_ns_ = Pacer::now_ns();
  return is_open ? Flow::kOn : Flow::kStop;
}

Result<ReplayLoop::Flow> ReplayLoop::handle(ReplaySource& source) {
  TRY_ASSIGN(const auto selected, decoder_.select(source, *source.counted));
  if (selected.record != nullptr) {
    TRY_ASSIGN(const Flow flow, send(source, *selected.record));
    // The position advances only now, because a checkpoint may have come before the record was
    // sent.
    if (flow == Flow::kOn) sources_.advance_past_record(source);
    return flow;
  }
  if (const BadRecord* const bad = selected.dead_letter) {
    if (Failure::of(*bad).counts) count_record();
    TRY(sink_.reject(source, *bad));
  }
  sources_.advance_past_record(source);
  return ++records_since_poll_ < kRecordsPerPoll ? Flow::kOn : end_block();
}

/// Replays the records of one round, or up to --count.
Result<ReplayLoop::Flow> ReplayLoop::read_round(ReplayReaders::Source& source) {
  while (!count_reached()) {
    if (must_stop()) return Flow::kStop;
    const auto next = source.next();
    if (!next && next.error().code == Errc::kCorrupt)
      return fail(next.error().with_hint(options_.damage_hint));
    TRY(next);
    if (*next == nullptr) break;
    TRY_ASSIGN(const Flow flow, handle(**next));
    if (flow == Flow::kStop) return flow;
  }
  return Flow::kOn;
}

Result<bool> ReplayLoop::run(bool merged) {
  const SourceTopics& from = sources_.from();
  ReplayReaders readers(sources_, options_.read, nullptr);
  ReplayReaders::Source source = readers.make_source();
  const auto order = merged ? std::optional(time_order(options_.read, decoder_)) : std::nullopt;
  source.watch_compaction({*from.backend, *from.consumer}, *engine_.counters, order);
  if (order) source.merge_ranges(readers.all(), *order);
  for (ReplaySource& s : sources_)
    if (!merged) s.expect(Access::kScan);
  do {
    TRY_ASSIGN(const Flow flow, read_round(source));
    if (flow == Flow::kStop) return false;
  } while (!count_reached() && source.has_news());
  if (count_reached()) return pass_markers_after_count(sources_, options_.read);
  // The last records may have come from a new topic of the same name.
  if (const auto deleted = from.consumer->deleted_topics(true); !deleted.empty())
    return fail(topic_deleted(*deleted.begin()));
  for (ReplaySource& s : sources_)
    sources_.advance_to(s, s.position());
  return true;
}

Result<bool> ReplayLoop::follow(ReplayFollower& follower, bool merged) {
  for (ReplaySource& s : sources_)
    TRY(s.open(s.start, Access::kInterleaved, sources_.size()));
  ReplayReaders readers(sources_, options_.read, &follower);
  ReplayReaders::Source source = readers.make_source();
  if (merged) source.merge_backlog(readers.all());
  for (;;) {
    TRY_ASSIGN(const Flow flow, read_round(source));
    if (flow == Flow::kStop) return false;
    if (count_reached()) return pass_markers_after_count(sources_, options_.read);
    const bool caught_up = std::ranges::all_of(sources_, &ReplaySource::caught_up);
    has_polled_ = true;
    if (auto goes_on = follower.end_round(caught_up); goes_on != true) return goes_on;
    TRY(sources_.check_end_time());
    if (source.has_news()) continue;
    const bool awaits_topics = sources_.size() == 0 && !sources_.follow_end().has_passed();
    if (!awaits_topics && readers.all_finished()) return true;
    if (auto goes_on = follower.wait(caught_up); goes_on != true) return goes_on;
  }
}

}  // namespace spool
