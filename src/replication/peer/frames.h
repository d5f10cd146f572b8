#pragma once
/// How messages lie on a connection between nodes.
///
/// A message is cut into chunks. Each has a head of 16 bytes, big-endian: u32 bytes that follow the
/// head, u8 type, u8 kind, u8 1 on the last chunk of the message, u8 0, u64 number of the call. A
/// message of one chunk may stand between the chunks of a longer one; two long ones never mix. So a
/// heartbeat waits for one chunk at most, however large a snapshot is under way.

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/result.h"
#include "replication/peer/channel.h"

namespace spool::peer {

enum class Type : std::uint8_t {
  kHello = 0,    ///< the first message of both sides
  kRequest = 1,  ///< wants an answer of the same number
  kAnswer = 2,
  kRefusal = 3,  ///< the answer when nobody serves that kind; the body says why
  kMessage = 4,  ///< wants no answer
};
inline constexpr std::uint8_t kTypes = 5;

inline constexpr std::size_t kHeadBytes = 16;
inline constexpr std::size_t kChunkBytesMax = std::size_t{64} << 10;
/// Nobody has said who they are yet.
inline constexpr std::size_t kHelloBytesMax = 1024;

struct Frame {
  Type type = Type::kMessage;
  Kind kind = Kind::kRaft;
  std::uint64_t call = 0;
  std::string body;
};

/// What waits to be sent. Short messages go first and in order; between them long ones, one by one.
class Outbox {
 public:
  void push(Frame frame);
  [[nodiscard]] bool empty() const { return short_.empty() && long_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Appends chunks to `out` until it has `upto` bytes or more, or nothing is left.
  void fill(Buffer& out, std::size_t upto);
  void clear();

 private:
  void put(Buffer& out, const Frame& frame, std::size_t from, std::size_t size, bool last);

  std::deque<Frame> short_;  ///< of one chunk
  std::deque<Frame> long_;
  std::size_t sent_of_long_ = 0;  ///< of long_.front()
  std::size_t bytes_ = 0;
  std::size_t short_since_ = 0;  ///< bytes of short ones since the last chunk of a long one
};

/// Puts frames together again. What breaks a rule above is Errc::kInvalid, what is longer than
/// allowed kTooLarge; the connection is of no use then.
class Inbox {
 public:
  /// `bytes_max` is for one message, and may grow when the other side is known.
  explicit Inbox(std::size_t bytes_max) : bytes_max_(bytes_max) {}
  void set_bytes_max(std::size_t bytes_max) { bytes_max_ = bytes_max; }
  /// Takes whole chunks from the front of `in`, and hands over each frame that is complete. Stops
  /// when `on_frame` gives false.
  [[nodiscard]] Result<void> take(Buffer& in, const std::function<bool(Frame)>& on_frame);
  /// Of what a part has come, and more has to.
  [[nodiscard]] std::optional<Kind> receives() const {
    return partial_ ? std::optional(partial_->kind) : std::nullopt;
  }

 private:
  std::size_t bytes_max_;
  std::optional<Frame> partial_;
};

/// The first message of each side.
struct Hello {
  static constexpr std::uint16_t kVersion = 1;
  std::uint16_t version = kVersion;
  NodeId from = 0;
  NodeId to = 0;             ///< whom it believes to talk to
  std::string cluster_id{};  ///< empty: member of none yet
  std::string address{};     ///< where others reach it; empty: not known
};
[[nodiscard]] std::string encode(const Hello& hello);
/// Nothing when these are no such bytes.
[[nodiscard]] std::optional<Hello> decode_hello(std::string_view text);

}  // namespace spool::peer
