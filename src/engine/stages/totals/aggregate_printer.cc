#include "engine/stages/totals/aggregate_printer.h"

#include <fmt/format.h>

#include "engine/child_processes/outcome.h"
#include "engine/options/field_notice.h"
#include "engine/output_formats/record_output.h"
#include "engine/stages/totals/aggregator.h"
#include "engine/stages/totals/input_checks.h"

namespace spool {
namespace {

/// With -f, changed totals are printed at most this often.
constexpr std::int64_t kPrintEveryMs = 1000;

/// A printed total does not show that a field was missing, so a script gets the notice too.
FieldNotice watch_printed_job(const ConsumeOptions& options) {
  return {options.group.aggregate->watched(),
          {.is_attended = true,
           .follows = options.follow,
           .redo_hint = [](const WatchedJob::Starts&) { return std::string(); }}};
}

class AggregatePrinter final : public Sink {
 public:
  explicit AggregatePrinter(SinkContext& context) : context_(context) {}

  bool deliver(ConsumedPartition& p, const RecordView& record, bool /*bulk*/) override {
    p.delivered = record.offset + 1;
    add(p.at(), record);
    if (!status_ || results_.entries.empty()) return status_.has_value();
    context_.printer.print(record_context(p, record, ++context_.records),
                           options_.jq ? &results_ : nullptr, output_.text());
    return context_.options.unbuffered ? output_.flush() : output_.flush_if_full();
  }
  std::unique_ptr<RecordRun> make_run() const override { return TermRun::make(options_); }
  std::size_t take_run(ConsumedPartition& /*p*/, const RecordRun& run) override {
    const std::size_t taken = states_.add_run(run);
    context_.counters().process(static_cast<std::int64_t>(taken), 0);
    return taken;
  }
  /// A large state makes each record slow, so a signal must not wait for the end of a turn.
  bool accepts(const ConsumedPartition& /*p*/) const override { return pending_signal() == 0; }
  bool mixes(const ConsumedPartition& /*p*/) override { return needs_time_order_; }

  Result<void> poll() override {
    TRY(status_);
    if (auto checked = check_later_input(context_, checked_topics_); !checked)
      return context_.subscription.outlasts(checked.error()) ? Result<void>() : checked;
    if (!context_.options.follow || !context_.subscription.is_caught_up()) return {};
    notice_.report();
    states_.on_caught_up();
    if (!awaits_printing() || steady_ms() < next_print_ms_) return {};
    next_print_ms_ = steady_ms() + kPrintEveryMs;
    return states_.give_totals(print_);
  }
  void prepare_wait(WaitSet& wait) override {
    if (context_.count_reached()) wait.at_most(0);
    if (awaits_printing())
      wait.at_most(std::max<std::int64_t>(next_print_ms_ - steady_ms(), Committer::kTickMs));
  }
  Result<void> finish(bool clean) override {
    // The totals of a part of the input would look like those of the whole.
    const bool is_whole = context_.options.follow || context_.subscription.all_finished();
    if (clean && status_ && is_whole && pending_signal() == 0) {
      status_ = check_later_input(context_, checked_topics_);
      if (status_) status_ = states_.give_totals(print_);
    }
    (void)output_.finish();
    if (clean && status_) notice_.report();
    return status_ ? JsonQuery::check_appends() : status_;
  }

 private:
  /// Applies a record, and leaves its results in `results_`.
  void add(const TopicPartition& at, const RecordView& record) {
    const JsonInput input{record.value.value_or(""), &record, at.topic, at.partition.value()};
    if (const auto done = states_.evaluate(input, results_); !done) {
      results_.entries.clear();
      status_ = leave_out(done.error().at(
          fmt::format("{}-{} offset {}", at.topic, at.partition.value(), record.offset.value())));
      return;
    }
    states_.keep();
    context_.counters().process(1, std::ssize(results_.entries));
    if (states_.is_crowded()) status_ = states_.forget_old(print_);
  }
  Result<void> leave_out(Error why) {
    const BadRecordPolicy& policy = context_.options.group.bad_records;
    if (!is_bad_record(why)) return fail(std::move(why));
    if (!policy.skips(RecordFault::kUnprintable) && is_expression_fault(why)) return fail(why);
    if (!policy.skips(RecordFault::kUnprintable))
      return fail(why.with_hint(std::string(policy.skip_hint(RecordFault::kUnprintable))));
    return context_.counters().skip(RecordCounters::Cause::kBadInput, std::move(why));
  }
  bool awaits_printing() const { return context_.options.follow && states_.has_changed_totals(); }
  Result<bool> print(const Aggregator::Total& total) {
    if (context_.records == options_.printed_max) return false;
    if (!total.record.value) return true;
    context_.printer.print(
        {.topic = "", .partition = -1, .record = &total.record, .number = ++context_.records},
        total.results, output_.text());
    context_.counters().process(0, 1);
    return output_.flush_if_full();
  }

  SinkContext& context_;
  Output& output_ = context_.output;
  const AggregateOptions& options_ = *context_.options.group.aggregate;
  const bool needs_time_order_ = needs_time_order(context_.options);
  const FieldNotice notice_ = watch_printed_job(context_.options);
  Aggregator states_{options_,
                     context_.options.follow ? Aggregator::Use::kFollow : Aggregator::Use::kOnce,
                     context_.reporter()};
  const Aggregator::Give print_ = std::bind_front(&AggregatePrinter::print, this);
  JsonResults results_;
  Result<void> status_;
  std::set<std::string> checked_topics_;
  std::int64_t next_print_ms_ = 0;
};

}  // namespace

std::unique_ptr<Sink> make_aggregate_printer(SinkContext& context) {
  return std::make_unique<AggregatePrinter>(context);
}

}  // namespace spool
