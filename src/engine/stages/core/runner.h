#pragma once
/// A Runner applies the user's program (--exec, --run, --pipe or --jq) to the records of produce,
/// consume or replay. Its results are the records that the program makes; they are stored in a
/// topic, or printed.
///
/// The caller, which is RunnerSink for consume and ProgramDriver otherwise, hands records over and
/// polls. The runner commits the results to a ProgramOutput together with the positions of their
/// input, so a record is either committed with all its results or read again. A run is one
/// execution of the user's command. An `id` is the number of an input partition. In consume, a
/// partition gets a new id each time that it is assigned.

#include <functional>
#include <memory>
#include <string>

#include "backend/signals.h"
#include "base/check.h"
#include "engine/child_processes/outcome.h"
#include "engine/options/commit_rule.h"
#include "engine/options/consume_options.h"
#include "engine/shaping/record_shaper.h"
#include "engine/sources/topics/record_decoder.h"
#include "engine/sources/topics/record_run.h"
#include "engine/stages/core/program_input.h"
#include "engine/stages/core/program_output.h"
#include "format/framing.h"
#include "runtime/commit_policy.h"
#include "runtime/engine_context.h"
#include "runtime/job_advice.h"

namespace spool {

class FinishedJobCache;
class ExternalOffsets;
class RefetchedResults;

/// Describes the program, the text that it reads, and how its output becomes records.
struct RunnerOptions {
  /// The program's options, such as --batch and -j (parallel jobs).
  JobOptions options;
  /// spool waits for new input, as with --follow.
  bool follows = false;
  bool is_live = false;  ///< The input may pause for long: it is followed, or is standard input.
  /// A run of --pipe ends once no more input is waiting, or at a size limit. If false, the run
  /// lasts until the end of the input.
  bool cuts_runs = follows;
  /// A group, an offsets file or a resume file keeps the position, so no later run repeats a
  /// record.
  bool saves_position = false;
  /// No position is saved, so running spool again stores the results twice.
  bool rerun_repeats = false;
  /// Running produce again would begin with the failed record, and give it the same offset.
  bool rerun_keeps_offsets = false;
  /// --on-bad is given, so a hint that suggests --dead-letter must add "in place of --on-bad".
  bool has_on_bad = false;
  /// consume has a filter, such as --where, which counts and reports each record just before the
  /// runner gets it. Runner::accept() must then process records at once, without a thread pool.
  bool has_input_filter = false;

  // These describe the text that the program reads.
  std::string delimiter = "\n";  ///< It ends a record, and an answer of --stream.
  std::optional<std::string> key_delimiter = {};
  bool json = false;                 ///< Each record is a JSON object, as with -J.
  bool shows_null_as_empty = false;  ///< The text of a tombstone is that of an empty value.
  bool decodes_keys = false;         ///< A schema decodes the keys before the program sees them.
  bool decodes_values = false;       ///< A schema decodes the values.
  /// With --csv, returns the header line that precedes the records of each run. It is known only
  /// once a record has been formatted.
  std::function<std::string()> heading = {};
  /// Returns whether the record's text is empty. --stream, whose command prints one answer for each
  /// record, must refuse such a record: its text could not come back as an answer.
  std::function<bool(const InputRecord&)> is_blank = {};
  /// Returns whether an input topic is compacted. It is empty if the input is not read from topics.
  std::function<bool(const std::string& topic)> is_compacted = {};
  /// This is the hint for a record that contains the delimiter.
  std::string_view framing_advice =
      "adapt the command and use -J, or -0 if no record contains a NUL byte";
  /// This is the hint for a command of --stream that does not answer each record.
  std::string_view filter_advice =
      "for a filter such as grep, jq's select() or a CSV reader, use --pipe CMD in place of "
      "--stream --exec CMD";

