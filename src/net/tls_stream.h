#pragma once
/// The server's side of a TLS connection on a non-blocking socket.
///
/// Each system call moves many records, through buffers that the connections of a thread share. A
/// connection keeps only an incomplete incoming record and the bytes that its socket did not take.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"

struct ssl_ctx_st;

namespace spool::net {

struct OpenSsl;

/// The largest record on the wire, header included (RFC 5246, section 6.2.3).
inline constexpr std::size_t kTlsRecordBytesMax = 5 + 16384 + 2048;

/// Not thread-safe. The destructor sends close_notify, so the socket must still be open then.
class TlsStream {
 public:
  [[nodiscard]] static std::unique_ptr<TlsStream> accept(const OpenSsl& o,
                                                         std::shared_ptr<ssl_ctx_st> context,
                                                         int fd);
  virtual ~TlsStream() = default;

  enum class Read : std::uint8_t { kSome, kNothing, kEnded };
  /// Reads the socket once and appends every complete record to `plain`, so that no data waits
  /// inside OpenSSL while the socket is not readable. Errors are worded for the log.
  [[nodiscard]] virtual Result<Read> read(Buffer& plain, std::size_t bytes_max) = 0;

  /// Both return how many bytes they took; 0 is a failure. Not while backlogged(). Unless they
  /// leave it backlogged(), flush() must follow before the thread writes to another stream.
  [[nodiscard]] virtual std::size_t write(Bytes plain) = 0;
  [[nodiscard]] virtual std::size_t write_file(int fd, std::int64_t position,
                                               std::size_t bytes) = 0;
  /// Sends as much as the socket takes. False if the connection is broken.
  [[nodiscard]] virtual bool flush() = 0;
  /// Whether flush() has more to send once the socket is writable.
  [[nodiscard]] virtual bool backlogged() const = 0;

  /// Whether the handshake has completed.
  [[nodiscard]] virtual bool ready() const = 0;
  [[nodiscard]] virtual std::optional<std::string> peer_subject() const = 0;
};

}  // namespace spool::net
