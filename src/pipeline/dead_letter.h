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

/// Borrows from the original record.
class DeadLetter {
 public:
  struct Facts {
    InputPlace place;
    Failure failure;
    bool has_program = false;
    std::optional<std::string> group = {};
  };
  DeadLetter(const ProducerRecord& original, const Facts& facts, const TopicProducer& topic);
  DeadLetter(const DeadLetter&) = delete;
  DeadLetter& operator=(const DeadLetter&) = delete;
  ~DeadLetter() = default;

  ProducerRecord record;

 private:
  std::vector<std::pair<std::string_view, std::string>> added_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