  // These describe the results. An Offset is that of the input record which led to a result. Any of
  // the functions may be empty.
  FramingOptions framing = {};   ///< It splits the program's output into records.
  bool raw = false;              ///< Printed results are not escaped on a terminal.
  bool reads_one_topic = false;  ///< The input is a single topic, and no pattern can add another.
  /// --where has passed each tombstone untested, so the command might not expect its record.
  bool tombstones_bypass = false;
  /// An inherited timestamp gives way to the current time if the target would delete the result.
  bool renews_expired_times = false;
  /// The partitioner chooses a partition for each result, so no results are sent in blocks.
  bool chooses_singly = false;
  /// Filters a result before `shaper` gets it: false drops the result. With `is_trial`, the result
  /// is only being validated, and comes again to be stored.
  std::function<Result<bool>(Offset, ProducerRecord&, bool is_trial)> select = {};
  std::shared_ptr<RecordEncoder> encoder = {};  ///< `shaper` encodes the results with it.
  /// It sets a result's key, timestamp and headers, as with --key-from.
  std::shared_ptr<RecordShaper> shaper = {};
  /// Returns the name of the record's file. It is set only if the shaper needs that.
  std::function<std::string_view(Offset)> file_name = {};
  /// Checks each result and its target after `shaper` has changed it. An error stops the runner.
  std::function<Result<void>(const ProducerRecord&, const TopicInfo&)> on_shaped = {};
  /// With --cursor-from, it knows the results of --jq that an earlier run has stored.
  std::shared_ptr<RefetchedResults> refetched = {};
  /// Counts a bad record or result that is skipped, as with --on-bad skip. An error stops the
  /// runner.
  std::function<Result<void>(Offset, Error)> on_skip = {};
  /// Holds the separator and header of a command's CSV output, so that a later run which prints no
  /// header can be parsed.
  struct Dialect {
    std::string text = {};   ///< It is empty unless an earlier run or file has shown the dialect.
    bool continued = false;  ///< This run starts in the middle of its input file.
  };
  /// It returns the dialect for the run that starts at that offset.
  std::function<Dialect(Offset)> dialect = {};
  /// It saves the dialect after a run.
  std::function<void(Offset, const std::string&)> keep_dialect = {};

  /// Announces that a command is about to start, with the offset of its first record.
  std::function<void(Offset)> on_start = {};
  /// Announces that a run of --pipe without --batch has succeeded without a result. An error leaves
  /// the run uncommitted.
  std::function<Result<void>()> on_no_results = {};

  /// Returns whether the record is a tombstone that goes to the target without the command.
  [[nodiscard]] bool bypasses_command(const InputRecord& record) const {
    return tombstones_bypass && !record.stored.value;
  }
};

/// Returns the encoder of the results, or null unless they are stored with a value schema.
/// `json_records` says that the program prints whole records as JSON (-J), not just values.
/// Contacts the registry, so that a missing subject fails before any command runs.
[[nodiscard]] Result<std::shared_ptr<RecordEncoder>> open_result_encoder(
    const schema::SerdeOptions& schemas, bool json_records, const TargetOptions& targets,
    const Reporter& reporter);
/// Returns the options for a program that reads the records of topics, in consume or replay.
[[nodiscard]] RunnerOptions runner_options_for_topics(const ConsumeOptions& options,
                                                      const EngineContext& engine,
                                                      std::shared_ptr<RecordEncoder> encoder);

/// Lets the thread pool of --jq evaluate the --where of consume too.
class PooledFilter {
 public:
  virtual ~PooledFilter() = default;
  [[nodiscard]] virtual std::span<const JsonQuery> where() const = 0;
  /// Counts a record, in input order. `matches` is what the pool has found, and is unset if the
  /// filter has yet to test the record. Fails if the record must stop the command.
  [[nodiscard]] virtual Result<RecordDecoder::Selection> select(const InputRecord& record,
                                                                std::optional<bool> matches) = 0;
};

/// Connects a Runner to its input and its output. The caller owns the context and all that it
/// refers to, and keeps them alive for as long as the runner. Only the runner's thread may use it.
struct RunnerContext {
  const RunnerOptions& rules;
  const EngineContext& engine;
  ProgramInput& input;
  ProgramOutput& output;
  std::string scratch_dir;  ///< Text that is too large for memory is buffered there.
  // Standard output, and how far its reader has got. Both are null if results go to a topic.
  Output* printed = nullptr;
  const Delivery* delivery = nullptr;
  ExternalOffsets* external_offsets = nullptr;  ///< It is null without --offsets-from.
  PooledFilter* pooled_filter = nullptr;        ///< It is null unless the only filter is --where.
  FinishedJobCache* job_cache = nullptr;  ///< It is null unless consume -g -j keeps finished jobs.
  /// It gives advice that a job with --resume should hear only once, even across restarts.
  JobAdvice late_advice{engine.reporter};
  /// The record that stopped the runner, for the caller's hint on how to skip it. It is valid after
  /// Runner::finish(), and set only if one record is to blame and all earlier ones are processed.
  std::optional<InputPlace> failed_record = {};
  /// The caller describes its input here, for the timing of commits.
  CommitPolicy::Input latest_input = {};
  RetryWatch retries{engine.reporter};

