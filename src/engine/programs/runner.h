#pragma once
/// Runs a program between a ProgramInput and a ProgramOutput, for produce, consume and replay.
///
/// The caller hands over records, in blocks where it can, and polls. The runner commits results
/// together with the positions of their input, so a record is either committed with all its
/// results or comes again. There is one implementation for each protocol with the program.

#include <functional>
#include <memory>
#include <string>

#include "backend/signals.h"
#include "base/check.h"
#include "engine/consume/commit_rule.h"
#include "engine/consume/consume_options.h"
#include "engine/programs/outcome.h"
#include "engine/programs/program_input.h"
#include "engine/programs/program_output.h"
#include "engine/programs/records/record_shaper.h"
#include "format/field_evidence.h"
#include "format/framing.h"
#include "runtime/commit_policy.h"
#include "runtime/engine_context.h"
#include "runtime/job_advice.h"
#include "runtime/keep_reason.h"

namespace spool {

class FinishedJobCache;
class ExternalOffsets;

/// What a command's options say about the program, its text and its results.
struct RunnerOptions {
  GroupOptions options;
  bool follows = false;        ///< -f
  bool is_live = false;        ///< the input may pause for long: -f, or standard input
  bool cuts_runs = follows;    ///< a run of --pipe ends once it has caught up, or has grown large
  bool rerun_repeats = false;  ///< results are stored without a saved position
  /// produce: a rerun begins with the record that has failed, and gives it the same offset.
  bool rerun_keeps_offsets = false;
  bool has_on_bad = false;  ///< which conflicts with --dead-letter
  /// consume: a filter counts and reports each record just before the runner takes it.
  bool filters_in_turn = false;

  // The text that the program reads.
  std::string delimiter = "\n";  ///< ends a record, and an answer of --stream
  std::optional<std::string> key_delimiter = {};
  bool json = false;
  bool decodes_keys = false;
  bool decodes_values = false;
  bool reads_table = false;  ///< each value is a row, so that a missing field is a missing column
  /// With --csv: what precedes the records of each run. Known once one of them is formatted.
  std::function<std::string()> heading = {};
  /// Whether --stream must refuse the record, because its text could not come back as an answer.
  std::function<bool(const InputRecord&)> is_blank = {};
  /// For a record that contains the delimiter.
  std::string_view framing_advice =
      "adapt the command and use -J, or -0 if no record contains a NUL byte";
  /// For a command of --stream that does not answer each record.
  std::string_view filter_advice =
      "for a filter such as grep, jq's select() or a CSV reader, use --pipe CMD in place of "
      "--stream --exec CMD";

  // Its results. The offsets are those of their input, and each function may be empty.
  FramingOptions framing = {};
  bool raw = false;  ///< printed ones are not escaped on a terminal
  bool reads_one_topic = false;
  bool chooses_singly = false;  ///< the partitioner must be asked for each result
  /// As produce did up to 0.7.0: a key that --key-from has not changed stays in its partition.
  bool keeps_unchanged_keys = false;
  /// Sees a result before the shaper, and returns false if a filter drops it. After a trial, the
  /// result comes again to be stored.
  std::function<Result<bool>(Offset, ProducerRecord&, bool is_trial)> select = {};
  std::shared_ptr<RecordShaper> shaper = {};
  std::function<std::string_view(Offset)> file_name = {};  ///< if the shaper needs it
  std::function<void(const ProducerRecord&)> on_shaped = {};
  /// For a bad record or result that the BadRecordPolicy skips.
  std::function<Result<void>(Offset, Error)> on_skip = {};
  /// The Framer::dialect() of CSV output, if an earlier run or file has shown it.
  struct Dialect {
    std::string text = {};
    bool continued = false;  ///< this run goes on with the same file
  };
  std::function<Dialect(Offset)> dialect = {};
  std::function<void(Offset, const std::string&)> keep_dialect = {};

  /// A command is started on the records from this one on.
  std::function<void(Offset)> on_start = {};
  /// A run of --pipe without --batch has succeeded without a result. An error keeps it uncommitted.
  std::function<Result<void>()> on_no_results = {};
  /// The results of the records [from, to) may not have all that those say.
  std::function<void(KeepReason, Offset from, Offset to)> on_doubt = {};
  /// Of the record's file; null if that has none.
  std::function<FieldEvidence*(Offset)> evidence = {};
};

/// Sets `out.encoder` if there is a schema. Contacts the registry, so that a missing subject fails
/// before any command runs.
[[nodiscard]] Result<void> open_result_encoder(const schema::SerdeOptions& schemas,
                                               bool json_records, const Reporter& reporter,
                                               GroupOptions& out);
/// For a program that reads the records of a topic.
[[nodiscard]] RunnerOptions rules_for_topics(const ConsumeOptions& options,
                                             const Reporter& reporter);

/// Borrows everything.
struct RunnerContext {
  const RunnerOptions& rules;
  const EngineContext& common;
  ProgramInput& input;
  ProgramOutput& output;
  std::string scratch_dir;
  // Set if results are printed.
  Output* printed = nullptr;
  const Delivery* delivery = nullptr;
  ExternalOffsets* own_offsets = nullptr;  ///< with --offsets-from
  FinishedJobCache* kept = nullptr;        ///< with consume -g -j
  JobAdvice late_advice{common.reporter};
  /// After Runner::finish(): a record that has failed alone, if all before it are processed.
  std::optional<InputPlace> failed_record = {};
  CommitPolicy::Input latest_input = {};
  RetryWatch retries{common.reporter};
  std::function<void()> on_retry = {};  ///< may be empty
  bool told_of_failed_stage = false;    ///< in a pipeline of --exec
  bool told_of_stage_before_failure = false;

