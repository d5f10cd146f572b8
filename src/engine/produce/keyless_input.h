#pragma once
/// A compacted topic refuses every record of a load whose options give no keys.

#include <algorithm>

#include "backend/producer.h"
#include "engine/produce/produce_options.h"

namespace spool {

/// Removes the hint to skip bad records from the error of such a load, which would store nothing.
inline void drop_futile_skip_hint(const ProduceOptions& options, Producer& target, Error& error) {
  const FramingOptions& framing = options.framing;
  const ShapeOptions& shape = options.shape;
  const bool may_have_keys = framing.mode == FramingOptions::Mode::kJson ||
                             framing.mode == FramingOptions::Mode::kFormat ||
                             framing.key_delimiter || shape.key || shape.source_key ||
                             shape.key_from;
  const auto needs_key = [](const auto& topic) { return topic.second->needs_key(); };
  if (!may_have_keys && std::ranges::any_of(target.topics(), needs_key))
    std::erase(error.hints, framing.bad_hint);
}

}  // namespace spool
