#pragma once
/// Runs `spool consume`: one loop for every backend, with or without a group. The Subscription says
/// which partitions to read, a RecordFeed reads them, and a Sink takes their records. The loop
/// polls these three, waits when there is nothing to do, and makes the final commit.

#include <functional>
#include <memory>
#include <optional>

#include "engine/consume_loop/consume_ending.h"
#include "engine/consume_loop/record_feed.h"
#include "runtime/child.h"
#include "runtime/progress_meter.h"

namespace spool {

/// Returns whether what consume prints may reach the terminal of the progress line.
[[nodiscard]] bool shares_stdout(const JobOptions& group);

/// Call run(), and then shut_down() with its result. One thread uses the loop.
class ConsumeLoop {
 public:
  /// The loop borrows all of these.
  struct Parts {
    Backend& backend;
    Consumer& consumer;
    const ConsumeOptions& options;
    const EngineContext& engine;
    const RecordFilter& filter;
    const Printer& printer;
    ProgressMeter& progress;
  };
  /// What the layers above this one add to a job.
  struct Job {
    /// Returns the sink, or null for the one that prints the records.
    std::function<Result<std::unique_ptr<Sink>>(SinkContext&)> make_sink;
    /// Checks the topics once they are known.
    std::function<Result<void>(SinkContext&)> check_input;
    /// Returns what replaces the timestamps of a merged backlog, if anything.
    std::function<TimeMerge::TimeOf(RecordDecoder&)> make_time_reader;
    schema::SerdeOptions table_schemas;
    bool is_attended = false;  ///< A person runs the command.
  };

  ConsumeLoop(const Parts& parts, schema::Serdes serdes);
  ~ConsumeLoop() { committer_.stop(); }

  [[nodiscard]] Result<void> run(const Job& job);
  /// Finishes the sink, commits the final offsets and leaves the group.
  [[nodiscard]] ConsumeEnding shut_down(Result<void> done);

  [[nodiscard]] SinkContext& context() { return context_; }
  [[nodiscard]] bool timed_out() const { return timed_out_; }
  /// Returns how long the reader of the pipe had stalled at the end.
  [[nodiscard]] std::int64_t stalled_ms() const { return stalled_ms_; }
  [[nodiscard]] std::string skip_failure_hint() const {
    return sink_ ? sink_->skip_failure_hint() : "";
  }

 private:
  [[nodiscard]] bool stopping() const {
    // A stream may have to read its records again.
    return feed_->is_stopped || pending_signal() != 0 ||
           (context_.count_reached() && (!group_.streams() || sink_->idle()));
  }
  [[nodiscard]] Result<void> open(const Job& job);
  [[nodiscard]] Result<void> advise_of_compacted_keys();
  [[nodiscard]] Result<void> start_assigned() {
    return subscription_.start_assigned([this] { return sink_->resolve_commit(); });
  }
  [[nodiscard]] Result<void> resolve_commit_if_due();
  [[nodiscard]] Result<void> step();
  void flush();
  void wait();
  void between_turns();
  void show_progress();
  void report_blocked();
  void explain_long_search();
  void pass_markers_after_count();
  [[nodiscard]] Result<void> commit_final(Extent extent);

  Backend& backend_;
  Consumer& consumer_;
  const ConsumeOptions& options_;
  const JobOptions& group_;
  ProgressMeter& progress_;
  RecordDecoder decoder_;
  Output output_;
  Delivery delivery_;
  const bool shares_stdout_ = shares_stdout(group_);
  Committer committer_;
  Subscription subscription_;
  SinkContext context_;
  std::unique_ptr<Sink> sink_;
  std::optional<RecordFeed> feed_;       ///< It exists once the sink does.
  std::optional<ProcessWatch> process_;  ///< That of --pid, until it has ended.
  /// While -f -c --timeout waits for matches: how many it has, and since when.
  std::optional<std::pair<std::int64_t, std::int64_t>> search_;
  std::int64_t flushed_ms_ = steady_ms();  ///< between_turns() has last flushed then.
  bool resolve_commit_due_ = false;
  bool timed_out_ = false;
  bool stdout_closed_ = false;
  std::int64_t stalled_ms_ = 0;
  // Only the committer's thread uses these.
  std::int64_t taken_ = -1;
  std::int64_t taken_ms_ = 0;
  bool blocked_ = false;
};

}  // namespace spool
