#pragma once
/// What a server tells those who run it: lines on stderr, and words to systemd.

#include <string>
#include <string_view>

#include "broker/broker.h"

namespace spool {

/// One line on stderr, whatever is in the text:
///
///   time=2026-12-17T06:07:00.123Z level=warn msg="TEXT"
///
/// Thread-safe.
void log_line(broker::LogLevel level, std::string_view text);

/// Tells the service manager that started us, by the socket in $NOTIFY_SOCKET, as sd_notify(3)
/// does: "READY=1", "STOPPING=1". Nothing happens where there is none.
void notify_manager(const std::string& state);

}  // namespace spool
