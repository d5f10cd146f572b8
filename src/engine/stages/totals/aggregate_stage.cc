#include "engine/stages/totals/aggregate_stage.h"

#include <fmt/format.h>

#include "backend/stage_mark.h"
#include "base/shell_words.h"
#include "engine/stages/core/program_state.h"
#include "engine/stages/totals/aggregator.h"
#include "engine/stages/totals/input_checks.h"
#include "engine/stages/totals/saved_job.h"
#include "engine/stages/totals/total_writer.h"
#include "format/local_zone.h"
#include "runtime/state_hint.h"

namespace spool {
namespace {

constexpr std::int64_t kBacklogCommitMs = 5000;
/// A saved job has this setting, with the IDs of its input topics.
constexpr const char* kInputIds = "input-ids";

/// A job that has stopped at its first record can still be corrected in any way.
bool has_counted(const std::optional<SavedJob>& saved) {
  return saved && !saved->included.empty();
}

class StoringAggregator final : public AggregateStage {
 public:
  StoringAggregator(RunnerContext& context, ResultTransaction& results)
      : output_(context.output),
        results_(results),
        store_(*output_.program_state()),
        writer_(context, results) {
    sink_.subscription.check_without_offsets =
        std::bind_front(&StoringAggregator::check_without_offsets, this);
  }

  /// A large state makes each record slow, so a signal must not wait for the end of a turn.
  bool accepts(int id) const override {
    return is_loaded(id) && !lacks_rows_ && pending_signal() == 0;
  }
  std::size_t add_run(int id, const TopicPartition& at, const RecordRun& run) override {
    const std::size_t taken = states_->add_run(run);
    if (taken > 0) include(id, at, run.offset_of(taken - 1));
    return taken;
  }
  Result<void> evaluate(const JsonInput& input, JsonResults& out) override {
    return states_->evaluate(input, out);
  }
  TimestampMs time() const override { return states_->time(); }
  void keep(const InputRecord& record) override {
    states_->keep();
    include(record.id, record.at, record.stored.offset);
  }

  Result<void> poll(bool caught_up) override;
  void prepare_wait(WaitSet& wait, bool caught_up) override;
  bool idle() const override {
    if (!is_current()) return !owns_all();
    return !job_changed_ && !states_->has_changed_totals() && !states_->is_crowded();
  }
  Result<void> finish(bool clean) override;

 private:
  using Rows = ProgramState::Rows;
  /// What the state topic has beside the states.
  struct Found {
    std::optional<SavedJob> job;
    bool is_foreign = false;  ///< It has a row that this command cannot read.
  };

  bool has_input() const {
    return std::ranges::any_of(partitions_, &ConsumedPartition::has_records);
  }
  bool owns_all() const {
    return !partitions_.empty() && std::ranges::all_of(partitions_, [](const auto& p) {
      return p.state == ConsumedPartition::State::kReading;
    });
  }
  bool is_loaded(int id) const { return id <= loaded_id_; }
  bool is_current() const {
    return states_ && owns_all() && !(lacks_rows_ && has_input()) &&
           std::ranges::all_of(partitions_, [&](const auto& p) { return is_loaded(p.id); });
  }
  /// Notes that the state includes the partition up to the record at `last`.
  void include(int id, const TopicPartition& at, Offset last) {
    Offset*& included = included_by_id_[id];
    if (included == nullptr) included = &job_.included[at];
    *included = last + 1;
  }
  bool defers_commit(bool caught_up) const;
  Result<bool> store_total(Aggregator::Total& total);
  Result<void> forget_old();
  void stage_all();
  Result<void> save();
  Result<void> commit();
  void explain_dead_letters();

