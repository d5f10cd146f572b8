#pragma once
/// One connection: frames come in, replies go out in the order of the frames.
///
/// A frame is four bytes of length, big-endian, and as many bytes. Each one that comes in takes the
/// next slot, and is handed over once all earlier frames have their replies; allow_pipelining() is
/// the only exception. A reply leaves when all before it have left. Nothing is read while a frame
/// waits for its turn, too many slots are open, or too much waits to be sent: a client that does
/// not read is not read from. When the other side has gone, what it sent before is still worked
/// off, except for the frames that Handlers::needs_client names.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "net/loop.h"
#include "protocol/wire/codec.h"

namespace spool::net {

class TlsServer;
class TlsStream;

struct ConnectionLimits {
  std::int64_t frame_bytes_max = std::int64_t{100} << 20;
  std::size_t slots_max = 128;
  std::size_t queued_bytes_max = std::size_t{32} << 20;  ///< slices of files not counted
  std::int64_t idle_ms = std::int64_t{10} * 60 * 1000;
};

/// Belongs to one loop for its life; all in that loop's thread.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  struct Handlers {
    /// The frame without its length; valid during the call, and may be changed.
    std::function<void(const std::shared_ptr<Connection>&, MutableBytes frame, std::uint64_t slot)>
        on_frame;
    /// Called once, from the turn in which it closes; not from close().
    std::function<void(const std::shared_ptr<Connection>&)> on_close;
    /// Whether allow_pipelining() applies to a frame whose first two bytes are `type`.
    bool (*is_pipelined)(std::int16_t type) = nullptr;
    /// Whether such a frame is dropped if it still waits for its turn when the client has gone.
    bool (*needs_client)(std::int16_t type) = nullptr;
  };

  /// Takes `fd`, a connected socket that does not block. With `tls`, the client must use TLS.
  [[nodiscard]] static std::shared_ptr<Connection> begin(Loop& loop, int fd, Handlers handlers,
                                                         const ConnectionLimits& limits,
                                                         std::string peer, std::size_t listener,
                                                         TlsServer* tls = nullptr);
  ~Connection();

  /// What the frame of `slot` is answered with: length and all; empty: with nothing.
  void reply(std::uint64_t slot, wire::Output out);
  /// Replies that wait are dropped, and those that come are.
  void close();
  /// The newest frame has taken effect, so a pipelined frame need not wait for its reply.
  void allow_pipelining();
  /// Until release(), no frame is handed over, and an unanswered one keeps the connection open even
  /// if the client has gone. Holds are counted.
  void hold() { ++held_; }
  void release();
  /// As close(), and on_close is called.
  void close_for_good() { fail(); }
  /// Nothing more is read; it closes when all replies have left.
  void finish();
  /// Applies from the next frame on. `limit_name`, a literal, completes "a request exceeds ...".
  void set_frame_bytes_max(std::int64_t bytes, const char* limit_name = kFrameLimitName) {
    limits_.frame_bytes_max = bytes;
    frame_limit_name_ = limit_name;
  }

  /// Whether the TLS handshake is still in progress. Frames arrive only after it.
  [[nodiscard]] bool handshaking() const;
  /// The RFC 2253 subject of the client's verified certificate, if it sent one.
  [[nodiscard]] std::optional<std::string> peer_subject() const;

  [[nodiscard]] bool closed() const { return fd_ < 0; }
  /// The client has closed its side, but some of its frames may be left to handle.
  [[nodiscard]] bool ended() const { return ended_; }
  /// What came instead of a frame; empty while all are frames.
  [[nodiscard]] const std::string& nonsense() const { return nonsense_; }
  [[nodiscard]] Loop& loop() const { return loop_; }
  [[nodiscard]] const std::string& peer() const { return peer_; }
  [[nodiscard]] std::size_t listener() const { return listener_; }
  /// The address that the client has connected to; empty where there is none.
  [[nodiscard]] std::string local_host() const;
  /// When the last byte came or went.
  [[nodiscard]] std::int64_t last_used_ms() const { return used_ms_; }
  /// The client has asked for something that is not answered yet.
  [[nodiscard]] bool waits() const { return !slots_.empty() && !slots_.front().out; }

 private:
  static constexpr const char* kFrameLimitName = "socket.request.max.bytes";

  Connection(Loop& loop, int fd, Handlers handlers, const ConnectionLimits& limits,
             std::string peer, std::size_t listener);
  void on_events(int events);
  [[nodiscard]] bool read_some();
  [[nodiscard]] bool read_tls(std::size_t bytes_max);
  [[nodiscard]] bool may_take_more() const;
  [[nodiscard]] bool frame_waits(std::size_t at = 0) const;
  void resume_later();
  void drop_orphaned_frames();
  [[nodiscard]] bool take_frames();
  [[nodiscard]] std::size_t left_of_frame() const;
  void wake_for_much();
  [[nodiscard]] bool write_some();
  [[nodiscard]] bool write_replies();
  [[nodiscard]] bool write_bytes(const wire::Output& out, std::size_t upto, bool more);
  [[nodiscard]] bool write_slice(const wire::FileSlice& slice);
  void pump();
  void fail();

  Loop& loop_;
  int fd_;
  const Handlers handlers_;
  ConnectionLimits limits_;
  const char* frame_limit_name_ = kFrameLimitName;
  const std::string peer_;
  const std::size_t listener_;
  std::unique_ptr<Loop::Watch> watch_;
  std::unique_ptr<TlsStream> tls_;  ///< null for plaintext

  Buffer in_;
  std::size_t in_used_ = 0;
  std::string nonsense_;
  int wake_bytes_ = 1;  ///< the socket is readable when so much has come

  struct Slot {
    std::optional<wire::Output> out;
  };
  std::deque<Slot> slots_;
  std::uint64_t first_slot_ = 0;  ///< number of slots_.front()
  std::size_t queued_bytes_ = 0;  ///< of replies that were given and have not left
  std::size_t unanswered_ = 0;    ///< slots without a reply
  bool pipelining_ = false;       ///< set by allow_pipelining(), until the next frame
  // How much of slots_.front() has left.
  std::size_t sent_bytes_ = 0;
  std::size_t sent_holes_ = 0;
  std::uint32_t sent_of_slice_ = 0;
  bool blocked_ = false;  ///< the socket takes nothing now
  bool finishing_ = false;
  bool ended_ = false;    ///< nothing more comes
  bool unheard_ = false;  ///< nothing more is taken
  int held_ = 0;
  bool in_frames_ = false;  ///< on_frame is being called
  std::int64_t used_ms_ = 0;
};

}  // namespace spool::net
