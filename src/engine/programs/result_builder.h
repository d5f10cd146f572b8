#pragma once
/// Makes records of what a program has printed, and adds them to the ProgramOutput.

#include <bitset>
#include <optional>
#include <string>
#include <vector>

#include "engine/programs/record_copy.h"
#include "engine/programs/runner.h"
#include "format/byte_scan.h"

namespace spool {

/// The input that a result comes from: one record, or all those of a command.
struct ResultOrigin {
  int id = 0;
  Offset offset = {};                         ///< of the first record
  const RecordCopy* kept = nullptr;           ///< supplies what the result does not say
  std::optional<PartitionId> partition = {};  ///< of the first record
  const InputKeys* keys = nullptr;            ///< null for one record, which is `kept`
  bool had_keys = false;
};

/// The options that get past a result which the target refuses; none if one of them is given.
[[nodiscard]] Hints refusal_hints(const RunnerOptions& rules);

/// Not thread-safe.
class ResultBuilder {
 public:
  enum class Pass : std::uint8_t { kValidate, kAdd };

  explicit ResultBuilder(RunnerContext& context)
      : context_(context), rules_(context.rules), output_(context.output) {}

  /// After each ProgramOutput::settle().
  [[nodiscard]] Result<void> open();
  /// After each commit, because a topic may gain partitions.
  void forget_route() { route_.first = -1; }
  /// Splits the program's output. Only if results are stored.
  [[nodiscard]] Result<Framer> framer() const { return Framer::make(framing_); }

  /// For the record that `framer` has just returned.
  [[nodiscard]] Result<void> add(const ParsedRecord& parsed, Framer& framer,
                                 const ResultOrigin& origin, Pass pass = Pass::kAdd);
  /// For a command of --exec that has printed nothing.
  [[nodiscard]] Result<void> add_no_output(const ResultOrigin& origin, Pass pass);
  /// What add() does with a line that is only the value for `origin.kept`. False if it needs more.
  [[nodiscard]] Result<bool> add_value(std::string_view value, const ResultOrigin& origin);
  /// The same for up to `most` lines at the front of `text`, as one block. It may take none.
  [[nodiscard]] Result<LineSpan> add_lines(std::string_view text, std::int64_t most,
                                           const ResultOrigin& origin, Pass pass = Pass::kAdd);
  /// A result without a command. It borrows from this until the next call.
  struct Prepared {
    TopicProducer& topic;
    PartitionId partition;
    ProducerRecord record;
  };
  /// The input with another value, ready for send(). Key and timestamp are taken from `fields`.
  /// `changes` has what else a result of -J says, if anything.
  [[nodiscard]] Result<Prepared> prepare(const InputRecord& input,
                                         std::optional<std::string_view> value,
                                         const JsonInput& fields,
                                         const ParsedRecord* changes = nullptr);
  /// For a record that needs nothing more.
  [[nodiscard]] Result<void> send(TopicProducer& topic, PartitionId partition,
                                  const ProducerRecord& record);

  /// Whether results can have the keys of their input, and their partition depends on that.
  [[nodiscard]] bool needs_keys(int id);
  /// Says once if the text of a record for the program could come back as other records.
  /// `among_others`: its command gets further records.
  void warn_if_split(const InputRecord& record, bool among_others);
  void warn_of_split(const TopicPartition& at, Offset offset);

  /// What was added since the last commit.
  struct Tally {
    std::int64_t results = 0;
    std::size_t bytes = 0;
    std::int64_t skipped = 0;  ///< bad results, which the account has already
    std::int64_t dropped = 0;  ///< records for which --jq gives no result
  };
  Tally added;
  /// Leaves out a bad result of the record at `offset`. Requires RunnerOptions::on_skip.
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
  [[nodiscard]] bool is_first(Warning warning) {
    const auto bit = static_cast<std::size_t>(warning);
    return !warned_.test(bit) && warned_.set(bit).any();
  }
  [[nodiscard]] const ResultRoute& route_of(int id) {
    if (route_.first != id) route_ = {id, output_.route(id)};
    return route_.second;
  }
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
  bool is_plain_ = false;                      ///< a line is a value, and needs no further look
  std::pair<int, ResultRoute> route_{-1, {}};  ///< the last one that was used
  std::string checked_topic_;                  ///< the last one that a result has named in vain
  std::vector<HeaderView> headers_;
  std::bitset<static_cast<std::size_t>(Warning::kCount)> warned_;
};

}  // namespace spool
