#include "engine/consume_loop/consume_loop.h"

#include <algorithm>
#include <unistd.h>

#include <fmt/format.h>

#include "engine/consume_loop/group_look.h"
#include "engine/options/field_notice.h"
#include "engine/sinks/stdout/pipe_ending.h"
#include "engine/sources/topics/read_range.h"

namespace spool {
namespace {

constexpr int kCommitFailurePollMs = 1000;
constexpr int kProgressPollMs = 200;
constexpr int kSearchFlushMs = 20;
/// Until a timed commit is due, a trickle of records is read at most this often. Waking for each
/// of them would cost more than the commits.
constexpr int kTrickleMs = 25;
/// The member is reported as blocked after stdout stalls this long.
constexpr std::int64_t kBlockedMs = 1000;

/// Returns whether a total itself looks up rows. A run may store totals without any input, as after
/// an edit of their --jq.
bool joins_totals(const JobOptions& job) {
  if (!job.aggregate || !job.aggregate->gives_totals()) return false;
  const auto joins = [](const auto& query) { return query && query->uses_outside_data(); };
  return joins(job.aggregate->totals_jq) || joins(job.shape.key_from);
}

}  // namespace

bool shares_stdout(const JobOptions& group) {
  return !group.to && !group.has_store() && !stdout_is_file();
}

ConsumeLoop::ConsumeLoop(const Parts& parts, schema::Serdes serdes)
    : backend_(parts.backend),
      consumer_(parts.consumer),
      options_(parts.options),
      group_(options_.group),
      progress_(parts.progress),
      decoder_(std::move(serdes), parts.filter, group_.bad_records, *parts.engine.counters),
      output_(::isatty(STDOUT_FILENO) == 1 && !options_.raw && !options_.pretty),
      delivery_(output_, options_.follow),
      committer_(
          group_.rule(), delivery_,
          [this](const auto& commits) { return subscription_.commit(commits); },
          group_.commit_linger_ms),
      subscription_(consumer_, options_, committer_),
      context_{options_, parts.engine, parts.filter, decoder_,     parts.printer,
               output_,  delivery_,    committer_,   subscription_} {
  if (parts.printer.needs_objects())
    decoder_.check = [this](const RecordView& record) {
      return context_.printer.admit_fields(record, context_.filter.results());
    };
  subscription_.notice = parts.engine.notice.get();
  if (options_.pid) process_.emplace(*options_.pid);
}

/// The first resolve_commit() fences the previous owner of a static member's transactional ID.
Result<void> ConsumeLoop::resolve_commit_if_due() {
  if (!resolve_commit_due_ || consumer_.awaits_instance_id()) return {};
  resolve_commit_due_ = false;
  return sink_->resolve_commit();
}

void ConsumeLoop::flush() {
  committer_.publish();
  if (!output_.flush()) feed_->is_stopped = true;
}

Result<void> ConsumeLoop::step() {
  auto& partitions = subscription_.partitions();
  TRY(feed_->note_rewinds());
  TRY(subscription_.poll());
  if (feed_->tables && options_.follow) {
    sink_->drain();
    const auto read = feed_->tables->catch_up_if_idle();
    if (!read && pending_signal() == 0 && !subscription_.outlasts(read.error())) return read;
  }
  TRY(resolve_commit_if_due());
  if (subscription_.has_assigned()) TRY(start_assigned());
  TRY(feed_->read_round());
  if (stopping()) return {};
  if (search_) explain_long_search();
  TRY(sink_->poll());
  if (group_.has_command()) show_progress();
  if (const auto failure = committer_.failure()) return fail(*failure);
  if (std::ranges::count(partitions, ConsumedPartition::State::kRevoking,
                         &ConsumedPartition::state) > 0) {
    flush();
    TRY(subscription_.release_revoked([&](int id) { return sink_->busy(id); }));
  }
  if (process_ && process_->ended()) {
    process_.reset();
    return subscription_.stop_following();
  }
  if (feed_->has_news()) return {};

  flush();
  if (feed_->has_news()) return {};
  if (!feed_->is_stopped && group_.commits() && committer_.due()) TRY(committer_.commit_now());
  if (!feed_->is_stopped && sink_->idle()) {
    TRY_ASSIGN(feed_->is_stopped, subscription_.exhausted());
    if (options_.follow && subscription_.is_caught_up()) on_caught_up(context_.engine);
  }
  if (!stopping()) wait();
  return {};
}

void ConsumeLoop::wait() {
  WaitSet wait;
  const bool prints =
      !group_.to && !group_.has_store() && (!group_.has_command() || group_.streams());
  wait.fds.push_back({prints ? STDOUT_FILENO : -1, 0, 0});
  wait.add(signal_fd());
  if (const auto& timeout = context_.engine.timeout_ms; timeout && !sink_->working()) {
    const std::int64_t left = context_.activity_ms + *timeout - steady_ms();
    feed_->is_stopped = timed_out_ = left <= 0;
    if (feed_->is_stopped) return;
    wait.at_most(left);
  }
  if (process_) wait.add(process_->fd());
  if (process_ && process_->fd() < 0) wait.at_most(ProcessWatch::kPollMs);
  if (group_.commits()) wait.at_most(kCommitFailurePollMs);
  if (feed_->tables) wait.at_most(TableLoader::kIdleMs);
  if (progress_.enabled() && sink_->working()) wait.at_most(kProgressPollMs);
  subscription_.prepare_wait(wait);
  sink_->prepare_wait(wait);
  if (options_.follow && sink_->only_awaits_commit() && wait.timeout_ms >= kTrickleMs &&
      std::ranges::none_of(subscription_.partitions(), &ConsumedPartition::has_records)) {
    wait_for({}, kTrickleMs);
    wait.timeout_ms -= kTrickleMs;
  }
  wait.wait();
  feed_->is_stopped = stdout_closed_ = pending_signal() == 0 && wait.fds.front().revents != 0;
}

Result<void> ConsumeLoop::open(const Job& job) {
  decoder_.is_compacted = compacted_topics_of(backend_);
  decoder_.needs_json = sink_needs_json(options_);
  TRY_ASSIGN(sink_, job.make_sink(context_));
  if (!sink_) {
    sink_ = make_stdout_sink(context_);
    committer_.on_tick = [this] { report_blocked(); };
  }
  RecordFeed::Hooks hooks{.is_stopping = [this] { return stopping(); },
                          .before_output = {},
                          .between_turns = [this] { between_turns(); },
                          .flush = [this] { flush(); },
                          .time_of = job.make_time_reader(decoder_)};
  if (progress_.enabled() && shares_stdout_ && !group_.has_command())
    hooks.before_output = [this] { progress_.make_way(delivery_.is_pipe()); };
  feed_.emplace(context_, *sink_, backend_, consumer_, std::move(hooks));
  // The tables are loaded before the group is joined, because a large one takes a while.
  if (!group_.tables.empty())
    subscription_.before_join = [this, &job]() -> Result<void> {
      TRY_ASSIGN(feed_->tables, TableLoader::open(backend_, consumer_.options, job.table_schemas,
                                                  joins_totals(group_)));
      return {};
    };
  if (group_.name && !group_.offsets_file && group_.commit != CommitRule::kNever)
    subscription_.move_recorder.emplace(backend_, group_, context_.reporter());
  TRY(discover_with_group(backend_, consumer_, context_, job.is_attended));
  TRY(job.check_input(context_));
  if (feed_->tables) TRY(feed_->tables->cover(subscription_.partitions(), nullptr));
  resolve_commit_due_ = !subscription_.partitions().empty();
  return resolve_commit_if_due();
}

Result<void> ConsumeLoop::advise_of_compacted_keys() {
  if (!options_.last_per_key || (!options_.until && !options_.before)) return {};
  TRY_ASSIGN(const auto topics, subscription_.topics_with_configs());
  for (const TopicInfo& topic : topics)
    if (topic.config.compacts())
      context_.reporter().advice(
          fmt::format("topic '{}' is compacted, so keys that changed after --until may be missing",
                      topic.name));
  return {};
}

Result<void> ConsumeLoop::run(const Job& job) {
  TRY(open(job));
  if (!group_.has_command() && !group_.to_file) output_.text() += context_.printer.heading();
  TRY(advise_of_compacted_keys());
  TRY(feed_->start());
  if (options_.tail && !group_.has_command() && !stopping()) {
    flush();
    explain_filtered_tail(*options_.tail, context_.engine);
  }
  // Even with -c 0, so that an offsets file records the start.
  if (!group_.name && (group_.commits() || !stopping())) TRY(start_assigned());
  context_.activity_ms = steady_ms();
  if (options_.follow && options_.count && context_.engine.timeout_ms > 0 &&
      context_.filter.filters())
    search_.emplace(context_.records, context_.activity_ms);
  committer_.start();
  while (!stopping())
    TRY(step());
  const bool complete =
      subscription_.all_finished() && !context_.count_reached() && !options_.follow;
  if (const std::int64_t n = feed_->missed_keys();
      n > 0 && complete && !output_.failed() && !feed_->stop_error)
    return fail(
        Errc::kOutOfRange,
        fmt::format(
            "compaction or retention removed the records of {} keys while they were being read", n),
        {"run the command again"});
  return {};
}

/// The search for late records may print nothing for a long time, and must not hold up head(1).
void ConsumeLoop::between_turns() {
  show_progress();
  if (!options_.before || group_.has_command() || steady_ms() - flushed_ms_ < kSearchFlushMs)
    return;
  flushed_ms_ = steady_ms();
  if (stdout_is_closed()) feed_->is_stopped = stdout_closed_ = true;
  flush();
}

void ConsumeLoop::show_progress() {
  if (!progress_.enabled()) return;
  ProgressMeter::Part part;
  const std::int64_t ahead = sink_->finished_ahead();
  part.done = ahead;
  for (const ConsumedPartition& p : subscription_.partitions()) {
    if (!p.owned()) continue;
    if (p.limit() == kNoLimit) {
      part = {};
      break;
    }
    part.total += std::max(p.limit(), p.start) - p.start;
    part.done +=
        std::max(p.in_flight() && group_.has_command() ? p.processed : p.position(), p.start) -
        p.start;
  }
  const bool searches = context_.filter.filters() && !group_.has_command();
  if (options_.count && !context_.filter.filters())
    part.total = std::min(part.total, *options_.count);
  if (searches) part.matched = context_.records;
  // Matches are few, so they must not wait in the buffer, where they would come out mid-line.
  if (searches && shares_stdout_) flush();
  progress_.update(searches || group_.has_command() ? 0 : output_.bytes(),
                   context_.counters().totals().read + ahead, part);
}

void ConsumeLoop::explain_long_search() {
  auto& [matches, since_ms] = *search_;
  if (std::exchange(matches, context_.records) != context_.records || sink_->working())
    since_ms = steady_ms();
  const std::int64_t timeout_ms = *context_.engine.timeout_ms;
  if (context_.activity_ms - since_ms < timeout_ms) return;
  search_.reset();
  context_.reporter().advice(
      "still waiting for a match, because every record restarts --timeout",
      {fmt::format("for a deadline, use timeout(1): timeout {} spool consume ...",
                   (timeout_ms + 999) / 1000)});
}

void ConsumeLoop::report_blocked() {
  const std::int64_t taken = delivery_.taken();
  const std::int64_t now = steady_ms();
  if (std::exchange(taken_, taken) != taken || taken >= output_.written() ||
      committer_.untaken() == 0)
    taken_ms_ = now;
  const bool blocked = now - taken_ms_ >= kBlockedMs;
  if (std::exchange(blocked_, blocked) != blocked) consumer_.report_blocked(now - taken_ms_);
}

/// Lets the last commit pass the markers that follow the last records, where -c has stopped the
/// readers. Call it after the sink has finished.
void ConsumeLoop::pass_markers_after_count() {
  for (ConsumedPartition& p : subscription_.partitions()) {
    if (!p.owned() || p.progress() != ConsumedPartition::Progress::kOpen || p.delivered <= p.start)
      continue;
    // A merge may have left the reader at a record that is not delivered.
    if (feed_->is_merging() && p.position() != p.delivered) continue;
    if (!group_.commits_printed() && p.in_flight()) continue;
    const Offset next = next_record_offset(p, options_);
    if (next <= p.delivered) continue;
    if (group_.commits_printed()) {
      committer_.mark_skipped(p.id, next);
    } else {
      committer_.done(p.id, next);
    }
  }
}

Result<void> ConsumeLoop::commit_final(Extent extent) {
  for (const std::int64_t since = steady_ms();;) {
    TRY(committer_.commit_now(extent));
    if (std::ranges::all_of(subscription_.partitions(), [&](const ConsumedPartition& p) {
          return !p.owned() || committer_.up_to_date(p.id, extent);
        }))
      return {};
    if (steady_ms() - since > kFinalCommitMs || signal_overdue())
      return fail(
          Errc::kTimeout,
          fmt::format(
              "cannot commit final offsets: group '{}' is rebalancing or changing coordinator",
              group_.name.value_or("")));
    TRY(subscription_.poll_group());
    wait_for({}, Committer::kPipeTickMs);
  }
}

ConsumeEnding ConsumeLoop::shut_down(Result<void> done) {
  if (sink_)
    if (auto finished = sink_->finish(done.has_value()); done) done = finished;
  if (done && !feed_->is_stopped && pending_signal() == 0 && context_.count_reached() &&
      group_.commits())
    pass_markers_after_count();
  progress_.clear();
  const std::optional<Error> stop_error = feed_ ? feed_->stop_error : std::nullopt;
  if (stop_error && !done) context_.reporter().report(Level::kError, *stop_error);
  if (stop_error && done && !output_.failed()) done = fail(*stop_error);
  // A reader may leave with the last record, before the loop has noticed that it is the last.
  if (output_.pipe() != nullptr && group_.commit == CommitRule::kWritten && !options_.follow &&
      subscription_.all_delivered() && !subscription_.expects_partitions())
    stdout_closed_ = false;
  ConsumeEnding end{.done = std::move(done),
                    .written = !output_.failed(),
                    .reader_gone = stdout_closed_ || output_.problem() == EPIPE,
                    .signal = pending_signal()};
  const FinalCommit plan = plan_final_commit(end, group_);
  if (plan.drains_pipe)
    end.unread = await_pipe_reader(context_, !end.reader_gone && end.signal == 0, stalled_ms_);
  if (!end.reader_gone && end.unread > 0) end.reader_gone = delivery_.reader_gone();
  end.committed = commit_final(plan.extent);
  committer_.stop();
  if (subscription_.observer != nullptr) subscription_.observer->finish();
  if (end.committed) explain_early_exit(context_, end.reader_gone && delivery_.taken() > 0);
  if (subscription_.move_recorder) subscription_.move_recorder->finish();
  // The last records may have come from a new topic of the same name.
  if (end.done && end.committed)
    for (const std::string& topic : consumer_.deleted_topics(!plan.interrupted && !timed_out_)) {
      if (subscription_.survives_deletion(topic)) continue;
      Error error = topic_deleted(topic);
      if (group_.commits()) error.context += ": its final offsets are not committed";
      end.done = fail(error);
    }
  // close() takes a late commit back, so it must know a deletion that only a fetch has found.
  if (!end.done && end.done.error().code == Errc::kDeleted) (void)consumer_.deleted_topics(true);
  end.left_group = consumer_.close();
  // A reader that waits for this exit still gets the last record, which is not committed.
  if (output_.pipe() != nullptr) {
    output_.pipe()->set_mode(WatchedPipe::Mode::kLeaving);
    (void)output_.finish();
  }
  return end;
}

}  // namespace spool
