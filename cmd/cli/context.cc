#include "cli/context.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <mutex>
#include <sys/ioctl.h>
#include <unistd.h>

#include <climits>
#include <fmt/format.h>

#include "backend/store_rules.h"
#include "base/clock.h"
#include "cli/crew.h"
#include "cli/progress.h"
#include "cli/upkeep_process.h"
#include "format/values.h"
#include "io/posix_fs.h"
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

namespace {

enum class Tone { kNote, kError };

std::mutex stderr_mutex;
bool status_shown = false;
std::atomic<bool> colored{false};

constexpr std::string_view kWipeLine = "\r\x1b[K";

void write_stderr(const std::string& text) {
  // Where stderr is closed there is nobody to tell.
  [[maybe_unused]] const ssize_t n = ::write(STDERR_FILENO, text.data(), text.size());
}

void say_in(Tone tone, std::string_view text) {
  std::string line =
      colored ? (tone == Tone::kError ? "\x1b[1;31mspool:\x1b[0m " : "\x1b[1;33mspool:\x1b[0m ")
              : "spool: ";
  // A name that somebody else chose must not drive the terminal, nor look like a second message.
  std::string shown = escape_for_terminal(text);
  for (std::size_t at = shown.find('\n'); at != std::string::npos; at = shown.find('\n', at))
    shown.replace(at, 1, "\\n");
  line += shown;
  line += '\n';
  const std::lock_guard guard(stderr_mutex);
  if (std::exchange(status_shown, false)) line.insert(0, kWipeLine);
  write_stderr(line);
}

}  // namespace

void say(std::string_view text) {
  say_in(Tone::kNote, text);
}

bool wants_color(std::string_view when, int fd) {
  return when == "always" || (when == "auto" && ::isatty(fd) == 1 &&
                              environment("TERM") != "dumb" && !environment("NO_COLOR"));
}

void set_color(std::string_view when) {
  colored = wants_color(when, STDERR_FILENO);
}

void show_status(std::string_view text) {
  const std::lock_guard guard(stderr_mutex);
  if (text.empty() && !status_shown) return;
  status_shown = !text.empty();
  write_stderr(fmt::format("{}{}", kWipeLine, text));
}

std::optional<std::size_t> terminal_columns(int fd) {
  constexpr std::size_t kUsualColumns = 80;
  winsize size{};
  if (::ioctl(fd, TIOCGWINSZ, &size) != 0) return std::nullopt;
  return size.ws_col == 0 ? kUsualColumns : size.ws_col;
}

int report_fatal(const Error& error) {
  (void)std::fprintf(stderr, "spool: %s\n", error.context.c_str());
  return status::kFailure;
}

int report_error(const Error& error) {
  say_in(Tone::kError, error.message());
  return status_of(error);
}

int of_several(int failed, std::size_t count) {
  return count > 1 && failed != status::kOk ? status::kFailure : failed;
}

int usage_error(std::string_view command, const Error& error) {
  std::string text = error.message();
  text += "; see 'spool ";
  text += command;
  text += command.empty() ? "--help'" : " --help'";
  say_in(Tone::kError, text);
  return status::kUsage;
}

Result<Common> read_common(const Args& args) {
  Common common(say);
  common.quiet = args.has("quiet");
  common.verbose = args.has("verbose");
  if (const auto text = args.value("timeout")) {
    TRY_ASSIGN(common.timeout_ms, parse_duration_ms(*text));
  }
  if (const auto dir = args.value("dir")) {
    if (dir->empty()) return fail(Errc::kUsage, "--dir needs a directory, not ''");
    common.dir = *dir;
    return common;
  }
  // It asks for a cluster: a directory instead would be a silent guess.
  if (environment("SPOOL_BOOTSTRAP_SERVER"))
    return fail(Errc::kUsage,
                "SPOOL_BOOTSTRAP_SERVER is set, but this command needs a log directory: use --dir");
  if (const auto dir = environment("SPOOL_DIR")) {
    common.dir = *dir;
  } else if (const auto state = environment("XDG_STATE_HOME")) {
    common.dir = *state + "/spool";
  } else if (const auto home = environment("HOME")) {
    common.dir = *home + "/.local/state/spool";
  } else {
    return fail(Errc::kUsage, "no log directory: use --dir, or set SPOOL_DIR or HOME");
  }
  return common;
}

void begin_account(Account& account, const Args& args) {
  const auto print_summary = [](std::string_view line) {
    show_status("");
    (void)write_all(STDERR_FILENO, line);
  };
  account.begin({.strict = args.has("strict"),
                 .quiet = args.has("quiet"),
                 .verbose = args.has("verbose"),
                 .has_program = args.has("exec"),
                 .print_summary = args.has("summary") ? Notice(print_summary) : Notice()});
}

namespace {

/// On a terminal, and only when it takes its time.
void show_checking(const std::string& partition, std::int64_t done, std::int64_t total) {
  constexpr std::int64_t kFirstMs = 1000;
  constexpr std::int64_t kEveryMs = 200;
  static std::mutex mutex;
  static std::int64_t next_ms = steady_ms() + kFirstMs;  // of the first piece that was checked
  static const bool shown = ::isatty(STDERR_FILENO) == 1;
  if (!shown) return;
  const std::lock_guard guard(mutex);
  if (done >= total) return show_status("");
  const std::int64_t now = steady_ms();
  if (now < next_ms) return;
  next_ms = now + kEveryMs;
  show_status(fmt::format("{}: recovering after an unclean shutdown: {} of {}", partition,
                          human_bytes(done), human_bytes(total)));
}

}  // namespace

Store::Options store_options(const Common& common) {
  static SystemClock clock;
  Store::Options options =
      base_store_options(common.fs != nullptr ? *common.fs : log_dir_fs(), clock);
  options.notice = [quiet = common.quiet](const std::string& text) {
    if (!quiet) say(text);
  };
  options.home = environment("HOME").value_or("");
  options.any_fs = environment("SPOOL_ANY_FS") == "1";
  options.stop = [] { return pending_signal() != 0; };
  options.give_up = signal_overdue;
  if (time_is_simulated()) return options;
  static Crew crew;
  options.helpers = &crew;
  if (!common.quiet) options.checking = show_checking;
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
