#pragma once
/// Connects the read loop of `consume` to a Runner, for --exec, --run, --pipe and --to. The sink
/// formats each record for the program. The results are committed together with the group's
/// offsets. produce and replay use ProgramDriver instead.

#include <functional>
#include <memory>

#include "engine/sources/topics/sink.h"

namespace spool {

class RecordEncoder;
class Runner;
struct RunnerContext;
/// Makes a Runner in place of make_runner(). It is called once, at once.
using RunnerFactory = std::function<std::unique_ptr<Runner>(RunnerContext&)>;

/// Returns the sink. The first two arguments must outlive it. `encoder` may be null.
///
/// A group shows no lag for a partition without a committed offset, which would hide a failing
/// program. So when the program fails or is retried, the sink commits the start offset of such
/// partitions. A trial run commits no start offset, so that its failure leaves no group behind. A
/// trial has -c or --last, and none of --to, --dead-letter and --offsets-from.
[[nodiscard]] std::unique_ptr<Sink> make_runner_sink(SinkContext& context, Backend& backend,
                                                     std::shared_ptr<RecordEncoder> encoder,
                                                     const RunnerFactory& make = {});

}  // namespace spool
