#pragma once
/// How far a replay is behind its source, found without disturbing one that runs.

#include <cstdint>
#include <vector>

#include "engine/replay/replay_sources.h"
#include "runtime/engine_context.h"

namespace spool {

struct Backlog {
  TopicPartition at;
  Offset position;  ///< the first offset that was not copied
  Offset start;     ///< of the log
  Offset end;

  [[nodiscard]] std::int64_t offsets() const {
    return std::max<std::int64_t>(end - std::max(position, start), 0);
  }
  [[nodiscard]] std::int64_t lost() const {
    return std::max<std::int64_t>(std::min(start, end) - position, 0);
  }
};

/// By the --resume file, or for a verbatim copy by the copy itself. `engine` is the source's.
[[nodiscard]] Result<std::vector<Backlog>> read_backlog(const SourceTopics& ends,
                                                        const ReplayOptions& options,
                                                        const EngineContext& engine);
/// Returns the exit status.
[[nodiscard]] int print_backlog(const std::vector<Backlog>& backlog, bool json);

}  // namespace spool
