#pragma once
/// produce --dead-letter: the record that stands for a piece of bad input.

#include <string>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "format/framing.h"

namespace spool {

/// Creates a missing topic so that it keeps its records.
[[nodiscard]] Result<TopicProducer*> open_dead_letters(Producer& producer, const std::string& name,
                                                       const ProducerOptions& options);

/// Its value depends only on the input, so that a rerun can compare it with the stored one.
class DeadLetter {
 public:
  /// `text` is what the framer has consumed for the bad record, or the start of that.
  DeadLetter(std::string_view text, bool whole, const FramingOptions& framing,
             const TopicProducer& topic, const std::string& file, std::int64_t line,
             const Error& why);
  DeadLetter(const DeadLetter&) = delete;
  DeadLetter& operator=(const DeadLetter&) = delete;
  ~DeadLetter() = default;

  ProducerRecord record;
  bool truncated = false;

 private:
  std::string line_;
  std::string why_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
