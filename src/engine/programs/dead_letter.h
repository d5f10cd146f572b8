#pragma once
/// The record that stands for a failed one in the topic of --dead-letter, in every command.

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backend/producer.h"
#include "engine/programs/outcome.h"
#include "engine/programs/program_input.h"
#include "runtime/engine_context.h"

namespace spool {

/// Opens the topic. A missing one is created like `spec`, but keeps its records and takes any size
/// that the cluster allows: a dead letter has more headers than its record, and may be less
/// compressed.
[[nodiscard]] Result<TopicProducer*> open_dead_letter_topic(Producer& producer,
                                                            const std::string& name,
                                                            TopicSpec spec);

/// Makes, counts and reports dead letters. Their owner sends and commits them, by its own protocol.
class DeadLetters {
 public:
  explicit DeadLetters(RecordCounters& account) : account_(account) {}

  /// What the headers say.
  struct Facts {
    InputPlace place;
    Failure failure;
    bool has_program = false;
    std::optional<std::string> group = {};
    /// In place of `place`: the record is a result, which this topic has refused.
    std::optional<std::string> target = {};
  };
  using Send = std::function<Result<void>(PartitionId, ProducerRecord&)>;
  /// Fails if the topic cannot take the letter. `cause` is for the user, and names the record.
  [[nodiscard]] Result<void> add(TopicProducer& topic, const ProducerRecord& original,
                                 const Facts& facts, const Error& cause, const Send& send);

  /// The letters that were added since the last of the next three calls.
  [[nodiscard]] std::int64_t pending() const { return std::ssize(pending_); }
  /// Counts and reports them.
  void committed();
  /// Only reports them, for an owner that counts them later.
  void announce();
  void discard() { pending_.clear(); }

 private:
  RecordCounters& account_;
  std::vector<Diagnostic> pending_;
};

/// At the end of a command: says how many dead letters it has stored, if any.
void report_dead_letters(const EngineContext& common, const std::optional<std::string>& topic);

}  // namespace spool
