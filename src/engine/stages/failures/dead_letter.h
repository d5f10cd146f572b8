#pragma once
/// Makes the records of `--dead-letter TOPIC` for consume, produce and replay. A dead letter has
/// the key, value and headers of a record that has failed, and `spool.dlq.*` headers that say where
/// it came from and why it failed. Those replace any such headers that the record had.

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backend/producer.h"
#include "engine/child_processes/outcome.h"
#include "engine/stages/core/program_input.h"
#include "runtime/engine_context.h"

namespace spool {

/// Returns whether the header says where a dead letter came from, or why it failed.
[[nodiscard]] inline bool is_dead_letter_header(const HeaderView& header) {
  return header.name.starts_with("spool.dlq.");
}

/// Opens the dead-letter topic. A missing topic is created with the partitions and configs of
/// `spec`, but keeps its records for ever. The new topic also accepts as large a record as the
/// cluster allows, because a dead letter has more headers than the original, and may be less
/// compressed.
[[nodiscard]] Result<TopicProducer*> open_dead_letter_topic(Producer& producer,
                                                            const std::string& name,
                                                            TopicSpec spec);

/// Makes, counts and reports dead letters. Call add() for each, and commit them. Then call
/// committed() or report(), or discard() if they were not stored. So the user hears of a dead
/// letter only once it is stored. One thread uses the class.
class DeadLetters {
 public:
  explicit DeadLetters(RecordCounters& counters) : counters_(counters) {}

  /// The contents of the `spool.dlq.*` headers.
  struct Facts {
    /// The failed record's partition and offset, or its file and line.
    InputPlace place;
    /// Why the record has failed.
    Failure failure;
    /// If true, the headers include the program's exit status and how often it was tried.
    bool has_program = false;
    /// The consumer group that has read the record, if any.
    std::optional<std::string> group = {};
    /// If set, the record is a result, and this names the topic that has refused it. `place` is
    /// then not used.
    std::optional<std::string> target = {};
  };
  using Send = std::function<Result<void>(PartitionId, ProducerRecord&)>;
  /// Makes the dead letter for `original`, and gives it to `send` with its partition in the
  /// dead-letter `topic`. `cause` is the message for the user, and must name the record. The call
  /// fails if `send` does, or the topic cannot accept the dead letter.
  ///
  /// The dead letter gets the current time if the original timestamp is missing, might be rejected
  /// or would soon expire. The program's stderr is left out if it would make the record too large.
  [[nodiscard]] Result<void> add(TopicProducer& topic, const ProducerRecord& original,
                                 const Facts& facts, const Error& cause, const Send& send);

  /// Returns how many dead letters were added since the last committed(), report() or discard().
  [[nodiscard]] std::int64_t pending() const { return std::ssize(pending_); }
  /// Counts and reports the pending dead letters.
  void committed();
  /// Reports them without counting them, for an owner that counts them later.
  void report();
  void discard() { pending_.clear(); }

 private:
  RecordCounters& counters_;
  std::vector<Diagnostic> pending_;  ///< Each pending dead letter has its message here.
};

/// Reports how many records the command has dead-lettered to `topic`, if any. Call it at the end.
void report_dead_letters(const EngineContext& engine, const std::optional<std::string>& topic);

}  // namespace spool
