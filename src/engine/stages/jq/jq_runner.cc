/// The Runner that starts no command: it stores the results of --jq, or else the records
/// themselves. A record is completed with all of its results, or adds none, except that --on-bad
/// skip leaves out single results. The thread pool is empty after each poll(), so commits and
/// rebalances see what they would with one thread.

#include <numeric>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/clock.h"
#include "engine/sources/cursor/refetched_results.h"
#include "engine/sources/topics/compacted_topics.h"
#include "engine/sources/topics/record_filter.h"
#include "engine/stages/core/runner.h"
#include "engine/stages/failures/failure_hints.h"
#include "engine/stages/jq/jq_pool.h"
#include "engine/stages/results/result_fields.h"
#include "engine/stages/results/result_transaction.h"
#include "engine/stages/totals/aggregate_stage.h"
#include "format/jq/program_facts.h"
#include "format/jq/tombstone_query.h"

namespace spool {
namespace {

/// The records in the pool may overfill a transaction, so it is used only with so much room left.
constexpr std::size_t kPooledRoomBytes = std::size_t{1} << 20;

class JqRunner final : public Runner {
 public:
  explicit JqRunner(RunnerContext& context)
      : context_(context), rules_(context.rules), results_(context) {
    const bool decodes = rules_.decodes_values || rules_.decodes_keys;
    if (rules_.options.aggregate) stage_ = make_aggregate_stage(context, results_);
    if (decodes || time_is_simulated()) return;
    if (context.pooled_filter != nullptr && !stage_ && rules_.options.jq)
      pool_.emplace(context.pooled_filter->where(), *rules_.options.jq,
                    std::bind_front(&JqRunner::filter_in_order, this));
    if (rules_.has_input_filter) return;
    if (!stage_ && rules_.options.jq)
      pool_.emplace(std::span<const JsonQuery>(), *rules_.options.jq,
                    std::bind_front(&JqRunner::process_in_order, this));
  }

  bool accept(const InputRecord& record) override {
    if (!rules_.has_input_filter && is_for_pool(record)) {
      pool_->add(record);
    } else {
      drain();
      process_in_order(record, {});
    }
    return status_.has_value();
  }
  std::size_t accept_run(int id, const TopicPartition& at, const RecordRun& run) override {
    if (!stage_ || results_.holds_dead_letters() || results_.has_refusals()) return 0;
    const std::size_t taken = stage_->add_run(id, at, run);
    if (taken == 0) return 0;
    status_ = results_.end_failure_streak();
    results_.complete(id, at, run.offset_of(taken - 1) + 1, static_cast<std::int64_t>(taken));
    return taken;
  }
  bool pool_unfiltered(const InputRecord& record) override {
    const bool is_pooled = is_for_pool(record);
    is_pooled ? pool_->add(record) : drain();
    return is_pooled;
  }
  bool has_failed() const override { return !status_; }
  void reject(const InputRecord& record, const Failure& why) override {
    drain();
    if (status_) status_ = add_dead_letter(record, why);
  }
  void drain() override {
    if (has_pooled()) pool_->drain();
  }
  bool accepts(int id) const override {
    return status_ && results_.accepts() && !results_.full() && (!stage_ || stage_->accepts(id));
  }
  bool busy(int id) const override { return has_pooled() || results_.has(id); }
  bool idle() const override {
    return !has_pooled() && results_.empty() && (!stage_ || stage_->idle()) &&
           !(results_.holds_dead_letters() && context_.input.ended());
  }
  bool working() const override { return !idle() && !results_.lingers(); }
  Result<void> resolve_commit() override { return results_.resolve_commit(); }

  Result<void> poll() override {
    drain();
    TRY(status_);
    if (results_.holds_dead_letters() && results_.accepts() && context_.input.is_exhausted() &&
        pending_signal() == 0)
      TRY(results_.end_failure_streak());
    return stage_ ? stage_->poll(caught_up()) : results_.commit_if_due(caught_up());
  }
  void prepare_wait(WaitSet& wait) override {
    stage_ ? stage_->prepare_wait(wait, caught_up()) : results_.prepare_wait(wait, caught_up());
  }
  Result<void> finish(bool clean) override {
    drain();
    if (stage_)
      if (auto saved = stage_->finish(clean && status_); status_) status_ = std::move(saved);
    const auto finished = results_.finish();
    if (!finished || !results_.accepts()) context_.failed_record.reset();
    return status_ ? finished : status_;
  }

 private:
  using Prepared = ResultBuilder::Prepared;

