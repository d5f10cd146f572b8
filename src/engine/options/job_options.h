#pragma once
/// Joins the three parts of a job's options. Code that needs only one of them takes that part.

#include "engine/options/position_options.h"
#include "engine/options/program_options.h"
#include "engine/options/target_options.h"

namespace spool {

struct JobOptions : PositionOptions, ProgramOptions, TargetOptions {};

}  // namespace spool