  /// Reports that the run that began at `place` has failed for the reason `why`, and will be
  /// repeated. Returns the delay before that in milliseconds.
  [[nodiscard]] std::int64_t plan_retry(Attempts& attempts, Outcome outcome,
                                        const std::string& place, const std::string& why);

  /// Reports that the run that began at `first` has succeeded without reading all its input. `what`
  /// is the start of the message. Fails if the position is saved. Otherwise the unread records
  /// count as processed, which fails under --strict, unless the command is head(1).
  [[nodiscard]] Result<void> skip_unread(const std::string& what, const TopicPartition& at,
                                         Offset first) const;

  [[nodiscard]] RecordCounters& counters() const { return *engine.counters; }
  [[nodiscard]] const Reporter& reporter() const { return engine.reporter; }
  /// Names a record for a message, as in "t-0 offset 5".
  [[nodiscard]] std::string place(const TopicPartition& at, Offset offset) const {
    return input.place(at, offset).text();
  }
  /// Returns a clause for an error, as in "t-0 is not committed from offset 5".
  [[nodiscard]] std::string uncommitted(const TopicPartition& at, Offset offset) const {
    return input.place(at, offset).uncommitted();
  }
  /// Returns whether the process that reads the printed results has gone.
  [[nodiscard]] bool stdout_closed() const {
    return delivery != nullptr && delivery->reader_gone();
  }
  /// Returns whether spool has got a signal or has lost its standard output. A command that fails
  /// then says nothing about its records.
  [[nodiscard]] bool stopping() const { return pending_signal() != 0 || stdout_closed(); }
};

/// The caller first calls resolve_commit(). It then loops: it hands over records while accepts()
/// allows that, calls poll(), and sleeps on the WaitSet. It ends with finish(), also after an
/// error.
///
/// One thread does all this. Only finish() waits for the program, but other calls may wait for a
/// commit, for the command of --offsets-from, or for standard output.
class Runner {
 public:
  virtual ~Runner() = default;

  /// Opens the output and --joblog. If the outcome of an earlier commit is unknown, finds out
  /// whether it took effect. Call it before the first record, and before reading committed offsets.
  [[nodiscard]] virtual Result<void> resolve_commit() = 0;