  bool caught_up() const { return !context_.input.has_records(); }
  InputPlace place_of(const InputRecord& record) const {
    return context_.input.place(record.at, record.stored.offset);
  }
  /// Without -J, a tombstone is its own result.
  bool transforms(const InputRecord& record) const {
    return rules_.options.jq && (record.stored.value || makes_records_);
  }

  bool has_pooled() const { return pool_ && !pool_->empty(); }
  bool is_for_pool(const InputRecord& record) {
    return pool_ && pool_->pays_off(record.stored) && !record.type && !results_.bisect_limit() &&
           !results_.reaches_commit_size(kPooledRoomBytes);
  }
  /// Processes a record once all earlier ones are processed. `known` may hold its results already.
  void process_in_order(const InputRecord& record, const Evaluated& known) {
    // One thread would have stopped before this record.
    if (!status_) return context_.input.give_back(1);
    evaluated_ = known;
    const auto refusal = results_.refusal(record);
    if (auto done = refusal ? add_dead_letter(record, *refusal) : process(record); !done)
      status_ = std::move(done);
  }

  /// Works as process_in_order() for a record of pool_unfiltered(), which is not counted yet.
  void filter_in_order(const InputRecord& record, const Evaluated& known) {
    if (!status_) return;
    const auto selected = context_.pooled_filter->select(
        record, known.results != nullptr ? std::optional(known.matches) : std::nullopt);
    if (!selected) {
      status_ = fail(selected.error());
    } else if (selected->dead_letter != nullptr) {
      status_ = add_dead_letter(record, Failure::of(*selected->dead_letter));
    } else if (selected->record != nullptr) {
      process_in_order(record, known);
    }
  }

  /// Suggests --where, for a select() that stores other records than it would print.
  void advise_of_where(std::string text) {
    advised_of_where_ = true;
    context_.late_advice.give("jq-selects", std::move(text),
                              {"to select records first, use --where"});
  }
  void check_tombstone() {
    JsonInput without_value = input_;
    without_value.json = "null";
    if (rules_.options.jq->transform(without_value, values_) == false)
      advise_of_where(
          "--jq stores every tombstone, also one whose key or headers it does not select");
  }

  /// Evaluates the query for a tombstone with -J, and returns the number of results.
  Result<std::size_t> follow_tombstone() {
    const JobOptions& options = rules_.options;
    std::vector<std::string> targets(options.other_outputs.begin(), options.other_outputs.end());
    if (!targets.empty()) targets.push_back(options.to.value_or(""));
    UnknownFields unknown;
    const auto outcome = transform_tombstone(*options.jq, input_, targets, values_, unknown);
    if (!outcome) return fail(outcome.error().error());
    // With --key-from, the key chooses the partition.
    const bool lacks_partition = unknown.partition && !options.shape.key_from;
    // Without a topic it goes to every target. That is wrong if the targets are open-ended, if a
    // row chooses, or if another input may have the same key in one of them.
    const bool has_pattern = !options.to_patterns.empty();
    const bool has_choice = has_pattern || !targets.empty();
    const bool may_hit_other_input = !rules_.reads_one_topic && (unknown.topic || unknown.branch);
    const bool lacks_topic = has_choice && (may_hit_other_input ||
                                            (unknown.topic && (has_pattern || unknown.lacks_row)));
    if (unknown.key || lacks_partition || lacks_topic) {
      const std::string_view field = unknown.key ? "key" : lacks_partition ? "partition" : "topic";
      return fail(Errc::kInvalid,
                  fmt::format("--jq: a tombstone has no {} to take its new {} from",
                              unknown.lacks_row ? "value or row" : "value", field),
                  {unknown.key ? "end the program with {key: ..., value: ...}, and make the key "
                                 "from $key, or leave it out"
                   : lacks_partition ? "leave the partition out of the result, or make it from $key"
                                     : "make the topic from $topic, $key or $headers",
                   "to leave tombstones out, add --where '$value != null'"});
    }
    evaluated_ = {&values_, values_.entries};
    return values_.entries.size();
  }

