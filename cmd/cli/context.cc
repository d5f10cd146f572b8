#include "cli/context.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <mutex>
#include <unistd.h>

#include <climits>
#include <fmt/format.h>

#include "backend/store_rules.h"
#include "base/clock.h"
#include "cli/progress.h"
#include "cli/upkeep_process.h"
#include "format/values.h"
#include "io/posix_fs.h"
#include "log/lost_offsets.h"
#include "runtime/crew.h"
#include "runtime/output.h"

namespace spool {

int status_of(const Error& error) {
  switch (error.code) {
    case Errc::kUsage:
      return status::kUsage;
    case Errc::kNotFound:
    case Errc::kDeleted:
      return status::kNotFound;
    case Errc::kConflict:
    case Errc::kExists:
    case Errc::kServed:
    case Errc::kRebalancing:
    case Errc::kFenced:
      return status::kConflict;
    case Errc::kUnreachable:
    case Errc::kLoginRefused:
      return status::kUnreachable;
    case Errc::kInvalid:
    case Errc::kTooLarge:
      return status::kBadInput;
    case Errc::kCorrupt:
      return status::kDamaged;
    case Errc::kTimeout:
      return status::kTimeout;
    default:
      return status::kFailure;
  }
}

int report_fatal(const Error& error) {
  (void)std::fprintf(stderr, "spool: %s\n", error.context.c_str());
  return status::kFailure;
}

int report_error(const Error& error) {
  console().report(Level::kError, error);
  return status_of(error);
}

int of_several(int failed, std::size_t count) {
  return count > 1 && failed != status::kOk ? status::kFailure : failed;
}

constinit std::string_view typed_action;

int usage_error(std::string_view command, const Error& error) {
  std::string hint = "see 'spool ";
  for (const std::string_view word : {command, typed_action})
    if (!word.empty()) hint.append(word) += ' ';
  const bool has_hint = !std::ranges::all_of(error.hints, &std::string::empty);
  console().report(Level::kError, has_hint ? error : error.with_hint(hint + "-h'"));
  return status::kUsage;
}

Result<EngineContext> read_engine_context(const Args& args) {
  EngineContext engine(console());
  engine.verbose = args.has("verbose");
  if (const auto text = args.value("timeout")) {
    TRY_ASSIGN(engine.timeout_ms, args.named("timeout", parse_duration_ms(*text)));
  }
  if (const auto dir = args.value("dir")) {
    if (dir->empty()) return fail(Errc::kUsage, "--dir needs a directory, not ''");
    engine.dir = *dir;
    return engine;
  }
  // It asks for a cluster: a directory instead would be a silent guess.
  if (environment("SPOOL_BOOTSTRAP_SERVER"))
    return fail(Errc::kUsage,
                "SPOOL_BOOTSTRAP_SERVER is set, but this command needs a log directory",
                {"use --dir DIR"});
  if (const auto dir = environment("SPOOL_DIR")) {
    engine.dir = *dir;
  } else if (const auto state = environment("XDG_STATE_HOME")) {
    engine.dir = *state + "/spool";
  } else if (const auto home = environment("HOME")) {
    engine.dir = *home + "/.local/state/spool";
  } else {
    return fail(Errc::kUsage, "no log directory", {"use --dir, or set SPOOL_DIR or HOME"});
  }
  return engine;
}

void begin_counters(RecordCounters& counters, const Args& args, bool has_program) {
  const std::function<void(std::string_view)> print_summary = [](std::string_view line) {
    show_status("");
    (void)write_all(STDERR_FILENO, line);
  };
  loss_observer = [](const PartitionPlace& place, Offset from, Offset to) {
    return is_internal_topic(place.topic) ? Result<void>()
                                          : RecordCounters::lose_stored(place.name(), from, to);
  };
  counters.begin({.strict = args.has("strict"),
                  .verbose = args.has("verbose"),
                  .has_program = has_program,
                  .print_summary = args.has("summary") ? print_summary : nullptr});
}

namespace {

/// On a terminal, and only when it takes its time.
void show_checking(const std::string& partition, std::int64_t done, std::int64_t total) {
  constexpr std::int64_t kFirstMs = 1000;
  constexpr std::int64_t kEveryMs = 200;
  static std::mutex mutex;
  static std::int64_t next_ms = steady_ms() + kFirstMs;  // of the first piece that was checked
  const std::lock_guard guard(mutex);
  if (done >= total) return show_status("");
  const std::int64_t now = steady_ms();
  if (now < next_ms) return;
  next_ms = now + kEveryMs;
  show_status(fmt::format("{}: recovering after an unclean shutdown: {} of {}", partition,
                          human_bytes(done), human_bytes(total)));
}

}  // namespace

Store::Options store_options(const EngineContext& engine) {
  static SystemClock clock;
  Store::Options options =
      base_store_options(engine.fs != nullptr ? *engine.fs : log_dir_fs(), clock);
  options.reporter = engine.reporter;
  options.home = environment("HOME").value_or("");
  options.any_fs = environment("SPOOL_ANY_FS") == "1";
  options.stop = [] { return pending_signal() != 0; };
  options.give_up = signal_overdue;
  if (time_is_simulated()) return options;
  static Crew crew;
  options.helpers = &crew;
  if (shows_progress()) options.checking = show_checking;
  options.compact_later = compact_in_background;
  return options;
}

Error explain_open_error(const Error& error, const std::string& dir) {
  std::string path = dir;
  while (path.size() > 1 && path.ends_with('/'))
    path.pop_back();
  std::array<char, PATH_MAX> target{};
  const ssize_t n = ::readlink(path.c_str(), target.data(), target.size());
  if (error.code != Errc::kNotFound || n <= 0 || ::access(path.c_str(), F_OK) == 0) return error;
  return {error.code, 0,
          fmt::format("'{}' is a symbolic link to '{}', which does not exist", path,
                      std::string_view(target.data(), static_cast<std::size_t>(n)))};
}

int report_open_error(const Error& error, const std::string& dir) {
  return report_error(explain_open_error(error, dir));
}

int report_unwritten(int problem) {
  if (problem == EPIPE) die_of(SIGPIPE);
  return report_error(system_error(problem, "cannot write to stdout"));
}

int print_out(const std::string& text) {
  return write_shown(text) ? status::kOk : report_unwritten(errno);
}

}  // namespace spool
