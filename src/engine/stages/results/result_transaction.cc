#include "engine/stages/results/result_transaction.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "engine/stages/failures/failure_hints.h"
#include "engine/stages/results/finished_job_cache.h"

namespace spool {
namespace {

/// So many failed records in a row are worth a warning.
constexpr std::int64_t kFailuresWarned = 10;
/// So many records without a result are worth a warning before the input pauses.
constexpr std::int64_t kNoResultsWarned = 10'000;

}  // namespace

Result<void> ResultTransaction::resolve_commit() {
  records.routes.forget();  // the output may replace its topics, and then fail
  TRY_ASSIGN(const bool took_effect, output_.resolve_commit());
  TRY(records.open());
  bytes_max_ = output_.bytes_max();
  policy_.expect_partitions(output_.partition_count());
  if (took_effect) on_commit();
  return {};
}

Result<void> ResultTransaction::dead_letter(Failed failed) {
  using enum FailureStreak::Verdict;
  const auto verdict = streak_.add(failed.failure.counts);
  if (failed.failure.counts && verdict != kStop) report_streak(failed);
  if (verdict == kSetAside) return add_dead_letter(failed);
  held_.push_back(std::move(failed));
  if (verdict == kHold) return {};
  if (verdict == kRelease) return end_failure_streak();
  const auto held = std::exchange(held_, {});
  Hints hints{"fix the command or what made it fail, and run again",
              "if those records are bad, run once without --max-failures"};
  const Hints& of_shell = held.front().failure.end.hints;
  hints.insert(hints.end(), of_shell.begin(), of_shell.end());
  return fail(program_failure(
      fmt::format("--max-failures: {} record{} in a row failed, and none of them is committed "
                  "or dead-lettered; the first is {}: {}",
                  streak_.length(), streak_.length() == 1 ? "" : "s",
                  context_.place(held.front().at, held.front().record.offset),
                  held.front().failure.text),
      std::move(hints)));
}

void ResultTransaction::report_streak(const Failed& last) {
  const auto& limit = options_.max_failures;
  if (streak_.length() == kFailuresWarned && !limit)
    context_.reporter().warning(
        fmt::format("{} records in a row have failed, and the rest may follow them into '{}'",
                    kFailuresWarned, *options_.dead_letter),
        {"--max-failures N stops instead, and --retry-on waits for an outage"});
  if (streak_.length() == kFailuresWarned && limit)
    context_.reporter().warning(fmt::format(
        "{} records in a row have failed, and --max-failures stops at {}; the last is {}: {}",
        kFailuresWarned, *limit, context_.place(last.at, last.record.offset), last.failure.text));
  if (streak_.length() == 1 && limit && context_.rules.is_live)
    context_.reporter().event(
        fmt::format("{}: {}; it is dead-lettered once another record succeeds",
                    context_.place(last.at, last.record.offset), last.failure.text));
}

Result<void> ResultTransaction::end_failure_streak() {
  // Nothing may be committed past the records that have stopped the command.
  if (streak_.is_at_limit()) return fail(Errc::kCancelled, "stopped by --max-failures");
  streak_.end();
  if (held_.empty()) return {};
  for (const Failed& failed : std::exchange(held_, {})) {
    if (!context_.input.find(failed.id)) {
      context_.input.give_back(1);
    } else if (const auto added = add_dead_letter(failed); !added) {
      return fail_permanently(added.error());
    }
  }
  return {};
}

std::optional<Failure> ResultTransaction::refusal(const InputRecord& record) const {
  if (refusals_.empty()) return std::nullopt;
  const auto found = refusals_.find({record.at, record.stored.offset});
  return found == refusals_.end() ? std::nullopt : std::optional(Failure{found->second});
}

/// Returns whether the records are to be processed again, to find and dead-letter the one whose
/// result a broker has refused. It halves bisect_limit() until one record is left.
bool ResultTransaction::trace_refusal(const Error& error) {
  const bool can_dead_letter =
      options_.to && options_.bad_records.dead_letters(RecordFault::kRefused);
  if (!can_dead_letter || !is_bad_record(error) || staged_records_ == 0 || pending_signal() != 0)
    return false;
  if (staged_records_ > 1) {
    suspects_ = staged_records_;
    bisect_limit_ =
        std::max<std::int64_t>(std::min(suspects_, bisect_limit_.value_or(suspects_)) / 2, 1);
    return true;
  }
  bisect_limit_.reset();
  return context_.input.find(last_done_.lane) &&
         remember_refusal(staged_names_.at(last_done_.lane), last_done_.next - 1,
                          "the broker has refused its result: " + error.message());
}

Result<void> ResultTransaction::add_dead_letter(const Failed& failed) {
  const Offset offset = failed.record.offset;
  const InputPlace place = context_.input.place(failed.at, offset);
  TopicProducer& topic = *output_.dead_letters();
  std::vector<HeaderView> headers;
  auto added = dead_letters_.add(topic, failed.record.view(headers),
                                 {.place = place,
                                  .failure = failed.failure,
                                  .has_program = options_.has_command(),
                                  .group = options_.name ? options_.name : options_.peeked},
                                 {.code = Errc::kInvalid,
                                  .context = place.text() + ": " + failed.failure.text,
                                  .hints = failed.failure.end.hints},
                                 [&](PartitionId partition, ProducerRecord& record) {
                                   record.origin = {failed.id, offset};
                                   return records.send(topic, partition, record);
                                 });
  if (!added && is_bad_record(added.error())) added.error().context += "; " + place.uncommitted();
  TRY(added);
  complete(failed.id, failed.at, failed.position.value_or(offset + 1), 0);
  return {};
}

void ResultTransaction::complete(int id, const TopicPartition& at, Offset next,
                                 std::int64_t count) {
  CHECK(!sent_ahead());
  staged_records_ += count;
  if (count > 0) last_done_ = {id, next};
  const auto [staged, added] = staged_.try_emplace(id, next);
  if (added) staged_names_[id] = at;
  staged->second = std::max(staged->second, next);
  if (!options_.to && records.added.bytes == 0) on_commit();
}

std::int64_t ResultTransaction::commit_wait_ms(bool caught_up) const {
  const ProgramInput& input = context_.input;
  const auto leaves = [&](const auto& staged) {
    const auto partition = input.find(staged.first);
    return !partition || partition->revoking;
  };
  // The notice of a dead letter is printed only once that is committed. In a backlog it can wait.
  const bool is_last_step =
      caught_up && (dead_letters_.pending() > 0 || input.ended() || input.needs_commit());
  const bool blocks_work = !accepts() || full() || options_.commits_each;
  const bool awaited = blocks_work || is_last_step || std::ranges::any_of(staged_, leaves);
  if (sent_ahead() && !awaited) return Committer::kPipeTickMs;
  return awaited ? 0 : policy_.wait_ms(steady_ms(), caught_up);
}

Result<void> ResultTransaction::commit_if_due(bool caught_up) {
  if (empty()) return {};
  on_work();
  return commit_wait_ms(caught_up) == 0 ? commit() : Result<void>();
}

void ResultTransaction::prepare_wait(WaitSet& wait, bool caught_up) const {
  if (!empty()) wait.at_most(accepts() ? commit_wait_ms(caught_up) : Committer::kPipeTickMs);
}

/// Begins the next transaction.
void ResultTransaction::clear() {
  staged_.clear();
  staged_names_.clear();
  dead_letters_.discard();
  staged_records_ = 0;
  records.added = {};
  waiting_.reset();
  if (state_ == State::kMustRepeat) state_ = State::kOpen;
}

/// Returns how many staged records count as processed. A skipped result counts in place of one.
std::int64_t ResultTransaction::count_processed() const {
  return std::max<std::int64_t>(staged_records_ - records.added.skipped, records.added.dropped);
}

void ResultTransaction::on_commit(std::int64_t took_ms) {
  ++commits_;
  output_.release(staged_);
  records.routes.forget();
  for (const auto& [id, next] : staged_)
    refusals_.erase(refusals_.lower_bound({staged_names_.at(id), Offset(0)}),
                    refusals_.lower_bound({staged_names_.at(id), next}));
  suspects_ -= staged_records_;
  if (suspects_ <= 0) bisect_limit_.reset();
  RecordCounters& counters = context_.counters();
  // What a command prints by itself is not seen, so each of its records counts as a result.
  const bool sees_results = options_.to || options_.streams();
  counters.give_back(staged_records_ - count_processed());
  if (options_.has_program())
    counters.process(count_processed(), sees_results ? records.added.results : staged_records_);
  if (!options_.has_program()) counters.write(staged_records_);
  counters.drop(records.added.dropped);
  dead_letters_.committed();
  if (counters.totals().processed >= kNoResultsWarned ||
      (context_.rules.is_live && !context_.input.has_records()))
    warn_if_no_results();
  clear();
  bytes_max_ = output_.bytes_max();
  policy_.on_commit(steady_ms(), took_ms);
}

void ResultTransaction::warn_if_no_results() {
  const RecordCounters::Totals t = context_.counters().totals();
  const auto& to = options_.to;
  const bool stores_exec_output = to && options_.has_command() && !options_.pipes();
  const bool printed_nothing = t.processed > 0 && t.written == 0;
  if (!stores_exec_output || !printed_nothing || std::exchange(warned_of_no_results_, true)) return;
  context_.reporter().advice(
      fmt::format("the command succeeded on {} record{} and printed nothing for '{}'", t.processed,
                  t.processed == 1 ? "" : "s", *to));
}

void ResultTransaction::discard() {
  output_.discard();
  records.added = {};
  if (sent_ahead()) return;
  context_.input.give_back(staged_records_ + dead_letters_.pending());
  clear();
}

Result<void> ResultTransaction::fail_permanently(const Error& error) {
  state_ = State::kFailed;
  staged_.clear();
  return fail(error);
}

Result<void> ResultTransaction::try_commit() {
  using Commit = ProgramOutput::Commit;
  if (output_.state() != ProgramOutput::State::kReady) TRY(resolve_commit());
  if (staged_.empty()) return {};
  state_ = State::kMustRepeat;
  output_.set_record_count(count_processed() + dead_letters_.pending());
  const std::int64_t began = steady_ms();
  auto outcome = output_.commit(staged_);
  if (!outcome && is_bad_record(outcome.error()) && context_.job_cache != nullptr)
    for (const auto& [id, at] : staged_names_)
      context_.job_cache->discard(at);
  if (!outcome && trace_refusal(outcome.error()) && output_.abandon(staged_))
    outcome = Commit::kAbandoned;
  if (!outcome && is_bad_record(outcome.error()))
    std::ranges::copy(refusal_hints(context_.rules), std::back_inserter(outcome.error().hints));
  TRY(outcome);
  if (outcome == Commit::kDone) on_commit(steady_ms() - began);
  if (outcome == Commit::kAbandoned) discard();
  return {};
}

Result<void> ResultTransaction::commit() {
  CHECK(!sent_ahead());
  if (state_ == State::kFailed) staged_.clear();
  if (staged_.empty()) return {};
  const auto done = try_commit();
  if (state_ == State::kMustRepeat && !waiting_) waiting_.emplace("the group to accept a commit");
  return done || output_.outlasts(done.error()) ? Result<void>() : fail_permanently(done.error());
}

bool ResultTransaction::send_ahead() {
  if (!lingers() || options_.commits_each || !output_.send_ahead()) return false;
  ahead_ = std::exchange(records.added, {});
  state_ = State::kSentAhead;
  return true;
}

Result<bool> ResultTransaction::commit_ahead() {
  CHECK(sent_ahead());
  state_ = State::kOpen;
  const ResultBuilder::Tally next = std::exchange(records.added, ahead_);
  const std::int64_t before = commits_;
  const auto done = commit();
  if (commits_ > before) {
    records.added = next;
    return true;
  }
  output_.discard();
  TRY(done);
  return false;
}

Result<void> ResultTransaction::finish() {
  Result<void> result = commit();
  for (const std::int64_t since = steady_ms(); result && !empty();) {
    if (steady_ms() - since > kFinalCommitMs || signal_overdue())
      return fail(Errc::kTimeout,
                  "the group is rebalancing: the last results are not stored and their offsets are "
                  "not committed",
                  {"run again to retry"});
    wait_for({}, Committer::kPipeTickMs);
    result = context_.input.keep_alive();
    if (result) result = commit();
  }
  context_.input.give_back(std::ssize(std::exchange(held_, {})));
  warn_if_no_results();
  return result;
}

}  // namespace spool