  /// Evaluates the query for a record, unless the pool has, and returns the number of results.
  Result<std::size_t> evaluate(const InputRecord& record) {
    decoded_ = record.stored;
    decoded_.key = record.decoded_key;
    if (decoded_.value && rules_.decodes_values) decoded_.value = record.text;
    input_ = {decoded_.value.value_or(""), &decoded_, record.at.topic, record.at.partition.value(),
              record.type.get()};
    if (stage_) {
      TRY(stage_->evaluate(input_, values_));
      evaluated_ = {&values_, values_.entries};
      if (record.stored.value) return values_.entries.size();
    }
    if (!record.stored.value && makes_records_) return follow_tombstone();
    if (!record.stored.value && selects_by_metadata_ && !advised_of_where_) check_tombstone();
    if (!transforms(record)) return 1;
    if (evaluated_.results != nullptr) return evaluated_.entries.size();
    const auto outcome = rules_.options.jq->transform(input_, values_);
    evaluated_ = {&values_, values_.entries};
    if (outcome) return values_.entries.size();
    if (!outcome.error().is_not_json) return fail(outcome.error().error());
    // jq skips a blank line too.
    if (is_blank_value(input_.json) && (rules_.is_compacted ? !rules_.is_compacted(record.at.topic)
                                                            : place_of(record).file.has_value()))
      return 0;
    const std::string_view hint = schema_hint(input_.json);
    return fail(outcome.error().error().with_hint(
        std::string(hint.empty() ? "$value has the text of any value" : hint)));
  }

  /// With $state, --timestamp-from has read the input, and the results inherit that time.
  Result<Prepared> prepare(const InputRecord& record, std::size_t result) {
    if (!stage_) return make_result(record, result);
    RecordView timed = record.stored;
    decoded_.timestamp = timed.timestamp = stage_->time();
    return make_result({.id = record.id,
                        .at = record.at,
                        .stored = timed,
                        .decoded_key = record.decoded_key,
                        .partition = record.partition},
                       result);
  }

  Result<Prepared> make_result(const InputRecord& record, std::size_t result) {
    if (!transforms(record)) return results_.records.prepare(record, record.stored.value, input_);
    if (std::exchange(decodes_copies_, false))
      context_.reporter().warning(
          "--jq only selects records, but stores them as JSON, and not in the format of their "
          "schema",
          {"to encode them again, add --to-value-schema SCHEMA",
           "--where copies the original bytes"});
    const JsonResults::Entry& entry = evaluated_.entries[result];
    decoded_.value = input_.json = evaluated_.results->text_of(entry);
    input_.type = entry.type;
    if (!makes_records_) return results_.records.prepare(record, decoded_.value, input_);
    // The record's last result may have changed these.
    decoded_.key = record.decoded_key;
    decoded_.headers = record.stored.headers;
    decoded_.timestamp = record.stored.timestamp;
    TRY(fields_.read(*evaluated_.results, entry, rules_.encoder != nullptr, decoded_));
    input_.json = decoded_.value.value_or("");
    return results_.records.prepare(record, decoded_.value, input_, &fields_.changes());
  }

  Result<Prepared> validate(const InputRecord& record, std::size_t result) {
    auto prepared = prepare(record, result);
    if (prepared) TRY(prepared->topic.check_timestamp(prepared->record.timestamp));
    return prepared;
  }

  /// Removes from `chosen_` the results that an earlier run of --cursor-from has stored.
  void drop_refetched() {
    hashes_.clear();
    for (const std::size_t result : chosen_) {
      const std::string_view text = evaluated_.results->text_of(evaluated_.entries[result]);
      hashes_.push_back(XXH3_64bits(text.data(), text.size()));
    }
    rules_.refetched->drop_stored(hashes_, chosen_);
  }

  /// Checks the results in `chosen_` before any is sent. Under --on-bad skip, it removes the bad
  /// ones. Otherwise it returns the error of the first.
  Result<std::optional<Error>> validate_chosen(const InputRecord& record) {
    // The results of a total stand or fall with its update.
    const bool skips = rules_.options.bad_records.skips(RecordFault::kTransform) && !stage_;
    std::size_t good = 0;
    for (const std::size_t result : chosen_) {
      const auto valid = validate(record, result);
      if (valid) {
        chosen_[good++] = result;
        continue;
      }
      if (!skips || !is_bad_record(valid.error())) return std::optional(valid.error());
      TRY(results_.records.skip(record.stored.offset, valid.error().at(place_of(record).text())));
    }
    chosen_.resize(good);
    return std::optional<Error>();
  }

  [[gnu::always_inline]] Result<void> send(const Result<Prepared>& result) {
    const auto sent = result
                          ? results_.records.send(result->topic, result->partition, result->record)
                          : fail(result.error());
    ++results_.records.added.results;
    return sent ? sent : results_.fail_permanently(sent.error());
  }

