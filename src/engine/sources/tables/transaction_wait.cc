#include "engine/sources/tables/transaction_wait.h"

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/long_wait.h"

namespace spool {

Result<bool> TransactionWait::goes_on(const std::string& pid) {
  if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
  if (!since_ms_) since_ms_ = steady_ms();
  const std::int64_t waited_ms = steady_ms() - *since_ms_;
  // With -f, the limit is on the time without a record.
  const bool follows = context_.options.follow;
  const bool is_over = (follows ? std::min(waited_ms, commits_.idle_ms()) : waited_ms) >=
                       context_.engine.timeout_ms.value_or(INT64_MAX);
  if (!is_over && waited_ms < LongWait::kReportedAfterMs) return true;

  Error why{Errc::kTimeout, 0, "the comparison waits for a snapshot from PostgreSQL"};
  if (pid == "0") {
    why.context = "the comparison waits for a prepared transaction of PostgreSQL";
    why.hints = {"to see it, in SQL, run: select * from pg_prepared_xacts;"};
  } else if (!pid.empty()) {
    why.context = "the comparison waits for the open transaction of PostgreSQL's process " + pid;
    why.hints = {
        fmt::format("to see it, in SQL, run: select * from pg_stat_activity where pid = {};", pid)};
  }
  if (is_over && !follows) return fail(std::move(why));
  context_.restarts.reporter().warning(why.context, why.hints);
  context_.timed_out = is_over;
  return !is_over;
}

}  // namespace spool
