/// `replay -f`: partitions are read in turns, and between two rounds the replay commits and waits.

#include <algorithm>

#include "backend/source_restores.h"
#include "replay/replayer.h"

namespace spool {
namespace {

constexpr std::int64_t kForwardTurnBytes = std::int64_t{1} << 20;
/// With more partitions, each releases its file and memory between turns.
constexpr std::size_t kForwardUnparkedMax = 32;
/// An idle forwarder collects the outcome of a checkpoint in the background after so long.
constexpr std::int64_t kSettleNs = 500 * kNanosPerMs;
constexpr std::int64_t kGroupsEveryNs = 1000 * kNanosPerMs;
constexpr std::int64_t kBacklogEveryNs = 1000 * kNanosPerMs;
/// Stored batches are not announced, so the ends of the logs are polled.
constexpr std::int64_t kVerbatimPollMs = 200;
constexpr std::int64_t kBusySyncPollMs = 5;

bool has_news(const ReplaySource& s) {
  return !s.finished && s.fetcher->ready;
}

}  // namespace

void Replayer::note_input(const ReplaySource& source) {
  const CommitPolicy::Input input{.is_topic = true,
                                  .transactional = source.batch().transactional(),
                                  .partitioned = sources_.size() > 1};
  policy_.note_input(input);
  if (program_ != nullptr) program_->note_input(input);
}

/// The reader that stands at the next record; null after each round.
Result<PartitionReader*> Replayer::next_in_turn() {
  for (; turn_ != sources_.end(); ++turn_, turn_end_ = -1) {
    ReplaySource& s = *turn_;
    if (!has_news(s)) continue;
    const bool begins = turn_end_ < 0;
    if (begins) turn_end_ = s.bytes() + kForwardTurnBytes;
    if (s.bytes() < turn_end_ || !s.between_batches()) {
      const auto got = s.next();
      if (begins && got && *got) note_input(s);
      if (got && *got) return &s;
      if (!got && got.error().code != Errc::kDeleted) return fail(got.error());
      if (!got) {
        TRY(drop_deleted(s.at().topic));
        break;
      }
      changed_ = changed_ || s.position() > s.done;  // markers and aborted records
      s.done = std::max(s.done, s.position());
    }
    if (s.finished) s.close();
    if (sources_.size() > kForwardUnparkedMax) s.park();
  }
  turn_ = sources_.begin();
  return nullptr;
}

Result<void> Replayer::drop_deleted(const std::string& topic) {
  if (!ends_.finder->survives_deletion(topic)) return fail(topic_deleted(topic));
  consumer_.options.reporter.event(topic_deleted(topic).summary());
  for (const ReplaySource& s : sources_) {
    if (s.at().topic != topic) continue;
    const Offset end = std::min(s.fetcher->high_watermark, s.limit());
    TRY(consumer_.options.overtaken(s.name(), std::max(s.start, s.done), end));
  }
  ends_.outdated = true;
  return {};
}

/// A power failure must not take records from the source that a checkpoint counts as forwarded.
/// Others would get their offsets, and be skipped.
Result<void> Replayer::sync_source() {
  if ((!options_.read.follow && file_ == nullptr) || ends_.from->store() == nullptr) return {};
  for (ReplaySource& s : sources_) {
    if (std::exchange(s.synced, s.done) == s.done) continue;
    Consumer::CommitTarget nowhere;
    nowhere.store = [](const PartitionOffsets& /*offsets*/) { return Result<void>(); };
    auto done = consumer_.commit({{s.at(), s.done}}, nowhere);
    if (!done && done.error().code != Errc::kDeleted) return done;
  }
  return {};
}

Result<void> Replayer::load_source_ends() {
  std::vector<Fetcher*> all;
  for (const ReplaySource& s : sources_)
    all.push_back(s.fetcher.get());
  return consumer_.load_offsets(all, {});
}

/// What is due between two rounds.
Result<void> Replayer::tend(bool caught_up) {
  const std::int64_t now = Pacer::now_ns();
  if (caught_up && (program_ != nullptr || (changed_ && ends_.writer != nullptr))) TRY(push_out());
  if (run_.progress.enabled() && !options_.verbatim && now >= next_backlog_ns_) {
    next_backlog_ns_ = now + kBacklogEveryNs;
    TRY(load_source_ends());
  }
  TRY(look_after(now, caught_up));
  const bool groups_due = groups_ && now >= next_groups_ns_ && (moment_ || !options_.verbatim);
  if (groups_due && changed_) TRY(checkpoint());
  if (groups_due || (unsettled_ && !changed_ && now >= synced_ns_ + kSettleNs)) {
    unsettled_ = false;
    TRY(target_->await_checkpoint());
  }
  if (groups_due) {
    TRY(move_groups());
    next_groups_ns_ = Pacer::now_ns() + kGroupsEveryNs;
  }
  const bool target_works = std::exchange(stored_some_, false) || (caught_up && !changed_);
  if (target_works && run_.restarts.in_outage()) TRY(load_source_ends());
  if (target_works) run_.restarts.note_working();
  return {};
}

/// An open transaction holds up the target's consumers, so --linger passes before the next begins.
void Replayer::rest() {
  if (!options_.read.group.commit_linger_ms) return;
  // A rest must not count as the idle time that ends the command.
  const std::int64_t rest_ms = std::min(checkpoint_wait_ns(synced_ns_, true) / kNanosPerMs,
                                        common_.timeout_ms.value_or(INT64_MAX) / 2);
  while (pending_signal() == 0) {
    const std::int64_t left_ms = rest_ms - (Pacer::now_ns() - synced_ns_) / kNanosPerMs;
    if (left_ms <= 0) return;
    WaitSet wait;
    wait.add(signal_fd());
    wait.at_most(left_ms);
    wait.wait();
  }
}

Result<Replayer::Flow> Replayer::await_records() {
  const bool caught_up =
      options_.verbatim || std::ranges::all_of(sources_, &ReplaySource::caught_up);
  const bool had_work = changed_;
  if (!ends_.outdated) TRY(tend(caught_up));
  if (caught_up && had_work && !changed_ && ends_.writer == nullptr && program_ == nullptr &&
      !std::ranges::all_of(sources_, &ReplaySource::finished))
    rest();
  TRY(ends_.finder->poll());
  for (const std::string& topic : consumer_.deleted_topics(false))
    TRY(drop_deleted(topic));
  if (file_ != nullptr)
    for (auto& [topic, restores] : restores_after_reconnect(*ends_.from, ends_.topics))
      if (!UnseenRestores(*file_, std::move(restores)).empty()) ends_.outdated = true;
  if (ends_.outdated) return Flow::kStop;
  if (!options_.verbatim) {
    if (std::ranges::any_of(sources_, has_news)) return Flow::kOn;
    if (!sources_.empty() && std::ranges::all_of(sources_, &ReplaySource::finished)) {
      phase_ = Phase::kDone;
      return Flow::kStop;
    }
  }

  WaitSet wait;
  const std::int64_t now = Pacer::now_ns();
  const auto until = [&](std::int64_t ns) {
    wait.at_most(std::max((ns - now) / kNanosPerMs + 1, kBusySyncPollMs));
  };
  if (std::exchange(records_seen_, run_.records) != run_.records) last_record_ns_ = now;
  if (common_.timeout_ms) {
    const std::int64_t deadline = last_record_ns_ + *common_.timeout_ms * kNanosPerMs;
    run_.timed_out = now >= deadline;
    if (run_.timed_out) return Flow::kStop;
    until(deadline);
  }
  if (changed_) until(now + checkpoint_wait_ns(now, caught_up));
  if (unsettled_ && !changed_) until(synced_ns_ + kSettleNs);
  if (groups_) until(next_groups_ns_);
  if (run_.progress.enabled()) until(now + kBacklogEveryNs);
  if (options_.verbatim)
    wait.at_most(std::clamp(policy_.interval_ms(), kBusySyncPollMs, kVerbatimPollMs) +
                 std::ssize(sources_));
  wait.add(signal_fd());
  ends_.finder->prepare_wait(wait);
  if (program_ != nullptr) program_->prepare_wait(wait);
  wait.wait();
  if (pending_signal() != 0) return Flow::kStop;
  TRY(ends_.finder->poll());
  return Flow::kOn;
}

}  // namespace spool
