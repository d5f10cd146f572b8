#include "engine/sinks/topic/runner_sink.h"

#include <fmt/format.h>

#include "backend/source_restores.h"
#include "engine/sinks/topic/group_transaction.h"
#include "engine/sources/topics/compacted_topics.h"
#include "engine/stages/command/external_offsets.h"
#include "engine/stages/core/program_text.h"
#include "engine/stages/core/runner.h"
#include "engine/stages/failures/dead_letter.h"
#include "engine/stages/failures/failure_hints.h"
#include "engine/stages/guards/delimiter_guard.h"
#include "engine/stages/guards/framed_targets.h"
#include "engine/stages/guards/table_rules.h"
#include "engine/stages/jq/turn_filter.h"
#include "engine/stages/results/finished_job_cache.h"
#include "engine/stages/totals/input_checks.h"
#include "engine/stages/totals/term_run.h"
#include "format/human_numbers.h"

namespace spool {
namespace {

/// A block of this size stays in the processor's cache.
constexpr std::size_t kGatheredBytesMax = std::size_t{128} << 10;

/// Implements ProgramInput for consume. It shows the partitions that the Subscription owns, by the
/// IDs of their assignments.
class SubscribedInput final : public ProgramInput {
 public:
  explicit SubscribedInput(SinkContext& context)
      : context_(context), subscription_(context.subscription) {}

  std::optional<Status> find(int id) const override {
    const ConsumedPartition* const p = subscription_.find(id);
    if (p == nullptr) return std::nullopt;
    return Status{.has_records = p->has_records(),
                  .caught_up = p->caught_up,
                  .finished = p->finished || context_.count_reached(),
                  .revoking = p->state == ConsumedPartition::State::kRevoking,
                  .in_flight = p->in_flight(),
                  .start = p->start};
  }
  bool has_records(const Among& among) const override {
    return !context_.count_reached() &&
           std::ranges::any_of(subscription_.partitions(), [&](const ConsumedPartition& p) {
             return p.has_records() && (!among || among(p.id));
           });
  }
  bool ended() const override { return context_.count_reached() || subscription_.all_finished(); }
  bool expects_partitions() const override {
    return !context_.count_reached() && subscription_.expects_partitions();
  }

  void give_back(std::int64_t records) override {
    context_.records -= records;
    context_.counters().give_back(records);
  }
  void rewind(int id, Offset offset) override { subscription_.rewind(id, offset); }
  void hold_partitions(bool held) override { subscription_.delay_revoking(held); }
  Result<void> keep_alive() override { return subscription_.poll_group(); }
  void on_activity() override { context_.activity_ms = steady_ms(); }

  InputPlace place(const TopicPartition& at, Offset offset) const override { return {at, offset}; }
  bool has_topic(const std::string& name, std::optional<int> id) const override {
    const ConsumedPartition* const p = id ? subscription_.find(*id) : nullptr;
    return p != nullptr ? p->at().topic == name : !subscription_.readers(name).empty();
  }

 private:
  SinkContext& context_;
  Subscription& subscription_;
};

/// Owns the Runner of consume, with its input and output, and forwards the loop's calls to it.
class RunnerSink final : public Sink {
 public:
  RunnerSink(SinkContext& context, Backend& backend, std::shared_ptr<RecordEncoder> encoder,
             const RunnerFactory& make);

  bool deliver(ConsumedPartition& p, const RecordView& record, bool bulk) override;
  bool take_unfiltered(ConsumedPartition& p) override {
    if (!turn_filter_) return false;
    describe_input(p);
    return turn_filter_->take(*runner_, p);
  }
  std::unique_ptr<RecordRun> make_run() const override {
    const JobOptions& o = rules_.options;
    return o.aggregate && o.to ? TermRun::make(*o.aggregate) : nullptr;
  }
  std::size_t take_run(ConsumedPartition& p, const RecordRun& run) override {
    const std::size_t taken = runner_->accept_run(p.id, p.at(), run);
    context_.records += static_cast<std::int64_t>(taken);
    return taken;
  }
  bool end_turn() override { return !turn_filter_ || turn_filter_->end(*runner_); }
  bool reject(ConsumedPartition& p, const BadRecord& bad) override {
    const Failure why = Failure::of(bad);
    const Offset offset = p.record().offset;
    runner_->reject({p.id, p.at(), p.record()}, why);
    count_delivered(p, offset, 1);
    // The count is corrected only once, because a dead letter that comes again was given back like
    // any record.
    if (!why.counts && offset >= p.counted) {
      --context_.records;
      p.counted = offset + 1;
    }
    return true;
  }
  bool accepts(const ConsumedPartition& p) const override { return runner_->accepts(p.id); }
  bool mixes(const ConsumedPartition& p) override;
  bool wants_one_partition() const override;
  void drain() override { runner_->drain(); }
  bool busy(int id) const override { return runner_->busy(id); }
  bool idle() const override { return runner_->idle(); }
  bool working() const override { return runner_->working(); }
  bool only_awaits_commit() const override { return runner_->only_awaits_commit(); }
  std::int64_t finished_ahead() const override { return runner_->finished_ahead(); }
  Result<void> resolve_commit() override { return runner_->resolve_commit(); }
  Result<void> poll() override {
    if (job_cache_) job_cache_->poll();
    return runner_->poll();
  }
  void prepare_wait(WaitSet& wait) override { runner_->prepare_wait(wait); }
  Result<void> finish(bool clean) override;
  std::string skip_failure_hint() const override {
    const auto& failed = runner_context_.failed_record;
    return failed ? skip_hint(context_.options, *failed,
                              job_cache_ ? job_cache_->jobs_of(failed->at) : 0)
                  : "";
  }