  Error misfit(const std::string& why, std::string way_on = {}) const;
  Error needs_new_job(const std::string& why, std::string way_on) const;
  std::string input_ids() const;
  bool was_reset() const;
  std::string continue_hint(const TopicPartition& at, Offset next) const;
  Result<void> check_without_offsets(const std::vector<TopicPartition>& partitions);
  Result<void> check_target();
  Result<void> check_new_state();
  Result<void> continue_job(const SavedJob& saved);
  Result<std::optional<SavedJob>> read_last_job();
  Result<bool> read_rows(Rows rows, Found& found);
  SavedJob command_as_job(const std::optional<SavedJob>& saved) const;
  Result<bool> read_state(Found& found);
  Result<void> load();

  ProgramOutput& output_;
  ResultTransaction& results_;
  ProgramState& store_;
  TotalWriter writer_;
  SinkContext& sink_ = store_.context();
  const JobOptions& group_ = sink_.options.group;
  const AggregateOptions& options_ = *group_.aggregate;
  const std::list<ConsumedPartition>& partitions_ = sink_.subscription.partitions();
  const Aggregator::Give store_total_ = std::bind_front(&StoringAggregator::store_total, this);

  std::optional<Aggregator> states_;
  int loaded_id_ = -1;       ///< This was the highest id when the states were loaded.
  bool lacks_rows_ = false;  ///< Only the job is loaded, so no record may be added.
  SavedJob job_;
  bool job_changed_ = false;  ///< `job_` has to be saved, even if no record comes.
  /// This spares most records the search of `job_.included`.
  std::unordered_map<int, Offset*> included_by_id_;
  std::set<std::string> checked_topics_;
  bool explained_dead_letters_ = false;
  std::int64_t committed_ms_ = steady_ms();
};

/// Each commit may write every key, so a backlog of totals has few of them.
bool StoringAggregator::defers_commit(bool caught_up) const {
  return !caught_up && options_.gives_totals() && !group_.commit_linger_ms && !job_changed_ &&
         is_current() && results_.accepts() && !results_.full() && !sink_.count_reached() &&
         pending_signal() == 0 && steady_ms() < committed_ms_ + kBacklogCommitMs;
}

Result<void> StoringAggregator::poll(bool caught_up) {
  if (!is_current() && !results_.empty()) TRY(commit());
  if (!is_current() && owns_all() && results_.empty()) TRY(load());
  const bool may_add = is_current() && results_.accepts();
  if (may_add && caught_up && sink_.subscription.is_caught_up()) states_->on_caught_up();
  if (may_add && states_->is_crowded()) TRY(forget_old());
  if (defers_commit(caught_up)) return {};
  if (!results_.empty()) results_.on_work();
  const bool is_due =
      results_.empty() ? may_add && !idle() : results_.commit_wait_ms(caught_up) == 0;
  if (!is_due) return {};
  // Totals wait for the commit, so that a transaction has one for each key.
  if (may_add) TRY(states_->give_totals(store_total_));
  return commit();
}

void StoringAggregator::prepare_wait(WaitSet& wait, bool caught_up) {
  if (defers_commit(caught_up)) return wait.at_most(Committer::kTickMs);
  results_.prepare_wait(wait, caught_up);
  if (!is_current() && owns_all()) wait.at_most(Committer::kTickMs);
  if (is_current() && results_.empty() && !idle())
    wait.at_most(results_.accepts() ? 0 : Committer::kTickMs);
}

Result<void> StoringAggregator::finish(bool /*clean*/) {
  if (!states_ || !results_.accepts()) return {};
  const auto given = is_current() ? states_->give_totals(store_total_) : Result<void>();
  if (!results_.empty()) TRY(save());
  return given;
}

Result<bool> StoringAggregator::store_total(Aggregator::Total& total) {
  const bool is_first = results_.records.added.results == 0;
  TRY(writer_.add(total, partitions_.front().id, partitions_.front().at()));
  if (is_first) stage_all();
  return !results_.full();
}

/// Windows whose totals are already stored go without a result, so the job asks for the commit.
Result<void> StoringAggregator::forget_old() {
  const std::int64_t before = states_->forgotten_before;
  TRY(states_->forget_old(store_total_));
  job_changed_ = job_changed_ || states_->forgotten_before != before;
  return {};
}

/// So the group fences a transaction that has no input, and an abandoned one restarts them all.
void StoringAggregator::stage_all() {
  for (const ConsumedPartition& p : partitions_)
    if (p.owned() && is_loaded(p.id)) results_.complete(p.id, p.at(), output_.position(p.id), 0);
}

/// Adds the changed rows of the state to the transaction.
Result<void> StoringAggregator::save() {
  stage_all();
  const TimestampMs now = SystemClock().now();
  Result<void> sent;
  const auto write = [&](std::string_view key, std::optional<std::string_view> value) {
    if (sent && !sink_.engine.dry_run)
      sent = results_.records.send(store_.topic(), PartitionId(0),
                                   {now, key, value, {&store_.owner(), 1}});
  };
  states_->save(write);
  job_.forgotten_before = states_->forgotten_before;
  job_.has_estimated = states_->has_estimated;
  job_.has_pending = states_->has_changed_totals();
  write(SavedJob::kKey, job_.text());
  job_changed_ = false;
  return sent ? sent : results_.fail_permanently(sent.error());
}

Result<void> StoringAggregator::commit() {
  if (results_.accepts()) TRY(save());
  committed_ms_ = steady_ms();
  TRY(results_.commit());
  explain_dead_letters();
  return {};
}

/// The usual redrive, by a second job with the same target, cannot add to these totals.
void StoringAggregator::explain_dead_letters() {
  if (!group_.dead_letter || !group_.name || !options_.gives_totals() ||
      sink_.counters().totals().dead_lettered == 0 || std::exchange(explained_dead_letters_, true))
    return;
  sink_.reporter().event(
      fmt::format("the totals lack the dead letters in '{}'", *group_.dead_letter),
      {redrive_totals_hint(*group_.name, sink_.options.topics.front(), *group_.dead_letter)});
}

Error StoringAggregator::misfit(const std::string& why, std::string way_on) const {
  Error out{Errc::kConflict, 0, fmt::format("the state in '{}' {}", *group_.state, why)};
  out.hints = {std::move(way_on), rebuild_hint(group_.name ? *group_.name : *group_.peeked)};
  return out;
}

/// For a group without commits, which a rebuild needs, or with a new target, which it would miss.
Error StoringAggregator::needs_new_job(const std::string& why, std::string way_on) const {
  Error out = misfit(why, std::move(way_on));
  out.hints.back() = store_.fresh_start();
  const auto trimmed = std::ranges::find_if(
      partitions_, [](const ConsumedPartition& p) { return p.fetcher->log_start > Offset(0); });
  if (trimmed != partitions_.end() && out.hints.back() == kNewJobHint)
    out.hints.back() += fmt::format("; but {} has no records before offset {}", trimmed->name(),
                                    trimmed->fetcher->log_start.value());
  return out;
}

/// Returns nothing unless all IDs are known.
std::string StoringAggregator::input_ids() const {
  std::string out;
  StageMark mark = sink_.subscription.stage_mark();
  for (const std::string& name : sink_.subscription.topic_names()) {
    if (mark.inputs[name].empty()) return {};
    out += (out.empty() ? "" : ",") + mark.inputs[name];
  }
  return out;
}

/// Returns whether no partition has the commit of a run. A dry run may try any edit.
bool StoringAggregator::was_reset() const {
  for (const ConsumedPartition& p : partitions_) {
    if (!group_.name) break;
    const std::string metadata = sink_.subscription.assigned_metadata(p);
    const CommitNote note = CommitNote::parse(metadata);
    if (note.aggregate == CommitNote::Aggregate::kSaved && !StageMark::parse(metadata).reached)
      return false;
  }
  return true;
}

std::string StoringAggregator::continue_hint(const TopicPartition& at, Offset next) const {
  return "to continue, run: " +
         spool_command(fmt::format("reset-offsets -g {} -t {}:{} --to-offset {} --execute",
                                   shell_word(*group_.name), at.topic, at.partition.value(),
                                   next.value()));
}

/// Refuses partitions that the state includes, before --reset chooses and commits their start.
Result<void> StoringAggregator::check_without_offsets(
    const std::vector<TopicPartition>& partitions) {
  if (partitions.empty() || !group_.name) return {};
  const auto check_row = [&](PartitionId, const RecordView& row) -> Result<void> {
    if (row.key != SavedJob::kKey) return {};
    const SavedJob saved = SavedJob::parse(*row.value).value_or(SavedJob());
    const std::string_view ids = saved.setting(kInputIds);
    const bool is_other_input = !ids.empty() && !input_ids().empty() && ids != input_ids();
    for (const TopicPartition& at : partitions)
      if (saved.included.contains(at))
        return fail(needs_new_job(
            fmt::format(
                "includes records of {}-{}, but {}", at.topic, at.partition.value(),
                is_other_input ? "the input was deleted since" : "the group has no offset there"),
            is_other_input ? "" : continue_hint(at, saved.included.at(at))));
    return {};
  };
  TRY(store_.load(Rows::kCurrent, check_row));
  return {};
}

/// Totals in a topic must come from one state.
Result<void> StoringAggregator::check_target() {
  if (!options_.gives_totals()) return {};
  TRY_ASSIGN(const bool is_used, store_.has_records(*group_.to));
  if (!is_used) return {};
  return fail(needs_new_job(
      fmt::format("is new, but topic '{}' has records, which its totals would replace", *group_.to),
      "to add records to those totals, such as dead letters, produce them to their job's input"));
}

/// The first transaction saves the job, and the group's commits say whether there has been one.
Result<void> StoringAggregator::check_new_state() {
  for (const ConsumedPartition& p : partitions_) {
    const bool has_chosen_start = sink_.committer.ready(p.id) >= Offset(0);
    if (!group_.name || p.start == Offset(0) || has_chosen_start) continue;
    TRY_ASSIGN(const std::string metadata, sink_.subscription.committed_metadata(p));
    const CommitNote note = CommitNote::parse(metadata);
    if (note.state == group_.state && note.aggregate == CommitNote::Aggregate::kSaved)
      return fail(misfit(
          fmt::format("is gone, but the group is at offset {} of {}", p.start.value(), p.name()),
          restore_hint(*group_.state)));
  }
  return check_target();
}

/// Refuses a state that this command would misread, or that does not fit the group's offsets.
Result<void> StoringAggregator::continue_job(const SavedJob& saved) {
  const JobChanges changes = compare_jobs(saved, job_);
  if (changes.refusal && options_.gives_totals() && saved.setting("results") == "totals" &&
      saved.setting("to") != job_.setting("to"))
    return fail(needs_new_job(*changes.refusal, {}));
  if (changes.refusal) return fail(misfit(*changes.refusal, changes.way_on));
  for (const ConsumedPartition& p : partitions_) {
    const auto next = saved.included.find(p.at());
    if (!group_.name || next == saved.included.end() || output_.position(p.id) >= next->second)
      continue;
    // An input that is shorter than the state was recreated, or restored from an older backup.
    const bool can_continue = next->second <= p.fetcher->high_watermark;
    return fail(misfit(fmt::format("includes {} up to offset {}, but the group is at {}, so "
                                   "records would count twice",
                                   p.name(), next->second.value(), p.start.value()),
                       can_continue ? continue_hint(p.at(), next->second) : ""));
  }
  const bool is_reset = was_reset();
  if (changes.edit && !is_reset)
    return fail(misfit(*changes.edit)
                    .with_hint(accept_hint("to go on from the saved state", *group_.name)));
  if (changes.warning) sink_.reporter().report(Level::kWarning, misfit(*changes.warning));
  // A reset may have accepted a recreated target.
  const bool may_be_new = is_reset && group_.name && options_.gives_totals();
  TRY_ASSIGN(const bool has_totals, may_be_new ? store_.has_records(*group_.to) : true);
  if (changes.reshapes_totals || !has_totals) states_->change_all_totals();
  states_->forgotten_before = saved.forgotten_before;
  states_->has_estimated = saved.has_estimated;
  job_.included = saved.included;
  job_changed_ = job_.settings != saved.settings;
  return {};
}

/// Returns the saved job, if the state topic ends with it as it does after each commit.
Result<std::optional<SavedJob>> StoringAggregator::read_last_job() {
  std::optional<SavedJob> last;
  const auto read = store_.load(Rows::kTail, [&](PartitionId, const RecordView& row) {
    last = row.key == SavedJob::kKey && row.value ? SavedJob::parse(*row.value) : std::nullopt;
    return Result<void>();
  });
  if (!read && read.error().code != Errc::kConflict) return fail(read.error());
  return read == true ? last : std::nullopt;
}

/// Fills a new `states_`. Returns false if that must be tried again later.
Result<bool> StoringAggregator::read_rows(Rows rows, Found& found) {
  found = {};
  states_.emplace(options_, Aggregator::Use::kStore, sink_.reporter());
  auto read = store_.load(rows, [&](PartitionId, const RecordView& row) {
    const bool is_job = row.key == SavedJob::kKey;
    if (is_job) found.job = row.value.and_then(SavedJob::parse);
    if (is_job ? !found.job : !states_->load(*row.key, row.value)) found.is_foreign = true;
    return Result<void>();
  });
  // Only the current rows can be a reason to refuse the state.
  const bool is_in_doubt = read ? found.is_foreign : read.error().code == Errc::kConflict;
  if (is_in_doubt && rows == Rows::kHistory) return read_rows(Rows::kCurrent, found);
  states_->finish_load();
  return read;
}

/// Describes the command, in the zone of the saved job unless TZ is set.
SavedJob StoringAggregator::command_as_job(const std::optional<SavedJob>& saved) const {
  if (has_counted(saved) && options_.window_ms > 0 && !saved->setting("zone").empty()) {
    JobZone zone{std::string(saved->setting("zone"))};
    keep_job_zone(zone, *group_.state, sink_.reporter());
  }
  SavedJob out = SavedJob::of_command(sink_.options, sink_.filter);
  if (!input_ids().empty()) out.settings[kInputIds] = input_ids();
  return out;
}

/// Reads only the saved job if the run has no work, and otherwise all rows. Returns false if that
/// must be tried again later.
Result<bool> StoringAggregator::read_state(Found& found) {
  // After a reset, all totals may have to be stored in a recreated target.
  if (!has_input() && !(group_.name && was_reset())) {
    TRY_ASSIGN(found.job, read_last_job());
  }
  lacks_rows_ = has_counted(found.job) && !found.job->has_pending &&
                command_as_job(found.job).settings == found.job->settings;
  if (!lacks_rows_) return read_rows(Rows::kHistory, found);
  states_.emplace(options_, Aggregator::Use::kStore, sink_.reporter());
  return true;
}

/// It succeeds without loading if that must be tried again later.
Result<void> StoringAggregator::load() {
  loaded_id_ = -1;
  included_by_id_.clear();
  Found found;
  TRY_ASSIGN(const bool is_read, read_state(found));
  if (!is_read) return {};
  const auto& [saved, is_foreign] = found;
  job_ = command_as_job(saved);
  job_changed_ = true;
  auto checked = check_later_input(sink_, checked_topics_);
  if (checked && has_counted(saved)) checked = continue_job(*saved);
  if (checked && (is_foreign || (states_->has_rows() && !has_counted(saved))))
    checked = fail(misfit("belongs to another kind of program, or to a newer spool"));
  if (checked && !has_counted(saved)) checked = saved ? check_target() : check_new_state();
  if (!checked) return sink_.subscription.outlasts(checked.error()) ? Result<void>() : checked;
  for (const ConsumedPartition& p : partitions_)
    loaded_id_ = std::max(loaded_id_, p.id);
  return {};
}

}  // namespace

std::unique_ptr<AggregateStage> make_aggregate_stage(RunnerContext& context,
                                                     ResultTransaction& results) {
  return std::make_unique<StoringAggregator>(context, results);
}

}  // namespace spool
