#pragma once
/// Turns the output of the user's program (--exec, --pipe or --jq) into records for the target
/// topic. For each result it fills in what the program has left out, applies options such as
/// --key-from, chooses the topic and the partition, validates the record, and adds it to the
/// ProgramOutput. A runner reaches the builder as ResultTransaction::records.

#include <optional>
#include <vector>

#include "engine/stages/core/record_copy.h"
#include "engine/stages/core/runner.h"
#include "engine/stages/guards/tombstone_guard.h"
#include "engine/stages/results/result_partition.h"
#include "engine/stages/results/result_routes.h"
#include "engine/stages/results/result_warnings.h"
#include "format/byte_scan.h"

namespace spool {

/// The input that a result comes from: one record, or all the records that one invocation of the
/// program has read, as with --batch or --pipe.
struct ResultOrigin {
  int id = 0;          ///< Identifies the input partition.
  Offset offset = {};  ///< The offset of the first record.
  /// If set, this record supplies the key, timestamp and headers that the result does not give.
  const RecordCopy* original = nullptr;
  std::optional<PartitionId> partition = {};  ///< The partition of the first record.
  /// The keys of all those records. Null if `original` is the only record.
  const InputKeys* keys = nullptr;
  bool had_keys = false;  ///< The input had keys, so a result without one is worth a warning.
};

/// Call open() first. Then add each result in the way that suits the program's output:
///
/// - add() takes any record that was parsed from a command's output. It is the general way.
/// - add_value() is a shortcut for one plain line, and add_lines() for a block of them. Both may
///   decline, and the caller then parses the line and calls add().
/// - add_no_output() is for a command that has printed nothing.
/// - prepare() and then send() are for --jq and for plain copies, where there is no output to
///   parse.
///
/// One thread uses the builder.
class ResultBuilder {
 public:
  /// A runner may go through a program's output twice, so that it finds a bad result before it has
  /// added any. kValidate only checks the results. kAdd also adds and counts them.
  enum class Pass : std::uint8_t { kValidate, kAdd };

  explicit ResultBuilder(RunnerContext& context)
      : routes(context),
        warnings(context),
        rules_(context.rules),
        output_(context.output),
        tombstones_(context.rules, context.output) {}

  ResultRoutes routes;
  ResultWarnings warnings;

  /// Prepares the builder for new results: drops the cached route, and reads the options for
  /// parsing the output. Fails if those options are invalid. Call it again after each
  /// ProgramOutput::resolve_commit(), which may replace the topic that the route points to.
  [[nodiscard]] Result<void> open();
  /// Returns a new parser that splits the program's output into records for add(). It requires that
  /// results go to a topic.
  [[nodiscard]] Result<Framer> framer() const { return Framer::make(framing_); }

  /// Adds the record that `framer`, a parser from framer(), has just parsed. It becomes a result,
  /// or an update of --state. Fails if the result is invalid or its topic would refuse it, unless
  /// --on-bad skips the result. A result that a filter drops is no error.
  [[nodiscard]] Result<void> add(const ParsedRecord& parsed, Framer& framer,
                                 const ResultOrigin& origin, Pass pass = Pass::kAdd);
  /// Handles an --exec command that has printed nothing, which normally adds no result.
  ///
  /// The exception is a tombstone that the command got by itself, and saw only as an empty
  /// value. It is added to the results, so that its key is deleted in the target too. With several
  /// input topics it is a bad record, because it might delete another topic's key.
  [[nodiscard]] Result<void> add_no_output(const ResultOrigin& origin, Pass pass);
  /// Adds `origin.original`, which is a tombstone, as its own result.
  [[nodiscard]] Result<void> add_tombstone(const ResultOrigin& origin, Pass pass);
  /// Adds a result that is `origin.original` with a new value, faster than add() would. Returns
  /// false, and adds nothing, if the line needs add(), as when the original has headers.
  [[nodiscard]] Result<bool> add_value(std::string_view value, const ResultOrigin& origin);
  /// Adds up to `most` lines from the front of `text` as one block of values. Their input must have
  /// no keys or headers. Returns how many lines and bytes it has used, which is none if the first
  /// line needs add().
  [[nodiscard]] Result<LineSpan> add_lines(std::string_view text, std::int64_t most,
                                           const ResultOrigin& origin, Pass pass = Pass::kAdd);
  /// A validated result that is ready for send(). It borrows from this builder until the next call.
  struct Prepared {
    TopicProducer& topic;
    PartitionId partition;
    ProducerRecord record;
  };
  /// Makes and validates a result for send(): a copy of `input` with the given value. --key-from
  /// and --timestamp-from look up their paths in `fields`. With -J (whole records as JSON),
  /// `changes` has the result's other fields, such as its key; otherwise it is null. Returns
  /// Errc::kInvalid or Errc::kTooLarge for a bad result.
  [[nodiscard]] Result<Prepared> prepare(const InputRecord& input,
                                         std::optional<std::string_view> value,
                                         const JsonInput& fields,
                                         const ParsedRecord* changes = nullptr);
  /// Adds a validated result or dead letter to the output, and its size to `added.bytes`. For a
  /// result, the caller must increment `added.results` itself.
  [[nodiscard]] Result<void> send(TopicProducer& topic, PartitionId partition,
                                  const ProducerRecord& record);

