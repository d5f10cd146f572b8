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
#include "cli/account.h"
#include "cli/options.h"
#include "store/store.h"

namespace spool {

namespace client {
class Transport;
}

/// The exit statuses of the contract.
namespace status {
inline constexpr int kOk = 0, kFailure = 1, kUsage = 2, kNotFound = 3, kConflict = 4, kBadInput = 5,
                     kDamaged = 6, kUnreachable = 7, kTimeout = 124, kSignal = 128;
}  // namespace status
[[nodiscard]] int status_of(const Error& error);

/// Messages go to stderr as a line "spool: TEXT", with control bytes and what is not UTF-8 as \xNN.
/// Thread-safe.
void say(std::string_view text);
/// What --color says: "auto" (on a terminal, unless NO_COLOR is set), "always" or "never".
[[nodiscard]] bool wants_color(std::string_view when, int fd);
/// For the messages.
void set_color(std::string_view when);
/// A line on stderr that the next message, the next such line or an empty one replaces.
/// Thread-safe.
void show_status(std::string_view text);
/// The width of the terminal at a descriptor; nullopt if there is none.
[[nodiscard]] std::optional<std::size_t> terminal_columns(int fd);
/// Says the error and gives its status.
[[nodiscard]] int report_error(const Error& error);
/// The same without colour, which needs no memory.
[[nodiscard]] int report_fatal(const Error& error);
/// The status where one of `count` failed, with `failed`, and the others were done all the same.
[[nodiscard]] int of_several(int failed, std::size_t count);
[[nodiscard]] int usage_error(std::string_view command, const Error& error);

/// $HOME-like look-ups; empty counts as unset.
[[nodiscard]] std::optional<std::string> environment(const char* name);

/// What the common options say.
class Process;

/// The metadata of the offsets of a group with --state, before the topic's name.
inline constexpr std::string_view kStateMetadata = "spool.state=";

struct Common {
  std::string dir;
  bool quiet = false;
  bool verbose = false;
  std::optional<std::int64_t> timeout_ms;
  std::shared_ptr<Account> account = std::make_shared<Account>();  ///< copies share it
  /// Says where a topic was created as a side effect, if that may surprise the user.
  std::function<void(const std::string& topic)> on_created = {};
  // A simulator's, instead of the real ones: for log directories and state files, and for clusters.
  Fs* fs = nullptr;
  client::Transport* transport = nullptr;
  std::function<std::unique_ptr<Process>()> make_process = {};  ///< and for --exec
  std::optional<std::string> scratch_dir = {};  ///< a real one, for what the program reads
};
[[nodiscard]] Result<Common> read_common(const Args& args);

/// Real file system and clock, warnings to stderr unless quiet.
[[nodiscard]] Store::Options store_options(const Common& common);

/// Says so if the directory could not be opened because it is a dangling link.
[[nodiscard]] Error explain_open_error(const Error& error, const std::string& dir);
[[nodiscard]] int report_open_error(const Error& error, const std::string& dir);

/// For a write to stdout that failed with errno `problem`; dies of SIGPIPE where its reader has
/// left, also where a caller had that ignored.
[[nodiscard]] int report_unwritten(int problem);
/// As write_all() to stdout, but a terminal gets control characters escaped.
[[nodiscard]] bool write_shown(std::string_view text);
/// The same; the exit status.
[[nodiscard]] int print_out(const std::string& text);
/// Writes all of `text` to a descriptor; false when it cannot (errno says why). A signal that came
/// ends it early with EINTR: when nothing is taken any more, and within a second.
[[nodiscard]] bool write_all(int fd, std::string_view text,
                             std::atomic<std::int64_t>* written = nullptr);

}  // namespace spool
