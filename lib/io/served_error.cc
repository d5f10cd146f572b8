#include "io/served_error.h"

#include <cerrno>

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"

namespace spool {

Error served_error(Fs& fs, const std::string& dir) {
  const std::string path = join_path(dir, kServerFile);
  const std::string text = read_file(fs, path).value_or(std::string());
  std::string_view body = version_1_body(text, "server", path).value_or(std::string_view());
  std::string_view pid, address;
  while (!body.empty()) {
    std::string_view value = next_line(body);
    const std::string_view name = take_field(value);
    if (name == "pid") pid = value;
    if (name == "listen" && (address.empty() || address.starts_with("unix:"))) address = value;
  }
  const std::string broker = pid.empty() || address.empty()
                                 ? "a broker"
                                 : fmt::format("the broker at {} (pid {})", address, pid);
  // No kill command: in a container, the broker's pid is that of another process here.
  return Error{Errc::kServed, 0, fmt::format("'{}' is in use by {}", dir, broker)}.with_hint(
      "this command needs the directory to itself: stop the broker, and run it again");
}

Error silent_broker_error(Fs& fs, const std::string& dir, Errc code) {
  return {.code = code,
          .context = served_error(fs, dir).context + ", which does not answer",
          .subject = dir,
          .hints = {"resume the broker if it is suspended, or restart it"}};
}

Error unreached_broker_error(Fs& fs, const std::string& dir, const Error& why) {
  const bool denied = why.sys_errno == EACCES || why.sys_errno == EPERM;
  return why.at(served_error(fs, dir).context)
      .with_hint(
          denied ? "run the command as a user who may write to the directory, or connect with -b"
                 : "connect with -b, or restart the broker");
}

}  // namespace spool
