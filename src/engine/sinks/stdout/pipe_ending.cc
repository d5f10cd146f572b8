#include "engine/sinks/stdout/pipe_ending.h"

#include <algorithm>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/signals.h"
#include "base/long_wait.h"
#include "runtime/stdout_backlog.h"

namespace spool {
namespace {

/// At the end, a pipe's reader that has not begun to read is waited for this long.
constexpr std::int64_t kPipeStallMs = 5000;
/// After a signal, any reader that stalls is.
constexpr std::int64_t kPipeStallSignalMs = 500;
/// A reader such as head(1) takes a moment to exit after its last read.
constexpr int kReaderExitMs = 50;
constexpr std::size_t kPlacesShownMax = 4;

}  // namespace

std::int64_t await_pipe_reader(SinkContext& context, bool at_end, std::int64_t& stalled_ms) {
  const WatchedPipe* const pipe = context.output.pipe();
  const bool has_backlog = pipe != nullptr || stdout_is_unix_socket();
  std::int64_t before = -1;
  int pause_ms = 1;
  std::optional<LongWait> waiting;
  for (std::int64_t since = steady_ms();;) {
    // Checked first, so that a reader that takes the last record and exits has left nothing.
    const bool gone = context.delivery.reader_gone();
    const std::int64_t taken = context.delivery.taken();
    const std::int64_t left = context.committer.untaken(at_end);
    if (left == 0 || !has_backlog || gone) return left;
    if (context.output.failed() && taken >= context.output.written())
      return context.committer.untaken(at_end);
    if (std::exchange(before, taken) != taken) since = steady_ms();
    // A reader that has begun is busy with a record. Any other may be waiting for spool to exit,
    // if the pipe can hold all the output. A socket does not show whether its reader has begun.
    const bool may_await_exit =
        pipe != nullptr && taken <= 0 && context.output.bytes() <= pipe->capacity();
    const auto& timeout = context.engine.timeout_ms;
    const std::int64_t limit = pending_signal() != 0 ? kPipeStallSignalMs
                               : may_await_exit      ? std::max(kPipeStallMs, timeout.value_or(0))
                                                     : timeout.value_or(INT64_MAX);
    stalled_ms = steady_ms() - since;
    if (stalled_ms >= limit) return left;
    if (stalled_ms >= kPipeStallSignalMs && !waiting)
      waiting.emplace("the downstream process to read the last records", Level::kRoutine);
    // The group must not wait for this reader.
    if (context.options.group.name && context.subscription.poll_group()) {
      const auto released = context.subscription.release_revoked([](int /*id*/) { return false; });
      if (!released) return left;
    }
    wait_for({}, pause_ms);
    pause_ms = std::min(2 * pause_ms, Committer::kPipeTickMs);
  }
}

void explain_early_exit(SinkContext& context, bool cut_short) {
  const PositionOptions& group = context.options.group;
  const Level level = cut_short ? Level::kWarning : Level::kRoutine;
  if (!context.reporter().shows(level) || !group.commits_printed() || !context.delivery.is_pipe() ||
      pending_signal() != 0 || context.output.written() == 0)
    return;
  std::vector<pollfd> pipe{{STDOUT_FILENO, 0, 0}};
  wait_for(pipe, kReaderExitMs);
  if (!context.delivery.reader_gone()) return;
  std::vector<std::string> places;
  for (const ConsumedPartition& p : context.subscription.partitions())
    if (const Offset next = p.owned() ? context.committer.committed(p.id) : Offset(-1);
        next > p.start)
      places.push_back(fmt::format("{} up to offset {}", p.name(), next.value()));
  const std::string holder = group.name ? fmt::format("group '{}'", *group.name)
                                        : fmt::format("'{}'", group.offsets_file.value_or(""));
  const std::string hint = context.options.count ? "" : "to consume exactly N records, use -c N";
  if (places.empty())
    return context.reporter().report(
        {level,
         fmt::format("the downstream process exited early; {} has not moved", holder),
         {hint}});
  if (const std::size_t all = places.size(); all > kPlacesShownMax) {
    places.resize(kPlacesShownMax - 1);
    places.push_back(fmt::format("and {} more partitions", all - places.size()));
  }
  context.reporter().report({level,
                             fmt::format("the downstream process exited early; {} has committed {}",
                                         holder, fmt::join(places, ", ")),
                             {hint}});
}

}  // namespace spool
