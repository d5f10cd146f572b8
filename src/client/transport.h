#pragma once
/// What a Connection uses in place of a socket, so that a simulator can be the network.

#include <memory>

#include "base/buffer.h"
#include "base/result.h"

namespace spool::net {
struct Address;
}

namespace spool::client {

/// The bytes of one connection. After an error other than ETIMEDOUT nothing more is called.
class Stream {
 public:
  virtual ~Stream() = default;
  [[nodiscard]] virtual Result<void> write(Bytes bytes) = 0;
  /// Appends at least one byte, or fails with Errc::kUnreachable within `timeout_ms`.
  [[nodiscard]] virtual Result<void> read(Buffer& to, std::int64_t timeout_ms) = 0;
  /// Whether read() would return at once.
  [[nodiscard]] virtual bool readable() = 0;
};

class Transport {
 public:
  virtual ~Transport() = default;
  /// Errc::kUnreachable.
  [[nodiscard]] virtual Result<std::unique_ptr<Stream>> connect(const net::Address& address) = 0;
};

}  // namespace spool::client
