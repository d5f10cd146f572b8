#include <random>

#include <gtest/gtest.h>

#include "replication/peer/frames.h"

namespace spool::peer {
namespace {

Frame frame(std::uint64_t call, std::string body, Type type = Type::kMessage) {
  return {type, Kind::kController, call, std::move(body)};
}

std::vector<Frame> take(Inbox& inbox, Buffer& in) {
  std::vector<Frame> out;
  const Result<void> taken = inbox.take(in, [&out](Frame f) {
    out.push_back(std::move(f));
    return true;
  });
  EXPECT_TRUE(taken) << taken.error().message();
  return out;
}

/// A head as somebody else might send it.
Buffer head(std::uint32_t size, int type, int kind, int last, int zero = 0) {
  Buffer out;
  out.resize(kHeadBytes);
  store_be(out.data(), size);
  out.data()[4] = static_cast<std::byte>(type);
  out.data()[5] = static_cast<std::byte>(kind);
  out.data()[6] = static_cast<std::byte>(last);
  out.data()[7] = static_cast<std::byte>(zero);
  store_be(out.data() + 8, std::uint64_t{1});
  return out;
}

TEST(PeerFrames, ShortMessagesPassALongOne) {
  Outbox outbox;
  const std::string huge(kChunkBytesMax * 5 + 7, 'h');
  outbox.push(frame(1, huge, Type::kAnswer));
  Buffer wire;
  outbox.fill(wire, 1);  // one chunk is under way
  outbox.push(frame(2, "beat"));
  outbox.push(frame(3, ""));
  while (!outbox.empty())
    outbox.fill(wire, wire.size() + 1);
  EXPECT_EQ(outbox.bytes(), 0);

  Inbox inbox(huge.size());
  const std::vector<Frame> got = take(inbox, wire);
  ASSERT_EQ(got.size(), 3);
  EXPECT_EQ(got[0].call, 2);
  EXPECT_EQ(got[0].body, "beat");
  EXPECT_EQ(got[0].kind, Kind::kController);
  EXPECT_EQ(got[1].call, 3);
  EXPECT_EQ(got[2].call, 1);
  EXPECT_EQ(got[2].type, Type::kAnswer);
  EXPECT_EQ(got[2].body, huge);
  EXPECT_TRUE(wire.empty());
}

TEST(PeerFrames, ManyShortMessagesDoNotStopALongOne) {
  Outbox outbox;
  outbox.push(frame(1, std::string(kChunkBytesMax * 2, 'h')));
  Buffer wire;
  std::uint64_t call = 1;
  for (int i = 0; i < 40 && call < 40; ++i) {
    outbox.push(frame(++call, std::string(kChunkBytesMax, 's')));
    outbox.fill(wire, wire.size() + 1);
  }
  Inbox inbox(kMessageBytesMax);
  const std::vector<Frame> got = take(inbox, wire);
  const auto found =
      std::find_if(got.begin(), got.end(), [](const Frame& f) { return f.call == 1; });
  ASSERT_NE(found, got.end());
  EXPECT_LE(found - got.begin(), 8);
}

TEST(PeerFrames, AnySplitOfTheBytesGivesTheSameMessages) {
  std::mt19937 random(7);
  for (int round = 0; round < 50; ++round) {
    Outbox outbox;
    std::vector<std::size_t> sizes;
    for (std::uint64_t call = 0; call < 12; ++call) {
      sizes.push_back(random() % (call % 4 == 0 ? kChunkBytesMax * 3 : 300));
      outbox.push(frame(call, std::string(sizes.back(), static_cast<char>('a' + call))));
    }
    Buffer wire;
    outbox.fill(wire, std::size_t{1} << 30);
    Inbox inbox(kMessageBytesMax);
    Buffer in;
    std::size_t at = 0;
    std::size_t seen = 0;
    while (at < wire.size()) {
      const std::size_t n = std::min<std::size_t>(wire.size() - at, random() % 100000 + 1);
      in.append(wire.bytes().subspan(at, n));
      at += n;
      for (const Frame& f : take(inbox, in)) {
        ++seen;
        EXPECT_EQ(f.body, std::string(sizes[f.call], static_cast<char>('a' + f.call)));
      }
    }
    EXPECT_EQ(seen, sizes.size());
    EXPECT_TRUE(in.empty());
  }
}

TEST(PeerFrames, WhatIsNoChunkIsRefusedBeforeMemoryIsTaken) {
  const auto refused = [](Buffer wire, std::size_t bytes_max = 1000) {
    Inbox inbox(bytes_max);
    const Result<void> taken = inbox.take(wire, [](const Frame&) { return true; });
    return taken ? std::string() : taken.error().context;
  };
  EXPECT_EQ(refused(head(0xffffffff, 1, 0, 1)), "sent an invalid message chunk");
  EXPECT_EQ(refused(head(10, 5, 0, 1)), "sent an invalid message chunk");
  EXPECT_EQ(refused(head(10, 1, static_cast<int>(kKinds), 1)), "sent an invalid message chunk");
  EXPECT_EQ(refused(head(10, 1, 0, 2)), "sent an invalid message chunk");
  EXPECT_EQ(refused(head(10, 1, 0, 1, 1)), "sent an invalid message chunk");
  EXPECT_EQ(refused(head(0, 1, 0, 0)), "sent an empty chunk");
  EXPECT_EQ(refused(head(1001, 1, 0, 1)), "sent a message of more than 1000 bytes");
  EXPECT_EQ(refused(head(1000, 1, 0, 1)), "");

  Buffer two = head(1, 1, 0, 0);
  two.append(as_bytes("x"));
  Buffer other = head(1, 2, 0, 0);
  two.append(other.bytes());
  EXPECT_EQ(refused(std::move(two)), "interleaved the chunks of two messages");
}

TEST(PeerFrames, HelloComesBackAndTruncatedOnesDoNot) {
  const std::string text =
      encode(Hello{.from = 3, .to = 1, .cluster_id = "abc", .address = "host:9"});
  const auto hello = decode_hello(text);
  ASSERT_TRUE(hello);
  EXPECT_EQ(hello->version, Hello::kVersion);
  EXPECT_EQ(hello->from, 3);
  EXPECT_EQ(hello->to, 1);
  EXPECT_EQ(hello->cluster_id, "abc");
  EXPECT_EQ(hello->address, "host:9");
  EXPECT_TRUE(decode_hello(text + "more"));
  const std::size_t without_address = text.size() - 7;
  for (std::size_t size = 0; size < text.size(); ++size)
    EXPECT_EQ(decode_hello(text.substr(0, size)).has_value(), size == without_address) << size;
  EXPECT_FALSE(decode_hello("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"));
}

}  // namespace
}  // namespace spool::peer