  /// Reports that the run that began at `place` is repeated, and returns the delay before that.
  [[nodiscard]] std::int64_t plan_retry(Attempts& attempts, Outcome outcome,
                                        const std::string& place, const std::string& why);
  /// Warns of CommandEnd::ignored_failure, for the run that began at `first`.
  void report_ignored_failure(const CommandEnd& end, const TopicPartition& at, Offset first);

  /// The run that began at `first` has succeeded, but left input unread. Fails under --strict.
  [[nodiscard]] Result<void> skip_unread(const std::string& what, const TopicPartition& at,
                                         Offset first) const;

  [[nodiscard]] RecordCounters& account() const { return *common.account; }
  [[nodiscard]] const Reporter& reporter() const { return common.reporter; }
  [[nodiscard]] std::string place(const TopicPartition& at, Offset offset) const {
    return input.place(at, offset).text();
  }
  [[nodiscard]] std::string uncommitted(const TopicPartition& at, Offset offset) const {
    return input.place(at, offset).uncommitted();
  }
  /// Whether the reader of what commands print has gone.
  [[nodiscard]] bool stdout_closed() const {
    return delivery != nullptr && delivery->reader_gone();
  }
  /// Whether commands may now fail whatever their records are.
  [[nodiscard]] bool stopping() const { return pending_signal() != 0 || stdout_closed(); }
};

/// For one thread. Only finish() and commits block.
class Runner {
 public:
  virtual ~Runner() = default;

  /// Before the first record, and before committed offsets are read.
  [[nodiscard]] virtual Result<void> settle() = 0;

  /// Whether it takes a record of that partition now.
  [[nodiscard]] virtual bool accepts(int id) const = 0;
  /// False if it has refused the record and takes no more; finish() says why.
  [[nodiscard]] virtual bool take(const InputRecord& record) = 0;
  /// With --dead-letter: takes a record that is not for the program, and is set aside in its turn.
  virtual void reject(const InputRecord& /*record*/, const Failure& /*why*/) { CHECK(false); }
  /// If it accepts(): how many records it takes without being asked again, singly or as
  /// InputLines. 0 if it needs each record by itself.
  [[nodiscard]] virtual std::int64_t lines_wanted(int /*id*/) const { return 0; }
  virtual void take_lines(const InputLines& /*lines*/) { CHECK(false); }
  /// With --pipe: the next record is not for the same command as the last.
  virtual void end_run() {}
  /// Whether the command has succeeded before the end of its input, so that the rest is dropped.
  [[nodiscard]] virtual bool drops_input() const { return false; }

  /// Whether work is under way that keeps this partition from being released.
  [[nodiscard]] virtual bool busy(int id) const = 0;
  /// The partition is not busy(), and is about to go back to its group.
  virtual void release(int /*id*/) {}
  /// Whether all that it has taken is committed.
  [[nodiscard]] virtual bool idle() const = 0;
  /// Whether a command is running or about to be retried, which is not idle time for --timeout.
  [[nodiscard]] virtual bool working() const { return !idle(); }
  /// As Sink::only_awaits_commit().
  [[nodiscard]] virtual bool only_awaits_commit() const { return false; }
  /// As Sink::finished_ahead().
  [[nodiscard]] virtual std::int64_t finished_ahead() const { return 0; }

  [[nodiscard]] virtual Result<void> poll() = 0;
  virtual void prepare_wait(WaitSet& wait) = 0;
  /// Completes what it can. `clean`: the caller has met no error.
  [[nodiscard]] virtual Result<void> finish(bool clean) = 0;
};

/// The one that the options ask for.
[[nodiscard]] std::unique_ptr<Runner> make_runner(RunnerContext& context);
[[nodiscard]] std::unique_ptr<Runner> make_exec_runner(RunnerContext& context);
[[nodiscard]] std::unique_ptr<Runner> make_jq_runner(RunnerContext& context);
[[nodiscard]] std::unique_ptr<Runner> make_pipe_runner(RunnerContext& context);
[[nodiscard]] std::unique_ptr<Runner> make_stream_runner(RunnerContext& context);

}  // namespace spool