  /// Returns whether the runner has room for a record of that partition now.
  [[nodiscard]] virtual bool accepts(int id) const = 0;
  /// Adds a record, and copies what it needs of it. Returns false if the runner has failed and
  /// wants no more records; finish() then returns the error.
  [[nodiscard]] virtual bool accept(const InputRecord& record) = 0;
  /// Adds a record that RunnerContext::pooled_filter has yet to select, if the thread pool has use
  /// for it. Otherwise it processes the earlier records, and returns false.
  [[nodiscard]] virtual bool pool_unfiltered(const InputRecord& /*record*/) { return false; }
  /// Returns whether one of those records has stopped the runner. Call drain() first.
  [[nodiscard]] virtual bool has_failed() const { return false; }
  /// Adds a record that bypasses the program, and is dead-lettered in input order. It requires
  /// --dead-letter, so it is never called for --pipe without --batch.
  virtual void reject(const InputRecord& /*record*/, const Failure& /*why*/) { CHECK(false); }
  /// Returns how many records may be added, singly or in blocks, without calling accepts() again.
  /// After 0, use accept() for the next record, not accept_lines(). Call it only once accepts() is
  /// true.
  [[nodiscard]] virtual std::int64_t lines_wanted(int /*id*/) const { return 0; }
  /// Adds a block of at most lines_wanted() records.
  virtual void accept_lines(const InputLines& /*lines*/) { CHECK(false); }
  /// Waits until no other thread evaluates a jq expression for the records that were added.
  virtual void drain() {}
  /// Ends the current run or batch, so that the next record goes to a new command.
  virtual void end_run() {}
  /// Returns whether the command of --pipe has succeeded before the end of its input, so that
  /// further records of this run are dropped.
  [[nodiscard]] virtual bool drops_input() const { return false; }

  /// Returns whether work is under way that keeps this partition from being released in a
  /// rebalance.
  [[nodiscard]] virtual bool busy(int id) const = 0;
  /// Announces that a partition is about to go back to its group. It must not be busy().
  virtual void release(int /*id*/) {}
  /// Returns whether all records that were added are committed.
  [[nodiscard]] virtual bool idle() const = 0;
  /// Returns whether a command is running or about to be retried. --timeout does not count that
  /// time.
  [[nodiscard]] virtual bool working() const { return !idle(); }
  /// Returns whether all work is done and waits for a timed commit, so that reading the next record
  /// at once would gain nothing.
  [[nodiscard]] virtual bool only_awaits_commit() const { return false; }
  /// Returns how many records have finished their jobs but do not count as processed yet, as when
  /// they wait for an earlier parallel job.
  [[nodiscard]] virtual std::int64_t finished_ahead() const { return 0; }

  /// Starts commands, collects their results, and commits if that is due. After an error, the
  /// caller must go on to finish().
  [[nodiscard]] virtual Result<void> poll() = 0;
  /// Adds the descriptors and the timeout after which poll() has more to do.
  virtual void prepare_wait(WaitSet& wait) = 0;
  /// Waits for the work that can still be completed, and commits it. Pass false for `clean` if the
  /// caller has met an error; the runner may then give up unfinished work.
  [[nodiscard]] virtual Result<void> finish(bool clean) = 0;

  /// Works as Sink::take_run(), for the assignment `id` of the partition `at`.
  [[nodiscard]] virtual std::size_t accept_run(int /*id*/, const TopicPartition& /*at*/,
                                               const RecordRun& /*run*/) {
    return 0;
  }
};

/// Returns the runner that the options ask for, which is one of the four below.
[[nodiscard]] std::unique_ptr<Runner> make_runner(RunnerContext& context);
/// Runs a command for each record or batch: --exec without --stream, or --pipe with --batch.
[[nodiscard]] std::unique_ptr<Runner> make_exec_runner(RunnerContext& context);
/// Runs no command: applies --jq, or copies the records.
[[nodiscard]] std::unique_ptr<Runner> make_jq_runner(RunnerContext& context);
/// Runs one command on all new records: --pipe without --batch.
[[nodiscard]] std::unique_ptr<Runner> make_pipe_runner(RunnerContext& context);
/// Runs a long-lived command that answers each record: --stream.
[[nodiscard]] std::unique_ptr<Runner> make_stream_runner(RunnerContext& context);

}  // namespace spool
