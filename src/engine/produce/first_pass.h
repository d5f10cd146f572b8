#pragma once
/// Parses the regular files of `spool produce` before anything is stored. Without a resume file, a
/// corrected command would otherwise store the records before a bad one a second time.
///
/// The pass is a LoadAttempt into a producer that only validates, as that of --dry-run does. It
/// prints nothing unless it fails, because the load gives the same messages.

#include <functional>

#include "engine/produce/load_attempt.h"

namespace spool {

/// Gives hints about the first bytes of an input, as LoadObserver::inspect() does.
using InspectInput = std::function<void(const std::string& path, std::string_view start)>;

/// Returns the error at which the load would stop, if one of its regular files has a bad record.
/// Otherwise sets `options.input_ends`, so that the load ends where this pass has ended.
///
/// It does nothing for a load that can resume, is a transaction, goes on after bad records or has
/// an external program. It succeeds after a signal, which the load then reports. `target` is only
/// asked for the configs of topics, and `serdes` is lent to the pass.
[[nodiscard]] Result<void> run_first_pass(Backend& backend, Producer& target,
                                          schema::Serdes& serdes, ProduceOptions& options,
                                          const EngineContext& engine, const InspectInput& inspect);

}  // namespace spool
