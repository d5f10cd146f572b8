#include "serve/password.h"

#include <cerrno>
#include <fcntl.h>
#include <string_view>
#include <termios.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/decode_text.h"
#include "base/printable.h"
#include "cli/context.h"

namespace spool {
namespace {

constexpr std::size_t kPasswordInputMax = 4096;

Result<std::string> read_password_bytes(int fd, const std::string& source, bool one_line) {
  std::string out;
  while (out.size() <= kPasswordInputMax) {
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
    char c = 0;
    const ssize_t n = ::read(fd, &c, 1);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return fail(system_error(errno, "cannot read the password from " + source));
    if (n == 0 || (one_line && c == '\n')) return out;
    out += c;
  }
  return fail(Errc::kTooLarge, fmt::format("the password from {} is longer than {} bytes", source,
                                           kPasswordInputMax));
}

Result<std::string> prompt_twice(int fd) {
  const auto prompt = [fd](std::string_view text) {
    (void)write_all(STDERR_FILENO, text);
    return read_password_bytes(fd, "the terminal", true);
  };
  TRY_ASSIGN(std::string first, prompt("New password: "));
  if (first.empty()) return first;
  TRY_ASSIGN(const std::string second, prompt("Repeat the password: "));
  if (first != second) return fail(Errc::kInvalid, "the passwords do not match");
  return first;
}

Result<std::string> read_without_echo(int fd, const std::string& source) {
  termios saved{};
  if (::tcgetattr(fd, &saved) != 0) return read_password_bytes(fd, source, false);
  install_signals();  // so that Ctrl-C restores the terminal
  termios silent = saved;
  silent.c_lflag = (silent.c_lflag & ~tcflag_t{ECHO}) | ECHONL;
  // The shell would resume a suspended prompt with echo on.
  silent.c_cc[VSUSP] = silent.c_cc[VQUIT] = _POSIX_VDISABLE;
  if (::tcsetattr(fd, TCSANOW, &silent) != 0)
    return fail(system_error(errno, "cannot turn off the terminal's echo"));
  auto typed = prompt_twice(fd);
  (void)::tcsetattr(fd, TCSANOW, &saved);
  return typed;
}

}  // namespace

Result<std::string> read_password(const std::string& path) {
  const bool named = path != "-";
  const std::string source = named ? "'" + path + "'" : "stdin";
  const int fd = named ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY) : STDIN_FILENO;
  if (fd < 0) return fail(Error{Errc::kUsage, errno, "cannot open the password file " + source});
  const auto bytes = read_without_echo(fd, source);
  if (named) ::close(fd);
  if (!bytes) return fail(bytes.error());
  TRY_ASSIGN(std::string password, decode_text(*bytes, named ? path : source));
  password.erase(password.find_last_not_of('\n') + 1);
  if (password.empty())
    return fail(Errc::kInvalid, fmt::format("the password from {} is empty", source));
  if (printable(password, "\t") != password)
    return fail(Errc::kInvalid,
                fmt::format("the password from {} must be one line of UTF-8 text", source));
  return password;
}

}  // namespace spool
