#pragma once
/// The options and wiring of the commands that resume: produce and replay.

#include "endpoint/endpoint.h"
#include "runtime/restarts.h"

namespace spool {

/// --resume and the options that answer its doubts. Errc::kUsage.
[[nodiscard]] Result<std::optional<ResumeOptions>> read_resume(const Args& args, ResumeKind kind);

/// Lets `restarts` take over the messages of a cluster's clients, which each attempt would repeat.
void attach(Restarts& restarts, Endpoint& endpoint);

}  // namespace spool
