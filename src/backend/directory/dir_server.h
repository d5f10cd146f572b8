#pragma once
/// The server that has a log directory, as the commands reach it that find the directory taken: by
/// the socket `spool.sock` in there. Who may write to the directory's files may connect.
///
/// A server may come and go while a command runs. What such a command does goes on in turns: it
/// does a thing itself; where that says Errc::kServed it asks the server; where that cannot be
/// reached, or has gone without a reply, it tries itself again.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/backoff.h"
#include "base/result.h"
#include "client/connection.h"
#include "log/place.h"

namespace spool::client {

/// A connection to the server that is opened when it is needed, and anew when it was lost. One
/// thread at a time.
class Line {
 public:
  Line(const std::string& dir, Connection::Options options);

  /// Errc::kUnreachable when nobody is there, Errc::kDenied when the directory's permissions are in
  /// the way. The pointer is good until drop().
  [[nodiscard]] Result<Connection*> get();
  void drop() { connection_.reset(); }
  /// Another one for each connection, from 1 on; 0: there was none yet.
  [[nodiscard]] std::uint64_t number() const { return number_; }

 private:
  const net::Address address_;
  const Connection::Options options_;
  std::unique_ptr<Connection> connection_;
  std::uint64_t number_ = 0;
};

/// The waits between the turns: a server that has the directory and cannot be reached is about to
/// begin or to end. One for each thing that is to be done.
class Turns {
 public:
  Turns(const std::string& dir, const std::function<bool()>& give_up)
      : dir_(dir), give_up_(give_up) {}

  /// `why` the server was not reached. At once the first time, then after a moment. Errc::kConflict
  /// when that goes on for half a minute, Errc::kCancelled when `give_up` says so.
  [[nodiscard]] Result<void> next(const Error& why);

 private:
  const std::string& dir_;
  const std::function<bool()>& give_up_;
  std::int64_t since_ms_ = -1;
  Backoff pauses_{1, 20};
};

/// What a command that appends shares among its partitions.
struct DirServer {
  /// `options` for both lines.
  DirServer(std::string root, const Connection::Options& options)
      : dir(std::move(root)),
        give_up(options.give_up),
        appends(dir, options),
        syncs(dir, options) {}

  /// The id under which this command's batches are stored once; asked of the server the first time.
  /// By the thread that appends, when nothing is under way.
  [[nodiscard]] Result<std::int64_t> producer_id();
  /// The sequence number that is due next in a partition. By the thread that appends.
  [[nodiscard]] std::int32_t& sequence(const PartitionPlace& place);

  const std::string dir;
  const std::function<bool()> give_up;
  Line appends;  ///< for the thread that appends
  Line syncs;    ///< for those that sync
  std::mutex syncs_mutex;

 private:
  std::int64_t producer_id_ = -1;
  std::map<std::string, std::int32_t> sequences_;
};

}  // namespace spool::client