 private:
  void count_delivered(ConsumedPartition& p, Offset first, std::int64_t count) {
    context_.records += count;
    p.delivered = first + count;
  }
  /// Returns whether the record can be part of a block of InputLines. One that may open a JSON
  /// value cannot, because ResultBuilder::note_input() must see it.
  [[nodiscard]] bool is_line(const RecordView& record) const {
    const bool is_only_a_value = !record.key && record.headers->empty() && record.value;
    return is_only_a_value && !record.value->empty() && record.value->size() < kGatheredBytesMax &&
           record.value->back() != '{' && record.value->back() != '[' &&
           record.value->find(rules_.delimiter.front()) == std::string_view::npos;
  }
  void describe_input(const ConsumedPartition& p) {
    runner_context_.latest_input = {.is_topic = true,
                                    .transactional = p.batch().transactional(),
                                    .partitioned = context_.subscription.partitions().size() > 1};
  }
  [[nodiscard]] bool deliver_one(ConsumedPartition& p, const RecordView& decoded);
  [[nodiscard]] bool deliver_lines(ConsumedPartition& p, std::int64_t wanted);

  SinkContext& context_;
  RunnerOptions rules_;
  SubscribedInput input_;
  GroupTransaction output_;
  std::optional<ExternalOffsets> external_offsets_;
  std::unique_ptr<FinishedJobCache> job_cache_;
  std::optional<TurnFilter> turn_filter_;
  RunnerContext runner_context_;
  std::unique_ptr<Runner> runner_;
  ProgramText text_;
  DelimiterGuard guard_;
  Buffer gathered_;
  Result<void> read_status_;
  /// A record that would be cut has stopped the loop. The earlier records are still completed.
  Result<void> refusal_;
};

RunnerSink::RunnerSink(SinkContext& context, Backend& backend,
                       std::shared_ptr<RecordEncoder> encoder, const RunnerFactory& make)
    : context_(context),
      rules_(runner_options_for_topics(context.options, context.engine, std::move(encoder))),
      input_(context),
      output_(context, backend),
      job_cache_(FinishedJobCache::open(context, output_, backend)),
      runner_context_{rules_, context.engine, input_, output_, backend.scratch_dir()},
      text_(context.printer, context.options),
      guard_(rules_, context.options.csv.has_value(),
             [this](int id) { return output_.route(id).topic->needs_key(); }) {
  if (context.options.csv) rules_.heading = [this] { return context_.printer.heading(); };
  rules_.has_input_filter = context.filter.filters();
  if (context.filter.has_only_where() && rules_.options.jq && rules_.options.to &&
      !rules_.options.offsets_from)
    runner_context_.pooled_filter = &turn_filter_.emplace(context);
  rules_.is_compacted = compacted_topics_of(backend);
  guard_framed_targets(rules_, backend);
  if (!rules_.options.to) {
    runner_context_.printed = &context.output;
    runner_context_.delivery = &context.delivery;
  }
  if (rules_.options.offsets_from) {
    runner_context_.external_offsets =
        &external_offsets_.emplace(rules_.options, context.engine, runner_context_.scratch_dir);
    context.subscription.external_offsets =
        std::bind_front(&ExternalOffsets::ask, runner_context_.external_offsets);
    context.subscription.restores = [&backend](const TopicInfo& topic) -> Result<Restores> {
      TRY_ASSIGN(RestoresByTopic all, restores_of(backend, {topic}));
      return std::move(all[topic.name]);
    };
  }
  if (job_cache_ && job_cache_->keeps()) runner_context_.job_cache = job_cache_.get();
  runner_ = make ? make(runner_context_) : make_runner(runner_context_);
  context.subscription.on_release = std::bind_front(&Runner::release, runner_.get());
}

bool RunnerSink::mixes(const ConsumedPartition& p) {
  const JobOptions& o = rules_.options;
  if (o.aggregate) return needs_time_order(context_.options);
  if (!o.to) return context_.has_keyed_target;
  if (o.has_command()) return feeds_command_by_time(o);
  return o.may_choose_keys() ||
         context_.subscription.partitions().front().at().topic != p.at().topic ||
         output_.route(p.id).copies == ResultRoute::Copies::kAreHashed;
}

bool RunnerSink::wants_one_partition() const {
  if (!rules_.options.streams() || !feeds_command_by_time(rules_.options)) return false;
  const auto is_accepted = [this](const ConsumedPartition& p) { return accepts(p); };
  const auto& all = context_.subscription.partitions();
  return std::ranges::any_of(all, is_accepted) && !std::ranges::all_of(all, is_accepted);
}

bool RunnerSink::deliver_one(ConsumedPartition& p, const RecordView& decoded) {
  InputRecord record{p.id, p.at(), p.record()};
  if (rules_.options.has_program() && !rules_.options.has_store())
    text_.format(p, decoded, context_.records + 1, record);
  std::optional<RecordContext> for_store;
  if (rules_.options.has_store())
    record.decoded = &for_store.emplace(record_context(p, decoded, context_.records + 1));
  if (const auto formatted = JsonQuery::check_appends(); !formatted) read_status_ = formatted;
  if (const auto fits = guard_.fit(record, decoded.value); !fits && read_status_) {
    if (rules_.options.bad_records.dead_letters(RecordFault::kCommand))
      return reject(p, {RecordFault::kCommand, fits.error()});
    refusal_ = fail(cut_record_error(rules_, record, fits.error()));
    return false;
  }
  if (!read_status_ || !runner_->accept(record)) return false;
  count_delivered(p, decoded.offset, 1);
  return true;
}

/// Delivers the current record, and as many of the following ones in its batch as fit into a block.
bool RunnerSink::deliver_lines(ConsumedPartition& p, std::int64_t wanted) {
  InputLines lines{p.id, p.at(), p.record().offset, 0, p.record().timestamp, {}};
  const auto delimiter = static_cast<std::byte>(rules_.delimiter.front());
  bool has_other = false;
  for (gathered_.clear(); !has_other;) {
    gathered_.append(as_bytes(*p.record().value));
    gathered_.append({&delimiter, 1});
    if (++lines.count == wanted || gathered_.size() >= kGatheredBytesMax || p.between_batches())
      break;
    const auto more = p.next();
    if (!more) read_status_ = fail(more.error());
    if (!more || !*more) break;
    const RecordView& next = p.record();
    has_other = next.offset != lines.first + lines.count || next.timestamp != lines.timestamp ||
                !is_line(next);
  }
  context_.counters().count_read(has_other ? lines.count : lines.count - 1);
  lines.text = gathered_.text();
  runner_->accept_lines(lines);
  count_delivered(p, lines.first, lines.count);
  return has_other ? deliver_one(p, p.record()) : read_status_.has_value();
}

bool RunnerSink::deliver(ConsumedPartition& p, const RecordView& record, bool bulk) {
  if (record.offset < p.overridden) context_.subscription.report_return(p);
  describe_input(p);
  if (bulk && !record.key && context_.plain())
    if (const std::int64_t wanted = runner_->lines_wanted(p.id); wanted > 1 && is_line(record))
      return deliver_lines(p, wanted);
  return deliver_one(p, record);
}

Result<void> RunnerSink::finish(bool clean) {
  const auto finished = runner_->finish(clean && read_status_);
  output_.close();
  report_dead_letters(context_.engine, rules_.options.dead_letter);
  if (const auto t = context_.counters().totals(); rules_.options.to && t.written + t.processed > 0)
    context_.reporter().routine(fmt::format(
        "{} {} record{} in topic '{}'{}", context_.engine.dry_run ? "would store" : "stored",
        human_count(t.written), t.written == 1 ? "" : "s", *rules_.options.to,
        rules_.options.other_outputs.empty() ? "" : " and the other targets"));
  if (!read_status_) return read_status_;
  return finished ? refusal_ : finished;
}

}  // namespace

std::unique_ptr<Sink> make_runner_sink(SinkContext& context, Backend& backend,
                                       std::shared_ptr<RecordEncoder> encoder,
                                       const RunnerFactory& make) {
  return std::make_unique<RunnerSink>(context, backend, std::move(encoder), make);
}

}  // namespace spool