  /// Notes a record that a run with several records gets.
  void note_input(const InputRecord& record) {
    oldest_input_ = std::min(oldest_input_, record.stored.timestamp);
    const std::string_view value = record.stored.value.value_or("");
    has_fragment_input_ = has_fragment_input_ || value.ends_with('{') || value.ends_with('[');
  }
  /// Returns whether such a record has opened a JSON value, as a line of a log may. Output that
  /// begins like indented JSON may then be several records that the program has passed on.
  [[nodiscard]] bool has_fragment_input() const { return has_fragment_input_; }
  /// Returns whether the runner must collect the keys of the input partition `id` in
  /// ResultOrigin::keys. They are needed if a result's partition may depend on whether its key
  /// occurred in the input.
  [[nodiscard]] bool needs_keys(int id);

  /// Counts what was added since the last commit. ResultTransaction resets it.
  struct Tally {
    std::int64_t results = 0;
    std::size_t bytes = 0;     ///< The estimated size of the results and the dead letters.
    std::int64_t skipped = 0;  ///< Bad results that skip() has left out.
    std::int64_t dropped = 0;  ///< Input records for which --jq gave no result.
  };
  Tally added;
  /// Leaves out a bad result of the record at `offset`, for --on-bad skip. It calls
  /// RunnerOptions::on_skip with the reason `why`, so that callback must be set. The result counts
  /// as skipped at once, not only at the commit.
  [[nodiscard]] Result<void> skip(Offset offset, Error why);

 private:
  [[nodiscard]] Result<void> update_state(const ParsedRecord& parsed, Framer& framer,
                                          const ResultOrigin& origin, Pass pass);
  [[nodiscard]] Result<void> refuse(Error why, Framer& framer, Offset offset, Pass pass);
  [[nodiscard]] Result<std::optional<RecordShaper::Shaped>> shape(ProducerRecord& record,
                                                                  const TopicProducer& topic,
                                                                  const JsonInput* fields,
                                                                  Pass pass);
  [[nodiscard]] TimestampMs inherited_time(TimestampMs time, const TopicProducer& topic);
  [[nodiscard]] bool keeps_time(const ProducerRecord& result, const ResultOrigin& origin) const;
  void drop_dead_letter_headers(ProducerRecord& record);
  [[nodiscard]] bool hides_tombstone(const ResultOrigin& origin) const;

  const RunnerOptions& rules_;
  ProgramOutput& output_;
  TombstoneGuard tombstones_;
  FramingOptions framing_;
  bool is_plain_ = false;  ///< Each line is just a value, and no option changes or filters it.
  TimestampMs oldest_input_{INT64_MAX};
  bool has_fragment_input_ = false;
  std::vector<HeaderView> headers_;
  std::vector<HeaderView> kept_headers_;
};

}  // namespace spool
