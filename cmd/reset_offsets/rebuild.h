#pragma once
/// `reset-offsets --rebuild`: empties what a stage and all later ones have written, and moves them
/// to where they first began. Their next runs compute everything again under the same names.

#include "endpoint/endpoint.h"
#include "reset_offsets/reset_plan.h"

namespace spool {

/// Prints the plan, executes it if the options say so, and returns the exit status.
[[nodiscard]] Result<int> run_rebuild(const Endpoint& endpoint, Backend& backend, Admin& admin,
                                      const ResetOptions& options, TableFormat format);

}  // namespace spool
