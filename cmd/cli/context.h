#pragma once
/// What every command shares: exit statuses, messages on stderr, the directory, signals.

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "backend/signals.h"
#include "base/clock.h"
#include "base/result.h"
#include "cli/console.h"
#include "cli/options.h"
#include "runtime/child.h"
#include "runtime/engine_context.h"
#include "runtime/status.h"
#include "runtime/write_all.h"
#include "store/store.h"

namespace spool {

[[nodiscard]] int status_of(const Error& error);

/// Says the error and gives its status.
[[nodiscard]] int report_error(const Error& error);
/// The same without colour, which needs no memory.
[[nodiscard]] int report_fatal(const Error& error);
/// The status where one of `count` failed, with `failed`, and the others were done all the same.
[[nodiscard]] int of_several(int failed, std::size_t count);
/// The action on the command line, if its command has one. usage_error() points to its help.
extern std::string_view typed_action;
[[nodiscard]] int usage_error(std::string_view command, const Error& error);

[[nodiscard]] Result<EngineContext> read_engine_context(const Args& args);
/// Applies --strict, --summary and -v. Call it before any thread is started.
void begin_counters(RecordCounters& counters, const Args& args, bool has_program);

/// Real file system and clock, and the command's reporter.
[[nodiscard]] Store::Options store_options(const EngineContext& engine);

/// Says so if the directory could not be opened because it is a dangling link.
[[nodiscard]] Error explain_open_error(const Error& error, const std::string& dir);
[[nodiscard]] int report_open_error(const Error& error, const std::string& dir);

/// For a write to stdout that failed with errno `problem`; dies of SIGPIPE where its reader has
/// left, also where a caller had that ignored.
[[nodiscard]] int report_unwritten(int problem);
/// As write_shown(); the exit status.
[[nodiscard]] int print_out(const std::string& text);

}  // namespace spool
