#include "backend/directory/local_server.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <thread>
#include <utility>

#include "io/served_error.h"

namespace spool::client {

namespace {

constexpr std::chrono::milliseconds kPoll{5};
/// From having the directory's lock to listening a server reads its topics and groups.
constexpr std::chrono::seconds kBeginningMax{30};

}  // namespace

Result<bool> is_served(Fs& fs, const std::string& root) {
  const auto lock = fs.open(join_path(root, ".lock"), OpenMode::kRead, 0);
  if (!lock && lock.error().code == Errc::kNotFound) return false;
  if (!lock) return fail(lock.error());
  // Operations of commands hold it shared, which a shared lock does not meet.
  TRY_ASSIGN(const auto holder, (*lock)->lock_holder(LockKind::kShared, 0, 0));
  return holder && holder->pid <= 0;
}

Result<std::unique_ptr<Connection>> connect_local(Fs& fs, const std::string& root,
                                                  Connection::Options options) {
  net::Address address;
  address.host = join_path(root, kLocalSocket);
  address.local = true;
  const auto end = std::chrono::steady_clock::now() +
                   std::min<std::chrono::milliseconds>(
                       kBeginningMax, std::chrono::milliseconds(options.timeout_ms));
  for (;;) {
    TRY_ASSIGN(const bool served, is_served(fs, root));
    if (!served) return std::unique_ptr<Connection>();
    auto connection = Connection::open(address, options);
    if (connection) return connection;
    const Error& error = connection.error();
    // No name yet, or one that a killed server left; or it has just ended.
    const bool absent =
        error.code == Errc::kUnreachable &&
        (error.sys_errno == ENOENT || error.sys_errno == ECONNREFUSED ||
         error.sys_errno == ECONNRESET || error.sys_errno == EPIPE || error.sys_errno == 0);
    if (error.code == Errc::kCancelled) return connection;
    if (!absent || std::chrono::steady_clock::now() > end)
      return fail(unreached_broker_error(fs, root, error));
    if (options.give_up && options.give_up())
      return fail(silent_broker_error(fs, root, Errc::kCancelled));
    std::this_thread::sleep_for(kPoll);
  }
}

}  // namespace spool::client
