#pragma once
/// produce --dead-letter: its topic, and the text that stands for a piece of bad input.

#include <string>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "format/framing.h"

namespace spool {

/// Creates a missing topic so that it keeps its records.
[[nodiscard]] Result<TopicProducer*> open_dead_letters(Producer& producer, const std::string& name,
                                                       const ProducerOptions& options);

/// It depends only on the input, so that a rerun can compare it with the stored one.
struct BadText {
  std::string_view value;
  bool truncated = false;
};
/// `text` is what the framer has consumed for the bad record.
[[nodiscard]] BadText bad_text(std::string_view text, const FramingOptions& framing,
                               const TopicProducer& topic);

}  // namespace spool
