#pragma once
/// A session of PostgreSQL's logical replication: its commands, and the frames of its stream.

#include "engine/databases/postgres_connection.h"
#include "engine/sources/tables/pgoutput.h"

namespace spool {

class ChangeStream final : private PostgresConnection {
 public:
  ChangeStream() = default;
  /// Cancels a request() that has no answer yet, because it would keep a slot of the server.
  ~ChangeStream() override;

  /// Begins the session, and sets the next four.
  [[nodiscard]] Result<void> open(const std::string& url);
  std::string timeline;
  Lsn log_end = 0;  ///< So much of the log was on disk.
  std::string pid;
  std::string application_name;

  using PostgresConnection::run;
  /// Sends a command that may take long.
  [[nodiscard]] Result<void> request(const std::string& command);
  /// Waits a moment for the rows of that command. Returns nullopt if they have not come.
  [[nodiscard]] Result<std::optional<Database::Rows>> poll_answer();

  /// Begins the stream of a slot, at the position that was last confirmed.
  [[nodiscard]] Result<void> start(const std::string& slot);
  /// Returns the next frame without waiting. It is valid until the next call, and empty for none.
  [[nodiscard]] Result<std::string_view> next();
  [[nodiscard]] int socket() const { return PQsocket(connection_); }
  /// Lets the server forget the transactions before `stored`. With `asks`, it tells its position.
  [[nodiscard]] Result<void> confirm(Lsn stored, bool asks);
  /// Ends the session, and gives the server a moment to take the last confirm() and free the slot.
  void stop();

 private:
  bool has_request_ = false;
};

}  // namespace spool
