#pragma once
/// Takes the records of `spool consume` from a RecordSource, filters them, and delivers them to the
/// Sink. It keeps the source in step with the group: if Sink::mixes() partitions, their backlog is
/// merged, and after a rebalance or a rewind a new merge begins with what is left of it.

#include <functional>
#include <memory>
#include <optional>
#include <set>

#include "engine/sinks/stdout/print_pool.h"
#include "engine/sources/topics/batch_search.h"
#include "engine/sources/topics/last_per_key.h"
#include "engine/sources/topics/record_source.h"
#include "engine/sources/topics/table_loader.h"
#include "engine/sources/topics/topic_tail.h"

namespace spool {

/// The ConsumeLoop calls start() once, and then read_round() in each of its steps. It borrows its
/// arguments, and is not thread-safe.
class RecordFeed final : RecordSource<ConsumedPartition>::Owner {
 public:
  struct Hooks {
    std::function<bool()> is_stopping;
    std::function<void()> before_output;  ///< Any thread of the PrintPool may call it.
    std::function<void()> between_turns;
    std::function<void()> flush;
    TimeMerge::TimeOf time_of;  ///< It may replace the timestamps of a merged backlog.
  };
  RecordFeed(SinkContext& context, Sink& sink, Backend& backend, Consumer& consumer, Hooks hooks);

  std::unique_ptr<TableLoader> tables;  ///< It is null without --lookup.
  /// The feed sets this when the sink, the output or a record has failed. The loop may set it too.
  bool is_stopped = false;
  /// It stops the loop without failing it, so that the sink completes the earlier records.
  std::optional<Error> stop_error;

  /// Does what must precede the first assignment: finds where -n and the like start, scans for
  /// --last-per-key and --csv '*', and delivers what these options and --by-time merge.
  [[nodiscard]] Result<void> start();
  /// Follows the changes that the sink has made. Call it before Subscription::poll().
  [[nodiscard]] Result<void> note_rewinds();
  /// Gives each readable partition one turn, or the pool several, or reads one round of a merge.
  [[nodiscard]] Result<void> read_round();
  /// Returns whether read_round() may find a record now.
  [[nodiscard]] bool has_news() const;
  [[nodiscard]] bool is_merging() const { return source_.is_merging(); }
  /// Returns the number of keys of --last-per-key whose records vanished after the scan.
  [[nodiscard]] std::int64_t missed_keys() const { return last_per_key_.missed(); }

 private:
  using Source = RecordSource<ConsumedPartition>;

  bool is_readable(const ConsumedPartition& p) const override {
    return p.readable() && has_room(p);
  }
  bool all_finished() const override {
    return !hooks_.is_stopping() && subscription_.all_finished();
  }
  Result<void> begin_turn(ConsumedPartition& p) override;
  void on_input(ConsumedPartition& /*p*/) override { has_input_ = true; }
  bool end_turn(ConsumedPartition& p, bool is_drained) override;
  bool is_still_merged(const ConsumedPartition& p) const override;
  void on_unmerged(ConsumedPartition& p) override;
  Result<void> reopen(ConsumedPartition& p) override;
  Result<void> on_deleted(const std::string& topic, const Error& error) override;

  [[nodiscard]] bool has_room(const ConsumedPartition& p) const {
    return !context_.count_reached() && sink_.accepts(p);
  }
  /// Returns whether commands or a target get the records, which they do partition by partition.
  [[nodiscard]] bool has_runner() const { return group_.has_command() || group_.to; }
  /// Returns whether --csv '*' reads the range once more, before it prints.
  [[nodiscard]] bool scans_columns() const {
    return context_.printer.needs_objects() && !options_.follow && !group_.commits();
  }
  [[nodiscard]] Result<void> scan_first();
  [[nodiscard]] Result<void> merge_first(const std::vector<PartitionReader*>& readers,
                                         bool only_skips);
  [[nodiscard]] Result<void> update_merge();
  [[nodiscard]] Result<void> suspend_merge();
  [[nodiscard]] Result<void> read_merged();
  [[nodiscard]] Result<void> read_turns();
  [[nodiscard]] Result<void> lend_to_pool(ConsumedPartition& p);
  void complete_turn(ConsumedPartition& p);
  [[nodiscard]] bool goes_on_after_turn();
  void note_activity();
  [[nodiscard]] bool may_match(ConsumedPartition& p);
  [[nodiscard]] bool skips(ConsumedPartition& p);
  [[nodiscard]] bool cover(ConsumedPartition& p);
  void deliver(ConsumedPartition& p, bool bulk, bool may_match = true);
  void offer_runs(ConsumedPartition& p);
  [[nodiscard]] bool offer_current(ConsumedPartition& p);
  void stop_at(const Error& error);
  [[nodiscard]] bool stops_at_loss(const Error& error);

  SinkContext& context_;
  Sink& sink_;
  Consumer& consumer_;
  const Hooks hooks_;
  const ConsumeOptions& options_ = context_.options;
  const JobOptions& group_ = options_.group;
  Subscription& subscription_ = context_.subscription;
  const CompactionRaceCheck compaction_race_;  ///< It is made before the ends of the logs are read.
  Source source_;
  const std::unique_ptr<RecordRun> run_;  ///< It is null unless the sink takes runs.
  /// The length of the next run. It is small while the sink leaves records, which are read again.
  std::int64_t run_records_ = 1;
  std::optional<PrintPool> pool_;
  SkipsByTopic skips_;  ///< The matches that are yet to be left out.
  LastPerKey last_per_key_{context_.counters()};
  std::set<int> merged_ids_;  ///< The assignments whose backlog is being merged.
  int newest_id_ = -1;        ///< The highest id that update_merge() has seen.

  // These describe the current turn.
  bool has_input_ = false;
  bool is_skipping_ = false;
  std::optional<BatchSearch> search_;
  Offset searched_;  ///< `search_` is for the batch at this offset.
};

}  // namespace spool
