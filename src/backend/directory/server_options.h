#pragma once
/// How commands ask the server that has their directory.

#include "backend/signals.h"
#include "client/connection.h"

namespace spool {

/// A server that recovers a log, or deletes a large topic, says nothing meanwhile.
inline constexpr std::int64_t kServerSilenceMs = 120'000;

[[nodiscard]] inline client::Connection::Options server_options() {
  client::Connection::Options out;
  out.timeout_ms = kServerSilenceMs;
  out.give_up = signal_overdue;
  return out;
}

}  // namespace spool
