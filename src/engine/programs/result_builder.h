#pragma once
/// Turns the output of the user's program (--exec, --pipe or --jq) into records for the target
/// topic. For each result it fills in what the program has left out, applies options such as
/// --key-from, chooses the topic and the partition, validates the record, and adds it to the
/// ProgramOutput. It also warns, once for each kind, of likely mistakes such as lost keys. A runner
/// reaches it as ResultTransaction::records.

#include <bitset>
#include <optional>
#include <string>
#include <vector>

#include "engine/programs/record_copy.h"
#include "engine/programs/runner.h"
#include "format/byte_scan.h"

namespace spool {

/// The input that a result comes from: one record, or all the records of a run of the program.
struct ResultOrigin {
  int id = 0;          ///< This identifies the input partition.
  Offset offset = {};  ///< This is the offset of the first record.
  /// If set, this record supplies the key, timestamp and headers that the result does not give.
  const RecordCopy* original = nullptr;
  std::optional<PartitionId> partition = {};  ///< This is the partition of the first record.
  /// These are the run's keys. It is null if `original` is the only record.
  const InputKeys* keys = nullptr;
  bool had_keys = false;  ///< The input had keys, so a result without one is worth a warning.
};

/// Returns hints for the options that get past a result which the target refuses. Returns none if
/// such an option is given already, or no results are stored.
[[nodiscard]] Hints refusal_hints(const RunnerOptions& rules);

/// Call open() before adding results. One thread uses it.
class ResultBuilder {
 public:
  /// A runner may go through a program's output twice, so that a bad result fails the run before
  /// any of its results is added. kValidate only checks the results, and kAdd also adds and counts
  /// them.
  enum class Pass : std::uint8_t { kValidate, kAdd };

  explicit ResultBuilder(RunnerContext& context)
      : context_(context), rules_(context.rules), output_(context.output) {}

  /// Checks the options for parsing the output. Call it after each ProgramOutput::resolve_commit().
  [[nodiscard]] Result<void> open();
  /// Drops the cached route. Call it after each commit, because a topic may gain partitions.
  void forget_route() { route_.first = -1; }
  /// Returns a new parser for the program's output. It requires that results are stored in a topic.
  [[nodiscard]] Result<Framer> framer() const { return Framer::make(framing_); }

  /// Adds the record that `framer` has just parsed, as a result or as an update of --state. A
  /// result that is invalid or that its topic would refuse goes to Framer::bad(), and is an error
  /// unless --on-bad skips it. A result that a filter drops is no error.
  [[nodiscard]] Result<void> add(const ParsedRecord& parsed, Framer& framer,
                                 const ResultOrigin& origin, Pass pass = Pass::kAdd);
  /// Handles an --exec command that has printed nothing. That adds no result, unless the command
  /// got a tombstone as an empty value and spool reads a single topic; then the tombstone is
  /// forwarded.
  [[nodiscard]] Result<void> add_no_output(const ResultOrigin& origin, Pass pass);
  /// Does the work of add() faster, for a line that is just a new value for `origin.original`.
  /// Returns false, and adds nothing, if the line needs add().
  [[nodiscard]] Result<bool> add_value(std::string_view value, const ResultOrigin& origin);
  /// Does the same for up to `most` such lines at the front of `text`, whose input has no keys
  /// or headers. It adds them as one block and returns its extent, which is empty if the first line
  /// needs add().
  [[nodiscard]] Result<LineSpan> add_lines(std::string_view text, std::int64_t most,
                                           const ResultOrigin& origin, Pass pass = Pass::kAdd);
  /// A validated result that is ready for send(). It borrows from this builder until the next call.
  struct Prepared {
    TopicProducer& topic;
    PartitionId partition;
    ProducerRecord record;
  };
  /// Makes a result without a command, as for --jq: `input` with another value. --key-from and
  /// --timestamp-from read `fields`. `changes` has the other fields of a result of -J, or is null.
  /// Returns Errc::kInvalid or Errc::kTooLarge for a bad result.
  [[nodiscard]] Result<Prepared> prepare(const InputRecord& input,
                                         std::optional<std::string_view> value,
                                         const JsonInput& fields,
                                         const ParsedRecord* changes = nullptr);
  /// Adds a validated record to the output. It counts the bytes in `added`, but not the result.
  [[nodiscard]] Result<void> send(TopicProducer& topic, PartitionId partition,
                                  const ProducerRecord& record);

  /// Returns whether the runner must collect InputKeys for this partition: the output can have
  /// keys, and they may affect the partition of a result.
  [[nodiscard]] bool needs_keys(int id);
  /// Warns once if a delimiter or a null in the record could make it come back from the program as
  /// other records. `among_others` says that the same run of the program gets further records.
  void warn_if_split(const InputRecord& record, bool among_others);
  /// Warns once that the value of this record contains its delimiter.
  void warn_of_split(const TopicPartition& at, Offset offset);

  /// Counts what was added since the last commit. ResultTransaction resets it.
  struct Tally {
    std::int64_t results = 0;
    std::size_t bytes = 0;     ///< This estimates the size of the results and the dead letters.
    std::int64_t skipped = 0;  ///< The record counters already have these bad results.
    std::int64_t dropped = 0;  ///< --jq has given no result for so many records.
  };
  Tally added;
  /// Leaves out a bad result of the record at `offset`. It requires RunnerOptions::on_skip.
  [[nodiscard]] Result<void> skip(Offset offset, Error why);

 private:
  enum class Warning : std::uint8_t {
    kSplit,
    kFragments,
    kLostKey,
    kNullKey,
    kTombstone,
    kDroppedTombstone,
    kSpreadKey,
    kKeySchema,
    kStateKey,
    kTopic,
    kCount,
  };
  /// Returns true the first time that it is called for `warning`.
  [[nodiscard]] bool is_first(Warning warning) {
    const auto bit = static_cast<std::size_t>(warning);
    return !warned_.test(bit) && warned_.set(bit).any();
  }
  [[nodiscard]] const ResultRoute& route_of(int id) {
    if (route_.first != id) route_ = {id, output_.route(id)};
    return route_.second;
  }
  /// Returns the route to the topic that the result names if results may choose it, or else the
  /// usual one.
  [[nodiscard]] Result<ResultRoute> route_for(const ParsedRecord& parsed, int id);
  [[nodiscard]] Result<void> update_state(const ParsedRecord& parsed, Framer& framer,
                                          const ResultOrigin& origin, Pass pass);
  [[nodiscard]] Result<void> refuse(Error why, Framer& framer, Offset offset, Pass pass);
  [[nodiscard]] Result<std::optional<RecordShaper::Shaped>> shape(ProducerRecord& record,
                                                                  const TopicProducer& topic,
                                                                  const JsonInput* fields,
                                                                  Pass pass);
  [[nodiscard]] bool hides_tombstone(const ResultOrigin& origin) const;
  void warn_about(const ParsedRecord& parsed, const Framer& framer);
  void warn_of_text_key(std::string_view hint);
  void warn_of_lost_key();
  void warn_of_nulls(const InputRecord& record);

  RunnerContext& context_;
  const RunnerOptions& rules_;
  ProgramOutput& output_;
  FramingOptions framing_;
  bool is_plain_ = false;  ///< Each line is just a value, and no option changes or filters it.
  /// This caches the last route, with its partition id.
  std::pair<int, ResultRoute> route_{-1, {}};
  /// The last topic that a result has named and that led to the usual route. It is not checked
  /// again.
  std::string checked_topic_;
  std::vector<HeaderView> headers_;
  std::bitset<static_cast<std::size_t>(Warning::kCount)> warned_;
};

}  // namespace spool
