#include "backend/kafka/offset_retainer.h"

#include <fmt/format.h>

#include "backend/kafka/kafka_backend.h"
#include "backend/signals.h"
#include "client/cluster/session.h"

namespace spool {
namespace {

constexpr std::int64_t kRetainMs = 5000;
constexpr std::int64_t kRetainAfterSignalMs = 2000;

}  // namespace

Result<kafka::ErrorCode> OffsetRetainer::send(const client::Committing& who,
                                              const std::vector<OffsetChange>& offsets) {
  *began_ms_ = steady_ms();
  if (!session_) {
    auto options = backend_.best_effort_options(kRetainMs);
    options.give_up = [began_ms = began_ms_] {
      return steady_ms() - *began_ms > (pending_signal() != 0 ? kRetainAfterSignalMs : kRetainMs);
    };
    TRY_ASSIGN(session_, remote::Session::create(options, kRetainMs, 0));
  }
  session_->expire();
  TRY_ASSIGN(client::Connection* const coordinator, session_->group_coordinator(who.group));
  return client::retain_offsets(*coordinator, who, offsets);
}

bool OffsetRetainer::retain(const client::Committing& who,
                            const std::vector<OffsetChange>& offsets) {
  if (offsets.empty()) return true;
  const std::string risk =
      fmt::format("the offsets of group '{}' may expire while it is idle", who.group);
  if (!backend_.native_or_warn(risk, Level::kDetail)) return true;
  const auto code = send(who, offsets);
  if (code == kafka::ErrorCode::kNone) return true;
  session_.reset();
  backend_.options().reporter.detail(fmt::format(
      "{}: {}", risk, (code ? kafka::error_of(*code, "the commit") : code.error()).summary()));
  return code.has_value();
}

}  // namespace spool
