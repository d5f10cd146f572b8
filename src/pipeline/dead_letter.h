#pragma once
/// The record that stands for a failed one in the topic of --dead-letter, in every command.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backend/producer.h"
#include "pipeline/outcome.h"
#include "pipeline/program_input.h"

namespace spool {

/// Opens the topic. A missing one is created like `spec`, but keeps its records and takes any size
/// that the cluster allows: a dead letter has more headers than its record, and may be less
/// compressed.
[[nodiscard]] Result<TopicProducer*> open_dead_letter_topic(Producer& producer,
                                                            const std::string& name,
                                                            TopicSpec spec);

/// Borrows from the original record.
class DeadLetter {
 public:
  struct Facts {
    InputPlace place;
    Failure failure;
    bool has_program = false;
    std::optional<std::string> group = {};
    /// In place of `place`: the record is a result, which this topic has refused.
    std::optional<std::string> target = {};
  };
  DeadLetter(const ProducerRecord& original, const Facts& facts, const TopicProducer& topic);
  DeadLetter(const DeadLetter&) = delete;
  DeadLetter& operator=(const DeadLetter&) = delete;
  ~DeadLetter() = default;

  /// As TopicProducer::assign().
  [[nodiscard]] Result<PartitionId> assign(TopicProducer& topic) const;

  ProducerRecord record;

 private:
  std::vector<std::pair<std::string_view, std::string>> added_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
