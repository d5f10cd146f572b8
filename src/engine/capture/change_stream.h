#pragma once
/// A session of PostgreSQL's logical replication: its commands, and the frames of its stream.

#include "engine/capture/capture_state.h"
#include "engine/stores/postgres_connection.h"

namespace spool {

/// Reads the fields of a message from the server. Past its end, they are zero or empty.
class WireFields {
 public:
  explicit WireFields(std::string_view text) : rest_(text) {}

  std::string_view bytes(std::size_t size) {
    is_short_ = is_short_ || size > rest_.size();
    const std::string_view out = rest_.substr(0, size);
    rest_.remove_prefix(out.size());
    return out;
  }
  template <class T>
  T take() {
    std::uint64_t out = 0;
    for (const char c : bytes(sizeof(T)))
      out = out << 8 | static_cast<unsigned char>(c);
    return static_cast<T>(out);
  }
  std::string_view string() {
    const std::string_view out = bytes(rest_.find('\0'));
    take<char>();
    return out;
  }
  [[nodiscard]] bool is_short() const { return is_short_; }

 private:
  std::string_view rest_;
  bool is_short_ = false;
};

class ChangeStream final : private PostgresConnection {
 public:
  /// Begins a new session, and sets the next two.
  [[nodiscard]] Result<void> open(const std::string& url);
  std::string timeline;
  Lsn log_end = 0;  ///< So much of the log was on disk.

  using PostgresConnection::run;
  /// Begins the stream of a slot, at the position that was last confirmed.
  [[nodiscard]] Result<void> start(const std::string& slot);
  /// Returns the next frame without waiting. It is valid until the next call, and empty for none.
  [[nodiscard]] Result<std::string_view> next();
  [[nodiscard]] int socket() const { return PQsocket(connection_); }
  /// Lets the server forget the transactions before `stored`. With `asks`, it tells its position.
  [[nodiscard]] Result<void> confirm(Lsn stored, bool asks);
  /// Ends the stream, and gives the server a moment to take the last confirm() and free the slot.
  void stop();
};

}  // namespace spool
