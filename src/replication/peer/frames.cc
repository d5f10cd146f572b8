#include "replication/peer/frames.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include <fmt/format.h>

namespace spool::peer {

namespace {

/// So many bytes of short messages may pass a long one before it gets a chunk out.
constexpr std::size_t kShortBytesAhead = std::size_t{256} << 10;

constexpr std::string_view kMagic = "spool-peer";
constexpr std::size_t kHelloFixed = kMagic.size() + 2 + 4 + 4 + 1;

}  // namespace

void Outbox::push(Frame frame) {
  bytes_ += frame.body.size() + kHeadBytes;
  (frame.body.size() <= kChunkBytesMax ? short_ : long_).push_back(std::move(frame));
}

void Outbox::put(Buffer& out, const Frame& frame, std::size_t from, std::size_t size, bool last) {
  std::array<std::byte, kHeadBytes> head{};
  store_be(head.data(), static_cast<std::uint32_t>(size));
  head[4] = static_cast<std::byte>(frame.type);
  head[5] = static_cast<std::byte>(frame.kind);
  head[6] = static_cast<std::byte>(last ? 1 : 0);
  store_be(head.data() + 8, frame.call);
  out.append(head);
  out.append(as_bytes(std::string_view(frame.body).substr(from, size)));
}

void Outbox::fill(Buffer& out, std::size_t upto) {
  while (out.size() < upto && !empty()) {
    if (!short_.empty() && (long_.empty() || short_since_ < kShortBytesAhead)) {
      const Frame& frame = short_.front();
      put(out, frame, 0, frame.body.size(), true);
      bytes_ -= frame.body.size() + kHeadBytes;
      short_since_ += frame.body.size() + kHeadBytes;
      short_.pop_front();
      continue;
    }
    const Frame& frame = long_.front();
    const std::size_t size = std::min(frame.body.size() - sent_of_long_, kChunkBytesMax);
    const bool last = sent_of_long_ + size == frame.body.size();
    put(out, frame, sent_of_long_, size, last);
    sent_of_long_ += size;
    short_since_ = 0;
    if (last) {
      bytes_ -= frame.body.size() + kHeadBytes;
      long_.pop_front();
      sent_of_long_ = 0;
    }
  }
}

void Outbox::clear() {
  *this = Outbox();
}

Result<void> Inbox::take(Buffer& in, const std::function<bool(Frame)>& on_frame) {
  std::size_t at = 0;
  bool go_on = true;
  while (go_on && in.size() - at >= kHeadBytes) {
    const std::byte* head = in.data() + at;
    const std::size_t size = load_be<std::uint32_t>(head);
    const auto type = std::to_integer<std::uint8_t>(head[4]);
    const auto kind = std::to_integer<std::uint8_t>(head[5]);
    const auto last = std::to_integer<std::uint8_t>(head[6]);
    const auto call = load_be<std::uint64_t>(head + 8);
    if (size > kChunkBytesMax || type >= kTypes || kind >= kKinds || last > 1 ||
        head[7] != std::byte{0})
      return fail(Errc::kInvalid, "sent an invalid message chunk");
    const bool goes_on = partial_ && partial_->type == static_cast<Type>(type) &&
                         partial_->call == call && partial_->kind == static_cast<Kind>(kind);
    if (last == 0 && partial_ && !goes_on)
      return fail(Errc::kInvalid, "interleaved the chunks of two messages");
    if (last == 0 && size == 0) return fail(Errc::kInvalid, "sent an empty chunk");
    if ((goes_on ? partial_->body.size() : 0) + size > bytes_max_)
      return fail(Errc::kTooLarge, fmt::format("sent a message of more than {} bytes", bytes_max_));
    if (in.size() - at - kHeadBytes < size) break;
    const std::string_view body = as_text({head + kHeadBytes, size});
    at += kHeadBytes + size;
    if (goes_on) {
      partial_->body.append(body);
      if (last == 1) go_on = on_frame(std::move(*std::exchange(partial_, std::nullopt)));
      continue;
    }
    Frame frame{static_cast<Type>(type), static_cast<Kind>(kind), call, std::string(body)};
    if (last == 1) {
      go_on = on_frame(std::move(frame));
    } else {
      partial_ = std::move(frame);
    }
  }
  in.consume_front(at);
  return {};
}

std::string encode(const Hello& hello) {
  std::string out(kMagic);
  std::array<std::byte, 11> fixed{};
  store_be(fixed.data(), hello.version);
  store_be(fixed.data() + 2, hello.from);
  store_be(fixed.data() + 6, hello.to);
  fixed[10] = static_cast<std::byte>(hello.cluster_id.size());
  out.append(as_text(fixed));
  out += hello.cluster_id;
  out += static_cast<char>(hello.address.size());
  return out + hello.address;
}

std::optional<Hello> decode_hello(std::string_view text) {
  if (text.size() < kHelloFixed || !text.starts_with(kMagic)) return std::nullopt;
  const std::byte* at = as_bytes(text).data() + kMagic.size();
  Hello hello;
  hello.version = load_be<std::uint16_t>(at);
  hello.from = load_be<NodeId>(at + 2);
  hello.to = load_be<NodeId>(at + 6);
  const auto size = std::to_integer<std::size_t>(at[10]);
  if (text.size() < kHelloFixed + size) return std::nullopt;
  hello.cluster_id = text.substr(kHelloFixed, size);
  text.remove_prefix(kHelloFixed + size);
  if (text.empty()) return hello;  // of a version that says no more
  const std::size_t more = static_cast<unsigned char>(text.front());
  // A later one may say more behind it.
  if (text.size() < 1 + more) return std::nullopt;
  hello.address = text.substr(1, more);
  return hello;
}

}  // namespace spool::peer