  Result<void> process(const InputRecord& record) {
    const auto count = only_copies_ ? 1 : evaluate(record);
    if (!count) return handle_failure(record, count.error());
    chosen_.resize(*count);
    std::iota(chosen_.begin(), chosen_.end(), 0);
    const bool is_refetched =
        rules_.refetched && transforms(record) && rules_.refetched->select(record.stored.offset);
    if (is_refetched) drop_refetched();
    if (chosen_.empty()) {
      TRY(results_.end_failure_streak());
      if (rules_.options.jq) ++results_.records.added.dropped;
      if (rules_.options.jq && !rules_.options.counted_by.empty() && !advised_of_where_)
        advise_of_where(
            fmt::format("{} counts the inputs of a stored --jq, also those without a result",
                        rules_.options.counted_by));
    } else if (chosen_.size() == 1 && !is_refetched) {
      const auto only = validate(record, chosen_.front());
      if (!only) return handle_failure(record, only.error());
      TRY(results_.end_failure_streak());
      TRY(send(only));
    } else {
      TRY_ASSIGN(const auto bad, validate_chosen(record));
      if (bad) return handle_failure(record, *bad, stage_ ? 0 : chosen_.size() - 1);
      TRY(results_.end_failure_streak());
      for (const std::size_t result : chosen_)
        TRY(send(prepare(record, result)));
    }
    if (is_refetched) rules_.refetched->remember(hashes_);
    if (stage_) stage_->keep(record);
    results_.complete(record.id, record.at, record.stored.offset + 1, 1);
    return {};
  }

  Result<void> add_dead_letter(const InputRecord& record, const Failure& why) {
    return results_.dead_letter({record.id, record.at, RecordCopy(record.stored, true), why});
  }

  /// `others` is the number of the record's other results, of which none is stored.
  Result<void> handle_failure(const InputRecord& record, const Error& why, std::size_t others = 0) {
    if (is_job_fault(why)) return fail(why.at(place_of(record).text()));
    if (!is_bad_record(why)) return fail(why);
    const BadRecordPolicy& policy = rules_.options.bad_records;
    if (policy.dead_letters(RecordFault::kTransform)) {
      std::string text = why.summary();
      if (others > 0)
        text += fmt::format("; {} other result{} with the record", others,
                            others == 1 ? " waits" : "s wait");
      return add_dead_letter(record, {std::move(text)});
    }
    const InputPlace place = place_of(record);
    Error error = why.at(place.text());
    if (policy.skips(RecordFault::kTransform)) {
      TRY(results_.records.skip(record.stored.offset, std::move(error)));
      results_.complete(record.id, record.at, record.stored.offset + 1, 1);
      return {};
    }
    error.context += "; " + place.uncommitted();
    if (is_expression_fault(error)) return fail(std::move(error));
    error.hints.push_back(place.file ? std::string(rules_.framing.bad_hint)
                                     : "correct the command, and run it again");
    error.hints.push_back(dead_letter_hint(rules_, record.at));
    if (!place.file && !only_copies_)
      error.hints.emplace_back(policy.skip_hint(RecordFault::kTransform));
    if (!place.file) context_.failed_record = place;
    return fail(std::move(error));
  }

  RunnerContext& context_;
  const RunnerOptions& rules_;
  ResultTransaction results_;
  Result<void> status_;
  const bool only_copies_ = !rules_.options.has_program();
  const bool selects_by_metadata_ = rules_.options.jq && selects_by_metadata(*rules_.options.jq);
  const bool makes_records_ = rules_.options.jq && rules_.options.jq->makes_records();
  /// A query that only selects would store decoded values. This is reset by the warning about that.
  bool decodes_copies_ = rules_.decodes_values && !rules_.encoder && rules_.options.jq &&
                         only_selects(*rules_.options.jq);
  bool advised_of_where_ = false;
  std::unique_ptr<AggregateStage> stage_;  ///< It is null without $state.
  std::optional<JqPool> pool_;
  // These describe the current record, and then each of its results.
  RecordView decoded_;
  JsonInput input_;
  JsonResults values_;
  Evaluated evaluated_;
  std::vector<std::size_t> chosen_;    ///< The indexes of the results that are to be stored.
  std::vector<std::uint64_t> hashes_;  ///< Those of all results, if the record may be refetched.
  ResultFields fields_;
};

}  // namespace

std::unique_ptr<Runner> make_jq_runner(RunnerContext& context) {
  return std::make_unique<JqRunner>(context);
}

}  // namespace spool
