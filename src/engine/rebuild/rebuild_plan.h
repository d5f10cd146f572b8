#pragma once
/// Describes the rebuild of a pipeline, and finds the reasons against it. It changes nothing.

#include "backend/backend.h"
#include "base/reporter.h"
#include "engine/rebuild/pipeline.h"

namespace spool {

struct RebuildOptions {
  std::string keep = {};  ///< This is the directory of --keep, or empty.
  bool accepts_doubts = false;
  Reporter reporter = {};
};

struct RebuildPlan {
  struct Row {
    std::string action;  ///< It is "empty" for a topic, and "restart" or "hold" for a group.
    std::string name;
    /// This is an upper bound if a cluster would have to send too much.
    std::optional<std::int64_t> records = {};
    std::optional<std::string> note = {};
  };
  std::vector<Row> rows;
  /// These facts, with their hints, make the results differ from a mere recomputation.
  std::map<std::string, std::string> doubts;
  std::optional<Error> refusal;  ///< It has all reasons why the plan must not be executed.
};

[[nodiscard]] Result<RebuildPlan> plan_rebuild(Backend& backend, Admin& admin, Pipeline& pipeline,
                                               const RebuildOptions& options);

}  // namespace spool
