#pragma once
/// Keeps a job that decodes values with --value-schema from appending unencoded results to a topic
/// whose values have a schema registry's framing. Every consumer of that topic would stop at them.

#include "backend/backend.h"
#include "engine/stages/core/runner.h"

namespace spool {

/// Adds the check to `rules.on_shaped`, if the job decodes values and does not encode its results.
/// At the first unframed result for a topic of `target`, it reads that topic's newest value. If
/// that is framed, it stops the job with a job_fault(). A topic that cannot be read passes.
void guard_framed_targets(RunnerOptions& rules, Backend& target);

}  // namespace spool
